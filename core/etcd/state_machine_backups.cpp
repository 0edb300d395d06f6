// Reads and replaces etcd's key space for backups and undo (core/api/etcd_state.hpp).
//
// The log of changes gives the revision of a moment, since its stamps rise with the revisions. Moments can be read from the
// revision up to which compaction has swept: nothing that they show was removed.
#include <algorithm>
#include <charconv>
#include <utility>

#include "core/base/test_hooks/sometimes.hpp"
#include "core/etcd/errors.hpp"
#include "core/etcd/state_machine.hpp"

namespace kahuna::etcd {

namespace {

constexpr std::size_t page_records_max = 10'000;
constexpr std::size_t record_bytes = 48;  // besides key and value

const error collected{errc::history_collected, "changes of etcd's clients since that moment are not kept any more"};

// The newest revision that was written by a moment, from `swept` on. All that was swept is older than `recent`. Error:
// history_collected.
result<std::int64_t> find_revision(const change_log& log, std::int64_t swept, std::int64_t newest, timestamp moment,
                                   timestamp recent) {
  const auto is_written = [&](std::int64_t revision) -> result<bool> {
    const auto stamp = log.stamp_of(revision);
    if (!stamp) return stamp.error();
    return *stamp && **stamp <= moment;
  };
  auto known = swept, later = newest + 1;
  while (later - known > 1) {
    const auto middle = known + (later - known) / 2;
    const auto is_older = is_written(middle);
    if (!is_older) return is_older.error();
    (*is_older ? known : later) = middle;
  }
  // Nothing is stored for revision 1, at which a space begins, and perhaps nothing for the last one that was swept.
  if (known > swept || known <= 1 || moment >= recent) return known;
  const auto is_kept = is_written(known);
  if (!is_kept) return is_kept.error();
  return *is_kept ? result<std::int64_t>(known) : result<std::int64_t>(collected);
}

std::size_t bytes_of(const kv::etcd_record& record) { return record_bytes + record.key.size() + record.value.size(); }

}  // namespace

void state_machine::evaluate_state(const kv::partition_request& request, const kv::etcd_read_request& asked, instant now) {
  const auto wanted = protobuf::decode<kv::etcd_state_request>(asked.message.view());
  if (!wanted || wanted->key.empty()) return host_.reply_now(request.origin, error_of(failure::malformed));
  const timestamp as_of{wanted->as_of};
  if (auto early = host_.why_not_yet(as_of)) return host_.reply_now(request.origin, std::move(*early));
  if (host_.awaits_moment(request, as_of, now)) return;
  auto found = read_state(*wanted, asked.after);
  if (!found) return host_.reply_now(request.origin, found.error());
  auto told = response(protobuf::encode(found->page), found->revision);
  told.next = std::move(found->next);
  host_.reply_now(request.origin, std::move(told));
}

result<std::int64_t> state_machine::revision_at(timestamp moment) const {
  const auto swept = std::max<std::int64_t>(applied_compacted_.oldest_whole(), 1);
  const auto now_ms = unix_ms(host_.last_stamp());
  const auto recent = timestamp_at(now_ms - std::min(now_ms, kv::request_window::retention_ms / 2));
  return find_revision(change_log(store_), swept, applied_revision_, moment, recent);
}

result<state_machine::state_answer> state_machine::read_state(const kv::etcd_state_request& wanted,
                                                              const std::string& after) const {
  const auto revision = revision_at(timestamp{wanted.as_of});
  if (!revision) return revision.error();
  state_answer answer{{}, *revision, {}};
  if (wanted.after == 0) {
    if (auto damage = add_keys(wanted, after, answer)) return std::move(*damage);
    return answer;
  }
  auto from = revision_at(timestamp{wanted.after});
  if (!from) return from.error();
  if (!after.empty()) {
    const auto* end = after.data() + after.size();
    const auto [stop, failure] = std::from_chars(after.data(), end, *from);
    if (failure != std::errc() || stop != end || *from < applied_compacted_.oldest_whole()) return error_of(failure::malformed);
  }
  if (auto damage = add_changes(wanted, *from + 1, answer)) return std::move(*damage);
  return answer;
}

kv::etcd_record state_machine::record_of(key_value found, timestamp modified) const {
  const auto held = leases_.find(found.lease);
  return {std::move(found.key),
          std::move(found.value),
          found.create_revision,
          found.mod_revision,
          found.version,
          found.lease,
          held != leases_.end() ? held->second.ttl : 0,
          modified.value};
}

// `after`: the last key of the page before.
std::optional<error> state_machine::add_keys(const kv::etcd_state_request& wanted, const std::string& after,
                                             state_answer& answer) const {
  auto range = range_of(wanted.key, wanted.range_end);
  if (!after.empty()) range.from = after + '\0';
  auto& records = answer.page.records;
  std::size_t bytes = 0;
  const auto limit = wanted.limit != 0 ? std::min<std::uint64_t>(wanted.limit, page_records_max) : page_records_max;
  const stored_state state(store_, timestamp{wanted.as_of});
  const auto add = [&](key_value&& found, timestamp modified) {
    if (records.size() == limit || bytes >= kv::page_bytes_max) {
      answer.next = records.back().key;
      return false;
    }
    records.push_back(record_of(std::move(found), modified));
    bytes += bytes_of(records.back());
    return true;
  };
  return state.walk_stamped(range.from, range.to, add, nullptr);
}

// A page ends with a revision, whose number is the next page's `after`.
std::optional<error> state_machine::add_changes(const kv::etcd_state_request& wanted, std::int64_t from,
                                                state_answer& answer) const {
  const auto range = range_of(wanted.key, wanted.range_end);
  const change_log log(store_);
  auto& records = answer.page.records;
  std::size_t bytes = 0;
  auto record = log.containing(from);
  for (auto revision = from; revision <= answer.revision;) {
    if (!record) return record.error();
    if (!*record) return damaged(log_name);
    for (; revision < (*record)->next() && revision <= answer.revision; ++revision) {
      if (records.size() >= page_records_max || bytes >= kv::page_bytes_max) {
        answer.next = std::to_string(revision - 1);
        return std::nullopt;
      }
      const auto& [stamp, changes] = (*record)->revisions[static_cast<std::size_t>(revision - (*record)->first)];
      const auto are_put_again = put_again(changes);
      for (std::size_t i = 0; i < changes.size(); ++i) {
        const auto& change = changes[i];
        if (!range.contains(change.key) || are_put_again[i]) continue;
        if (change.is_delete) {
          records.push_back({.key = change.key, .mod_revision = revision, .modified = stamp});
        } else {
          const auto name = stored_name(change.key);
          const auto stored = store_.at_revision(name, revision);
          if (!stored) return stored.error();
          // A txn may have deleted it afterwards.
          if (!*stored || (*stored)->is_tombstone) continue;
          auto found = key_value_of(change.key, **stored);
          if (!found) return damaged(name);
          records.push_back(record_of(std::move(*found), timestamp{stamp}));
        }
        bytes += bytes_of(records.back());
      }
    }
    if (revision <= answer.revision) record = log.beginning_at(revision);
  }
  return std::nullopt;
}

result<state_machine::written> state_machine::replace(std::string_view message, timestamp stamp, instant now) {
  std::size_t records_left = 65'536;
  auto asked = protobuf::decode<kv::etcd_replace_request>(message, records_left);
  if (!asked) return error_of(failure::malformed);
  const bool is_restoring = asked->revision_min != 0;
  if (is_restoring && host_.view().mode != kv::partition_mode::restoring)
    return error{errc::invalid_argument, "revisions are restored only while the partition is restoring; set that mode first"};

  const auto next = std::max(revision_ + 1, asked->revision_min);
  std::vector<key_change> changes;
  std::vector<std::pair<std::int64_t, std::int64_t>> leases;  // with their TTLs
  for (auto& record : asked->records) {
    if (record.key.empty()) return error_of(failure::key_not_provided);
    if (record.key.size() > key_bytes_max) return error_of(failure::request_too_large);
    const auto before = newest_.find(record.key);
    if (!before) return before.error();
    if (!is_restoring && (*before ? (*before)->mod_revision : 0) != record.mod_revision) return error_of(failure::key_changed);
    if (!*before && record.is_deleted()) continue;
    key_change change{record.key, std::nullopt, *before ? (*before)->lease : 0};
    if (!record.is_deleted()) {
      if (!is_restoring) {
        record.create_revision = *before ? (*before)->create_revision : next;
        record.version = *before ? (*before)->version + 1 : 1;
        record.lease = 0;
      }
      if (record.lease != 0) leases.emplace_back(record.lease, std::max(record.lease_ttl, lease_ttl_min));
      change.put =
          key_value{std::move(record.key), record.create_revision, next, record.version, std::move(record.value), record.lease};
    }
    changes.push_back(std::move(change));
  }
  std::size_t bytes = 0;
  for (const auto& change : changes) bytes += entry_bytes_of(change);
  if (bytes > revision_bytes_max()) return error_of(failure::request_too_large);
  const bool leaves_gap = next != revision_ + 1;
  if (changes.empty() && !leaves_gap) return written{};

  if (leaves_gap) {
    KAHUNA_SOMETIMES("etcd.revision_restored");
    // A record of the log of changes has no gap.
    host_.close_batch();
    revision_ = next - 1;
  }
  for (const auto& [id, ttl] : leases)
    if (!leases_.contains(id)) add_lease(id, ttl, stamp, now);
  write(std::move(changes), stamp);
  // A request may also name a key twice.
  under_way_.back().is_restoring = true;
  if (leaves_gap) compact_to({revision_, revision_ - 1}, stamp);
  return written{{}, true};
}

}  // namespace kahuna::etcd
