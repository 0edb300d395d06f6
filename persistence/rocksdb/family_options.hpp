// How RocksDB lays out, filters and compacts the table files of a column family.
#pragma once

#include <memory>

#include <rocksdb/options.h>

#include "persistence/rocksdb/erased_rows.hpp"
#include "persistence/rocksdb/rocksdb_store.hpp"

namespace kahuna::persistence {

// Writes wait while so many memtables of a family are full and not flushed. The store lags with one less.
inline constexpr int memtables_max = 3;

rocksdb::ColumnFamilyOptions family_options(const rocksdb_settings& settings, family f,
                                            const std::shared_ptr<erased_rows>& erased);

}  // namespace kahuna::persistence
