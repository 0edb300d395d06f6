#include "node/monitoring/systemd_notify.hpp"

#include <sys/socket.h>
#include <sys/un.h>

#include <cstddef>
#include <cstring>

namespace kahuna::node {

systemd_notify::systemd_notify(const char* socket_path) {
  const std::string path = socket_path == nullptr ? "" : socket_path;
  sockaddr_un address{};
  if (path.empty() || path.size() >= sizeof(address.sun_path)) return;
  address.sun_family = AF_UNIX;
  std::memcpy(address.sun_path, path.data(), path.size());
  const bool is_abstract = path.front() == '@';
  if (is_abstract) address.sun_path[0] = '\0';
  const auto length = offsetof(sockaddr_un, sun_path) + path.size() + (is_abstract ? 0 : 1);
  socket_.reset(::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  if (socket_ >= 0 && ::connect(socket_, reinterpret_cast<const sockaddr*>(&address), static_cast<socklen_t>(length)) != 0)
    socket_.reset();
}

void systemd_notify::tell_started() { static_cast<void>(send("READY=1")); }

void systemd_notify::tell_status(const std::string& text) {
  // A status that was not delivered is sent again at the next look, and READY=1 each time: otherwise systemd would wait forever
  // for a lost READY=1. It ignores repetitions.
  if (text != status_ && send("READY=1\nSTATUS=" + text)) status_ = text;
}

void systemd_notify::tell_stopping() { static_cast<void>(send("STOPPING=1")); }

// Linux queues at most ten datagrams for a manager that does not read them.
bool systemd_notify::send(const std::string& message) const {
  return socket_ < 0 || ::send(socket_, message.data(), message.size(), MSG_NOSIGNAL) >= 0;
}

}  // namespace kahuna::node
