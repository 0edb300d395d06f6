// What a replica of a partition has counted since its start, and what it holds now.
#pragma once

#include <cstddef>
#include <cstdint>

#include "core/api/mode_operation.hpp"

namespace kahuna::kv {

struct partition_figures {
  std::uint64_t cache_hits = 0;
  std::uint64_t cache_misses = 0;
  std::uint64_t versions_collected = 0;
  std::uint64_t follower_reads = 0;
  std::uint64_t ephemeral_evictions = 0;
  std::size_t ephemeral_keys = 0;
  std::size_t ephemeral_bytes = 0;
  std::size_t cache_bytes = 0;
  std::size_t pending_requests = 0;
  std::size_t window_clients = 0;
  std::size_t promises = 0;          // of transactions that are prepared here and not decided
  std::uint64_t promise_age_ms = 0;  // of the oldest of them; known to the leader
  partition_id promise_anchor{};
  std::size_t lock_holders = 0;                       // transactions that hold locks or have promised
  std::size_t lock_waiters = 0;                       // transactions and single writes that wait for one of them
  bool takes_data = true;                             // the disks have room for more
  std::optional<std::uint8_t> index_built_percent{};  // while the index is being built
  std::size_t waiting_watches = 0;
  std::uint64_t changes_told = 0;
  std::size_t sessions = 0;
  std::uint64_t sessions_lost = 0;  // that ended by silence
  std::size_t waiting_claims = 0;
  // Unix time: keys without a rule of history can't be read as of earlier moments any more; 0: they can.
  std::uint64_t collected_below_ms = 0;
  partition_mode mode = partition_mode::open;
  backup_times backups{};
  replica_digest digest{};
  verification_result verified{};
  standby_state standby{};
  std::uint64_t standby_lag_ms = 0;  // known to the leader of partition 0
  std::int64_t etcd_revision = 0;    // 0: etcd's key space is in another partition, or was never written
  std::size_t etcd_leases = 0;
};

}  // namespace kahuna::kv
