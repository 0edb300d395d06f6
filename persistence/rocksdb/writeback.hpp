// Tells whether RocksDB's option `strict_bytes_per_sync` works in a place.
#pragma once

#include <string>

namespace kahuna::persistence {

// Whether a writer can wait until a piece of a file has reached the disk, without a sync. `store_path` need not exist yet.
bool can_wait_for_writeback(const std::string& store_path);

}  // namespace kahuna::persistence
