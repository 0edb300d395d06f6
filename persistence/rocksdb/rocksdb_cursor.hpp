// A cursor over a range of one column family.
#pragma once

#include <memory>

#include <rocksdb/db.h>

#include "persistence/cold_reads.hpp"
#include "persistence/rocksdb/rocksdb_store.hpp"

namespace kahuna::persistence {

// `settings` must outlive the cursor. `family`: nullptr if nothing was ever written there. `view` is the state that a cursor
// sees if it reads at length, and otherwise nullptr.
std::unique_ptr<store_cursor> open_cursor(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family,
                                          const rocksdb_settings& settings, key_range range, reading how, stepping steps,
                                          cursor_trail trail, std::shared_ptr<const rocksdb::Snapshot> view);

}  // namespace kahuna::persistence
