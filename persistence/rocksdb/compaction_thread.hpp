// Runs RocksDB calls that may take minutes, and lets their caller stop waiting: RocksDB cannot cancel the merge of chosen
// files, nor a flush that waits for room.
//
// The thread exists from the start, since the process may be allowed no further one when a compaction is due.
//
// One call at a time, from one thread. stop() and is_busy() may come from any thread.
#pragma once

#include <chrono>
#include <condition_variable>
#include <functional>
#include <mutex>
#include <optional>
#include <thread>

#include <rocksdb/db.h>
#include <rocksdb/status.h>

#include "persistence/rocksdb/compaction_plan.hpp"

namespace kahuna::persistence {

class compaction_thread {
 public:
  compaction_thread() : thread_([this] { work(); }) {}
  compaction_thread(const compaction_thread&) = delete;
  compaction_thread& operator=(const compaction_thread&) = delete;
  ~compaction_thread() {
    stop();
    join();
  }

  // Returns the result of `call`. After stop(): nullopt; the call has not begun, or runs on until join() returns.
  std::optional<rocksdb::Status> run(std::function<rocksdb::Status()> call);
  // Runs one step of a compaction in the same way.
  std::optional<rocksdb::Status> compact(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family, const compaction_step& step);
  // Returns false as soon as stop() is called.
  bool pause(std::chrono::milliseconds time);
  // Whether a call is under way.
  bool is_busy() const;

  // Permanent.
  void stop();
  bool is_stopped() const;
  // Waits for a call that run() has left running. Call it after stop(), once the database is told to end its work.
  void join();

 private:
  void work();

  mutable std::mutex lock_;
  std::condition_variable changed_;
  bool is_stopped_ = false;
  bool is_busy_ = false;
  std::optional<rocksdb::Status> result_;
  std::function<rocksdb::Status()> call_;  // that has not begun yet
  std::thread thread_;                     // last: it uses the others
};

}  // namespace kahuna::persistence
