// Passes Raft's events, handovers, snapshots and flushes to the cores of all partitions that one replica of a log carries.
//
// A log carries its own partition, or none. A shared log also carries others, its guests (epoch.hpp). Owned by the partition
// actor (or the simulation's replica), which hands it the requests. Has no thread, and uses the disk only through the stores.
// It owns the log's leadership, to which the cores refer (core/kv/partition/log_leadership.hpp).
//
// Invariants:
//   1. an entry of the shared log is applied only when all partitions that have a part in it are here, or are past it.
//   2. the own partition's checkpoint, from which the log is replayed, is written after those of all others.
//   3. a partition is led here only if its epoch belongs to this log, and of the shared log only once the leader's no-op is
//   applied.
//   4. each answer that waits for a confirmation belongs to a core that is here.
//
// To install a snapshot, its pieces are stored beside the state; the last one makes the store switch to them; a new core is
// made; the data is flushed; Raft is told, and moves the log's start. After a crash
//   - before the switch the next start has the old state, and drops the pieces.
//   - before the flush it has the old state, or the new one if the store flushed by itself.
//   - before the log's start moves it finds a log that does not reach the state, and treats it as empty.
// A partition that returns to its own log takes the same steps, from the flush on. After a crash, some partitions of a snapshot
// may be newer than the log; entries that they already have are skipped.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/base/store_pressure.hpp"
#include "core/kv/mvcc/partition_store.hpp"
#include "core/kv/partition/admission_queue.hpp"
#include "core/kv/partition/log_leadership.hpp"
#include "core/kv/partition/partition_core.hpp"
#include "core/kv/partition/whole_transaction_runner.hpp"
#include "core/raft/leadership_rounds.hpp"
#include "core/raft/raft_log.hpp"
#include "core/replica/logs/epoch.hpp"
#include "core/replica/logs/follower_reads.hpp"
#include "core/replica/logs/handover_copy.hpp"
#include "core/replica/logs/handover_keys.hpp"
#include "core/replica/logs/snapshot_pieces.hpp"
#include "core/replica/logs/transaction_wait.hpp"
#include "core/replica/outputs.hpp"
#include "core/routing/disk_room.hpp"

namespace kahuna::replica {

struct carried_partition {
  partition_id partition;
  // Makes a core over the present contents of the store.
  std::function<std::unique_ptr<kv::partition_core>()> make_core;
  kv::partition_store* store = nullptr;  // outlives the core
  // Makes the store continue after this place, as if a snapshot had brought it there.
  std::function<void(const raft::log_start&)> continue_after;
};

// A partition on its way to another log of this node.
struct moving_partition {
  carried_partition what;
  std::unique_ptr<kv::partition_core> core;
  // The place where its own log begins anew; nullopt: that log stays as it is.
  std::optional<raft::log_start> start;
  handover_keys kept{};
  raft::campaign_turn turn{};  // in a log that begins anew: the node that has led the partition is the first
};

struct driver_settings {
  partition_id log;  // the number of its own partition
  std::function<std::string(const kv::write_batch&)> encode;
  // Permits sending one more snapshot, while the permit exists; nullptr: not now.
  std::function<std::shared_ptr<void>()> take_permit;
  std::function<std::size_t(std::uint64_t number)> piece_bytes_max;  // for this piece
  // How long changes that can wait do so while transactions are open.
  duration timeout_with_transactions{};
  // Measures the work of a turn, which `budget` bounds.
  std::function<instant()> clock = [] { return instant{}; };
  std::shared_ptr<kv::time_budget> budget = std::make_shared<kv::time_budget>();
  // Entries are applied so many bytes at a time, and a larger one in slices. The rest is left for finish_turn().
  std::size_t applied_bytes_max = SIZE_MAX;
  // Bulk requests slow down while the store lags, and no entry is applied while it is full.
  std::function<store_pressure()> pressure = [] { return store_pressure::none; };
  node_id self{};
  // Returns the present state of this log's Raft replica, which may be newer than the events that the driver has received.
  std::function<raft::replica_state()> raft_state = [] { return raft::replica_state{}; };
};

// Process immediately, in field order.
struct driver_outputs {
  partition_outputs raft;
  std::vector<kv::partition_reply> replies;
  std::vector<std::pair<partition_id, kv::manager_news>> managers;
  std::vector<raft::raft_input> inputs;  // for the Raft core, after `raft`
  // Installed snapshots. Flush the data once for each that has this log's own partition, then call take_flushed().
  std::vector<std::pair<partition_id, log_index>> installed;
  std::optional<log_index> returned_at;            // this one of them is no snapshot: the partition is back in its own log
  std::vector<moving_partition> moving;            // for log_moves
  std::vector<routing::partition_leader> leaders;  // as this log's replica knows them now
  kv::transaction_counts transactions;             // that were run in one turn, for metrics
  std::vector<kv::remote_request> questions;       // for leaders; the answers go to on_read_indexes()
  std::vector<std::pair<partition_id, fetch_order>> fetches;  // for reading threads; their ends go to on_fetched()

  bool is_empty() const {
    return raft.is_empty() && replies.empty() && managers.empty() && inputs.empty() && installed.empty() && moving.empty() &&
           leaders.empty() && questions.empty() && fetches.empty();
  }
};

struct log_place {
  partition_id log;         // of this node, that the partition belongs to
  std::uint64_t epoch = 0;  // the last known one: the partition's entries of earlier epochs are applied
};

// Finds where a partition with this applied index belongs. `of_host`: the store of the host that the partition has joined last,
// if that is here. Error: it can't tell whether the partition has left that log.
result<log_place> find_log(partition_id partition, log_index applied, const kv::partition_store* of_host,
                           partition_id host = shared_log);

class log_driver {
 public:
  explicit log_driver(driver_settings settings);

  // --- the partitions here
  driver_outputs carry(moving_partition arrived, instant now);
  // For a replica that is dropped or moved. Later entries of the partition wait for it.
  std::optional<moving_partition> release(partition_id partition);
  // For the shared log: a partition that it does not carry has reached this epoch, so its entries of earlier epochs are
  // skipped.
  void note_elsewhere(partition_id partition, std::uint64_t epoch, instant now);
  // The last known epoch of the own partition, wherever it is.
  std::uint64_t own_epoch() const;
  // Replaced when a snapshot is installed; nullptr: it is not here.
  kv::partition_core* find(partition_id partition);
  const kv::partition_core* find(partition_id partition) const;
  std::vector<partition_id> partitions() const;
  // The role that clients are told.
  raft::role_change role_of(partition_id partition) const;
  // Whether this replica leads the log, and serves its own partition there.
  bool leads_at_home() const;
  // Likewise, and the log carries no other partition.
  bool is_alone_at_home() const { return carried_.size() == 1 && leads_at_home(); }

  // Evaluates the requests now, or when their turn comes (core/kv/partition/admission_queue.hpp). Requires that the partition
  // is here.
  void admit(partition_id partition, std::vector<kv::partition_request> requests,
             const std::shared_ptr<const memory_claim>& held, timestamp stamp, instant now);
  // Drops waiting requests whose clients have gone.
  void forget(partition_id partition, std::vector<std::uint64_t> origins, instant now);

  // Returns the outputs of a handover; all others may wait for take_ready().
  std::optional<driver_outputs> take(raft_events events, instant now);
  driver_outputs take(snapshot_work work, instant now);
  // Confirms reads that were evaluated before the node was found to lead.
  void on_confirmed(const raft::leadership_rounds::reads_of& reads);
  void on_read_indexes(const std::vector<kv::partition_reply>& answers, instant now);
  // Admits again the requests that have waited for this order, or hands Raft the piece of a snapshot that it has read.
  void on_fetched(partition_id partition, std::uint64_t number, timestamp stamp, instant now);
  driver_outputs take_ready();

  // Ends a turn, in place of take_ready(). It goes on with entries and requests that have waited. It commits these
  // transactions, and runs those that have come in one request (core/kv/partition/whole_transaction_runner.hpp). All parts of a
  // transaction are in one entry, or none is. Transactions share entries.
  driver_outputs finish_turn(std::vector<kv::joint_commit> transactions, timestamp stamp, instant now);
  // After what time another turn is needed for the work that this one has left; nullopt: none is.
  std::optional<duration> next_turn() const { return whole_.empty() ? next_turn_ : duration{}; }

  // --- moving. Each does nothing unless this replica leads and no other change is under way.
  // The own partition goes to the shared log, once it has no open transactions; not if that would end its ephemeral keys.
  driver_outputs begin_to_leave(const leave_order& order, instant now);
  // A partition of the shared log returns to its own, whose voters are then `members`. While it has open transactions, the call
  // has to be repeated.
  driver_outputs begin_to_return(partition_id partition, const raft::configuration& members, timestamp stamp, instant now);
  // Returns whether the log may get these voters, with these guests. A guest gets an empty entry if it has none in this log
  // yet, and the call has to be repeated. The entry proves to every voter that the guest has come, when its own log no longer
  // can. Until all guests are here, a new voter gets no snapshot.
  bool prepare_to_change_voters(const std::vector<node_id>& voters, const std::vector<partition_id>& guests);
  // Partitions that the shared log waits for, and the epoch in which it has entries of them.
  std::vector<std::pair<partition_id, std::uint64_t>> awaited() const;
  // The shared log has entries of the own partition in this epoch. So the partition has left its own log, and `log`, the
  // durable one of a voter of that time, has everything before: no leader has to confirm that. False: this replica was made
  // later. It gets the state by its own log, and the shared log need not wait for it in this epoch. If `log` has entries of a
  // guest that is not here, the call has to be repeated.
  bool leave_as_proven(std::uint64_t epoch, const raft::log_reader& log, instant now, partition_id host = shared_log);

  void on_room(const routing::partition_room& room, bool takes_snapshots, instant now);

  // Makes the stores write how far they have applied; does nothing once a partition is damaged.
  void checkpoint();
  // Likewise. Flush, then call take_flushed().
  void prepare_to_flush();
  // The oldest requested flush is done.
  driver_outputs take_flushed();

  // Stores waiting snapshot pieces. To be called regularly.
  driver_outputs go_on_storing(instant now);

  const raft::role_change& role() const { return role_; }  // of the log, as last received
  bool leads_in(term_id term) const { return leadership_.leads_in(term); }
  // Whether a snapshot has replaced the state, but is not flushed yet.
  bool is_installing() const;
  std::optional<error> fault() const;
  // The highest stamp given out or applied by any partition here.
  timestamp last_stamp() const;

  // Includes those of the cores. Invariant 2 is an order of writes, which the simulation checks by crashes.
  void check_invariants() const;

 private:
  struct carried {
    carried_partition settings;
    std::unique_ptr<kv::partition_core> core;
    log_index proposed{};     // the last index given to a part of this term; 0: none
    bool is_leaving = false;  // it proposes nothing more here
    term_id shared_term{};    // as of leave_order, while it is leaving
    handover_keys kept{};
    bool lacks_entries = false;          // a snapshot came without its last entries; a later entry moves it to its own log
    std::vector<raft::log_entry> added;  // to be applied in one step
    transaction_wait return_wait{};
    follower_reads reads{};
  };
  class admitting;
  enum class readiness : std::uint8_t { ready, past, absent };

  bool is_shared() const { return settings_.log == shared_log || carried_.size() > 1; }
  carried* own();
  bool belongs_here(const carried& c) const;
  std::optional<log_place> place_of(carried& c);
  raft::role_change told_role(const carried& c) const;
  void tell_role(carried& c, instant now);
  void on_role_change(const raft::role_change& role, instant now);
  void serve_others(instant now);
  void release_answers(std::uint64_t read_id, bool is_safe);

  // --- log_driver_handovers.cpp
  void pause(carried& c, bool is_paused, instant now);
  void pause_all(bool is_paused, instant now);
  driver_outputs hand_over(const raft::handover& change, instant now);
  void end_handover(instant now);
  bool may_copy_keys(instant now) const;
  void go_on_handing_over(instant now);
  std::optional<std::vector<std::string>> copy_keys() const;
  void on_copy(const raft::log_entry& entry, instant now);
  void keep_copied(const raft::log_entry& entry, std::string_view batch);
  void drop_copied();
  void pass_on_handover_keys(carried& c, const raft::role_change& role);
  void maintain_handover_keys(instant now);

  void apply_committed(instant now);
  bool store_ahead(const raft::log_entry& entry, instant now);
  bool apply(raft::log_entry& entry, instant now);
  bool apply_joint(const raft::log_entry& entry, instant now);
  static log_index last_added(const carried& c);
  void step_added(instant now);
  readiness readiness_for(partition_id partition, log_index index) const;
  void leave(partition_id partition, const raft::configuration& members, bool has_keys, term_id next_term, instant now);
  // Moves what the cores owe into `pending_`. The partitions in `as_one` have one batch each, and these get the same entry.
  void gather(const std::set<partition_id>& as_one = {});
  void go_on_leaving(instant now);
  bool holds_transactions() const;
  void note_gaps();
  void collect(partition_id partition, kv::partition_ready& ready);
  static log_index next_index(carried& c);

  // --- log_driver_reads.cpp
  // Returns true if the request is a read that waits here now, or a follower's question that is being answered.
  bool take_for_follower(partition_id partition, kv::partition_request& request, timestamp stamp, instant now);
  void serve_due_reads(instant now);
  void ask_for_read_points(instant now);
  void refuse_reads(const std::vector<kv::partition_request>& reads);

  // --- log_driver_turns.cpp
  void evaluate_in_turn(partition_id partition, std::span<kv::partition_request> requests,
                        const std::shared_ptr<const memory_claim>& held, timestamp stamp, instant now);
  void run_transactions(std::vector<kv::joint_commit> commits, timestamp stamp, instant now);

  // --- log_driver_snapshots.cpp
  void open_for(const raft::snapshot_order& order, driver_outputs& outputs);
  void read_for(const raft::snapshot_order& order, driver_outputs& outputs);
  void on_piece(outgoing_snapshots::fetched_piece fetched);
  void store_pieces(driver_outputs& outputs, instant now);
  bool store_of_guest(std::string_view bytes, driver_outputs& outputs, instant now);
  void install_own(const raft::snapshot_piece& last, driver_outputs& outputs, instant now);
  bool install(carried& c, const raft::log_start& start, driver_outputs& outputs, instant now);
  void send_astray_home();
  std::optional<raft::raft_input> flushable();

  const driver_settings settings_;
  kv::log_leadership leadership_;  // the cores of `carried_` refer to it
  std::map<partition_id, carried> carried_;
  std::map<partition_id, std::uint64_t> elsewhere_;  // the epochs of those that are not here
  const raft::role_change& role_ = leadership_.role();
  bool is_handing_over_ = false;
  handover_copy copy_;
  std::optional<log_index> copied_up_to_;  // partitions may keep the keys of another node's copy, which has come so far
  std::optional<leave_order> leaves_later_;
  transaction_wait leave_wait_;
  transaction_wait handover_wait_;
  bool serves_others_ = false;    // the leader's no-op is applied
  bool has_all_guests_ = false;   // as prepare_to_change_voters() has found in this leadership
  routing::partition_room room_;  // the last received

  std::deque<raft::log_entry> committed_;  // not applied yet
  bool is_applying_ = false;               // they wait only for the next turn, or for the store
  bool is_stopped_by_damage_ = false;      // they stay so, also if the damaged partition is released
  std::optional<log_index> left_at_;       // the last entry by which the own partition has gone to the shared log
  shared_bytes unproven_;                  // the entry at which leave_as_proven() waits for a guest
  driver_outputs pending_;
  kv::admission_queue admission_{settings_.budget};
  std::optional<duration> next_turn_;
  std::deque<kv::partition_request> whole_;  // for the end of the turn
  std::uint64_t last_question_ = 0;

  outgoing_snapshots outgoing_;
  incoming_snapshot incoming_;
  std::deque<std::optional<raft::raft_input>> flushing_;  // the inputs that requested flushes make true, in order
};

}  // namespace kahuna::replica
