// Measures the live and the historical bytes of a partition under each rule, a piece at a time.
//
// Owned by the partition core of every replica, since each node reports on its own disk. Live bytes are summed over the present
// keys. Reading all history would cost too much, so only the first versions of each range are read. If there are more, the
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

  // `is_urgent`: the disks are short, so the census rests less. Error: data_corrupted.
  std::optional<error> step(const std::vector<routing::history_rule>& rules, std::uint64_t now_ms, bool is_urgent);
  void note_changed() { is_changed_ = true; }

  // By rising prefix; empty before the first census.
  const std::vector<routing::history_usage>& usage() const { return usage_; }
  // Returns whether usage() has changed since the last call.
  bool take_news() { return std::exchange(has_news_, false); }

 private:
  struct part {
    std::size_t rule = 0;
    key_range range{};
    std::string after{};  // the last key whose live bytes are counted
    std::uint64_t live_bytes = 0;
    std::uint64_t live_keys = 0;
  };

  bool has_rules(const std::vector<routing::history_rule>& rules) const;
  void begin();
  // Returns whether all live keys of the part are counted.
  result<bool> count_live(part& counted, std::uint64_t now_ms, std::size_t& work);
  std::optional<error> add_history(const part& counted, std::size_t& work);
  void note_losses();

  const partition_store& store_;
  history_scopes rules_;     // only their prefixes
  std::vector<part> parts_;  // that the census under way has left
  std::vector<routing::history_usage> counted_;
  std::vector<routing::history_usage> usage_;
  std::uint64_t work_ = 0;  // records read by the last census
  std::uint64_t ended_ms_ = 0;
  std::uint64_t next_expiry_ms_ = std::numeric_limits<std::uint64_t>::max();
  bool is_changed_ = true;
  bool has_news_ = false;
};

}  // namespace kahuna::kv
