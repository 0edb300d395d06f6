// The state of a node's replicas, for all its threads. By it the gateway answers whether other nodes' leaders still lead, and
// the confirmer counts this node (core/raft/leadership_rounds.hpp). A raft_peer updates it before it sends anything that
// depends on it.
#pragma once

#include <mutex>

#include "core/raft/leadership_rounds.hpp"

namespace kahuna::actors {

class shared_replica_states {
 public:
  void take(partition_id partition, const raft::ready& news) {
    if (!raft::replica_states::is_changed_by(news)) return;
    const std::lock_guard lock(mutex_);
    all_.take(partition, news);
  }

  raft::leadership_answer answer(const raft::leadership_question& question) const {
    const std::lock_guard lock(mutex_);
    return all_.answer(question);
  }

  // Calls `look(states)` and returns its result. Replicas with news wait meanwhile.
  template <class Look>
  auto read(Look look) const {
    const std::lock_guard lock(mutex_);
    return look(all_);
  }

 private:
  mutable std::mutex mutex_;
  raft::replica_states all_;
};

}  // namespace kahuna::actors
