// The memory for the ephemeral keys of a node, divided into shares (docs/internals/partitions.md#eviction).
//
// The stores of all partitions hold copies of it, on any threads, and the copies have the same counters. What a store decides
// by these may be a moment old.
#pragma once

#include <concepts>
#include <cstddef>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "core/base/memory_budget.hpp"

namespace kahuna::kv {

// A number that the stores of all partitions change.
class shared_count {
 public:
  virtual ~shared_count() = default;
  // Wraps around, so that a difference may be negative.
  virtual void add(std::size_t more) = 0;
  virtual std::size_t value() const = 0;
};

// Stores on several threads need an atomic `Number`.
template <class Number = std::size_t>
std::shared_ptr<shared_count> make_shared_count() {
  class count final : public shared_count {
   public:
    void add(std::size_t more) override { number_ += more; }
    std::size_t value() const override { return number_; }

   private:
    Number number_{0};
  };
  return std::make_shared<count>();
}

// A key counts toward the share with the longest prefix that it has.
struct ephemeral_share {
  std::string prefix;
  std::shared_ptr<memory_budget> budget;
  // The parts of the budget's use that are neither live keys nor read by a list.
  std::shared_ptr<shared_count> dead_values =
      make_shared_count();  // of versions that were replaced or deleted, or have expired
  std::shared_ptr<shared_count> dead_records = make_shared_count();  // of absent keys, without those values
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
  std::shared_ptr<shared_count> evictions = make_shared_count();
};

}  // namespace kahuna::kv
