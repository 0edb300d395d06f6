#include "core/kv/mvcc/node_cache.hpp"

#include <functional>
#include <utility>

namespace kahuna::kv {

// Gives access to one shard.
class node_cache::locked {
 public:
  locked(node_cache& cache, std::size_t shard) : cache_(cache), shard_(shard) {
    if (cache_.locks_ != nullptr) cache_.locks_->lock(shard_);
  }
  locked(const locked&) = delete;
  locked& operator=(const locked&) = delete;
  ~locked() {
    if (cache_.locks_ != nullptr) cache_.locks_->unlock(shard_);
  }

  version_cache* operator->() const { return &cache_.shards_[shard_]; }

 private:
  node_cache& cache_;
  const std::size_t shard_;
};

node_cache::node_cache(std::size_t bytes_max, std::unique_ptr<locks> of_shards) : locks_(std::move(of_shards)) {
  const auto count = locks_ != nullptr ? locks_->size() : 1;
  while (shards_.size() < count) shards_.emplace_back(bytes_max / count);
}

std::size_t node_cache::shard_of(std::string_view key) const {
  return locks_ == nullptr ? 0 : std::hash<std::string_view>()(key) % shards_.size();
}

cache_owner node_cache::open(partition_id partition) {
  const locked first(*this, 0);
  return {partition.value, ++lives_};
}

std::optional<bounded_version> node_cache::find(cache_owner owner, std::string_view key, bool is_use) {
  const locked shard(*this, shard_of(key));
  const auto* found = shard->find(key, owner, is_use);
  return found != nullptr ? std::optional(*found) : std::nullopt;
}

void node_cache::put(cache_owner owner, std::string_view key, bounded_version newest) {
  locked(*this, shard_of(key))->put(key, std::move(newest), owner);
}

void node_cache::drop(cache_owner owner, std::string_view key) { locked(*this, shard_of(key))->drop(key, owner); }

std::size_t node_cache::bytes_of(cache_owner owner) {
  std::size_t bytes = 0;
  for (std::size_t shard = 0; shard < shards_.size(); ++shard) bytes += locked(*this, shard)->bytes_of(owner.partition);
  return bytes;
}

}  // namespace kahuna::kv
