// Lets a store open after a loss of power has torn the last record of its MANIFEST, which is RocksDB's list of the store's
// files.
//
// A file system may keep the new size of a file that was being synced, and lose some of its new pages. RocksDB takes such a
// record for damage, and refuses to open. The MANIFEST itself does not show whether the record had been synced, so a mark
// next to it says how many bytes of the file MANIFEST-number were:
//
//   manifest.synced := record (persistence/record.hpp) of number:be64 bytes:be64
//
// The mark is synced after the MANIFEST, and before RocksDB learns of that sync. So nothing depends on a record after the mark,
// and the MANIFEST is whole whenever the mark is torn. Releases that do not know the mark write a new MANIFEST when they open
// the store, so an earlier mark then names another file.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include <rocksdb/file_system.h>

#include "core/base/errc.hpp"

namespace kahuna::persistence {

// Behaves like `base`, and writes the mark after each sync of a MANIFEST. If a MANIFEST cannot be written, `failed` is called
// before RocksDB learns of it, on RocksDB's thread.
std::shared_ptr<rocksdb::FileSystem> manifest_file_system(const std::shared_ptr<rocksdb::FileSystem>& base,
                                                          std::function<void(const error&)> failed);

// Cuts a torn end off the current MANIFEST of a store that is not open. A MANIFEST without a mark is left as it is.
// Errors: data_corrupted (a synced record is damaged or missing, and the file is left as it is), unavailable.
std::optional<error> cut_manifest(const std::string& store_path);

}  // namespace kahuna::persistence
