// The newest versions of the keys that were used last, bounded by bytes. The oldest goes first, unless it was used since it came:
// then it gets a second chance. An exact order of use would cost two more cache misses for each read.
//
// Holds what the store holds, never more: whoever applies an entry puts or drops each key that it changes. "The key was
// never set" is remembered too, and so is a version whose value no reader has wanted. Not thread safe.
#pragma once

#include <cstdint>
#include <list>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <absl/container/flat_hash_set.h>

#include "core/kv/mvcc/version_reader.hpp"

namespace kahuna::kv {

// A replica of a partition for as long as its store is not replaced. Each one sees only its own versions.
struct cache_owner {
  std::uint32_t partition = 0;
  std::uint32_t life = 0;

  friend bool operator==(const cache_owner&, const cache_owner&) = default;
};

class version_cache {
 public:
  // 0 keeps nothing.
  explicit version_cache(std::size_t bytes_max) : bytes_max_(bytes_max) {}

  // nullptr: not known. Good until the next call. Only a use earns a second chance.
  const bounded_version* find(std::string_view key, cache_owner owner = {}, bool is_use = true);

  void put(std::string_view key, bounded_version newest, cache_owner owner = {});
  void drop(std::string_view key, cache_owner owner = {});

  std::size_t bytes() const { return bytes_; }
  std::size_t bytes_of(std::uint32_t partition) const { return partition < bytes_of_.size() ? bytes_of_[partition] : 0; }

 private:
  struct item {
    std::string key;
    bounded_version newest;
    cache_owner owner;
    std::uint32_t bytes = 0;
    bool is_used = false;
  };
  using items = std::list<item>;
  using name = std::pair<std::string_view, cache_owner>;
  static name key_of(const name& given) { return given; }
  static name key_of(items::iterator place) { return {place->key, place->owner}; }
  struct key_hash {
    using is_transparent = void;
    std::size_t operator()(const auto& x) const { return absl::Hash<std::string_view>()(key_of(x).first); }
  };
  struct is_same_key {
    using is_transparent = void;
    bool operator()(const auto& a, const auto& b) const { return key_of(a) == key_of(b); }
  };

  void shrink_to(std::size_t bytes);
  void erase(items::iterator place);

  std::size_t bytes_max_;
  std::size_t bytes_ = 0;
  std::vector<std::size_t> bytes_of_;  // by partition
  items newest_first_;
  // Flat, so that a search reads hardly any other item than the one that it finds.
  absl::flat_hash_set<items::iterator, key_hash, is_same_key> by_key_;
};

}  // namespace kahuna::kv
