#include "core/kv/mvcc/operations/changes.hpp"

#include <algorithm>
#include <cstdint>
#include <limits>
#include <ranges>
#include <string>
#include <unordered_map>
#include <utility>

#include "core/base/range_set.hpp"
#include "core/base/test_hooks/planted_bug.hpp"
#include "core/base/test_hooks/sometimes.hpp"
#include "core/kv/mvcc/lock_record.hpp"
#include "core/kv/mvcc/operations/operations.hpp"
#include "core/routing/internal_keys.hpp"
#include "core/routing/partition_map.hpp"

namespace kahuna::kv {

namespace {

result<key_change> change_of_lock(std::string_view name, const std::optional<version>& newest, change_kind held) {
  const auto record = lock_record_of(newest);
  if (!record) return record.error();
  key_change change;
  change.kind = record->holders.empty() ? change_kind::deleted : held;
  change.key = name;
  if (newest) change.revision = newest->revision;
  if (newest) change.modified = newest->created;
  change.holders = seen_holders(*record);
  return change;
}

// Collects a range's changes by stamp, while they fit.
class changes_builder {
 public:
  changes_builder(const changes_request& request, const partition_store& store, timestamp upto, const changes_limits& limits)
      : request_(request), store_(store), limits_(limits) {
    page_.upto = upto;
  }

  // Returns false once the page has ended.
  bool offer(const change_row& row) {
    if (damage_) return look_ahead(row);
    if (row.stamp != group_) {
      if (is_full()) return cut_before(row.stamp);
      group_ = row.stamp;
      group_begins_at_ = page_.changes.size();
    } else if (KAHUNA_PLANTED("watch.group_cut") && page_.changes.size() > group_begins_at_) {
      return cut_before(row.stamp + 1);
    }
    ++examined_;
    if (!is_wanted(row)) return true;
    auto change = judge(row);
    if (!change) {
      damage_ = change.error();
      return true;
    }
    if (page_.oldest != timestamp{}) return false;
    if (!*change) return true;
    bytes_ += (*change)->key.size() + (*change)->value.size();
    if (request_.with_previous) add_previous(row, **change);
    if (damage_) return true;
    page_.changes.push_back(std::move(**change));
    // A group that does not fit whole goes to the next page.
    const bool is_beyond = bytes_ > limits_.bytes_max || page_.changes.size() > limits_.rows_max;
    if (!is_beyond || group_begins_at_ == 0) return true;
    page_.changes.resize(group_begins_at_);
    return cut_before(group_);
  }

  result<changes_response> take() {
    if (damage_) return *damage_;
    if (page_.oldest != timestamp{}) page_.changes.clear();
    if (request_.latest) leave_out_superseded(page_.changes);
    return std::move(page_);
  }

 private:
  bool is_wanted(const change_row& row) const {
    return (row.what != change_row::kind::extended || request_.with_extensions) && is_watched(request_, row.key) &&
           std::ranges::none_of(request_.except, [&](const key_range& range) { return range.contains(row.key); });
  }

  // The error may be a miss of a read_attempt. So as many rows again are tried, to have their versions fetched together.
  bool look_ahead(const change_row& row) {
    if (!ahead_) ahead_.emplace(page_.changes.size() + 1);
    if (is_wanted(row)) {
      if (!ahead_->takes_next()) return false;
      if (const auto change = judge(row); change && *change) ahead_->count((*change)->value.size());
      if (request_.with_previous)
        if (const auto before = store_.latest_by(row.key, row.stamp - 1); before && *before)
          ahead_->count((*before)->value.size());
    }
    return ++examined_ < limits_.rows_examined_max;
  }

  bool is_full() const {
    return examined_ >= limits_.rows_examined_max || page_.changes.size() >= limits_.rows_max || bytes_ >= limits_.bytes_max;
  }

  // No rows lie between the last one examined and this stamp.
  bool cut_before(timestamp next) {
    KAHUNA_SOMETIMES("watch.page_cut");
    page_.upto = next - 1;
    page_.has_more = true;
    return false;
  }

  // Returns nullopt if the row is stale.
  result<std::optional<key_change>> judge(const change_row& row) {
    key_change change;
    change.key = row.key;
    change.revision = row.revision;
    change.modified = row.stamp;
    switch (row.what) {
      case change_row::kind::deleted:
        change.kind = change_kind::deleted;
        break;
      case change_row::kind::expires: {
        replaced_.reset();
        auto expired = expired_by(store_, row);
        if (!expired) return expired.error();
        if (!*expired) return std::optional<key_change>();
        replaced_ = std::move(*expired);
        change.revision = replaced_->revision;
        KAHUNA_SOMETIMES("watch.expiry_told");
        change.kind = change_kind::expired;
        break;
      }
      case change_row::kind::extended: {
        const auto extended = store_.at_revision(row.key, row.revision);
        if (!extended) return extended.error();
        if (!*extended) return std::optional<key_change>();
        const auto then = store_.expiry_at(row.key, **extended, row.stamp);
        if (!then) return then.error();
        change.is_extension = true;
        change.expires_at_ms = then->expires_at_ms;
        change.is_of_session = (*extended)->is_of_session;
        break;
      }
      case change_row::kind::set: {
        auto set = store_.at_revision(row.key, row.revision);
        if (!set) return set.error();
        if (!*set || (*set)->created != row.stamp) {
          // The limits on history removed the version, but not its row yet.
          page_.oldest = row.stamp;
          return std::optional<key_change>();
        }
        // A transaction may commit a value that has already expired.
        if (!(*set)->is_live(unix_ms(row.stamp))) {
          change.kind = change_kind::expired;
          break;
        }
        const auto then = store_.expiry_at(row.key, **set, row.stamp);
        if (!then) return then.error();
        change.value = (*set)->value;
        change.expires_at_ms = then->expires_at_ms;
        change.is_of_session = (*set)->is_of_session;
        break;
      }
    }
    return std::optional<key_change>(std::move(change));
  }

  void add_previous(const change_row& row, key_change& change) {
    std::optional<version> before;
    if (row.what == change_row::kind::expires) {
      before = std::move(replaced_);
    } else {
      auto found = store_.latest_by(row.key, row.stamp - 1);
      if (!found) {
        damage_ = found.error();
        return;
      }
      if (*found && (*found)->is_live(unix_ms(row.stamp))) before = std::move(*found);
    }
    if (!before) return;
    change.previous = replaced_version{before->revision, std::nullopt};
    if (bytes_ + before->value.size() > limits_.bytes_max) return;
    bytes_ += before->value.size();
    change.previous->value = std::move(before->value);
  }

  std::optional<look_ahead_bound> ahead_;
  const changes_request& request_;
  const partition_store& store_;
  changes_limits limits_;
  changes_response page_;
  std::optional<error> damage_;
  timestamp group_{};  // the stamp of the last row
  std::size_t group_begins_at_ = 0;
  std::size_t examined_ = 0;
  std::size_t bytes_ = 0;
  std::optional<version> replaced_;  // by the last expiry judged
};

// Derives a key's rows from its few versions, while the list has the rows of all keys. nullopt: too many versions.
result<std::optional<std::vector<change_row>>> rows_of_key(const partition_store& store, std::string_view key, timestamp after,
                                                           timestamp upto, const changes_limits& limits) {
  std::vector<change_row> rows;
  const auto add = [&](timestamp stamp, change_row::kind what, std::int64_t revision) {
    if (stamp > after && stamp <= upto) rows.push_back({stamp, what, key, revision});
  };
  std::size_t examined = 0;
  std::size_t bytes = 0;
  bool is_all = true;
  const version_position newest{std::string(key), std::numeric_limits<std::int64_t>::max(), true};
  const auto damage = store.walk_history(newest, [&](std::string_view, const version& v) {
    bytes += v.value.size();
    if (++examined > limits.versions_examined_max || bytes > limits.bytes_examined_max) {
      // The newest version alone may be larger.
      is_all = examined == 1;
      if (!is_all) return false;
    }
    if (v.expires_at_ms != 0 && !v.is_tombstone) add(timestamp_at(v.expires_at_ms), change_row::kind::expires, v.revision);
    add(v.created, v.is_tombstone ? change_row::kind::deleted : change_row::kind::set, v.revision);
    // All older versions were replaced by then.
    return v.created > after;
  });
  if (damage) return *damage;
  if (!is_all) return std::optional<std::vector<change_row>>();
  std::stable_sort(rows.begin(), rows.end(), [](const change_row& a, const change_row& b) { return a.stamp < b.stamp; });
  // The list too has one row for versions that expire at the same stamp.
  const auto is_same = [](const change_row& a, const change_row& b) { return a.stamp == b.stamp && a.what == b.what; };
  rows.erase(std::unique(rows.begin(), rows.end(), is_same), rows.end());
  return std::optional(std::move(rows));
}

// Whether a range of few keys is unchanged, by their newest versions; false also if unknown. Saves reading the changes of all
// ranges when all watchers come to a new leader at once, nearly always with unchanged ranges.
result<bool> is_unchanged(const changes_request& range, const partition_store& store, timestamp after, timestamp upto,
                          const changes_limits& limits) {
  const auto is_between = [&](timestamp stamp) { return stamp > after && stamp <= upto; };
  std::size_t examined = 0;
  std::size_t bytes = 0;
  bool is_same = true;
  const auto look_at = [&](std::string_view key, const version* newest) {
    if (range.kind == watched_kind::prefix && key.starts_with(routing::reserved_prefix)) return skip_reserved_keys();
    if (newest != nullptr) bytes += newest->value.size();
    if (++examined > limits.keys_examined_max || bytes > limits.bytes_examined_max)
      is_same = false;
    else if (newest != nullptr && is_watched(range, key))
      is_same = !is_between(newest->created) && (newest->is_tombstone || !is_between(timestamp_at(newest->expires_at_ms)));
    return version_reader::step{is_same ? version_reader::walk::next : version_reader::walk::stop, {}};
  };
  const auto prefix = range.kind == watched_kind::bucket ? range.name + '/' : range.name;
  std::string cut;
  if (auto damage = store.walk_range({.range = range_of_prefix(prefix), .visible = upto, .cut = &cut}, look_at)) return *damage;
  return is_same && cut.empty();
}

}  // namespace

bool is_watched(const changes_request& range, std::string_view key) {
  switch (range.kind) {
    case watched_kind::key:
      return key == range.name;
    case watched_kind::bucket:
      return key.size() > range.name.size() && key[range.name.size()] == '/' && key.starts_with(range.name) &&
             key.find('/', range.name.size() + 1) == std::string_view::npos;
    case watched_kind::prefix:
      return key.starts_with(range.name) && !key.starts_with(routing::reserved_prefix) &&
             (range.space == durability::etcd || !routing::is_hidden(key, range.name));
    case watched_kind::lock:
      return is_lock_key(key) && lock_name(key) == range.name;
  }
  return false;
}

std::vector<read_keys> keys_watched_by(const changes_request& range) {
  if (range.kind == watched_kind::bucket) return {{range_of_prefix(range.name + '/'), range.name.size() + 1}};
  if (range.kind != watched_kind::prefix)
    return {{range_of_key(range.kind == watched_kind::lock ? lock_key(range.name) : range.name)}};
  std::vector<read_keys> parts;
  for (auto& part : difference_of({range_of_prefix(range.name)}, range.except)) parts.push_back({std::move(part)});
  return parts;
}

bool is_of_former_cluster(const partition_store& store, timestamp position, timestamp now) {
  // Smaller positions, such as 1, ask for everything there is.
  constexpr std::uint64_t first_position_ms = 1'577'836'800'000;  // the year 2020
  return position < store.cluster_since() && unix_ms(position) >= first_position_ms && store.cluster_since() <= now;
}

// A view at this moment is complete, and so are the changes after it.
timestamp changes_kept_after(const partition_store& store, const changes_request& range) {
  auto collected_below_ms = store.collected_below_ms();
  if (!store.scopes().empty())
    for (const auto& keys : keys_watched_by(range))
      collected_below_ms = std::max(collected_below_ms, complete_from_ms(store.scopes(), keys));
  if (KAHUNA_PLANTED("watch.collected_off_by_one")) collected_below_ms -= std::min<std::uint64_t>(collected_below_ms, 1'000);
  return std::max(store.changes_since(), timestamp_at(collected_below_ms));
}

key_change present_key(std::string_view key, const version& there) {
  key_change change;
  change.kind = change_kind::present;
  change.key = key;
  change.revision = there.revision;
  change.value = there.value;
  change.expires_at_ms = there.expires_at_ms;
  change.modified = there.modified;
  change.is_of_session = there.is_of_session;
  return change;
}

void leave_out_superseded(std::vector<key_change>& changes) {
  std::unordered_map<std::string_view, std::size_t> last;
  for (std::size_t i = 0; i < changes.size(); ++i) {
    const auto place = last.try_emplace(changes[i].key, i).first;
    auto& earlier = changes[place->second];
    // The change that set a version stays, because it has the value.
    if (changes[i].is_extension && !earlier.is_extension)
      earlier.expires_at_ms = changes[i].expires_at_ms;
    else
      place->second = i;
  }
  auto places = last | std::views::values | std::ranges::to<std::vector>();
  std::ranges::sort(places);
  std::vector<key_change> kept;
  kept.reserve(places.size());
  for (const auto place : places) kept.push_back(std::move(changes[place]));
  changes = std::move(kept);
}

result<std::optional<version>> expired_by(const partition_store& store, const change_row& row) {
  auto found = store.latest_by(row.key, row.stamp);
  if (!found) return found.error();
  const auto& newest = *found;
  if (KAHUNA_PLANTED("watch.void_expiry_told")) return newest;
  // The row may name another revision: versions that expire at the same stamp share a row, and one may be created after it.
  if (expires_at(newest, row.stamp)) return newest;
  KAHUNA_SOMETIMES("watch.void_expiry_met");
  return std::optional<version>();
}

result<changes_response> evaluate(const changes_request& request, const partition_store& store, timestamp after, timestamp upto,
                                  const changes_limits& limits) {
  changes_response nothing;
  nothing.upto = std::max(after, upto);
  if (const auto kept_after = changes_kept_after(store, request); after < kept_after) {
    KAHUNA_SOMETIMES("watch.history_collected");
    nothing.oldest = kept_after;
    return nothing;
  }
  if (upto <= after) return nothing;

  if (request.kind == watched_kind::lock) {
    const auto newest = store.latest(lock_key(request.name));
    if (!newest) return newest.error();
    if (!*newest || (*newest)->created <= after || (*newest)->created > upto) return nothing;
    auto change = change_of_lock(request.name, *newest, change_kind::set);
    if (!change) return change.error();
    if (change->holders.empty() && KAHUNA_PLANTED("watch.free_lock_not_told")) return nothing;
    nothing.changes.push_back(std::move(*change));
    return nothing;
  }

  changes_builder page(request, store, upto, limits);
  // Only the list has extensions.
  if (request.kind == watched_kind::key && !request.with_extensions) {
    const auto rows = rows_of_key(store, request.name, after, upto, limits);
    if (!rows) return rows.error();
    if (*rows) {
      for (const auto& row : **rows)
        if (!page.offer(row)) break;
      return page.take();
    }
  } else if (!request.with_extensions && unix_ms(upto) >= unix_ms(after) + limits.long_ms) {
    const auto is_same = is_unchanged(request, store, after, upto, limits);
    if (!is_same) return is_same.error();
    if (*is_same) return nothing;
  }
  if (auto damage = store.walk_changes(after, upto, [&](const change_row& row) { return page.offer(row); })) return *damage;
  return page.take();
}

result<std::vector<key_change>> state_of(const changes_request& request, const partition_store& store, timestamp at) {
  std::vector<key_change> state;
  if (request.kind == watched_kind::lock) {
    const auto newest = store.latest(lock_key(request.name));
    if (!newest) return newest.error();
    auto held = change_of_lock(request.name, *newest, change_kind::present);
    if (!held) return held.error();
    state.push_back(std::move(*held));
  } else if (request.kind == watched_kind::key) {
    const auto newest = store.latest_by(request.name, at);
    if (!newest) return newest.error();
    if (const auto& there = *newest; there && there->is_live(unix_ms(at))) state.push_back(present_key(request.name, *there));
  }
  return state;
}

}  // namespace kahuna::kv
