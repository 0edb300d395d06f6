#include "persistence/rocksdb/compaction_room.hpp"

#include <algorithm>

#include <rocksdb/env.h>
#include <rocksdb/sst_file_manager.h>

namespace kahuna::persistence {

compaction_room::compaction_room() : files_(rocksdb::NewSstFileManager(rocksdb::Env::Default())) {}

void compaction_room::allow(std::uint64_t free_bytes, std::uint64_t kept_bytes) {
  left_ = free_bytes - std::min(free_bytes, kept_bytes);
  // RocksDB begins a merge only if it fits between the two, and takes no more writes once its files reach the limit. Files that
  // are being written are missing from `free_bytes` and are added to its total later, so the limit would be reached with space
  // left.
  constexpr std::uint64_t unfinished_bytes_max = 1 << 30;
  files_->SetCompactionBufferSize(kept_bytes + unfinished_bytes_max);
  files_->SetMaxAllowedSpaceUsage(files_->GetTotalSize() + free_bytes + unfinished_bytes_max);
}

}  // namespace kahuna::persistence
