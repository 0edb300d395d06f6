// Bytes of memory that several owners share: the ephemeral keys of all partitions of a node.
//
// Each partition counts what it holds. One that finds the total over the bound evicts its own keys while it holds more than
// its fair share; those that hold more without asking find that out at their next sweep. So one partition may use all where
// the others are empty, and none is starved.
#pragma once

#include <cstddef>

namespace kahuna {

class memory_budget {
 public:
  virtual ~memory_budget() = default;

  virtual void take(std::size_t bytes) = 0;
  virtual void give_back(std::size_t bytes) = 0;
  virtual std::size_t used() const = 0;
  // The part of used() that small claims hold (memory_claim.hpp). One of them has changed its size.
  virtual std::size_t small_bytes() const = 0;
  virtual void note_small(std::size_t before, std::size_t after) = 0;

  // Whether an owner who holds so many bytes has to give some up.
  bool is_over(std::size_t own_bytes) const { return used() > bytes_max_ && own_bytes > share_; }
  std::size_t bytes_max() const { return bytes_max_; }

 protected:
  // `owners` (at least 1) share `bytes_max`.
  memory_budget(std::size_t bytes_max, std::size_t owners) : bytes_max_(bytes_max), share_(bytes_max / owners) {}

 private:
  const std::size_t bytes_max_;
  const std::size_t share_;
};

// For owners on one thread. (Those on several share actors/shared_memory_budget.hpp.)
class local_memory_budget final : public memory_budget {
 public:
  local_memory_budget(std::size_t bytes_max, std::size_t owners) : memory_budget(bytes_max, owners) {}

  void take(std::size_t bytes) override { used_ += bytes; }
  void give_back(std::size_t bytes) override { used_ -= bytes; }
  std::size_t used() const override { return used_; }
  std::size_t small_bytes() const override { return small_bytes_; }
  void note_small(std::size_t before, std::size_t after) override { small_bytes_ += after - before; }

 private:
  std::size_t used_ = 0;
  std::size_t small_bytes_ = 0;
};

}  // namespace kahuna
