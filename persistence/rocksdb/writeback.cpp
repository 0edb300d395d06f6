#include "persistence/rocksdb/writeback.hpp"

#include <fcntl.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <filesystem>

#include "messages/os/owned_descriptor.hpp"

namespace kahuna::persistence {

bool can_wait_for_writeback(const std::string& store_path) {
  constexpr int flags = O_RDONLY | O_DIRECTORY | O_CLOEXEC;
  owned_descriptor descriptor(::open(store_path.c_str(), flags));
  if (descriptor < 0) descriptor.reset(::open(std::filesystem::path(store_path).parent_path().c_str(), flags));
  if (descriptor < 0) return false;
  // On ZFS, RocksDB would sync the file after each piece.
  constexpr long zfs_type = 0x2fc12fc1;
  struct statfs file_system{};
  const bool is_zfs = ::fstatfs(descriptor, &file_system) == 0 && file_system.f_type == zfs_type;
  // Some sandboxes, such as gVisor, refuse this call. RocksDB does not check for that, and each flush would fail.
  const bool is_accepted = ::sync_file_range(descriptor, 0, 0, SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE) == 0;
  return is_accepted && !is_zfs;
}

}  // namespace kahuna::persistence
