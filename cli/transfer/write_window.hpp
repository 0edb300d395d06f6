// Limits how many writes of a bulk change are open at a time, and schedules their retries. It is pure: answers and the time are
// passed in.
//
// A write is open from add() until close() or fail(). Meanwhile it is either under way or waiting for a retry.
#pragma once

#include <chrono>
#include <cstddef>
#include <deque>
#include <optional>
#include <utility>

#include "core/base/errc.hpp"

namespace kahuna::cli {

inline constexpr std::chrono::milliseconds write_retry_pause{250};
inline constexpr std::chrono::milliseconds write_retry_timeout{60'000};  // counted from the first attempt

// Whether a retry may succeed; setting the same value twice is harmless. All other errors end a bulk change.
constexpr bool may_pass(errc code) { return is_retryable(code) || code == errc::aborted || code == errc::view_lost; }

template <class Write>
class write_window {
 public:
  using time_point = std::chrono::steady_clock::time_point;

  write_window(std::size_t writes_max, std::size_t bytes_max) : writes_max_(writes_max), bytes_max_(bytes_max) {}

  // An empty window has room for a write of any size.
  bool has_room_for(std::size_t bytes) const { return open_ == 0 || (open_ < writes_max_ && bytes_ + bytes <= bytes_max_); }

  // Notes a write that is sent for the first time.
  void add(std::size_t bytes) {
    ++open_;
    bytes_ += bytes;
  }

  // Notes a write that is done.
  void close(std::size_t bytes) {
    --open_;
    bytes_ -= bytes;
  }

  // Notes a write that has failed permanently, and stops.
  void fail(std::size_t bytes) {
    close(bytes);
    stop();
  }

  static bool may_retry(const error& why, time_point began, time_point now) {
    return may_pass(why.code) && now - began < write_retry_timeout;
  }
  void retry(Write refused, time_point now) { waiting_.emplace_back(now + write_retry_pause, std::move(refused)); }

  // Returns a write that is to be sent again now.
  std::optional<Write> take_due(time_point now) {
    if (has_stopped_ || waiting_.empty() || waiting_.front().first > now) return std::nullopt;
    auto next = std::move(waiting_.front().second);
    waiting_.pop_front();
    return next;
  }

  // The retries in the order of their times.
  const std::deque<std::pair<time_point, Write>>& waiting() const { return waiting_; }

  // Ends all retries.
  void stop() { has_stopped_ = true; }
  bool has_stopped() const { return has_stopped_; }
  // Whether answers or retries are pending.
  bool is_at_work() const { return open_ > (has_stopped_ ? waiting_.size() : 0); }

 private:
  std::size_t writes_max_;
  std::size_t bytes_max_;
  std::size_t open_ = 0;
  std::size_t bytes_ = 0;  // of open writes
  std::deque<std::pair<time_point, Write>> waiting_;
  bool has_stopped_ = false;
};

}  // namespace kahuna::cli
