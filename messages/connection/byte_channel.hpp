// Translates between the bytes of a socket and frames, for connections that are not in clear text.
//
//   socket ──open──▶ frame_reader        frames ──seal──▶ socket
#pragma once

#include <optional>
#include <string_view>
#include <vector>

#include "core/base/errc.hpp"
#include "messages/connection/frame.hpp"

namespace kahuna::messages {

// Belongs to one connection (framed_stream.hpp). Never blocks.
class byte_channel {
 public:
  byte_channel() = default;
  byte_channel(const byte_channel&) = delete;
  byte_channel& operator=(const byte_channel&) = delete;
  virtual ~byte_channel() = default;

  // Takes bytes from the socket, and feeds the decoded and verified ones to the reader; the rest waits here. Error: close the
  // connection; `unavailable`: the other side has ended it properly.
  virtual std::optional<error> open(std::string_view received, frame_reader& into) = 0;

  // Appends the encoded `frames`, and the channel's own output, to `to_socket`. They may end within a frame.
  virtual void seal(std::string_view frames, std::vector<char>& to_socket) = 0;

  // Appends the notice that nothing more follows to `to_socket`. Called last, if at all.
  virtual void end(std::vector<char>& to_socket) = 0;

  // Whether received bytes wait for the rest of their record.
  virtual bool has_partial_record() const = 0;
};

}  // namespace kahuna::messages
