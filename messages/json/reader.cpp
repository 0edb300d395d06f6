#include "messages/json/reader.hpp"

#include <algorithm>
#include <iterator>
#include <nlohmann/json.hpp>
#include <optional>
#include <utility>

namespace kahuna::json {

namespace {

constexpr std::string_view blanks = " \t\r\n";
constexpr std::string_view bytes_of_numbers = "+-.0123456789eE";

// Records how far the library has read: just past a bracket or string; after a number perhaps one byte further.
class noting_iterator {
 public:
  using iterator_category = std::input_iterator_tag;
  using value_type = char;
  using difference_type = std::ptrdiff_t;
  using pointer = const char*;
  using reference = const char&;

  noting_iterator(const char* at, const char*& reached) : at_(at), reached_(&reached) {}

  reference operator*() const { return *at_; }
  noting_iterator& operator++() {
    *reached_ = ++at_;
    return *this;
  }
  friend bool operator==(const noting_iterator& a, const noting_iterator& b) { return a.at_ == b.at_; }

 private:
  const char* at_;
  const char** reached_;
};

// Returns the readable part of "… while parsing value - invalid literal; last read: 'N'".
std::string cause_in(std::string_view message) {
  if (const auto dash = message.find(" - "); dash != std::string_view::npos) message.remove_prefix(dash + 3);
  return std::string(message.substr(0, message.find("; last read:")));
}

std::string describe(std::string_view text, std::size_t at, std::string_view message) {
  if (at >= text.size()) return "the text ends before its value does";
  if (text[at] == '\'') return "JSON has text in double quotes, not in single ones";
  const auto before = at == 0 ? std::string_view::npos : text.find_last_not_of(blanks, at - 1);
  if ((text[at] == '}' || text[at] == ']') && before != std::string_view::npos && text[before] == ',')
    return std::string("there is a comma before the ") + text[at] + "; leave it out";
  return cause_in(message);
}

// Takes the events of the library's parser.
class event_handler {
 public:
  event_handler(std::string_view text, const char* const& reached, consumer& to) : text_(text), reached_(reached), to_(to) {}

  std::optional<flaw> wrong;

  bool null() { return take(scalar::kind::null, position()); }
  bool boolean(bool) { return take(scalar::kind::truth, position()); }
  bool number_integer(std::int64_t) { return take_number(); }
  bool number_unsigned(std::uint64_t) { return take_number(); }
  bool number_float(double, const std::string&) { return take_number(); }
  bool string(std::string& decoded) { return to_.value({scalar::kind::text, raw_upto(position()), std::move(decoded)}); }
  static bool binary(std::vector<std::uint8_t>&) { return false; }  // does not occur in JSON

  bool start_object(std::size_t) { return open(true); }
  bool end_object() { return close(); }
  bool start_array(std::size_t) { return open(false); }
  bool end_array() { return close(); }
  bool key(std::string& name) {
    last_end_ = position();
    return to_.key(std::move(name));
  }

  // The library counts bytes from 1.
  bool parse_error(std::size_t byte, const std::string&, const nlohmann::json::exception& e) {
    const auto at = byte == 0 ? 0 : byte - 1;
    constexpr int number_overflow = 406;
    if (e.id == number_overflow)
      wrong = {flaw_kind::syntax, text_.find_last_not_of(bytes_of_numbers, at) + 1,
               "the number is too large; write it as text, in double quotes"};
    else
      wrong = {flaw_kind::syntax, at, describe(text_, at, e.what())};
    return false;
  }

  std::size_t position() const { return static_cast<std::size_t>(reached_ - text_.data()); }

 private:
  // Skips a byte order mark, blanks, and a comma or colon before a value.
  std::size_t begin() const { return text_.find_first_not_of(" \t\r\n,:\xEF\xBB\xBF", last_end_); }

  std::string_view raw_upto(std::size_t end) {
    const auto from = begin();
    last_end_ = end;
    return text_.substr(from, end - from);
  }

  bool take(scalar::kind what, std::size_t end) {
    const auto raw = raw_upto(end);
    return to_.value({what, raw, std::string(raw)});
  }
  bool take_number() {
    return take(scalar::kind::number, std::min(text_.find_first_not_of(bytes_of_numbers, begin()), text_.size()));
  }

  bool open(bool is_object) {
    last_end_ = position();
    if (++depth_ <= depth_max) return to_.open(is_object, last_end_ - 1);
    wrong = {flaw_kind::too_deep, last_end_ - 1, "more than " + std::to_string(depth_max) + " lists or objects are nested"};
    return false;
  }

  bool close() {
    last_end_ = position();
    --depth_;
    return to_.close(last_end_ - 1);
  }

  std::string_view text_;
  const char* const& reached_;
  consumer& to_;
  std::size_t depth_ = 0;
  std::size_t last_end_ = 0;  // of the last bracket, key or value
};

}  // namespace

std::variant<std::size_t, flaw> read(std::string_view text, consumer& to, extent how_much) {
  const char* reached = text.data();
  event_handler events(text, reached, to);
  const noting_iterator begin(text.data(), reached), end(text.data() + text.size(), reached);
  if (nlohmann::json::sax_parse(begin, end, &events, nlohmann::json::input_format_t::json, how_much == extent::whole_text))
    return events.position();
  return events.wrong ? std::move(*events.wrong) : flaw{flaw_kind::refused, events.position()};
}

}  // namespace kahuna::json
