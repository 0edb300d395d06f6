// A partition's store in memory, to which a test applies batches by hand.
#pragma once

#include <memory>

#include "caf/test/unit_test.hpp"
#include "persistence/data_store.hpp"
#include "persistence/memory_store.hpp"

namespace kahuna::testing {

struct store_fixture {
  void store_entry(const kv::write_batch& batch) const {
    store->apply({store->applied_index() + 1, batch.stamp, &batch.mutations, &batch.removals});
  }

  std::unique_ptr<persistence::data_store> store =
      std::move(*persistence::data_store::open(std::make_shared<persistence::memory_store>(), partition_id{0},
                                               [](const error& failure) { CAF_ERROR(failure.message); }));
};

}  // namespace kahuna::testing
