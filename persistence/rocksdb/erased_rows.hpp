// Decides when the erased rows of the index are flushed and compacted, since lists step over them until then.
//
// A new file covers all keys, so compacting it early rewrites much of the index. While rows are being erased, that would
// happen after every flush. A file is therefore compacted early only for a long run of erasures, unless the erasing has paused.
//
// Thread safe.
#pragma once

#include <cstddef>
#include <memory>
#include <mutex>

#include <rocksdb/table_properties.h>

#include "core/base/time.hpp"
#include "persistence/rocksdb/tombstone_space.hpp"

namespace kahuna::persistence {

// Has a file compacted soon if a quarter of some thousand neighbouring keys are erasures.
std::shared_ptr<rocksdb::TablePropertiesCollectorFactory> compact_erasures_soon();

class erased_rows final : public rocksdb::TablePropertiesCollectorFactory {
 public:
  void note(std::size_t rows);
  // Returns whether the rows should be flushed now. They then count as flushed.
  bool take_due();

  const char* Name() const override { return "kahuna.erased_rows"; }
  rocksdb::TablePropertiesCollector* CreateTablePropertiesCollector(Context context) override;

 private:
  std::mutex lock_;
  tombstone_space unflushed_;  // as one part
  instant paused_from_;
};

}  // namespace kahuna::persistence
