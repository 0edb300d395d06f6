#include "messages/connection/address_race.hpp"

#include <poll.h>
#include <sys/socket.h>

#include <cerrno>
#include <cstring>
#include <utility>

namespace kahuna::messages {

void address_race::begin_next(instant now) {
  const auto address = std::move(waiting_.front());
  waiting_.erase(waiting_.begin());
  const auto* raw = reinterpret_cast<const sockaddr*>(address.data());
  owned_descriptor socket(::socket(raw->sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
  if (socket >= 0 && (::connect(socket, raw, static_cast<socklen_t>(address.size())) == 0 || errno == EINPROGRESS)) {
    running_.push_back(std::move(socket));
    began_at_ = now;
    return;
  }
  failure_ = std::strerror(errno);
}

int address_race::look(instant now) {
  for (;;) {
    for (std::size_t i = 0; i < running_.size();) {
      pollfd waiting{running_[i], POLLOUT, 0};
      if (::poll(&waiting, 1, 0) != 1) {
        ++i;
        continue;
      }
      auto socket = std::move(running_[i]);
      running_.erase(running_.begin() + static_cast<std::ptrdiff_t>(i));
      int failure = 0;
      socklen_t length = sizeof failure;
      if (::getsockopt(socket, SOL_SOCKET, SO_ERROR, &failure, &length) == 0 && failure == 0) {
        *this = address_race();
        return socket.release();
      }
      failure_ = std::strerror(failure);
    }
    if (waiting_.empty() || (!running_.empty() && now - began_at_ < head_start)) return -1;
    begin_next(now);
  }
}

}  // namespace kahuna::messages
