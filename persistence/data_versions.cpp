// The versions of a partition's keys in the family `main`: how they are written, removed, found and walked over.
#include <algorithm>
#include <numeric>
#include <utility>

#include "core/base/test_hooks/planted_bug.hpp"
#include "core/base/test_hooks/sometimes.hpp"
#include "core/kv/mvcc/key_without_history.hpp"
#include "messages/codec/portable_archive.hpp"
#include "persistence/data_store.hpp"
#include "persistence/record.hpp"

namespace kahuna::persistence {

namespace {

// What is erased is written out, and its place asked back, when that is so much.
constexpr std::uint64_t erased_bytes_noted = 1 << 20;
// Each change of a lock removes its small record, and measuring that in every file was a twentieth of what a lock cost. So one
// of so many such entries is measured, and counts for all.
constexpr std::uint64_t replacements_a_sample = 16;
constexpr std::size_t sampled_removals_max = 64;  // in an entry; more are collected history

// A seek costs about as much as so many steps over small versions, or one step over so many bytes.
constexpr int linear_steps_max = 8;
constexpr std::size_t linear_bytes_max = 1 << 10;
// A walk may be cut after it has spent so many steps on history. An absent key counts as much as a seek.
constexpr int history_steps_max = 2'000 * linear_steps_max;

// Keys have no NUL. So this is the least key that is greater, and it comes after all versions of the key.
std::string behind(std::string_view key) { return std::string(key) + '\x01'; }

// The same bound of a range, without a NUL.
std::string bound_of(std::string_view bound) {
  const auto nul = bound.find('\0');
  return nul == std::string_view::npos ? std::string(bound) : behind(bound.substr(0, nul));
}

std::optional<error> damage_of(const store_cursor& cursor, partition_id partition) {
  const auto damage = cursor.is_valid() ? std::nullopt : cursor.damage();
  if (!damage) return std::nullopt;
  return error{errc::data_corrupted, "partition " + std::to_string(partition.value) + ": " + damage->message};
}

}  // namespace

// --- writing ------------------------------------------------------------------------------------------------------

void data_store::put(std::span<const kv::mutation> mutations) {
  for (const auto& mutation : mutations) {
    const auto key = version_key(prefix(), mutation.key, mutation.version.revision, mutation.version.is_tombstone);
    auto record = sealed(key, mutation.version);
    unwritten_.put(family::main, key, std::move(record), mark_of(mutation.key));
  }
  index_.note_written(mutations);
}

// The versions of a key that go together are one place on disk.
void data_store::remove(std::span<const kv::removal> removals, bool has_writes) {
  if (removals.empty()) return;
  index_.note_removed(removals, has_writes);
  const auto is_replaced = [](const kv::removal& removal) { return kv::is_without_history(removal.key); };
  const auto weight =
      removals.size() <= sampled_removals_max && std::ranges::all_of(removals, is_replaced) ? replacements_a_sample : 1;
  const bool is_measured = weight == 1 || ++replacements_ % weight == 0;
  std::vector<key_range> places;
  const std::string* last_key = nullptr;
  for (const auto& removal : removals) {
    const auto key = version_key(prefix(), removal.key, removal.revision, removal.is_tombstone);
    unwritten_.erase(family::main, key, mark_of(removal.key));
    if (!is_measured) continue;
    // Up to the next older version: a range is measured by the blocks in which it begins and ends, and a large value is one
    // alone.
    const auto end =
        removal.revision > 0 ? version_key(prefix(), removal.key, removal.revision - 1, true) : prefix() + behind(removal.key);
    if (last_key == nullptr || *last_key != removal.key) places.push_back({key, end});
    places.back().from = std::min(places.back().from, key);
    places.back().to = std::max(places.back().to, end);
    last_key = &removal.key;
  }
  const auto bytes = is_measured ? store_->file_bytes_of(places, family::main) * weight : 0;
  if (bytes == 0) return;
  for (const auto& place : places) {
    erased_.from = erased_bytes_ == 0 ? place.from : std::min(erased_.from, place.from);
    erased_.to = erased_bytes_ == 0 ? place.to : std::max(erased_.to, place.to);
    erased_bytes_ += bytes / places.size() + 1;
  }
  if (erased_bytes_ < erased_bytes_noted) return;
  // An idle store would not write these deletions by itself.
  unwritten_.write_all();
  store_->note_erased(std::exchange(erased_, {}), std::exchange(erased_bytes_, 0));
}

// --- one key ------------------------------------------------------------------------------------------------------

std::unique_ptr<store_cursor> data_store::cursor_for(std::string_view key, reading how) const {
  return read_key(key, [&](const auto& source) {
    return source.cursor(family::main, versions_of(prefix(), key), how, stepping::with_gaps);
  });
}

result<std::optional<kv::version>> data_store::latest(std::string_view key) const {
  auto found = latest_within(key, kv::any_value_bytes);
  if (!found) return found.error();
  return std::move(found->newest);
}

result<kv::bounded_version> data_store::latest_within(std::string_view key, std::uint32_t value_bytes_max) const {
  return read_key(key, [&](const auto& source) { return lookup_of(key).newest(source, value_bytes_max); });
}

// The key's next reader reports damage.
kv::attempted_version data_store::attempt_latest(std::string_view key, std::uint32_t value_bytes_max) const {
  read_attempt attempt(*this);
  auto lookup = lookup_of(key);
  auto row = read_key(key, [&](const auto& source) { return lookup.row(source, value_bytes_max); });
  if (row)
    if (auto found = read_key(key, [&](const auto& source) { return lookup.newest(source, *row, value_bytes_max); }))
      return {std::move(*found)};
  if (!attempt.has_missed()) return {};
  // Other threads cannot see what is not written yet.
  if (unwritten_.may_hold(mark_of(key)) && !KAHUNA_PLANTED("cold.fetch_misses_unwritten_version"))
    return {.rest = [missed = std::move(attempt.missed)] {
      for (const auto& fetch : missed) fetch();
      return std::optional<kv::bounded_version>();
    }};
  return {.rest = [&source = std::as_const(*store_), lookup = std::move(lookup), key = std::string(key), row = std::move(row),
                   value_bytes_max] {
    const key_lookup own{lookup.partition, lookup.prefix, key, lookup.reach};
    auto found = row ? own.newest(source, *row, value_bytes_max) : own.newest(source, value_bytes_max);
    return found ? std::optional(std::move(*found)) : std::nullopt;
  }};
}

result<std::optional<kv::version>> data_store::at_revision(std::string_view key, std::int64_t revision) const {
  return read_key(key, [&](const auto& source) { return lookup_of(key).exact(source, revision, false); });
}

// Extensions before format level 10 have left no former expiry. The next expiry that is known stands in for it.
result<kv::former_expiry> data_store::expiry_at(std::string_view key, const kv::version& stored, timestamp moment) const {
  const kv::former_expiry last{stored.modified, stored.expires_at_ms};
  if (stored.modified <= moment) return last;
  const auto former = changes_.former_expiry_after(key, moment, stored.modified);
  if (!former) return damaged(key, former.error().message);
  if (*former) KAHUNA_SOMETIMES("store.former_expiry_read");
  return former->value_or(last);
}

// Returns nullopt if the index does not tell.
result<std::optional<kv::bounded_version>> data_store::newest_if_visible(std::string_view key, timestamp visible) const {
  return read_key(key, [&](const auto& source) -> result<std::optional<kv::bounded_version>> {
    const auto lookup = lookup_of(key);
    auto row = lookup.row(source, kv::any_value_bytes);
    if (!row) return row.error();
    if (*row ? (*row)->version.created > visible : lookup.reach != index_reach::all)
      return std::optional<kv::bounded_version>();
    auto found = lookup.newest(source, std::move(*row), kv::any_value_bytes);
    if (!found) return found.error();
    return std::optional(std::move(*found));
  });
}

// Linear for a while; then, where many are newer, by bisection: stamps rise with revisions. So a list that reads a moment that
// is past is not held up by a key that is written all the time.
result<data_store::seen_version> data_store::newest_created_by(timestamp visible, store_cursor& cursor,
                                                               std::string_view key) const {
  const auto versions = versions_key(prefix(), key);
  seen_version seen;
  std::int64_t high = kv::no_revision;  // of the last invisible one
  // Stops at the first visible one of the next few.
  const auto look_at_next = [&](int steps_max) -> std::optional<error> {
    for (; steps_max > 0 && is_at_version(cursor, versions); --steps_max, cursor.next()) {
      auto version = decode_version(partition_, cursor.key(), cursor.value());
      if (!version) return version.error();
      if (version->created <= visible) {
        seen.version = std::move(*version);
        break;
      }
      seen.has_newer = true;
      high = version->revision;
    }
    return std::nullopt;
  };
  if (auto damage = look_at_next(linear_steps_max)) return *damage;
  if (seen.version || !is_at_version(cursor, versions)) return seen;

  const auto seek = [&](std::int64_t revision) { cursor.seek(version_key(prefix(), key, revision, true)); };
  // The first version at or below `low` is visible, or there is none; the first at or below `high` is not.
  for (std::int64_t low = kv::no_revision; low + 1 < high;) {
    const auto middle = std::midpoint(low, high);
    seek(middle);
    if (is_at_version(cursor, versions)) {
      auto version = decode_version(partition_, cursor.key(), cursor.value());
      if (!version) return version.error();
      (version->created <= visible ? low : high) = middle;
    } else {
      if (auto damage = damage_of(cursor, partition_)) return *damage;
      low = middle;
    }
  }
  // What is wanted comes right after the invisible ones of revision `high`: a tombstone and a value.
  seek(high);
  if (auto damage = look_at_next(3)) return *damage;
  return seen;
}

// --- walks --------------------------------------------------------------------------------------------------------

// One walk over keys. If only live keys are wanted, it follows the index, unless that is not built yet or the view is too old.
class data_store::walker {
 public:
  walker(const data_store& store, const kv::key_walk& asked)
      : store_(store), asked_(asked), prefix_(store.prefix()), keys_{bound_of(asked.range.from), bound_of(asked.range.to)} {
    if (asked.live_at_ms && !is_one_key() && store.reads_index_ && store.index_.covers(asked.visible, *asked.live_at_ms))
      indexed_.emplace(store.index_, keys_, asked);
  }

  std::optional<error> run(const visitor& visit) {
    if (is_one_key()) {
      auto found = store_.newest_if_visible(keys_.from, asked_.visible);
      if (!found) return found.error();
      if (auto damage = *found ? take_back_extensions(keys_.from, (*found)->newest) : std::nullopt) return damage;
      if (*found && (*found)->newest) visit(keys_.from, &*(*found)->newest);
      if (*found) return std::nullopt;
    }
    while (keys_.to.empty() || keys_.from < keys_.to) {
      const auto seen = indexed_ ? read_indexed() : read_next();
      if (!seen && indexed_ && current_attempt() != nullptr) look_ahead();
      if (!seen) return seen.error();
      if (!*seen) break;
      ++keys_read_;
      const auto& [version, has_newer] = **seen;
      const auto next = version || has_newer ? visit(key(), version ? &*version : nullptr) : step{};
      if (next.what == walk::stop) break;
      const bool is_history = !has_newer && !(version && version->is_live(unix_ms(store_.applied_.stamp)));
      if (asked_.live_at_ms && is_history) history_steps_ += linear_steps_max;
      pass(key());
      if (next.what == walk::skip_to) skip_to(bound_of(next.target));
      if (asked_.cut != nullptr && is_spent()) {
        KAHUNA_SOMETIMES("store.walk_cut");
        *asked_.cut = key();
        break;
      }
    }
    return std::nullopt;
  }

 private:
  std::string_view key() const {
    return std::string_view(versions_).substr(partition_bytes, versions_.size() - partition_bytes - 1);
  }
  void set_key(std::string_view key) { versions_.assign(prefix_).append(key).push_back('\0'); }
  void pass(std::string_view key) { asked_.is_reversed ? keys_.to.assign(key) : keys_.from.assign(key) += '\x01'; }
  void skip_to(const std::string& bound) {
    if (asked_.is_reversed)
      keys_.to = std::clamp(bound, behind(""), keys_.to);  // an empty end would be no bound
    else
      keys_.from = std::max(keys_.from, bound);
  }

  bool is_one_key() const {
    return !asked_.is_reversed && keys_.to.size() == keys_.from.size() + 1 && keys_.to == behind(keys_.from);
  }
  bool is_spent() const {
    return history_steps_ >= history_steps_max || (cursor_ && cursor_->is_spent()) || (indexed_ && indexed_->is_spent());
  }

  std::optional<error> take_back_extensions(std::string_view key, std::optional<kv::version>& seen) const {
    if (!seen) return std::nullopt;
    const auto then = store_.expiry_at(key, *seen, asked_.visible);
    if (!then) return then.error();
    seen->modified = then->modified;
    seen->expires_at_ms = then->expires_at_ms;
    return std::nullopt;
  }

  // Goes to the next key of the index. Returns nothing at the end of the walk.
  result<std::optional<seen_version>> read_indexed() {
    const auto found = indexed_->next(keys_);
    if (!found) return found.error();
    if (*found == nullptr) return std::optional<seen_version>();
    const auto& row = (*found)->row;
    set_key((*found)->key);
    note_omitted(0);
    if (row ? row->version.modified > asked_.visible : (*found)->is_departed) {
      auto older = store_.latest_by(key(), asked_.visible);
      if (!older) return older.error();
      return std::optional(seen_version{std::move(*older), true});
    }
    if (!row) return std::optional(seen_version{});
    if (asked_.omits_values || !row->version.is_live(*asked_.live_at_ms)) {
      note_omitted(row->value_bytes - row->version.value.size());
      return std::optional(seen_version{row->version});
    }
    if (row->has_value()) return std::optional(seen_version{row->version});
    auto version = store_.at_revision(key(), row->version.revision);
    if (!version) return version.error();
    if (!*version) return store_.damaged(key(), "the index of present keys names a version that is not stored");
    return std::optional(seen_version{std::move(*version)});
  }

  // After a miss, this tries the values of as many keys again, so that they are fetched together.
  void look_ahead() {
    if (versions_.empty() || asked_.omits_values) return;
    pass(key());
    for (auto ahead = current_attempt()->ahead_of(keys_read_); ahead.takes_next();) {
      const auto found = keys_.to.empty() || keys_.from < keys_.to ? indexed_->next(keys_) : nullptr;
      if (!found || *found == nullptr) return;
      if (const auto& row = (*found)->row) {
        if (!row->has_value()) static_cast<void>(store_.at_revision((*found)->key, row->version.revision));
        ahead.count(row->value_bytes);
      }
      pass((*found)->key);
    }
  }

  void note_omitted(std::size_t bytes) const {
    if (asked_.omitted_bytes != nullptr) *asked_.omitted_bytes = bytes;
  }

  // Goes to the next key that has versions. Returns nothing at the end of the walk.
  result<std::optional<seen_version>> read_next() {
    cursor_ ? move_on() : open();
    std::optional<seen_version> found;
    if (cursor_->is_valid()) {
      set_key(user_key(cursor_->key()));
      if (key().empty()) return store_.damaged(cursor_->key(), "no version of a key is stored so");
      if (asked_.is_reversed) seek(versions_);
      auto seen = store_.newest_created_by(asked_.visible, *cursor_, key());
      if (!seen) return seen.error();
      if (auto damage = take_back_extensions(key(), seen->version)) return *damage;
      found = std::move(*seen);
    }
    if (auto damage = damage_of(*cursor_, store_.partition_)) return *damage;
    return found;
  }

  void open() {
    const auto stored = stored_range(prefix_, keys_);
    cursor_ = is_one_key() ? store_.cursor_for(keys_.from)
                           : store_.unwritten_.cursor(family::main, stored, reading::often, stepping::with_gaps);
    asked_.is_reversed ? cursor_->seek_before(stored.to) : cursor_->seek(stored.from);
  }

  void seek(std::string_view stored) {
    history_steps_ += linear_steps_max;
    cursor_->seek(stored);
  }

  void move_on() {
    if (asked_.is_reversed) return cursor_->seek_before(prefix_ + keys_.to);
    const auto is_in_key = [&] { return cursor_->is_valid() && cursor_->key().starts_with(versions_); };
    if (is_in_key()) cursor_->next();
    for (std::size_t bytes = 0; is_in_key() && !cursor_->is_at_gap(); cursor_->next()) {
      ++history_steps_;
      bytes += cursor_->key().size() + cursor_->value().size();
      if (bytes > linear_bytes_max) break;
    }
    if (cursor_->is_valid() && cursor_->key().substr(partition_bytes) < keys_.from) seek(prefix_ + keys_.from);
  }

  const data_store& store_;
  const kv::key_walk& asked_;
  const std::string prefix_;
  key_range keys_;                        // that are left
  std::unique_ptr<store_cursor> cursor_;  // made when it is first needed
  std::string versions_;                  // versions_key() of the present key
  std::int64_t history_steps_ = 0;
  std::size_t keys_read_ = 0;
  std::optional<present_index::reader> indexed_;
};

std::optional<error> data_store::walk_range(const kv::key_walk& asked, const visitor& visit) const {
  return walker(*this, asked).run(visit);
}

std::optional<error> data_store::walk_after(const std::optional<kv::version_position>& from, store_cursor& cursor,
                                            const version_visitor& visit, std::optional<kv::version_position>* cut) const {
  const auto place = from ? version_key(prefix(), from->key, from->revision, from->is_tombstone) : prefix();
  cursor.seek(place);
  if (cursor.is_valid() && cursor.key() == place) cursor.next();
  for (; cursor.is_valid(); cursor.next()) {
    const auto stored = cursor.key();
    if (!cursor.is_at_gap()) {
      auto version = decode_version(partition_, stored, cursor.value());
      if (!version) return version.error();
      if (!visit(user_key(stored), *version)) break;
    } else if (cut != nullptr && cursor.is_spent() && !user_key(stored).empty()) {
      const auto revision = ~read_be64(stored.data() + stored.size() - version_suffix_bytes + 1);
      *cut = kv::version_position{std::string(user_key(stored)), static_cast<std::int64_t>(revision), stored.back() == 0};
      break;
    }
  }
  return damage_of(cursor, partition_);
}

std::optional<error> data_store::walk_versions(const std::optional<kv::version_position>& from, const version_visitor& visit,
                                               std::optional<kv::version_position>* cut) const {
  return walk_after(from, *unwritten_.cursor(family::main, range_of_prefix(prefix()), reading::once, stepping::with_gaps),
                    visit, cut);
}

std::optional<error> data_store::walk_unflushed(const kv::version_position& from, const std::string& to,
                                                const version_visitor& visit, std::optional<kv::version_position>& cut) const {
  const auto range = stored_range(prefix(), {"", to});
  return walk_after(from, *unwritten_.cursor(family::main, range, reading::unflushed, stepping::with_gaps), visit, &cut);
}

std::optional<error> data_store::walk_history(const kv::version_position& from, const version_visitor& visit) const {
  return walk_after(from, *cursor_for(from.key, reading::once), visit, nullptr);
}

}  // namespace kahuna::persistence
