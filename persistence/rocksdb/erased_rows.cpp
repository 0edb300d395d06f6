#include "persistence/rocksdb/erased_rows.hpp"

#include <cstdint>

#include <rocksdb/utilities/table_properties_collectors.h>

#include "persistence/steady_now.hpp"

namespace kahuna::persistence {

namespace {

constexpr std::size_t neighbours = 4'096;
constexpr std::size_t erasures_of_many = neighbours / 4;
// Where as many rows are written as are erased, half of the neighbours are erasures.
constexpr std::size_t erasures_of_run = neighbours * 3 / 4;
// What an erased row and its erasure take in the files, approximately.
constexpr std::uint64_t row_bytes = 64;

}  // namespace

std::shared_ptr<rocksdb::TablePropertiesCollectorFactory> compact_erasures_soon() {
  return rocksdb::NewCompactOnDeletionCollectorFactory(neighbours, erasures_of_many);
}

void erased_rows::note(std::size_t rows) {
  const std::scoped_lock guard(lock_);
  const auto now = steady_now();
  unflushed_.note({}, rows * row_bytes, now);
  paused_from_ = now + tombstone_space::rest;
}

// Lists step over the rows, however small their share of the files is.
bool erased_rows::take_due() {
  const std::scoped_lock guard(lock_);
  return !unflushed_.take_due([](const key_range&) { return std::uint64_t{0}; }, merging::where_due, steady_now()).empty();
}

rocksdb::TablePropertiesCollector* erased_rows::CreateTablePropertiesCollector(Context context) {
  const std::scoped_lock guard(lock_);
  const auto erasures = steady_now() < paused_from_ ? erasures_of_run : erasures_of_many;
  return rocksdb::NewCompactOnDeletionCollectorFactory(neighbours, erasures)->CreateTablePropertiesCollector(context);
}

}  // namespace kahuna::persistence
