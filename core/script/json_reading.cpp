#include "core/script/json_reading.hpp"

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/api/script_lexer.hpp"
#include "core/base/text/utf8.hpp"
#include "core/script/conversions.hpp"

namespace kahuna::script {

namespace {

class json_reading final : public task {
 public:
  json_reading(meter& counted, value text, std::span<const value> path)
      : meter_(counted), text_(std::move(text)), rest_(text_.as_string()), path_(path.begin(), path.end()) {}

  std::optional<value> advance() override {
    const auto before = rest_.size();
    if (is_in_string_)
      read_piece_of_string();
    else if (skip_blanks())
      read_token();
    meter_.count_work_on(inspection_factor * (before - rest_.size()));
    return due_ == due::nothing ? std::optional(found_) : std::nullopt;
  }

 private:
  enum class due : std::uint8_t { element, first_element, name, first_name, colon, comma, nothing };
  // What becomes of the value that is being read.
  enum class use : std::uint8_t { skipped, entered, kept };

  struct container {
    bool is_object = false;
    use purpose = use::skipped;
    const char* begin = nullptr;
    std::int64_t count = 0;  // of its elements so far
    std::optional<array_builder> elements{};
  };

  [[noreturn]] void expect(std::string_view wanted) const {
    fail("from_json expects JSON, but the text has " + (rest_.empty() ? "ended" : script::quoted(rest_)) + " at offset " +
         std::to_string(text_.as_string().size() - rest_.size()) + "; expected " + std::string(wanted));
  }

  // False: more of them may follow.
  bool skip_blanks() {
    const auto blanks =
        std::min(rest_.substr(0, piece_bytes).find_first_not_of(" \t\r\n"), std::min(rest_.size(), piece_bytes));
    rest_.remove_prefix(blanks);
    return blanks < piece_bytes;
  }

  bool accept(std::string_view token) {
    if (!rest_.starts_with(token)) return false;
    rest_.remove_prefix(token.size());
    return true;
  }

  void read_token() {
    if (due_ == due::comma && open_.empty()) {
      if (!rest_.empty()) expect("the end of the text");
      due_ = due::nothing;
      return;
    }
    const bool may_close = due_ == due::first_element || due_ == due::first_name || due_ == due::comma;
    if (may_close && accept(open_.back().is_object ? "}" : "]")) return close();
    if (due_ == due::comma) {
      if (!accept(",")) expect(open_.back().is_object ? "',' or '}'" : "',' or ']'");
      due_ = open_.back().is_object ? due::name : due::element;
    } else if (due_ == due::colon) {
      if (!accept(":")) expect("':'");
      due_ = due::element;
    } else if (due_ == due::name || due_ == due::first_name) {
      if (!accept("\"")) expect("a name in double quotes");
      due_ = due::name;
      begin_string(open_.back().purpose == use::entered);
    } else {
      due_ = due::element;
      begin_value();
    }
  }

  use use_of_next() {
    if (open_.empty()) return path_.empty() ? use::kept : use::entered;
    auto& outer = open_.back();
    const auto index = outer.count++;
    if (outer.purpose != use::entered) return outer.elements ? use::kept : use::skipped;
    const auto& step = path_[open_.size() - 1];
    if (outer.is_object ? !is_name_wanted_ : !step.is(script_type::integer) || step.as_integer() != index) return use::skipped;
    // Of two fields with one name the last counts, as in most readers.
    found_ = {};
    return open_.size() == path_.size() ? use::kept : use::entered;
  }

  void begin_value() {
    purpose_ = use_of_next();
    const auto* const begin = rest_.data();
    if (accept("\"")) return begin_string(purpose_ == use::kept);
    if (accept("null")) return end_value(purpose_, {});
    if (accept("true")) return end_value(purpose_, value::boolean(true));
    if (accept("false")) return end_value(purpose_, value::boolean(false));
    const bool is_object = accept("{");
    if (!is_object && !accept("[")) return read_number();
    if (open_.size() == kv::script_nesting_max)
      fail("the JSON is nested more than " + std::to_string(kv::script_nesting_max) + " deep; use a flatter value");
    auto& opened = open_.emplace_back(container{is_object, purpose_, begin});
    if (!is_object && purpose_ == use::kept) opened.elements.emplace(meter_, 0);
    due_ = is_object ? due::first_name : due::first_element;
  }

  void close() {
    auto closed = std::move(open_.back());
    open_.pop_back();
    end_value(closed.purpose, closed.elements ? closed.elements->finish() : text_.substring({closed.begin, rest_.data()}));
  }

  void end_value(use purpose, value read) {
    due_ = due::comma;
    if (purpose != use::kept) return;
    if (open_.size() == path_.size())
      found_ = std::move(read);
    else if (auto& elements = open_.back().elements)
      elements->append(std::move(read));
  }

  void read_number() {
    const auto near = rest_.substr(0, piece_bytes);
    const auto has = [&](std::size_t at, std::string_view one_of) { return at < near.size() && one_of.contains(near[at]); };
    const auto end_of_digits = [&](std::size_t from) {
      const auto end = std::min(near.find_first_not_of("0123456789", from), near.size());
      if (end <= from) expect("a value");
      return end;
    };
    std::size_t size = has(0, "-") ? 1 : 0;
    size = has(size, "0") ? size + 1 : end_of_digits(size);
    if (has(size, ".")) size = end_of_digits(size + 1);
    if (has(size, "eE")) size = end_of_digits(size + (has(size + 1, "+-") ? 2 : 1));
    if (size == piece_bytes) expect("a shorter number");
    const auto digits = near.substr(0, size);
    rest_.remove_prefix(size);
    const auto number = purpose_ == use::kept ? parse_number(digits) : std::nullopt;
    end_value(purpose_, number && !has_lost_digits(digits, *number) ? *number : text_.substring(digits));
  }

  void begin_string(bool is_needed) {
    is_in_string_ = true;
    if (is_needed) string_.emplace(meter_, 0);
  }

  void read_piece_of_string() {
    std::string piece;
    for (const auto before = rest_.size(); before - rest_.size() < piece_bytes && is_in_string_;) {
      const auto byte = rest_.empty() ? 0 : static_cast<unsigned char>(rest_[0]);
      if (byte < ' ') expect("an escape or a closing quote");
      auto size = byte < 0x80 ? 1 : utf8_sequence_bytes(rest_);
      if (size == 0) expect("UTF-8");
      if (byte == '"')
        is_in_string_ = false;
      else if (byte == '\\')
        size = append_escape(piece);
      else
        piece.append(rest_.substr(0, size));
      rest_.remove_prefix(size);
    }
    if (string_) string_->append(piece);
    if (!is_in_string_) end_string();
  }

  // Returns the size of the escape. Scripts have those of JSON, except for the slash.
  std::size_t append_escape(std::string& piece) const {
    if (rest_.starts_with("\\/")) {
      piece += '/';
      return 2;
    }
    const bool is_of_json = rest_.substr(0, 2).find_first_of("\"\\bfnrtu", 1) == 1;
    const auto size = is_of_json ? kv::append_script_escape(piece, rest_) : 0;
    if (size == 0) expect("a valid escape");
    return size;
  }

  void end_string() {
    auto read = string_ ? string_->finish() : value{};
    string_.reset();
    if (due_ != due::name) return end_value(purpose_, std::move(read));
    const auto* step = read.is(script_type::string) ? &path_[open_.size() - 1] : nullptr;
    is_name_wanted_ = step != nullptr && step->is(script_type::string) && step->as_string() == read.as_string();
    due_ = due::colon;
  }

  meter& meter_;
  value text_;
  std::string_view rest_;
  std::vector<value> path_;
  value found_;

  due due_ = due::element;
  std::vector<container> open_;
  use purpose_ = use::skipped;   // of the last value that has begun
  bool is_name_wanted_ = false;  // the last name is the path's next step
  bool is_in_string_ = false;
  std::optional<string_builder> string_;  // nullopt: its bytes are not needed
};

}  // namespace

std::unique_ptr<task> start_json_reading(meter& counted, value text, std::span<const value> path) {
  return std::make_unique<json_reading>(counted, std::move(text), path);
}

}  // namespace kahuna::script
