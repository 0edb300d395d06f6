// Routing, readiness and the closing of ports agree, whichever link is cut.
#define CAF_SUITE cut_links
#include "caf/test/unit_test.hpp"

#include <algorithm>
#include <chrono>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "core/routing/membership/readiness.hpp"
#include "core/routing/next_hop.hpp"

using namespace kahuna;
using namespace kahuna::routing;
using namespace std::chrono_literals;

namespace {

// A node sends only over the connection that it has opened. This one is that of the first node to the second.
using direction = std::pair<node_id, node_id>;

// A cluster that was healthy, some seconds after a cut.
struct cut_cluster {
  partition_map map;
  std::vector<node_id> leaders;  // by partition
  std::set<direction> cuts{};

  bool sends(node_id from, node_id to) const { return from != to && !cuts.contains({from, to}); }

  template <class Condition>
  std::set<node_id> members_with(Condition condition) const {
    std::set<node_id> found;
    for (const auto& m : map.members)
      if (condition(m.id)) found.insert(m.id);
    return found;
  }
  std::set<node_id> connected(node_id self) const {
    return members_with([&](node_id other) { return sends(self, other); });
  }
  std::set<node_id> heard(node_id self) const {
    return members_with([&](node_id other) { return sends(self, other) && sends(other, self); });
  }
  // A node reports that it is ready only if it needs no relay.
  std::set<node_id> ready(node_id self) const {
    return members_with([&](node_id other) { return heard(self).contains(other) && judge(other, {}).is_ready; });
  }
  node_id known_leader(node_id self, std::uint32_t partition) const {
    const auto leader = leaders[partition];
    return leader == self || sends(leader, self) ? leader : no_node;
  }

  missing_leaders missing(node_id self, const std::set<node_id>& relays) const {
    std::vector<partition_leader> known;
    for (std::uint32_t p = 0; p < map.partitions; ++p) known.push_back({partition_id{p}, term_id{1}, known_leader(self, p)});
    return find_missing_leaders(map, self, known, connected(self), relays);
  }
  readiness_verdict judge(node_id self, const std::set<node_id>& relays) const {
    std::vector<own_replica> replicas;
    for (std::uint32_t p = 0; p < map.partitions; ++p) replicas.push_back({partition_id{p}, true, true});
    return readiness(self, false).judge({map, missing(self, relays), replicas, connected(self), {}});
  }
  bool is_stranded(node_id self) const {
    strand_watch watch;
    const auto now = missing(self, ready(self));
    watch.look(map, now, heard(self), 1s, instant(1h));
    return watch.look(map, now, heard(self), 1s, instant(2h));
  }

  // Whether a request reaches the leader, and its answer comes back. `relays`: ready(asked).
  bool is_answered(node_id asked, std::uint32_t partition, const std::set<node_id>& relays) const {
    auto here = asked;
    for (auto way = may_go::anywhere; here != leaders[partition]; way = after(way)) {
      const auto next = next_hop(known_leader(here, partition), way, map.placements[partition].voters, connected(here), relays,
                                 [&](node_id node) { return node != here; });
      if (next == no_node || !sends(here, next) || !sends(next, here)) return false;
      here = next;
    }
    return true;
  }
};

// Three and five nodes, with gathered and with spread leaders, so that each voter of each partition leads it once.
std::vector<cut_cluster> all_shapes() {
  std::vector<cut_cluster> shapes;
  for (const auto& [nodes, factor] : {std::pair{3u, 3u}, {5u, 3u}, {5u, 5u}}) {
    std::vector<std::pair<std::string, std::string>> members;
    for (std::uint32_t i = 1; i <= nodes; ++i) members.emplace_back("n" + std::to_string(i), "h:" + std::to_string(i));
    const auto map = form_cluster(std::move(members), nodes, factor);
    for (const std::uint32_t stride : {0u, 1u})
      for (std::uint32_t first = 0; first < factor; ++first) {
        shapes.push_back({map, {}});
        for (std::uint32_t p = 0; p < map.partitions; ++p)
          shapes.back().leaders.push_back(map.placements[p].voters[(first + stride * p) % factor]);
      }
  }
  return shapes;
}

// Returns the first fault, or "".
std::string why_not_serving(const cut_cluster& cluster) {
  for (const auto& m : cluster.map.members) {
    const auto relays = cluster.ready(m.id);
    for (std::uint32_t p = 0; p < cluster.map.partitions; ++p)
      if (!cluster.is_answered(m.id, p, relays)) return m.name + " gets no answer of partition " + std::to_string(p);
    if (!cluster.missing(m.id, relays).leaderless.empty()) return m.name + " knows no way to a leader";
    if (const auto verdict = cluster.judge(m.id, relays); !verdict.is_ready) return m.name + ": " + verdict.reason;
    if (cluster.is_stranded(m.id)) return m.name + " is stranded";
  }
  return "";
}

}  // namespace

CAF_TEST(every node serves while any one link is cut in one or both directions) {
  for (auto cluster : all_shapes())
    for (const auto& from : cluster.map.members)
      for (const auto& to : cluster.map.members)
        for (const bool is_mutual : {false, true}) {
          if (from.id == to.id) continue;
          cluster.cuts = {{from.id, to.id}};
          if (is_mutual) cluster.cuts.emplace(to.id, from.id);
          if (const auto fault = why_not_serving(cluster); !fault.empty())
            CAF_FAIL("of " << cluster.map.members.size() << " nodes, " << from.name << " does not reach " << to.name
                           << (is_mutual ? ", nor the reverse: " : ": ") << fault);
        }
}

CAF_TEST(a node that is deaf or mute or both is stranded) {
  for (auto cluster : all_shapes())
    for (const auto& victim : cluster.map.members)
      for (const auto& [is_deaf, is_mute] : {std::pair{true, false}, {false, true}, {true, true}}) {
        // It would have lost its leaderships.
        if (std::ranges::count(cluster.leaders, victim.id) != 0) continue;
        cluster.cuts.clear();
        for (const auto& other : cluster.map.members) {
          if (is_deaf) cluster.cuts.emplace(other.id, victim.id);
          if (is_mute) cluster.cuts.emplace(victim.id, other.id);
        }
        CAF_CHECK(!cluster.is_answered(victim.id, 0, cluster.ready(victim.id)));
        CAF_CHECK(!cluster.judge(victim.id, cluster.ready(victim.id)).is_ready);
        for (const auto& m : cluster.map.members) CAF_CHECK_EQUAL(cluster.is_stranded(m.id), m.id == victim.id);
      }
}
