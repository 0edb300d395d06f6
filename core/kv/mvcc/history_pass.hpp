// One stretch of the removal of history: finds the versions that the changes of a span of time have made superfluous.
//
// Owned by the history_sweep, which says for each scope how far the pass may go. The pass takes the names of keys from the list
// of changes, so its work equals what was written in that span. Where the list does not reach back far enough, it takes them
// from a walk over the scope's keys. It finds a bounded piece at each step, and expects that piece to be applied before the
// next step.
//
// Former expiries need no removal of their own: each replica erases them once their scope's history begins later. So a pass
// only moves that beginning. Under a limit on revisions, a key keeps as many former expiries as revisions.
//
// The newest version of a key goes last, and only together with all others that are left: a value that it hides must not
// come to light again.
#pragma once

#include <algorithm>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <limits>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "core/kv/mvcc/history_scopes.hpp"
#include "core/kv/mvcc/partition_store.hpp"

namespace kahuna::kv {

enum class pass_kind : std::uint8_t {
  forget,   // removes replaced versions, and absent keys entirely; their revisions start again at 0
  replace,  // removes replaced versions, and turns an expired value into a tombstone
  count,    // removes the versions whose revisions are too far below the newest one
};

// Returns the cursor of a scope that passes of this kind move.
std::uint64_t history_scope::* cursor_of(pass_kind kind);

// What one step takes away.
struct removed_history {
  // The last key may exceed these limits.
  static constexpr std::size_t rows_max = 10'000;
  static constexpr std::size_t versions_max = 2'000;
  static constexpr std::size_t read_bytes_max = 1 << 20;
  static constexpr std::size_t name_bytes_max = 256 << 10;

  struct of_scope {
    std::uint64_t below_ms = 0;  // all its removed versions and expiries had ceased to be current before this Unix time
    std::uint64_t bytes = 0;
  };

  bool is_empty() const { return by_scope.empty(); }
  bool is_full() const {
    return rows >= rows_max || versions >= versions_max || read_bytes >= read_bytes_max || name_bytes >= name_bytes_max;
  }

  pass_kind kind = pass_kind::forget;
  std::vector<removal> removals;
  std::vector<mutation> tombstones;
  std::map<std::size_t, of_scope> by_scope;
  std::size_t rows = 0;  // that were read
  std::size_t versions = 0;
  std::size_t read_bytes = 0;
  std::size_t name_bytes = 0;
};

class history_pass {
 public:
  // So many keys are examined together.
  static constexpr std::size_t keys_max = 1'000;

  // Whether a write of the key is under way or promised.
  using key_predicate = std::function<bool(std::string_view key)>;

  // `ends_ms` has, for each scope, the Unix time before which its changes are due; 0: the scope takes no part. `scopes` must
  // outlive this, and keep its prefixes.
  history_pass(pass_kind kind, const history_scopes& scopes, std::vector<std::uint64_t> ends_ms)
      : kind_(kind), scopes_(scopes), ends_ms_(std::move(ends_ms)) {}

  // One of these two begins the pass. Following the list may lower the ends.
  void follow_list(std::uint64_t from_ms, std::uint64_t to_ms);
  void walk_keys(std::vector<key_range> ranges);
  // Adds a key that an earlier pass had to leave.
  void retry(const std::string& key) { tasks_.try_emplace(key); }

  // Adds to `out` until that is full or the pass is done. Absent keys that are in use go to `left`. Error: data_corrupted.
  // What it has added before an error is valid, and the next step goes on from there.
  std::optional<error> step(const partition_store& store, const key_predicate& is_in_use, removed_history& out,
                            std::set<std::string>& left);

  // Tries the reads for the next keys, so that a read_attempt collects their misses together.
  void look_ahead(const partition_store& store) const;

  pass_kind kind() const { return kind_; }
  bool is_done() const { return tasks_.empty() && ranges_.empty() && !rows_left_ && extended_.empty(); }
  // Whether the pass would still move a cursor.
  bool has_span() const;
  std::uint64_t end_ms(std::size_t scope) const { return ends_ms_[scope]; }
  // After a walk: the Unix time at which the oldest remaining version ceased, or will cease, to be current.
  std::uint64_t oldest_kept_ms() const { return oldest_kept_ms_; }
  // A reader has come that needs more of the scope's history.
  void end_by(std::size_t scope, std::uint64_t end_ms) { ends_ms_[scope] = std::min(ends_ms_[scope], end_ms); }

 private:
  // A version's place in the history of its key.
  struct place {
    std::int64_t revision = no_revision;
    bool is_tombstone = false;

    friend auto operator<=>(const place&, const place&) = default;
  };

  static const place first_version;

  // The part of one key's history that is to be examined.
  struct task {
    std::optional<place> after{};  // only older versions; nullopt: none, unless the key is absent
    std::uint64_t after_ms = 0;    // the version that follows had been replaced by then
    place floor{};                 // the first version below this is the last one: the erased ones after it would cost time
    std::int64_t kept_from = std::numeric_limits<std::int64_t>::max();  // this revision and higher ones stay
    timestamp absent_by{};  // not 0: all versions go, since the key's newest one, modified then, is absent
  };

  // The rows that are left to read.
  struct row_span {
    timestamp after{};
    std::string after_key{};  // see partition_store::walk_changes()
    std::uint64_t to_ms = 0;
  };

  // The key whose extensions are counted for a scope. One is enough, since all keys share the beginning of the scope's history.
  // That of the last row is most likely the busiest.
  struct extended_key {
    std::string key{};
    std::deque<timestamp> kept{};  // the newest extensions that were counted so far
  };

  std::optional<error> add_rows(const partition_store& store, removed_history& out);
  void add_row(const change_row& row, removed_history& out);
  std::optional<error> count_extensions(const partition_store& store, removed_history& out);
  std::optional<error> add_keys(const partition_store& store, removed_history& out);
  // Returns whether the task is done.
  result<bool> run(const partition_store& store, const std::string& key, task& todo, const key_predicate& is_in_use,
                   removed_history& out, std::set<std::string>& left);
  result<bool> remove_older(const partition_store& store, const std::string& key, task& todo, removed_history& out);
  void remove(const std::string& key, const version& gone, std::uint64_t since_ms, removed_history& out) const;

  pass_kind kind_;
  const history_scopes& scopes_;
  std::vector<std::uint64_t> ends_ms_;
  std::map<std::string, task, std::less<>> tasks_;
  std::map<std::size_t, extended_key> extended_;  // by scope
  std::vector<key_range> ranges_;                 // that are left to walk
  std::optional<row_span> rows_left_;
  std::uint64_t oldest_kept_ms_ = std::numeric_limits<std::uint64_t>::max();
};

}  // namespace kahuna::kv
