// Protocol buffers without generated code: a message is a struct that names its fields once.
//
//   struct put_request {
//     std::string key{};
//     std::int64_t lease = 0;
//
//     KAHUNA_PROTOBUF((1, key), (3, lease, "leaseID"))
//   };
//
// Each entry has a field's number, its member, and its name in JSON if that is not the member's. A field whose name is empty is
// left out of JSON, and one whose number is `json_only` is left out of the bytes. Fields are written in the order of the list.
//
// A field is a bool, an integer, an enumeration, bytes (std::string) or text; or a std::vector, std::optional or
// std::unique_ptr of these or of messages. In the latter two it may be absent, and is written even if it has its default.
// Unknown fields are skipped.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

// Defines `fields(visit)`, which calls `visit(number, name, member)` for each entry.
#define KAHUNA_PROTOBUF(...)                     \
  template <class Visitor>                       \
  void fields([[maybe_unused]] Visitor& visit) { \
    __VA_OPT__(KAHUNA_VISIT_1(__VA_ARGS__))      \
  }

#define KAHUNA_FIRST_OF(first, ...) first
#define KAHUNA_VISIT(number, member, ...) visit(number, KAHUNA_FIRST_OF(__VA_OPT__(__VA_ARGS__, ) #member), member);
// A macro cannot call itself, so each entry has its own. A longer list does not compile until this chain is extended.
#define KAHUNA_VISIT_1(field, ...) KAHUNA_VISIT field __VA_OPT__(KAHUNA_VISIT_2(__VA_ARGS__))
#define KAHUNA_VISIT_2(field, ...) KAHUNA_VISIT field __VA_OPT__(KAHUNA_VISIT_3(__VA_ARGS__))
#define KAHUNA_VISIT_3(field, ...) KAHUNA_VISIT field __VA_OPT__(KAHUNA_VISIT_4(__VA_ARGS__))
#define KAHUNA_VISIT_4(field, ...) KAHUNA_VISIT field __VA_OPT__(KAHUNA_VISIT_5(__VA_ARGS__))
#define KAHUNA_VISIT_5(field, ...) KAHUNA_VISIT field __VA_OPT__(KAHUNA_VISIT_6(__VA_ARGS__))
#define KAHUNA_VISIT_6(field, ...) KAHUNA_VISIT field __VA_OPT__(KAHUNA_VISIT_7(__VA_ARGS__))
#define KAHUNA_VISIT_7(field, ...) KAHUNA_VISIT field __VA_OPT__(KAHUNA_VISIT_8(__VA_ARGS__))
#define KAHUNA_VISIT_8(field, ...) KAHUNA_VISIT field __VA_OPT__(KAHUNA_VISIT_9(__VA_ARGS__))
#define KAHUNA_VISIT_9(field, ...) KAHUNA_VISIT field __VA_OPT__(KAHUNA_VISIT_10(__VA_ARGS__))
#define KAHUNA_VISIT_10(field, ...) KAHUNA_VISIT field __VA_OPT__(KAHUNA_VISIT_11(__VA_ARGS__))
#define KAHUNA_VISIT_11(field, ...) KAHUNA_VISIT field __VA_OPT__(KAHUNA_VISIT_12(__VA_ARGS__))
#define KAHUNA_VISIT_12(field, ...) KAHUNA_VISIT field __VA_OPT__(KAHUNA_VISIT_13(__VA_ARGS__))
#define KAHUNA_VISIT_13(field, ...) KAHUNA_VISIT field __VA_OPT__(KAHUNA_VISIT_14(__VA_ARGS__))
#define KAHUNA_VISIT_14(field, ...) KAHUNA_VISIT field __VA_OPT__(KAHUNA_VISIT_15(__VA_ARGS__))
#define KAHUNA_VISIT_15(field, ...) KAHUNA_VISIT field __VA_OPT__(KAHUNA_VISIT_16(__VA_ARGS__))
#define KAHUNA_VISIT_16(field) KAHUNA_VISIT field

namespace kahuna::protobuf {

inline constexpr int json_only = 0;  // no field in the bytes can have this number

// A protobuf `string`: plain text in JSON, unlike `bytes`.
struct text {
  std::string value{};

  friend bool operator==(const text&, const text&) = default;
};

namespace detail {

struct no_visitor {
  template <class Field>
  void operator()(int, std::string_view, Field&) {}
};

template <class T>
struct is_vector : std::false_type {};
template <class T>
struct is_vector<std::vector<T>> : std::true_type {};

template <class T>
struct is_holder : std::false_type {};
template <class T>
struct is_holder<std::optional<T>> : std::true_type {};
template <class T>
struct is_holder<std::unique_ptr<T>> : std::true_type {};

}  // namespace detail

template <class T>
concept message = requires(T& t, detail::no_visitor& visit) { t.fields(visit); };
template <class T>
concept repeated = detail::is_vector<T>::value;
// A flat message is nested only in JSON. In the bytes, its fields belong to the outer message, and their numbers begin at the
// number of its entry there.
template <class T>
concept flat = T::is_flat;
// A field that may be absent.
template <class T>
concept holder = detail::is_holder<T>::value;
template <class T>
concept numeric = std::is_integral_v<T> || std::is_enum_v<T>;

// Calls `visit(number, name, field)` for each field.
template <message M, class Visitor>
void visit_fields(const M& m, Visitor& visit) {
  const_cast<M&>(m).fields(visit);  // the visitor changes nothing
}

// --- writing ------------------------------------------------------------------------------------------------------

void append_varint(std::string& out, std::uint64_t n);

class writer {
 public:
  explicit writer(std::string& out) : out_(out) {}

  template <class Field>
  void operator()(int number, std::string_view, const Field& field) {
    if (number == json_only) return;
    if constexpr (flat<Field>) {
      auto put_part = [&](int within, std::string_view, const auto& part) { put(number + within - 1, part, false); };
      visit_fields(field, put_part);
    } else {
      put(number, field, false);
    }
  }

  // Appends what `write` writes, after its length.
  template <class Write>
  void counted(int number, Write write) {
    append_varint(out_, static_cast<std::uint64_t>(number) << 3 | 2);
    const auto start = out_.size();
    write();
    std::string size;
    append_varint(size, out_.size() - start);
    out_.insert(start, size);
  }

 private:
  template <class Field>
  void put(int number, const Field& field, bool is_present) {
    if constexpr (repeated<Field>) {
      using item = typename Field::value_type;
      if constexpr (numeric<item>) {
        if (!field.empty())
          counted(number, [&] {
            for (const auto one : field) append_varint(out_, static_cast<std::uint64_t>(one));
          });
      } else {
        for (const auto& one : field) put(number, one, true);
      }
    } else if constexpr (holder<Field>) {
      if (field) put(number, *field, true);
    } else if constexpr (message<Field>) {
      counted(number, [&] { visit_fields(field, *this); });
    } else if constexpr (std::is_same_v<Field, std::string> || std::is_same_v<Field, text>) {
      const std::string& bytes = bytes_of(field);
      if (bytes.empty() && !is_present) return;
      append_varint(out_, static_cast<std::uint64_t>(number) << 3 | 2);
      append_varint(out_, bytes.size());
      make_room(bytes.size());
      out_.append(bytes);
    } else {
      static_assert(numeric<Field>);
      if (field == Field{} && !is_present) return;
      append_varint(out_, static_cast<std::uint64_t>(number) << 3);
      append_varint(out_, static_cast<std::uint64_t>(field));
    }
  }

  // Leaves room after a large value. Otherwise the next field or length would move it to a buffer of twice the size.
  void make_room(std::size_t bytes) {
    constexpr std::size_t large_bytes_min = 16 << 10, bytes_after = 256;
    if (bytes >= large_bytes_min && out_.size() + bytes > out_.capacity()) out_.reserve(out_.size() + bytes + bytes_after);
  }

  static const std::string& bytes_of(const std::string& bytes) { return bytes; }
  static const std::string& bytes_of(const text& field) { return field.value; }

  std::string& out_;
};

template <message M>
void append(std::string& out, const M& m) {
  writer to(out);
  visit_fields(m, to);
}

template <message M>
std::string encode(const M& m) {
  std::string out;
  append(out, m);
  return out;
}

// --- reading ------------------------------------------------------------------------------------------------------

// Reads the fields of a message one after the other, without knowing them.
class field_reader {
 public:
  explicit field_reader(std::string_view in) : rest_(in) {}

  // Returns false at the end, or if the bytes are malformed.
  bool next();
  bool is_good() const { return is_good_; }

  int number() const { return number_; }
  bool has_bytes() const { return wire_type_ == 2; }
  bool has_value() const { return wire_type_ == 0; }
  std::string_view bytes() const { return bytes_; }  // a view into the message
  std::uint64_t value() const { return value_; }

  // Returns false if `in` does not begin with a whole number.
  static bool take_varint(std::string_view& in, std::uint64_t& n);

 private:
  std::string_view rest_;
  bool is_good_ = true;
  int number_ = 0;
  int wire_type_ = 0;
  std::string_view bytes_{};
  std::uint64_t value_ = 0;
};

// Levels of nested messages. Each takes some stack.
inline constexpr int depth_max = 300;

class reader {
 public:
  // `items_left`: how many items of lists may still follow, also in nested messages.
  reader(std::string_view in, int depth, std::size_t& items_left) : fields_(in), depth_(depth), items_left_(items_left) {}

  template <message M>
  bool read(M& m) {
    while (is_good_ && fields_.next()) {
      is_taken_ = false;
      m.fields(*this);
    }
    return is_good_ && fields_.is_good();
  }

  template <class Field>
  void operator()(int number, std::string_view, Field& field) {
    if constexpr (flat<Field>) {
      auto read_part = [&](int within, std::string_view name, auto& part) { (*this)(number + within - 1, name, part); };
      if (number != json_only) field.fields(read_part);
    } else if (!is_taken_ && number == fields_.number()) {
      is_taken_ = true;
      take(field);
    }
  }

 private:
  template <class Field>
  void take(Field& field) {
    if constexpr (repeated<Field>) {
      using item = typename Field::value_type;
      if constexpr (numeric<item>) {
        if (!fields_.has_bytes()) return take(field.emplace_back());
        auto packed = fields_.bytes();
        for (std::uint64_t one = 0; !packed.empty(); field.push_back(static_cast<item>(one)))
          if (!field_reader::take_varint(packed, one)) return fail();
      } else {
        if (items_left_ == 0) return fail();
        --items_left_;
        take(field.emplace_back());
      }
    } else if constexpr (holder<Field>) {
      if constexpr (requires { field.emplace(); })
        take(field.emplace());
      else
        take(*(field = std::make_unique<typename Field::element_type>()));
    } else if constexpr (message<Field>) {
      reader within(fields_.bytes(), depth_ + 1, items_left_);
      if (!fields_.has_bytes() || depth_ == depth_max || !within.read(field)) fail();
    } else if constexpr (std::is_same_v<Field, std::string>) {
      fields_.has_bytes() ? void(field = fields_.bytes()) : fail();
    } else if constexpr (std::is_same_v<Field, text>) {
      take(field.value);
    } else {
      static_assert(numeric<Field>);
      if (!fields_.has_value()) return fail();
      if constexpr (std::is_same_v<Field, bool>)
        field = fields_.value() != 0;
      else
        field = static_cast<Field>(fields_.value());
    }
  }

  void fail() { is_good_ = false; }

  field_reader fields_;
  int depth_;
  std::size_t& items_left_;
  bool is_good_ = true;
  bool is_taken_ = false;
};

// nullopt: the bytes are not such a message, or its lists have more than `items_left` items. An empty item takes two bytes in
// the message, and perhaps hundreds in memory.
template <message M>
std::optional<M> decode(std::string_view in, std::size_t& items_left) {
  M m;
  reader from(in, 0, items_left);
  if (!from.read(m)) return std::nullopt;
  return m;
}

template <message M>
std::optional<M> decode(std::string_view in) {
  auto items_left = in.size();
  return decode<M>(in, items_left);
}

}  // namespace kahuna::protobuf
