// A node of a simulated cluster: a process with its clocks, disks and replicas, which crashes, starts again, and is stopped for a
// while without noticing. Or its whole machine is, and its clocks with it. And the switchboard: who asked what of whom, and the ways between them.
//
// Where members change, a node makes and drops its replicas as replica::hosting says.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "actors/node_clock.hpp"
#include "core/base/disk_pace.hpp"
#include "core/base/prng.hpp"
#include "core/raft/leadership_rounds.hpp"
#include "core/replica/hosting.hpp"
#include "core/routing/membership/acquaintances.hpp"
#include "persistence/memory_store.hpp"
#include "tests/sim/cluster/coordination_history.hpp"
#include "tests/sim/cluster/clients/exchange.hpp"
#include "tests/sim/cluster/faults/failing_reads.hpp"
#include "tests/sim/cluster/log_disk.hpp"
#include "tests/sim/cluster/members.hpp"
#include "tests/sim/cluster/observer.hpp"
#include "tests/sim/cluster/replica.hpp"

namespace kahuna::testing {

class switchboard;

class node {
 public:
  // `formed`: the map of the cluster's forming, of which this node is a founder, or the one that let it in.
  node(switchboard& board, int number, map_pointer formed, bool is_founder);

  void start();
  // Later, by whoever restarts what is down.
  void start_in(std::int64_t delay_us);
  // The machine loses power: whatever was not synced is lost, but for what happened to be written.
  void crash(std::int64_t down_us);
  void pause(std::int64_t length_us);
  // The machine stands still with all of its clocks, as a virtual one does that is migrated, or of which a snapshot is taken.
  void pause_machine(std::int64_t length_us);
  void resume();
  // Its disk answers nothing for so long.
  void hang_disk(std::int64_t length_us);
  void answer_disk();
  // Each sync of its logs takes so much longer for a while.
  void slow_disk_down(std::int64_t extra_us, std::int64_t length_us);
  // Its disk takes no more data for so long.
  void fill_disk(std::int64_t length_us);
  void empty_disk() { is_disk_full_ = false; }
  // It was removed from the cluster, or has lost its data: its process never comes back.
  void end_for_good();
  bool is_up() const { return is_up_; }
  bool is_gone() const { return is_gone_; }
  bool is_paused() const { return is_paused_; }
  bool is_due_to_start() const;
  std::uint64_t life() const { return life_; }
  void complete_welcome(messages::welcome& said);

  // --- node_meetings.cpp: where nodes compare by which data directories they know the others
  // Is started by nothing but start_in().
  void hold_back();
  bool is_held_back() const;
  // Comes back with what that node of the former cluster has left.
  void take_directory_of(node& former);
  bool has_former_data() const { return has_former_data_; }
  // Its disk is replaced, and its operator starts it as before.
  void begin_with_an_empty_directory();
  // Its operator knows that it never had another disk (--first-start), so it does not wait for a founder that is lost.
  void start_as_new();
  // Whether the two have met in these lives, and both have that on disk. If not they begin to.
  bool has_met(node& other);
  // Requires that it is up.
  routing::acquaintances& known() { return *known_; }

  // Happens so much later in this life of the process, not while it is stopped.
  void post(std::int64_t delay_us, event what, code_place where = {});
  // Happens now if the process lives; when it goes on, if it is stopped.
  void deliver(event what);

  // --- clocks
  instant steady_now() const;
  std::uint64_t wall_ms() const;
  timestamp stamp() { return clock_->now(); }
  void observe_own(timestamp stamp) { clock_->observe(stamp); }
  void observe_remote(timestamp stamp) { static_cast<void>(clock_->observe_remote(stamp)); }
  void set_wall_offset(std::int64_t ms) { wall_offset_ms_ = ms; }
  // A replica here leads.
  void begin_time();

  // --- for its replicas
  node_id id() const { return node_id{static_cast<std::uint32_t>(number_) + 1}; }
  world& shared_world();
  observer& watch();
  coordination_history& coordination();
  log_disk& log() { return log_; }
  std::shared_ptr<persistence::memory_store> make_data() { return std::make_shared<persistence::memory_store>(shared_world().options.slice_keys); }
  const std::shared_ptr<kv::node_cache>& cache() const { return cache_; }
  std::shared_ptr<persistence::memory_store> data() { return data_; }
  // As actors/shared_replica_states.hpp and confirmer_actor.cpp do it.
  void take_replica_state(partition_id partition, const raft::ready& news) { replica_states_.take(partition, news); }
  const raft::replica_states& replica_states() const { return replica_states_; }
  bool confirms_reads() const;
  void confirm(raft::leadership_rounds::reads_of reads);
  void send_to_peer(node_id peer, partition_id partition, std::vector<raft::message_body> bodies);
  // Nothing, where there is no such node. What arrives happens there, unless the node that sent it is known there to be no member any more.
  void send_to_node(node_id to, std::function<void(node&)> what);
  void flush_data(partition_id partition);
  // Each flush takes so much longer.
  void slow_flushes_down(std::int64_t extra_us) { extra_flush_us_ = extra_us; }
  // False: this node's data may hold effects of entries after the index, from before a crash.
  bool note_applied(partition_id partition, log_index index);
  // Of which entries this node's data may hold effects; and that it took the state of another that may hold those.
  log_index effects_upto(partition_id partition) { return highest_applied_[partition]; }
  void note_effects(partition_id partition, log_index upto) { highest_applied_[partition] = std::max(highest_applied_[partition], upto); }
  void note_era(std::uint64_t origin, term_id term) { eras_[origin] = term; }
  void reply(std::uint64_t origin, kv::operation_response response);
  void refuse(std::uint64_t origin, partition_id partition);
  routing::partition_leader leader_of(partition_id partition);
  void ask_remote(kv::remote_request asked, std::function<void(kv::partition_reply)> done);
  std::optional<partition_id> partition_asked(std::uint64_t origin) const;
  // Throws a violation where another replica of the partition may answer by a lease.
  void leads_now(partition_id partition, term_id term);
  // Likewise, of any log that carries it; and where another has served it in this term, or a later one.
  void serves_now(partition_id partition, term_id term);
  void has_old_entries_at_a_majority();
  void has_voted();
  void has_installed_a_snapshot();
  // A partition goes to another log of this node: in runs that are meant so, its leader or all nodes lose power now, or one node is cut
  // off and falls behind in both logs.
  void has_moved(partition_id partition);
  // A point at which power may be lost: once in so many times, in runs that are meant so, the node dies here. True: it did, and nothing of
  // it is to be touched.
  bool dies_at_a_point(std::uint64_t once_in);

  // nullptr: it holds none.
  replica* find_replica(partition_id partition);
  // Also one that is being dropped.
  replica* find_home(partition_id partition);
  // The shared log has given the partition up.
  void end_dropped(partition_id partition);
  std::vector<replica*> replicas();

  // --- members
  // Requires that it is up.
  node_members& members() { return *members_; }
  // The newest that it goes by, or will when it is up again.
  const map_pointer& known_map() const { return members_ ? members_->map() : remembered_; }
  const std::string& zone() const { return zone_; }
  void set_zone(std::string zone) { zone_ = std::move(zone); }
  // The format level of the program that this life runs: the released one, or today's.
  format_level speaks() const { return speaks_; }
  // What it tells the others for the placement of leaders and logs.
  kahuna::replica::node_report report() const;
  void report_slow_disk(bool is_slow) { is_disk_slow_ = is_slow; }
  // The others refuse its program: its operator starts today's.
  void upgrade();
  void take_map(map_pointer map);

 private:
  // --- node_confirmer.cpp
  void look_who_can_be_asked();
  void settle_rounds();
  void honour_rounds();
  void ask(node_id peer, raft::leadership_question question);

  // --- node_clocks.cpp
  // The world's time, as far as this machine's clocks have seen it go on.
  std::int64_t seen_now() const;
  void start_clocks_of_machine();
  void start_clock();
  bool has_right_clock() const;
  void talk_of_clocks();
  bool connect_to(node& other);
  bool is_connected_to(node& other);
  void hear_clock_of(node& other);
  void take_told(node_id peer, timestamp told);

  // --- node_meetings.cpp
  void begin_meetings();
  void meet_all();
  void take_met(const node& other, const std::vector<routing::acquaintance>& told);
  // What comes before a message. False: the two do not agree any more, and the message is not taken.
  bool take_introduction(node_id from, const std::vector<routing::acquaintance>& told);
  void take_contradiction(const node& by);
  void note_met(const std::vector<routing::acquaintance>& learned);
  bool has_ever_voted();
  // Whether its replicas do anything.
  bool takes_part() const { return known_->takes_part(); }

  void tick();
  void watch_disk();
  bool read_disk();
  void tell_rooms();
  void open_replica(partition_id partition, const kahuna::replica::beginning& first);
  void open_replicas();
  void compare_with_map();
  // Tells the replicas of each other, as actors/partition/replica_host_actor.cpp does it.
  std::int64_t tell_logs();
  void make_replica(partition_id partition);
  void drop_replica(partition_id partition);
  void take_recorded(partition_id partition, bool is_hosted);
  void clear_data(partition_id partition);
  void flush_now_and_then();
  void finish_flush();

  switchboard& board_;
  const int number_;
  const map_pointer formed_;
  const bool is_founder_;
  // --- what survives
  map_pointer remembered_;
  std::string zone_;
  bool is_upgraded_ = false;
  log_disk log_;
  bool is_disk_full_ = false;
  bool is_disk_slow_ = false;
  std::shared_ptr<kv::node_cache> cache_;
  std::shared_ptr<persistence::memory_store> data_ = make_data();
  std::map<partition_id, log_index> highest_applied_;
  std::uint64_t directories_;  // that it has had; 0: it has that of a former cluster
  bool has_former_data_ = false;
  bool is_known_to_be_new_ = false;
  std::map<node_id, routing::acquaintance> noted_;  // by which incarnations it knows the others
  std::int64_t steady_offset_us_ = 0;
  std::int64_t rate_ppm_ = 1'000'000;
  std::int64_t wall_offset_ms_ = 0;
  prng clock_dice_;
  failing_reads reads_;
  // --- of this life
  std::uint64_t life_ = 0;
  format_level speaks_ = format_level_max;
  bool is_up_ = false;
  bool is_gone_ = false;
  std::unique_ptr<node_members> members_;
  std::map<partition_id, std::unique_ptr<replica>> replicas_;
  std::map<partition_id, std::unique_ptr<replica>> stopping_;  // that are being dropped
  std::unique_ptr<kahuna::replica::hosting> hosting_;
  std::unique_ptr<actors::node_clock> clock_;
  std::set<int> clocks_heard_;
  std::set<int> right_clocks_heard_;
  bool has_heard_time_ = false;
  bool is_paused_ = false;
  bool is_machine_paused_ = false;
  bool is_unreached_ = false;  // its machine stands still for so long that the others give up their connections
  std::int64_t paused_at_ = 0;
  std::vector<event> held_;
  std::int64_t starts_at_ = 0;
  std::map<std::uint64_t, term_id> eras_;
  std::vector<partition_id> waiting_for_flush_;
  bool is_flushing_ = false;
  std::int64_t extra_flush_us_ = 0;
  struct meeting {
    std::uint64_t life = 0;  // of the other node
    bool is_noted = false;
  };
  std::map<node_id, meeting> met_;
  std::unique_ptr<routing::acquaintances> known_;
  std::set<node_id> contradicting_;
  raft::replica_states replica_states_;
  std::unique_ptr<raft::leadership_rounds> rounds_;
  std::map<node_id, std::uint64_t> askable_;  // the lives of those that can be asked
  bool is_drain_sent_ = false;                // of the rounds
  disk_pace disk_pace_;
  std::int64_t disk_seen_at_ = 0;
};

class switchboard final : public exchange {
 public:
  // `first`: the cluster whose standby this one is.
  explicit switchboard(world& shared, switchboard* first = nullptr)
      : exchange(shared), coordination(shared.options, first != nullptr ? &first->coordination : nullptr) {}

  std::size_t node_count() const override { return nodes.size(); }
  std::uint64_t life_of(int number) override { return at(number).is_up() ? at(number).life() : 0; }
  node_view view_of(int number) override;
  void complete_welcome(int number, messages::welcome& said) override { at(number).complete_welcome(said); }

  // Of those that belong to it, the newest map that any of them goes by.
  map_pointer newest_map() const;
  // Ends the faults of the network and of all nodes.
  void heal();

  observer watch;
  coordination_history coordination;
  std::vector<std::unique_ptr<node>> nodes;
  std::int64_t logs_rest_until = 0;  // until then partitions stay in the logs that have them

 private:
  void arrive(int to, partition_id partition, kv::partition_request request, timestamp clock, std::int64_t budget_us) override;
  void deliver(int number, event what) override { at(number).deliver(std::move(what)); }
  bool is_connected(int from, int to) override { return exchange::is_connected(from, to) && at(from).has_met(at(to)); }
  node& at(int number) { return *nodes[static_cast<std::size_t>(number)]; }
};

// Returns the first map of a cluster whose founders' names begin with this prefix.
map_pointer form_simulated_cluster(const cluster_options& options, const std::string& prefix);

}  // namespace kahuna::testing
