#include "messages/connection/network_turns.hpp"

#include <time.h>

#include <utility>

namespace kahuna::messages {

namespace {

turn_list& list_of_this_thread() {
  static thread_local const caf::intrusive_ptr<turn_list> list(new turn_list, false);
  return *list;
}

}  // namespace

std::chrono::milliseconds turn_list::coarse_time() {
  timespec time{};
  ::clock_gettime(CLOCK_MONOTONIC_COARSE, &time);
  return std::chrono::milliseconds(time.tv_sec * 1000 + time.tv_nsec / 1'000'000);
}

bool turn_list::add(caf::resumable* who, turn_length length) {
  const std::lock_guard guard(mutex_);
  (length == turn_length::brief ? brief_ : lengthy_).emplace_back(who, false);
  return !std::exchange(is_to_be_resumed_, true);
}

void turn_list::give_turn(queue& waiting, caf::execution_unit* unit, std::unique_lock<std::mutex>& lock) {
  auto next = std::move(waiting.front());
  waiting.pop_front();
  lock.unlock();
  const auto outcome = next->resume(unit, throughput_max_);
  if (outcome == shutdown_execution_unit) next.release();  // owned by whoever made it
  if (outcome != resume_later) next.reset();               // an actor's end may wake others
  lock.lock();
  if (next) waiting.push_back(std::move(next));
}

caf::resumable::resume_result turn_list::resume(caf::execution_unit* unit, std::size_t throughput_max) {
  auto now = now_();
  const auto end = now + time_max;
  std::unique_lock lock(mutex_);
  throughput_max_ = throughput_max;
  for (int turn = 0; turn < turns_max && now < end; ++turn, now = now_()) {
    if (lengthy_.empty()) overtakers_ = 0;
    auto& waiting = brief_.empty() || ++overtakers_ > turns_max ? lengthy_ : brief_;
    if (waiting.empty()) break;
    if (&waiting == &lengthy_) {
      overtakers_ = 0;
      lengthy_since_ = now;
    }
    give_turn(waiting, unit, lock);
    lengthy_since_.reset();
    stand_in_left_.wait(lock, [this] { return !has_stand_in_; });
  }
  is_to_be_resumed_ = !brief_.empty() || !lengthy_.empty();
  return is_to_be_resumed_ ? resume_later : done;
}

bool turn_list::stand_in(caf::execution_unit* unit, const std::function<void()>& poll) {
  std::unique_lock lock(mutex_);
  if (!lengthy_since_) return false;
  if (const auto taken = now_() - *lengthy_since_; taken < 2 * time_max || taken >= stand_in_max) return false;
  has_stand_in_ = true;
  lock.unlock();
  poll();
  lock.lock();
  const auto end = now_() + time_max;
  while (lengthy_since_ && !brief_.empty() && now_() < end) give_turn(brief_, unit, lock);
  has_stand_in_ = false;
  stand_in_left_.notify_one();
  return true;
}

turn_list* shared_turns_of(const caf::actor_system& system) {
  const auto* config = dynamic_cast<const network_config*>(&system.config());
  return config != nullptr ? config->shared_turns.get() : nullptr;
}

network_turns::network_turns(caf::io::network::multiplexer& network, turn_length length)
    : caf::execution_unit(&network.system()), network_(&network), length_(length), list_(shared_turns_of(network.system())), is_shared_(list_ != nullptr) {
  if (is_shared_) list_.load()->ref();
}

network_turns::~network_turns() {
  if (auto* list = list_.load()) list->deref();
}

void network_turns::exec_later(caf::resumable* who) {
  auto* const network = network_;  // once it is added, the actor may end, and this with it
  const bool is_shared = is_shared_;
  caf::intrusive_ptr<turn_list> list(list_.load());
  if (!list) {
    if (std::this_thread::get_id() != network->thread_id()) return network->exec_later(who);
    list.reset(&list_of_this_thread());
    list->ref();
    list_ = list.get();
  }
  if (!list->add(who, length_)) return;
  if (!is_shared) return network->exec_later(list.release());
  // The multiplexer runs what other threads give it in the middle of the kernel's events, which a spare thread's poll would overwrite. What its
  // own thread gives it runs after them.
  network->dispatch([network, list]() mutable { network->exec_later(list.release()); });
}

}  // namespace kahuna::messages
