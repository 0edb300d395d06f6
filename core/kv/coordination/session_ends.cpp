// Ends sessions, when they ask for it, fall silent or run out of time, and forgets those that ended long ago.
#include <algorithm>
#include <utility>

#include "core/base/test_hooks/planted_bug.hpp"
#include "core/base/test_hooks/sometimes.hpp"
#include "core/kv/coordination/session_manager.hpp"
#include "core/kv/mvcc/operations/operations.hpp"

namespace kahuna::kv {

namespace {

// Twice as long as any request may be on its way.
constexpr std::uint64_t ended_kept_ms = 300'000;
constexpr std::size_t forgotten_per_sweep_max = 1'000;
constexpr std::size_t keys_ended_per_sweep_max = 2'000;

}  // namespace

bool session_manager::try_end_whole(std::uint64_t session, instant now) {
  if (!try_end(session, false, now)) return false;
  if (!letting_go_.contains(session) || KAHUNA_PLANTED("sessions.ended_with_locks_left")) return true;
  KAHUNA_SOMETIMES("sessions.end_waits_for_a_lock");
  return false;
}

bool session_manager::try_end(std::uint64_t session, bool is_silent, instant now) {
  const auto* found = ahead_.find(session);
  if (found == nullptr || !found->is_alive()) return true;
  std::vector<std::string> keys;
  for (const auto& [key, created] : found->held)
    if (!is_lock_key(key)) keys.push_back(key);
  if (!transactions_.is_free(keys)) {
    KAHUNA_SOMETIMES("sessions.end_waits_for_a_transaction");
    return false;
  }
  if (!read_ahead(keys)) {
    KAHUNA_SOMETIMES("sessions.ended_in_slices");
    auto& by_silence = ending_.try_emplace(session, is_silent).first->second;
    by_silence = by_silence && is_silent;
    return false;
  }
  ending_.erase(session);
  auto& space = host_.keys_of(durability::persistent);
  host_.make_room(2 * found->held_bytes + 64 * keys.size());
  for (const auto& key : keys) {
    const auto created = found->held.at(key);
    auto known = read_ahead_.extract(key);
    const auto newest = known ? result<written_version>({{std::move(known.mapped())}, 0}) : space.written(key, 0);
    const bool is_its_own = newest && newest->newest && newest->newest->created == created;
    if (!newest || (!is_its_own && !KAHUNA_PLANTED("sessions.overwritten_key_deleted"))) continue;
    delete_request deletion;
    deletion.key = key;
    auto decision = kv::evaluate(deletion, newest->newest, host_.next_stamp());
    if (!decision.effect) continue;
    host_.open_entry(64);
    host_.write(key, std::move(*decision.effect), false);
  }
  // The other keys had been deleted or overwritten before.
  for (const auto& key : keys)
    if (found->held.contains(key)) {
      session_of_.erase(key);
      change(session_hold{session, key, {}});
    }

  auto part = found->part;
  part.ended = host_.next_stamp();
  part.done.clear();
  change(std::move(part));
  silence_.forget(session);
  refuse_claims_of(session);
  letting_go_.insert(session);
  if (is_silent) silent_.insert(session);
  if (is_silent && found->part.expires_at_ms == 0) {
    KAHUNA_SOMETIMES("sessions.ended_by_silence");
    ++ended_by_silence_;
  }
  release_locks(session, now);
  return true;
}

bool session_manager::read_ahead(const std::vector<std::string>& keys) {
  std::vector<const std::string*> missing;
  for (const auto& key : keys)
    if (!read_ahead_.contains(key)) missing.push_back(&key);
  if (missing.size() <= slice_keys_) return true;
  missing.resize(slice_keys_);
  for (const auto* key : missing) {
    // A damaged key is not deleted.
    auto found = host_.keys_of(durability::persistent).written(*key, 0);
    read_ahead_[*key] = found ? std::move(found->newest) : std::nullopt;
  }
  return false;
}

void session_manager::release_locks(std::uint64_t session, instant now) {
  if (const auto* found = ahead_.find(session)) {
    const auto held = found->held;
    for (const auto& [key, created] : held) {
      if (held.size() - found->held.size() >= slice_keys_) return void(ending_.emplace(session, false));
      pass_on(key, session, silent_.contains(session), now);
    }
    if (!found->held.empty()) return;
  }
  letting_go_.erase(session);
  silent_.erase(session);
}

void session_manager::run_slice(instant now) {
  const auto [session, is_silent] = *ending_.begin();
  ending_.erase(session);
  // It may have been renewed or extended meanwhile.
  const auto* found = ahead_.find(session);
  const bool is_due = silence_.left(session, now) == duration{} &&
                      (found == nullptr || found->part.expires_at_ms <= unix_ms(host_.last_stamp()));
  if (letting_go_.contains(session))
    release_locks(session, now);
  else if (!is_silent || is_due)
    try_end(session, is_silent, now);
  if (!ending_.contains(session)) answer_waiting_ends(now);
  if (ending_.empty()) read_ahead_.clear();
}

void session_manager::end_silent(std::uint64_t now_ms, instant now) {
  std::size_t keys = 0;
  while (keys < keys_ended_per_sweep_max) {
    const auto session = silence_.take_silent();
    if (session == 0) break;
    const auto* found = ahead_.find(session);
    if (found == nullptr || !found->is_alive()) {
      silence_.forget(session);
      continue;
    }
    keys += found->held.size() + 1;
    try_end(session, true, now);
  }
  std::vector<std::pair<std::uint64_t, std::uint64_t>> over;
  for (const auto& [at_ms, session] : ends_at_) {
    if (at_ms > now_ms || over.size() == keys_ended_per_sweep_max) break;
    over.emplace_back(at_ms, session);
  }
  for (const auto& [at_ms, session] : over) {
    const auto* found = ahead_.find(session);
    // Its time may have been extended.
    const bool is_due = found != nullptr && found->is_alive() && found->part.expires_at_ms == at_ms;
    if (!is_due || try_end(session, true, now)) ends_at_.erase({at_ms, session});
  }
}

void session_manager::forget_ended(std::uint64_t now_ms) {
  std::size_t forgotten = 0;
  for (auto at = ended_.begin(); at != ended_.end() && forgotten < forgotten_per_sweep_max;) {
    const auto [when, session] = *at;
    if (unix_ms(when) + ended_kept_ms > now_ms) return;
    if (letting_go_.contains(session)) {
      ++at;
      continue;
    }
    at = ended_.erase(at);
    const auto* found = ahead_.find(session);
    if (found == nullptr || found->part.ended != when) continue;
    change(session_changes{{}, {}, {session}}, 16);
    ++forgotten;
  }
}

void session_manager::sweep(std::uint64_t now_ms, instant now) {
  silence_.look(now);
  end_silent(now_ms, now);
  for (const auto session : std::vector<std::uint64_t>(letting_go_.begin(), letting_go_.end())) release_locks(session, now);
  answer_waiting_ends(now);
  answer_late_claims(now);
  look_again(now_ms, now);
  forget_ended(now_ms);
}

void session_manager::answer_waiting_ends(instant now) {
  std::erase_if(waiting_ends_, [&](const waiting_end& waiting) {
    if (try_end_whole(waiting.session, now)) {
      host_.answer_when_certain(rests_on(waiting.session), waiting.origin, end_session_response{}, now);
      return true;
    }
    if (waiting.deadline == instant{} || now < waiting.deadline) return false;
    host_.reply_now(waiting.origin,
                    error{errc::timeout, "the deadline passed while a transaction held keys or locks of the session"});
    return true;
  });
}

}  // namespace kahuna::kv
