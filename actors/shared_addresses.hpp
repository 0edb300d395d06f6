// The addresses of the members and of their HTTP APIs, for all threads of a node. The cluster actor keeps them up to date; the
// HTTP port reports them to clients, and checks the names that browsers ask for.
#pragma once

#include <atomic>
#include <map>
#include <mutex>
#include <string>
#include <vector>

#include "core/routing/partition_map.hpp"

namespace kahuna::actors {

class shared_addresses {
 public:
  struct place {
    std::string node{};     // its name
    std::string address{};  // for clients and nodes: HOST:PORT
    std::string url{};      // of its HTTP API; "": it serves none, or has not reported it yet
    node_id id{};
  };

  void on_map(const routing::partition_map& map) {
    const std::lock_guard guard(mutex_);
    std::map<node_id, place> next;
    for (const auto& member : map.members) next[member.id] = {member.name, member.address, url_of(member.id), member.id};
    places_ = std::move(next);
    identity_ = routing::identity_of(map);
    move_ = map.move;
    history_ = map.history;
  }

  routing::history_setting history() const {
    const std::lock_guard guard(mutex_);
    return history_;
  }

  routing::planned_move move() const {
    const std::lock_guard guard(mutex_);
    return move_;
  }

  std::string identity() const {
    const std::lock_guard guard(mutex_);
    return identity_;
  }

  // Whether this node is stranded (routing::strand_watch). note_stranded() returns the former value.
  bool is_stranded() const { return is_stranded_; }
  bool note_stranded(bool is_so) { return is_stranded_.exchange(is_so); }

  // Whether this node is drained or stops. Only its next start ends that.
  bool is_leaving() const { return is_leaving_; }
  void note_leaving() { is_leaving_ = true; }

  // Whether the Redis port has open connections.
  bool has_conversations() const { return conversations_ != 0; }
  void count_conversations(int change) { conversations_ += change; }

  // A node has reported its URL. The URL of a member that is down is kept.
  void heard(node_id node, const std::string& url) {
    const std::lock_guard guard(mutex_);
    if (const auto known = places_.find(node); known != places_.end()) known->second.url = url;
  }

  std::string url(node_id node) const {
    const std::lock_guard guard(mutex_);
    return url_of(node);
  }

  std::vector<place> all() const {
    const std::lock_guard guard(mutex_);
    std::vector<place> found;
    for (const auto& [node, one] : places_) found.push_back(one);
    return found;
  }

 private:
  std::string url_of(node_id node) const {
    const auto known = places_.find(node);
    return known != places_.end() ? known->second.url : std::string();
  }

  std::atomic<bool> is_stranded_{false};
  std::atomic<bool> is_leaving_{false};
  std::atomic<int> conversations_{0};
  mutable std::mutex mutex_;
  std::map<node_id, place> places_;
  std::string identity_;
  routing::planned_move move_;
  routing::history_setting history_;
};

}  // namespace kahuna::actors
