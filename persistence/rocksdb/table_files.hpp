// Lets a read of RocksDB fail where it would wait for the disk.
//
// RocksDB's own option for this also fails where the page cache has the block. Each miss of the much smaller block cache would
// then cost a change of threads. So table files are read with RWF_NOWAIT. On a file system without that flag, all reads wait.
#pragma once

#include <memory>

#include <rocksdb/file_system.h>

namespace kahuna::persistence {

// Behaves like `base`, except within a table_call.
std::shared_ptr<rocksdb::FileSystem> table_file_system(const std::shared_ptr<rocksdb::FileSystem>& base);

// Exists during one call of RocksDB. If the thread has a read_attempt, the call does not wait for the blocks of tables.
class table_call {
 public:
  table_call();
  table_call(const table_call&) = delete;
  table_call& operator=(const table_call&) = delete;
  ~table_call();

  // If so, the call's result is void, because RocksDB does not report every failed read.
  bool has_missed() const { return has_missed_; }

 private:
  friend class table_file;

  bool has_missed_ = false;
};

}  // namespace kahuna::persistence
