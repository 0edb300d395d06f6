// The latest changes of a partition's ephemeral keys, for watches.
//
// Owned by the leader's ephemeral feed, and lost with the leadership, like the keys. Holds the values itself, since ephemeral
// keys are in no log and keep few revisions. Empty until begin().
//
// Invariants:
//   1. it holds each change after kept_after() once, by rising stamps, and expiries up to the last note_expiries().
//   2. after trim() it holds at most `bytes_max`, or one stamp's changes. During a step of the partition `burst_bytes_max` are
//      allowed, so that waiting requests are answered first.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "core/kv/mvcc/ephemeral_space.hpp"
#include "core/kv/mvcc/operations/changes.hpp"

namespace kahuna::kv {

class ephemeral_changes final : public ephemeral_listener {
 public:
  static constexpr std::size_t bytes_max = 1 << 20;
  static constexpr std::size_t burst_bytes_max = 4 << 20;

  // Calls `changed` for each change. `keys` must outlive this.
  ephemeral_changes(ephemeral_space& keys, std::function<void(std::string_view key, timestamp stamp)> changed)
      : keys_(keys), changed_(std::move(changed)) {}
  ephemeral_changes(const ephemeral_changes&) = delete;
  ephemeral_changes& operator=(const ephemeral_changes&) = delete;

  // Keeps all changes from now on.
  void begin();
  void end();
  bool is_kept() const { return is_kept_; }

  void note_expiries() override;
  // Down to `bytes_max`, oldest first.
  void trim();

  // Changes at or before this stamp may be missing.
  timestamp kept_after() const { return kept_after_; }
  // Like kv::evaluate() for persistent keys. Requires that expiries are noted up to `upto`.
  changes_response page(const changes_request& range, timestamp after, timestamp upto, const changes_limits& limits) const;

  void key_written(const std::string& key, const version* before, const version& newest) override;
  void key_forgotten(const std::string& key, const version& newest) override;

  std::size_t bytes() const { return bytes_; }
  void check_invariants() const;

 private:
  using changes_by_stamp = std::multimap<timestamp, key_change>;

  void add(change_kind kind, const std::string& key, const version& what, timestamp stamp, const version* before);
  changes_by_stamp::iterator take_away(changes_by_stamp::iterator place);

  ephemeral_space& keys_;
  std::function<void(std::string_view key, timestamp stamp)> changed_;
  bool is_kept_ = false;
  changes_by_stamp changes_;
  std::size_t bytes_ = 0;
  timestamp kept_after_{};
  std::uint64_t expiries_noted_ms_ = 0;  // Unix time up to which expiries are listed
};

}  // namespace kahuna::kv
