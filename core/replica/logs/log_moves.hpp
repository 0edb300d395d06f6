// Moves partitions between their own logs and the shared logs of one node. Pure.
//
// Each replica of a log has one, next to its log_driver. The driver finds in the entries that a partition has to move, and this
// class takes it there. Its owner (the partition actor, or the simulation's replica) only delivers the messages, in order. A
// message may be lost if the receiving replica has ended or is not known yet.
//
// Invariants:
//   1. the core of a partition is in one driver or in one message, unless the node has given the partition up.
//   2. a partition that the node has given up is not carried, even if it was on its way at that moment.
//   3. a log has guests only while its own partition is there, whose store says whether they have left. Otherwise they wait at
//   home.
#pragma once

#include <cstdint>
#include <map>
#include <utility>
#include <variant>
#include <vector>

#include "core/replica/logs/log_driver.hpp"
#include "core/replica/logs/move_message.hpp"

namespace kahuna::replica {

struct addressed_message {
  partition_id to;  // the log
  move_message message;
};

// The operations of the partition go to this log from now on.
struct carrier_change {
  partition_id partition;
  partition_id log;
};

// Process driver_outputs as all others, by on_outputs() too.
using move_output = std::variant<addressed_message, carrier_change, driver_outputs>;

class log_moves {
 public:
  // `store` is that of the log's own partition, and `entries` is the durable log. All must outlive this.
  log_moves(partition_id log, log_driver& driver, const kv::partition_store& store, const raft::log_reader& entries)
      : log_(log), driver_(driver), store_(store), entries_(entries) {}

  void take(const move_message& message, instant now);
  // Takes the moving partitions out of the driver's outputs, and notes installed snapshots. To be called with all outputs.
  void on_outputs(driver_outputs& outputs, instant now);
  // The replicas of this node have changed; `is_held` is by partition. Returns the guests that the node has given up.
  std::vector<moving_partition> take_hosted(std::vector<bool> is_held, instant now);
  // Asks for the partitions that the shared log waits for. To be called regularly.
  void tick(instant now);
  // This replica ends: it writes a checkpoint, and the other partitions go back to their own replicas.
  void stop(instant now);
  // The log to which the own partition has gone last.
  partition_id host() const { return host_; }

  // To be processed in order.
  std::vector<move_output> take_ready() { return std::exchange(ready_, {}); }

  // Includes those of the driver.
  void check_invariants() const;

 private:
  void move(moving_partition moving, instant now);
  bool is_held(partition_id partition) const { return partition.value < is_held_.size() && is_held_[partition.value]; }
  bool is_given_up(partition_id partition) const { return !is_held_.empty() && !is_held(partition); }
  void send_guests_home(instant now);
  void go_to_host(instant now);
  void report_epoch(std::uint64_t epoch, partition_id to = shared_log);
  void on_moved(const move_message& message, moving_partition& moving, instant now);
  void on_proof(const epoch_proven& proof, instant now);

  const partition_id log_;
  log_driver& driver_;
  const kv::partition_store& store_;
  const raft::log_reader& entries_;

  std::vector<bool> is_held_;  // empty: not known yet
  partition_id host_ = shared_log;
  std::map<partition_id, std::uint64_t> turned_away_;  // the epochs of guests that wait until the own partition is back
  std::vector<move_output> ready_;
};

}  // namespace kahuna::replica
