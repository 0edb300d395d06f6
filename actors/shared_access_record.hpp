// The newest record of users and rights that a node knows, for all its threads. The cluster's actor updates it
// (cluster_access.cpp); every request is judged by it, and so never by an older one. In return, the threads
// note here which logins are in use.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <utility>

#include "core/access/access_record.hpp"
#include "core/access/use_keeper.hpp"

namespace kahuna::actors {

class shared_access_record {
 public:
  using record_pointer = std::shared_ptr<const access::access_record>;

  // `kept`: as this node knew it when it last stopped.
  explicit shared_access_record(access::access_record kept = {})
      : newest_(std::make_shared<const access::access_record>(std::move(kept))) {}

  // Never nullptr.
  record_pointer newest() const {
    const std::lock_guard lock(mutex_);
    return newest_;
  }

  void put(record_pointer newest) {
    const std::lock_guard lock(mutex_);
    newest_ = std::move(newest);
  }

  // Whether versions were compared with other nodes since the start. Call it before newest(), which is then no older than
  // theirs.
  bool is_compared() const { return is_compared_; }
  void note_compared() { is_compared_ = true; }

  // `since_ms`: identifies the user's password or secret.
  void note_use(const std::string& user, std::uint64_t since_ms) {
    const std::lock_guard lock(mutex_);
    used_.insert({user, since_ms});
  }

  access::used_logins take_used() {
    const std::lock_guard lock(mutex_);
    return std::exchange(used_, {});
  }

 private:
  mutable std::mutex mutex_;
  record_pointer newest_;
  access::used_logins used_;
  std::atomic<bool> is_compared_{false};
};

}  // namespace kahuna::actors
