#include "core/kv/coordination/session_manager.hpp"

#include <algorithm>
#include <chrono>

#include "core/base/check.hpp"
#include "core/base/refusals.hpp"
#include "core/base/test_hooks/planted_bug.hpp"
#include "core/base/test_hooks/sometimes.hpp"

namespace kahuna::kv {

namespace {

error session_lost() { return {errc::lost, "the session has ended; its keys and locks are gone. Open a new one"}; }

}  // namespace

// --- leading ------------------------------------------------------------------------------------------------------

void session_manager::begin(instant now) {
  ahead_ = applied_;
  silence_.begin(now);
  for (const auto& [number, session] : ahead_.all()) {
    index(session.part);
    if (!session.is_alive()) {
      if (session.held.empty()) continue;
      letting_go_.insert(number);
      // Assumes that it ended by silence, since the log does not say: so a requested lock delay always applies.
      silent_.insert(number);
      continue;
    }
    if (session.part.expires_at_ms == 0) silence_.heard(number, std::chrono::milliseconds(session.part.ttl_ms), now);
    for (const auto& [key, created] : session.held)
      if (!is_lock_key(key)) session_of_[key] = number;
  }
}

void session_manager::refuse_claims(const error& why) {
  for (const auto& [origin, place] : waiting_at_)
    if (!place.is_answered) host_.reply_now(origin, why);
  queues_.clear();
  waiting_at_.clear();
  waiting_of_.clear();
  waits_until_.clear();
  looks_.clear();
}

void session_manager::end(const error& why) {
  refuse_claims(why);
  for (const auto& waiting : waiting_ends_) host_.reply_now(waiting.origin, why);
  ahead_ = {};
  under_way_.clear();
  changed_.clear();
  session_of_.clear();
  ends_at_.clear();
  ended_.clear();
  letting_go_.clear();
  silent_.clear();
  silence_ = {};
  waiting_ends_.clear();
  ending_.clear();
  read_ahead_.clear();
}

void session_manager::evaluate(const partition_request& request, instant now) {
  std::visit(
      [&](const auto& asked) {
        if constexpr (requires { this->evaluate(request, asked, now); })
          this->evaluate(request, asked, now);
        else
          KAHUNA_CHECK(false, "this is not about sessions or locks");
      },
      request.op);
}

void session_manager::on_applied(proposal_number proposal) {
  for (; !changed_.empty() && changed_.front().first <= proposal; changed_.pop_front()) {
    const auto found = under_way_.find(changed_.front().second);
    if (found != under_way_.end() && found->second <= proposal) under_way_.erase(found);
  }
}

// --- changes in entries -------------------------------------------------------------------------------------------

proposal_number session_manager::rests_on(std::uint64_t session) const {
  const auto found = under_way_.find(session);
  return found == under_way_.end() ? 0 : found->second;
}

void session_manager::index(const session_part& part) {
  if (part.ended != timestamp{})
    ended_.emplace(part.ended, part.session);
  else if (part.expires_at_ms != 0)
    ends_at_.emplace(part.expires_at_ms, part.session);
}

proposal_number session_manager::change(const session_changes& one, std::size_t bytes) {
  const auto entry = host_.open_entry(bytes);
  if (!entry.batch->sessions) entry.batch->sessions.emplace();
  auto& all = *entry.batch->sessions;
  const auto note = [&](std::uint64_t session) {
    under_way_[session] = entry.number;
    changed_.emplace_back(entry.number, session);
  };
  for (const auto& part : one.parts) {
    std::erase(all.forgotten, part.session);
    index(part);
    note(part.session);
  }
  for (const auto& hold : one.holds) note(hold.session);
  ahead_.apply(one);
  all.parts.insert(all.parts.end(), one.parts.begin(), one.parts.end());
  all.holds.insert(all.holds.end(), one.holds.begin(), one.holds.end());
  all.forgotten.insert(all.forgotten.end(), one.forgotten.begin(), one.forgotten.end());
  return entry.number;
}

proposal_number session_manager::change(session_part part) {
  const auto bytes = 64 + 8 * part.done.size();
  return change(session_changes{{std::move(part)}, {}, {}}, bytes);
}

proposal_number session_manager::change(session_hold hold) {
  const auto bytes = 32 + hold.key.size();
  return change(session_changes{{}, {std::move(hold)}, {}}, bytes);
}

// --- keys of a session --------------------------------------------------------------------------------------------

bool session_manager::is_meant(const session_table::session& found, const session_reference& reference) const {
  return found.is_alive() && (reference.opened == timestamp{} || reference.opened == found.part.opened);
}

std::optional<session_manager::refusal> session_manager::why_lost(const session_reference& reference) const {
  const auto* found = ahead_.find(reference.number);
  if (found == nullptr) {
    // The session's part is forgotten by now, and it gets no new one.
    if (reference.opened == timestamp{} || KAHUNA_PLANTED("sessions.new_part_under_an_old_name")) return std::nullopt;
    KAHUNA_SOMETIMES("sessions.away_for_too_long");
    return refusal{session_lost(), 0};
  }
  if (is_meant(*found, reference) || KAHUNA_PLANTED("sessions.late_copy_revives")) return std::nullopt;
  KAHUNA_SOMETIMES("sessions.used_after_its_end");
  return refusal{session_lost(), rests_on(reference.number)};
}

std::optional<error> session_manager::why_full() const {
  if (ahead_.alive() < sessions_max && ahead_.all().size() < sessions_known_max) return std::nullopt;
  return overloaded_for(std::chrono::milliseconds(1000),
                        "the partition has " + std::to_string(ahead_.alive()) + " sessions, and remembers " +
                            std::to_string(ahead_.all().size() - ahead_.alive()) + " that have ended: too many");
}

std::optional<session_manager::refusal> session_manager::why_not(const session_reference& session,
                                                                 const std::string& key) const {
  if (auto lost = why_lost(session)) return lost;
  const auto* found = ahead_.find(session.number);
  if (found == nullptr) {
    if (auto full = why_full()) return refusal{std::move(*full), 0};
    return std::nullopt;
  }
  const bool is_full = found->held.size() >= session_holds_max || found->held_bytes + key.size() > session_hold_bytes_max;
  if (!is_full || found->held.contains(key)) return std::nullopt;
  return refusal{
      {errc::overloaded, "the session has reached its limit in this partition: " + std::to_string(session_holds_max) +
                             " keys and locks, or a MiB of their names; open another one"},
      0};
}

void session_manager::heard(const session_reference& session, instant now) {
  const auto* found = ahead_.find(session.number);
  if (found == nullptr || !found->is_alive() || found->part.expires_at_ms != 0) return;
  // The part may have been opened by withdrawing a claim, which does not name the session's TTL.
  if (found->part.ttl_ms != session.ttl_ms) {
    auto part = found->part;
    part.ttl_ms = session.ttl_ms;
    change(std::move(part));
  }
  silence_.heard(session.number, std::chrono::milliseconds(session.ttl_ms), now);
}

std::optional<session_manager::refusal> session_manager::why_gone(std::uint64_t session) const {
  const auto* found = ahead_.find(session);
  if (found != nullptr && found->is_alive()) return std::nullopt;
  return refusal{session_lost(), rests_on(session)};
}

timestamp session_manager::opened(std::uint64_t session, timestamp now) const {
  const auto* found = ahead_.find(session);
  return found != nullptr && found->is_alive() ? found->part.opened : now;
}

bool session_manager::is_of_session(const std::string& key, timestamp modified) const {
  const auto known = session_of_.find(key);
  if (known == session_of_.end()) return false;
  const auto* holder = ahead_.find(known->second);
  if (holder == nullptr) return false;
  const auto held = holder->held.find(key);
  return held != holder->held.end() && held->second <= modified;
}

bool session_manager::key_written(const std::string& key, timestamp created, const session_reference* session,
                                  bool keeps_session, instant now) {
  if (!read_ahead_.empty()) read_ahead_.erase(key);
  const auto known = session_of_.find(key);
  if (session == nullptr) {
    if (known == session_of_.end() || KAHUNA_PLANTED("sessions.overwritten_key_deleted")) return false;
    // An extension does not change `created`.
    const auto* holder = ahead_.find(known->second);
    if (holder != nullptr && holder->held.contains(key) && holder->held.at(key) == created) return true;
    const bool stays = keeps_session && !KAHUNA_PLANTED("sessions.counted_key_leaves");
    change(session_hold{known->second, key, stays ? created : timestamp{}});
    if (!stays) session_of_.erase(known);
    return stays;
  }
  if (known != session_of_.end() && known->second != session->number) change(session_hold{known->second, key, {}});
  const auto* found = ahead_.find(session->number);
  if (found == nullptr || !found->is_alive()) {
    change(session_part{session->number, session->ttl_ms, created, 0, {}, 0, {}});
    silence_.heard(session->number, std::chrono::milliseconds(session->ttl_ms), now);
  }
  change(session_hold{session->number, key, created});
  session_of_[key] = session->number;
  return true;
}

// --- renewals and ends --------------------------------------------------------------------------------------------

void session_manager::evaluate(const partition_request& request, const renew_request& asked, instant now) {
  const auto number = asked.session.number;
  const auto* found = ahead_.find(number);
  if (found == nullptr || !is_meant(*found, asked.session))
    return host_.answer_when_certain(rests_on(number), request.origin, session_lost(), now);
  heard(asked.session, now);
  const renew_response alive{found->part.opened};
  host_.answer_when_certain(rests_on(number), request.origin, alive, now);
}

void session_manager::evaluate(const partition_request& request, const end_session_request& asked, instant now) {
  const auto number = asked.session.number;
  const auto* found = ahead_.find(number);
  if (found == nullptr) {
    if (ahead_.all().size() >= sessions_known_max) return host_.reply_now(request.origin, *why_full());
    // A request that would open the session may still be on its way.
    session_part part{number, asked.session.ttl_ms, {}, 0, host_.next_stamp(), 0, {}};
    const auto entry = change(std::move(part));
    // A waiting claim would be the first use of the session here.
    refuse_claims_of(number);
    return host_.answer_when_applied(entry, request.origin, end_session_response{});
  }
  const bool was_alive = found->is_alive();
  if (!try_end_whole(number, now)) return waiting_ends_.push_back({request.origin, number, request.deadline});
  if (was_alive) return host_.answer_when_applied(rests_on(number), request.origin, end_session_response{});
  host_.answer_when_certain(rests_on(number), request.origin, end_session_response{}, now);
}

void session_manager::forget(std::uint64_t origin) {
  std::erase_if(waiting_ends_, [&](const waiting_end& waiting) { return waiting.origin == origin; });
  take_waiting(origin);
}

void session_manager::check_invariants() const {
  ahead_.check_invariants();
  std::size_t waiting = 0;
  for (const auto& [key, queue] : queues_) {
    KAHUNA_CHECK(!queue.is_empty(), key);
    waiting += queue.size();
  }
  KAHUNA_CHECK(waiting == waiting_at_.size() && waiting == waits_until_.size() && waiting == waiting_of_.size(), waiting,
               waiting_at_.size(), waits_until_.size());
  for (const auto& [key, session] : session_of_) {
    const auto* found = ahead_.find(session);
    KAHUNA_CHECK(found != nullptr && found->held.contains(key), key, session);
  }
}

}  // namespace kahuna::kv
