// Moves a partition to the other log and back after the faults have ended: with an ephemeral key, and with a cut link.
#include <algorithm>
#include <utility>

#include "core/replica/logs/epoch.hpp"
#include "tests/sim/cluster/cluster_simulation.hpp"

namespace kahuna::testing {

namespace {

constexpr std::int64_t ms = 1'000;
constexpr std::int64_t audit_timeout_us = 30'000 * ms;
constexpr std::int64_t order_interval_us = 200 * ms;
constexpr std::int64_t extra_flush_us_max = 1'000 * ms;
constexpr std::int64_t cut_timeout_us = 10'000 * ms;
// Long enough for a change of log, and for leaders without a majority to step down.
constexpr std::int64_t cut_effect_us = 800 * ms;

std::string key_in(partition_id partition, int partitions) {
  const routing::hash_slices slices{static_cast<std::uint32_t>(partitions)};
  for (int i = 0;; ++i)
    if (auto key = "audited " + std::to_string(i); routing::partition_of_key(slices, key) == partition) return key;
}

}  // namespace

void cluster_simulation::audit_changes_of_logs() {
  const partition_id partition{
      static_cast<std::uint32_t>(world_.draw(world_.options.fixed_host().value + 1, world_.options.partitions - 1))};
  const auto key = key_in(partition, world_.options.partitions);
  const auto shared_role = [&]() -> std::pair<node_id, term_id> {
    auto* leader = leader_of_log(world_.options.fixed_host());
    if (leader == nullptr) return {};
    return {leader->id(), leader->find_replica(world_.options.fixed_host())->raft().term()};
  };
  const auto own_term = [&] {
    term_id highest{};
    for (const auto& node : board_.nodes)
      if (auto* replica = node->is_up() ? node->find_replica(partition) : nullptr)
        highest = std::max(highest, replica->raft().term());
    return highest;
  };
  const auto go = [&](bool is_home_wanted) {
    auto order_at = world_.now();
    run_until(world_.now() + audit_timeout_us, "a partition does not change its log", [&] {
      if (is_home(partition) == is_home_wanted && is_everything_served()) return true;
      if (world_.now() < order_at || !is_everything_served()) return false;
      order_at = world_.now() + order_interval_us;
      if (!is_home_wanted) gather(partition, true);
      change_log(partition);
      return false;
    });
  };
  go(true);
  kv::set_request set{.key = key, .value = "kept", .space = kv::durability::ephemeral};
  const auto response = ask_for_sure(std::move(set), 5'000 * ms);
  if (const auto* done = std::get_if<kv::set_response>(&response); done == nullptr || !done->is_set) return;
  for (const bool is_home_wanted : {false, true}) {
    const auto led = shared_role();
    const auto term_before = own_term();
    auto& slow = *board_.nodes[world_.dice.below(board_.nodes.size())];
    slow.slow_flushes_down(world_.draw(0, extra_flush_us_max));
    go(is_home_wanted);
    slow.slow_flushes_down(0);
    const auto read = ask_for_sure(kv::get_request{.key = key, .space = kv::durability::ephemeral}, 5'000 * ms);
    const auto* got = std::get_if<kv::get_response>(&read);
    // On a slow network the election of a handover can fail. The next one is an ordinary change of leader.
    if (led != shared_role() || (!is_home_wanted && own_term() > term_before + 1)) return;
    if (got == nullptr || !got->is_found)
      throw violation("ephemeral keys of partition " + std::to_string(partition.value) + " are lost on the way to " +
                      (is_home_wanted ? "its own" : "the shared") + " log, though nothing fails" + describe_all());
  }
}

void cluster_simulation::audit_cut_link() {
  const partition_id partition{
      static_cast<std::uint32_t>(world_.draw(world_.options.fixed_host().value + 1, world_.options.partitions - 1))};
  const auto count = static_cast<int>(board_.nodes.size());
  for (int change = 0; change < 2; ++change) {
    // A log that has ended rests, and needs no leader.
    run_until(world_.now() + audit_timeout_us, "a log has no leader", [&] {
      return is_everything_served() && (!is_home(partition) || leader_of_log(partition) != nullptr) &&
             leader_of_log(world_.options.fixed_host()) != nullptr;
    });
    const auto shared = static_cast<int>(leader_of_log(world_.options.fixed_host())->id().value) - 1;
    const auto other = (shared + static_cast<int>(world_.draw(1, count - 1))) % count;
    if (auto* leader = leader_of_log(partition))
      leader->find_replica(partition)->transfer_leadership(board_.nodes[other]->id(), raft::handover_kind::forced);
    world_.run_until(world_.now() + 200 * ms);
    change_log(partition);
    world_.run_until(world_.now() + world_.draw(0, (world_.options.delay_ms_max + world_.options.disk_ms_max) * 2 * ms));
    const auto direction = world_.dice.below(3);
    if (direction != 0) board_.net.cut(shared, other, 2 * cut_timeout_us);
    if (direction != 1) board_.net.cut(other, shared, 2 * cut_timeout_us);
    world_.run_until(world_.now() + cut_effect_us);
    run_until(world_.now() + cut_timeout_us, "a partition is not served while one link is cut",
              [&] { return is_everything_served(); });
    board_.net.heal();
  }
}

}  // namespace kahuna::testing
