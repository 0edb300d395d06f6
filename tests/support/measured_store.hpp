// A store in memory that has 1,000 bytes in files for each range that is measured.
#pragma once

#include "persistence/cold_reads.hpp"
#include "persistence/memory_store.hpp"

namespace kahuna::testing {

struct measured_store final : persistence::ordered_store {
  using family = persistence::family;

  std::unique_ptr<persistence::store_batch> make_batch() override { return memory.make_batch(); }
  std::optional<error> write(persistence::store_batch& batch, persistence::sync s) override { return memory.write(batch, s); }
  result<std::optional<std::string>> get(family f, std::string_view key) const override { return memory.get(f, key); }
  std::unique_ptr<persistence::store_cursor> cursor(family f, key_range range, persistence::reading how,
                                                    persistence::stepping steps) const override {
    return memory.cursor(f, std::move(range), how, steps);
  }
  std::optional<error> flush() override { return memory.flush(); }
  std::uint64_t file_bytes_of(const std::vector<key_range>& ranges, family of) const override {
    if (of != family::main) return 0;
    if (++measurements != missed_measurement) return 1'000 * ranges.size();
    persistence::current_attempt()->missed.emplace_back([] {});
    return 0;
  }
  void note_erased(key_range, std::uint64_t bytes) override { erased_bytes += bytes; }

  persistence::memory_store memory;
  mutable std::size_t measurements = 0;
  std::size_t missed_measurement = 0;  // counted from 1; it must be made within a read_attempt
  std::uint64_t erased_bytes = 0;
};

}  // namespace kahuna::testing
