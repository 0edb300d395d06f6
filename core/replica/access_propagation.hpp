// Tracks which version of the record of users and rights each node applies, and the changes that wait for all nodes.
//
// Owned by the cluster actor. A node reports a version once its gateway applies it, and so refuses what the version forbids.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "core/base/ids.hpp"
#include "core/base/time.hpp"

namespace kahuna::replica {

class access_propagation {
 public:
  static constexpr duration answer_within = std::chrono::seconds(1);
  // Without any report for this time a node logs a warning.
  static constexpr duration silence_max = std::chrono::seconds(10);
  // Reports come once a second.
  static constexpr duration told_within = std::chrono::seconds(3);

  void on_own(std::uint64_t version) { own_ = version; }
  std::uint64_t own() const { return own_; }
  void hear(node_id node, std::uint64_t version, instant now);
  // The node is no longer connected, and may restart with an older version.
  void lose(node_id node) {
    versions_.erase(node);
    told_at_.erase(node);
  }

  // To be called when a node has no newer version than this one.
  void compare(node_id node) { compared_.insert(node); }
  // Whether more than half of all nodes have no newer version: such a majority includes a node that knew the newest change when
  // it was acknowledged.
  bool has_compared(const std::set<node_id>& others) const;

  // Whether this node and all of `reached` apply at least this version.
  bool is_followed(std::uint64_t version, const std::set<node_id>& reached) const;
  // Returns the nodes that reported lately; those that cannot reach this one do not.
  std::set<node_id> telling(const std::set<node_id>& reached, instant now) const;

  // Waits until the version is applied everywhere.
  void wait_for(std::uint64_t token, std::uint64_t version, instant now);
  struct settled_change {
    std::uint64_t token = 0;
    std::vector<node_id> not_reached;  // do not apply it yet
  };
  // `others`: all other nodes; `reached`: those that respond.
  std::vector<settled_change> take_settled(const std::set<node_id>& others, const std::set<node_id>& reached, instant now);

  // `since`: when this node started.
  bool is_silent(instant since, instant now) const;

 private:
  struct waiting_change {
    std::uint64_t token = 0;
    std::uint64_t version = 0;
    instant until;
  };

  bool does_follow(node_id node, std::uint64_t version) const;

  std::uint64_t own_ = 0;
  std::map<node_id, std::uint64_t> versions_;  // of the other nodes
  std::map<node_id, instant> told_at_;         // their last reports
  std::set<node_id> compared_;
  std::optional<instant> heard_at_;
  std::vector<waiting_change> waiting_;
};

}  // namespace kahuna::replica
