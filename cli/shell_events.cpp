#include "cli/shell_events.hpp"

#include <sys/eventfd.h>
#include <unistd.h>

#include <cerrno>
#include <utility>

#include "core/base/check.hpp"

namespace kahuna::cli {

shell_events::shell_events() : descriptor_(::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)) { KAHUNA_CHECK(descriptor_ >= 0, errno); }

void shell_events::ring() { ::eventfd_write(descriptor_, 1); }

void shell_events::clear() {
  eventfd_t ignored = 0;
  ::eventfd_read(descriptor_, &ignored);
}

void shell_events::connection_changed(bool is_connected) {
  {
    const std::lock_guard guard(mutex_);
    is_connected_ = is_connected;
    // Where nobody looks for long, only the last state matters.
    if (changes_.size() >= 16) changes_.pop_front();
    changes_.push_back(is_connected);
  }
  ring();
}

bool shell_events::is_connected() {
  const std::lock_guard guard(mutex_);
  return is_connected_;
}

std::optional<bool> shell_events::take_connection_change() {
  const std::lock_guard guard(mutex_);
  if (changes_.empty()) return std::nullopt;
  const bool is_connected = changes_.front();
  changes_.pop_front();
  return is_connected;
}

void shell_events::session_lost() {
  {
    const std::lock_guard guard(mutex_);
    is_session_lost_ = true;
  }
  ring();
}

bool shell_events::take_session_loss() {
  const std::lock_guard guard(mutex_);
  return std::exchange(is_session_lost_, false);
}

}  // namespace kahuna::cli
