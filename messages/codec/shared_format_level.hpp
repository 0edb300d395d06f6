// The format level at which a node writes lasting data, and the time of its cluster's formation, shared by all threads.
#pragma once

#include <atomic>
#include <cstdint>

#include "core/base/format_level.hpp"

namespace kahuna {

// The cluster's level as the node knows it: read by each thread that writes to a store, raised once the new level is on disk.
// Never falls.
class shared_format_level {
 public:
  explicit shared_format_level(format_level level = format_level_min, bool is_formed = false)
      : level_(level), is_formed_(is_formed) {}

  // Whether this node has a partition map that its cluster has stored. Only such a map says since when the cluster exists,
  // which tells its positions from those of a former cluster. The node serves no request before that.
  bool is_formed() const { return is_formed_.load(std::memory_order_acquire); }
  // Unix time; 0: unknown.
  std::uint64_t formed_at_ms() const { return formed_at_ms_.load(std::memory_order_acquire); }
  void note_formed(std::uint64_t at_ms) {
    formed_at_ms_.store(at_ms, std::memory_order_release);
    is_formed_.store(true, std::memory_order_release);
  }

  format_level get() const { return level_.load(std::memory_order_acquire); }

  void raise(format_level level) {
    auto known = get();
    while (known < level && !level_.compare_exchange_weak(known, level, std::memory_order_acq_rel)) {
    }
  }

 private:
  std::atomic<format_level> level_;
  std::atomic<bool> is_formed_;
  std::atomic<std::uint64_t> formed_at_ms_{0};
};

// For data that belongs to no cluster.
inline const shared_format_level newest_format_level{format_level_max, true};

}  // namespace kahuna
