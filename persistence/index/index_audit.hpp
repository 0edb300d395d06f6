// Compares a partition's index with its versions, in one fixed view of both.
//
// A *name* is a key with its NUL, as both families have it. All errors are data_corrupted.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "persistence/index/present_index.hpp"

namespace kahuna::persistence {

class index_audit {
 public:
  // Reads nothing yet. `prefix` is the partition's number.
  index_audit(const ordered_store& store, std::string_view prefix, const present_index& index, timestamp applied);

  void begin();
  void release_files();

  // Whether a gap or a row has to be passed before this name is compared. An empty name comes after all.
  bool lags(std::string_view name) const { return lagging(name) != nullptr; }
  // Requires lags(name). A row that is passed has no version.
  std::optional<error> pass(std::string_view name);
  // To be called for each version. Requires !lags(name).
  std::optional<error> compare(std::string_view name, const kv::version& version);

  std::optional<error> damage() const;
  bool is_wrong() const { return is_wrong_; }

 private:
  store_cursor* lagging(std::string_view name) const;

  const std::optional<index_progress> progress_;
  const std::uint64_t applied_ms_;
  const std::array<std::unique_ptr<store_cursor>, 2> rows_;  // of the present keys, and of the absent ones
  std::string compared_;                                     // the name of the last version; a key's newest one comes first
  bool is_wrong_ = false;
};

}  // namespace kahuna::persistence
