#include "messages/connection/frame.hpp"

#include <utility>

#include "core/base/empty_buffer.hpp"
#include "messages/frame_table.hpp"
#include "messages/security/foreign_protocol.hpp"

namespace kahuna::messages {

namespace {

bool is_known(std::uint8_t kind) { return !senders_of(static_cast<frame_kind>(kind)).is_empty(); }

// The first bytes are no length of a frame.
std::string why_no_frame(std::string_view first, std::uint32_t length, std::uint32_t bound) {
  if (security::is_http_answer(first)) return std::string(security::http_advice);
  return "a frame of " + std::to_string(length) + " bytes; 1 to " + std::to_string(bound) + " are allowed here";
}

// Makes room for more of a frame of `frame_bytes`. Steps of this size copy little of a large frame, and a sender that only claims to send
// one takes memory in proportion to what it sends.
void make_room(std::string& buffer, std::size_t more, std::size_t frame_bytes) {
  constexpr std::size_t large_bytes_min = 64 << 10;
  constexpr std::size_t step = 16;
  const auto needed = buffer.size() + more;
  if (frame_bytes >= large_bytes_min && needed > buffer.capacity()) buffer.reserve(std::max(needed, std::min(frame_bytes, step * needed)));
}

}  // namespace

std::vector<char> bytes_of(const frame& whole) {
  std::vector<char> bytes(frame_header_bytes + 1 + whole.body.size());
  store_number<frame_header_bytes, little_endian>(bytes.data(), 1 + whole.body.size());
  bytes[frame_header_bytes] = static_cast<char>(whole.kind);
  whole.body.copy(bytes.data() + frame_header_bytes + 1, whole.body.size());
  return bytes;
}

void frame_reader::feed(const char* bytes, std::size_t count) {
  if (failure_) return;
  drop_taken();
  // The read that ends a large frame may bring the beginning of the next one.
  make_room(buffer_, count, frame_bytes_ < large_read_bytes_max ? frame_bytes_ : frame_bytes_ + large_read_bytes_max);
  buffer_.append(bytes, count);
}

void frame_reader::drop_taken() { drop_front(buffer_, std::exchange(taken_, 0)); }

std::optional<frame> frame_reader::next() {
  // The frame that was given out last.
  if (!is_in_parts()) empty_buffer(large_);
  auto found = cut_frame();
  // The next bytes may not come for a long time.
  if (!found) drop_taken();
  return found;
}

std::optional<frame> frame_reader::cut_frame() {
  while (!failure_) {
    missing_bytes_ = frame_bytes_ = 0;
    const auto rest = std::string_view(buffer_).substr(taken_);
    if (rest.size() < frame_header_bytes) return std::nullopt;
    const auto said = static_cast<std::uint32_t>(load_number<4, little_endian>(rest.data()));
    const bool is_part = (said & part_flag) != 0;
    const auto length = said & ~part_flag;
    if (length == 0 || length > bound_) {
      failure_ = error{errc::invalid_argument, why_no_frame(rest, length, bound_)};
      return std::nullopt;
    }
    if (rest.size() > frame_header_bytes && !is_known(static_cast<std::uint8_t>(rest[frame_header_bytes]))) {
      failure_ = error{errc::invalid_argument, "a frame of an unknown kind"};
      return std::nullopt;
    }
    if (rest.size() < frame_header_bytes + length) {
      frame_bytes_ = frame_header_bytes + length;
      missing_bytes_ = frame_bytes_ - rest.size();
      return std::nullopt;
    }
    taken_ += frame_header_bytes + length;
    const auto kind = static_cast<frame_kind>(rest[frame_header_bytes]);
    const auto body = rest.substr(frame_header_bytes + 1, length - 1);
    if (!is_part) return frame{kind, body};
    take_part(kind, body);
    if (!failure_ && !is_in_parts()) return frame{large_kind_, large_};
  }
  return std::nullopt;
}

void frame_reader::take_part(frame_kind kind, std::string_view body) {
  if (body.size() <= part_rest_bytes) {
    failure_ = error{errc::invalid_argument, "a part of a frame without bytes"};
    return;
  }
  const auto bytes = body.substr(part_rest_bytes);
  const std::size_t rest = load_number<4, little_endian>(body.data());
  const auto whole = bytes.size() + rest;
  if (!is_in_parts()) {
    if (whole >= bound_) {
      failure_ = error{errc::invalid_argument, "a frame of " + std::to_string(whole + 1) + " bytes in parts; up to " + std::to_string(bound_) +
                                                   " are allowed here"};
      return;
    }
    ++large_frames_;
    large_kind_ = kind;
  } else if (kind != large_kind_ || whole != large_rest_) {
    failure_ = error{errc::invalid_argument, "a part of a frame that does not continue the one before it"};
    return;
  }
  make_room(large_, bytes.size(), large_.size() + whole);
  large_.append(bytes);
  large_rest_ = rest;
}

}  // namespace kahuna::messages
