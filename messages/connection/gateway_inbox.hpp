// What the other threads of a node pass to its gateway (passed_frames.hpp). Any thread may use it.
//
// A mailbox would not do: it has no bound, and an actor whose mailbox is refilled keeps its thread from the sockets, where the
// heartbeats arrive. The gateway takes one bounded batch from here between two looks at its sockets, and never waits for a
// sender.
#pragma once

#include <atomic>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <mutex>
#include <span>
#include <vector>

#include "messages/connection/passed_frames.hpp"

namespace kahuna::messages {

class gateway_inbox {
 public:
  static constexpr std::size_t batch_requests_max = 2048;
  static constexpr std::size_t full_bytes = large_read_bytes_max;

  // Numbers all connections of the gateway, from 1 on.
  std::uint64_t draw_number() { return ++numbers_; }

  // These move from the frames. While the inbox is full, the second waits until they are taken, so that a thread reads no
  // faster than the gateway works.
  void push(std::span<passed_frame> frames);
  void push_and_keep_pace(std::span<passed_frame> frames);
  std::size_t bytes() const { return bytes_.load(std::memory_order_relaxed); }

  // --- for the gateway

  // Each call of `wake` must lead to a later call of take().
  void open(std::function<void()> wake);
  std::vector<passed_frame> take();
  // Drops what waits, and whatever is pushed later.
  void close();

 private:
  std::uint64_t add(std::span<passed_frame> frames);

  std::atomic<std::uint64_t> numbers_{0};
  std::atomic<std::size_t> bytes_{0};
  std::mutex mutex_;
  std::condition_variable has_taken_;
  std::deque<passed_frame> waiting_;
  std::uint64_t taken_ = 0;
  std::function<void()> wake_;
  bool is_closed_ = false;
};

}  // namespace kahuna::messages
