// Notices the read errors that an iterator of RocksDB drops.
//
// Before version 8.7, an iterator forgets the error of a table that it enters in the middle of a step. It then skips the rest
// of that level, and reports success. No public hook sees such an error, but RocksDB copies it before it forgets it. The linker
// therefore sends RocksDB's calls of Status::CopyState() here (cmake/dependencies.cmake). Only a status with a message gets
// there, so reads of intact tables pay nothing.
#pragma once

#include <string>

#include <rocksdb/status.h>

namespace kahuna::persistence {

// Records the first error that RocksDB handles on this thread while this object exists. A thread has one at a time.
class dropped_errors {
 public:
  dropped_errors();
  ~dropped_errors();
  dropped_errors(const dropped_errors&) = delete;
  dropped_errors& operator=(const dropped_errors&) = delete;

  bool has_any() const { return !first_.empty(); }
  // Whether an error was recorded that is not the one which the iterator has reported.
  bool has_other_than(const rocksdb::Status& reported) const;
  const std::string& message() const { return first_; }

 private:
  std::string first_;
};

}  // namespace kahuna::persistence
