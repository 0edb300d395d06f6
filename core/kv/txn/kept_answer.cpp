#include "core/kv/txn/kept_answer.hpp"

#include <string>
#include <utility>
#include <variant>

namespace kahuna::kv {

namespace {

static_assert(kept_answer_bytes_max <= receipt_bytes_max);

constexpr std::size_t kept_message_bytes_max = 1024;

error shortened(const error& whole) { return {whole.code, whole.message.substr(0, kept_message_bytes_max)}; }

run_and_commit_response shortened(const run_and_commit_response& whole) {
  return {.refused = whole.refused, .are_answers_omitted = true};
}

script_response shortened(const script_response& whole) {
  return {.outcome = whole.outcome,
          .is_result_omitted = !whole.result.empty(),
          .message = whole.message.substr(0, kept_message_bytes_max),
          .line = whole.line,
          .column = whole.column};
}

redis_response shortened(const redis_response& whole) {
  return {.has_written = whole.has_written, .are_replies_omitted = true};
}

// An encoding is never shorter than a sixteenth of the bytes in memory.
template <class Answer>
shared_bytes receipt_with(const receipt_codec& codec, const Answer& answer, std::size_t bytes_in_memory) {
  if (bytes_in_memory <= 16 * kept_answer_bytes_max)
    if (const auto whole = codec.encode(answer); whole.size() <= kept_answer_bytes_max) return shared_bytes::copy_of(whole);
  return shared_bytes::copy_of(codec.encode(shortened(answer)));
}

// Of an answer that has a revision, only one that was found or done has a stamp.
template <class Answer>
void stamp_if_provisional([[maybe_unused]] Answer& answer, [[maybe_unused]] timestamp committed) {
  if constexpr (requires { answer.is_done(); }) {
    if (answer.is_done()) answer.modified = committed;
  } else if constexpr (requires { answer.is_found; }) {
    if (answer.is_found && answer.modified == timestamp{}) answer.modified = committed;
  }
}

}  // namespace

shared_bytes receipt_of(const receipt_codec& codec, const operation_response& answer) {
  const auto bytes = payload_bytes(answer);
  if (const auto* list = std::get_if<run_and_commit_response>(&answer)) return receipt_with(codec, *list, bytes);
  if (const auto* script = std::get_if<script_response>(&answer)) return receipt_with(codec, *script, bytes);
  if (const auto* redis = std::get_if<redis_response>(&answer)) return receipt_with(codec, *redis, bytes);
  return receipt_with(codec, std::get<error>(answer), bytes);
}

operation_response with_commit_stamp(operation_response answer, timestamp committed) {
  if (auto* list = std::get_if<run_and_commit_response>(&answer); list != nullptr && list->is_done()) {
    list->modified = committed;
    for (auto& each : list->answers) std::visit([&](auto& one) { stamp_if_provisional(one, committed); }, each);
  }
  if (auto* script = std::get_if<script_response>(&answer)) {
    script->modified = script->is_done() ? committed : timestamp{};
    for (auto& value : script->result)
      if (value.is_written) value.modified = script->modified;
  }
  if (auto* redis = std::get_if<redis_response>(&answer)) redis->modified = committed;
  return answer;
}

operation_response answer_in_receipt(const receipt_codec& codec, const shared_bytes& receipt, timestamp committed) {
  auto kept = codec.decode(receipt.view());
  if (!kept) return error{errc::timeout, "the request was applied before, and its answer is forgotten"};
  return with_commit_stamp(std::visit([](auto& one) { return operation_response(std::move(one)); }, *kept), committed);
}

}  // namespace kahuna::kv
