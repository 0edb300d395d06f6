#include "web/common/json_messages.hpp"

#include <algorithm>
#include <charconv>
#include <cmath>

#include "messages/json/bytes.hpp"
#include "messages/json/elements.hpp"

namespace kahuna::web::common {

namespace detail {

namespace {

// Reads a number, or a string that contains one. As in protobuf's own parsers, it may have a fraction of 0 or an exponent.
template <class Number>
std::optional<Number> number_in(const scalar& from) {
  const auto* end = from.text.data() + from.text.size();
  Number number = 0;
  if (const auto read = std::from_chars(from.text.data(), end, number); read.ec == std::errc() && read.ptr == end)
    return number;
  double real = 0;
  const auto read = std::from_chars(from.text.data(), end, real);
  constexpr double exact_max = 9'007'199'254'740'992.0;  // 2^53
  const bool is_whole = read.ec == std::errc() && read.ptr == end && std::abs(real) < exact_max && std::trunc(real) == real;
  return is_whole && (std::is_signed_v<Number> || real >= 0) ? std::optional(static_cast<Number>(real)) : std::nullopt;
}

// Takes the events of the library's parser, which is not recursive.
class message_filler {
 public:
  message_filler(slot message, std::size_t& items_left) : next_(message), items_left_(items_left) {}

  // Stands for a field that is left out.
  bool null() const { return skipped_ != 0 || (!open_.empty() && open_.back().is_object); }
  bool boolean(bool value) { return take({scalar::kind::truth, value ? "true" : "false"}); }
  bool number_integer(std::int64_t value) { return take({scalar::kind::number, std::to_string(value)}); }
  bool number_unsigned(std::uint64_t value) { return take({scalar::kind::number, std::to_string(value)}); }
  bool number_float(double, const std::string& written) { return take({scalar::kind::number, written}); }
  bool string(std::string& value) { return take({scalar::kind::text, std::move(value)}); }
  static bool binary(std::vector<std::uint8_t>&) { return false; }  // does not occur in JSON

  bool start_object(std::size_t) { return open(true); }
  bool end_object() { return close(); }
  bool start_array(std::size_t) { return open(false); }
  bool end_array() { return close(); }
  bool key(const std::string& name) {
    if (skipped_ == 0) next_ = open_.back().parts.of->part(open_.back().parts.place, name);
    return true;
  }
  static bool parse_error(std::size_t, const std::string&, const nlohmann::json::exception&) { return false; }

 private:
  struct level {
    slot parts;
    bool is_object = false;
  };

  // A value begins. False: it is an item too many.
  bool find_slot() {
    if (open_.empty() || open_.back().is_object) return true;
    if (items_left_ == 0) return false;
    --items_left_;
    next_ = open_.back().parts.of->part(open_.back().parts.place, {});
    return true;
  }

  bool take(scalar value) {
    return skipped_ != 0 || (find_slot() && (next_.place == nullptr || next_.of->set(next_.place, value)));
  }

  bool open(bool is_object) {
    if (skipped_ == 0 && !find_slot()) return false;
    if (skipped_ != 0 || next_.place == nullptr) return open_.size() + ++skipped_ <= json::depth_max;
    // Nested messages are written and destroyed recursively.
    if (is_object && messages_++ > protobuf::depth_max) return false;
    open_.push_back({next_.of->open(next_.place, is_object), is_object});
    return open_.back().parts.place != nullptr;
  }

  bool close() {
    if (skipped_ != 0) {
      --skipped_;
    } else {
      messages_ -= open_.back().is_object ? 1 : 0;
      open_.pop_back();
    }
    return true;
  }

  slot next_;  // takes the next value; none: it belongs to an unknown field
  std::size_t& items_left_;
  std::vector<level> open_;
  int messages_ = 0;         // of them
  std::size_t skipped_ = 0;  // open levels within an unknown field
};

}  // namespace

void append_text(std::string& out, std::string_view text) {
  constexpr auto is_plain = [](char c) {
    return static_cast<unsigned char>(c) >= 0x20 && static_cast<unsigned char>(c) < 0x7F && c != '"' && c != '\\';
  };
  if (std::all_of(text.begin(), text.end(), is_plain)) {
    out.append("\"").append(text).append("\"");
    return;
  }
  out += json::to_line(json::value(std::string(text)));
}

void append_base64(std::string& out, std::string_view bytes) { out.append("\"").append(json::to_base64(bytes)).append("\""); }

std::optional<std::string> bytes_in(scalar& from) {
  if (from.what != scalar::kind::text) return std::nullopt;
  if (auto bytes = json::from_base64(from.text)) return bytes;
  // Also accepts the alphabet for URLs.
  for (auto& c : from.text) c = c == '-' ? '+' : c == '_' ? '/' : c;
  return json::from_base64(from.text);
}

std::optional<std::int64_t> signed_in(const scalar& from) { return number_in<std::int64_t>(from); }
std::optional<std::uint64_t> unsigned_in(const scalar& from) { return number_in<std::uint64_t>(from); }

bool is_name_of(std::string_view field, std::string_view written) {
  if (field == written) return true;
  std::size_t at = 0;
  for (std::size_t i = 0; i < field.size(); ++i, ++at) {
    const bool is_upper = field[i] == '_' && i + 1 < field.size();
    if (is_upper) ++i;
    const auto wanted = is_upper && field[i] >= 'a' && field[i] <= 'z' ? static_cast<char>(field[i] - 'a' + 'A') : field[i];
    if (at == written.size() || written[at] != wanted) return false;
  }
  return at == written.size();
}

bool read_json(std::string_view text, slot message, std::size_t& items_left) {
  message_filler filler(message, items_left);
  return nlohmann::json::sax_parse(text.begin(), text.end(), &filler);
}

}  // namespace detail

std::optional<std::string> excess_nesting_in(std::string_view text) {
  std::ptrdiff_t objects = 0, lists = 0, objects_most = 0;
  bool is_in_text = false;
  for (std::size_t i = 0; i < text.size(); ++i) {
    const char c = text[i];
    if (c == '"') is_in_text = !is_in_text;
    if (is_in_text) {
      if (c == '\\') ++i;
      continue;
    }
    objects += c == '{' ? 1 : c == '}' ? -1 : 0;
    lists += c == '[' ? 1 : c == ']' ? -1 : 0;
    objects_most = std::max(objects_most, objects);
    if (std::cmp_greater(objects + lists, json::depth_max))
      return "more than " + std::to_string(json::depth_max) + " lists or objects are nested";
  }
  if (objects_most <= protobuf::depth_max + 1) return std::nullopt;
  return "more than " + std::to_string(protobuf::depth_max) + " messages are nested";
}

std::optional<std::vector<std::string_view>> values_in(std::string_view body, std::size_t most) {
  std::vector<std::string_view> values;
  int depth = 0;
  bool is_in_text = false;
  std::size_t begin = 0;
  for (std::size_t i = 0; i < body.size() && values.size() <= most; ++i) {
    const char c = body[i];
    if (is_in_text) {
      if (c == '\\') ++i;
      if (c == '"') is_in_text = false;
    } else if (c == '"') {
      if (depth == 0) return std::nullopt;
      is_in_text = true;
    } else if (c == '{' || c == '[') {
      if (depth++ == 0) begin = i;
    } else if (c == '}' || c == ']') {
      if (depth == 0) return std::nullopt;
      if (--depth == 0) values.push_back(body.substr(begin, i + 1 - begin));
    } else if (depth == 0 && c != ' ' && c != '\n' && c != '\r' && c != '\t') {
      return std::nullopt;
    }
  }
  return depth == 0 && !is_in_text ? std::optional(std::move(values)) : std::nullopt;
}

}  // namespace kahuna::web::common
