#include "ports/socket_stream.hpp"

#include <linux/sockios.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <utility>

#include "core/base/empty_buffer.hpp"

namespace kahuna::ports {

namespace {

constexpr std::size_t piece_bytes = 64 * 1024;
constexpr std::size_t flush_bytes_max = 4 * piece_bytes;

bool is_for_later() { return errno == EAGAIN || errno == EINTR; }

}  // namespace

std::optional<std::string> socket_stream::peek() const {
  char first = 0;
  const auto count = ::recv(socket_, &first, 1, MSG_PEEK);
  if (count < 0 && is_for_later()) return std::string();
  return count == 1 ? std::optional(std::string(1, first)) : std::nullopt;
}

std::optional<std::string_view> socket_stream::receive() {
  thread_local std::array<char, piece_bytes> received;
  thread_local std::string said;
  const auto count = ::recv(socket_, received.data(), received.size(), 0);
  if (count < 0 && is_for_later()) return std::string_view();
  if (count <= 0) return std::nullopt;
  const std::string_view bytes(received.data(), static_cast<std::size_t>(count));
  if (tls_ == nullptr) return bytes;
  said.clear();
  const bool goes_on = tls_->open(bytes, said, sealed_);
  // After a TLS error, tells the other side the reason, if its socket takes that at once.
  flush();
  if (!goes_on) return std::nullopt;
  return said;
}

void socket_stream::send(std::string bytes, std::function<void()> taken) {
  if (is_muted_) return;
  unsent_bytes_ += bytes.size();
  if (!unsent_.empty() && !unsent_.back().taken && unsent_.back().bytes.size() + bytes.size() <= piece_bytes) {
    unsent_.back().bytes += bytes;
    unsent_.back().taken = std::move(taken);
  } else {
    unsent_.push_back({std::move(bytes), 0, std::move(taken)});
  }
}

std::optional<std::size_t> socket_stream::put(std::string_view bytes) const {
  if (is_muted_) return bytes.size();
  const auto count = ::send(socket_, bytes.data(), bytes.size(), MSG_NOSIGNAL);
  if (count >= 0) return static_cast<std::size_t>(count);
  return is_for_later() ? std::optional<std::size_t>(0) : std::nullopt;
}

socket_stream::progress socket_stream::flush() {
  std::size_t sent = 0;
  while (has_unsent() && sent < flush_bytes_max) {
    if (sealed_sent_ == sealed_.size()) {
      auto& next = unsent_.front();
      const auto bytes = std::string_view(next.bytes).substr(next.sent, piece_bytes);
      auto taken = std::optional(bytes.size());
      if (tls_ != nullptr) {
        sealed_.clear();
        sealed_sent_ = 0;
        tls_->seal(bytes, sealed_);
      } else {
        taken = put(bytes);
        if (!taken) return progress::broken;
        sent += *taken;
      }
      next.sent += *taken;
      unsent_bytes_ -= *taken;
      const bool is_full = *taken < bytes.size();
      if (next.sent == next.bytes.size()) {
        if (next.taken) callbacks_.push_back(std::move(next.taken));
        unsent_.pop_front();
      }
      if (is_full) break;
    } else {
      const auto taken = put(std::string_view(sealed_.data(), sealed_.size()).substr(sealed_sent_));
      if (!taken) return progress::broken;
      sent += *taken;
      sealed_sent_ += *taken;
      if (sealed_sent_ < sealed_.size()) break;
      empty_buffer(sealed_);
      sealed_sent_ = 0;
    }
  }
  return !has_unsent() ? progress::all : sent > 0 ? progress::some : progress::none;
}

bool socket_stream::has_undelivered() const {
  int bytes = 0;
  return !is_muted_ && ::ioctl(socket_, SIOCOUTQ, &bytes) == 0 && bytes != 0;
}

void socket_stream::end() {
  if (tls_ != nullptr) {
    tls_->end(sealed_);
    // There is room, since all earlier bytes were taken.
    flush();
  }
  ::shutdown(socket_, SHUT_WR);
}

void socket_stream::mute() {
  is_muted_ = true;
  unsent_.clear();
  empty_buffer(sealed_);
  unsent_bytes_ = sealed_sent_ = 0;
  // From now on, receive() reports the end after the last byte, whatever has broken the connection.
  ::shutdown(socket_, SHUT_RDWR);
}

std::chrono::milliseconds socket_stream::quiet_time() const {
  tcp_info info{};
  socklen_t size = sizeof info;
  ::getsockopt(socket_, IPPROTO_TCP, TCP_INFO, &info, &size);
  return std::chrono::milliseconds(info.tcpi_last_data_recv);
}

}  // namespace kahuna::ports
