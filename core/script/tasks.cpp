#include "core/script/tasks.hpp"

#include <algorithm>
#include <string_view>
#include <utility>
#include <vector>

#include "core/base/text/hex.hpp"
#include "core/base/text/utf8.hpp"
#include "core/script/conversions.hpp"
#include "core/script/operators.hpp"

namespace kahuna::script {

namespace {

class range_task final : public task {
 public:
  range_task(meter& counted, std::int64_t first, std::uint64_t count)
      : meter_(counted), first_(first), count_(count), built_(counted, count) {}

  std::optional<value> advance() override {
    const auto end = std::min<std::uint64_t>(count_, done_ + piece_bytes / sizeof(value));
    meter_.count_work_on((end - done_) * sizeof(value));
    for (; done_ < end; ++done_) built_.append(value::integer(first_ + static_cast<std::int64_t>(done_)));
    return done_ == count_ ? std::optional(built_.finish()) : std::nullopt;
  }

 private:
  meter& meter_;
  std::int64_t first_;
  std::uint64_t count_;
  std::uint64_t done_ = 0;
  array_builder built_;
};

class append_task final : public task {
 public:
  append_task(meter& counted, value array, value element)
      : meter_(counted),
        array_(std::move(array)),
        element_(std::move(element)),
        rest_(array_.as_array()),
        built_(counted, rest_.size() + 1) {}

  std::optional<value> advance() override {
    const auto piece = rest_.first(std::min(rest_.size(), piece_bytes / sizeof(value)));
    meter_.count_work_on(piece.size_bytes());
    for (const auto& element : piece) built_.append(element);
    rest_ = rest_.subspan(piece.size());
    if (!rest_.empty()) return std::nullopt;
    built_.append(element_);
    return built_.finish();
  }

 private:
  meter& meter_;
  value array_;
  value element_;
  std::span<const value> rest_;
  array_builder built_;
};

class membership_task final : public task {
 public:
  membership_task(meter& counted, doubts& noted, value array, value wanted)
      : meter_(counted), doubts_(noted), array_(std::move(array)), wanted_(std::move(wanted)) {}

  std::optional<value> advance() override {
    const auto elements = array_.as_array();
    if (next_ == elements.size()) return value::boolean(false);
    return are_equal(meter_, doubts_, elements[next_++], wanted_) ? std::optional(value::boolean(true)) : std::nullopt;
  }

 private:
  meter& meter_;
  doubts& doubts_;
  value array_;
  value wanted_;
  std::size_t next_ = 0;
};

std::size_t size_of(std::span<const value> strings) {
  std::size_t size = 0;
  for (const auto& one : strings) size += one.as_string().size();
  return size;
}

class copy_task final : public task {
 public:
  copy_task(meter& counted, std::span<const value> parts, letter_case wanted)
      : meter_(counted), parts_(parts.begin(), parts.end()), wanted_(wanted), size_(size_of(parts)), built_(counted, size_) {}

  std::optional<value> advance() override {
    while (rest_.empty() && next_ < parts_.size()) rest_ = parts_[next_++].as_string();
    const auto piece = rest_.substr(0, piece_bytes);
    rest_.remove_prefix(piece.size());
    meter_.count_work_on(piece.size());
    const auto copy = built_.append(piece);
    if (wanted_ != letter_case::unchanged) {
      const char from = wanted_ == letter_case::upper ? 'a' : 'A';
      for (char& c : copy) c = static_cast<char>(c ^ (static_cast<unsigned char>(c - from) < 26 ? 0x20 : 0));
    }
    return built_.size() == size_ ? std::optional(built_.finish()) : std::nullopt;
  }

 private:
  meter& meter_;
  std::vector<value> parts_;
  std::size_t next_ = 0;   // of parts_
  std::string_view rest_;  // of the part before that
  letter_case wanted_;
  std::size_t size_;
  string_builder built_;
};

class trim_task final : public task {
 public:
  trim_task(meter& counted, value text) : meter_(counted), text_(std::move(text)), rest_(text_.as_string()) {}

  std::optional<value> advance() override {
    const auto is_blank = [](char c) { return c == ' ' || (c >= '\t' && c <= '\r'); };
    std::size_t removed = 0;
    for (; removed < piece_bytes && !rest_.empty() && is_blank(rest_.front()); ++removed) rest_.remove_prefix(1);
    for (; removed < piece_bytes && !rest_.empty() && is_blank(rest_.back()); ++removed) rest_.remove_suffix(1);
    meter_.count_work_on(removed);
    return removed < piece_bytes ? std::optional(text_.substring(rest_)) : std::nullopt;
  }

 private:
  meter& meter_;
  value text_;
  std::string_view rest_;
};

// Finds the occurrences of a string that do not overlap, as Knuth, Morris and Pratt do. The standard library's search is
// quadratic.
class finder {
 public:
  finder(meter& counted, value text, value wanted)
      : meter_(counted), text_(std::move(text)), wanted_(std::move(wanted)), memory_(counted) {
    if (wanted_.as_string().size() > text_.as_string().size()) {
      offset_ = text_.as_string().size();
      return;
    }
    memory_.reserve(borders_, wanted_.as_string().size());
    borders_.push_back(0);
  }

  const value& text() const { return text_; }
  std::size_t wanted_size() const { return wanted_.as_string().size(); }
  bool has_ended() const { return offset_ == text_.as_string().size(); }

  // Searches one piece. Returns where the next occurrence begins, if it ends in that piece.
  std::optional<std::size_t> advance() {
    const auto text = text_.as_string();
    const auto wanted = wanted_.as_string();
    std::size_t work = 0;
    for (; work < piece_bytes && !has_ended() && matched_ < wanted.size(); ++work) {
      // The table is made by searching the wanted string in itself.
      const bool is_preparing = borders_.size() < wanted.size();
      const bool is_match = (is_preparing ? wanted[borders_.size()] : text[offset_]) == wanted[matched_];
      if (!is_match && matched_ > 0) {
        matched_ = borders_[matched_ - 1];
        continue;
      }
      if (is_match) ++matched_;
      if (is_preparing) {
        borders_.push_back(matched_);
        if (borders_.size() == wanted.size()) matched_ = 0;
      } else {
        ++offset_;
      }
    }
    meter_.count_work_on(inspection_factor * work);
    if (matched_ < wanted.size()) return std::nullopt;
    matched_ = 0;
    return offset_ - wanted.size();
  }

 private:
  meter& meter_;
  value text_;
  value wanted_;
  claim memory_;
  std::vector<std::uint32_t> borders_;  // for each prefix of wanted_, the longest shorter prefix that also ends it
  std::size_t offset_ = 0;
  std::uint32_t matched_ = 0;
};

class search_task final : public task {
 public:
  search_task(meter& counted, value text, value wanted) : finder_(counted, std::move(text), std::move(wanted)) {}

  std::optional<value> advance() override {
    if (const auto found = finder_.advance()) return value::integer(static_cast<std::int64_t>(*found));
    return finder_.has_ended() ? std::optional(value::integer(-1)) : std::nullopt;
  }

 private:
  finder finder_;
};

class split_task final : public task {
 public:
  split_task(meter& counted, value text, value separator)
      : finder_(counted, std::move(text), std::move(separator)), built_(counted, 4) {}

  std::optional<value> advance() override {
    const auto& text = finder_.text();
    if (const auto found = finder_.advance()) {
      built_.append(text.substring(text.as_string().substr(begin_, *found - begin_)));
      begin_ = *found + finder_.wanted_size();
    }
    if (!finder_.has_ended()) return std::nullopt;
    built_.append(text.substring(text.as_string().substr(begin_)));
    return built_.finish();
  }

 private:
  finder finder_;
  array_builder built_;
  std::size_t begin_ = 0;  // of the next part
};

class json_task final : public task {
 public:
  json_task(meter& counted, value root) : meter_(counted), root_(std::move(root)), walk_(root_), built_(counted, 0) {}

  std::optional<value> advance() override {
    if (!string_) write_next();
    if (string_) write_piece_of_string();
    return !string_ && walk_.has_ended() ? std::optional(built_.finish()) : std::nullopt;
  }

 private:
  void write_next() {
    const auto* next = walk_.next();
    if (next != nullptr && needs_comma_) built_.append(",");
    needs_comma_ = next == nullptr || !next->is(script_type::array);
    if (next == nullptr) {
      built_.append("]");
    } else if (next->is(script_type::array)) {
      built_.append("[");
    } else if (next->is(script_type::string)) {
      built_.append("\"");
      string_ = next->as_string();
    } else {
      number_buffer buffer;
      built_.append(next->is(script_type::null) ? "null" : text_for(meter_, "to_json", *next, buffer));
    }
  }

  void write_piece_of_string() {
    constexpr std::string_view escaped = "\"\\\b\f\n\r\t", letters = "\"\\bfnrt";
    constexpr std::size_t escape_bytes_max = 6;
    char piece[piece_bytes + escape_bytes_max];
    char* out = piece;
    auto& rest = *string_;
    while (!rest.empty() && out < piece + piece_bytes) {
      const auto byte = static_cast<unsigned char>(rest[0]);
      const auto size = byte < 0x80 ? 1 : utf8_sequence_bytes(rest);
      if (size == 0) fail("to_json expects strings in UTF-8; this one has other bytes at " + script::quoted(rest));
      if (byte >= ' ' && byte != '"' && byte != '\\') {
        for (std::size_t i = 0; i < size; ++i) *out++ = rest[i];
      } else if (const auto index = escaped.find(rest[0]); index != std::string_view::npos) {
        for (const char c : {'\\', letters[index]}) *out++ = c;
      } else {
        out = write_hex(rest.substr(0, 1), std::copy_n("\\u00", 4, out));
      }
      rest.remove_prefix(size);
    }
    const std::string_view written(piece, out);
    meter_.count_work_on(inspection_factor * written.size());
    built_.append(written);
    if (!rest.empty()) return;
    built_.append("\"");
    string_.reset();
  }

  meter& meter_;
  value root_;
  value_walk walk_;
  string_builder built_;
  std::optional<std::string_view> string_;  // what is left of the string that is being written
  bool needs_comma_ = false;
};

}  // namespace

std::unique_ptr<task> start_range(meter& counted, std::int64_t first, std::int64_t last) {
  const auto distance = static_cast<std::uint64_t>(last) - static_cast<std::uint64_t>(first);
  // One more than the bound is enough to be refused, and does not overflow.
  const auto count = first > last ? 0 : std::min<std::uint64_t>(distance, kv::script_array_elements_max) + 1;
  return std::make_unique<range_task>(counted, first, count);
}

std::unique_ptr<task> start_json(meter& counted, value root) { return std::make_unique<json_task>(counted, std::move(root)); }

std::unique_ptr<task> start_append(meter& counted, value array, value element) {
  return std::make_unique<append_task>(counted, std::move(array), std::move(element));
}

std::unique_ptr<task> start_membership(meter& counted, doubts& noted, value array, value wanted) {
  return std::make_unique<membership_task>(counted, noted, std::move(array), std::move(wanted));
}

std::unique_ptr<task> start_copy(meter& counted, std::span<const value> parts, letter_case wanted) {
  return std::make_unique<copy_task>(counted, parts, wanted);
}

std::unique_ptr<task> start_trim(meter& counted, value text) { return std::make_unique<trim_task>(counted, std::move(text)); }

std::unique_ptr<task> start_search(meter& counted, value text, value wanted) {
  return std::make_unique<search_task>(counted, std::move(text), std::move(wanted));
}

std::unique_ptr<task> start_split(meter& counted, value text, value separator) {
  return std::make_unique<split_task>(counted, std::move(text), std::move(separator));
}

}  // namespace kahuna::script
