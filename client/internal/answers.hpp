// Converts answers to the operation's type, and waits for them.
#pragma once

#include <functional>
#include <future>
#include <memory>
#include <type_traits>
#include <utility>
#include <variant>

#include "client/internal/callbacks.hpp"
#include "core/api/operation.hpp"
#include "core/base/errc.hpp"

namespace kahuna::client {

inline error wrong_reply() { return {errc::internal, "a node sent a reply of the wrong type"}; }

inline error closed_error() { return {errc::unavailable, "the client was closed"}; }

// Calls `done` once: with the answer, or an error if the client ends first.
template <class Answer>
class reply_once {
 public:
  explicit reply_once(std::function<void(Answer)> done) : done_(std::move(done)) {}
  reply_once(const reply_once&) = delete;
  reply_once& operator=(const reply_once&) = delete;
  ~reply_once() { give(closed_error()); }

  void give(Answer answer) {
    if (const auto done = std::exchange(done_, nullptr)) call_back(done, std::move(answer));
  }

 private:
  std::function<void(Answer)> done_;
};

// Calls `done` even if all copies of the function are destroyed uncalled.
template <class Answer>
std::function<void(Answer)> surely_called(std::function<void(Answer)> done) {
  return [reply = std::make_shared<reply_once<Answer>>(std::move(done))](Answer answer) { reply->give(std::move(answer)); };
}

// `response`: an operation_response, or a step_answer of a transaction.
template <class Response, class Variant>
result<Response> answer_as(Variant response) {
  if (auto* answer = std::get_if<Response>(&response)) return std::move(*answer);
  if constexpr (std::is_same_v<Variant, kv::operation_response>)
    if (auto* failure = std::get_if<error>(&response)) return std::move(*failure);
  return wrong_reply();
}

// Calls `start` with a function that takes the answer, and waits for it.
template <class Answer, class Start>
std::future<Answer> answer_of(Start&& start) {
  // Shared, since the waiter may return before set_value() does.
  auto answered = std::make_shared<std::promise<Answer>>();
  auto future = answered->get_future();
  start([answered](Answer answer) { answered->set_value(std::move(answer)); });
  return future;
}

template <class Answer, class Start>
Answer wait_for(Start&& start) {
  return answer_of<Answer>(std::forward<Start>(start)).get();
}

}  // namespace kahuna::client
