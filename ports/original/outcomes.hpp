// Converts the cluster's answers and errors to the original's.
#pragma once

#include <optional>
#include <string_view>
#include <utility>

#include "client/internal/answers.hpp"
#include "core/base/errc.hpp"
#include "ports/original/backend.hpp"
#include "ports/original/messages.hpp"
#include "ports/original/services.hpp"

namespace kahuna::ports::original {

// A write whose outcome is unknown is never `must_retry`: the caller would write twice.
inline key_outcome outcome_of(errc code, key_outcome) {
  switch (code) {
    case errc::invalid_argument:
      return key_outcome::invalid;
    case errc::unavailable:
    case errc::overloaded:
      return key_outcome::must_retry;
    case errc::aborted:
      return key_outcome::aborted;
    default:
      return key_outcome::failed;
  }
}

// Callers may repeat these even if they were applied: an owner gets the same lock again.
inline lock_outcome outcome_of(errc code, lock_outcome) {
  switch (code) {
    case errc::invalid_argument:
      return lock_outcome::invalid;
    case errc::unavailable:
    case errc::overloaded:
    case errc::timeout:
    case errc::lost:
      return lock_outcome::must_retry;
    default:
      return lock_outcome::failed;
  }
}

inline sequence_outcome outcome_of(errc code, sequence_outcome) {
  switch (code) {
    case errc::invalid_argument:
      return sequence_outcome::invalid;
    case errc::unavailable:
    case errc::overloaded:
    case errc::aborted:
      return sequence_outcome::must_retry;
    default:
      return sequence_outcome::failed;
  }
}

// For errors that no answer can carry.
int grpc_code_of(const error& why);

// Replaces bytes that are not UTF-8, which clients refuse in a string of protocol buffers.
text as_text(std::string_view bytes);

// Returns the present time with 63 random bits, as an id that no other node chooses.
stamp draw_stamp();

template <class Answer>
Answer refused(decltype(Answer::type) type, std::string_view reason) {
  Answer answer;
  answer.type = type;
  answer.reason = as_text(reason);
  return answer;
}

template <class Answer>
Answer refused(const error& why) {
  return refused<Answer>(outcome_of(why.code, decltype(Answer::type){}), why.message);
}

// Checks the request's key space; nullopt: valid.
template <class Answer, class Request>
std::optional<Answer> refusal_of(const Request& asked) {
  if (asked.space != durability::ephemeral && asked.space != durability::persistent)
    return refused<Answer>(decltype(Answer::type)::invalid, "durability: expected 0 (ephemeral) or 1 (persistent)");
  return std::nullopt;
}

// Returns a callback that gives a `Response` to `then`, and answers errors.
template <class Response, class Answer, class Then>
step_done answering_errors(answered<Answer> done, Then then) {
  return [done = std::move(done), then = std::move(then)](kv::operation_response response) {
    auto told = client::answer_as<Response>(std::move(response));
    told ? then(std::move(*told)) : done(refused<Answer>(told.error()));
  };
}

// `then` gets the cluster's response; errors are answered.
template <class Answer, class Operation, class Then>
void ask(const backend_pointer& cluster, Operation op, const answered<Answer>& done, Then then) {
  cluster->submit(std::move(op), answering_errors<typename Operation::response_type>(done, std::move(then)));
}

constexpr kv::durability space_of(durability asked) {
  return asked == durability::ephemeral ? kv::durability::ephemeral : kv::durability::persistent;
}

constexpr stamp stamp_of(timestamp modified) {
  return {0, static_cast<std::int64_t>(unix_ms(modified)), static_cast<std::int64_t>(modified.value & 0xFFFF)};
}
constexpr stamp stamp_of_ms(std::uint64_t ms) { return {0, static_cast<std::int64_t>(ms), 0}; }

// 0: now.
constexpr timestamp moment_of(const stamp& asked) {
  return timestamp{static_cast<std::uint64_t>(asked.ms) << 16 | (static_cast<std::uint64_t>(asked.counter) & 0xFFFF)};
}

}  // namespace kahuna::ports::original
