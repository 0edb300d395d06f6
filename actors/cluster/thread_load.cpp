#include "actors/cluster/thread_load.hpp"

#include <algorithm>
#include <utility>

#include "messages/connection/network_turns.hpp"

namespace kahuna::actors {

namespace {

std::chrono::nanoseconds used_by_this_thread() {
  timespec used{};
  ::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &used);
  return std::chrono::seconds(used.tv_sec) + std::chrono::nanoseconds(used.tv_nsec);
}

// Reading the CPU time is a system call. The network's thread has many short turns, so those of one coarse moment share a
// reading.
thread_local std::chrono::milliseconds read_at{};
thread_local std::chrono::nanoseconds used_then{};

}  // namespace

thread_load::turn::turn(account* of, bool is_on_network, std::chrono::milliseconds began)
    : account_(of), is_on_network_(is_on_network), began_(began) {
  if (account_ != nullptr && (std::exchange(read_at, began) != began || !is_on_network)) used_then = used_by_this_thread();
}

thread_load::turn::~turn() {
  if (account_ == nullptr || (is_on_network_ && messages::turn_list::coarse_time() == began_)) return;
  const auto used = (used_by_this_thread() - used_then).count();
  if (!is_on_network_) account_->used += used;
  if (used > account_->longest) account_->longest = used;
}

std::shared_ptr<thread_load::account> thread_load::open_account() {
  const std::lock_guard lock(mutex_);
  return accounts_.emplace_back(std::make_shared<account>());
}

std::uint32_t thread_load::busiest_percent() {
  const std::lock_guard lock(mutex_);
  const auto now = std::chrono::steady_clock::now();
  const auto passed = now - std::exchange(looked_at_, now).value_or(now);
  const auto network_used = used_by_this_thread();
  auto most = network_used - std::exchange(network_used_, network_used);
  std::erase_if(accounts_, [&](const auto& one) {
    most = std::max(most, std::chrono::nanoseconds(one->used.exchange(0)));
    longest_seen_ = std::max(longest_seen_, one->longest.load());
    return one.use_count() == 1;
  });
  return passed.count() > 0 ? static_cast<std::uint32_t>(100 * most / passed) : 0;
}

std::chrono::nanoseconds thread_load::longest_turn() const {
  const std::lock_guard lock(mutex_);
  auto longest = longest_seen_;
  for (const auto& one : accounts_) longest = std::max(longest, one->longest.load());
  return std::chrono::nanoseconds(longest);
}

}  // namespace kahuna::actors
