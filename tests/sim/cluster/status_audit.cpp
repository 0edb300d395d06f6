// After the faults have ended, some nodes and links fail for good. Ten seconds later, what `status` says and what the nodes'
// metrics are made from is compared with the quorums that really exist.
#include <algorithm>

#include "client/shell/output/cluster_verdict.hpp"
#include "core/base/test_hooks/sometimes.hpp"
#include "core/replica/logs/epoch.hpp"
#include "tests/sim/cluster/cluster_simulation.hpp"

namespace kahuna::testing {

namespace {

constexpr std::int64_t outage_us = 10'000'000;

bool is_answering(const node& one) { return one.is_up() && !one.is_paused(); }

messages::cluster_reply view_of(node& asked) {
  const auto reached = asked.members().reached();
  messages::cluster_reply reply{0, asked.id(), {reached.begin(), reached.end()}, asked.members().leaders(), {}};
  for (auto* held : asked.replicas()) {
    const bool is_guest = kahuna::replica::is_shared_epoch(kahuna::replica::epoch_of(held->led().term));
    const auto* carrier = is_guest ? asked.find_replica(held->last_host()) : held;
    if (carrier != nullptr) reply.replicas.push_back({held->id(), carrier->raft().role(), carrier->raft().term(), {}, {}, {}});
  }
  return reply;
}

// Whether some voter exchanges messages with a majority.
bool has_quorum(const switchboard& board, const std::vector<node_id>& voters) {
  const auto are_linked = [&](node_id one, node_id other) {
    const auto a = static_cast<int>(one.value) - 1, b = static_cast<int>(other.value) - 1;
    return is_answering(*board.nodes[a]) && is_answering(*board.nodes[b]) && !board.net.is_cut(a, b) && !board.net.is_cut(b, a);
  };
  return std::ranges::any_of(voters, [&](node_id one) {
    return 2 * std::ranges::count_if(voters, [&](node_id other) { return are_linked(one, other); }) > std::ssize(voters);
  });
}

}  // namespace

bool cluster_simulation::begin_outage() {
  const auto count = static_cast<int>(board_.nodes.size());
  const bool are_links_cut = world_.dice.chance(1, 3);
  for (int i = 0; i < count; ++i) {
    auto& one = *board_.nodes[i];
    if (!one.is_up()) continue;
    if (are_links_cut && world_.dice.chance(1, 3)) board_.net.cut_off(i, count, 2 * outage_us);
    if (!world_.dice.chance(1, 3)) continue;
    if (world_.dice.chance(1, 3)) {
      one.pause(2 * outage_us);
    } else {
      one.crash(0);
      one.hold_back();
    }
  }
  return are_links_cut;
}

void cluster_simulation::audit_status() {
  const auto map = board_.newest_map();
  const bool are_links_cut = begin_outage();
  world_.run_until(world_.now() + outage_us);
  std::vector<messages::cluster_reply> replies;
  for (const auto& one : board_.nodes)
    if (is_answering(*one)) replies.push_back(view_of(*one));
  if (replies.empty()) return;
  const auto overview = kahuna::client::merge_views(*map, replies);
  const auto verdict = shell::judge(overview);
  for (const auto& partition : overview.partitions) {
    const auto fail = [&](const std::string& what) {
      throw violation("status: partition " + std::to_string(partition.id) + what + "; the verdict is \"" + verdict.text + '"' +
                      describe_all());
    };
    if (has_quorum(board_, map->placements[partition.id].voters)) {
      if (!are_links_cut && !partition.leader) fail(" has a quorum, and is said to have no leader");
      continue;
    }
    KAHUNA_SOMETIMES("status.quorum_lost");
    if (partition.leader || verdict.word != "impaired") fail(" has no quorum, and is said to have a leader");
    for (const auto& reply : replies)
      if (reply.leaders[partition.id].leader != no_node)
        fail(" has no quorum, and node " + std::to_string(reply.node.value) + " names a leader");
  }
}

}  // namespace kahuna::testing
