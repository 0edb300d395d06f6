// Lets a read of RocksDB fail where it would wait for the disk.
//
// RocksDB's own option for this also fails where the page cache has the block. Each miss of the much smaller block cache would
// then cost a change of threads. So table files are read with RWF_NOWAIT. On a file system without that flag, all reads wait.
//
// A read that waits also outlasts a passing error (failed_reads.hpp).
#pragma once

#include <functional>
#include <memory>
#include <string>

#include <rocksdb/file_system.h>

namespace kahuna::persistence {

// Behaves like `base`, except for reading tables. `unreadable` is called with the file and the reason if a table can't be read,
// although nothing says that it is damaged. If that call returns, the read fails as it would by damage.
std::shared_ptr<rocksdb::FileSystem> table_file_system(const std::shared_ptr<rocksdb::FileSystem>& base,
                                                       std::function<void(const std::string&)> unreadable);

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
