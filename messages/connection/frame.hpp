// Frames: how the bytes of a connection are cut into messages. Pure; whoever owns the connection feeds it.
//
//   frame := length:u32 little-endian (of kind and body: 1 … bound)  kind:u8  body
//
// A large frame may come in parts, one large frame at a time, with whole frames between them:
//
//   part  := length:u32 with its highest bit set (of what follows)  kind:u8  rest:u32 (bytes of the body that are still to come)  bytes
#pragma once

#include <algorithm>
#include <cstdint>
#include <cstring>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/byte_order.hpp"
#include "core/base/check.hpp"
#include "core/base/errc.hpp"
#include "messages/codec/codec.hpp"
#include "messages/client_protocol.hpp"
#include "messages/frame_table.hpp"

namespace kahuna::messages {

// What is read of a connection at a time. CAF clears a buffer of this size for every read, however few bytes come: so less where little
// has come for a while, and more only while a large frame is under way.
inline constexpr std::size_t short_read_bytes_max = 2 * 1024;
inline constexpr std::size_t read_bytes_max = 16 * 1024;
inline constexpr std::size_t large_read_bytes_max = 256 * 1024;

// Set in the length of a part.
inline constexpr std::uint32_t part_flag = 1u << 31;
inline constexpr std::size_t part_rest_bytes = 4;

struct frame {
  frame_kind kind;
  std::string_view body;  // good until the reader is fed or asked again
};

// Returns the frame as it is sent.
std::vector<char> bytes_of(const frame& whole);

// Cuts received bytes into frames, and puts those together that come in parts. A length is checked before a byte of its frame is waited
// for, and memory grows only with bytes that were received; after a large frame it is given back.
class frame_reader {
 public:
  explicit frame_reader(std::uint32_t bound) : bound_(bound) {}

  // For the frames that follow: a handshake's are smaller than a connection's.
  void set_bound(std::uint32_t bound) { bound_ = bound; }

  void feed(const char* bytes, std::size_t count);

  // The next whole frame; nothing where more bytes are needed or the input is malformed (failure()).
  std::optional<frame> next();

  // Why nothing more will come out: a forged length or an unknown kind. The connection is to be closed.
  const std::optional<error>& failure() const { return failure_; }

  bool has_partial_frame() const { return taken_ < buffer_.size() || is_in_parts(); }

  // Of the frame that is coming in parts: which one it is, counted from 1, and what has come of it; 0: none is.
  std::uint64_t large_frame() const { return is_in_parts() ? large_frames_ : 0; }
  std::size_t large_frame_bytes() const { return is_in_parts() ? large_.size() : 0; }

  // Whether a frame is under way of which so much is missing that it pays to read more at a time. To be asked when nothing more can be
  // taken of what there is.
  bool is_large_missing() const { return std::max(missing_bytes_, large_rest_) > 4 * read_bytes_max; }

 private:
  bool is_in_parts() const { return large_rest_ != 0; }
  std::optional<frame> cut_frame();
  void drop_taken();
  void take_part(frame_kind kind, std::string_view body);

  std::uint32_t bound_;
  std::string buffer_;
  std::size_t taken_ = 0;          // bytes of buffer_ that were given out as frames
  std::size_t missing_bytes_ = 0;  // of the frame that is under way
  std::size_t frame_bytes_ = 0;    // of the whole of that frame
  frame_kind large_kind_{};
  std::string large_;              // the body of the frame that comes in parts, as far as it has come
  std::size_t large_rest_ = 0;     // what is missing of it
  std::uint64_t large_frames_ = 0;
  std::optional<error> failure_;
};

// Appends a frame to a connection's buffer, encoding straight into it, at the level that the connection has.
template <class Buffer, class Body>
void append_frame(Buffer& out, frame_kind kind, const Body& body, format_level level = format_level_max) {
  const auto start = out.size();
  out.resize(start + frame_header_bytes);
  out.push_back(static_cast<char>(kind));
  encode_to(out, body, level);
  store_number<frame_header_bytes, little_endian>(&out[start], out.size() - start - frame_header_bytes);
}

}  // namespace kahuna::messages
