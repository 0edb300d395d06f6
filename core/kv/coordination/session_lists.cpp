// Lists locks and sessions by applied state, with the claims that wait in the leader's memory.
#include <algorithm>
#include <chrono>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/kv/coordination/session_manager.hpp"
#include "core/kv/mvcc/operations/operations.hpp"

namespace kahuna::kv {

namespace {

std::size_t rows_of_page(std::uint32_t limit) { return limit == 0 ? listed_rows_max : std::min(limit, listed_rows_max); }

void add_names(const session_table::session& found, const std::string& prefix, listed_session& row) {
  for (auto next = found.held.lower_bound(prefix); next != found.held.end() && next->first.starts_with(prefix); ++next)
    if (!is_lock_key(next->first)) row.keys.push_back(next->first);
  const auto locks = lock_key(prefix);
  for (auto next = found.held.lower_bound(locks); next != found.held.end() && next->first.starts_with(locks); ++next)
    row.locks.emplace_back(lock_name(next->first));
}

bool has_names(const session_table::session& found, const std::string& prefix) {
  const auto starts_one = [&](const std::string& start) {
    const auto next = found.held.lower_bound(start);
    return next != found.held.end() && next->first.starts_with(start);
  };
  return prefix.empty() || starts_one(prefix) || starts_one(lock_key(prefix));
}

}  // namespace

void session_manager::add_claims(const std::string& key, listed_lock& row) const {
  const auto queue = queues_.find(key);
  if (queue == queues_.end()) return;
  row.waiting = queue->second.size();
  queue->second.for_first(listed_claims_max, [&](const waiting_claim& claim) {
    const auto& asked = claim.asked;
    row.claims.push_back({asked.note, asked.mode, asked.places, unix_ms(asked.asked_at), asked.session.number});
  });
}

void session_manager::evaluate(const partition_request& request, const locks_request& asked, instant now) {
  auto& keys = host_.keys_of(durability::persistent);
  const auto now_ms = unix_ms(host_.last_stamp());
  const auto rows_max = rows_of_page(asked.limit);
  locks_response page;
  std::optional<error> damage;
  std::size_t bytes = 0;
  std::size_t examined = 0;
  std::uint64_t expired_ms = 0;

  // Returns false if the page has ended.
  const auto list = [&](std::string_view key, lock_record record) {
    listed_lock row{.name = std::string(lock_name(key))};
    for (auto& holder : record.holders) {
      if (holder.seen.expires_at_ms != 0 && holder.seen.expires_at_ms <= now_ms) {
        expired_ms = std::max(expired_ms, holder.seen.expires_at_ms);
        // Its delay begins with the next sweep.
        if (holder.delay_ms != 0) record.free_from_ms = std::max(record.free_from_ms, now_ms + holder.delay_ms);
        continue;
      }
      row.sessions.push_back(holder.claim.session);
      row.holders.push_back(std::move(holder.seen));
    }
    if (record.free_from_ms > now_ms) row.free_from_ms = record.free_from_ms;
    add_claims(std::string(key), row);
    if (row.holders.empty() && row.free_from_ms == 0 && row.waiting == 0) return true;
    const auto more = bytes_of(row);
    if (page.locks.size() >= rows_max || (!page.locks.empty() && bytes + more > page_bytes_max)) {
      page.continue_after = page.locks.back().name;
      return false;
    }
    bytes += more;
    page.locks.push_back(std::move(row));
    return true;
  };

  // Claims also wait for a lock that is free, while the first in line keeps its place. The walk may skip its deleted record.
  const auto range = keys_between(lock_key(asked.prefix), asked.after.empty() ? std::string() : lock_key(asked.after));
  std::set<std::string_view> awaited;
  for (const auto& [key, queue] : queues_)
    if (range.contains(key)) awaited.insert(key);
  // An empty `end` is after all keys.
  const auto list_awaited_upto = [&](std::string_view end) {
    while (!awaited.empty() && (end.empty() || *awaited.begin() <= end))
      if (!list(awaited.extract(awaited.begin()).value(), {})) return false;
    return true;
  };

  const auto offer = [&](std::string_view key, const version* newest) -> version_reader::step {
    const version_reader::step stop{version_reader::walk::stop, {}};
    const bool has_record = newest != nullptr && !newest->is_tombstone;
    if (has_record) awaited.erase(key);
    if (!list_awaited_upto(key)) return stop;
    if (has_record) {
      auto record = lock_record_of(*newest);
      if (!record) damage = record.error();
      if (!record || !list(key, std::move(*record))) return stop;
    }
    if (++examined < page_keys_examined_max) return {};
    page.continue_after = lock_name(key);
    return stop;
  };
  std::string cut;
  const key_walk held{.range = range, .visible = keys.visible(), .live_at_ms = UINT64_MAX, .cut = &cut};  // no record expires
  if (auto failure = keys.versions().walk_range(held, offer)) damage = std::move(failure);
  if (!damage && page.continue_after.empty() && list_awaited_upto(cut) && !cut.empty()) page.continue_after = lock_name(cut);
  if (damage) return host_.reply_now(request.origin, std::move(*damage));
  host_.note_expiry(expired_ms);
  host_.answer_when_certain(0, request.origin, std::move(page), now);
}

void session_manager::evaluate(const partition_request& request, const sessions_request& asked, instant now) {
  std::vector<const session_table::session*> found;
  for (const auto& [number, one] : applied_.all())
    if (one.is_alive() && one.part.expires_at_ms == 0 && one.part.opened > asked.after && has_names(one, asked.prefix))
      found.push_back(&one);
  // Stamps of parts are unique within a partition.
  const auto kept = std::min(found.size(), rows_of_page(asked.limit));
  const auto end_of_page = found.begin() + static_cast<std::ptrdiff_t>(kept);
  std::partial_sort(found.begin(), end_of_page, found.end(),
                    [](const auto* a, const auto* b) { return a->part.opened < b->part.opened; });

  sessions_response page;
  std::size_t bytes = 0;
  for (auto next = found.begin(); next != end_of_page; ++next) {
    const auto& part = (*next)->part;
    const auto left = std::chrono::duration_cast<std::chrono::milliseconds>(silence_.left(part.session, now));
    const auto left_ms = std::clamp<std::int64_t>(left.count(), 0, part.ttl_ms);
    listed_session row{.session = part.session,
                       .opened = part.opened,
                       .ttl_ms = part.ttl_ms,
                       .silent_ms = part.ttl_ms - static_cast<std::uint32_t>(left_ms)};
    add_names(**next, asked.prefix, row);
    bytes += bytes_of(row);
    if (!page.sessions.empty() && bytes > page_bytes_max) break;
    page.sessions.push_back(std::move(row));
  }
  if (page.sessions.size() < found.size()) page.continue_after = page.sessions.back().opened;
  host_.answer_when_certain(0, request.origin, std::move(page), now);
}

}  // namespace kahuna::kv
