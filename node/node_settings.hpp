// Settings that follow from a node's options and machine: threads, memory and intervals.
#pragma once

#include <cstddef>
#include <cstdint>

#include "client/internal/machine.hpp"
#include "config/node_options.hpp"
#include "core/raft/raft_core.hpp"
#include "core/routing/disk_room.hpp"
#include "node/monitoring/disk_latency_monitor.hpp"

namespace kahuna::node {

// Half of the cores: the others serve the threads of the network and the log. One thread too many costs a fifth of the
// throughput by switching. With few cores, the network's own thread does the work better. A log runs on one thread at a
// time, so more threads than partitions would only be woken in vain.
std::uint32_t partition_threads_of(const config::node_options& options, std::uint32_t cores);
// The same rule for the connection threads, and for those of the http port, which has at least one. All their requests pass the
// gateway, which cannot keep more than eight of them busy.
std::uint32_t connection_threads_of(const config::node_options& options, std::uint32_t cores);

// Declaring a disk slow may cost an election, so this is not too strict.
disk_pace_options disk_pace_of(const config::node_options& options);

// A partition's share, but at least a useful minimum.
std::size_t share_of(std::size_t bytes, std::uint32_t partitions);

// Limits of kept entries are for each partition that the log carries. The shared log has the memory of all logs.
raft::raft_options raft_options_of(const config::node_options& options, partition_id log, std::uint32_t partitions,
                                   const routing::disk_budget& budget, std::size_t cache_bytes);

using client::random_number;

}  // namespace kahuna::node
