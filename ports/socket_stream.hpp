// The bytes of one connection, with or without TLS. Never blocks. Sends pieces of 64 KiB, so that long answers need no whole
// encrypted copy, and fast readers do not occupy the thread.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "messages/os/owned_descriptor.hpp"
#include "messages/security/web_channel.hpp"

namespace kahuna::ports {

class socket_stream {
 public:
  static constexpr std::size_t full_bytes = 64 * 1024;

  explicit socket_stream(int socket) : socket_(socket) {}  // non-blocking; takes ownership
  socket_stream(const socket_stream&) = delete;
  socket_stream& operator=(const socket_stream&) = delete;

  int socket() const { return socket_; }
  void protect(std::unique_ptr<security::web_channel> tls) { tls_ = std::move(tls); }
  const security::web_channel* tls() const { return tls_.get(); }

  // Returns the first byte without removing it. Empty: none has arrived; nullopt: none will.
  std::optional<std::string> peek() const;
  // Up to 64 KiB, valid until the next call of any stream on this thread. nullopt: the other side has ended.
  std::optional<std::string_view> receive();

  // take_callbacks() returns `taken` once the kernel has all bytes.
  void send(std::string bytes, std::function<void()> taken = {});
  enum class progress : std::uint8_t { none, some, all, broken };
  progress flush();
  bool has_unsent() const { return !unsent_.empty() || sealed_sent_ < sealed_.size(); }
  // Whether the kernel has bytes that the other side has not acknowledged.
  bool has_undelivered() const;
  // The memory of the pieces that are not sent completely.
  std::size_t held_bytes() const { return unsent_bytes_ + (unsent_.empty() ? 0 : unsent_.front().sent) + sealed_.size(); }
  // Whether further sending should wait.
  bool is_full() const { return unsent_bytes_ >= (is_buffering_ ? full_bytes : 1); }
  // False: any unsent byte makes it full.
  void set_buffering(bool is_on) { is_buffering_ = is_on; }
  std::vector<std::function<void()>> take_callbacks() { return std::exchange(callbacks_, {}); }

  // Tells the other side that nothing follows. Requires that all bytes were sent.
  void end();

  // For a connection that has broken: drops what is unsent, and all that is sent later. What has arrived can still be received.
  void mute();
  bool is_muted() const { return is_muted_; }
  // The time since the kernel has received the last bytes.
  std::chrono::milliseconds quiet_time() const;

 private:
  struct piece {
    std::string bytes;
    std::size_t sent = 0;
    std::function<void()> taken;
  };

  // How many bytes the kernel took; nullopt: the connection is broken.
  std::optional<std::size_t> put(std::string_view bytes) const;

  owned_descriptor socket_;
  bool is_muted_ = false;
  bool is_buffering_ = true;
  std::unique_ptr<security::web_channel> tls_;
  std::deque<piece> unsent_;
  std::size_t unsent_bytes_ = 0;  // neither given to the kernel nor to TLS
  std::vector<char> sealed_;      // TLS output, sent up to `sealed_sent_`
  std::size_t sealed_sent_ = 0;
  std::vector<std::function<void()>> callbacks_;
};

}  // namespace kahuna::ports
