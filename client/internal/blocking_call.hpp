// The wait of a blocking call for its answer. The calling thread owns it.
//
// The client's thread ends each request at its deadline, but not while a callback blocks that thread. So a call that waits
// for long sends the thread empty errands, and gives up if its time is over and the last errand has not run. The request may
// still be carried out afterwards, so its callback must not refer to the caller's stack.
#pragma once

#include <atomic>
#include <chrono>
#include <functional>
#include <future>
#include <memory>
#include <utility>

#include "client/client_channel.hpp"
#include "client/internal/answers.hpp"

namespace kahuna::client {

// A call gives up once it has lasted for `total`, and the client's thread has not responded for `silence`.
struct call_limit {
  // A shorter silence may only mean that the machine is busy.
  static constexpr std::chrono::milliseconds silence_min{1000};

  std::chrono::milliseconds total;
  std::chrono::milliseconds silence;
  bool is_write;  // the error then says that the outcome is unknown

  // For a call that ends within this time.
  static call_limit within(std::chrono::milliseconds time, bool is_write) { return {time, silence_min, is_write}; }
  // For a call that may take any time, as long as it advances within the timeout.
  static call_limit per_step(std::chrono::milliseconds timeout, bool is_write) { return {timeout, timeout, is_write}; }
};

class blocking_call {
 public:
  using errand_runner = std::function<void(const std::function<void()>&)>;

  // `run` passes an errand to the client's thread.
  blocking_call(errand_runner run, call_limit limit) : run_(std::move(run)), limit_(limit) {}
  // The channel must outlive this object.
  blocking_call(const client_channel& channel, call_limit limit);

  // Calls `start` with a function that takes the answer, and waits for that.
  template <class Answer, class Start>
  Answer wait_for(Start&& start) {
    return take(answer_of<Answer>(std::forward<Start>(start)));
  }

  template <class Answer>
  Answer take(std::future<Answer> answer) {
    while (answer.wait_for(has_given_up_ ? std::chrono::milliseconds(0) : look_interval) != std::future_status::ready)
      if (!may_go_on()) return failure();
    try {
      return answer.get();
    } catch (const std::future_error&) {  // the actor has ended, and has dropped the callback
      return failure();
    }
  }

  // Whether the request may still be under way, although the wait has returned an error.
  bool has_given_up() const { return has_given_up_; }

 private:
  static constexpr std::chrono::milliseconds look_interval{100};

  bool may_go_on();
  error failure() const;

  errand_runner run_;
  call_limit limit_;
  std::chrono::steady_clock::time_point began_ = std::chrono::steady_clock::now();
  std::shared_ptr<std::atomic<bool>> has_errand_run_;
  // It is counted in looks, so that a pause of the whole process is not blamed on the client's thread.
  std::chrono::milliseconds silence_{0};
  bool has_given_up_ = false;
};

}  // namespace kahuna::client
