#include "persistence/rocksdb/compaction_thread.hpp"

#include <utility>

#include "core/base/thread_role.hpp"

namespace kahuna::persistence {

std::optional<rocksdb::Status> compaction_thread::run(std::function<rocksdb::Status()> call) {
  std::unique_lock guard(lock_);
  if (is_stopped_) return std::nullopt;
  result_.reset();
  is_busy_ = true;
  call_ = std::move(call);
  changed_.notify_all();
  changed_.wait(guard, [&] { return result_.has_value() || is_stopped_; });
  return std::exchange(result_, std::nullopt);
}

void compaction_thread::work() {
  assume_role(thread_role::compaction);
  for (std::unique_lock guard(lock_);;) {
    changed_.wait(guard, [&] { return call_ != nullptr || is_stopped_; });
    if (call_ == nullptr) return;
    auto call = std::exchange(call_, nullptr);
    guard.unlock();
    auto status = std::exchange(call, nullptr)();
    guard.lock();
    result_ = std::move(status);
    is_busy_ = false;
    changed_.notify_all();
  }
}

std::optional<rocksdb::Status> compaction_thread::compact(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family,
                                                          const compaction_step& step) {
  rocksdb::CompactionOptions options;
  options.compression = rocksdb::kDisableCompressionOption;  // uses that of the family
  options.output_file_size_limit = step.file_bytes_max;
  return run([&db, options, family, step] { return db.CompactFiles(options, family, step.files, step.level); });
}

bool compaction_thread::pause(std::chrono::milliseconds time) {
  std::unique_lock guard(lock_);
  return !changed_.wait_for(guard, time, [&] { return is_stopped_; });
}

bool compaction_thread::is_busy() const {
  const std::lock_guard guard(lock_);
  return is_busy_;
}

void compaction_thread::stop() {
  const std::lock_guard guard(lock_);
  is_stopped_ = true;
  changed_.notify_all();
}

bool compaction_thread::is_stopped() const {
  const std::lock_guard guard(lock_);
  return is_stopped_;
}

void compaction_thread::join() {
  if (thread_.joinable()) thread_.join();
}

}  // namespace kahuna::persistence
