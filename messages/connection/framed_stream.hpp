// A connection as frames, converted from and to the bytes of a socket.
//
// Pure: the owner moves the bytes. broker_stream.hpp does so by CAF, node/startup/blocking_connection.hpp by waiting for its
// socket.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "core/base/empty_buffer.hpp"
#include "core/base/errc.hpp"
#include "core/base/format_level.hpp"
#include "messages/connection/byte_channel.hpp"
#include "messages/connection/frame.hpp"
#include "messages/connection/large_frame.hpp"

namespace kahuna::messages {

// The state of a stream after a read, for the limits on half received frames.
struct receive_progress {
  std::size_t bytes = 0;  // of the read
  bool had_frames = false;
  bool has_partial_frame = false;
  std::uint64_t large_frame = 0;  // these two as of frame_reader
  std::size_t large_frame_bytes = 0;
};

class framed_stream {
 public:
  explicit framed_stream(std::uint32_t frame_bytes_max) : reader_(frame_bytes_max) {}

  // From here on all bytes pass the channel, in both directions.
  void protect(std::shared_ptr<byte_channel> channel) { channel_ = std::move(channel); }
  bool is_protected() const { return channel_ != nullptr; }

  // --- in

  void feed(const char* bytes, std::size_t count) {
    if (channel_ == nullptr) return reader_.feed(bytes, count);
    if (!failure_) failure_ = channel_->open({bytes, count}, reader_);
  }
  // See frame_reader.
  std::optional<frame> next() { return reader_.next(); }
  void set_bound(std::uint32_t frame_bytes_max) { reader_.set_bound(frame_bytes_max); }
  bool is_large_missing() const { return reader_.is_large_missing(); }
  receive_progress progress(std::size_t bytes, bool had_frames) const {
    return {bytes, had_frames, has_partial_frame(), reader_.large_frame(), reader_.large_frame_bytes()};
  }

  // The reason to close the connection once all frames are read.
  const std::optional<error>& failure() const { return failure_ ? failure_ : reader_.failure(); }
  // Whether the reason is that the other side has ended it properly.
  bool has_ended() const { return failure_ && failure_->code == errc::unavailable; }
  bool has_partial_frame() const {
    return reader_.has_partial_frame() || (channel_ != nullptr && channel_->has_partial_record());
  }

  // --- out

  template <class Body>
  void append(frame_kind kind, const Body& body) {
    append_frame(collected_, kind, body, level_);
  }

  // Sends this frame in parts, each added by append_part(). Requires that no other frame is being sent in parts.
  template <class Body>
  void begin_large(frame_kind kind, std::shared_ptr<const Body> body) {
    KAHUNA_CHECK(!large_);
    large_.emplace(kind, std::move(body), level_);
  }
  bool has_large() const { return large_.has_value(); }
  // Requires has_large().
  void append_part() {
    large_->append_part(collected_);
    if (large_->is_sent()) large_.reset();
  }
  // Move a large frame to another stream of the same level, which sends all of it.
  std::optional<large_frame> take_large() { return std::exchange(large_, std::nullopt); }
  void put_large(std::optional<large_frame> large) {
    large_ = std::move(large);
    if (large_) large_->begin_again();
  }

  // The level of frames from now on; before the welcome it is the lowest.
  void speak(format_level level) { level_ = level; }
  format_level level() const { return level_; }

  // Passes the next bytes for the socket to `write`, which must take them all. A channel encodes them in pieces, so that no
  // whole copy is needed, and the receiver can begin with the first piece meanwhile.
  template <class Write>
  void write_outgoing(Write write) {
    std::string_view rest(collected_.data(), collected_.size());
    if (channel_ == nullptr) {
      if (!rest.empty()) write(rest);
    } else {
      // The channel may also have output of its own.
      do {
        const auto piece = rest.substr(0, sealed_piece_bytes);
        rest.remove_prefix(piece.size());
        sealed_.clear();
        channel_->seal(piece, sealed_);
        if (!sealed_.empty()) write(std::string_view(sealed_.data(), sealed_.size()));
      } while (!rest.empty());
    }
    empty_buffer(collected_);
    empty_buffer(sealed_);
  }

  // The last bytes for the socket, after write_outgoing(): the notice that nothing more follows. Empty if the peer needs none.
  // Other frames are lost.
  const std::vector<char>& farewell() {
    sealed_.clear();
    if (channel_ != nullptr) channel_->end(sealed_);
    return sealed_;
  }

  // Move whole frames that are not written yet to another stream of the same level.
  std::vector<char> take_collected() { return std::exchange(collected_, {}); }
  void put_collected(const std::vector<char>& frames) { collected_.insert(collected_.end(), frames.begin(), frames.end()); }

  // Not yet passed on by write_outgoing().
  std::size_t collected_bytes() const { return collected_.size(); }

 private:
  static constexpr std::size_t sealed_piece_bytes = 128 << 10;

  frame_reader reader_;
  std::shared_ptr<byte_channel> channel_;
  std::optional<error> failure_;  // of the channel
  format_level level_ = format_level_min;
  std::vector<char> collected_;
  std::vector<char> sealed_;
  std::optional<large_frame> large_;  // the unsent rest
};

}  // namespace kahuna::messages
