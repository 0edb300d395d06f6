#include "tests/sim/cluster/clients/claim_client.hpp"

#include <algorithm>
#include <utility>

#include "core/api/answer_digest.hpp"
#include "core/api/claim_wait.hpp"
#include "core/routing/hash_slices.hpp"

namespace kahuna::testing {

namespace {

constexpr std::int64_t timeout_of_claim_us = 2'500'000;
constexpr std::uint32_t transaction_ms = 1'500;

template <class Response>
const Response* answered_by(const outcome& o) {
  return o.response ? std::get_if<Response>(&*o.response) : nullptr;
}

bool is_gone(const outcome& o) {
  const auto* failure = answered_by<error>(o);
  return failure != nullptr && failure->code == errc::lost;
}

}  // namespace

void claim_client::begin_work() {
  is_idle_ = false;
  auto& w = board_.w;
  if (!session_.has_begun()) {
    session_.begin(w);
    next_number_ = 1;
  }
  const auto which = static_cast<int>(w.dice.below(coordination_history::locks));
  lock_ = coordination_history::lock_name(which);
  partition_ = routing::partition_of_key(routing::hash_slices{static_cast<std::uint32_t>(w.options.partitions)}, lock_);
  asked_ = {};
  asked_.key = kv::lock_key(lock_);
  asked_.number = asked_.floor = next_number_++;
  // The first lock is always exclusive.
  if (which == 1 && w.dice.chance(2, 3)) asked_.mode = kv::claim_mode::shared;
  if (which == 2 && w.dice.chance(2, 3)) asked_.mode = kv::claim_mode::counted;
  if (asked_.mode == kv::claim_mode::counted) asked_.places = coordination_history::places;
  asked_.asked_at = std::max(clock_.last(), timestamp_at(wall_ms()));
  if (w.dice.chance(1, 3)) asked_.delay_ms = static_cast<std::uint32_t>(w.draw(100, coordination_history::delay_ms_max));
  if (w.dice.chance(1, 3)) return begin_for_a_time();
  attempts_left_ = static_cast<int>(w.dice.below(4));
  claim();
}

// A lock with an expiry has its own session. Requests for it wait briefly, and keep their place when repeated.
void claim_client::begin_for_a_time() {
  auto& w = board_.w;
  asked_.session = {w.dice.next() | 1, kv::session_ttl_ms_default, {}};
  asked_.number = asked_.floor = 1;
  asked_.expires_ms = w.draw(400, 2'000);
  asked_.wait_ms = kv::longest_claim_wait_ms(asked_.expires_ms);
  attempts_left_ = static_cast<int>(w.dice.below(8));
  claim_for_a_time();
}

void claim_client::claim_for_a_time() {
  ask(asked_, timeout_of_claim_us, [this](const outcome& o) {
    const auto* answer = answered_by<kv::claim_response>(o);
    if (answer != nullptr && !answer->is_locked && attempts_left_-- > 0 && is_working_) return claim_for_a_time();
    if (answer == nullptr || !answer->is_locked) {
      // The claim ends with its session.
      ask(kv::end_session_request{partition_, asked_.session}, timeout_of_claim_us, [this](const outcome&) { rest(); });
      return;
    }
    token_ = answer->token;
    board_.w.note(token_.value);
    const auto kind = board_.w.dice.below(4);
    if (kind == 0) return rest();  // the client dies; the lock expires soon
    kind == 1 ? unlock_for_a_time() : hold_on();
  });
}

void claim_client::hold_on() {
  const auto longer_ms = asked_.expires_ms + board_.w.draw(0, 1'500);
  ask(kv::relock_request{asked_.key, token_, longer_ms}, timeout_of_claim_us, [this, longer_ms](const outcome& o) {
    if (answered_by<kv::relock_response>(o) != nullptr) asked_.expires_ms = longer_ms;
    unlock_for_a_time();
  });
}

// Sometimes too late: another client holds the lock.
void claim_client::unlock_for_a_time() {
  board_.w.at(board_.w.draw(1, asked_.expires_ms * 1'200), [this] {
    auto last = release();
    last.session = asked_.session.number;
    ask(std::move(last), timeout_of_claim_us, [this](const outcome&) { rest(); });
  });
}

void claim_client::claim() {
  auto& w = board_.w;
  asked_.session = session_.in(partition_);
  asked_.wait_ms = w.dice.chance(1, 5) ? 0 : static_cast<std::uint32_t>(w.draw(50, 1'500));
  ask(asked_, timeout_of_claim_us, [this, asked_at = w.now()](const outcome& o) {
    if (is_gone(o)) return lose();
    const auto* answer = answered_by<kv::claim_response>(o);
    if (answer != nullptr && answer->is_locked) return take(*answer, asked_at);
    if (answer != nullptr && attempts_left_-- > 0 && is_working_) return claim();
    take_back();
  });
}

// Asks until the claim is surely withdrawn; at the run's end only once, as all known members may be gone.
void claim_client::take_back() {
  kv::release_request asked;
  asked.key = asked_.key;
  asked.session = session_.number();
  asked.number = asked.floor = asked_.number;
  ask(asked, timeout_of_claim_us, [this](const outcome& o) {
    if (answered_by<kv::release_response>(o) == nullptr) return is_working_ ? take_back() : rest();
    told_.claims.take_back({session_.number(), asked_.number}, board_.w.now());
    claim_late();
  });
}

// Sometimes sends the claim again after its end. Another cluster would not know that it has ended.
void claim_client::claim_late() {
  if (board_.w.options.has_standby || !board_.w.dice.chance(1, 5)) return rest();
  ask(asked_, timeout_of_claim_us, [this](const outcome&) { rest(); });
}

void claim_client::take(const kv::claim_response& locked, std::int64_t asked_at) {
  auto& w = board_.w;
  token_ = locked.token;
  sure_.clear();
  works_left_ = static_cast<int>(w.dice.below(5));
  w.note(token_.value);
  if (locked.opened != timestamp{}) session_.opened(partition_, locked.opened);
  // A claim renews the session.
  told_.sessions.take_renewal(partition_, session_.number(), asked_at, session_.ttl_us());
  be_sure(asked_at);
  hold();
}

// A request keeps the session for a TTL from `asked_at`, less the error of fast clocks.
void claim_client::be_sure(std::int64_t asked_at) {
  const auto until = asked_at + session_.ttl_us() * (100 - board_.w.options.drift_percent) / 100;
  // Too late to be sure of the lock.
  if (until <= board_.w.now()) return;
  sure_.push_back({lock_, {session_.number(), asked_.number}, token_, asked_.mode, asked_.places, board_.w.now(), until});
}

void claim_client::renew() {
  kv::renew_request asked;
  asked.partition = partition_;
  asked.session = session_.in(partition_);
  ask(asked, timeout_of_claim_us, [this, asked_at = board_.w.now()](const outcome& o) {
    if (is_gone(o)) return lose();
    if (answered_by<kv::renew_response>(o) != nullptr) {
      told_.sessions.take_renewal(partition_, session_.number(), asked_at, session_.ttl_us());
      be_sure(asked_at);
    }
    hold();
  });
}

void claim_client::hold() {
  auto& w = board_.w;
  if (works_left_-- <= 0 || !is_working_) return w.dice.chance(1, 10) ? end_session() : unlock();
  const auto kind = w.dice.below(10);
  if (kind < 4 && lock_ == coordination_history::lock_name(0)) return write();
  if (kind < 7) return renew();
  // Stops the client, sometimes until the lock may be lost.
  const auto length = kind == 9 ? w.draw(session_.ttl_us() / 2, 2 * session_.ttl_us()) : w.draw(1, session_.ttl_us() / 4);
  w.at(length, [this] { lock_ == coordination_history::lock_name(0) ? write() : renew(); });
}

void claim_client::write() {
  auto& w = board_.w;
  kv::transaction_header header;
  header.id = {std::max(clock_.last(), timestamp_at(wall_ms() - 10'000)), id_, next_transaction_++};
  header.anchor = routing::partition_of_key(routing::hash_slices{static_cast<std::uint32_t>(w.options.partitions)},
                                            coordination_history::fenced_key(lock_));
  header.locking = w.dice.chance(1, 2) ? kv::locking_mode::optimistic : kv::locking_mode::pessimistic;
  header.timeout_ms = transaction_ms;
  kv::transaction_request first{header, 1, 0, kv::require_request{.key = asked_.key, .token = token_}};
  ask(std::move(first), transaction_ms * std::int64_t{1'000}, [this, header](const outcome& o) {
    if (is_gone(o) && board_.w.now() < sure_until())
      throw violation("locks: " + lock_ + " is held for sure by token " + std::to_string(token_.value) + ", and called lost");
    if (answered_by<kv::require_response>(o) == nullptr) return hold();
    const auto heard = kv::digest_of(0, *o.response);
    if (board_.w.dice.chance(1, 4)) return unlock_and_write(header, heard);
    // It may lose the lock before it writes.
    board_.w.at(board_.w.dice.chance(1, 4) ? board_.w.draw(0, 800'000) : 0, [this, header, heard] {
      write_token(header, heard, [this](const outcome& written) {
        if (is_gone(written) && board_.w.now() < sure_until())
          throw violation("locks: " + lock_ + " is held for sure by token " + std::to_string(token_.value) +
                          ", and called lost by a commit");
        hold();
      });
    });
  });
}

void claim_client::write_token(const kv::transaction_header& header, std::uint64_t heard, outcome_handler done) {
  kv::write_and_commit_step last;
  last.writes.push_back(kv::set_request{.key = coordination_history::fenced_key(lock_), .value = std::to_string(token_.value)});
  kv::transaction_request second{header, 2, heard, std::move(last)};
  ask(std::move(second), transaction_ms * std::int64_t{1'000}, std::move(done));
}

// Releases the lock during the transaction, like another thread.
void claim_client::unlock_and_write(const kv::transaction_header& header, std::uint64_t heard) {
  let_go();
  ask(release(), timeout_of_claim_us, [this, header, heard](const outcome& o) {
    if (answered_by<kv::release_response>(o) == nullptr) return take_back();
    write_token(header, heard, [this](const outcome& written) {
      if (answered_by<kv::commit_response>(written) != nullptr)
        throw violation("locks: a transaction that requires " + lock_ + " commits after it was let go");
      rest();
    });
  });
}

kv::release_request claim_client::release() const {
  kv::release_request asked;
  asked.key = asked_.key;
  asked.token = token_;
  asked.session = session_.number();
  asked.number = asked.floor = asked_.number;
  return asked;
}

std::int64_t claim_client::sure_until() const {
  std::int64_t until = 0;
  for (const auto& hold : sure_) until = std::max(until, hold.until);
  return until;
}

void claim_client::unlock() {
  const auto until = sure_until();
  let_go();
  ask(release(), timeout_of_claim_us, [this, until](const outcome& o) {
    const auto* answer = answered_by<kv::release_response>(o);
    // Without an answer the session may still hold the lock.
    if (answer == nullptr) return take_back();
    if (!answer->is_unlocked && board_.w.now() < until)
      throw violation("locks: " + lock_ + " was held for sure by token " + std::to_string(token_.value) +
                      ", and its client is told on unlocking it that it was not");
    claim_late();
  });
}

void claim_client::end_session() {
  let_go();
  told_.sessions.take_wish_to_end(session_.number(), board_.w.now());
  kv::end_session_request asked;
  asked.partition = partition_;
  asked.session = session_.in(partition_);
  session_.forget();
  ask(asked, timeout_of_claim_us, [this, ended = asked.session.number](const outcome& o) {
    if (answered_by<kv::end_session_response>(o) != nullptr) told_.claims.take_end_answered(partition_, ended);
    rest();
  });
}

// The client no longer relies on the lock.
void claim_client::let_go() {
  for (auto& hold : std::exchange(sure_, {})) {
    hold.until = std::min(hold.until, board_.w.now());
    told_.claims.take_hold(std::move(hold));
  }
}

void claim_client::lose() {
  if (session_.parts().contains(partition_)) told_.sessions.take_loss(partition_, session_.number(), board_.w.now());
  let_go();
  session_.forget();
  rest();
}

}  // namespace kahuna::testing
