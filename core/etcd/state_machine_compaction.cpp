// Compaction of etcd's key space: which revisions can still be read, and the removal of what only older ones need.
#include <algorithm>
#include <utility>

#include "core/etcd/errors.hpp"
#include "core/etcd/state_machine.hpp"
#include "core/kv/mvcc/history_sweep.hpp"

namespace kahuna::etcd {

namespace {

// Repeated writes are answered from the state that they found, so that is kept as long as answers are (request_window).
constexpr std::uint64_t kept_for_repeats_ms = kv::request_window::retention_ms;
constexpr std::size_t records_per_sweep_max = 2'000;
// Each change costs a search in the files, and requests wait for the whole step. The next one follows when this one is applied.
constexpr std::size_t changes_per_sweep_max = 128;
// Each step reads the whole list of a revision's changes, so a large revision is swept in larger steps.
constexpr std::size_t sweeps_per_revision = 64;
constexpr std::size_t swept_bytes_max = 256 << 10;  // of the names and values that a step reads
// A value that is not in memory counts like the last one that the step has read, or as this. The fetched values then fit in
// memory until the next step.
constexpr std::size_t unknown_value_bytes = swept_bytes_max / 16;

}  // namespace

result<state_machine::written> state_machine::compact(std::string_view message, timestamp stamp) {
  const auto asked = protobuf::decode<compaction_request>(message);
  if (!asked) return error_of(failure::malformed);
  if (asked->revision <= compacted_.revision) return error_of(failure::compacted);
  if (asked->revision > revision_) return error_of(failure::future_revision);
  compact_to({asked->revision, compacted_.swept, compacted_.swept_changes}, stamp);
  return written{{}, true};
}

void state_machine::compact_to(const compaction& next, timestamp stamp) {
  compacted_ = next;
  auto value = protobuf::encode(compacted_);
  open_entry(floor_name.size() + value.size()).compacted = compacted_;
  put_record(std::string(floor_name), std::move(value), stamp);
}

// Compacts history that is older than operators keep it. If most disks are full, history that is not promised keeps an hour.
void state_machine::move_floor(std::uint64_t now_ms) {
  auto age_ms_max = history_age_ms_max_;
  const bool gives_way = !is_history_promised_ && host_.view().majority_disk >= routing::disk_room::full;
  if (gives_way && (age_ms_max == 0 || age_ms_max > kv::history_sweep::hour_ms)) age_ms_max = kv::history_sweep::hour_ms;
  auto next = std::max<std::int64_t>(compacted_.revision, 1) + 1;
  if (age_ms_max == 0 || next > applied_revision_) return;
  const auto first = next;
  host_.read_in_background([&](const read_attempt& attempt) -> std::optional<error> {
    const change_log log(store_);
    auto record = log.containing(next);
    for (std::size_t looked_at = 0; looked_at < records_per_sweep_max && next <= applied_revision_; ++looked_at) {
      if (!record || !*record) {
        if (!attempt.has_missed()) next = first;
        return record ? damaged(log_name) : record.error();
      }
      if (unix_ms(timestamp{(*record)->revisions.back().stamp}) + age_ms_max > now_ms) break;
      next = (*record)->next();
      record = log.beginning_at(next);
    }
    return std::nullopt;
  });
  if (next > first) compact_to({next - 1, compacted_.swept, compacted_.swept_changes}, host_.next_stamp({}));
}

// Follows the log up to the compacted revision. Each change of a key has replaced an older version, which is removed; so is a
// tombstone that hides nothing older any more. The record with the last swept revision stays: its stamp shows that a watch or
// a backup from a later moment has missed nothing.
//
// `step` gets what was found before the first miss. The changes after that are read only to collect their misses.
std::optional<error> state_machine::find_compacted(std::uint64_t now_ms, const read_attempt& attempt, sweep_step& step) const {
  auto done = compacted_.swept_changes;  // of the present revision
  const auto from = std::max<std::int64_t>(compacted_.swept, 1) + 1;
  const auto upto = std::min(compacted_.revision, applied_revision_);
  const change_log log(store_);
  std::size_t looked_at = 0, bytes = 0, value_bytes = unknown_value_bytes;
  auto revision = from;
  const auto note_reached = [&] {
    if (!attempt.has_missed() && (revision != from || done != compacted_.swept_changes))
      step.reached = {compacted_.revision, revision - 1, done};
  };
  const auto remove = [&](kv::removal version) {
    if (!attempt.has_missed()) step.removals.push_back(std::move(version));
  };
  auto record = log.containing(from);
  const auto last_swept = log.containing(from - 1);
  if (!last_swept) return last_swept.error();
  // The first revision of a record that is swept to its end; 0: there is none.
  auto spent = *last_swept && (*last_swept)->next() == from ? (*last_swept)->first : 0;
  const auto is_due = [&](const log_revision& changed) {
    return looked_at < changes_per_sweep_max && bytes < swept_bytes_max &&
           unix_ms(timestamp{changed.stamp}) + kept_for_repeats_ms <= now_ms;
  };
  for (bool goes_on = true; goes_on && revision <= upto;) {
    if (!record) return record.error();
    if (!*record) return damaged(log_name);
    const auto& [first, revisions] = **record;
    for (; revision < (*record)->next() && revision <= upto; ++revision) {
      const auto& changed = revisions[static_cast<std::size_t>(revision - first)];
      goes_on = is_due(changed);
      if (!goes_on) break;
      const auto are_put_again = put_again(changed.changes);
      const auto step_end = done + std::max(changes_per_sweep_max, changed.changes.size() / sweeps_per_revision);
      for (; done < changed.changes.size() && done < step_end && bytes < swept_bytes_max; ++done) {
        const auto& change = changed.changes[done];
        ++looked_at;
        const auto name = stored_name(change.key);
        note_reached();
        const bool is_last = change.is_delete && !are_put_again[done];
        // A restore skips the sweep over earlier revisions. So a key may have more versions, which its tombstone must outlast.
        std::size_t older = 0;
        bool has_more = false;
        const auto unread = store_.walk_history({name, revision, false}, [&](std::string_view, const kv::version& before) {
          has_more = older++ != 0 && bytes >= swept_bytes_max;
          if (has_more) return false;
          value_bytes = before.value.size();
          bytes += 2 * name.size() + value_bytes;
          remove({name, before.revision, before.is_tombstone});
          return is_last;
        });
        if (unread && !attempt.has_missed()) return unread;
        if (older == 0 && !unread) value_bytes = 0;
        if (older == 0) bytes += 2 * name.size() + value_bytes;
        if (has_more) break;
        if (!is_last) continue;
        // A txn may have put it first.
        remove({name, revision, false});
        remove({name, revision, true});
      }
      goes_on = done >= changed.changes.size();
      if (!goes_on) break;
      done = 0;
      if (spent != 0) remove({std::string(log_name), std::exchange(spent, 0), false});
    }
    if (revision != (*record)->next()) break;
    spent = first;
    note_reached();
    record = log.beginning_at(revision);
  }
  note_reached();
  return std::nullopt;
}

void state_machine::sweep_history(std::uint64_t now_ms) {
  const bool is_swept = std::max<std::int64_t>(compacted_.swept, 1) >= std::min(compacted_.revision, applied_revision_);
  // The removals of the last sweep must be applied first, or they would be found again.
  if (is_swept || sweep_under_way_ > host_.view().applied_proposals || host_.view().holds_history) return;
  const auto before = compacted_;
  sweep_step step{before};
  host_.read_in_background([&](const read_attempt& attempt) {
    auto damage = find_compacted(now_ms, attempt, step);
    if (damage && !attempt.has_missed()) step = {before};
    return damage;
  });
  if (step.removals.empty() && step.reached.swept == before.swept && step.reached.swept_changes == before.swept_changes) return;
  // In an entry of its own: removals must name applied versions only.
  host_.close_batch();
  compact_to(step.reached, host_.next_stamp({}));
  open_batch().removals = std::move(step.removals);
  host_.close_batch();
  sweep_under_way_ = last_proposal();
}

}  // namespace kahuna::etcd
