#include "ports/common/json_messages.hpp"

#include <absl/strings/ascii.h>

#include <algorithm>
#include <charconv>
#include <cmath>

#include "core/base/text/units.hpp"
#include "messages/json/bytes.hpp"

namespace kahuna::ports::common {

namespace detail {

namespace {

// Reads a number, or a string that contains one. As in protobuf's own parsers, it may have a fraction of 0 or an exponent.
template <class Number>
std::optional<Number> number_in(const scalar& from) {
  if (const auto number = parse_whole<Number>(from.text)) return number;
  const auto* end = from.text.data() + from.text.size();
  double real = 0;
  const auto read = std::from_chars(from.text.data(), end, real);
  constexpr double exact_max = 9'007'199'254'740'992.0;  // 2^53
  const bool is_whole = read.ec == std::errc() && read.ptr == end && std::abs(real) < exact_max && std::trunc(real) == real;
  return is_whole && (std::is_signed_v<Number> || real >= 0) ? std::optional(static_cast<Number>(real)) : std::nullopt;
}

class message_filler final : public json::consumer {
 public:
  message_filler(slot message, std::size_t& items_left) : next_(message), items_left_(items_left) {}

  bool value(scalar&& one) override {
    if (skipped_ != 0) return true;
    // It stands for a field that is left out.
    if (one.what == scalar::kind::null) return !open_.empty() && open_.back().is_object;
    return find_slot() && (next_.place == nullptr || next_.of->set(next_.place, one));
  }

  bool open(bool is_object, std::size_t) override {
    if (skipped_ == 0 && !find_slot()) return false;
    if (skipped_ != 0 || next_.place == nullptr) return ++skipped_ != 0;
    // Nested messages are written and destroyed recursively.
    if (is_object && messages_++ > protobuf::depth_max) return false;
    open_.push_back({next_.of->open(next_.place, is_object), is_object});
    return open_.back().parts.place != nullptr;
  }

  bool close(std::size_t) override {
    if (skipped_ != 0) {
      --skipped_;
    } else {
      messages_ -= open_.back().is_object ? 1 : 0;
      open_.pop_back();
    }
    return true;
  }

  bool key(std::string&& name) override {
    if (skipped_ == 0) next_ = open_.back().parts.of->part(open_.back().parts.place, name);
    return true;
  }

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
    const auto wanted = is_upper ? absl::ascii_toupper(field[i]) : field[i];
    if (at == written.size() || written[at] != wanted) return false;
  }
  return at == written.size();
}

bool read_json(std::string_view text, slot message, std::size_t& items_left) {
  message_filler filler(message, items_left);
  return std::holds_alternative<std::size_t>(json::read(text, filler));
}

}  // namespace detail

std::optional<std::string> excess_nesting_in(std::string_view text) {
  struct counter final : json::consumer {
    bool open(bool is_object, std::size_t) override {
      objects.push_back((objects.empty() ? 0 : objects.back()) + (is_object ? 1 : 0));
      objects_most = std::max(objects_most, objects.back());
      return true;
    }
    bool close(std::size_t) override {
      objects.pop_back();
      return true;
    }
    std::vector<int> objects;  // that are open at each level
    int objects_most = 0;
  } counted;
  auto outcome = json::read(text, counted);
  if (auto* wrong = std::get_if<json::flaw>(&outcome); wrong != nullptr && wrong->kind == json::flaw_kind::too_deep)
    return std::move(wrong->message);
  if (counted.objects_most <= protobuf::depth_max + 1) return std::nullopt;
  return "more than " + std::to_string(protobuf::depth_max) + " messages are nested";
}

std::vector<std::string_view> values_in(std::string_view body, std::size_t most) {
  constexpr std::string_view blanks = " \t\r\n";
  std::vector<std::string_view> values;
  json::consumer ignoring;
  for (auto at = body.find_first_not_of(blanks); at != std::string_view::npos && values.size() <= most;) {
    const bool is_bracket = body[at] == '{' || body[at] == '[';
    const auto outcome =
        most > 1 && is_bracket ? json::read(body.substr(at), ignoring, json::extent::first_value) : json::flaw{};
    const auto* bytes = std::get_if<std::size_t>(&outcome);
    values.push_back(body.substr(at, bytes != nullptr ? *bytes : std::string_view::npos));
    at = body.find_first_not_of(blanks, at + values.back().size());
  }
  return values;
}

}  // namespace kahuna::ports::common
