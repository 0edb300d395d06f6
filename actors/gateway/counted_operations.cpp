#include "actors/gateway/counted_operations.hpp"

#include <algorithm>
#include <type_traits>
#include <variant>

#include "core/redis/commands.hpp"

namespace kahuna::actors {

namespace {

template <class Request, class... Others>
constexpr bool is_among = (std::is_same_v<Request, Others> || ...);

template <class Request>
constexpr operation_counts one_operation() {
  if constexpr (is_among<Request, kv::get_request, kv::exists_request, kv::get_by_bucket_request, kv::scan_by_prefix_request,
                         kv::holders_request, kv::locks_request, kv::sessions_request>)
    return {.reads = 1};
  else if constexpr (is_among<Request, kv::set_request, kv::delete_request, kv::extend_request, kv::add_request,
                              kv::attach_request, kv::claim_request, kv::release_request, kv::relock_request>)
    return {.writes = 1};
  else
    return {};
}

operation_counts commands_in(const kv::redis_step& step) {
  if (!step.may_write()) return {.reads = step.commands.size()};
  operation_counts counts;
  for (const auto& command : step.commands) {
    const auto* row = command.words.empty() ? nullptr : redis::find_command(command.words.front());
    ++(row != nullptr && row->use != redis::key_use::read ? counts.writes : counts.reads);
  }
  return counts;
}

operation_counts operations_in(const kv::transaction_step& step, const kv::request_summary& summary) {
  if (const auto* commands = std::get_if<kv::redis_step>(&step)) return commands_in(*commands);
  if (std::holds_alternative<kv::get_by_bucket_request>(step)) return {.reads = 1};
  operation_counts counts;
  for (const auto& name : summary.names) ++(name.is_written ? counts.writes : counts.reads);
  kv::for_each_keyed(step, [&]<class Request>(const Request&) { counts += one_operation<Request>(); });
  return counts;
}

// A txn names a key in its comparison and in both branches, and that counts once.
operation_counts operations_in(kv::etcd_method method, const kv::request_summary& summary) {
  using enum kv::etcd_method;
  if (method != range && method != put && method != delete_range && method != txn) return {};
  const auto written = static_cast<std::size_t>(std::ranges::count_if(summary.ranges, &kv::named_range::is_written));
  const auto writes = std::min(written, summary.operations);
  return {.reads = summary.operations - writes, .writes = writes};
}

bool has_failed(const kv::script_response& script) {
  return script.outcome == kv::script_outcome::invalid || script.outcome == kv::script_outcome::failed;
}

std::size_t error_replies_in(const kv::redis_response& response) {
  return static_cast<std::size_t>(
      std::ranges::count_if(response.replies, [](const auto& reply) { return reply.view().starts_with('-'); }));
}

}  // namespace

operation_counts operations_asked(const kv::operation& op, const kv::request_summary& summary) {
  return std::visit(
      [&]<class Request>(const Request& request) -> operation_counts {
        if constexpr (std::is_same_v<Request, kv::transaction_request>)
          return operations_in(request.step, summary);
        else if constexpr (is_among<Request, kv::etcd_read_request, kv::etcd_write_request>)
          return operations_in(request.method, summary);
        else if constexpr (std::is_same_v<Request, kv::restore_request>)
          return {.writes = request.keys.size()};
        else
          return one_operation<Request>();
      },
      op);
}

operation_counts operations_failed(const operation_counts& asked, errc why, std::uint32_t attempt) {
  if (!is_retryable(why) || why == errc::overloaded) return {.errors = asked.total()};
  // The client repeats the request until its deadline, so only one attempt counts. The first refusal of a node may only mean
  // that another node has to be asked.
  return {.retries = attempt == (why == errc::timeout ? 1 : 2) ? asked.total() : 0};
}

operation_counts operations_answered(const operation_counts& asked, const kv::operation_response& response,
                                     std::uint32_t attempt) {
  if (const auto* failure = std::get_if<error>(&response)) return operations_failed(asked, failure->code, attempt);
  if (const auto* script = std::get_if<kv::script_response>(&response); script != nullptr && has_failed(*script))
    return {.errors = std::max<std::uint64_t>(asked.total(), 1)};
  const auto* replied = std::get_if<kv::redis_response>(&response);
  if (replied == nullptr || replied->are_replies_omitted || asked.total() == 0) return asked;
  // A pipeline may end after any command, and its other commands come again.
  const auto errors = error_replies_in(*replied);
  const auto done = replied->replies.size() - errors;
  const auto writes = std::min<std::uint64_t>(asked.writes * done / asked.total(), done);
  return {.reads = done - writes, .writes = writes, .errors = errors};
}

bool carries_only_errors(const kv::operation_response& response) {
  if (const auto* script = std::get_if<kv::script_response>(&response)) return has_failed(*script);
  const auto* replied = std::get_if<kv::redis_response>(&response);
  return replied != nullptr && !replied->replies.empty() && error_replies_in(*replied) == replied->replies.size();
}

}  // namespace kahuna::actors
