// An ordered store in memory, behind the interface of the one on disk; for tests and simulation. Not thread safe.
//
// It also plays the disk: what was written without `sync::yes`, or was not flushed, can be lost on purpose.
#pragma once

#include <array>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "persistence/ordered_store.hpp"

namespace kahuna::persistence {

class memory_store final : public ordered_store {
 public:
  // `gaps_max`: not 0: erased keys stay as gaps until the next flush, and a cursor is spent after so many.
  explicit memory_store(std::size_t gaps_max = 0) : gaps_max_(gaps_max) {}

  std::unique_ptr<store_batch> make_batch() override;
  std::optional<error> write(store_batch& batch, sync s) override;
  result<std::optional<std::string>> get(family f, std::string_view key) const override;
  // Sees the store as it was when the cursor was made.
  std::unique_ptr<store_cursor> cursor(family f, key_range range = {}, reading how = reading::often,
                                       stepping steps = stepping::whole) const override;
  std::optional<error> flush() override;

  store_pressure write_pressure() const override { return pressure_; }
  // As if the disk did not keep pace.
  void press(store_pressure now) { pressure_ = now; }

  // About one key in so many is then on disk alone, until a read waits for it. A flush chooses anew. 0: all are in memory.
  void cool(std::size_t one_in) { cold_one_in_ = one_in; }
  // Returns whether a read of this key misses in the thread's read_attempt.
  bool misses(std::string_view key) const;

  // Each read that may wait for the disk then calls `read`, and reports damage if that returns false.
  void read_through(std::function<bool()> read) { read_ = std::move(read); }
  bool fails_to_read() const;

  // As if the machine had lost power: back to the last synced write or flush.
  void lose_unsynced();

 private:
  // Shared with cursors and with what is durable, and copied by a write where it is: so that reading copies nothing.
  using family_contents = std::map<std::string, std::optional<std::string>, std::less<>>;  // without a value: a gap
  using contents = std::array<std::shared_ptr<family_contents>, family_count>;
  static contents empty_contents();

  contents now_ = empty_contents();
  contents durable_ = now_;
  std::size_t gaps_max_;
  std::size_t cold_one_in_ = 0;
  std::size_t flushes_ = 0;
  mutable std::set<std::string, std::less<>> warm_;
  std::function<bool()> read_;
  store_pressure pressure_ = store_pressure::none;
};

}  // namespace kahuna::persistence
