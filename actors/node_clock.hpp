// The clock of a node, shared by all its actors: stamps that follow the cluster's time (core/base/clocks/cluster_time.hpp) where they can, and
// causality always.
//
// The one piece of memory that actors of a node share: a stamp is needed for each batch of operations, and a message
// round trip for it would cost more than the operation. Every stamp given out is unique and greater than all that were given out or observed
// before. now(), observe() and observe_remote() take no lock: what they need of the cluster's time is published in slots. Whatever changes
// its course comes a few times a second, and does.
#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <ctime>
#include <functional>
#include <mutex>
#include <optional>

#include "core/base/clocks/cluster_time.hpp"
#include "core/base/clocks/hlc.hpp"
#include "core/base/ids.hpp"
#include "core/base/time.hpp"

namespace kahuna::actors {

class node_clock {
 public:
  // Both are handed in so that tests own time. Unix time in milliseconds, as this machine has it:
  using wall_clock = std::function<std::uint64_t()>;
  // Runs on while the machine is suspended: a lock does not last longer for that.
  using steady_clock = std::function<instant()>;

  // Stamps received from others that are further ahead of the cluster's time than this are refused.
  static constexpr std::uint64_t ahead_ms_max =
      static_cast<std::uint64_t>(std::chrono::duration_cast<std::chrono::milliseconds>(cluster_time::stamps_ahead_max).count());

  node_clock(wall_clock wall, steady_clock steady) : wall_(std::move(wall)), steady_(std::move(steady)) { look_at_wall(); }

  // Before time has begun here, which it has wherever something is led, it stands at the newest stamp that was observed.
  timestamp now() {
    const auto physical_ms = time_ms();
    auto last = last_.load(std::memory_order_relaxed);
    for (;;) {
      hlc clock;
      clock.observe(timestamp{last});
      const auto next = clock.tick(physical_ms);
      if (last_.compare_exchange_weak(last, next.value, std::memory_order_acq_rel)) return next;
    }
  }

  // Stamps that are or will be in the log: those that a partition gave out or applied.
  void observe(timestamp stamp) {
    raise(last_, stamp.value);
    // Nearly always it is within what was found to be within bounds when time was looked at last.
    if (unix_ms(stamp) <= within_ms_.load(std::memory_order_relaxed)) return;
    if (const auto ms = time_ms(); ms != 0 && unix_ms(stamp) <= ms + ahead_ms_max) return raise(within_ms_, ms + ahead_ms_max);
    change([&](cluster_time& time, instant now) { time.reach(microseconds(stamp), now); });
  }

  // Whether a stamp is further ahead of time than any that is given out.
  bool is_in_future(timestamp stamp) const {
    const auto ms = time_ms();
    return ms != 0 && unix_ms(stamp) > ms + ahead_ms_max;
  }

  // A stamp from another process. False: too far ahead, and not taken.
  bool observe_remote(timestamp stamp) {
    const auto ms = time_ms();
    if (ms == 0) {
      // Judged when time begins.
      raise(heard_early_, stamp.value);
      return true;
    }
    if (unix_ms(stamp) > ms + ahead_ms_max) return false;
    raise(last_, stamp.value);
    return true;
  }

  // --- what other nodes say

  void add_member(node_id peer) {
    change([&](cluster_time& time, instant) { time.add_member(peer); });
  }
  void remove_member(node_id peer) {
    change([&](cluster_time& time, instant now) { time.remove_member(peer, now); });
  }

  // What to tell another node of our time: nothing before it has begun here.
  timestamp told_to_nodes() { return has_begun() ? now() : timestamp{}; }
  // The answer to it. False: too far ahead, and not taken.
  bool take_told(node_id peer, timestamp told) {
    const bool had_begun = has_begun();
    if (had_begun && observe_remote(told)) return true;
    if (told != timestamp{}) change([&](cluster_time& time, instant now) { time.hear_time(peer, microseconds(told), now); });
    return !had_begun || observe_remote(told);
  }
  // The highest stamp that a request from here rests on, which may be a client's.
  timestamp observed() { return has_begun() ? now() : std::max(timestamp{last_.load()}, timestamp{heard_early_.load()}); }
  // What to tell a client that has heard of no time yet.
  timestamp told_to_clients() {
    if (has_begun()) return now();
    std::lock_guard guard(mutex_);
    return timestamp_at(milliseconds(time_.at(steady_())));
  }

  // What this machine's own clock shows, for the others to find the middle of all.
  timestamp wall() const { return timestamp_at(wall_()); }
  void hear_wall(node_id peer, timestamp wall, duration round_trip) {
    change([&](cluster_time& time, instant now) { time.hear_wall(peer, microseconds(wall), round_trip, now); });
  }

  // Comes several times a second: this machine's clock may have been changed.
  void look_at_wall() {
    change([&](cluster_time& time, instant now) { time.hear_own_wall(static_cast<std::int64_t>(wall_()) * 1'000, now); });
  }
  struct wall_state {
    std::chrono::milliseconds ahead;  // of the cluster's time
    bool is_outvoted;                 // the clocks of the other nodes say that it is wrong
  };
  wall_state state_of_wall() const {
    std::lock_guard guard(mutex_);
    return {std::chrono::duration_cast<std::chrono::milliseconds>(time_.own_wall_ahead(steady_())), time_.is_own_wall_outvoted()};
  }

  // This node leads something, and is to give stamps: time goes on from here at the latest.
  void begin() {
    if (!has_begun()) change([](cluster_time& time, instant now) { time.begin(now); });
  }
  bool has_begun() const { return published_.load(std::memory_order_acquire) != 0; }

 private:
  static std::int64_t microseconds(timestamp stamp) { return static_cast<std::int64_t>(unix_ms(stamp)) * 1'000; }
  static std::uint64_t milliseconds(std::int64_t us) { return static_cast<std::uint64_t>(std::max<std::int64_t>(0, us) / 1'000); }

  static void raise(std::atomic<std::uint64_t>& highest, std::uint64_t value) {
    auto known = highest.load(std::memory_order_relaxed);
    while (known < value && !highest.compare_exchange_weak(known, value, std::memory_order_acq_rel)) {
    }
  }

  template <class Change>
  void change(Change&& what) {
    std::lock_guard guard(mutex_);
    const bool had_begun = time_.has_begun();
    what(time_, steady_());
    if (!time_.has_begun()) return;
    publish(time_.course());
    if (had_begun) return;
    if (const timestamp early{heard_early_.load()}; unix_ms(early) <= milliseconds(time_.at(steady_())) + ahead_ms_max) raise(last_, early.value);
  }

  // 0: it has not begun.
  std::uint64_t time_ms() const {
    const auto course = read_course();
    return course ? milliseconds(course->at(steady_())) : 0;
  }

  // --- the course, for readers that never wait: each one is written to the next slot, and may be read until that is written again.
  struct slot {
    std::atomic<std::int64_t> from_us{0}, time_us{0}, lowest_us{0}, highest_us{0};
  };

  void publish(const time_course& course) {
    const auto number = published_.load(std::memory_order_relaxed) + 1;
    auto& to = slots_[number % slots_.size()];
    // Released, so that who reads one of these while it reads an older course finds that out below.
    to.from_us.store(course.from_us, std::memory_order_release);
    to.time_us.store(course.time_us, std::memory_order_release);
    to.lowest_us.store(course.lowest_us, std::memory_order_release);
    to.highest_us.store(course.highest_us, std::memory_order_release);
    published_.store(number, std::memory_order_release);
  }

  std::optional<time_course> read_course() const {
    for (;;) {
      const auto number = published_.load(std::memory_order_acquire);
      if (number == 0) return std::nullopt;
      const auto& from = slots_[number % slots_.size()];
      const time_course course{from.from_us.load(std::memory_order_acquire), from.time_us.load(std::memory_order_acquire),
                               from.lowest_us.load(std::memory_order_acquire), from.highest_us.load(std::memory_order_acquire)};
      // The slot is written again by the publication number + size, which begins when the one before is out.
      if (published_.load(std::memory_order_relaxed) < number + slots_.size() - 1) return course;
    }
  }

  const wall_clock wall_;
  const steady_clock steady_;
  std::atomic<std::uint64_t> last_{0};
  std::atomic<std::uint64_t> within_ms_{0};
  std::atomic<std::uint64_t> heard_early_{0};
  std::array<slot, 8> slots_;
  std::atomic<std::uint64_t> published_{0};
  mutable std::mutex mutex_;
  cluster_time time_;
};

// Since this machine was started, its suspensions included.
inline instant system_boot_time() {
  std::timespec since{};
  ::clock_gettime(CLOCK_BOOTTIME, &since);
  return instant(std::chrono::duration_cast<duration>(std::chrono::seconds(since.tv_sec) + std::chrono::nanoseconds(since.tv_nsec)));
}

}  // namespace kahuna::actors
