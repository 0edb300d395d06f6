#include "core/kv/mvcc/history_pass.hpp"

#include <algorithm>
#include <utility>

#include "core/base/test_hooks/planted_bug.hpp"
#include "core/base/test_hooks/sometimes.hpp"
#include "core/kv/mvcc/key_without_history.hpp"

namespace kahuna::kv {

namespace {

// Trying so many keys takes a few milliseconds.
constexpr std::size_t looked_ahead_keys = 256;
// Each version counts for so much, so that no more of them are tried than a step reads.
constexpr std::size_t version_bytes_min = look_ahead_bound::bytes_max / removed_history::versions_max;

constexpr std::uint64_t never_absent = std::numeric_limits<std::uint64_t>::max();

// Returns the Unix time from which a key with this newest version is absent.
std::uint64_t absent_from_ms(const version& newest) {
  if (newest.is_tombstone) return unix_ms(newest.created);
  return newest.expires_at_ms == 0 ? never_absent : std::max(newest.expires_at_ms, unix_ms(newest.created));
}

// Returns the lowest revision that a limit keeps.
std::int64_t lowest_kept(std::int64_t newest, std::uint64_t revisions_max) {
  return static_cast<std::uint64_t>(newest) < revisions_max ? 0 : newest - static_cast<std::int64_t>(revisions_max) + 1;
}

void count_read(removed_history& out, std::string_view key, const version& read) {
  ++out.versions;
  out.read_bytes += key.size() + read.value.size();
}

void remove_former_expiry(std::string_view key, timestamp extended, removed_history::of_scope& out) {
  out.below_ms = std::max(out.below_ms, unix_ms(extended) + 1);
  out.bytes += key.size() + sizeof(former_expiry);
}

}  // namespace

std::uint64_t history_scope::* cursor_of(pass_kind kind) {
  if (kind == pass_kind::forget) return &history_scope::forgotten_below_ms;
  return kind == pass_kind::replace ? &history_scope::replaced_below_ms : &history_scope::counted_below_ms;
}

const history_pass::place history_pass::first_version{0, false};

bool history_pass::has_span() const {
  for (std::size_t scope = 0; scope < scopes_.size(); ++scope)
    if (ends_ms_[scope] > scopes_[scope].*cursor_of(kind_)) return true;
  return false;
}

// --- the keys to examine ------------------------------------------------------------------------------------------

void history_pass::follow_list(std::uint64_t from_ms, std::uint64_t to_ms) {
  rows_left_ = row_span{.after = from_ms == 0 ? timestamp{} : timestamp_at(from_ms) - 1, .to_ms = to_ms};
  for (auto& end_ms : ends_ms_) end_ms = std::min(end_ms, to_ms);
}

// A cursor cannot stand within a millisecond. So a pass that has enough keys ends with the present millisecond, whose other
// rows it reads later.
std::optional<error> history_pass::add_rows(const partition_store& store, removed_history& out) {
  const auto span = *std::exchange(rows_left_, std::nullopt);
  timestamp last;
  std::string last_key;
  const auto add = [&](const change_row& row) {
    const bool has_enough = out.is_full() || tasks_.size() >= keys_max;
    if (has_enough && !last_key.empty() && (row.stamp != last || row.key != last_key)) {
      const bool is_same_ms = unix_ms(row.stamp) == unix_ms(last);
      const auto to_ms = unix_ms(row.stamp) + (is_same_ms ? 1 : 0);
      if (is_same_ms) rows_left_ = row_span{last - 1, last_key, to_ms};
      for (auto& end_ms : ends_ms_) end_ms = std::min(end_ms, to_ms);
      return false;
    }
    last = row.stamp;
    last_key = row.key;
    ++out.rows;
    add_row(row, out);
    return true;
  };
  auto damage = store.walk_changes(span.after, timestamp_at(span.to_ms) - 1, add, span.after_key);
  if (damage) rows_left_ = span;
  return damage;
}

// Each set or deletion has replaced one version. So a key's rows name an unbroken part of its history.
void history_pass::add_row(const change_row& row, removed_history& out) {
  const auto scope = scope_of(scopes_, row.key);
  const auto& cursors = scopes_[scope];
  const auto row_ms = unix_ms(row.stamp);
  if (row_ms < cursors.*cursor_of(kind_) || row_ms >= ends_ms_[scope]) return;
  if (row.what == change_row::kind::extended) {
    if (kind_ == pass_kind::forget) remove_former_expiry(row.key, row.stamp, out.by_scope[scope]);
    if (kind_ == pass_kind::count) extended_[scope].key = row.key;
    return;
  }
  place written{row.revision, row.what == change_row::kind::deleted};
  bool has_replaced = row.what != change_row::kind::expires && !is_without_history(row.key);
  if (kind_ == pass_kind::count) {
    written.revision = lowest_kept(row.revision, cursors.revisions_max);
    if (!has_replaced || written.is_tombstone || written.revision == 0) return;
  } else if (written == first_version || row_ms < cursors.replaced_below_ms) {
    has_replaced = false;
  }
  auto& todo = tasks_[std::string(row.key)];
  if (!has_replaced) return;
  if (!todo.after) todo.floor = written;
  todo.after = written;
  todo.after_ms = row_ms;
  if (kind_ != pass_kind::count) return;
  // The oldest version that stays is read too, since it tells when the next one was replaced.
  todo.after->is_tombstone = true;
  todo.kept_from = written.revision;
}

void history_pass::walk_keys(std::vector<key_range> ranges) {
  KAHUNA_SOMETIMES("history.keys_walked");
  ranges_ = std::move(ranges);
  std::ranges::reverse(ranges_);
}

std::optional<error> history_pass::add_keys(const partition_store& store, removed_history& out) {
  std::string last;
  const auto add = [&](std::string_view key, const version* newest) {
    if (newest == nullptr) return version_reader::step{};
    count_read(out, key, *newest);
    const auto scope = scope_of(scopes_, key);
    if (absent_from_ms(*newest) >= ends_ms_[scope]) oldest_kept_ms_ = std::min(oldest_kept_ms_, absent_from_ms(*newest));
    if (newest->revision != 0 || absent_from_ms(*newest) < ends_ms_[scope]) {
      task todo{.after = place{newest->revision, newest->is_tombstone}, .after_ms = unix_ms(newest->created)};
      if (kind_ == pass_kind::count) todo.kept_from = lowest_kept(newest->revision, scopes_[scope].revisions_max);
      if (todo.kept_from != 0) tasks_.insert_or_assign(std::string(key), todo);
    }
    if (!out.is_full() && tasks_.size() < keys_max) return version_reader::step{};
    last = key;
    return version_reader::step{version_reader::walk::stop, {}};
  };
  if (auto damage = store.walk_range({.range = ranges_.back(), .visible = timestamp{~std::uint64_t{0}}, .cut = &last}, add))
    return damage;
  if (last.empty()) {
    ranges_.pop_back();
    return std::nullopt;
  }
  ranges_.back().from = last + '\0';
  // A walk among erased records takes time without reading versions.
  if (tasks_.empty()) out.versions = removed_history::versions_max;
  return std::nullopt;
}

// --- the versions to remove ---------------------------------------------------------------------------------------

std::optional<error> history_pass::step(const partition_store& store, const key_predicate& is_in_use, removed_history& out,
                                        std::set<std::string>& left) {
  out.kind = kind_;
  while (!is_done() && !out.is_full()) {
    if (tasks_.empty()) {
      auto damage = rows_left_ ? add_rows(store, out) : !ranges_.empty() ? add_keys(store, out) : count_extensions(store, out);
      if (!damage) continue;
      tasks_.clear();
      return damage;
    }
    const auto first = tasks_.begin();
    const auto is_over = run(store, first->first, first->second, is_in_use, out, left);
    if (!is_over) return is_over.error();
    if (*is_over) tasks_.erase(first);
  }
  return std::nullopt;
}

std::optional<error> history_pass::count_extensions(const partition_store& store, removed_history& out) {
  auto& [scope, counted] = *extended_.begin();
  auto& kept = counted.kept;
  bool is_over = true;
  const auto count = [&](timestamp extended) {
    if (unix_ms(extended) >= ends_ms_[scope]) return false;
    ++out.rows;
    kept.push_back(extended);
    if (kept.size() > scopes_[scope].revisions_max) {
      remove_former_expiry(counted.key, kept.front(), out.by_scope[scope]);
      kept.pop_front();
    }
    is_over = !out.is_full();
    return is_over;
  };
  const auto after = kept.empty() ? timestamp_at(scopes_[scope].collected_below_ms) : kept.back();
  if (auto damage = store.walk_extensions(counted.key, after, count)) return damage;
  if (is_over) extended_.erase(extended_.begin());
  return std::nullopt;
}

void history_pass::look_ahead(const partition_store& store) const {
  look_ahead_bound ahead(looked_ahead_keys);
  for (const auto& [key, todo] : tasks_) {
    if (!ahead.takes_next()) return;
    if (kind_ != pass_kind::count) static_cast<void>(store.latest(key));
    const auto is_above_floor = [&ahead, floor = todo.floor](std::string_view name, const version& older) {
      ahead.count(name.size() + std::max(older.value.size(), version_bytes_min));
      return place{older.revision, older.is_tombstone} >= floor && !ahead.is_full();
    };
    // An absent key may lose all its versions.
    const auto from = todo.after.value_or(place{std::numeric_limits<std::int64_t>::max(), true});
    static_cast<void>(store.walk_history({key, from.revision, from.is_tombstone}, is_above_floor));
  }
}

result<bool> history_pass::run(const partition_store& store, const std::string& key, task& todo, const key_predicate& is_in_use,
                               removed_history& out, std::set<std::string>& left) {
  if (kind_ == pass_kind::count) return remove_older(store, key, todo, out);
  const auto found = store.latest(key);
  if (!found) return found.error();
  if (!*found) return true;
  const auto& newest = **found;
  count_read(out, key, newest);
  const auto scope = scope_of(scopes_, key);
  const auto absent_ms = absent_from_ms(newest);
  bool is_absent = absent_ms < ends_ms_[scope] || KAHUNA_PLANTED("history.live_key_forgotten");
  if (is_absent && is_in_use(key)) {
    left.insert(key);
    is_absent = false;
  }

  if (is_absent && kind_ == pass_kind::forget) {
    if (todo.absent_by != newest.modified)
      todo = {.after = place{newest.revision, newest.is_tombstone},
              .after_ms = unix_ms(newest.created),
              .absent_by = newest.modified};
  } else if (const auto revisions_max = scopes_[scope].revisions_max;
             revisions_max != 0 && todo.after && todo.floor != place{}) {
    // The passes that count remove what is further back.
    const auto lowest = lowest_kept(newest.revision, revisions_max);
    if (*todo.after <= place{lowest, false}) todo.after.reset();
    todo.floor = std::max(todo.floor, place{lowest, true});
  }
  if (!is_absent) todo.absent_by = {};
  auto is_over = remove_older(store, key, todo, out);
  if (!is_over || !*is_over || !is_absent) return is_over;

  if (kind_ == pass_kind::replace) {
    if (newest.is_tombstone) return true;
    KAHUNA_SOMETIMES("history.expired_value_given_up");
    const auto stamp = std::max(timestamp_at(absent_ms), newest.created + 1);
    out.tombstones.push_back({key, {newest.revision, true, stamp, stamp, 0, {}}});
    out.name_bytes += key.size();
  }
  remove(key, newest, absent_ms, out);
  return true;
}

result<bool> history_pass::remove_older(const partition_store& store, const std::string& key, task& todo,
                                        removed_history& out) {
  if (!todo.after || *todo.after == first_version) return true;
  const auto end_ms = ends_ms_[scope_of(scopes_, key)];
  bool is_over = true;
  const auto look_at = [&](std::string_view, const version& older) {
    count_read(out, key, older);
    // A row may be read again after its key was forgotten and set anew. Its revision then says nothing of these versions.
    if (todo.absent_by == timestamp{} && unix_ms(older.created) > todo.after_ms) return false;
    const bool is_due = older.revision < todo.kept_from && todo.after_ms < end_ms;
    if (is_due || todo.absent_by != timestamp{})
      remove(key, older, todo.after_ms, out);
    else
      oldest_kept_ms_ = std::min(oldest_kept_ms_, todo.after_ms);
    todo.after = place{older.revision, older.is_tombstone};
    todo.after_ms = unix_ms(older.created);
    if (*todo.after < todo.floor && (kind_ != pass_kind::count || !older.is_tombstone)) return false;
    is_over = !out.is_full();
    return is_over;
  };
  if (auto damage = store.walk_history({key, todo.after->revision, todo.after->is_tombstone}, look_at)) return *damage;
  if (kind_ != pass_kind::count || *todo.after >= todo.floor || todo.after->is_tombstone || todo.after->revision == 0)
    return is_over;
  // A restore may raise a revision by more than one, and so outnumber more versions.
  const auto further = store.at_revision(key, todo.after->revision - 1);
  if (!further) return further.error();
  todo.floor = {};
  return !further->has_value();
}

void history_pass::remove(const std::string& key, const version& gone, std::uint64_t since_ms, removed_history& out) const {
  out.removals.push_back({key, gone.revision, gone.is_tombstone});
  out.name_bytes += key.size();
  auto& of_scope = out.by_scope[scope_of(scopes_, key)];
  of_scope.below_ms = std::max(of_scope.below_ms, since_ms + 1);
  of_scope.bytes += key.size() + gone.value.size();
}

}  // namespace kahuna::kv
