// Parses the bytes of an HTTP/1 connection into requests, by Boost.Beast. Also refuses requests that Beast accepts: unbounded
// heads, chunk extensions and trailers, repeated fields, and transfer encodings that a proxy may read differently, so that a
// body would become the next request.
//
// Invariant: requests and refusals do not depend on how the bytes are divided.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "ports/refusal.hpp"
#include "ports/request.hpp"

namespace kahuna::ports {

class request_reader {
 public:
  static constexpr std::size_t head_bytes_max = 16 * 1024;
  static constexpr std::size_t fields_max = 100;
  static constexpr std::size_t between_chunks_bytes_max = 4096;

  enum class state : std::uint8_t {
    head,     // more bytes are needed
    decided,  // asked() has the head, and allow_body() continues
    body,     // more bytes are needed
    whole,    // take() has the request
    refused,  // refused() tells the reason; reading ends, since the start of the next request is unknown
  };

  request_reader();
  ~request_reader();

  // Bytes after a whole request wait for take().
  state read(std::string_view received);
  state now() const { return state_; }

  // Requires the state `decided`.
  state allow_body(std::size_t bytes_max);

  const request& asked() const { return asked_; }  // with the body received so far
  const refusal& refused() const { return refused_; }
  // Valid from `decided` on.
  bool is_kept_alive() const { return is_kept_alive_; }
  // Whether `100 Continue` is due; valid from `decided` on, until body bytes come.
  bool is_awaiting_continue() const { return is_awaiting_continue_ && waiting_.size() == used_; }
  // Whether a request has begun or is complete.
  bool has_begun() const { return state_ != state::head || waiting_.size() != used_; }
  // HTTP/1.1 has chunked answers; valid from `decided` on.
  bool takes_chunks() const { return takes_chunks_; }

  // Requires the state `whole`. The next request may have arrived already: see now().
  request take();
  // Frees the body of a request that is refused.
  void drop_body() { std::string().swap(asked_.body); }

 private:
  class parser;

  state go_on();
  state read_head();
  state read_body();
  state refuse(int status, std::string message);
  state refuse_body();
  std::optional<std::size_t> find_end_of_head();
  std::string_view unused() const { return std::string_view(waiting_).substr(used_); }
  void use(std::size_t bytes);

  state state_ = state::head;
  std::string waiting_;  // received bytes, used up to `used_`
  std::size_t used_ = 0;
  std::size_t looked_at_ = 0;  // bytes after `used_` in lines whose ends were found
  std::size_t lines_ = 0;
  std::unique_ptr<parser> parser_;
  request asked_;
  refusal refused_;
  bool is_kept_alive_ = false;
  bool is_awaiting_continue_ = false;
  bool takes_chunks_ = false;
};

}  // namespace kahuna::ports
