// Applies compaction_pace to the compactions of one store. Thread safe.
//
// Flushes are not paced, since the log can't be shortened until the data is flushed. RocksDB's own limiter is not used: before
// version 8.7 it loses wake-ups when two threads wait.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <thread>

#include <rocksdb/listener.h>
#include <rocksdb/rate_limiter.h>

#include "persistence/rocksdb/compaction_pace.hpp"
#include "persistence/rocksdb/rocksdb_store.hpp"

namespace kahuna::persistence {

class compaction_rate final : public rocksdb::RateLimiter {
 public:
  using sleeper = std::function<void(duration)>;

  // Requires `settings.room`.
  explicit compaction_rate(
      const rocksdb_settings& settings, sleeper sleep = [](duration pause) { std::this_thread::sleep_for(pause); });

  // The store needs this among its listeners.
  std::shared_ptr<rocksdb::EventListener> stall_listener() const { return stalls_; }
  void note_stored(std::size_t bytes);
  // Whether flushes and compactions may leave the processor to other threads.
  bool may_yield() const { return room_->may_yield(memtable_bytes_) && !stalls_->is_any; }

  using RateLimiter::Request;
  void Request(std::int64_t bytes, rocksdb::Env::IOPriority priority, rocksdb::Statistics*) override;
  void SetBytesPerSecond(std::int64_t) override {}
  std::int64_t GetSingleBurstBytes() const override;
  std::int64_t GetTotalBytesThrough(rocksdb::Env::IOPriority) const override { return 0; }
  std::int64_t GetTotalRequests(rocksdb::Env::IOPriority) const override { return 0; }
  std::int64_t GetBytesPerSecond() const override;

 private:
  struct stalls final : rocksdb::EventListener {
    void OnStallConditionsChanged(const rocksdb::WriteStallInfo& change) override;

    std::mutex mutex;
    std::set<std::string> families;  // whose writes are delayed or stopped
    std::atomic<bool> is_any{false};
  };

  const std::shared_ptr<compaction_room> room_;
  const std::size_t memtable_bytes_;
  const bool is_log_;
  const sleeper sleep_;
  const std::shared_ptr<stalls> stalls_ = std::make_shared<stalls>();
  std::atomic<std::int64_t> stored_{0};
  mutable std::mutex mutex_;
  compaction_pace pace_;
};

}  // namespace kahuna::persistence
