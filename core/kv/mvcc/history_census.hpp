// Measures the live and the historical bytes of a partition under each rule, a piece at a time.
//
// Owned by the partition core of every replica, since each node reports on its own disk. Live bytes are summed over the present
// keys. Reading all history would cost too much, so only the first versions of each piece are read. If there are more, the
// history is estimated from the size of the files, assuming that the rest is compressed as well as that sample.
//
// A census begins only after a change or an expiry. It then rests in proportion to its work, so that its share of the time does
// not grow with the store.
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
  };

  bool has_rules(const std::vector<routing::history_rule>& rules) const;
  void begin();
  // Counts the first keys of the last part, and takes them out of it.
  std::optional<error> count_piece(std::uint64_t now_ms, std::size_t& work, const read_attempt* attempt);
  std::optional<error> add_history(const part& piece, std::uint64_t live_bytes, std::uint64_t live_keys, std::size_t& work,
                                   rule_sums& sums) const;
  void finish(std::uint64_t now_ms);
  void note_losses();

  const partition_store& store_;
  history_scopes rules_;     // only their prefixes
  std::vector<part> parts_;  // that the census under way has left
  std::vector<rule_sums> counted_;
  std::vector<routing::history_usage> usage_;
  std::uint64_t work_ = 0;  // records read by the last census
  std::uint64_t ended_ms_ = 0;
  std::uint64_t next_expiry_ms_ = std::numeric_limits<std::uint64_t>::max();
  bool is_changed_ = true;
  bool has_news_ = false;
  bool is_short_ = false;
  bool has_seen_shortage_ = false;
};

}  // namespace kahuna::kv
