// A partition's persistent keys: the store has the applied versions, a cache the newest of them, and the overlay those that the
// leader has written but not applied.
//
// Invariants:
//   1. the cache only holds versions of the store.
//   2. the overlay holds the newest version of exactly the keys that proposals under way change.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include <absl/container/flat_hash_map.h>

#include "core/kv/mvcc/history_hold.hpp"
#include "core/kv/mvcc/key_space.hpp"
#include "core/kv/mvcc/node_cache.hpp"
#include "core/kv/mvcc/partition_store.hpp"

namespace kahuna::kv {

class persistent_space final : public key_space {
 public:
  // `store` and `held` must outlive this.
  persistent_space(partition_id partition, const partition_store& store, std::shared_ptr<node_cache> cache, history_hold& held)
      : store_(store), held_(held), cache_(std::move(cache)), owner_(cache_->open(partition)) {}

  // Looking does not count as a use.
  std::optional<bounded_version> cached(const std::string& key) { return cache_->find(owner_, key, false); }
  // Brings the key's applied version into the cache, unless that would wait for the disk.
  attempted_version load(const std::string& key, std::uint32_t value_bytes_max);
  // Requires that this is the key's applied version.
  void on_loaded(const std::string& key, bounded_version newest);

  result<written_version> written(const std::string& key, std::uint32_t value_bytes_max) override;
  void write(const std::string& key, version newest, proposal_number proposal, std::uint64_t judged_ms) override;
  result<readable_version> readable(const std::string& key, std::uint32_t value_bytes_max, std::uint64_t now_ms) override;
  result<std::optional<version>> at_revision(const std::string& key, std::int64_t revision) override;
  timestamp visible() const override { return store_.applied_stamp(); }
  proposal_number last_change_within(std::string_view prefix) const override;
  result<read_view> open_view(std::string_view prefix, const read_view& asked, std::uint64_t now_ms) override;
  std::optional<error> why_view_is_lost(const read_keys& keys, const read_view& view) const override;
  std::optional<error> keep_view(const read_keys& keys, std::string_view prefix, std::string_view after, const read_view& view,
                                 std::uint64_t now_ms) override;
  const version_reader& versions() const override { return store_; }

  // To be called after the store has applied `batch`. Followers cache its versions too, since any may lead next.
  void on_applied(const write_batch& batch, bool is_cached);
  // To be called then if `batch` was a proposal of this leader.
  void on_proposal_applied(const write_batch& batch, proposal_number proposal);
  // No proposal is under way any more.
  void drop_overlay() { overlay_.clear(); }

  bool is_under_way(const std::string& key) const { return overlay_.contains(key); }
  std::size_t keys_under_way() const { return overlay_.size(); }
  // No earlier replica of this node has had this number.
  std::uint32_t life() const { return owner_.life; }
  std::size_t cache_bytes() const { return cache_->bytes_of(owner_); }
  std::uint64_t cache_hits() const { return cache_hits_; }
  std::uint64_t cache_misses() const { return cache_misses_; }
  // Proposals `first` to `last` are under way.
  void check_invariants(proposal_number first, proposal_number last) const;

 private:
  struct overlay_version {
    version newest;
    proposal_number proposal = 0;
    // Not above the Unix time at which the key's oldest modification under way was judged.
    std::uint64_t judged_ms = 0;
  };

  result<bounded_version> applied(const std::string& key, std::uint32_t value_bytes_max);

  const partition_store& store_;
  history_hold& held_;
  const std::shared_ptr<node_cache> cache_;
  const cache_owner owner_;
  absl::flat_hash_map<std::string, overlay_version> overlay_;
  std::uint64_t cache_hits_ = 0;
  std::uint64_t cache_misses_ = 0;
  std::uint64_t loaded_ = 0;  // so many of the next hits belong to misses of load()
};

}  // namespace kahuna::kv
