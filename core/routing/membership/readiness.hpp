// Decides whether a node reports that it is ready, or what it waits for. Pure.
//
// Ready means that the node can serve, and has finished its start:
//   - it has a way to the leader of every partition in which it votes (next_hop.hpp), and has caught up with that leader;
//   - a node that joined or rejoined holds its share: the member that it replaces is gone, and no change under way involves it.
// Once ready, a node is unready only while it has no way to such a leader: neither load nor a replica gained for balance
// matters. A node without a share is ready if there is none to have, or if a member that is down delays it.
//
// The next node may be taken down only if this one is ready without a detour, because a replica that is cut off from its leader
// gets no writes.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/base/time.hpp"
#include "core/routing/partition_leader.hpp"
#include "core/routing/partition_map.hpp"

namespace kahuna::routing {

struct own_replica {
  partition_id partition;
  bool is_voter = false;       // in the configuration of its group
  bool has_caught_up = false;  // with its leader
};

// The partitions whose leaders a node does not reach directly.
struct missing_leaders {
  std::set<partition_id> relayed;     // their requests go through another node
  std::set<partition_id> leaderless;  // no way to a leader is known
};

// Applies way_to_leader() to all partitions.
missing_leaders find_missing_leaders(const partition_map& map, node_id self, const std::vector<partition_leader>& leaders,
                                     const std::set<node_id>& connected, const std::set<node_id>& ready);

struct readiness_view {
  const partition_map& map;
  const missing_leaders& missing;
  const std::vector<own_replica>& replicas;         // that have reported their state
  const std::set<node_id>& connected;               // other nodes
  const std::map<node_id, std::string>& unreached;  // why others are not, if known
  bool has_been_reached = true;                     // by another node, since its start
};

struct readiness_verdict {
  bool is_ready = false;
  std::string reason;    // why not, and which nodes it waits for; one line
  std::string detour{};  // of a ready node: which of its replicas are cut off from their leaders; "": none
};

class readiness {
 public:
  // `is_new`: the node joined its cluster with this start.
  readiness(node_id self, bool is_new) : self_(self), is_settling_(is_new) {}

  readiness_verdict judge(const readiness_view& view);

 private:
  std::string find_unsettled(const readiness_view& view);
  bool gets_more(const readiness_view& view);

  const node_id self_;
  bool is_settling_;  // never held its share yet
  std::set<partition_id> caught_up_;
  // Caches the last look, which takes time with many partitions.
  std::uint64_t looked_at_ = 0;
  std::set<node_id> looked_with_;
  bool got_more_ = false;
};

// Decides whether a node is *stranded*: it has had no way to the leader of a partition for longer than an election takes, and
// it misses a majority of the members, which may serve its clients better. A partition that has lost its quorum thus strands no
// node that can still serve the other partitions.
class strand_watch {
 public:
  // Nodes repeat their reports every second, so a shorter wait would judge by those from before an election.
  static constexpr std::chrono::seconds wait_min{2};

  // `heard`: the connected nodes whose reports arrive.
  bool look(const partition_map& map, const missing_leaders& missing, const std::set<node_id>& heard, duration election_timeout,
            instant now);

 private:
  std::optional<instant> since_;
};

// Makes the nodes of a new cluster wait until it has stored its first map, without which they serve nothing, and has raised its
// format level. They also wait until they have heard from all founders. The wait is short, since a founder may be missing.
class formation_wait {
 public:
  static constexpr std::chrono::seconds timeout{5};

  // Asked whenever the node is ready otherwise. `is_forming`: it forms the cluster with this start.
  // `has_heard_all`: the other founders have reported their addresses, which the first clients ask for.
  bool holds(bool is_forming, bool is_formed, bool has_heard_all, instant now) {
    if (!is_forming || (is_formed && has_heard_all)) return false;
    if (!since_) since_ = now;
    return now - *since_ < timeout;
  }

 private:
  std::optional<instant> since_;
};

// For example "n2 (10.0.0.2:4870: Connection refused), n3 (10.0.0.3:4870)".
std::string describe_missing(const partition_map& map, const std::set<node_id>& missing,
                             const std::map<node_id, std::string>& unreached);

// Whether the nodes that refuse this one permanently are right: they are a majority of the members that may hold something. A
// single one may be a stranger at a mistyped address, have other options, or come from an earlier cluster. Of two members the
// other is right if its refusal is about this node alone (`is_about_self`): it was removed, or has lost its data.
bool is_outvoted(const partition_map& map, node_id self, const std::set<node_id>& refusing, bool is_about_self);

}  // namespace kahuna::routing
