#include "client/watch.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include "client/internal/answers.hpp"
#include "client/internal/callbacks.hpp"
#include "client/internal/machine.hpp"
#include "client/internal/watch_state.hpp"

namespace kahuna::client {

timestamp watch_position::moment() const {
  return stamps.empty() ? timestamp{} : *std::min_element(stamps.begin(), stamps.end());
}

// --- state ---------------------------------------------------------------------------------------------------------

void watch::state::start(taker taken) {
  const std::lock_guard guard(mutex_);
  if (taken) {
    every_taker_ = std::make_shared<const taker>(std::move(taken));
    look_after({});  // errors of the query are reported on the client's thread too
  }
  look();
}

void watch::state::refuse(error why, taker taken) {
  const std::lock_guard guard(mutex_);
  if (taken) every_taker_ = std::make_shared<const taker>(std::move(taken));
  finish(std::move(why));
}

// Keeps the core's order: the last request of a part counts.
void watch::state::look() {
  if (end_) return;
  for (auto& request : core_.take_requests(steady_now())) ask(std::move(request));
  const auto next = core_.next_look();
  if (!next || end_ || (look_at_ && *look_at_ <= *next)) return;
  look_at_ = next;
  look_after(std::max(duration{}, *next - steady_now()), next);
}

void watch::state::ask(watch_request request) {
  const auto timeout = request.timeout.count() != 0 ? request.timeout : client_.timeout;
  client_.ask_within(std::move(request.op), timeout,
                     [weak = weak_from_this(), number = request.number](kv::operation_response answer) {
                       const auto self = weak.lock();
                       if (self == nullptr) return;
                       const std::lock_guard guard(self->mutex_);
                       if (self->end_) return;
                       self->core_.answer_came(number, std::move(answer), steady_now());
                       self->deliver();
                       self->look();
                     });
}

// `timer`: the time for which the timer was set.
void watch::state::look_after(duration pause, std::optional<instant> timer) {
  const auto resume = surely_called<std::optional<error>>([weak = weak_from_this(), timer](const std::optional<error>& closed) {
    const auto self = weak.lock();
    if (self == nullptr) return;
    if (closed) return self->close();
    const std::lock_guard guard(self->mutex_);
    if (timer && self->look_at_ == timer) self->look_at_.reset();
    self->deliver();
    self->look();
  });
  client_.run_later(pause, [resume] { resume(std::nullopt); });
}

std::optional<result<watch_batch>> watch::state::take() {
  if (end_) return *end_;
  auto batch = core_.take_batch();
  if (batch && !*batch) end_ = batch->error();
  return batch;
}

// Runs on the client's thread. A callback may end the watch, or ask for the next batch.
void watch::state::deliver() {
  news_.notify_all();
  while (every_taker_ != nullptr && !end_) {
    auto batch = take();
    if (!batch) return;
    const auto taken = every_taker_;  // the callback may end it
    call_back(*taken, std::move(*batch));
  }
  if (!next_taker_) return;
  if (auto batch = take()) call_back(std::exchange(next_taker_, nullptr), std::move(*batch));
}

result<watch_batch> watch::state::next(std::optional<std::chrono::milliseconds> timeout, bool is_sync) {
  // Long enough, and short enough that no clock overflows.
  constexpr std::chrono::milliseconds longest = std::chrono::hours(24 * 365);
  const auto until = std::chrono::steady_clock::now() + std::min(longest, timeout.value_or(longest));
  std::unique_lock guard(mutex_);
  if (is_sync && !end_) core_.begin_sync();
  for (;;) {
    auto batch = take();
    look();
    if (batch) return std::move(*batch);
    if (end_) return *end_;  // look() has found the client closed
    if (news_.wait_until(guard, until) == std::cv_status::no_timeout || !timeout) continue;
    batch = take();
    look();
    return batch ? std::move(*batch) : core_.standing();
  }
}

std::vector<partition_id> watch::state::partitions() {
  const std::lock_guard guard(mutex_);
  return core_.partitions();
}

watch_batch watch::state::standing() {
  const std::lock_guard guard(mutex_);
  return core_.standing();
}

void watch::state::submit_next(taker taken) {
  const std::lock_guard guard(mutex_);
  next_taker_ = std::move(taken);
  look_after({});
}

// Called by the owner, so no callback follows.
void watch::state::stop() {
  const std::lock_guard guard(mutex_);
  every_taker_.reset();
  if (end_) return;
  for (auto& request : core_.take_farewell()) client_.ask(std::move(request), [](const kv::operation_response&) {});
  finish({errc::unavailable, "the watch was stopped"});
}

// Called when the client ends.
void watch::state::close() {
  const std::lock_guard guard(mutex_);
  if (!end_) finish({errc::unavailable, "the client was closed, which ended its watches"});
}

void watch::state::finish(error why) {
  end_ = std::move(why);
  news_.notify_all();
  if (next_taker_) call_back(std::exchange(next_taker_, nullptr), *end_);
  if (const auto taken = std::exchange(every_taker_, nullptr)) call_back(*taken, *end_);
}

// --- watch, watch_handle -------------------------------------------------------------------------------------------

namespace {

void end_watch(std::shared_ptr<watch::state>& of) {
  if (of == nullptr) return;
  if (of->made_in.is_inherited()) return keep_for_good(std::move(of));
  of->stop();
}

}  // namespace

watch& watch::operator=(watch&& other) noexcept {
  if (this == &other) return *this;
  end_watch(state_);
  state_ = std::move(other.state_);
  return *this;
}

watch::~watch() { end_watch(state_); }

result<watch_batch> watch::next() {
  if (state_->made_in.is_inherited()) return inherited_error();
  return state_->next(std::nullopt, false);
}

result<watch_batch> watch::next(std::chrono::milliseconds timeout) {
  if (state_->made_in.is_inherited()) return inherited_error();
  return state_->next(timeout, false);
}

result<watch_batch> watch::sync() {
  if (state_->made_in.is_inherited()) return inherited_error();
  return state_->next(std::nullopt, true);
}

void watch::submit_next(std::function<void(result<watch_batch>)> taken) {
  if (state_->made_in.is_inherited()) return taken(inherited_error());
  state_->submit_next(std::move(taken));
}

std::vector<partition_id> watch::partitions() const {
  if (state_->made_in.is_inherited()) return {};
  return state_->partitions();
}

watch_batch watch::standing() const {
  if (state_->made_in.is_inherited()) return {};
  return state_->standing();
}

void watch::stop() {
  if (state_ != nullptr && !state_->made_in.is_inherited()) state_->stop();
}

watch_handle::~watch_handle() {
  if (reading_ != nullptr) reading_->stop();
}

}  // namespace kahuna::client
