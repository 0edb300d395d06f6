// Measures the live and the historical bytes of a partition under each rule, a piece at a time.
//
// Owned by the partition core of every replica, since each node reports on its own disk. Live bytes are summed over the present
// keys. Reading all history would cost too much, so only the first versions of each piece are read. If there are more, the
// history is estimated from the size of the files, assuming that the rest is compressed as well as that sample. The versions in
// the memtables are all read, because RocksDB's estimate of a small range there can be wrong by several times.
//
// A census begins only after a write, an expiry or a change of the files. It then rests in proportion to its work, so that its
// share of the time does not grow with the store.
#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/kv/mvcc/history_scopes.hpp"
#include "core/kv/mvcc/partition_store.hpp"
#include "core/routing/history_setting.hpp"

namespace kahuna::kv {

class history_census {
 public:
  // `store` must outlive this.
  explicit history_census(const partition_store& store) : store_(store) {}

  // `is_short`: the node's disk is short of space, so a census begins at once, and rests less. Error: data_corrupted.
  // A piece in which `attempt` has missed something is counted again by the next step.
  std::optional<error> step(const std::vector<routing::history_rule>& rules, std::uint64_t now_ms, bool is_short,
                            const read_attempt* attempt = nullptr);
  void note_changed() { is_changed_ = true; }

  // By rising prefix; empty before the first census. It also names the removed rules whose losses are still felt.
  const std::vector<routing::history_usage>& usage() const { return usage_; }
  // Whether usage() was counted after the disk became short.
  bool has_seen_shortage() const { return has_seen_shortage_; }
  // Returns whether usage() has changed since the last call.
  bool take_news() { return std::exchange(has_news_, false); }

 private:
  struct part {
    std::size_t rule = 0;
    key_range range{};
  };
  // The errors of the estimates for single pieces cancel out, so a piece may add less than nothing.
  struct rule_sums {
    std::uint64_t live_bytes = 0;
    double history_bytes = 0;
    double disk_bytes = 0;
    std::uint64_t unflushed_history_bytes = 0;  // in addition to history_bytes
  };
  struct tally {
    std::uint64_t bytes = 0;  // of the keys and values
    std::uint64_t records = 0;

    void add(std::uint64_t record_bytes);
    tally without(const tally& some) const;
    double stored_bytes() const;
  };
  // The first keys of the last part. Their unflushed versions may take several steps to count.
  struct piece {
    key_range range{};
    bool ends_part = false;
    tally live{}, sample{};
    std::optional<version_position> sample_end{};  // nullopt: the sample has all versions
    std::uint64_t file_bytes = 0;
    version_position unflushed_after{};
    tally unflushed{}, unflushed_live{}, unflushed_sample{};
  };

  bool has_rules(const std::vector<routing::history_rule>& rules) const;
  bool is_due(std::uint64_t now_ms) const;
  void begin();
  // These three change nothing if `attempt` misses. A piece that is complete is taken out of its part.
  void look_at_files(std::uint64_t now_ms, const read_attempt* attempt);
  std::optional<error> begin_piece(std::uint64_t now_ms, std::size_t& work, const read_attempt* attempt);
  std::optional<error> continue_piece(std::uint64_t now_ms, std::size_t& work, const read_attempt* attempt);
  std::optional<error> count_live(piece& counted, std::uint64_t now_ms, std::size_t& work);
  std::optional<error> take_sample(piece& counted, std::size_t& work) const;
  // Returns whether it has reached the end of the piece.
  result<bool> count_unflushed(piece& counted, std::uint64_t now_ms, std::size_t& work) const;
  void add_history(const piece& counted, rule_sums& sums) const;
  void finish(std::uint64_t now_ms);
  void note_losses();

  const partition_store& store_;
  history_scopes rules_;     // only their prefixes
  std::vector<part> parts_;  // that the census under way has left
  std::optional<piece> piece_;
  std::vector<rule_sums> counted_;
  std::vector<routing::history_usage> usage_;
  std::uint64_t work_ = 0;  // records read by the last census
  std::uint64_t ended_ms_ = 0;
  std::optional<std::uint64_t> file_bytes_;  // of the whole partition, when the last census began to read
  std::uint64_t files_seen_ms_ = 0;
  std::uint64_t next_expiry_ms_ = std::numeric_limits<std::uint64_t>::max();
  bool is_changed_ = true;
  bool has_news_ = false;
  bool is_short_ = false;
  bool has_seen_shortage_ = false;
};

}  // namespace kahuna::kv
