#include "cli/text_input.hpp"

#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <string_view>
#include <utility>

namespace kahuna::cli {

namespace {

using traits = std::streambuf::traits_type;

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
  while (text_.empty() && !has_ended_) has_ended_ = !read_some();
  if (text_.empty()) return traits_type::eof();
  setg(text_.data(), text_.data(), text_.data() + text_.size());
  return traits_type::to_int_type(text_.front());
}

// Reads byte by byte until the bytes cannot be a byte-order mark.
void text_buffer::read_mark() {
  has_begun_ = true;
  constexpr std::string_view utf8_mark = "\xef\xbb\xbf";
  for (;;) {
    const auto order = utf16_mark(text_);
    if (order) decoder_.emplace(*order);
    if (order || text_ == utf8_mark) return text_.clear();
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
  if (traits_type::eq_int_type(source_.sgetc(), traits_type::eof())) {
    if (decoder_) decoder_->end(text_);
    return false;
  }
  const auto ready = std::clamp<std::streamsize>(source_.in_avail(), 1, static_cast<std::streamsize>(bytes_.size()));
  const auto count = source_.sgetn(bytes_.data(), ready);
  const std::string_view bytes(bytes_.data(), static_cast<std::size_t>(count));
  if (decoder_)
    decoder_->take(bytes, text_);
  else
    text_ = bytes;
  return true;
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
    if (is_end(c) || traits::to_char_type(c) == '\n') return line_state::complete;
    if (line.size() == bytes_max_) break;
    line += traits::to_char_type(c);
  }
  has_rest_ = true;
  return line_state::too_long;
}

}  // namespace kahuna::cli
