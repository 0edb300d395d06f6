// Grants locks (core/kv/coordination/session_manager.hpp).
//
// One entry releases a lock and grants it to the next claim. The session's part records finished claims, so that late copies of
// withdrawn or released ones are never granted.
#include <algorithm>
#include <chrono>
#include <iterator>

#include "core/api/claim_wait.hpp"
#include "core/base/refusals.hpp"
#include "core/base/test_hooks/planted_bug.hpp"
#include "core/base/test_hooks/sometimes.hpp"
#include "core/kv/coordination/paused_clock.hpp"
#include "core/kv/coordination/session_manager.hpp"
#include "core/kv/mvcc/operations/decision.hpp"

namespace kahuna::kv {

namespace {

constexpr std::size_t done_spans_max = 4'096;
// An answered claim keeps its place this long: enough to notice a dead connection, and to ask over another.
constexpr duration place_kept = std::chrono::seconds(3);

// Whether the client will repeat the claim if the lock is busy. A retry waits for the rest of the first attempt's wait, which
// is estimated, since clocks differ.
bool is_to_be_asked_again(const partition_request& request, const claim_request& asked, timestamp now) {
  const std::uint64_t longest = longest_claim_wait_ms(asked.expires_ms);
  if (request.attempt == 1) return asked.wait_ms >= longest;
  const auto waited_ms = unix_ms(now) - std::min(unix_ms(now), unix_ms(request.issued_at));
  return asked.wait_ms + waited_ms >= longest - longest / 16;
}

error repeated_claim() { return {errc::unavailable, "the claim was repeated"}; }

// Whether the holder can stem from an earlier copy of this claim. A lock with an expiry may have been prolonged since.
bool is_same_claim(const record_holder& holder, const claim_request& asked) {
  const auto& seen = holder.seen;
  const bool has_same_life =
      asked.expires_ms == 0 ? seen.expires_at_ms == 0 : seen.expires_at_ms >= expiry_from(asked.expires_ms, seen.token);
  return has_same_life && seen.mode == asked.mode && seen.note == asked.note && holder.delay_ms == asked.delay_ms;
}

bool is_done(const session_part& part, std::uint64_t claim) {
  if (claim < part.floor) return true;
  const auto after = std::upper_bound(part.done.begin(), part.done.end(), claim);
  const bool is_within = (after - part.done.begin()) % 2 != 0;
  return is_within || (after != part.done.begin() && *std::prev(after) == claim);
}

void add_done(session_part& part, std::uint64_t floor, std::uint64_t claim) {
  part.floor = std::max(part.floor, floor);
  std::vector<std::uint64_t> spans;
  const auto add = [&](std::uint64_t first, std::uint64_t last) {
    if (last < part.floor) return;
    if (first <= part.floor) {
      part.floor = last + 1;
    } else if (!spans.empty() && first <= spans.back() + 1) {
      spans.back() = std::max(spans.back(), last);
    } else {
      spans.push_back(first);
      spans.push_back(last);
    }
  };
  auto at = part.done.begin();
  for (; at != part.done.end() && *at <= claim; at += 2) add(*at, *std::next(at));
  add(claim, claim);
  for (; at != part.done.end(); at += 2) add(*at, *std::next(at));
  // A session with so many claims in one partition has its oldest ones treated as done.
  if (spans.size() > 2 * done_spans_max) {
    part.floor = spans[1] + 1;
    spans.erase(spans.begin(), spans.begin() + 2);
  }
  part.done = std::move(spans);
}

}  // namespace

// --- the record ---------------------------------------------------------------------------------------------------

result<session_manager::read_record> session_manager::read(const std::string& key) {
  auto newest = host_.keys_of(durability::persistent).written(key, any_value_bytes);
  if (!newest) return newest.error();
  auto record = lock_record_of(newest->newest);
  if (!record) return record.error();
  return read_record{std::move(*record), std::move(newest->newest), newest->rests_on};
}

result<session_manager::read_record> session_manager::read_current(const std::string& key, bool is_passed, instant now) {
  auto found = read(key);
  if (!found) return found;
  const auto now_ms = unix_ms(host_.last_stamp());
  bool has_changed = false;
  for (const auto& holder : found->record.holders) {
    const auto session = holder.claim.session;
    if (holder.seen.expires_at_ms != 0 && holder.seen.expires_at_ms <= now_ms) has_changed |= try_end(session, true, now);
    if (!is_passed || !letting_go_.contains(session)) continue;
    // The session has ended, but a transaction, or this request itself, has held back its locks.
    KAHUNA_SOMETIMES("locks.let_go_for_the_next_request");
    has_changed |= let_go(key, session, silent_.contains(session), now);
  }
  return has_changed ? read(key) : std::move(found);
}

// Writes nothing if a free lock stays free.
void session_manager::store(const std::string& key, const read_record& changed, timestamp stamp) {
  const auto& newest = changed.newest;
  version next;
  if (!changed.record.is_free()) {
    next = next_version(newest, stamp);
    next.value = shared_bytes(encode_lock_record(changed.record));
  } else {
    if (!newest || newest->is_tombstone) return;
    next.revision = newest->revision;
    next.is_tombstone = true;
    next.created = next.modified = stamp;
  }
  host_.open_entry(64);
  host_.write(key, std::move(next), false);
}

// --- granting -----------------------------------------------------------------------------------------------------

timestamp session_manager::grant(lock_record& record, const claim_request& claim, instant now) {
  auto token = host_.next_stamp();
  if (KAHUNA_PLANTED("locks.token_from_the_clock")) token = timestamp_at(unix_ms(claim.asked_at));
  const auto number = claim.session.number;
  const auto expires_at_ms = expiry_from(claim.expires_ms, token);
  const auto* found = ahead_.find(number);
  if (found == nullptr || !found->is_alive()) {
    change(session_part{number, claim.session.ttl_ms, token, expires_at_ms, {}, claim.floor, {}});
    if (expires_at_ms == 0) silence_.heard(number, std::chrono::milliseconds(claim.session.ttl_ms), now);
  }
  record.free_from_ms = 0;
  record.holders.push_back({{token, claim.note, claim.mode, expires_at_ms}, {number, claim.number}, claim.delay_ms});
  change(session_hold{number, claim.key, token});
  return token;
}

timestamp session_manager::grant_waiting(const std::string& key, lock_record& record, instant now) {
  const auto found = queues_.find(key);
  if (found == queues_.end()) return {};
  auto& queue = found->second;
  timestamp last;
  while (!queue.is_empty()) {
    const auto& next = queue.first();
    if (!has_room(record, next.asked, unix_ms(host_.last_stamp()))) {
      if (record.free_from_ms != 0) want_look(key, record.free_from_ms);
      break;
    }
    if (next.is_answered) {
      KAHUNA_SOMETIMES("locks.kept_for_one_that_asks_again");
      break;
    }
    const auto claim = queue.take_first();
    note_served(claim);
    KAHUNA_SOMETIMES("locks.passed_on_to_one_that_waits");
    last = grant(record, claim.asked, now);
    const claim_response locked{true, last, opened(claim.asked.session.number, last), {}};
    host_.answer_when_applied(host_.open_entry(0).number, claim.origin, locked);
  }
  if (queue.is_empty()) queues_.erase(found);
  return last;
}

void session_manager::evaluate(const partition_request& request, const claim_request& asked, instant now) {
  const auto session = asked.session.number;
  const auto identity = identity_of(asked);
  host_.make_room(2 * lock_record_bytes_max);
  // First, since it may end the request's own session, if this is a late copy of the claim.
  auto read = read_current(asked.key, true, now);
  if (!read) return host_.reply_now(request.origin, read.error());
  if (auto lost = why_not(asked.session, asked.key); lost && !KAHUNA_PLANTED("locks.granted_to_an_ended_session"))
    return host_.answer_when_certain(lost->rests_on, request.origin, std::move(lost->why), now);
  const auto* found = ahead_.find(session);
  if (found != nullptr && is_done(found->part, asked.number) && !KAHUNA_PLANTED("locks.late_claim_locks")) {
    KAHUNA_SOMETIMES("locks.late_claim_is_done_with");
    return host_.answer_when_certain(rests_on(session), request.origin, claim_response{false, {}, opened(session, {}), {}},
                                     now);
  }
  heard(asked.session, now);
  if (const auto* holder = read->record.find(identity)) {
    if (!is_same_claim(*holder, asked)) return host_.reply_now(request.origin, reused_number());
    return host_.answer_when_certain(std::max(read->rests_on, rests_on(session)), request.origin,
                                     claim_response{true, holder->seen.token, opened(session, {}), {}}, now);
  }

  // The session would end with the lock's time, and everything else in it too.
  if (found != nullptr && (asked.expires_ms != 0 || found->part.expires_at_ms != 0))
    return host_.reply_now(request.origin, error{errc::invalid_argument,
                                                 "a lock with an expiry needs a session of its own; draw a new number for it"});

  waiting_claim claim{request.origin, asked, now + std::chrono::milliseconds(asked.wait_ms)};
  claim.is_asked_again = is_to_be_asked_again(request, asked, host_.last_stamp());
  if (asked.expires_ms != 0) claim.asked.expires_ms += clock_lag_ms(request.issued_at, host_.last_stamp());
  const auto queue = queues_.find(asked.key);
  // A repeated claim keeps its age.
  const auto* before = queue != queues_.end() ? queue->second.find(identity) : nullptr;
  if (before != nullptr) claim.asked.asked_at = std::min(claim.asked.asked_at, before->asked.asked_at);
  // An earlier attempt of this request knows better than the estimate.
  claim.sequence = request.sequence;
  if (before != nullptr && before->sequence == request.sequence) claim.is_asked_again |= before->is_asked_again;
  const bool has_older = queue != queues_.end() && queue->second.has_older(claim.asked.asked_at, identity) &&
                         !KAHUNA_PLANTED("locks.older_claim_passed");
  if (!has_older && has_room(read->record, asked, unix_ms(host_.last_stamp()))) {
    if (const auto earlier = take_waiting(asked.key, identity)) host_.reply_now(*earlier, repeated_claim());
    const auto token = grant(read->record, claim.asked, now);
    store(asked.key, *read, token);
    return host_.answer_when_applied(host_.open_entry(0).number, request.origin,
                                     claim_response{true, token, opened(session, token), {}});
  }
  if (asked.wait_ms == 0) {
    // As with writes, the client ignores a first attempt's answer after a retry, so it needs no log entry.
    if (request.attempt == 1) return answer_busy(claim, read->record, read->rests_on, now);
    if (const auto earlier = take_waiting(asked.key, identity)) host_.reply_now(*earlier, repeated_claim());
    note_done(identity, asked.floor, false, now);
    heard(asked.session, now);
    return host_.answer_when_applied(rests_on(session), request.origin,
                                     claim_response{false, {}, opened(session, {}), seen_holders(read->record)});
  }
  // A claim with a place needs no new one.
  if (before == nullptr && waiting_at_.size() >= waiting_claims_max)
    return host_.reply_now(request.origin,
                           overloaded_for(std::chrono::milliseconds(1000), "too many claims wait in this partition"));
  if (read->record.free_from_ms != 0) want_look(asked.key, read->record.free_from_ms);
  if (const auto earlier = take_waiting(asked.key, identity)) host_.reply_now(*earlier, repeated_claim());
  note_waiting(claim);
  queues_[asked.key].add(std::move(claim));
}

void session_manager::answer_busy(const waiting_claim& claim, const lock_record& record, proposal_number rests_on,
                                  instant now) {
  host_.answer_when_certain(rests_on, claim.origin, claim_response{false, {}, {}, seen_holders(record)}, now);
}

// --- releasing ----------------------------------------------------------------------------------------------------

void session_manager::note_done(const claim_identity& claim, std::uint64_t floor, bool is_part_over, instant now) {
  const auto* found = ahead_.find(claim.session);
  if (found != nullptr && !found->is_alive()) return;
  session_part part;
  if (found != nullptr) {
    part = found->part;
  } else {
    part = {claim.session, session_ttl_ms_default, host_.last_stamp(), 0, {}, floor, {}};
    silence_.heard(claim.session, std::chrono::milliseconds(part.ttl_ms), now);
  }
  add_done(part, floor, claim.number);
  if (is_part_over) {
    part.ended = host_.last_stamp();
    part.done.clear();
  }
  change(std::move(part));
}

void session_manager::keep_answer(const partition_request& request, timestamp stamp, std::uint64_t expires_at_ms) {
  // If the window is full, a repetition is evaluated again.
  if (!has_kept_answer(request) || host_.why_window_is_full(request)) return;
  write_result result{request.sequence, true, no_revision, stamp};
  if (expires_at_ms != 0) result.number = static_cast<std::int64_t>(expires_at_ms);
  host_.remember(request, result);
}

void session_manager::evaluate(const partition_request& request, const release_request& asked, instant now) {
  const claim_identity identity{asked.session, asked.number};
  if (asked.number != 0)
    if (const auto origin = take_waiting(asked.key, identity)) host_.reply_now(*origin, claim_response{});
  host_.make_room(2 * lock_record_bytes_max);
  auto read = read_current(asked.key, true, now);
  if (!read) return host_.reply_now(request.origin, read.error());
  auto& record = read->record;
  const auto* holder = asked.token != timestamp{} ? record.find(asked.token) : record.find(identity);
  if (holder == nullptr) {
    const auto* found = ahead_.find(asked.session);
    const bool may_come = asked.session != 0 && asked.number != 0 &&
                          (found == nullptr || (found->is_alive() && !is_done(found->part, asked.number)));
    if (!may_come)
      return host_.answer_when_certain(std::max(read->rests_on, rests_on(asked.session)), request.origin, release_response{},
                                       now);
    if (auto full = found == nullptr ? why_full() : std::nullopt) return host_.reply_now(request.origin, std::move(*full));
    // A copy of the claim may still be on its way, here or to a later leader.
    note_done(identity, asked.floor, false, now);
    return host_.answer_when_applied(rests_on(asked.session), request.origin, release_response{});
  }
  const auto gone = *holder;
  std::erase_if(record.holders, [&](const record_holder& other) { return other.claim == gone.claim; });
  const bool is_still_there = std::any_of(record.holders.begin(), record.holders.end(), [&](const record_holder& other) {
    return other.claim.session == gone.claim.session;
  });
  if (!is_still_there) change(session_hold{gone.claim.session, asked.key, {}});
  note_done(gone.claim, gone.claim.session == asked.session ? asked.floor : 0, gone.seen.expires_at_ms != 0, now);
  auto stamp = grant_waiting(asked.key, record, now);
  if (stamp == timestamp{}) stamp = host_.next_stamp();
  store(asked.key, *read, stamp);
  keep_answer(request, stamp);
  host_.answer_when_applied(host_.open_entry(0).number, request.origin, release_response{true});
}

void session_manager::evaluate(const partition_request& request, const relock_request& asked, instant now) {
  auto read = read_current(asked.key, true, now);
  if (!read) return host_.reply_now(request.origin, read.error());
  const auto holder = std::find_if(read->record.holders.begin(), read->record.holders.end(),
                                   [&](const record_holder& other) { return other.seen.token == asked.token; });
  if (holder == read->record.holders.end())
    return host_.answer_when_certain(read->rests_on, request.origin, relock_response{}, now);
  const auto* found = ahead_.find(holder->claim.session);
  if (found != nullptr && !found->is_alive())
    return host_.answer_when_certain(std::max(read->rests_on, rests_on(holder->claim.session)), request.origin,
                                     relock_response{}, now);
  if (holder->seen.expires_at_ms == 0 || found == nullptr)
    return host_.reply_now(
        request.origin,
        error{errc::invalid_argument,
              "the lock has no expiry and lasts as long as its session; only a lock with an expiry can be extended"});
  const auto stamp = host_.next_stamp();
  holder->seen.expires_at_ms = expiry_from(asked.expires_ms, stamp);
  const relock_response answer{true, holder->seen.expires_at_ms};
  auto part = found->part;
  part.expires_at_ms = holder->seen.expires_at_ms;
  change(std::move(part));
  store(asked.key, *read, stamp);
  keep_answer(request, stamp, answer.expires_at_ms);
  host_.answer_when_applied(host_.open_entry(0).number, request.origin, answer);
}

void session_manager::evaluate(const partition_request& request, const holders_request& asked, instant now) {
  const auto read = read_current(asked.key, false, now);
  if (!read) return host_.reply_now(request.origin, read.error());
  host_.answer_when_certain(read->rests_on, request.origin, holders_response{seen_holders(read->record)}, now);
}

void session_manager::pass_on(const std::string& key, std::uint64_t session, bool is_silent, instant now) {
  if (transactions_.is_free({key})) let_go(key, session, is_silent, now);
}

bool session_manager::let_go(const std::string& key, std::uint64_t session, bool is_silent, instant now) {
  host_.make_room(2 * lock_record_bytes_max);
  auto read = this->read(key);
  // The next request for the lock reports a damaged record.
  if (!read) return false;
  auto& record = read->record;
  std::uint32_t delay_ms = 0;
  const auto gone = std::erase_if(record.holders, [&](const record_holder& holder) {
    if (holder.claim.session != session) return false;
    delay_ms = std::max(delay_ms, holder.delay_ms);
    return true;
  });
  change(session_hold{session, key, {}});
  if (gone == 0) return true;
  const auto stamp = host_.next_stamp();
  if (is_silent && delay_ms != 0 && !KAHUNA_PLANTED("locks.delay_not_kept"))
    record.free_from_ms = std::max(record.free_from_ms, unix_ms(stamp) + delay_ms);
  const auto granted = grant_waiting(key, record, now);
  store(key, *read, granted == timestamp{} ? stamp : granted);
  return true;
}

// --- waiting claims -----------------------------------------------------------------------------------------------

void session_manager::note_waiting(const waiting_claim& claim) {
  waiting_at_.emplace(claim.origin, place_in_line{claim.asked.key, identity_of(claim.asked), claim.is_answered});
  waiting_of_.emplace(claim.asked.session.number, claim.origin);
  waits_until_.emplace(claim.until, claim.origin);
}

void session_manager::note_served(const waiting_claim& claim) {
  waiting_at_.erase(claim.origin);
  waiting_of_.erase({claim.asked.session.number, claim.origin});
  waits_until_.erase({claim.until, claim.origin});
}

std::optional<waiting_claim> session_manager::take_waiting(std::uint64_t origin) {
  const auto found = waiting_at_.find(origin);
  if (found == waiting_at_.end()) return std::nullopt;
  const auto place = found->second;
  const auto queue = queues_.find(place.key);
  auto taken = queue->second.take(place.identity);
  note_served(*taken);
  // It may have blocked another claim.
  queue->second.is_empty() ? static_cast<void>(queues_.erase(queue)) : want_look(place.key);
  return taken;
}

std::optional<std::uint64_t> session_manager::take_waiting(const std::string& key, const claim_identity& identity) {
  const auto queue = queues_.find(key);
  if (queue == queues_.end()) return std::nullopt;
  const auto taken = queue->second.take(identity);
  if (!taken) return std::nullopt;
  note_served(*taken);
  queue->second.is_empty() ? static_cast<void>(queues_.erase(queue)) : want_look(key);
  return taken->is_answered ? std::nullopt : std::optional(taken->origin);
}

void session_manager::refuse_claims_of(std::uint64_t session) {
  for (auto at = waiting_of_.lower_bound({session, 0}); at != waiting_of_.end() && at->first == session;
       at = waiting_of_.lower_bound({session, 0})) {
    const auto origin = at->second;
    if (!take_waiting(origin)->is_answered)
      host_.answer_when_applied(rests_on(session), origin,
                                error{errc::lost, "the session ended while the claim waited; open a new one"});
  }
}

void session_manager::answer_late_claims(instant now) {
  while (!waits_until_.empty() && waits_until_.begin()->first <= now) {
    auto claim = take_waiting(waits_until_.begin()->second);
    if (claim->is_answered) continue;  // and the client did not repeat it
    const auto read = this->read(claim->asked.key);
    if (read)
      answer_busy(*claim, read->record, read->rests_on, now);
    else
      host_.reply_now(claim->origin, read.error());
    // The place of a client that has given up would only block a free lock.
    if (!claim->is_asked_again || KAHUNA_PLANTED("locks.place_not_kept")) continue;
    claim->is_answered = true;
    claim->until = now + place_kept;
    note_waiting(*claim);
    queues_[claim->asked.key].add(std::move(*claim));
  }
}

void session_manager::look_again(std::uint64_t now_ms, instant now) {
  std::vector<std::string> due;
  while (!looks_.empty() && looks_.begin()->first <= now_ms)
    due.push_back(std::move(looks_.extract(looks_.begin()).value().second));
  for (const auto& key : due) {
    if (!queues_.contains(key)) continue;
    if (!transactions_.is_free({key})) {
      want_look(key);
      continue;
    }
    host_.make_room(2 * lock_record_bytes_max);
    auto read = this->read(key);
    if (!read) continue;
    if (const auto stamp = grant_waiting(key, read->record, now); stamp != timestamp{}) store(key, *read, stamp);
  }
}

}  // namespace kahuna::kv
