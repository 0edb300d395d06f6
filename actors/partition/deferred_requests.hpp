// The requests that wait while a partition's turns are long, so that small writes and Raft's events pass them. Pure.
//
// Reads of single keys wait, because their values may be large or on disk. Large writes wait until the log has room: each one
// in the log delays all later writes. They also slow down while the store lags, so that it catches up before it blocks all
// writes.
#pragma once

#include <chrono>
#include <cstddef>
#include <deque>
#include <optional>
#include <vector>

#include "actors/interfaces.hpp"

namespace kahuna::actors {

class deferred_requests {
 public:
  // The log has room below so many pending bytes, or below twice the size of the next write.
  static constexpr std::size_t pending_bytes_max = 6 << 20;
  // After this time a write goes on without room, because the bytes may be pending for other reasons.
  static constexpr std::chrono::milliseconds write_pause_max{250};
  // The rate of large writes while the store lags. Compactions write about ten times as much.
  static constexpr std::size_t lagging_bytes_a_second = 1 << 20;
  // A write is refused this long before its deadline, so that the client learns that it was not applied.
  static constexpr std::chrono::milliseconds answer_time{100};

  // Removes the requests that have to wait from `operations`.
  void take_from(client_operations& operations);

  bool empty() const { return reads_.empty() && writes_.empty(); }

  // Returns the next request to evaluate, if one may go on. Drops reads whose deadlines have passed, and adds the refusals of
  // late writes to `refused`.
  std::optional<client_operations> next(instant now, std::size_t pending_bytes, bool is_store_lagging,
                                        std::vector<kv::partition_reply>& refused);

 private:
  struct waiting {
    client_operations one;
    std::size_t stored_bytes = 0;  // 0 for small and ephemeral writes
  };

  std::deque<waiting> reads_, writes_;
  instant written_at_{};
  instant paid_until_{};  // by the writes that went on while the store lagged
  bool was_write_last_ = false;
};

}  // namespace kahuna::actors
