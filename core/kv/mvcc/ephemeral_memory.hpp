// The memory for the ephemeral keys of a node, divided into shares (docs/internals/partitions.md#eviction).
//
// The stores of all partitions hold copies of it, on any threads, and the copies have the same counters. What a store decides
// by these may be a moment old.
#pragma once

#include <atomic>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "core/base/memory_budget.hpp"

namespace kahuna::kv {

// The parts of a budget's use that are neither live keys nor read by a list.
struct dead_bytes {
  std::atomic<std::size_t> values{0};   // of versions that were replaced or deleted, or have expired
  std::atomic<std::size_t> records{0};  // of absent keys, without those values
};

// A key counts toward the share with the longest prefix that it has.
struct ephemeral_share {
  std::string prefix;
  std::shared_ptr<memory_budget> budget;
  std::shared_ptr<dead_bytes> dead = std::make_shared<dead_bytes>();
};

struct ephemeral_memory {
  // `rest` is for the keys that have no share of their own.
  template <std::derived_from<memory_budget> Budget>
  ephemeral_memory(std::shared_ptr<Budget> rest) : shares{ephemeral_share{"", std::move(rest)}} {}

  std::size_t used() const {
    std::size_t bytes = 0;
    for (const auto& share : shares) bytes += share.budget->used();
    return bytes;
  }

  std::vector<ephemeral_share> shares;
  std::shared_ptr<std::atomic<std::uint64_t>> evictions = std::make_shared<std::atomic<std::uint64_t>>(0);
};

}  // namespace kahuna::kv
