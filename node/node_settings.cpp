#include "node/node_settings.hpp"

#include <algorithm>

#include "core/replica/logs/epoch.hpp"
#include "messages/connection/open_files.hpp"

namespace kahuna::node {

namespace {

std::uint32_t threads_for(std::uint32_t cores) { return cores < 4 ? 0 : cores / 2; }

}  // namespace

std::uint32_t partition_threads_of(const config::node_options& options, std::uint32_t cores) {
  return options.partition_threads.value_or(std::min(threads_for(cores), options.partitions));
}

std::uint32_t connection_threads_of(const config::node_options& options, std::uint32_t cores) {
  // A thread of each kind takes 11 open files, of the eighth that a node has for its own use.
  const auto affordable = static_cast<std::uint32_t>(messages::open_files_max() / 128);
  return std::min({options.partition_threads.value_or(threads_for(cores)), affordable, 8u});
}

disk_pace_options disk_pace_of(const config::node_options& options) {
  disk_pace_options pace;
  pace.brief_max = std::max<duration>(pace.brief_max, std::chrono::milliseconds(3 * options.election_timeout_ms));
  return pace;
}

std::size_t share_of(std::size_t bytes, std::uint32_t partitions) {
  return std::max<std::size_t>(bytes / partitions, 64 << 10);
}

raft::raft_options raft_options_of(const config::node_options& options, partition_id log, std::uint32_t partitions,
                                   const routing::disk_budget& budget, std::size_t cache_bytes) {
  const auto logs = options.shares_log && log == replica::shared_log ? 1 : partitions;
  raft::raft_options raft;
  raft.cached_log_bytes_max = share_of(cache_bytes, logs);
  raft.log_bytes_kept = share_of(budget.log_bytes_kept, partitions);
  raft.log_bytes_max = share_of(budget.log_bytes_max, partitions);
  raft.heartbeat_interval = std::chrono::milliseconds(options.heartbeat_interval_ms);
  raft.election_timeout = std::chrono::milliseconds(options.election_timeout_ms);
  // Tolerates monotonic clocks whose speeds differ by a factor of up to 1.25. chrony changes the speed by at most a twelfth:
  // 13/12 to 11/12 is 1.18.
  raft.lease_drift_bound = raft.election_timeout / 5;
  // A link has about 1.5 MB on its way before a heartbeat, which takes this long at 50 kB/s.
  raft.silence_max = std::chrono::seconds(30);
  raft.reconnection_max = std::chrono::seconds(5);
  raft.held_up_min = raft.election_timeout / 2;
  raft.reads = options.read_mode == config::read_mode::lease ? raft::read_mode::lease : raft::read_mode::read_index;
  return raft;
}

}  // namespace kahuna::node
