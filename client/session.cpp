#include "client/session.hpp"

#include <algorithm>

#include "client/internal/answers.hpp"
#include "client/internal/blocking_call.hpp"
#include "client/internal/session_state.hpp"
#include "messages/wall_clock.hpp"

namespace kahuna::client {

namespace {

constexpr std::chrono::milliseconds repeat_pause{100};
// Refusals come at once and may last, so pauses double while the user is refused. No refusal is final: a removed user may be
// added again, and until then only this client can release what is attached to the session. So the attachments stay up to twice
// as long as the refusals last, or until the TTL ends the session.
constexpr std::chrono::milliseconds refused_repeat_pause_min{1'000};
constexpr std::chrono::milliseconds refused_repeat_pause_max{60'000};
constexpr std::chrono::milliseconds overdue{200};
constexpr std::chrono::milliseconds keep_pause_min{100};
constexpr std::chrono::milliseconds keep_pause_max{5'000};

error session_is_lost() {
  return {errc::lost,
          "the session ended during this request; its keys and locks are gone. Repeat the request to use a new session"};
}

error failure_in(const kv::operation_response& response) {
  const auto* failure = std::get_if<error>(&response);
  return failure != nullptr ? *failure : wrong_reply();
}

}  // namespace

std::optional<error> check_session_ttl(std::chrono::milliseconds ttl) {
  if (ttl.count() < kv::session_ttl_ms_min || ttl.count() > kv::session_ttl_ms_max)
    return error{errc::invalid_argument, "a session's TTL is " + std::to_string(kv::session_ttl_ms_min) + " to " +
                                             std::to_string(kv::session_ttl_ms_max) + " ms"};
  return std::nullopt;
}

bool is_release_retryable(const error& failure) { return is_retryable(failure.code) || failure.code == errc::unauthenticated; }

// --- around the core -----------------------------------------------------------------------------------------------

session::state::state(client_channel reached, session_options wanted)
    : client(std::move(reached)), changed(std::move(wanted.changed)), core_(static_cast<std::uint32_t>(wanted.ttl.count())) {}

// Requires the mutex. Reports a loss even if the next use follows at once.
void session::state::note_certainty(instant now) {
  const auto certainty = core_.certainty(now);
  if (certainty == noted_) return;
  noted_ = certainty;
  news_.push_back(certainty);
}

// Requires the mutex. Schedules work() for the next due time.
void session::state::wake(instant now) {
  if (is_closed_) return;
  auto next = core_.next_due(now);
  for (const auto& awaited : ends_) next = next ? std::min(*next, awaited.deadline) : awaited.deadline;
  const bool is_settled = std::any_of(settlings_.begin(), settlings_.end(), [&](const settling& s) {
    return s.number != core_.number() || core_.is_settled(s.partition);
  });
  const bool is_ended = !ends_.empty() && !core_.is_any_ending();
  if (!news_.empty() || is_settled || is_ended) next = now;
  if (!next) return;
  next = std::max(*next, now);
  // Timers stop while the machine sleeps, so an overdue one is replaced.
  if (wake_at_ && *wake_at_ <= *next && now < *wake_at_ + overdue) return;
  wake_at_ = next;
  client.run_later(*next - now, [weak = weak_from_this(), wanted = *next] {
    if (const auto self = weak.lock()) self->work(wanted);
  });
}

// Runs on the client's thread.
void session::state::work(instant wanted) {
  std::vector<session_request> due;
  std::vector<session_certainty> to_tell;
  std::vector<std::pair<std::function<void(bool)>, bool>> settled;
  std::vector<std::pair<std::function<void(std::optional<error>)>, bool>> over;
  std::vector<std::weak_ptr<kept_key::state>> to_keep;
  {
    const std::lock_guard guard(mutex_);
    if (is_closed_) return;
    // Ignores this timer if an earlier one was set after it.
    if (wake_at_ && *wake_at_ <= wanted) wake_at_.reset();
    const auto now = boot_time_now();
    // Must come before take_due(), which gives up on parts that may still exist.
    const bool is_all_ended = !core_.is_any_ending();
    std::erase_if(ends_, [&](end_awaited& e) {
      if (!is_all_ended && now < e.deadline) return false;
      over.emplace_back(std::move(e.done), is_all_ended);
      return true;
    });
    due = core_.take_due(now);
    note_certainty(now);
    to_tell.swap(news_);
    std::erase_if(settlings_, [&](settling& s) {
      const bool is_current = s.number == core_.number();
      if (is_current && !core_.is_settled(s.partition)) return false;
      settled.emplace_back(std::move(s.then), is_current);
      return true;
    });
    if (std::find(to_tell.begin(), to_tell.end(), session_certainty::lost) != to_tell.end()) to_keep = kept_;
    wake(now);
  }
  for (const auto& duty : due) send(duty);
  if (changed)
    for (const auto certainty : to_tell) call_back(changed, certainty);
  for (const auto& [then, is_current] : settled) then(is_current);
  for (const auto& [done, is_over] : over)
    done(is_over ? std::nullopt
                 : std::optional(error{errc::timeout,
                                       "the session may not have ended everywhere, since a partition has not answered; what is "
                                       "left there ends one TTL after the partition has a leader"}));
  for (const auto& weak : to_keep)
    if (const auto key = weak.lock()) key->session_lost();
}

void session::state::send(const session_request& duty) {
  // A silent part is asked again while there is time left.
  const auto timeout = std::min(client.timeout, std::chrono::milliseconds(duty.session.ttl_ms / 3));
  const auto sent = boot_time_now();
  const auto took = [self = shared_from_this(), duty, sent](const kv::operation_response& response) {
    self->with_core([&](session_core& known, instant now) {
      const auto* failure = std::get_if<error>(&response);
      if (const auto* renewed = std::get_if<kv::renew_response>(&response); renewed != nullptr && !duty.is_end)
        known.renewed(duty, renewed->opened, sent, now);
      else if (duty.is_end && (failure == nullptr || failure->code == errc::lost))
        known.ended(duty);
      else if (failure != nullptr && failure->code == errc::lost)
        known.refused_as_lost(duty, now);
      else
        known.unanswered(duty, now);
    });
  };
  if (duty.is_end)
    client.ask_within(kv::end_session_request{duty.partition, duty.session}, timeout, took);
  else
    client.ask_within(kv::renew_request{duty.partition, duty.session}, timeout, took);
}

void session::state::settle(std::uint64_t number, partition_id partition, std::function<void(bool)> then) {
  bool is_current = false;
  {
    const std::lock_guard guard(mutex_);
    is_current = number == core_.number();
    if (is_current && !is_closed_ && !core_.is_settled(partition)) {
      settlings_.push_back({number, partition, std::move(then)});
      return;
    }
  }
  then(is_current);
}

void session::state::set(kv::set_request request, std::function<void(result<kv::attach_response>)> done) {
  const auto partition = client.partition_of(request.key);
  kv::attach_request attach;
  static_cast<kv::set_request&>(attach) = std::move(request);
  attach.session =
      with_core([&](session_core& known, instant now) { return known.begin_use(partition, random_number(), now); });
  const auto number = attach.session.number;
  const auto owed = std::make_shared<reply_once<result<kv::attach_response>>>(std::move(done));
  client.ask(std::move(attach), [self = shared_from_this(), owed, number, partition](const kv::operation_response& response) {
    if (const auto* answer = std::get_if<kv::attach_response>(&response)) {
      const bool is_current = self->with_core(
          [&](session_core& known, instant now) { return known.use_answered(number, partition, answer->opened, now); });
      self->saw(answer->modified);
      if (!is_current) return owed->give(session_is_lost());
      return self->settle(number, partition,
                          [owed, set = *answer](bool is_there) { is_there ? owed->give(set) : owed->give(session_is_lost()); });
    }
    const auto failure = failure_in(response);
    self->with_core([&](session_core& known, instant now) {
      if (failure.code == errc::lost)
        known.use_lost(number, partition, now);
      else
        known.use_failed(number, partition,
                         is_outcome_unknown(failure.code) ? attach_outcome::on_its_way : attach_outcome::none, now);
    });
    owed->give(failure);
  });
}

void session::state::end(std::function<void(std::optional<error>)> done) {
  const auto owed = std::make_shared<reply_once<std::optional<error>>>(std::move(done));
  with_core([&](session_core& known, instant now) {
    known.end(now);
    kept_.clear();
    if (is_closed_) return;
    ends_.push_back({now + client.timeout, [owed](std::optional<error> failure) { owed->give(std::move(failure)); }});
  });
}

std::vector<kv::operation> session::state::close() {
  std::vector<kv::operation> last;
  std::vector<session_certainty> to_tell;
  std::vector<settling> left;
  std::vector<end_awaited> unheard;
  {
    const std::lock_guard guard(mutex_);
    const auto now = boot_time_now();
    if (core_.number() != 0) core_.end(now);
    note_certainty(now);
    for (const auto& duty : core_.endings()) last.emplace_back(kv::end_session_request{duty.partition, duty.session});
    is_closed_ = true;
    to_tell.swap(news_);
    left.swap(settlings_);
    unheard.swap(ends_);
  }
  if (changed && !to_tell.empty())
    client.run_later({}, [told = changed, to_tell] {
      for (const auto certainty : to_tell) call_back(told, certainty);
    });
  for (const auto& s : left) s.then(false);
  return last;  // destroying `unheard` answers pending end() calls
}

void session::state::ask_until_answered(kv::operation op, insistence how, std::chrono::milliseconds waited) {
  const auto timeout = std::max(how.timeout, client.timeout);
  client.ask_within(
      op, timeout, [self = shared_from_this(), op, how = std::move(how), waited](kv::operation_response response) {
        const auto* failure = std::get_if<error>(&response);
        const bool is_final = failure == nullptr || !is_release_retryable(*failure);
        const bool is_refused = failure != nullptr && failure->code == errc::unauthenticated;
        const auto pause =
            is_refused ? std::clamp(2 * waited, refused_repeat_pause_min, refused_repeat_pause_max) : repeat_pause;
        const bool is_last = is_final || boot_time_now() + pause >= how.until || !how.is_needed();
        how.told(std::move(response), is_last);
        if (is_last) return;
        const auto resume = surely_called<std::optional<error>>([=](std::optional<error> closed) {
          if (closed) return how.told(std::move(*closed), true);
          self->ask_until_answered(op, how, pause);
        });
        self->client.run_later(pause, [resume] { resume(std::nullopt); });
      });
}

bool session::state::is_current(std::uint64_t number) {
  return with_core([&](const session_core& known, instant) { return known.number() == number; });
}

timestamp session::state::cluster_now() {
  const std::lock_guard guard(mutex_);
  return clock_.estimate(unix_now_ms(), boot_time_now());
}

void session::state::saw(timestamp stamp) {
  if (stamp == timestamp{}) return;
  const std::lock_guard guard(mutex_);
  clock_.saw(stamp, boot_time_now());
}

void session::state::keep(const std::shared_ptr<kept_key::state>& key) {
  const std::lock_guard guard(mutex_);
  std::erase_if(kept_, [](const auto& weak) { return weak.expired(); });
  kept_.push_back(key);
}

// --- session -------------------------------------------------------------------------------------------------------

std::uint64_t session::number() const {
  if (state_->made_in.is_inherited()) return 0;
  return state_->with_core([](const session_core& known, instant) { return known.number(); });
}

std::chrono::milliseconds session::ttl() const {
  if (state_->made_in.is_inherited()) return std::chrono::milliseconds(kv::session_ttl_ms_default);
  return std::chrono::milliseconds(state_->with_core([](const session_core& known, instant) { return known.ttl_ms(); }));
}

std::optional<error> session::set_ttl(std::chrono::milliseconds ttl) {
  if (state_->made_in.is_inherited()) return inherited_error();
  if (auto wrong = check_session_ttl(ttl)) return wrong;
  const bool is_taken =
      state_->with_core([&](session_core& known, instant) { return known.set_ttl(static_cast<std::uint32_t>(ttl.count())); });
  if (is_taken) return std::nullopt;
  return error{errc::invalid_argument, "an open session keeps its TTL; end it first"};
}

std::uint64_t session::open() {
  if (state_->made_in.is_inherited()) return 0;
  return state_->with_core([](session_core& known, instant) {
    if (known.number() == 0) known.open(random_number());
    return known.number();
  });
}

session_certainty session::certainty() const {
  if (state_->made_in.is_inherited()) return session_certainty::closed;
  return state_->with_core([](const session_core& known, instant now) { return known.certainty(now); });
}

result<kv::attach_response> session::set(kv::set_request request) {
  blocking_call call(state_->client, call_limit::per_step(state_->client.timeout, true));
  return call.wait_for<result<kv::attach_response>>([&](auto done) { submit_set(std::move(request), std::move(done)); });
}

void session::submit_set(kv::set_request request, std::function<void(result<kv::attach_response>)> done) {
  if (state_->made_in.is_inherited()) return done(inherited_error());
  state_->set(std::move(request), std::move(done));
}

std::optional<error> session::end() {
  if (state_->made_in.is_inherited()) return inherited_error();
  blocking_call call(state_->client, call_limit::within(state_->client.timeout, true));
  return call.wait_for<std::optional<error>>([&](auto done) { state_->end(std::move(done)); });
}

// --- kept_key ------------------------------------------------------------------------------------------------------

void kept_key::state::put(std::function<void(std::optional<error>)> first) {
  {
    const std::lock_guard guard(mutex_);
    if (is_over_) return;
  }
  of_->set(request_, [self = shared_from_this(), first = std::move(first)](const result<kv::attach_response>& answer) {
    self->put_answered(answer, first);
  });
}

void kept_key::state::put_answered(const result<kv::attach_response>& answer,
                                   const std::function<void(std::optional<error>)>& first) {
  if (answer && answer->is_set) {
    const auto number = of_->with_core([](const session_core& known, instant) { return known.number(); });
    bool is_unwanted = false;
    {
      const std::lock_guard guard(mutex_);
      in_session_ = number;
      revision_ = answer->revision;
      pause_ = std::chrono::milliseconds(0);
      is_unwanted = is_over_;
    }
    if (is_unwanted) erase(answer->revision, number);
    if (first) first(std::nullopt);
    return;
  }
  if (first) {
    if (!answer) return first(answer.error());
    return first(error{errc::aborted, "key " + request_.key +
                                          " is not set, because its condition does not hold; it is at revision " +
                                          std::to_string(answer->revision)});
  }
  std::chrono::milliseconds before_next{0};
  {
    const std::lock_guard guard(mutex_);
    pause_ = before_next = std::clamp(pause_ * 2, keep_pause_min, keep_pause_max);
  }
  of_->client.run_later(before_next, [self = shared_from_this()] { self->put(); });
}

void kept_key::state::session_lost() {
  const auto number = of_->with_core([](const session_core& known, instant) { return known.number(); });
  {
    const std::lock_guard guard(mutex_);
    // The key was not set yet: put() continues.
    if (in_session_ == 0 || in_session_ == number) return;
    in_session_ = 0;
  }
  put();
}

void kept_key::state::stop() {
  if (of_->made_in.is_inherited()) return;
  std::int64_t ours = kv::no_revision;
  std::uint64_t number = 0;
  {
    const std::lock_guard guard(mutex_);
    if (std::exchange(is_over_, true) || in_session_ == 0) return;
    ours = revision_;
    number = in_session_;
  }
  erase(ours, number);
}

// Deletes only the kept revision: another program may have set the key again. Without this, the key would live as long as the
// session.
void kept_key::state::erase(std::int64_t ours, std::uint64_t number) {
  kv::delete_request last;
  last.key = request_.key;
  last.if_revision = ours;
  of_->ask_until_answered(std::move(last),
                          {instant::max(), [self = shared_from_this(), number] { return self->of_->is_current(number); },
                           [](const kv::operation_response&, bool) {}});
}

kept_key& kept_key::operator=(kept_key&& other) noexcept {
  std::swap(state_, other.state_);
  return *this;
}

kept_key::~kept_key() {
  if (state_ != nullptr) state_->stop();
}

}  // namespace kahuna::client
