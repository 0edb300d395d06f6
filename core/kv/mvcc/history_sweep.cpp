#include "core/kv/mvcc/history_sweep.hpp"

#include <algorithm>
#include <limits>
#include <utility>

#include "core/routing/hash_slices.hpp"

namespace kahuna::kv {

namespace {

// etcd's key space is swept by its own rules (core/etcd/state_machine.hpp).
version_position after_etcd() {
  std::string past(routing::etcd_prefix);
  ++past.back();
  return {std::move(past), std::numeric_limits<std::int64_t>::max(), true};
}

}  // namespace

void history_sweep::reset() {
  position_.reset();
  current_.reset();
  is_written_ = true;
  next_round_ms_ = next_due_ms_ = 0;
  oldest_kept_ms_ = 0;
  oldest_held_ms_ = history_hold::nothing;
  has_removed_ = false;
}

void history_sweep::limit(const history_limits& limits) {
  if (limits == limits_) return;
  limits_ = limits;
  reset();
}

void history_sweep::press(routing::disk_room tightest) {
  if (tightest == tightest_) return;
  tightest_ = tightest;
  if (!is_pressed()) pressed_age_ms_ = 0;
  if (tightest_ >= routing::disk_room::full) pressed_age_ms_ = pressed_age_ms_min;
  reset();
}

std::uint64_t history_sweep::age_ms_max() const {
  if (pressed_age_ms_ == 0 || limits_.age_ms_max == 0) return std::max(pressed_age_ms_, limits_.age_ms_max);
  return std::min(pressed_age_ms_, limits_.age_ms_max);
}

// The first round under pressure only learns how old history is.
void history_sweep::end_round(std::uint64_t now_ms) {
  position_.reset();
  next_round_ms_ = now_ms + (is_pressed() && has_removed_ ? pressed_rest_ms : rest_ms);
  ++rounds_;
  if (is_pressed() && pressed_age_ms_ != pressed_age_ms_min && oldest_kept_ms_ != 0) {
    const auto oldest_ms = now_ms - std::min(now_ms, oldest_kept_ms_);
    pressed_age_ms_ = std::max(oldest_ms / 2, pressed_age_ms_min);
    is_written_ = true;
  }
  oldest_kept_ms_ = 0;
  has_removed_ = false;
}

result<history_sweep::found> history_sweep::step_over(const partition_store& store, std::uint64_t now_ms,
                                                      const std::function<bool(std::string_view)>& is_in_use) {
  found out;
  if (!limits_.has_any() && !is_pressed()) return out;
  if (!position_) {
    const bool is_something_due = next_due_ms_ != 0 && next_due_ms_ <= now_ms;
    const bool is_something_released = oldest_held_ms_ != history_hold::nothing && !is_held(oldest_held_ms_, now_ms);
    if (now_ms < next_round_ms_ || !(is_written_ || is_something_due || is_something_released)) return out;
    is_written_ = false;
    next_due_ms_ = 0;
    oldest_held_ms_ = history_hold::nothing;
  }
  // A key that the last step did not reach the end of may have been written since.
  if (current_ && current_->newest) {
    const auto newest = store.latest(current_->key);
    if (!newest) return newest.error();
    if (is_in_use(current_->key) || !*newest || (*newest)->modified != current_->modified) current_->is_whole = false;
  }

  std::size_t looked_at = 0;
  std::size_t bytes = 0;
  std::size_t removals_counted = 0;
  std::size_t removal_bytes = 0;
  bool is_cut = false;
  const auto visit = [&](std::string_view key, const version& v) {
    if (key.starts_with(routing::etcd_prefix)) {
      end_key(out);
      position_ = after_etcd();
      is_cut = true;
      return false;
    }
    for (; removals_counted < out.removals.size(); ++removals_counted) removal_bytes += out.removals[removals_counted].key.size();
    if (looked_at == versions_per_step_max || bytes >= bytes_per_step_max || removal_bytes >= removal_bytes_per_step_max) {
      // The key that was looked at last ends here, where this is another one.
      if (current_->key != key) end_key(out);
      is_cut = true;
      return false;
    }
    ++looked_at;
    bytes += key.size() + v.value.size();
    if (!current_ || current_->key != key) {
      end_key(out);
      begin_key(key, v, now_ms, is_in_use(key));
    }
    look_at(v, now_ms, out);
    position_ = version_position{std::string(key), v.revision, v.is_tombstone};
    return true;
  };
  std::optional<version_position> gap;
  if (auto damage = store.walk_versions(position_, visit, &gap)) return *damage;
  if (gap) {
    if (current_ && current_->key != gap->key) end_key(out);
    position_ = gap->key.starts_with(routing::etcd_prefix) ? after_etcd() : std::move(*gap);
    is_cut = true;
  }
  if (!is_cut) end_key(out);
  has_removed_ |= !out.removals.empty();
  if (!is_cut) end_round(now_ms);
  return out;
}

void history_sweep::begin_key(std::string_view key, const version& newest, std::uint64_t now_ms, bool is_in_use) {
  key_state state;
  state.key = key;
  state.is_in_use = is_in_use;
  state.is_whole = true;
  state.modified = newest.modified;
  if (newest.is_tombstone)
    state.absent_ms = unix_ms(newest.created);
  else if (newest.expires_at_ms != 0)
    state.absent_ms = newest.expires_at_ms;
  if (state.absent_ms != 0 && age_ms_max() != 0) {
    const auto due_ms = state.absent_ms + std::max(age_ms_max(), grace_ms);
    const bool is_due = due_ms <= now_ms;
    state.is_forgotten = is_due && !is_held(state.absent_ms, now_ms);
    if (!is_due) becomes_due(due_ms);
    if (is_due && !state.is_forgotten) note_held(state.absent_ms);
  }
  if (state.absent_ms != 0 && !state.is_forgotten) note_kept(state.absent_ms);
  current_ = std::move(state);
}

void history_sweep::look_at(const version& v, std::uint64_t now_ms, found& out) {
  auto& key = *current_;
  const bool is_newest = key.newer_created == timestamp{};
  const auto superseded_ms = unix_ms(key.newer_created);
  key.newer_created = v.created;
  removal this_version{key.key, v.revision, v.is_tombstone};
  if (is_newest) {
    // Only the whole of a key takes the newest along; what is in use is not the newest any more.
    if (key.is_forgotten && !key.is_in_use) key.newest = std::move(this_version);
    key.values_kept += !v.is_tombstone;
    return;
  }
  if (key.is_in_use) return;

  bool is_removed = key.is_forgotten;
  if (!is_removed) {
    const bool is_too_many = limits_.revisions_max != 0 && key.values_kept >= limits_.revisions_max;
    std::uint64_t due_ms = 0;
    if (is_too_many) due_ms = superseded_ms + grace_ms;
    if (!is_too_many && age_ms_max() != 0) due_ms = superseded_ms + std::max(age_ms_max(), grace_ms);
    if (tightest_ >= routing::disk_room::full && key.absent_ms != 0)
      due_ms = due_ms != 0 ? std::min(due_ms, key.absent_ms + grace_ms) : key.absent_ms + grace_ms;
    const bool is_due = due_ms != 0 && due_ms <= now_ms;
    is_removed = is_due && !is_held(superseded_ms, now_ms);
    if (due_ms != 0 && !is_due) becomes_due(due_ms);
    if (is_due && !is_removed) note_held(superseded_ms);
  }
  if (!is_removed) {
    key.values_kept += !v.is_tombstone;
    note_kept(superseded_ms);
    return;
  }
  out.removals.push_back(std::move(this_version));
  out.collected_below_ms = std::max(out.collected_below_ms, superseded_ms + 1);
}

void history_sweep::end_key(found& out) {
  if (!current_) return;
  auto& key = *current_;
  if (key.newest && key.is_whole) {
    out.removals.push_back(std::move(*key.newest));
    out.collected_below_ms = std::max(out.collected_below_ms, key.absent_ms + 1);
  }
  // Left for the next round, which must come.
  if (key.is_in_use || (key.is_forgotten && !key.is_whole)) is_written_ = true;
  current_.reset();
}

// Whether a reader may need a version that was superseded then. Where the disk is short, only as far as it allows.
bool history_sweep::is_held(std::uint64_t superseded_ms, std::uint64_t now_ms) const {
  if (tightest_ >= routing::disk_room::full) return false;
  const auto allowed_from_ms = pressed_age_ms_ != 0 ? now_ms - std::min(now_ms, pressed_age_ms_) : 0;
  return superseded_ms >= std::max(held_from_ms_, allowed_from_ms);
}

void history_sweep::note_held(std::uint64_t superseded_ms) { oldest_held_ms_ = std::min(oldest_held_ms_, superseded_ms); }

void history_sweep::note_kept(std::uint64_t since_ms) {
  if (oldest_kept_ms_ == 0 || since_ms < oldest_kept_ms_) oldest_kept_ms_ = since_ms;
}

void history_sweep::becomes_due(std::uint64_t at_ms) {
  if (next_due_ms_ == 0 || at_ms < next_due_ms_) next_due_ms_ = at_ms;
}

}  // namespace kahuna::kv
