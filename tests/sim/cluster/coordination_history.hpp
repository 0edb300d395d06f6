// Records a simulated cluster's watches, sessions and locks for the checkers: partitions' entries, requests to leaders, and
// answers to clients.
//
// Keys of its clients:
//   s…  attached to a session, or overwritten since
//   f…  the token of the last holder of the lock whose name follows
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>

#include "core/api/operation.hpp"
#include "core/kv/mvcc/write_batch.hpp"
#include "core/kv/txn/partition_request.hpp"
#include "core/raft/raft_types.hpp"
#include "tests/checkers/backup_checker.hpp"
#include "tests/checkers/copy_checker.hpp"
#include "tests/checkers/history_checker.hpp"
#include "tests/checkers/lock_checker.hpp"
#include "tests/checkers/session_checker.hpp"
#include "tests/checkers/watch_checker.hpp"
#include "tests/sim/cluster/options.hpp"

namespace kahuna::testing {

class coordination_history {
 public:
  // `first`: the history of the cluster whose standby this one is. The two share one checker of locks.
  coordination_history(const cluster_options& options, coordination_history* first);

  // How many may hold a counted lock.
  static constexpr std::uint32_t places = 2;
  static constexpr int locks = 3;
  // Longest lock delay that holders ask for.
  static constexpr int delay_ms_max = 1'500;
  static std::string lock_name(int number) { return "l" + std::to_string(number); }
  static std::string fenced_key(const std::string& lock) { return "f" + lock; }

  // --- by replicas; ignored in runs without watches, sessions and locks
  void take_proposed(partition_id partition, const raft::log_entry& entry, node_id by, std::int64_t now);
  void take_committed(partition_id partition, const raft::log_entry& entry, std::int64_t now);
  // `stamp`: by the leader's clock. `is_serving`: false for a leader that was just elected, or hands over.
  void take_asked(partition_id partition, term_id leading, bool is_serving, const kv::partition_request& request,
                  timestamp stamp, std::int64_t now);
  void take_answered(partition_id partition, std::uint64_t origin, const kv::operation_response& response, std::int64_t now);
  void take_pause(node_id node, std::int64_t from, std::int64_t until);

  // Returns the highest stamp of an acknowledged single write.
  timestamp acknowledged(partition_id partition) const;

  // Returns how many partitions admit every client, by their committed entries.
  std::size_t open_partitions() const { return partitions_ - closed_.size(); }

  history_checker removals;
  watch_checker watches;
  session_checker sessions;
  lock_checker& claims;
  copy_checker copies;
  backup_checker backups;

  // Returns the first error, or "". Only for the end: open requests count as never answered.
  std::string check(const copy_checker::left_keys& kept);

 private:
  struct proposal {
    node_id by;
    std::int64_t at = 0;
  };
  struct waiting_claim {
    lock_checker::leadership at;
    std::string lock;
    lock_claim claim;
    timestamp asked_at;
    std::uint64_t arrival = 0;
    bool is_asked_again = false;  // if the lock is busy

    std::tuple<lock_checker::leadership, std::string, lock_claim> name() const { return {at, lock, claim}; }
  };
  // A claim's place after a busy answer, kept if the claim is repeated by `until`.
  struct kept_place {
    timestamp asked_at;
    std::uint64_t arrival = 0;
    std::int64_t until = 0;
  };

  partition_id in_both(partition_id partition) const { return partition_id{first_number_ + partition.value}; }
  void on_mode(partition_id partition, const kv::version& written);
  void take_batch(partition_id partition, const kv::write_batch& batch, const proposal& proposed, std::int64_t now);
  void take_lock(partition_id partition, const kv::mutation& written, std::int64_t now);
  void take_let_go(const kv::operation& op);
  bool take_ephemeral_answer(partition_id partition, std::uint64_t origin, const kv::operation_response& response,
                             std::int64_t now);

  lock_checker own_claims_;  // unused in a standby
  const bool is_asked_for_;
  const bool has_backups_;
  const bool has_standby_;
  const std::uint32_t partitions_;
  const std::uint32_t first_number_;  // by which the checker of locks knows partition 0 of this cluster
  std::set<partition_id> closed_;     // those that admit only one client
  std::map<std::tuple<partition_id, log_index, term_id>, proposal> proposals_;
  std::map<partition_id, log_index> taken_upto_;
  std::map<partition_id, timestamp> acknowledged_;
  std::map<std::uint64_t, waiting_claim> asked_;  // by origin
  std::map<std::tuple<lock_checker::leadership, std::string, lock_claim>, kept_place> places_;
  struct asked_ephemeral {
    copy_checker::leadership of;
    kv::operation op;
    timestamp issued_at;
    timestamp stamp;
  };
  std::map<std::uint64_t, partition_id> asked_of_;            // by origin
  std::map<std::uint64_t, asked_ephemeral> asked_ephemeral_;  // writes, likewise
};

}  // namespace kahuna::testing
