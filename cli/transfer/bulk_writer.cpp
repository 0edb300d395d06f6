#include "cli/transfer/bulk_writer.hpp"

#include <utility>
#include <variant>

namespace kahuna::cli {

namespace {

constexpr std::chrono::milliseconds look_interval{100};

}  // namespace

bulk_writer::bulk_writer(client::client& connection, std::size_t writes_max, std::size_t bytes_max,
                         std::function<bool()> is_stopped)
    : connection_(connection),
      is_stopped_(std::move(is_stopped)),
      state_(std::make_shared<shared_state>(writes_max, bytes_max)) {}

bulk_writer::~bulk_writer() {
  const std::lock_guard guard(state_->mutex);
  state_->is_abandoned = true;
}

bool bulk_writer::submit(kv::operation what, std::size_t bytes, answer_taker take) {
  auto& state = *state_;
  std::unique_lock lock(state.mutex);
  for (;;) {
    send_due(lock);
    if (state.window.has_stopped()) return false;
    if (state.window.has_room_for(bytes)) break;
    state.changed.wait_for(lock, look_interval);
  }
  state.window.add(bytes);
  lock.unlock();
  send({std::move(what), bytes, std::move(take), clock::now()});
  return true;
}

void bulk_writer::send(open_write next) {
  auto what = next.what;
  connection_.submit(std::move(what), [state = state_, next = std::move(next)](const kv::operation_response& answer) mutable {
    const std::lock_guard guard(state->mutex);
    if (state->is_abandoned) return;
    const auto* refused = std::get_if<error>(&answer);
    const auto now = clock::now();
    if (refused == nullptr) {
      state->window.close(next.bytes);
      next.take(answer);
    } else if (write_window<open_write>::may_retry(*refused, next.began, now)) {
      state->window.retry(std::move(next), now);
    } else {
      state->window.fail(next.bytes);
      if (!state->failure) state->failure = *refused;
    }
    state->changed.notify_all();
  });
}

void bulk_writer::send_due(std::unique_lock<std::mutex>& lock) {
  if (is_stopped_()) state_->window.stop();
  while (auto next = state_->window.take_due(clock::now())) {
    lock.unlock();
    send(std::move(*next));
    lock.lock();
  }
}

std::optional<error> bulk_writer::finish() {
  auto& state = *state_;
  std::unique_lock lock(state.mutex);
  for (send_due(lock); state.window.is_at_work(); send_due(lock)) state.changed.wait_for(lock, look_interval);
  return state.failure;
}

}  // namespace kahuna::cli
