// The original's locks: held for a time, and identified by their owner, some bytes that the caller chooses.
//
// Here the owner becomes the lock's note, by which its token is found. A caller that asks again gets the lock that it already
// has, so it may repeat every call whose answer was lost.
#include <algorithm>
#include <random>
#include <utility>

#include "messages/wall_clock.hpp"
#include "ports/original/outcomes.hpp"

namespace kahuna::ports::original {

namespace {

// A longer lock is first claimed for this time, and then prolonged: a node that dies in between blocks others only briefly.
constexpr std::int64_t first_expiry_ms = kv::session_ttl_ms_default;

std::uint64_t draw_session() {
  thread_local std::random_device device;
  return std::max<std::uint64_t>(1, std::uint64_t{device()} << 32 | device());
}

lock_answer locked(lock_outcome type, timestamp token = {}) { return {{type}, static_cast<std::int64_t>(token.value)}; }

template <class Request>
std::optional<lock_answer> refusal_of_lock(const Request& asked) {
  if (auto why = refusal_of<lock_answer>(asked)) return why;
  if (!asked.owner || asked.owner->empty()) return refused<lock_answer>(lock_outcome::invalid, "owner is missing or empty");
  if constexpr (requires { asked.expires_ms; })
    if (asked.expires_ms <= 0) return refused<lock_answer>(lock_outcome::invalid, "expiresMs: expected 1 or more");
  return std::nullopt;
}

// Ignores locks of sessions, which may have any note.
const kv::lock_holder* find_own(const std::vector<kv::lock_holder>& holders, const std::string& owner) {
  const auto found = std::find_if(holders.begin(), holders.end(), [&](const auto& holder) {
    return holder.mode == kv::claim_mode::exclusive && holder.expires_at_ms != 0 && holder.note == owner;
  });
  return found != holders.end() ? &*found : nullptr;
}

void hold_on(const backend_pointer& cluster, const lock_request& asked, timestamp token, const answered<lock_answer>& done) {
  if (cluster->has_caller_left()) return done(locked(lock_outcome::must_retry));
  ask(cluster, kv::relock_request{kv::lock_key(asked.resource.value), token, asked.expires_ms}, done,
      [done, token](const kv::relock_response& held) {
        // The lock expired meanwhile.
        done(held.is_relocked ? locked(lock_outcome::locked, token) : locked(lock_outcome::must_retry));
      });
}

// `then` gets the token of the owner's lock.
template <class Request, class Then>
void with_own(const backend_pointer& cluster, const Request& asked, const answered<lock_answer>& done, Then then) {
  ask(cluster, kv::holders_request{kv::lock_key(asked.resource.value)}, done,
      [owner = *asked.owner, done, then](const kv::holders_response& told) {
        const auto* own = find_own(told.holders, owner);
        if (own == nullptr) return done(locked(told.holders.empty() ? lock_outcome::not_found : lock_outcome::other_owner));
        then(own->token);
      });
}

}  // namespace

void serve_lock(const backend_pointer& cluster, lock_request asked, answered<lock_answer> done) {
  if (auto why = refusal_of_lock(asked)) return done(std::move(*why));
  kv::claim_request claim{.key = kv::lock_key(asked.resource.value)};
  claim.session = {draw_session(), kv::session_ttl_ms_default, {}};
  claim.number = claim.floor = 1;
  claim.asked_at = timestamp_at(unix_now_ms());
  claim.expires_ms = std::min(asked.expires_ms, first_expiry_ms);
  claim.note = *asked.owner;
  ask(cluster, std::move(claim), done, [cluster, asked = std::move(asked), done](const kv::claim_response& told) {
    if (told.is_locked && asked.expires_ms <= first_expiry_ms) return done(locked(lock_outcome::locked, told.token));
    if (told.is_locked) return hold_on(cluster, asked, told.token, done);
    const auto* own = find_own(told.holders, *asked.owner);
    own != nullptr ? hold_on(cluster, asked, own->token, done) : done(locked(lock_outcome::busy));
  });
}

void serve_relock(const backend_pointer& cluster, lock_request asked, answered<lock_answer> done) {
  if (auto why = refusal_of_lock(asked)) return done(std::move(*why));
  with_own(cluster, asked, done, [cluster, asked, done](timestamp token) {
    ask(cluster, kv::relock_request{kv::lock_key(asked.resource.value), token, asked.expires_ms}, done,
        [done, token](const kv::relock_response& held) {
          done(held.is_relocked ? locked(lock_outcome::extended, token) : locked(lock_outcome::not_found));
        });
  });
}

void serve_unlock(const backend_pointer& cluster, unlock_request asked, answered<lock_answer> done) {
  if (auto why = refusal_of_lock(asked)) return done(std::move(*why));
  with_own(cluster, asked, done, [cluster, name = asked.resource.value, done](timestamp token) {
    ask(cluster, kv::release_request{kv::lock_key(name), token}, done, [done](const kv::release_response& told) {
      done(locked(told.is_unlocked ? lock_outcome::unlocked : lock_outcome::not_found));
    });
  });
}

void serve_holder(const backend_pointer& cluster, holder_request asked, answered<holder_answer> done) {
  if (auto why = refusal_of<holder_answer>(asked)) return done(std::move(*why));
  ask(cluster, kv::holders_request{kv::lock_key(asked.resource.value)}, done, [done](const kv::holders_response& told) {
    holder_answer answer;
    answer.type = told.holders.empty() ? lock_outcome::not_found : lock_outcome::got;
    if (!told.holders.empty()) {
      const auto& holder = told.holders.front();
      answer.owner = holder.note;
      answer.expires = stamp_of_ms(holder.expires_at_ms);
      answer.token = static_cast<std::int64_t>(holder.token.value);
    }
    done(std::move(answer));
  });
}

}  // namespace kahuna::ports::original
