// What a node has heard of the other nodes. Pure; owned by membership_core. All of it is repeated, so it may be lost.
//
// Invariants:
//   1. this node counts as reachable from the first list of reachable nodes on, whatever that list says.
//   2. when a node is found to be silent, its last report of its start and its readiness is dropped.
//   3. the version by which a node is settled never falls, because reports may be reordered.
#pragma once

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "core/base/time.hpp"
#include "core/routing/partition_map.hpp"

namespace kahuna::routing {

// The nodes that this one reaches, itself among them.
struct reachable_nodes {
  std::set<node_id> nodes;
  std::map<node_id, format_level> levels{};  // that they speak
  std::set<node_id> never_met{};             // members that neither this node nor any that it reaches has ever met
};

// The version of the map for which a node has made and dropped its replicas.
struct replicas_settled {
  node_id node;
  std::uint64_t version = 0;
};

// In what zone a node says that it is.
struct zone_told {
  node_id node;
  std::string zone;
};

// The address that a node advertises; empty: the address in the map holds. The report expires after `address_told_for`.
struct address_told {
  node_id node;
  std::string address;
};
inline constexpr duration address_told_for = std::chrono::seconds(5);

// What a node says of itself; repeated every second.
struct member_told {
  node_id node;
  std::uint64_t start = 0;  // number of its start; 0: its program has none
  bool is_ready = false;    // it has caught up with all that it holds
  // The members to which it has no connection.
  std::vector<node_id> unreached{};
};

class member_reports {
 public:
  explicit member_reports(node_id self) : self_(self) {}

  void on_reachable(reachable_nodes seen, instant now);
  void on_settled(const replicas_settled& told) { settled_by_[told.node] = std::max(settled_by_[told.node], told.version); }
  void on_zone(zone_told told) { zones_[told.node] = std::move(told.zone); }
  void on_address(address_told told, instant now);
  void on_state(const member_told& told, instant now);

  bool is_reachable(node_id node) const { return seen_.nodes.contains(node); }
  // A member may be reached before the others have heard that it was met.
  bool is_unknown(node_id node) const { return seen_.never_met.contains(node) && !is_reachable(node); }
  // Whether one of the two has reported that it has no connection to the other.
  bool is_cut(node_id one, node_id other) const;
  // Returns the reachable nodes, and the members that have been silent for less than `patience`.
  std::set<node_id> answering(const partition_map& map, duration patience, instant now) const;
  // Whether the node has reported for longer than `lag` that it has not caught up.
  bool is_late(node_id node, duration lag, instant now) const {
    return late_since_.contains(node) && now - late_since_.at(node) > lag;
  }
  bool is_settled(node_id node, std::uint64_t version) const {
    return settled_by_.contains(node) && settled_by_.at(node) >= version;
  }
  const std::string& zone_of(const member& m) const { return zones_.contains(m.id) ? zones_.at(m.id) : m.zone; }
  // These return nullptr if nothing is known.
  const format_level* level_of(node_id node) const { return seen_.levels.contains(node) ? &seen_.levels.at(node) : nullptr; }
  const member_told* state_of(node_id node) const { return states_.contains(node) ? &states_.at(node) : nullptr; }
  const std::string* address_of(node_id node, instant now) const;

 private:
  const node_id self_;
  reachable_nodes seen_;
  std::map<node_id, instant> silent_since_;
  std::map<node_id, std::uint64_t> settled_by_;  // which version
  std::map<node_id, std::string> zones_;
  std::map<node_id, std::pair<std::string, instant>> addresses_;  // with the time of the report
  std::map<node_id, member_told> states_;
  std::map<node_id, instant> late_since_;
};

}  // namespace kahuna::routing
