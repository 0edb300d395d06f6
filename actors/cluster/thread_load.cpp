#include "actors/cluster/thread_load.hpp"

#include <ctime>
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

thread_load::turn::turn(thread_load* of, bool is_on_network, std::chrono::milliseconds began)
    : load_(of), is_on_network_(is_on_network), began_(began) {
  if (load_ != nullptr && (std::exchange(read_at, began) != began || !is_on_network)) used_then = used_by_this_thread();
}

thread_load::turn::~turn() {
  if (load_ == nullptr || (is_on_network_ && messages::turn_list::coarse_time() == began_)) return;
  const auto used = used_by_this_thread() - used_then;
  for (auto longest = load_->longest_turn(); used > longest && !load_->longest_.compare_exchange_weak(longest, used);) continue;
}

}  // namespace kahuna::actors
