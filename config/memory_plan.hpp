// Divides a node's memory among its parts (docs/operate/memory.md).
#pragma once

#include <cstddef>
#include <optional>
#include <string>

#include "config/node_options.hpp"
#include "core/base/errc.hpp"

namespace kahuna::config {

// In bytes. The defaults apply to a node without a budget.
struct memory_plan {
  std::size_t total = 0;  // 0: there is no budget
  std::size_t block_cache = 128 << 20;
  std::size_t version_cache = 64 << 20;
  std::size_t log_cache = 16 << 20;
  std::size_t memtable = 32 << 20;  // one of them
  std::size_t ephemeral_keys = 256 << 20;
  std::size_t unshared_ephemeral_keys = 0;  // the part of that which --ephemeral-shares leaves
  std::size_t partitions = 1024 << 20;      // large requests and answers that wait for a quorum
  std::size_t transactions = 1024 << 20;    // what open ones have read and written
  // At the port for nodes and C++ clients:
  std::size_t native_requests = 512 << 20;  // large ones under way
  std::size_t native_unfinished = 0;        // half received; 0: 64 of the largest frames
  std::size_t native_answers = 256 << 20;   // unread
  std::size_t http = 1024 << 20;            // requests and answers at the http port
  // A number of reads from disk at a time. Solid-state disks reach their highest rate with about so many.
  std::size_t reading_threads = 64;
  // Not empty: the container's limit is less than the node needs or than --memory, as a sentence.
  std::string warning{};
};

// `container_limit`: of the node's control group. Error: invalid_argument, if --memory is too little for the other options,
// or if --ephemeral-shares leaves nothing.
result<memory_plan> plan_memory(const node_options& options, std::optional<std::size_t> container_limit);

}  // namespace kahuna::config
