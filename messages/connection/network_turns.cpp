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

caf::resumable::resume_result turn_list::resume(caf::execution_unit* unit, std::size_t throughput_max) {
  const auto end = now_() + time_max;
  std::unique_lock lock(mutex_);
  for (int turn = 0; turn < turns_max && now_() < end; ++turn) {
    if (lengthy_.empty()) overtakers_ = 0;
    auto& waiting = brief_.empty() || ++overtakers_ > turns_max ? lengthy_ : brief_;
    if (waiting.empty()) break;
    if (&waiting == &lengthy_) overtakers_ = 0;
    auto next = std::move(waiting.front());
    waiting.pop_front();
    lock.unlock();
    const auto outcome = next->resume(unit, throughput_max);
    if (outcome == shutdown_execution_unit) next.release();  // owned by whoever made it
    if (outcome != resume_later) next.reset();               // an actor's end may wake others
    lock.lock();
    if (next) waiting.push_back(std::move(next));
  }
  is_to_be_resumed_ = !brief_.empty() || !lengthy_.empty();
  return is_to_be_resumed_ ? resume_later : done;
}

network_turns::~network_turns() {
  if (auto* list = list_.load()) list->deref();
}

void network_turns::exec_later(caf::resumable* who) {
  auto* const network = network_;  // once it is added, the actor may end, and this with it
  caf::intrusive_ptr<turn_list> list(list_.load());
  if (!list) {
    if (std::this_thread::get_id() != network->thread_id()) return network->exec_later(who);
    list.reset(&list_of_this_thread());
    list->ref();
    list_ = list.get();
  }
  if (list->add(who, length_)) network->exec_later(list.release());
}

}  // namespace kahuna::messages
