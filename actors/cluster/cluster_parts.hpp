// The parts of the cluster actor. Each owns its state, which the others can only read, and sends as the actor.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "actors/interfaces.hpp"
#include "actors/network_thread.hpp"
#include "core/access/access_core.hpp"
#include "core/access/administrators.hpp"
#include "core/access/use_keeper.hpp"
#include "core/base/disk_pace.hpp"
#include "core/replica/access_propagation.hpp"
#include "core/replica/leaders/layout_driver.hpp"
#include "core/replica/leaders/leader_table.hpp"
#include "core/replica/system_records.hpp"
#include "core/routing/membership/membership_core.hpp"
#include "core/routing/membership/readiness.hpp"
#include "core/routing/partition_map.hpp"

namespace kahuna::actors {

struct cluster_state;
using cluster_pointer = network_pointer<cluster_handle, cluster_state>;

// The other nodes: whether they are connected, and their reports.
class cluster_peers {
 public:
  const std::set<node_id>& connected() const { return connected_; }
  // The connected nodes whose reports arrive. Those come over the other node's connection, which may fail alone.
  const std::set<node_id>& heard() const { return heard_; }
  // The nodes of `heard` that report to be ready.
  const std::set<node_id>& ready() const { return ready_; }
  // The format level that each speaks.
  const std::map<node_id, format_level>& levels() const { return levels_; }
  // The last reports of connected nodes.
  const std::map<node_id, messages::node_condition>& conditions() const { return conditions_; }
  // Reasons why nodes are not connected.
  const std::map<node_id, std::string>& unreached() const { return unreached_; }
  // Nodes that refuse this one for good.
  const std::set<node_id>& refusing() const { return refusing_; }
  // Nodes of `refusing` that know a member by another data directory.
  const std::set<node_id>& contradicting() const { return contradicting_; }
  // Whether another node has connected since the start.
  bool has_been_reached() const { return has_been_reached_; }

  // Returns whether the node has come or gone.
  bool on_seen(const peer_seen& seen);
  void on_unreached(const peer_unreached& news);
  // Returns the node's previous condition.
  messages::node_condition on_condition(messages::node_condition heard);
  void note_reached() { has_been_reached_ = true; }
  // The link to the node has ended.
  void forget(node_id peer);
  // To be called as often as nodes repeat their reports.
  void count_silence();

 private:
  void classify(node_id peer);

  std::set<node_id> connected_;
  std::map<node_id, int> silent_rounds_;  // of connected nodes, since their last reports
  std::set<node_id> heard_;
  std::set<node_id> ready_;
  std::map<node_id, format_level> levels_;
  std::map<node_id, messages::node_condition> conditions_;
  std::map<node_id, std::string> unreached_;
  std::set<node_id> refusing_;
  std::set<node_id> contradicting_;
  bool has_been_reached_ = false;
};

// The partition map and the links to the members. Where this node leads partition 0, changes the members.
class cluster_members {
 public:
  explicit cluster_members(cluster_pointer self);

  const routing::partition_map& map() const { return map_; }  // the newest known
  const cluster_wiring& wiring() const { return wiring_; }
  bool is_wired() const { return is_wired_; }  // before that, links may already report, and bring maps

  // Sends to another node, if there is a link.
  void send_to(node_id node, link_message message) const;
  void send_to_all(const link_message& message) const;

  // Passes the input to the core, and does what the core decides.
  void step(routing::membership_input input);
  // Sends a question to partition 0. If this node does not host it, the answer is `not_leader`.
  void ask_system(replica::system_question asked);
  // Sets the node's other actors, and tells them of a map that came earlier.
  void on_wiring(const cluster_wiring& wiring);
  void on_map(node_id from, const messages::map_news& news);
  void on_system_answer(system_answer& answered);
  void on_group_order(group_ordered& ordered);
  void on_group_report(group_reported& reported);
  void on_command(membership_asked& asked);
  void on_replicas(const replicas_changed& news);
  void on_settled(const hosting_settled& news);
  void on_rest(const log_rests& news);
  void tick_logs() const;
  void tell_reachable();
  // Tells all other nodes the version known here, and the one by which the replicas here are settled.
  void tell_version();

 private:
  void send_map(node_id to);
  void tell_host();
  void spread_map();
  void adopt(routing::partition_map map);
  void send_order(const routing::group_order& order);
  void answer(routing::command_answer& answered);
  // Makes missing links, ends those to former members, and reports changes.
  void keep_links();

  const cluster_pointer self_;
  cluster_wiring wiring_;
  bool is_wired_ = false;
  routing::partition_map map_;
  std::uint64_t settled_version_ = 0;  // of the map by which this node's replicas are settled
  routing::membership_core core_;
  replica::map_access record_;
  std::uint64_t last_token_ = 0;
  std::map<std::uint64_t, membership_asked> commands_;  // under way, by the core's tokens
  std::map<node_id, std::string> linked_;               // the address of each link
  std::set<partition_id> resting_;                      // logs that get no ticks
};

// The record of users and rights. Where this node leads partition 0, changes it.
class cluster_access {
 public:
  explicit cluster_access(cluster_pointer self);

  // The wiring is there.
  void begin();
  // Whether this node leads partition 0.
  void lead(bool is_leading);
  // Returns false if the answer is not to a question about the record.
  bool on_answer(const system_answer& answered);
  void on_heard(access_heard& heard);
  void on_version_followed(const access_taken& taken);
  void on_command(access_asked& asked);
  // Must be called after the peer's connection is noted.
  void on_peer(const peer_seen& seen);
  void tick();
  // Once a second.
  void watch();

 private:
  // Tokens above this are for the record and the uses of secrets, others for the partition map.
  static constexpr std::uint64_t tokens_above = std::uint64_t{1} << 48;

  struct change {
    access_asked asked;
    messages::access_reply reply;  // once the change is in partition 0
  };

  const access::access_record& newest() const;
  void tell_gateway();
  void tell_administrators();
  void begin_judging();
  void note_compared();
  void note_compared_with(node_id peer);
  void send_record(node_id to);
  // Tells all other nodes by which version this one judges.
  void tell_version();
  void adopt(access::access_record record);
  void answer(std::uint64_t token, messages::access_reply reply);
  void settle();
  void step(access::access_input input);
  void advance_uses();
  // `shown`: the users that the asker may see.
  std::optional<access::use_report> report_uses(const access::access_record& shown);

  const cluster_pointer self_;
  access::access_core core_;
  replica::record_access<access::access_record> record_;
  replica::access_propagation spread_;
  access::use_keeper uses_;
  replica::record_access<access::secret_uses> stored_uses_;
  std::uint64_t last_token_ = 0;
  std::map<std::uint64_t, change> changes_;  // under way, by the core's tokens
  instant wired_at_{};
  bool is_compared_ = false;
  bool has_waited_ = false;   // for a comparison
  bool is_followed_ = false;  // as last sent to the gateway
  instant awaited_since_{};   // since when `is_followed_` is awaited
  bool is_silence_told_ = false;
  access::administrators_notice administrators_;  // as last logged
};

// The leaders of all partitions, as hints, and the handover of leaderships that belong elsewhere.
class cluster_leaders {
 public:
  explicit cluster_leaders(cluster_pointer self);

  const routing::partition_leader& of(partition_id partition) const { return table_.of(partition); }
  const std::vector<routing::partition_leader>& all() const { return table_.all(); }  // by partition

  void on_own(const leaders_changed& news);
  void on_heard(const leaders_heard& news);
  void forget_own(partition_id partition);
  // Tells all other nodes what this one leads: a node without a replica has no other way to know.
  void tell();
  // As often as tell(): forgets the leaders that no longer say so.
  void forget_silent();

  void hand_over_all();
  // Whether this node is to lead nothing until its next start.
  bool is_drained() const;
  // Takes the next step toward the planned layout. To be called at every tick.
  void place();

 private:
  using take_function = replica::leader_table::change (replica::leader_table::*)(const routing::partition_leader&);
  // Returns what has changed.
  leaders_changed take(const std::vector<routing::partition_leader>& news, take_function take_one);
  void tell(const leaders_changed& led_here);

  const cluster_pointer self_;
  replica::leader_table table_;
  replica::layout_driver layout_;
  bool is_leaving_ = false;  // this node stops soon
};

// The speed of this node's disk: well, slow or hanging.
class cluster_pace {
 public:
  explicit cluster_pace(cluster_pointer self) : self_(self) {}

  bool is_hanging() const { return reading_.is_hanging; }
  void take(const pace_seen& seen);
  // Tells replicas whether the disk is late or hangs.
  void tell_storage(const std::map<partition_id, raft_peer_handle>& peers);
  void put(messages::node_condition& condition) const;

 private:
  const cluster_pointer self_;
  pace_reading reading_;
  disk_verdict verdict_ = disk_verdict::well;  // compared with other nodes' disks
};

// The free space on the nodes' disks, and the merging of files on this one.
class cluster_disk {
 public:
  explicit cluster_disk(cluster_pointer self) : self_(self) {}

  // Once a second.
  void look();
  // Tells the partitions here what has changed for them.
  void tell_partitions();
  // As often as partitions sweep: passes on the progress of the pressed rules, so that a halving takes less than a second.
  void follow_horizons();
  // Fills in the disk and the security of this node.
  void put(messages::node_condition& condition) const;
  void compact_all_files();
  void on_compacted(const everything_compacted& report);
  void on_measured(history_measured& news) { usage_[news.partition] = std::move(news); }

 private:
  struct logged_loss {
    std::uint64_t given_up_ms = 0;
    std::chrono::steady_clock::time_point quiet_until{};
  };

  void sum_usage();
  // Returns the room of each partition of the map, with the horizons of its pressed rules.
  std::vector<routing::partition_room> judge_rooms();
  std::vector<routing::horizon_report> own_horizons() const;

  const cluster_pointer self_;
  messages::merge_report merged_;
  std::map<partition_id, std::pair<partition_handle, room_changed>> told_rooms_;
  std::map<partition_id, history_measured> usage_;
  std::vector<routing::history_usage> usage_sum_;
  std::chrono::steady_clock::time_point had_room_at_ = std::chrono::steady_clock::now();
  bool is_sum_current_ = false;                       // for a short disk
  std::map<std::string, logged_loss> logged_losses_;  // by prefix
  routing::absence_watch absences_;
  routing::history_horizons horizons_;
  std::vector<routing::horizon_report> told_horizons_;
};

// The readiness of this node, and what it waits for.
class cluster_readiness {
 public:
  explicit cluster_readiness(cluster_pointer self);

  routing::readiness_verdict judge(const std::vector<replica_status>& replicas);
  // Once a second: logs what the node waits for if it is not ready for a while.
  void watch();
  // At each tick: tells the gateway its relays, and the ports whether they have to send their clients away.
  void watch_leaders();
  // Whether this node has all committed entries, so that others can be stopped.
  bool is_caught_up() const;
  // A node has come or gone.
  void expect_lag() { may_be_late_ = true; }
  // Stops this node if a majority of the members will never take it.
  void on_unreached(const peer_unreached& news);

 private:
  void note_waiting(const routing::readiness_verdict& verdict);

  const cluster_pointer self_;
  routing::readiness core_;
  routing::formation_wait formation_;
  routing::strand_watch strand_;
  routing::missing_leaders missing_;  // as of the last watch_leaders()
  std::set<node_id> told_ready_;      // to the gateway
  bool has_heard_all_ = false;
  bool has_noted_planned_wait_ = false;  // and has not been ready since
  bool was_ready_ = false;               // without a detour, when last judged
  bool may_be_late_ = true;              // replicas were not seen to have caught up since a node came or went
  std::optional<instant> unready_since_;
  std::string noted_;  // the trouble last logged
  instant noted_at_{};
};

// This node's report on itself to the others.
class cluster_condition {
 public:
  explicit cluster_condition(cluster_pointer self) : self_(self) {}

  messages::node_condition own() const;
  void put_troubles(messages::node_condition& condition) const;
  // Tells all other nodes: at each change, and every second.
  void tell();
  void take(const trouble_told& told);

 private:
  const cluster_pointer self_;
  std::map<std::string, std::string> troubles_;  // by what they are about
};

}  // namespace kahuna::actors
