// Reports every change of a key, bucket, prefix or lock once, in order and without gaps, through restarts and failovers.
//
//   auto changes = kahuna.watch({.bucket = "services/auth", .with_state = true});
//   while (auto batch = changes.next()) mirror.apply(batch->changes);
//
// Nodes push nothing: the next page is asked for when the last one was taken. So a slow reader costs no memory, and may pause
// while history is kept. A restarted program continues from `batch->position` (watch_query::after).
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/api/operation.hpp"
#include "core/base/errc.hpp"

namespace kahuna::client {

// The position up to which a watch has reported everything. For a prefix it has a stamp for each partition, else one.
struct watch_position {
  std::vector<timestamp> stamps{};
  // For ephemeral keys: the term of each partition's leader, with which its keys may end. Without terms, only the moment can
  // tell whether they were replaced.
  std::vector<term_id> terms{};

  watch_position() = default;
  // The same moment in all partitions: a commit timestamp, or kv::moment_of(Unix time in ms).
  explicit watch_position(timestamp moment) : stamps{moment} {}

  // The latest moment up to which all partitions were reported. With `order = all` it is enough to continue from.
  timestamp moment() const;

  friend bool operator==(const watch_position&, const watch_position&) = default;
};

// For changes of a prefix, over several partitions. Keys of one bucket are always in order.
enum class watch_order : std::uint8_t {
  partition,  // as they come: in order within each partition
  all,        // in commit order: never a part of a transaction. A partition without a leader delays the others
};

struct watch_query {
  // One of these four.
  std::optional<std::string> key{};
  std::optional<std::string> bucket{};
  std::optional<std::string> prefix{};  // empty: every key
  std::optional<std::string> lock{};    // its holders

  kv::durability space = kv::durability::persistent;
  std::optional<watch_position> after{};  // changes after this; nullopt: from now on
  bool with_state = false;                // begins with existing keys, as kv::change_kind::present; not together with `after`
  bool with_previous = false;             // includes the value that each change replaced
  bool latest = false;                    // leaves out overwritten changes
  watch_order order = watch_order::all;
  std::chrono::milliseconds every{
      0};  // the shortest time between an answer and the next request, which then brings more at once
  // The first batch comes as soon as the watch has begun, even without changes: it has the position.
  bool with_beginning = false;
  // How often an idle watch hears from its leaders, for watch_batch::complete_at. 0: every 25 s, which is also the longest.
  std::chrono::milliseconds heartbeat{0};
  // The watch fails, and says why, if a partition does not answer its first request within this time. A rate limit only delays
  // it. 0: it waits for any time.
  std::chrono::milliseconds begin_within{0};
};

struct watch_batch {
  std::vector<kv::key_change> changes{};  // those of one commit stay together within a partition
  // Where to continue. Without stamps there is no position yet: the watch has not begun, or more of the state follows.
  watch_position position{};
  // Discard earlier reports: the state is sent again. If ephemeral keys ended with their leader, it follows even if it was not
  // asked for.
  bool is_reset = false;
  bool is_current = false;  // contains everything acknowledged before this batch was requested
  // In a batch without changes: whether all watched partitions have answered since the beginning, and if known, why one has
  // not. The watch continues to try.
  bool has_begun = true;
  std::optional<error> held_up{};
  // Everything that the leaders had acknowledged when they answered at this time has been reported. nullopt: that was never so.
  std::optional<std::chrono::steady_clock::time_point> complete_at{};
};

// Errors of next(): invalid_argument, permission_denied, unauthenticated; history_collected, if the changes after `after` are
// no longer kept and the state was not asked for. After other errors the watch tries again.
class [[nodiscard]] watch {
 public:
  struct state;

  explicit watch(std::shared_ptr<state> shared) : state_(std::move(shared)) {}
  watch(watch&&) noexcept = default;
  watch& operator=(watch&& other) noexcept;
  ~watch();

  // Waits for the next changes. An error ends the watch. With `with_state`, the first batch comes once the state is known, even
  // if it is empty: so a program learns that a lock is free.
  result<watch_batch> next();
  // After `timeout` the batch has no changes, but perhaps a later position.
  result<watch_batch> next(std::chrono::milliseconds timeout);

  // Returns all changes that were acknowledged before this call and are not reported yet, as one batch.
  result<watch_batch> sync();

  // The present position, as a batch without changes.
  watch_batch standing() const;

  // `taken` runs once, on a thread of the client's or on the one that ends the watch, and must not block. One call at a
  // time.
  void submit_next(std::function<void(result<watch_batch>)> taken);

  // The partitions whose leaders it asks.
  std::vector<partition_id> partitions() const;

  // Ends the watch, from any thread: a waiting next() answers `unavailable`. Waits for a running callback, unless that callback
  // calls it. The destructor does the same: no callback follows.
  void stop();

 private:
  std::shared_ptr<state> state_;
};

// Passes one batch at a time to a function, on a thread of the client's; it must not block. Destroying this ends the watch
// without a call; the client's end is reported as an error.
class [[nodiscard]] watch_handle {
 public:
  explicit watch_handle(std::shared_ptr<watch> reading) : reading_(std::move(reading)) {}
  watch_handle(watch_handle&&) noexcept = default;
  watch_handle& operator=(watch_handle&&) noexcept = default;
  ~watch_handle();

 private:
  std::shared_ptr<watch> reading_;
};

}  // namespace kahuna::client
