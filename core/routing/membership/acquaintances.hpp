// The members that a node knows, directly or through others, with the incarnations of their data directories.
//
// A member's number has one incarnation for ever. Nodes that connect exchange all that they know, and talk only if it agrees:
// so a node with the directory of a former cluster is noticed even by nodes that never met it (docs/internals/membership.md).
//
// **A founder without data** may be one that has lost its disk, and its votes with it. So it waits, and takes part in no Raft
// group, until enough members have stored its incarnation:
//   - more than half of the others, or
//   - half of them, if neither it nor they have heard of any other member: so a majority can form a cluster.
// Of two incarnations of a number only one gets so far, since a member that both need refuses the second. What nodes know of a
// waiting founder is provisional: the incarnation that has taken part replaces it.
//
// **Founders that have lost their disks** may form a cluster again, while the members that were added later still serve the old
// one. The founders' map lacks those members, so they never dial them. But they are dialed, which is called a *claim*. A node
// stops if enough nodes claim it, and one of them has a number that its own map has never given.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/routing/acquaintance.hpp"
#include "core/routing/partition_map.hpp"

namespace kahuna::routing {

class acquaintances {
 public:
  // `incarnation`: 0: none.
  acquaintances(node_id self, std::uint64_t incarnation);

  void on_map(const partition_map& map);

  // Returns the first member whose incarnation differs at `teller`; nullopt: none. Ignores nodes removed by both maps: an
  // earlier release sometimes admitted a node that had lost its data.
  std::optional<node_id> find_contradiction(node_id teller, const std::vector<acquaintance>& told) const;

  // Adds the new entries and returns them: they must be on disk before anything else is accepted from the teller. Requires that
  // there is no contradiction. `teller`: no_node for this node's disk.
  std::vector<acquaintance> learn(node_id teller, const std::vector<acquaintance>& told);

  std::vector<acquaintance> all() const;
  bool has_met(node_id node) const { return known_.contains(node); }
  std::string name_of(node_id node) const;  // its number, if the map has no name

  // This node is a founder that has never voted.
  void wait_for_others();
  // `member` has this node's incarnation on disk. This node has all that the member knows.
  void on_known_by(node_id member);
  // `member` knows this node by another incarnation.
  void on_refused_by(node_id member);
  bool takes_part() const { return !is_waiting_; }
  // Whether too many members refuse this node for it ever to take part.
  bool waits_in_vain() const;
  // The members that don't know this node yet.
  std::set<node_id> awaited() const;

  // Takes the report of a node that has dialed this one and contradicts it. Returns whether this node must stop: half of the
  // teller's cluster, and at least two nodes, know it by another data directory. One is enough while this node waits.
  bool on_claim(node_id teller, const std::vector<acquaintance>& told);

 private:
  struct directory {
    std::uint64_t incarnation = 0;
    bool is_waiting = false;
  };

  bool is_ignored(node_id teller, node_id told) const;
  bool is_removed(node_id node) const { return node < next_node_ && !names_.contains(node); }
  bool contradicts(node_id teller, const acquaintance& told, const directory& known) const;
  void look_whether_to_wait();

  const node_id self_;
  std::map<node_id, directory> known_;
  std::map<node_id, std::string> names_;  // of the members
  std::set<node_id> others_;              // members that may hold something
  node_id next_node_{};
  std::set<node_id> known_by_;
  std::set<node_id> refused_by_;
  std::set<node_id> claimed_by_;
  bool is_waiting_ = false;
};

}  // namespace kahuna::routing
