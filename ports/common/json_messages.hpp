// Converts protocol buffer messages to and from JSON, with bytes in base64.
//
// Accepts numbers as strings, enumerators by name or number, and field names in camel case. Skips unknown fields. Reads a text
// in one pass, and keeps nothing of it but the message.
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

#include "core/base/protobuf.hpp"
#include "messages/json/reader.hpp"

namespace kahuna::ports::common {

enum class json_style : std::uint8_t {
  compact,  // as etcd writes: 64-bit numbers are strings, and defaults are left out
  whole,    // numbers are numbers, and only absent fields are left out
};

// Of all lists in a message from outside: an item takes far more memory than its text.
inline constexpr std::size_t items_max = 16'384;

namespace detail {

void append_text(std::string& out, std::string_view text);
void append_base64(std::string& out, std::string_view bytes);

using json::scalar;
std::optional<std::string> bytes_in(scalar& from);
std::optional<std::int64_t> signed_in(const scalar& from);
std::optional<std::uint64_t> unsigned_in(const scalar& from);
// Whether the caller's field `written` is `field`: "range_end" or "rangeEnd".
bool is_name_of(std::string_view field, std::string_view written);

template <json_style Style>
class json_writer {
 public:
  static constexpr bool is_json = true;

  explicit json_writer(std::string& out) : out_(out) {}

  template <class Field>
  void operator()(int, std::string_view name, const Field& field) {
    if (name.empty()) return;
    if constexpr (protobuf::repeated<Field>) {
      if (Style == json_style::compact && field.empty()) return;
      begin(name);
      out_ += '[';
      for (const auto& one : field) {
        if (out_.back() != '[') out_ += ',';
        put(one);
      }
      out_ += ']';
    } else if constexpr (protobuf::holder<Field>) {
      if (!field) return;
      begin(name);
      put(*field);
    } else {
      if (Style == json_style::compact && is_default(field)) return;
      begin(name);
      put(field);
    }
  }

  template <protobuf::message M>
  void put(const M& m) {
    out_ += '{';
    protobuf::visit_fields(m, *this);
    out_ += '}';
  }

 private:
  void begin(std::string_view name) {
    if (out_.back() != '{') out_ += ',';
    append_text(out_, name);
    out_ += ':';
  }

  template <class Field>
  static bool is_default(const Field& field) {
    if constexpr (std::is_same_v<Field, std::string>)
      return field.empty();
    else if constexpr (std::is_same_v<Field, protobuf::text>)
      return field.value.empty();
    else
      return field == Field{};
  }

  template <class Field>
    requires(!protobuf::message<Field>)
  void put(const Field& field) {
    if constexpr (std::is_same_v<Field, std::string>) {
      append_base64(out_, field);
    } else if constexpr (std::is_same_v<Field, protobuf::text>) {
      append_text(out_, field.value);
    } else if constexpr (std::is_same_v<Field, bool>) {
      out_ += field ? "true" : "false";
    } else if constexpr (std::is_enum_v<Field>) {
      const auto names = names_of(field);
      const auto number = static_cast<std::size_t>(field);
      number < names.size() ? append_text(out_, names[number]) : void(out_ += std::to_string(static_cast<std::int64_t>(field)));
    } else if constexpr (Style == json_style::whole || sizeof(Field) < sizeof(std::int64_t)) {
      out_ += std::to_string(field);
    } else {
      out_ += '"' + std::to_string(field) + '"';
    }
  }

  std::string& out_;
};

// A field, a list or a message of any type, into which the parser puts what it reads.
struct slot {
  struct operations {
    bool (*set)(void* place, scalar& value);
    // An object or an array begins. Returns what takes its parts; none: this field has another type.
    slot (*open)(void* place, bool is_object);
    // Returns the field of this name, or a new item of a list; none: there is no such field.
    slot (*part)(void* place, std::string_view name);
  };

  void* place = nullptr;  // nullptr: none
  const operations* of = nullptr;
};

template <class Field>
slot slot_of(Field& field);

struct field_finder {
  static constexpr bool is_json = true;

  std::string_view wanted;
  slot found{};

  template <class Field>
  void operator()(int, std::string_view name, Field& field) {
    if (found.place == nullptr && !name.empty() && is_name_of(name, wanted)) found = slot_of(field);
  }
};

template <class Value, class Field>
bool assign(std::optional<Value> read, Field& field) {
  if (!read) return false;
  field = static_cast<Field>(std::move(*read));
  return true;
}

template <protobuf::holder Field>
slot make_held(Field& field) {
  if constexpr (requires { field.emplace(); })
    return slot_of(field.emplace());
  else
    return slot_of(*(field = std::make_unique<typename Field::element_type>()));
}

template <class Field>
struct typed_slot {
  static bool set(void* place, scalar& value) {
    auto& field = *static_cast<Field*>(place);
    const bool is_text = value.what == scalar::kind::text;
    if constexpr (protobuf::holder<Field>) {
      const auto held = make_held(field);
      return held.of->set(held.place, value);
    } else if constexpr (protobuf::repeated<Field> || protobuf::message<Field>) {
      return false;
    } else if constexpr (std::is_same_v<Field, std::string>) {
      return assign(bytes_in(value), field);
    } else if constexpr (std::is_same_v<Field, protobuf::text>) {
      field.value = std::move(value.text);
      return is_text;
    } else if constexpr (std::is_same_v<Field, bool>) {
      field = value.text == "true";
      return value.what == scalar::kind::truth;
    } else if constexpr (std::is_enum_v<Field>) {
      const auto names = names_of(field);
      for (std::size_t i = 0; i < names.size() && is_text; ++i)
        if (value.text == names[i]) return assign(std::optional(i), field);
      return assign(signed_in(value), field);
    } else if constexpr (std::is_signed_v<Field>) {
      return assign(signed_in(value), field);
    } else {
      return assign(unsigned_in(value), field);
    }
  }

  static slot open([[maybe_unused]] void* place, [[maybe_unused]] bool is_object) {
    if constexpr (protobuf::holder<Field>) {
      const auto held = make_held(*static_cast<Field*>(place));
      return held.of->open(held.place, is_object);
    } else if constexpr (protobuf::repeated<Field>) {
      static_cast<Field*>(place)->clear();
      return is_object ? slot{} : slot{place, &table};
    } else if constexpr (protobuf::message<Field>) {
      return is_object ? slot{place, &table} : slot{};
    } else {
      return {};
    }
  }

  static slot part([[maybe_unused]] void* place, [[maybe_unused]] std::string_view name) {
    if constexpr (protobuf::repeated<Field>) {
      return slot_of(static_cast<Field*>(place)->emplace_back());
    } else if constexpr (protobuf::message<Field>) {
      field_finder finder{name};
      static_cast<Field*>(place)->fields(finder);
      return finder.found;
    } else {
      return {};
    }
  }

  static constexpr slot::operations table{set, open, part};
};

template <class Field>
slot slot_of(Field& field) {
  return {&field, &typed_slot<Field>::table};
}

// False: the text is not such a message, or its lists have more than `items_left` items.
bool read_json(std::string_view text, slot message, std::size_t& items_left);

}  // namespace detail

template <json_style Style = json_style::compact, protobuf::message M>
std::string json_of(const M& m) {
  std::string out;
  detail::json_writer<Style>(out).put(m);
  return out;
}

// nullopt: the text is not such a message, or its lists have more than `items_left` items.
template <protobuf::message M>
std::optional<M> from_json(std::string_view text, std::size_t& items_left) {
  M m;
  if (!detail::read_json(text, detail::slot_of(m), items_left)) return std::nullopt;
  return m;
}
template <protobuf::message M>
std::optional<M> from_json(std::string_view text) {
  auto items_left = items_max;
  return from_json<M>(text, items_left);
}

// A nested message that is sent as bytes.
template <protobuf::message M>
std::string json_of_message(std::string_view message) {
  return json_of(protobuf::decode<M>(message).value_or(M{}));
}
template <protobuf::message M>
std::optional<std::string> message_of_json(std::string_view text, std::size_t& items_left) {
  const auto read = from_json<M>(text, items_left);
  return read ? std::optional(protobuf::encode(*read)) : std::nullopt;
}

// Returns the limit on nesting that a text exceeds, which from_json() has refused; nullopt: it exceeds none.
std::optional<std::string> excess_nesting_in(std::string_view text);

// Splits a body into its values, which follow each other as in a stream. The last one is the whole rest if that is not JSON, or
// if `most` is 1. Ends after `most` values and one more.
std::vector<std::string_view> values_in(std::string_view body, std::size_t most = items_max);

}  // namespace kahuna::ports::common
