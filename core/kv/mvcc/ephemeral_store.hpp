// The ephemeral keys of a partition, in the memory of its leader: versions, their last revisions, and what bounds them.
//
// Owned by the partition core of the leader, and empty everywhere else. Not thread safe, but for the memory that it
// shares with the node's other partitions.
//
// Invariants:
//   1. of each key at most `revisions_max` revisions are to be seen, the current one included.
//   2. while a share of the node's memory is exceeded, its dead values go first, then the records of absent keys beyond their
//      reserve. Live keys go only if the share would be exceeded without those in any partition, and this store holds more than
//      its part. They go whole, least recently used first; the key that was used last stays, without its older revisions.
//   3. a key that was absent (deleted or expired) for `absent_kept_ms` is forgotten whole: set again, it starts at r0.
//   4. a list's view that is registered is read unchanged, or is_view_intact() says that it is not any more.
#pragma once

#include <functional>
#include <list>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "core/kv/mvcc/ephemeral_memory.hpp"
#include "core/kv/mvcc/version_reader.hpp"

namespace kahuna::kv {

// Hears what becomes of each key; but not that all go together (clear()).
class ephemeral_listener {
 public:
  virtual ~ephemeral_listener() = default;

  // `before`: what was its newest version; nullptr: nothing was known of it.
  virtual void key_written(const std::string& key, const version* before, const version& newest) = 0;
  // It goes whole: evicted, or absent for long.
  virtual void key_forgotten(const std::string& key, const version& newest) = 0;
  // The value of a key that has expired is about to be dropped.
  virtual void note_expiries() = 0;
};

class ephemeral_store final : public version_reader {
 public:
  static constexpr std::int64_t revisions_max = 16;
  static constexpr std::uint64_t absent_kept_ms = 30'000;
  static constexpr std::uint64_t view_kept_ms = 15'000;  // from its last page
  static constexpr std::size_t views_max = 256;          // registered at a time
  static constexpr std::uint64_t view_idle_ms = 2'000;   // one that was not used for so long makes room for another
  // The record of an absent key lets WATCH and conditions on revisions notice a deletion. In a full share, these records
  // therefore keep one of so many parts.
  static constexpr std::size_t parts_per_reserve = 16;

  explicit ephemeral_store(const ephemeral_memory& memory);
  ~ephemeral_store() override { clear(); }
  ephemeral_store(const ephemeral_store&) = delete;
  ephemeral_store& operator=(const ephemeral_store&) = delete;

  result<std::optional<version>> latest(std::string_view key) const override;
  result<std::optional<version>> at_revision(std::string_view key, std::int64_t revision) const override;
  std::optional<error> walk_range(const key_walk& asked, const visitor& visit) const override;

  // The key was used now.
  void touch(std::string_view key);

  // The newest version of a key from now on; one of the same revision and kind is replaced. May evict other keys.
  void put(std::string_view key, version newest);

  // Forgets at most `keys_max` keys that were absent for long enough, and evicts what the node's budget asks for.
  void sweep(std::uint64_t now_ms, std::size_t keys_max);

  // A list of the keys with this prefix goes on at this view, after the key `after`; said by every page. False: too many
  // lists are under way.
  bool keep_view(std::string_view prefix, std::string_view after, timestamp visible, std::uint64_t now_ms);
  bool is_view_intact(std::string_view prefix, timestamp visible) const;

  void clear();

  // One at most, which must not change the store; nullptr: none any more.
  void listen(ephemeral_listener* listener) { listener_ = listener; }
  // All versions: in each share the least recently used key first, and its oldest version.
  void walk_all(const std::function<void(const std::string& key, const version& v)>& visit) const;
  // The keys that have expired in (after_ms, upto_ms], and were neither written nor forgotten since.
  void walk_expired(std::uint64_t after_ms, std::uint64_t upto_ms,
                    const std::function<void(const std::string& key, const version& newest)>& visit) const;

  std::size_t bytes() const { return bytes_; }
  std::size_t keys() const { return records_.size(); }
  std::uint64_t evictions() const { return evictions_; }
  void check_invariants() const;

 private:
  struct record;
  using records = std::map<std::string, record, std::less<>>;
  using queue = std::list<records::iterator>;  // the newest first
  // The keys of this store that count toward one share.
  struct pool {
    ephemeral_share share;
    queue live{};       // by their last use
    queue absent{};     // by when they became so
    queue with_dead{};  // the keys of both that have dead values
    queue viewed{};     // those whose dead values were kept for a view
    std::size_t bytes = 0;
    std::size_t absent_bytes = 0;
  };
  // The place of a key in one of two queues.
  struct position {
    queue* in = nullptr;
    queue::iterator at{};

    // Stays where it is in the same queue. nullptr: leaves its queue.
    void move_to(queue* other, records::iterator key);
  };
  struct weight {
    std::size_t bytes = 0;
    std::size_t dead = 0;    // the part for ephemeral_share::dead_values
    std::size_t absent = 0;  // the part for ephemeral_share::dead_records
  };
  struct record {
    std::vector<version> versions{};  // oldest first; a tombstone after the version that it deleted
    pool* of = nullptr;
    position use{};      // in `live` or `absent`
    position history{};  // in `with_dead` or `viewed`
    weight counted{};
    std::uint64_t forget_at_ms = 0;  // 0: it does not expire
  };
  struct view {
    std::string prefix;
    std::string after;  // what is before it the list has already
    timestamp visible;
    std::uint64_t used_ms = 0;
    bool is_broken = false;

    bool needs(std::string_view key) const { return !is_broken && key > after && key.starts_with(prefix); }
  };

  const record* find(std::string_view key) const;
  static std::size_t bytes_of(const version& v);
  static bool is_live_in(const record& r, timestamp visible);
  pool& pool_of(std::string_view key);
  void trim(record& r, std::string_view key, std::int64_t first_kept);
  bool is_seen_by_a_view(std::string_view key, const version& v, timestamp superseded) const;
  bool is_absent(const record& r) const;
  void count(records::iterator place, bool is_viewed = false);
  void count(record& r, weight now);
  std::size_t count_next_expiries();
  void schedule(records::iterator place);
  void forget(records::iterator place);
  void drop_dead_values(records::iterator place);
  bool evict_one(pool& from);

  std::vector<pool> pools_;  // the longest prefix first
  std::shared_ptr<shared_count> node_evictions_;
  records records_;
  std::unordered_map<std::string_view, records::iterator> by_key_;  // all of them: what most operations ask for is one key
  std::set<std::pair<std::uint64_t, std::string_view>> forget_at_;  // (Unix ms, key) of the keys that will be absent
  std::list<view> views_;                                           // least recently used first
  std::size_t bytes_ = 0;
  std::uint64_t now_ms_ = 0;      // the latest Unix time of a write or a sweep
  std::uint64_t expired_ms_ = 0;  // the keys that have expired by then are counted as absent
  std::uint64_t evictions_ = 0;
  ephemeral_listener* listener_ = nullptr;
};

}  // namespace kahuna::kv
