#include "core/kv/coordination/persistent_feed.hpp"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

#include "core/base/test_hooks/planted_bug.hpp"
#include "core/base/test_hooks/sometimes.hpp"
#include "core/routing/hash_slices.hpp"

namespace kahuna::kv {

namespace {

// The greatest age of a position in an answer, since a client may return with it much later. Less where versions are collected,
// which are kept for at least 15 s (history_sweep::grace_ms).
constexpr std::uint64_t position_age_ms_max = 10'000;
constexpr std::uint64_t position_age_ms_max_where_collected = 1'000;
constexpr duration wait_max_where_collected = std::chrono::seconds(10);
// With more rows ahead of the applied stamp, an idle partition closes a stamp, so that later sweeps do not read them again.
constexpr std::size_t rows_ahead_max = 1'000;
// A sweep looks up the rules of so many waiting watches. The position of the next one counts for all rules.
constexpr std::size_t positions_examined_max = 64;

bool has_lost_history(const partition_store& store) {
  return store.collected_below_ms() != 0 ||
         std::ranges::any_of(store.scopes(), [](const history_scope& scope) { return scope.collected_below_ms != 0; });
}

// The position of a watch of several partitions is the oldest of their answers, and another partition may answer now.
timestamp position_to_resume_from(const changes_request& asked, timestamp now) {
  const auto oldest_answer = timestamp_at(unix_ms(now) - std::min(unix_ms(now), position_age_ms_max));
  return asked.after == timestamp{} ? oldest_answer : std::min(asked.after, oldest_answer);
}

bool reads_within(const prepared_transaction& promise, const changes_request& range) {
  const auto is_in_range = [&](const std::string& key) { return is_watched(range, key); };
  const auto meets_range = [&](const std::string& name) {
    const auto bucket = name + '/';
    switch (range.kind) {
      case watched_kind::key:
        return routing::bucket_of(range.name) == name;
      case watched_kind::bucket:
        return range.name == name;
      case watched_kind::prefix:
        return bucket.starts_with(range.name) || range.name.starts_with(bucket);
      case watched_kind::lock:
        break;
    }
    return false;
  };
  // The record of a lock does not expire.
  return range.kind != watched_kind::lock &&
         (std::any_of(promise.read_keys.begin(), promise.read_keys.end(), is_in_range) ||
          std::any_of(promise.read_buckets.begin(), promise.read_buckets.end(), meets_range));
}

}  // namespace

void persistent_feed::end(const error& why) {
  refuse_all(why);
  closing_ = {};
}

watch_feed::early_answer persistent_feed::judge(const changes_request& asked) {
  if (waits_.is_empty()) {
    expiries_noted_ = store_.applied_stamp();
    is_collected_ = has_lost_history(store_);
  }
  if (auto refusal = refuse_future(asked)) return *refusal;
  // The next file of changes begins where this one ends.
  if (asked.with_extensions && asked.until != timestamp{}) hold(asked, asked.until);

  if (is_of_former_cluster(store_, asked.after, host_.last_stamp())) {
    changes_response nothing;
    nothing.oldest = store_.cluster_since();
    return nothing;
  }
  // Locks end with their sessions.
  if (asked.kind != watched_kind::lock && !store_.has_all_expiries())
    return error{errc::unavailable, "expiries from before the upgrade are still being listed; retry"};
  // A client may return with a position long after this request has moved past it. A request whose position is lost holds
  // nothing, or a program that keeps repeating it would stop the removal under the other rules of its keys.
  if (asked.watch != 0 && (asked.after == timestamp{} || asked.after >= kept_after(asked)))
    hold(asked, position_to_resume_from(asked, host_.last_stamp()));
  return std::nullopt;
}

void persistent_feed::hold(const changes_request& range, timestamp position) const {
  for (const auto& keys : keys_watched_by(range)) held_.hold(unix_ms(position), keys);
}

void persistent_feed::hold_positions() {
  held_.release_watches();
  std::size_t examined = 0;
  for (const auto& [after, origin] : waits_.positions()) {
    if (++examined > positions_examined_max) return held_.hold_for_watch(unix_ms(after), nullptr);
    for (const auto& keys : keys_watched_by(waits_.find(origin)->asked)) held_.hold_for_watch(unix_ms(after), &keys);
  }
}

// --- stamps -------------------------------------------------------------------------------------------------------

// Promises in entries that are not applied yet have greater stamps than all applied entries.
timestamp persistent_feed::resolved(const changes_request& range) const {
  auto upto = store_.applied_stamp();
  if (KAHUNA_PLANTED("watch.passes_promise")) return upto;
  for (const auto& [id, promise] : transactions_.prepared()) {
    if (promise.prepared > upto) continue;
    // The transaction may still commit by what it read before the expiry, so no watch or read may report the expiry yet.
    if (const auto expiry = timestamp_at(promise.valid_until_ms);
        expiry != timestamp{} && expiry <= upto && reads_within(promise, range)) {
      KAHUNA_SOMETIMES("watch.held_back_by_a_reader");
      upto = expiry - 1;
    }
    const bool writes_here = std::any_of(promise.writes.begin(), promise.writes.end(), [&](const intended_write& write) {
      return write.space == durability::persistent && is_watched(range, write.key);
    });
    if (!writes_here) continue;
    KAHUNA_SOMETIMES("watch.held_back_by_a_promise");
    upto = promise.prepared - 1;
  }
  return upto;
}

timestamp persistent_feed::position(timestamp at_least) {
  const auto applied = store_.applied_stamp();
  if (at_least != timestamp{}) return applied >= at_least ? applied : close(at_least);
  const auto age_max = has_lost_history(store_) ? position_age_ms_max_where_collected : position_age_ms_max;
  const bool is_fresh = applied != timestamp{} && unix_ms(host_.last_stamp()) <= unix_ms(applied) + age_max;
  return is_fresh ? applied : close(applied + 1);
}

// Proposes an entry that reaches this stamp, even if nothing is written. Returns the entry's stamp.
timestamp persistent_feed::close(timestamp stamp) {
  if (closing_ >= stamp && closing_ > store_.applied_stamp()) return closing_;
  KAHUNA_SOMETIMES("watch.stamp_closed");
  if (host_.last_stamp() < stamp) host_.next_stamp(stamp);
  host_.open_entry(0);
  return closing_ = host_.last_stamp();
}

duration persistent_feed::wait_max() const { return has_lost_history(store_) ? wait_max_where_collected : duration::max(); }

// --- answers ------------------------------------------------------------------------------------------------------

result<changes_response> persistent_feed::page(const changes_request& range, timestamp after, timestamp upto) const {
  auto found = kv::evaluate(range, store_, after, upto, limits_);
  // The client will return for the next page.
  if (found && found->has_more) hold(range, found->upto);
  return found;
}

result<changes_response> persistent_feed::first_answer(const watch_table::wait& of, timestamp reached) const {
  auto response = nothing_upto(reached);
  if (!of.asked.with_state) return response;
  auto found = state_of(of.asked, store_, reached);
  if (!found) return found.error();
  response.changes = std::move(*found);
  return response;
}

void persistent_feed::send(std::uint64_t origin, changes_response response, instant) {
  if (KAHUNA_PLANTED("watch.upto_ahead") && response.oldest == timestamp{}) response.upto = host_.last_stamp();
  host_.reply_now(origin, std::move(response));
}

// --- due answers --------------------------------------------------------------------------------------------------

void persistent_feed::on_applied(const write_batch& batch) {
  if (waits_.is_empty()) return;
  for (const auto& [key, version, replaced] : batch.mutations) {
    // An extension only concerns requests that ask for extensions.
    if (version.created == version.modified || waits_.wants_extensions()) waits_.note_change(key, version.modified);
    // A transaction may commit a version that expires before `expiries_noted_`.
    const auto expires = timestamp_at(version.expires_at_ms);
    if (expires != timestamp{} && !version.is_tombstone && expires <= expiries_noted_) waits_.note_change(key, expires);
  }
  if (!batch.transactions.resolved.empty()) waits_.wake_unsettled();
  const auto applied = store_.applied_stamp();
  const bool is_closed = closing_ != timestamp{} && closing_ <= applied;
  if (is_closed) closing_ = {};
  is_settled_ |= is_closed || (!waits_.awaiting().empty() && waits_.awaiting().begin()->first <= applied);
}

void persistent_feed::answer_due(instant now) {
  if (waits_.is_empty() || (!waits_.has_due() && !is_settled_)) return;
  note_expiries();
  watch_feed::answer_due(now);
}

// Only the list has all expiries. Reads each row once.
void persistent_feed::note_expiries() {
  const auto applied = store_.applied_stamp();
  if (applied <= expiries_noted_) return;
  const auto damage = store_.walk_changes(expiries_noted_, applied, [&](const change_row& row) {
    if (row.what == change_row::kind::expires) waits_.note_change(row.key, row.stamp);
    return true;
  });
  expiries_noted_ = applied;
  if (damage) refuse_all(*damage);
}

// Whether a watched key has expired after the applied stamp.
bool persistent_feed::is_expiry_ahead(std::uint64_t now_ms) {
  bool is_ahead = false;
  std::size_t looked_at = 0;
  std::optional<error> damage;
  const auto damaged_list = store_.walk_changes(store_.applied_stamp(), timestamp_at(now_ms), [&](const change_row& row) {
    if (++looked_at > rows_ahead_max) {
      is_ahead = true;
    } else if (row.what == change_row::kind::expires && waits_.has_watcher(row.key)) {
      const auto expired = expired_by(store_, row);
      if (!expired) damage = expired.error();
      is_ahead = expired && expired->has_value();
    }
    return !is_ahead && !damage;
  });
  if (damaged_list) damage = damaged_list;
  if (damage) refuse_all(*damage);
  return is_ahead;
}

void persistent_feed::sweep(std::uint64_t now_ms, instant now) {
  is_settled_ = true;
  answer_due(now);
  if (waits_.is_empty()) return;
  if (is_expiry_ahead(now_ms)) close(timestamp_at(now_ms));
  // Positions of requests from before the first collection would be too old for the next leader.
  if (!is_collected_ && has_lost_history(store_)) {
    is_collected_ = true;
    waits_.end_by(now);
  }
  end_waits(now);
}

}  // namespace kahuna::kv
