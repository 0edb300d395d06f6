#include "client/held_lock.hpp"

#include <algorithm>
#include <thread>
#include <utility>

#include "client/internal/answers.hpp"
#include "client/internal/blocking_call.hpp"
#include "client/internal/session_state.hpp"
#include "core/api/claim_wait.hpp"
#include "core/api/validation.hpp"

namespace kahuna::client {

namespace {

constexpr std::chrono::milliseconds claim_pause{100};
// A longer lock is claimed for this time, and then prolonged (hold_on).
constexpr std::int64_t unconfirmed_ms = kv::session_ttl_ms_default;
// The time of one request to unlock, whose answer the partition remembers. A later request gets `not held`.
constexpr std::chrono::seconds unlock_timeout{30};

std::string words_for(const std::string& name, const std::vector<kv::lock_holder>& holders) {
  std::string words = "lock " + name + " is held by another";
  std::string notes;
  for (const auto& holder : holders)
    if (!holder.note.empty()) notes += (notes.empty() ? ": " : ", ") + holder.note;
  return words + notes + "; try again, or wait for it";
}

// Whether certainly no partition has taken the claim.
bool is_never_asked(const error& failure) {
  return failure.code == errc::invalid_argument || failure.code == errc::permission_denied ||
         failure.code == errc::unauthenticated;
}

// A claim under way: repeated until it is granted, refused, or out of time. Held by the callback that continues it.
//
// A lock that outlives its program (`expires`) must not be held for a program that does not know of it:
// 1. a program dies while it waits for the lock, or before the answer arrives.
// 2. the lock is held for an hour, and no program knows its token.
//
// So the claim asks for ten seconds at most, and the client prolongs the lock after the answer. The program may end right
// afterwards. So the partition must learn that the client has the lock, and the client must learn that the partition knows it.
// That takes a second round trip, unless ten seconds are enough. The second request names the token, so a late or repeated one
// changes nothing for the next holder.
struct claiming : std::enable_shared_from_this<claiming> {
  claiming(std::shared_ptr<session::state> session, std::function<void(result<held_lock>)> done)
      : of(std::move(session)), owed(std::move(done)) {}

  bool is_timed() const { return request.expires_ms != 0; }

  void begin(instant now) {
    deadline = now + options.wait;
    partition = of->client.partition_of(request.key);
    request.asked_at = of->cluster_now();
    if (is_timed()) {
      draw_own_session();
    } else {
      of->with_core([&](session_core& known, instant at) {
        request.session = known.begin_use(partition, random_number(), at);
        request.number = known.begin_claim(partition);
      });
    }
    ask();
  }

  void draw_own_session() {
    request.session = {random_number(), kv::session_ttl_ms_default, {}};
    request.number = request.floor = 1;
  }

  // The timed lock expired before its answer came. Asks again, with the same place in line (`asked_at`).
  void begin_again(error why) {
    if (boot_time_now() >= deadline) return owed.give(std::move(why));
    is_in_doubt = false;
    draw_own_session();
    ask();
  }

  void ask() {
    if (!is_timed()) {
      const bool is_current = of->with_core([&](const session_core& known, instant) {
        const auto reference = known.reference(request.session.number, partition);
        if (reference) request.session = *reference;
        request.floor = known.floor(partition);
        return reference.has_value();
      });
      if (!is_current) return owed.give(lost());
    }
    sent = boot_time_now();
    // Claims that will be repeated wait for the longest time, by which the partition knows to keep their place in line.
    const std::chrono::milliseconds longest(kv::longest_claim_wait_ms(request.expires_ms));
    const auto left = std::chrono::duration_cast<std::chrono::milliseconds>(deadline - sent);
    const auto wait =
        left > longest ? longest : std::clamp(left, std::chrono::milliseconds(0), longest - std::chrono::milliseconds(1));
    request.wait_ms = static_cast<std::uint32_t>(wait.count());
    of->client.ask_within(request, wait + timeout, [self = shared_from_this()](kv::operation_response response) {
      if (const auto* answer = std::get_if<kv::claim_response>(&response))
        return answer->is_locked ? self->locked(*answer) : self->busy(*answer);
      const auto* failure = std::get_if<error>(&response);
      self->failed(failure != nullptr ? *failure : wrong_reply());
    });
  }

  void locked(const kv::claim_response& answer) {
    auto held = std::make_shared<held_lock::state>();
    held->of = of;
    held->name = std::string(kv::lock_name(request.key));
    held->token = answer.token;
    held->in_session = request.session.number;
    held->claim = request.number;
    held->is_timed = is_timed();
    of->saw(answer.token);
    of->check_regularly(held);
    if (is_timed()) return hold_timed(std::move(held));
    const auto number = request.session.number;
    of->with_core([&](session_core& known, instant now) {
      known.claim_done(number, partition, request.number);
      known.use_answered(number, partition, answer.opened, now);
    });
    of->settle(number, partition, [self = shared_from_this(), held](bool is_current) {
      is_current ? self->owed.give(held_lock(held)) : self->owed.give(self->lost());
    });
  }

  void hold_timed(std::shared_ptr<held_lock::state> held) {
    held->hold_for(std::chrono::milliseconds(request.expires_ms), sent);
    // If an earlier attempt had no answer, the lock may have been granted then, and part of its time may have passed.
    if (is_in_doubt || options.expires.count() != request.expires_ms) return hold_on(std::move(held));
    owed.give(held_lock(std::move(held)));
  }

  void hold_on(std::shared_ptr<held_lock::state> held) {
    const auto asked = boot_time_now();
    of->client.ask_within(kv::relock_request{request.key, held->token, options.expires.count()}, timeout,
                          [self = shared_from_this(), held, asked](const kv::operation_response& response) {
                            self->held_on(held, asked, response);
                          });
  }

  void held_on(const std::shared_ptr<held_lock::state>& held, instant asked, const kv::operation_response& response) {
    const auto* answer = std::get_if<kv::relock_response>(&response);
    if (answer != nullptr && !answer->is_relocked)
      return begin_again({errc::lost, "lock " + held->name + " expired before its answer came; ask again"});
    // Whatever the answer, the lock may be held this long from now on.
    held->hold_for(options.expires, asked);
    if (answer != nullptr) return owed.give(held_lock(held));
    const auto* failure = std::get_if<error>(&response);
    auto why = failure != nullptr ? *failure : wrong_reply();
    if (is_retryable(why.code) && boot_time_now() < deadline)
      return of->client.run_later(claim_pause, [self = shared_from_this(), held] { self->hold_on(held); });
    why.message = "lock " + held->name + " was granted, and may be held by token " + std::to_string(held->token.value) +
                  " until it is unlocked or expires: " + why.message;
    held->unlock({});
    owed.give(std::move(why));
  }

  void busy(const kv::claim_response& answer) {
    const auto now = boot_time_now();
    // An early answer means that the partition did not let the claim wait.
    if (now < deadline) return now - sent >= std::chrono::milliseconds(request.wait_ms / 2) ? ask() : ask_later();
    error why{errc::aborted, words_for(std::string(kv::lock_name(request.key)), answer.holders)};
    if (options.wait.count() != 0 || is_in_doubt) return give_up(std::move(why));
    // A claim that did not wait is decided: the partition grants no later copy of it.
    finish(true);
    owed.give(std::move(why));
  }

  void failed(const error& failure) {
    if (failure.code == errc::lost) {
      if (is_timed()) return begin_again(failure);
      of->with_core([&](session_core& known, instant now) { known.use_lost(request.session.number, partition, now); });
      return owed.give(failure);
    }
    if (is_never_asked(failure) && !is_in_doubt) {
      finish(false);
      return owed.give(failure);
    }
    is_in_doubt = true;
    if (is_retryable(failure.code) && boot_time_now() < deadline) return ask_later();
    give_up(failure);
  }

  void ask_later() {
    of->client.run_later(claim_pause, [self = shared_from_this()] { self->ask(); });
  }

  // Withdraws the claim until that is confirmed: a late copy could still be granted.
  void give_up(error why) {
    // A timed claim has its own session.
    kv::operation back = kv::end_session_request{partition, request.session};
    if (!is_timed())
      back = kv::release_request{
          .key = request.key,
          .session = request.session.number,
          .number = request.number,
          .floor = of->with_core([&](const session_core& known, instant) { return known.floor(partition); })};
    const auto is_needed = [self = shared_from_this()] {
      return self->is_timed() || self->of->is_current(self->request.session.number);
    };
    const auto told = [self = shared_from_this()](const kv::operation_response& response, bool) {
      const auto* failure = std::get_if<error>(&response);
      if (failure != nullptr && is_release_retryable(*failure)) return;
      // The partition may have opened a part of the session to remember the withdrawal. It must be renewed, or the session
      // cannot be used there from then on.
      self->finish(true);
    };
    const auto until = is_timed() ? boot_time_now() + std::chrono::milliseconds(request.expires_ms) + timeout : instant::max();
    of->ask_until_answered(std::move(back), {until, is_needed, told});
    owed.give(std::move(why));
  }

  // Ends the claim. `is_opened`: it may have opened a part of the session.
  void finish(bool is_opened) {
    if (is_timed()) return;
    of->with_core([&](session_core& known, instant now) {
      known.claim_done(request.session.number, partition, request.number);
      known.use_failed(request.session.number, partition, is_opened ? attach_outcome::opened : attach_outcome::none, now);
    });
  }

  error lost() const {
    return {errc::lost, "the session ended while lock " + std::string(kv::lock_name(request.key)) +
                            " was asked for; ask again, in a new one"};
  }

  std::shared_ptr<session::state> of;
  reply_once<result<held_lock>> owed;
  lock_options options;
  std::chrono::milliseconds timeout{0};  // of each request
  kv::claim_request request;
  partition_id partition;
  instant deadline;
  instant sent;
  bool is_in_doubt = false;  // an attempt had no answer
};

}  // namespace

void submit_claim(const std::shared_ptr<session::state>& of, const std::string& name, const lock_options& options,
                  std::function<void(result<held_lock>)> done, std::chrono::milliseconds timeout) {
  if (of->made_in.is_inherited()) return done(inherited_error());
  if (options.shared && options.of != 0)
    return done(error{errc::invalid_argument, "a lock cannot be both shared and a semaphore; set `shared` or `of`, not both"});
  if (options.wait.count() < 0 || options.expires.count() < 0 || options.delay.count() < 0 ||
      options.delay.count() > kv::lock_delay_ms_max)
    return done(error{errc::invalid_argument, "the times of a lock must be 0 ms or more, and its delay at most " +
                                                  std::to_string(kv::lock_delay_ms_max) + " ms"});
  const auto claim = std::make_shared<claiming>(of, std::move(done));
  claim->options = options;
  claim->timeout = timeout.count() != 0 ? timeout : of->client.timeout;
  auto& request = claim->request;
  request.key = kv::lock_key(name);
  request.mode = options.shared    ? kv::claim_mode::shared
                 : options.of != 0 ? kv::claim_mode::counted
                                   : kv::claim_mode::exclusive;
  request.places = options.of;
  // Values out of range are passed on unchanged, so that the partition refuses them.
  const bool is_in_range = options.expires.count() <= kv::expires_ms_max;
  request.expires_ms = is_in_range ? std::min(options.expires.count(), unconfirmed_ms) : options.expires.count();
  request.delay_ms = static_cast<std::uint32_t>(options.delay.count());
  request.note = options.note;
  claim->begin(boot_time_now());
}

// --- locks that are held -------------------------------------------------------------------------------------------

void session::state::check_regularly(const std::shared_ptr<held_lock::state>& lock) {
  const std::lock_guard guard(mutex_);
  // A weak pointer keeps the memory of its lock.
  if (checked_locks_.size() > 1 && checked_locks_.back().expired()) checked_locks_.pop_back();
  checked_locks_.push_back(lock);
  if (checked_locks_.size() == 1) check_locks_later();
}

// Requires the mutex.
void session::state::check_locks_later() {
  client.run_later(std::chrono::milliseconds(core_.ttl_ms() / 3), [weak = weak_from_this()] {
    const auto self = weak.lock();
    if (self == nullptr) return;
    std::unique_lock guard(self->mutex_);
    const auto due = std::exchange(self->checked_locks_, {});
    guard.unlock();
    for (const auto& one : due)
      if (const auto lock = one.lock(); lock != nullptr && lock->check()) self->check_regularly(lock);
  });
}

bool held_lock::state::check() {
  {
    const std::lock_guard guard(mutex);
    if (is_let_go || is_lost || (is_timed && gone_at != instant{} && boot_time_now() >= gone_at)) return false;
  }
  if (!is_timed && !of->is_current(in_session)) return false;
  of->client.ask(kv::holders_request{kv::lock_key(name)}, [self = shared_from_this()](const kv::operation_response& response) {
    const auto* found = std::get_if<kv::holders_response>(&response);
    if (found == nullptr || std::ranges::count(found->holders, self->token, &kv::lock_holder::token) != 0) return;
    const std::lock_guard guard(self->mutex);
    self->is_lost = true;
  });
  return true;
}

void held_lock::state::hold_for(std::chrono::milliseconds time, instant sent) {
  const std::lock_guard guard(mutex);
  const duration whole = time;
  sure_until = sent + whole - whole / 16;
  gone_at = boot_time_now() + whole + whole / 16;
}

void held_lock::state::unlock(std::function<void(result<kv::release_response>)> done) {
  kv::release_request last;
  last.key = kv::lock_key(name);
  last.token = token;
  last.session = in_session;
  last.number = claim;
  last.floor = 1;
  instant until;
  {
    const std::lock_guard guard(mutex);
    is_let_go = true;
    until = gone_at;
    if (done) {
      const auto owed = unlocks.emplace_back(std::make_shared<unlock_owed>(std::move(done)));
      of->client.run_later(of->client.timeout, [weak = std::weak_ptr(owed), lock = name] {
        if (const auto waiting = weak.lock())
          waiting->give(error{errc::timeout, "lock " + lock +
                                                 " may still be held, since its partition has not answered; it is "
                                                 "unlocked as soon as that answers, or ends with its session"});
      });
    }
    if (std::exchange(is_asked, true)) return;
  }
  if (!is_timed) {
    const auto partition = of->client.partition_of(last.key);
    of->with_core([&](const session_core& known, instant) {
      if (known.number() == in_session) last.floor = known.floor(partition);
    });
    // The session keeps the lock alive until this is answered.
    until = instant::max();
  }
  const auto self = shared_from_this();
  of->ask_until_answered(std::move(last), {until, [self] { return self->is_timed || self->of->is_current(self->in_session); },
                                           [self](kv::operation_response response, bool is_last) {
                                             self->on_unlock_outcome(std::move(response), is_last);
                                           },
                                           unlock_timeout});
}

void held_lock::state::on_unlock_outcome(kv::operation_response response, bool is_last) {
  const auto answer = answer_as<kv::release_response>(std::move(response));
  std::vector<std::shared_ptr<unlock_owed>> waiting;
  {
    const std::lock_guard guard(mutex);
    is_lost = is_lost || answer.has_value();
    is_asked = !is_last;
    waiting.swap(unlocks);
  }
  for (const auto& owed : waiting) owed->give(answer);
}

held_lock& held_lock::operator=(held_lock&& other) noexcept {
  std::swap(state_, other.state_);
  return *this;
}

held_lock::~held_lock() {
  if (state_ == nullptr || state_->is_timed || state_->of->made_in.is_inherited()) return;
  {
    const std::lock_guard guard(state_->mutex);
    if (state_->is_let_go) return;
  }
  state_->unlock({});
}

const std::string& held_lock::name() const { return state_->name; }

timestamp held_lock::token() const { return state_->token; }

bool held_lock::is_sure() const {
  if (state_->of->made_in.is_inherited()) return false;
  {
    const std::lock_guard guard(state_->mutex);
    if (state_->is_let_go || state_->is_lost) return false;
    if (state_->is_timed) return boot_time_now() < state_->sure_until;
  }
  return state_->of->with_core([&](const session_core& known, instant now) {
    return known.number() == state_->in_session && known.certainty(now) == session_certainty::sure;
  });
}

bool held_lock::is_lost() const {
  if (state_->of->made_in.is_inherited()) return true;
  {
    const std::lock_guard guard(state_->mutex);
    if (state_->is_lost) return true;
    if (state_->is_timed) return boot_time_now() >= state_->gone_at;
  }
  return state_->of->with_core([&](const session_core& known, instant) { return known.number() != state_->in_session; });
}

// A sleep does not count the time in which the machine is suspended, so this sleeps in short pieces.
bool held_lock::wait_while_sure(std::chrono::milliseconds timeout) const {
  constexpr std::chrono::milliseconds piece{20};
  for (const auto began = boot_time_now(); is_sure();) {
    const auto waited = std::chrono::duration_cast<std::chrono::milliseconds>(boot_time_now() - began);
    if (waited >= timeout) return true;
    std::this_thread::sleep_for(std::min(piece, timeout - waited));
  }
  return false;
}

result<kv::release_response> held_lock::unlock() {
  blocking_call call(state_->of->client, call_limit::within(state_->of->client.timeout, true));
  return call.wait_for<result<kv::release_response>>([&](auto done) { submit_unlock(std::move(done)); });
}

void held_lock::submit_unlock(std::function<void(result<kv::release_response>)> done) {
  if (!state_->of->made_in.is_inherited()) return state_->unlock(std::move(done));
  if (done) done(inherited_error());
}

result<kv::relock_response> held_lock::relock(std::chrono::milliseconds expires) {
  if (state_->of->made_in.is_inherited()) return inherited_error();
  if (!state_->is_timed)
    return error{errc::invalid_argument,
                 "lock " + state_->name +
                     " is held as long as the session lives; only a lock that was taken with `expires` can be extended"};
  const auto sent = boot_time_now();
  const duration whole = expires;
  {
    // Whatever the answer, the lock may expire as soon as this.
    const std::lock_guard guard(state_->mutex);
    state_->sure_until = std::min(state_->sure_until, sent + whole - whole / 16);
    state_->gone_at = std::max(state_->gone_at, sent + whole + whole / 16 + state_->of->client.timeout);
  }
  blocking_call call(state_->of->client, call_limit::within(state_->of->client.timeout, true));
  auto answer = answer_as<kv::relock_response>(call.wait_for<kv::operation_response>([&](auto done) {
    state_->of->client.ask(kv::relock_request{kv::lock_key(state_->name), state_->token, expires.count()}, std::move(done));
  }));
  if (answer && answer->is_relocked) state_->hold_for(expires, sent);
  if (answer && !answer->is_relocked) {
    const std::lock_guard guard(state_->mutex);
    state_->is_lost = true;
  }
  return answer;
}

}  // namespace kahuna::client
