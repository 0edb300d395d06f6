// Connects to the first address of a name that answers (RFC 8305): tries the next one after a failure or a quarter of a second,
// so that a silent address does not block the others. Never blocks.
#pragma once

#include <string>
#include <vector>

#include "core/base/time.hpp"
#include "messages/os/owned_descriptor.hpp"

namespace kahuna::messages {

class address_race {
 public:
  static constexpr duration head_start = std::chrono::milliseconds(250);

  address_race() = default;
  // `addresses`: bytes of sockaddr, the preferred first.
  explicit address_race(std::vector<std::string> addresses) : waiting_(std::move(addresses)) {}

  // Returns a connected socket, owned by the caller; -1: none yet.
  int look(instant now);

  bool has_failed() const { return running_.empty() && waiting_.empty(); }
  // The last failure; empty if no address has answered.
  const std::string& failure() const { return failure_; }
  instant began_at() const { return began_at_; }

 private:
  void begin_next(instant now);

  std::vector<std::string> waiting_;
  std::vector<owned_descriptor> running_;
  instant began_at_{};
  std::string failure_;
};

}  // namespace kahuna::messages
