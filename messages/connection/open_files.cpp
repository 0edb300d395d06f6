#include "messages/connection/open_files.hpp"

#include <fcntl.h>
#include <poll.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <limits>
#include <utility>

namespace kahuna::messages {

namespace {

int open_spare() { return ::open("/dev/null", O_RDONLY | O_CLOEXEC); }

}  // namespace

std::size_t open_files_max() {
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0) return 1024;
  return static_cast<std::size_t>(std::min<rlim_t>(limit.rlim_cur, std::numeric_limits<int>::max()));
}

std::size_t raise_open_files_max() {
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) == 0 && limit.rlim_cur != limit.rlim_max) {
    limit.rlim_cur = limit.rlim_max;
    static_cast<void>(::setrlimit(RLIMIT_NOFILE, &limit));
  }
  return open_files_max();
}

// The kernel assigns the lowest free number, so a high one means that many are in use.
connection_taker::connection_taker(std::size_t kept_free)
    : numbers_end_(static_cast<int>(open_files_max() - std::min(open_files_max(), kept_free))), spare_(open_spare()) {}

connection_taker::taken connection_taker::take(int listening) {
  owned_descriptor socket(::accept4(listening, nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC));
  if (socket >= 0 && socket < numbers_end_) return {socket.release(), false};
  if (socket < 0) {
    if (errno == EAGAIN || errno == EINTR || errno == ECONNABORTED) return {};
    spare_.reset();
    socket.reset(::accept4(listening, nullptr, nullptr, SOCK_CLOEXEC));
  }
  const bool was_closed = socket >= 0;
  socket.reset();
  if (spare_ < 0) spare_.reset(open_spare());
  // The machine is out of memory, or other threads were faster: wait a moment.
  if (!was_closed) ::poll(nullptr, 0, 1);
  return {-1, was_closed};
}

}  // namespace kahuna::messages
