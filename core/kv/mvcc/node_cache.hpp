// The one cache of newest versions that all replicas of a node share, so that a busy bucket may fill all of it.
//
// Where partitions run on several threads, it is divided by the hashes of the keys, and each shard has a lock.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string_view>

#include "core/base/ids.hpp"
#include "core/kv/mvcc/version_cache.hpp"

namespace kahuna::kv {

class node_cache {
 public:
  class locks {
   public:
    virtual ~locks() = default;
    virtual std::size_t size() const = 0;
    virtual void lock(std::size_t shard) = 0;
    virtual void unlock(std::size_t shard) = 0;
  };

  // Without locks, it is for one thread.
  explicit node_cache(std::size_t bytes_max, std::unique_ptr<locks> of_shards = nullptr);

  // The versions of the partition's former owners are never found again, and give way like any others that are not used.
  cache_owner open(partition_id partition);

  // See version_cache for these three.
  std::optional<bounded_version> find(cache_owner owner, std::string_view key, bool is_use);
  void put(cache_owner owner, std::string_view key, bounded_version newest);
  void drop(cache_owner owner, std::string_view key);

  std::size_t bytes_of(cache_owner owner);

 private:
  class locked;

  std::size_t shard_of(std::string_view key) const;

  const std::unique_ptr<locks> locks_;
  std::deque<version_cache> shards_;
  std::uint32_t lives_ = 0;  // guarded as the first shard is
};

}  // namespace kahuna::kv
