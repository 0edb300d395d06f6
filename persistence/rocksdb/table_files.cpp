#include "persistence/rocksdb/table_files.hpp"

#include <fcntl.h>
#include <sys/uio.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <string>
#include <system_error>
#include <utility>

#include "messages/os/owned_descriptor.hpp"
#include "persistence/cold_reads.hpp"
#include "persistence/failed_reads.hpp"

namespace kahuna::persistence {

namespace {

// nullptr: the thread's reads wait.
thread_local table_call* hurried_call = nullptr;

}  // namespace

table_call::table_call() { hurried_call = current_attempt() != nullptr ? this : nullptr; }

table_call::~table_call() { hurried_call = nullptr; }

class table_file final : public rocksdb::FSRandomAccessFile {
 public:
  table_file(std::string name, int file, std::shared_ptr<patient_calls> calls)
      : name_(std::move(name)), file_(file), calls_(std::move(calls)) {}

  rocksdb::IOStatus Read(std::uint64_t offset, std::size_t size, const rocksdb::IOOptions&, rocksdb::Slice* found, char* into,
                         rocksdb::IODebugContext*) const override {
    *found = {into, 0};
    std::size_t done = 0;
    for (bool is_hurried = hurried_call != nullptr; done < size;) {
      is_hurried = is_hurried && !must_wait_.load(std::memory_order_relaxed);
      const iovec rest{into + done, size - done};
      const auto at = static_cast<off_t>(offset + done);
      const auto count = is_hurried ? ::preadv2(file_, &rest, 1, at, RWF_NOWAIT)
                                    : calls_->make(name_, [&] { return ::pread(file_, into + done, size - done, at); });
      if (count > 0) {
        done += static_cast<std::size_t>(count);
      } else if (count == 0) {
        // With the flag, Linux 5.9 and 5.10 may return 0 before the end of the file.
        if (!std::exchange(is_hurried, false)) break;
      } else if (is_hurried && (errno == EAGAIN || errno == ENOMEM)) {
        hurried_call->has_missed_ = true;
        return rocksdb::IOStatus::IOError(name_, not_in_memory);
      } else if (errno != EINTR) {
        const auto reason = std::generic_category().message(errno);
        must_wait_ = true;
        if (!is_hurried)
          return rocksdb::IOStatus::IOError("While pread offset " + std::to_string(offset) + ": " + name_, reason);
      }
    }
    *found = {into, done};
    return rocksdb::IOStatus::OK();
  }

  // Even this call may wait, if the disk's queue is full.
  rocksdb::IOStatus Prefetch(std::uint64_t offset, std::size_t size, const rocksdb::IOOptions&,
                             rocksdb::IODebugContext*) override {
    if (hurried_call == nullptr) ::readahead(file_, static_cast<off_t>(offset), size);
    return rocksdb::IOStatus::OK();
  }

  void Hint(AccessPattern pattern) override {
    const auto advice = pattern == kRandom ? POSIX_FADV_RANDOM : POSIX_FADV_NORMAL;
    ::posix_fadvise(file_, 0, 0, pattern == kSequential ? POSIX_FADV_SEQUENTIAL : advice);
  }

 private:
  const std::string name_;
  owned_descriptor file_;
  const std::shared_ptr<patient_calls> calls_;
  // The file system lacks the flag, or a read has failed. A page that cannot be read would otherwise be missed for ever.
  mutable std::atomic<bool> must_wait_{false};
};

namespace {

class opening_tables final : public rocksdb::FileSystemWrapper {
 public:
  opening_tables(const std::shared_ptr<rocksdb::FileSystem>& base, std::shared_ptr<patient_calls> calls)
      : FileSystemWrapper(base), calls_(std::move(calls)) {}
  const char* Name() const override { return "kahuna.table_files"; }

  rocksdb::IOStatus NewRandomAccessFile(const std::string& name, const rocksdb::FileOptions& options,
                                        std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                                        rocksdb::IODebugContext* debug) override {
    // RocksDB would keep a table open without the parts that it has failed to read.
    hurried_call = nullptr;
    const auto open_table = [&] { return ::open(name.c_str(), O_RDONLY | O_CLOEXEC); };
    const int opened = name.ends_with(".sst") ? calls_->make(name, open_table) : -1;
    if (opened < 0) return FileSystemWrapper::NewRandomAccessFile(name, options, file, debug);
    *file = std::make_unique<table_file>(name, opened, calls_);
    return rocksdb::IOStatus::OK();
  }

 private:
  const std::shared_ptr<patient_calls> calls_;
};

}  // namespace

std::shared_ptr<rocksdb::FileSystem> table_file_system(const std::shared_ptr<rocksdb::FileSystem>& base,
                                                       std::function<void(const std::string&)> unreadable) {
  return std::make_shared<opening_tables>(base, std::make_shared<patient_calls>(std::move(unreadable)));
}

}  // namespace kahuna::persistence
