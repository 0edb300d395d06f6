#include "persistence/index/present_index.hpp"

#include "core/base/check.hpp"
#include "core/base/test_hooks/planted_bug.hpp"
#include "core/base/test_hooks/sometimes.hpp"
#include "core/kv/mvcc/key_without_history.hpp"
#include "messages/codec/portable_archive.hpp"
#include "persistence/migration/lift.hpp"
#include "persistence/record.hpp"

namespace kahuna::persistence {

namespace {

// For each row that is written with an expiry, so many rows of the list of changes are checked, to catch up.
constexpr std::size_t expiries_for_each = 2;
// Each check opens a cursor, so entries wait until this part of a slice is due.
constexpr std::size_t due_part_of_slice = 8;

error damaged_index(const std::string& what) { return {errc::data_corrupted, "the index of present keys is damaged: " + what}; }

bool is_by_view(timestamp stamp, timestamp visible, std::uint64_t live_at_ms) {
  return stamp <= visible && unix_ms(stamp) <= live_at_ms;
}

}  // namespace

result<std::optional<index_row>> row_in(std::string_view stored_key, const result<std::optional<std::string>>& record,
                                        std::size_t value_bytes_max) {
  if (!record) return damaged_index(record.error().message);
  if (!*record) return std::optional<index_row>();
  auto row = decode_index_row(stored_key, **record, value_bytes_max);
  if (row) return std::optional(std::move(*row));
  const auto key = stored_key.substr(rows_prefix_bytes, stored_key.size() - rows_prefix_bytes - 1);
  return damaged_index("key " + printable(key) + ": " + row.error().message);
}

std::optional<error> present_index::open(const std::string& prefix, timestamp applied) {
  prefix_ = prefix;
  rows_prefix_ = rows_prefix(prefix, presence::present);
  progress_key_ = prefix + 'S';
  progress_.reset();
  next_expiry_ = departed_upto_ = {};
  expiries_due_ = departed_bytes_ = 0;
  departed_.clear();
  erased_.clear();
  auto found = find_record<index_progress>(unwritten_, family::index, progress_key_);
  if (!found) return damaged_index(found.error().message);
  progress_ = std::move(*found);
  if (!progress_) return std::nullopt;
  lift(*progress_);
  if (building_after() != nullptr) KAHUNA_SOMETIMES("index.found_half_built");
  if (building_after() != nullptr && KAHUNA_PLANTED("index.half_built_taken_for_whole"))
    progress_->built_upto = progress_->filled_upto = std::nullopt;
  // The log repeats the deletions after the checkpoint, but not what this replica has erased or left out by itself.
  forgotten_upto_ = std::max(applied, progress_->applied);
  return std::nullopt;
}

void present_index::store_progress(timestamp applied) {
  progress_->applied = std::max(progress_->applied, applied);
  unwritten_.put(family::index, progress_key_, encode_record(progress_key_, *progress_));
}

void present_index::checkpoint(timestamp applied) {
  if (has_begun()) store_progress(applied);
}

index_reach present_index::reach_of(std::string_view key) const {
  if (!has_begun()) return index_reach::none;
  return progress_->filled_upto && key > *progress_->filled_upto ? index_reach::some : index_reach::all;
}

result<std::optional<index_row>> present_index::find(std::string_view key, index_reach reach) const {
  return find_row(unwritten_, prefix_, key, reach, 0);
}

bool present_index::covers(timestamp visible, std::uint64_t live_at_ms) const {
  return has_begun() && !progress_->built_upto && is_by_view(forgotten_upto_, visible, live_at_ms);
}

// --- building -----------------------------------------------------------------------------------------------------

void present_index::begin(timestamp applied, bool is_empty) {
  KAHUNA_CHECK(!has_begun() && changes_.has_begun());
  const auto start = is_empty ? std::nullopt : std::optional<std::string>("");
  progress_ = index_progress{.built_upto = start, .expiry_stamp = applied, .is_full = true, .filled_upto = start};
  forgotten_upto_ = applied;
  store_progress(applied);
}

const std::string* present_index::building_after() const {
  return has_begun() && progress_->filled_upto ? &*progress_->filled_upto : nullptr;
}

// The progress is stored in one batch with the rows, so a crash loses both or neither.
void present_index::add_built(const std::vector<std::pair<std::string, index_row>>& newest, std::optional<std::string> upto,
                              timestamp applied) {
  // After a crash, the expiries may have been checked beyond the applied stamp.
  const auto absent_by = std::max(applied, progress_->expiry_stamp);
  for (const auto& [key, row] : newest) row.version.is_live(unix_ms(absent_by)) ? put_present(key, row) : put_absent(key, row);
  if (auto& built_upto = progress_->built_upto; built_upto && (!upto || *upto > *built_upto)) {
    built_upto = upto;
    forgotten_upto_ = std::max(forgotten_upto_, absent_by);
  }
  progress_->filled_upto = std::move(upto);
  store_progress(applied);
}

// --- applying -----------------------------------------------------------------------------------------------------

// The key's other row stays, because erasing it would double the rows that a set writes.
void present_index::put_present(std::string_view key, index_row row) {
  const auto stored = row_key(prefix_, presence::present, key);
  unwritten_.put(family::index, stored, encode_index_row(stored, row), mark_of(key));
  if (!KAHUNA_PLANTED("index.row_in_an_erased_run_missed")) erased_.note_written(stored);
  const auto expires_at_ms = row.version.expires_at_ms;
  if (expires_at_ms == 0 || expires_at_ms > unix_ms(never)) return;
  next_expiry_ = std::min(next_expiry_, timestamp_at(expires_at_ms));
  expiries_due_ += expiries_for_each;
}

void present_index::put_absent(std::string_view key, index_row row) {
  if (!row.version.is_tombstone && KAHUNA_PLANTED("index.expired_key_loses_its_revision")) return;
  row.version.value = {};
  const auto stored = row_key(prefix_, presence::absent, key);
  unwritten_.put(family::index, stored, encode_index_row(stored, row), mark_of(key));
}

void present_index::depart(std::string_view key, const index_row& last) {
  unwritten_.erase(family::index, row_key(prefix_, presence::present, key), mark_of(key));
  put_absent(key, last);
  has_erased_ = true;
  const auto& v = last.version;
  const auto absent_from = v.is_tombstone ? v.created : std::max(v.created, timestamp_at(v.expires_at_ms));
  if (absent_from <= forgotten_upto_ || kv::is_without_history(key) || KAHUNA_PLANTED("index.departed_key_forgotten")) return;
  departed_.push_back({std::string(key), absent_from});
  departed_bytes_ += sizeof(departure) + key.size();
  departed_upto_ = std::max(departed_upto_, absent_from);
  for (; departed_bytes_ > limits_.departed_bytes_max; departed_.pop_front()) {
    forgotten_upto_ = std::max(forgotten_upto_, departed_.front().absent_from);
    departed_bytes_ -= sizeof(departure) + departed_.front().key.size();
  }
}

// Most removals concern old versions, and leave the rows. An entry that writes anything and removes the newest version of a key
// without history also writes the key's next one. Damage is reported by the row's next reader.
void present_index::note_removed(std::span<const kv::removal> removals, bool has_writes) {
  if (!has_begun()) return;
  std::vector<std::string_view> gone;
  const std::string* looked_up = nullptr;
  std::optional<index_row> row;
  for (const auto& removal : removals) {
    if (has_writes && kv::is_without_history(removal.key)) continue;
    if (looked_up == nullptr || *looked_up != removal.key) {
      auto found = find(removal.key, reach_of(removal.key));
      row = found ? std::move(*found) : std::nullopt;
      looked_up = &removal.key;
    }
    if (row && row->version.revision == removal.revision && row->version.is_tombstone == removal.is_tombstone)
      gone.emplace_back(removal.key);
  }
  for (const auto key : gone) {
    unwritten_.erase(family::index, row_key(prefix_, presence::present, key), mark_of(key));
    unwritten_.erase(family::index, row_key(prefix_, presence::absent, key), mark_of(key));
  }
}

// A version counts as absent if it has expired before the checked place or before it was written, since no check would find it.
void present_index::note_written(std::span<const kv::mutation> mutations) {
  if (!has_begun()) return;
  for (const auto& [key, version, replaced] : mutations) {
    const auto* built = building_after();
    if (built != nullptr && key <= *built && KAHUNA_PLANTED("index.write_during_the_build_missed")) continue;
    const auto judged = std::max(progress_->expiry_stamp, version.created);
    auto row = index_row_of(version, limits_.value_bytes_max);
    version.is_live(unix_ms(judged)) ? put_present(key, std::move(row)) : depart(key, row);
  }
}

void present_index::keep_pace(timestamp applied, std::uint64_t unlisted_below_ms) {
  if (!has_begun()) return;
  const bool is_awaited = needs_expiries_from_ms() < unlisted_below_ms;
  if (next_expiry_ <= applied && !is_awaited && expiries_due_ * due_part_of_slice < limits_.slice_keys) return;
  // Damage is reported by the next step in the background.
  static_cast<void>(erase_expired(applied, is_awaited ? limits_.slice_keys : std::min(expiries_due_, limits_.slice_keys)));
}

// Only an applied entry makes an expiry certain. A transaction may still extend the key by an earlier stamp, and then writes
// the row again.
std::optional<error> present_index::erase_expired(timestamp applied, std::size_t rows_max) {
  if (!has_begun()) return std::nullopt;
  std::vector<std::pair<std::string, index_row>> expired;
  std::optional<std::pair<timestamp, std::string>> rest;  // the first row that is due and was not checked
  std::size_t rows = 0;
  std::optional<error> unread;
  if (next_expiry_ <= applied) {
    auto next = never;
    const auto stop_at = [&](const kv::change_row& change) {
      if (rest) return;
      next = change.stamp;
      if (change.stamp <= applied) rest.emplace(change.stamp, change.key);
    };
    const auto check = [&](const kv::change_row& change) {
      // Several rows may have one stamp and key. A slice that ended among its first ones would make no progress.
      const bool is_at_start = rows != 0 && change.stamp == progress_->expiry_stamp && change.key == progress_->expiry_key;
      if (change.stamp > applied || (rows >= rows_max && !is_at_start)) {
        stop_at(change);
        return false;
      }
      ++rows;
      if (change.what != kv::change_row::kind::expires) return true;
      const auto row = find_present(change.key);
      // The rest of the slice is still tried, so that a read_attempt collects its misses together.
      if (!row && !unread) unread = row.error();
      if (unread)
        stop_at(change);
      else if (*row && (!(*row)->version.is_live(unix_ms(change.stamp)) || KAHUNA_PLANTED("index.void_expiry_believed")))
        expired.emplace_back(change.key, **row);
      return true;
    };
    if (auto damage = changes_.walk_rows(progress_->expiry_stamp, progress_->expiry_key, check)) return damage;
    next_expiry_ = next;
  }
  expiries_due_ = rest ? expiries_due_ - std::min(expiries_due_, rows) : 0;
  if (rest || applied >= progress_->expiry_stamp) {
    progress_->expiry_stamp = rest ? rest->first : applied;
    progress_->expiry_key = rest ? std::move(rest->second) : std::string();
  }
  if (!expired.empty()) KAHUNA_SOMETIMES("index.expired_row_erased");
  for (const auto& [key, last] : expired) depart(key, last);
  if (rows != 0) store_progress(applied);
  return unread;
}

// --- reading ------------------------------------------------------------------------------------------------------

present_index::reader::reader(const present_index& index, const key_range& keys, const kv::key_walk& asked)
    : index_(index),
      is_reversed_(asked.is_reversed),
      value_bytes_max_(asked.omits_values ? 0 : SIZE_MAX),
      cursor_(
          index.unwritten_.cursor(family::index, stored_range(index.rows_prefix_, keys), reading::often, stepping::with_gaps)) {
  if (is_by_view(index.departed_upto_, asked.visible, *asked.live_at_ms)) return;
  for (const auto& [key, absent_from] : index.departed_)
    if (!is_by_view(absent_from, asked.visible, *asked.live_at_ms) && keys.contains(key)) departed_.emplace_back(key);
  is_reversed_ ? std::sort(departed_.begin(), departed_.end()) : std::sort(departed_.rbegin(), departed_.rend());
}

result<const present_index::reader::place*> present_index::reader::next(const key_range& left) {
  if (!is_at_end_ && (stored_.key.empty() || !left.contains(stored_.key)))
    if (auto damage = move(left)) return *damage;
  while (!departed_.empty() && !left.contains(departed_.back())) departed_.pop_back();
  const place* found = is_at_end_ ? nullptr : &stored_;
  if (departed_.empty()) return found;
  const auto key = departed_.back();
  if (found != nullptr && (key == found->key ? found->row.has_value() : (key < found->key) == is_reversed_)) return found;
  KAHUNA_SOMETIMES("index.departed_key_read");
  departure_ = {std::string(key), std::nullopt, true};
  found = &departure_;
  return found;
}

std::optional<error> present_index::reader::move(const key_range& left) {
  auto passed = stored_range(index_.rows_prefix_, left);
  auto sought = passed;
  const bool has_jumped = index_.erased_.narrow(sought, is_reversed_);
  if (has_jumped) KAHUNA_SOMETIMES("index.erased_rows_jumped_over");
  is_at_end_ = sought.from >= sought.to;
  if (is_at_end_) return std::nullopt;
  const bool is_in_run = has_jumped || (!stored_.key.empty() && !stored_.row);
  const bool is_next = !has_jumped && stored_.row && left.from == stored_.key + '\x01';
  is_reversed_ ? cursor_->seek_before(sought.to) : is_next ? cursor_->next() : cursor_->seek(sought.from);
  is_at_end_ = !cursor_->is_valid();
  if (const auto damage = is_at_end_ ? cursor_->damage() : std::nullopt) return damaged_index(damage->message);
  if (auto damage = is_at_end_ ? std::nullopt : take_row()) return damage;
  if (!is_in_run && (is_at_end_ || stored_.row)) return std::nullopt;
  if (!is_at_end_) {
    auto& bound = is_reversed_ ? passed.from : passed.to;
    bound = index_.rows_prefix_ + stored_.key;
    // A gap's key belongs to the run, and a row's does not.
    if (is_reversed_ == stored_.row.has_value()) bound += '\x01';
  }
  index_.erased_.add(std::move(passed));
  return std::nullopt;
}

std::optional<error> present_index::reader::take_row() {
  const auto stored = cursor_->key();
  const auto start = index_.rows_prefix_.size();
  if (stored.size() <= start + 1 || stored.find('\0', start) != stored.size() - 1)
    return damaged_index("no row is stored under " + printable(stored));
  stored_.key = stored.substr(start, stored.size() - start - 1);
  stored_.row.reset();
  if (!cursor_->is_at_gap()) {
    auto row = decode_index_row(stored, cursor_->value(), value_bytes_max_);
    if (!row) return damaged_index("key " + printable(stored_.key) + ": " + row.error().message);
    stored_.row = std::move(*row);
  } else if (is_reversed_) {
    // A backward step may end among the overwritten rows of a key that is present.
    auto row = find_row(index_.unwritten_, index_.prefix_, stored_.key, index_reach::present, value_bytes_max_);
    if (!row) return row.error();
    stored_.row = std::move(*row);
  }
  return std::nullopt;
}

}  // namespace kahuna::persistence
