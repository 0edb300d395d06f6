// Changes who belongs to the cluster and who holds what: the driver of all changes of members, as a value.
//
// Owned by the cluster actor of every node; at work only where this node leads partition 0, which holds the partition map. What is
// wanted is in the map, so that whoever leads partition 0 next goes on where this one stopped, and nothing is remembered here that
// could not be lost.
//
//   operator's command ──▶ map: joining / leaving ──▶ seen: active ──▶ a partition's target ──▶ its group agreed: voters ──▶ … ──▶ gone
//
// Invariants:
//   1. the map's version rises by one with each write, and a write replaces exactly the version that it was made from.
//   2. at most one log has a target (log_changes.hpp); it becomes its voters only when the leader of its group, confirmed to be that after it was
//      asked, has said that these are the voters of a configuration that is committed, and nobody else is in it.
//   3. a member goes only when all partitions are settled and no placement names it, so what it holds is nobody's quorum.
//   4. a node gets a new replica only after it has reported that its replicas match the previous version of the map: what it had to drop is
//      dropped, and what it acknowledged with that was sent before it is asked for anything new.
//   5. a command that takes something away is refused where a partition would be left without a majority that answers.
//   6. a guest has the voters of its host until it is known to have its own log, by the word of its leader there; and it shares
//      no log again by an older version of the map.
//   7. the cluster's format level rises only when every member that may hold something speaks the new one and has noted it on disk.
//      A founder that was never started holds nothing: it is not waited for, and stays out if its program turns out to be older.
//
// A node may therefore drop its replica of a partition that is settled without it (invariant 2), however old that map is.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <variant>
#include <vector>

#include "core/base/errc.hpp"
#include "core/base/time.hpp"
#include "core/routing/membership/group_order.hpp"
#include "core/routing/membership/log_changes.hpp"
#include "core/routing/membership/member_reports.hpp"
#include "core/routing/membership_command.hpp"
#include "core/routing/partition_map.hpp"
#include "core/routing/membership/record_driver.hpp"

namespace kahuna::routing {

// What holds from now on; repeating the command gives the same.
struct membership_outcome {
  node_id node;  // that the command is about; no_node: it is gone, or there is none
  partition_map map;
};

// --- inputs -------------------------------------------------------------------------------------------------------

struct membership_tick {};

struct command_asked {
  std::uint64_t token = 0;
  membership_command what;
};

using membership_input =
    std::variant<membership_tick, system_leadership, record_read<partition_map>, record_written, record_failed, reachable_nodes,
                 replicas_settled, zone_told, address_told, member_told, log_wish, group_report, command_asked>;

// --- outputs ------------------------------------------------------------------------------------------------------

struct command_answer {
  std::uint64_t token = 0;
  std::optional<error> refusal;
  membership_outcome outcome;  // where there is no refusal
};

struct membership_ready : record_ready<partition_map, command_answer> {
  std::optional<group_order> order;  // to the leader of the partition
  std::vector<std::string> held_up;  // why nothing has gone on for a while; for people, each reason once for a version of the map

  bool is_empty() const { return record_ready::is_empty() && !order && held_up.empty(); }
};

struct membership_options : record_options {
  duration order_interval = std::chrono::milliseconds(100);   // between two orders for the same partition
  duration step_interval = std::chrono::milliseconds(50);     // between two partitions
  duration patience = std::chrono::seconds(10);               // with a node that is to get a replica, or could, and does not answer
  duration lag_max = std::chrono::minutes(1);                 // of a member, until it counts as staying behind
  std::uint32_t election_timeout_ms = 0;                      // of the cluster
};

class membership_core {
 public:
  // `formed`: what partition 0 is given where it holds nothing.
  membership_core(node_id self, partition_map formed, membership_options options);
  membership_core(const membership_core&) = delete;
  membership_core& operator=(const membership_core&) = delete;

  void step(membership_input input, instant now);
  membership_ready take_ready();

  void check_invariants() const;
  // One line for people.
  std::string describe() const;

 private:
  void take_map(record_read<partition_map> read);
  void take_report(const group_report& report);
  void advance();
  // The next version of the map, if there is something to change by itself.
  std::optional<partition_map> next_version();
  std::optional<partition_map> retargeted(const partition_map& map) const;
  std::optional<partition_map> raised(const partition_map& map) const;
  std::optional<partition_map> without_ended_drains(const partition_map& map) const;
  bool is_one_late(const std::vector<node_id>& voters) const;
  bool have_most_caught_up(const std::vector<node_id>& voters) const;
  std::optional<partition_map> regrouped(const partition_map& map) const;
  void write(partition_map map, std::optional<command_asked> by = std::nullopt);
  std::set<node_id> answering() const { return reports_.answering(*map_, options_.patience, now_); }
  std::set<node_id> usable() const;
  std::vector<node_id> unsettled() const;
  void take_version();
  void note_hold_up(std::string reason);
  result<std::pair<partition_map, node_id>> evaluate(const membership_command& command) const;
  result<std::pair<partition_map, node_id>> evaluate(const add_member& command) const;
  result<std::pair<partition_map, node_id>> evaluate(const remove_member& command) const;
  result<std::pair<partition_map, node_id>> evaluate(const replace_member& command) const;
  result<std::pair<partition_map, node_id>> evaluate(const join_cluster& command) const;
  result<std::pair<partition_map, node_id>> evaluate(const move_member& command) const;
  result<std::pair<partition_map, node_id>> evaluate(const set_history& command) const;
  result<std::pair<partition_map, node_id>> evaluate(const set_leaders& command) const;
  result<std::pair<partition_map, node_id>> evaluate(const set_leader_zone& command) const;
  result<std::pair<partition_map, node_id>> evaluate(const drain_member& command) const;
  result<std::pair<partition_map, node_id>> evaluate(const set_replication_factor& command) const;
  result<std::pair<partition_map, node_id>> evaluate(const change_move& command) const;
  result<std::pair<partition_map, node_id>> with_successor(partition_map later, const member& old, node_id successor) const;
  bool is_moved(const member& m) const;
  std::optional<error> find_lost_quorum(const partition_map& later, const member& gone, bool is_replaced) const;

  const node_id self_;
  const partition_map formed_;
  const membership_options options_;
  instant now_{};
  std::uint64_t formed_at_ms_ = 0;
  instant led_since_{};
  record_driver<partition_map, command_asked, command_answer> driver_;
  const std::optional<partition_map>& map_ = driver_.record();  // that partition 0 holds, as far as is known here
  node_id written_about_{};                                     // what the command is about whose change is being written
  member_reports reports_{self_};
  instant version_known_at_{};  // that `map_` has
  log_wish wanted_logs_;
  instant ordered_at_{};
  std::uint64_t ordered_version_ = 0;
  instant stepped_at_{};
  std::string refusal_;  // of the partition under way
  std::set<std::string> noted_;  // of what holds up this version
  std::optional<group_order> order_;
  std::vector<std::string> held_up_;
};

}  // namespace kahuna::routing
