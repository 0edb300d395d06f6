// Shows which threads are in a disk call: threads mark the begin and end of calls, and a watcher looks regularly
// (core/base/disk_pace.hpp). So no call reads a clock, and neither side waits.
//
// Thread safe. With more threads than places some share one, and are watched less closely.
#pragma once

#include <array>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>

#include "core/base/disk_pace.hpp"
#include "core/base/time.hpp"

namespace kahuna::persistence {

class disk_calls {
 public:
  // A brief call writes, syncs or reads a few pages.
  enum class kind : std::uint8_t { brief = 0, thorough = disk_place::is_thorough, buffered = disk_place::is_buffered };

  // Exists during a call. Nested calls belong to the outer one.
  class call {
   public:
    call(disk_calls* calls, kind what) {
      if (calls == nullptr) return;
      auto& place = calls->places_[own_place()].state;
      const auto before = place.load(std::memory_order_relaxed);
      if ((before & disk_place::is_under_way) != 0) return;
      place_ = &place;
      place.store(next_call(before, what), std::memory_order_relaxed);
    }
    ~call() {
      if (place_ == nullptr) return;
      place_->store(place_->load(std::memory_order_relaxed) & ~disk_place::is_under_way, std::memory_order_relaxed);
    }
    call(const call&) = delete;
    call& operator=(const call&) = delete;

   private:
    std::atomic<std::uint64_t>* place_ = nullptr;
  };

  // While the store is full, its writers pause outside any call. That time counts as one buffered call.
  void note_full(bool is_full) {
    auto& place = places_.back().state;
    const auto before = place.load(std::memory_order_relaxed);
    if (is_full == ((before & disk_place::is_under_way) != 0)) return;
    place.store(is_full ? next_call(before, kind::buffered) : before & ~disk_place::is_under_way, std::memory_order_relaxed);
  }

  disk_places look() const {
    disk_places seen;
    for (std::size_t i = 0; i < seen.size(); ++i) seen[i] = places_[i].state.load(std::memory_order_relaxed);
    return seen;
  }

  void synced(duration took) {
    sync_us_.fetch_add(static_cast<std::uint64_t>(took.count()), std::memory_order_relaxed);
    syncs_.fetch_add(1, std::memory_order_relaxed);
  }
  sync_totals syncs() const {
    return {syncs_.load(std::memory_order_relaxed),
            duration(static_cast<duration::rep>(sync_us_.load(std::memory_order_relaxed)))};
  }

  // The calling thread only fetches. Such threads may be many, so they all share one place.
  static void share_place_of_fetches() { place_of_thread() = fetching_place; }

 private:
  static constexpr std::size_t fetching_place = std::tuple_size_v<disk_places> - 2;
  static constexpr std::size_t no_place = SIZE_MAX;

  // On separate cache lines, since they are written constantly.
  struct alignas(64) place {
    std::atomic<std::uint64_t> state{0};
  };

  static std::uint64_t next_call(std::uint64_t before, kind what) {
    return (before - before % disk_place::next_call + disk_place::next_call) | disk_place::is_under_way |
           static_cast<std::uint64_t>(what);
  }

  static std::size_t& place_of_thread() {
    thread_local std::size_t mine = no_place;
    return mine;
  }

  // The last place is for note_full().
  static std::size_t own_place() {
    static std::atomic<std::size_t> threads{0};
    auto& mine = place_of_thread();
    if (mine == no_place) mine = threads.fetch_add(1, std::memory_order_relaxed) % fetching_place;
    return mine;
  }

  std::array<place, std::tuple_size_v<disk_places>> places_;
  std::atomic<std::uint64_t> sync_us_{0};
  std::atomic<std::uint64_t> syncs_{0};
};

}  // namespace kahuna::persistence
