#include "cli/text_input.hpp"

#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <string_view>
#include <utility>

#include "core/base/byte_order.hpp"
#include "core/base/text/utf8.hpp"

namespace kahuna::cli {

namespace {

using traits = std::streambuf::traits_type;

constexpr std::size_t text_piece_bytes = 65536;

bool is_end(traits::int_type c) { return traits::eq_int_type(c, traits::eof()); }

}  // namespace

std::streambuf::int_type polled_input::underflow() {
  constexpr int between_looks_ms = 100;
  while (error_number_ == 0 && look_()) {
    pollfd wanted{descriptor_, POLLIN, 0};
    // A signal interrupts poll(), too; a read would then block.
    const int ready = ::poll(&wanted, 1, between_looks_ms);
    if (ready == 0 || (ready < 0 && errno == EINTR)) continue;
    const auto count = ::read(descriptor_, bytes_.data(), bytes_.size());
    // A terminal that has hung up reads like one at which the user has ended the input.
    if (count == 0 && ::isatty(descriptor_) == 0 && errno == EIO) error_number_ = EIO;
    if (count == 0) break;
    if (count > 0) {
      setg(bytes_.data(), bytes_.data(), bytes_.data() + count);
      return traits_type::to_int_type(bytes_.front());
    }
    if (errno != EINTR && errno != EAGAIN) error_number_ = errno;
  }
  return traits_type::eof();
}

std::streambuf::int_type text_buffer::underflow() {
  text_.clear();
  if (!has_begun_) read_mark();
  while (text_.empty() && !has_ended_) has_ended_ = !(utf16_mark_.empty() ? read_some() : read_utf16_line());
  if (text_.empty()) return traits_type::eof();
  setg(text_.data(), text_.data(), text_.data() + text_.size());
  return traits_type::to_int_type(text_.front());
}

// Reads byte by byte until the bytes cannot be a byte-order mark.
void text_buffer::read_mark() {
  has_begun_ = true;
  for (;;) {
    if (text_ == "\xff\xfe" || text_ == "\xfe\xff") return text_.swap(utf16_mark_);
    if (text_ == utf8_mark) return text_.clear();
    const bool may_be_mark = utf8_mark.starts_with(text_) || text_ == "\xff" || text_ == "\xfe";
    if (!may_be_mark) return;
    const auto next = source_.sbumpc();
    has_ended_ = traits_type::eq_int_type(next, traits_type::eof());  // a terminal reports its end only once
    if (has_ended_) return;
    text_ += traits_type::to_char_type(next);
  }
}

// Reads the available bytes, or waits for more. False: the input has ended.
bool text_buffer::read_some() {
  if (is_end(source_.sgetc())) return false;
  text_.resize(static_cast<std::size_t>(std::clamp<std::streamsize>(source_.in_avail(), 1, text_piece_bytes)));
  text_.resize(static_cast<std::size_t>(source_.sgetn(text_.data(), std::ssize(text_))));
  return true;
}

// Reads a line, or a piece of a long one that does not end within a surrogate pair. False: the input has ended.
bool text_buffer::read_utf16_line() {
  std::u16string units;
  std::streamsize count = 2;
  for (char bytes[2]; (count = source_.sgetn(bytes, 2)) == 2;) {
    units += static_cast<char16_t>(utf16_mark_ == "\xff\xfe" ? load_number<2, little_endian>(bytes) : load_number<2>(bytes));
    const bool is_in_pair = units.back() >= 0xD800 && units.back() < 0xDC00;
    if (units.back() == u'\n' || units.size() >= text_piece_bytes + (is_in_pair ? 1 : 0)) break;
  }
  auto text = utf16_to_utf8(units);
  is_broken_ = !text || count == 1;
  if (!is_broken_) text_ = std::move(*text);
  return !is_broken_ && count == 2;
}

bool has_cr_line_ends(std::string_view text) {
  const auto lines = text.substr(0, text.find_last_not_of("\r\n") + 1);
  return !lines.contains('\n') && lines.contains('\r');
}

void line_reader::pass_over_rest() {
  for (auto c = input_.sbumpc(); !is_end(c) && traits::to_char_type(c) != '\n';) c = input_.sbumpc();
}

line_state line_reader::next(std::string& line) {
  line.clear();
  if (std::exchange(has_rest_, false)) pass_over_rest();
  if (is_end(input_.sgetc())) return line_state::none;
  for (;;) {
    const auto c = input_.sbumpc();
    if (is_end(c)) return line_state::complete;
    if (traits::to_char_type(c) == '\n') {
      has_seen_newline_ = true;
      return line_state::complete;
    }
    if (line.size() == bytes_max_) break;
    line += traits::to_char_type(c);
  }
  has_rest_ = true;
  return line_state::too_long;
}

}  // namespace kahuna::cli
