#include "tests/sim/cluster/move/blocking_command.hpp"

#include <utility>

namespace kahuna::testing {

blocking_command::blocking_command(world& shared, std::function<void(blocking_command&)> body)
    : world_(shared), thread_([this, body = std::move(body)] { run(body); }) {
  world_.at(0, [this] { wake(); });
}

void blocking_command::run(const std::function<void(blocking_command&)>& body) {
  await_turn(true);
  try {
    if (!is_killed_) body(*this);
  } catch (const killed&) {
  } catch (...) {
    failure_ = std::current_exception();
  }
  is_running_ = false;
  give_turn(false);
}

void blocking_command::give_turn(bool to_body) {
  {
    const std::lock_guard guard(mutex_);
    is_turn_of_body_ = to_body;
  }
  turn_changed_.notify_one();
}

void blocking_command::await_turn(bool of_body) {
  std::unique_lock guard(mutex_);
  turn_changed_.wait(guard, [&] { return is_turn_of_body_ == of_body; });
}

void blocking_command::wake() {
  if (!is_running_) return;
  give_turn(true);
  await_turn(false);
  if (is_running_) return;
  thread_.join();
  if (failure_ && !is_killed_) std::rethrow_exception(failure_);
}

void blocking_command::kill() {
  is_killed_ = true;
  wake();
}

void blocking_command::wait_until(const std::function<bool()>& is_reached) {
  while (!is_reached()) {
    give_turn(false);
    await_turn(true);
    if (is_killed_) throw killed{};
  }
}

void blocking_command::sleep(std::int64_t length_us) {
  if (length_us == 0) return;
  world_.at(length_us, [this] { wake(); });
  wait_until([this, until = world_.now() + length_us] { return world_.now() >= until; });
}

}  // namespace kahuna::testing
