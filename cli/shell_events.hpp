// What the client's threads have to tell the shell's: that a request is answered, that connections come and go, and that
// the session was lost.
//
// Outlives the client. Thread safe.
#pragma once

#include <deque>
#include <mutex>
#include <optional>

#include "messages/os/owned_descriptor.hpp"

namespace kahuna::cli {

class shell_events {
 public:
  shell_events();

  // Readable after a ring() that was not cleared.
  int descriptor() const { return descriptor_; }
  void ring();
  void clear();

  void connection_changed(bool is_connected);
  bool is_connected();

  // Whether there is a connection, as it has changed, one change a call; nothing where there is no more news.
  std::optional<bool> take_connection_change();

  void session_lost();
  // Whether it was since the last call.
  bool take_session_loss();

 private:
  owned_descriptor descriptor_;
  std::mutex mutex_;
  std::deque<bool> changes_;
  bool is_connected_ = false;
  bool is_session_lost_ = false;
};

}  // namespace kahuna::cli
