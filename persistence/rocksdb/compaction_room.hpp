// Limits the disk space that compactions may take, since they write new files before they delete the old ones.
// Thread safe.
//
// All stores on a disk share one. A compaction that does not fit is not begun, and is tried again later. There is no limit on
// the space until allow() is called.
#pragma once

#include <atomic>
#include <cstdint>
#include <limits>
#include <memory>

namespace rocksdb {
class SstFileManager;  // NOLINT(readability-identifier-naming)
}  // namespace rocksdb

namespace kahuna::persistence {

class compaction_room {
 public:
  compaction_room();
  // So much is free, of which merging leaves so much.
  void allow(std::uint64_t free_bytes, std::uint64_t kept_bytes);
  // What merging may take of that.
  std::uint64_t left() const { return left_; }
  const std::shared_ptr<rocksdb::SstFileManager>& files() const { return files_; }

 private:
  std::shared_ptr<rocksdb::SstFileManager> files_;
  std::atomic<std::uint64_t> left_{std::numeric_limits<std::uint64_t>::max()};
};

}  // namespace kahuna::persistence
