#include "actors/gateway/write_audit.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <variant>

namespace kahuna::actors {

namespace {

constexpr std::string_view unknown_words = "outcome unknown";

audit_event& add_event(std::string_view what, std::optional<std::string> key, std::string_view detail,
                       std::vector<audit_event>& events) {
  return events.emplace_back(
      audit_event{.kind = audit_kind::write, .what = std::string(what), .detail = std::string(detail), .key = std::move(key)});
}

// Adds nothing if it was not done.
template <class Request, class Answers>
void add_write([[maybe_unused]] const Request& request, [[maybe_unused]] const Answers& answers,
               [[maybe_unused]] std::vector<audit_event>& events) {
  if constexpr (requires {
                  typename Request::response_type;
                  request.key;
                }) {
    if constexpr (Request::row.is_write) {
      const auto* done = std::get_if<typename Request::response_type>(&answers);
      if (done == nullptr || !done->is_done()) return;
      auto& event = add_event(Request::row.name, request.key, "", events);
      if (done->revision >= 0) event.revision = static_cast<std::uint64_t>(done->revision);
      if (done->modified != timestamp{}) event.stamp = done->modified;
    }
  }
}

// Notes that a lock was granted, released or extended: by its name, and by its token, which differs for each holder. The
// session's number stays with its client.
void add_lock_event(std::string_view what, std::string_view key, timestamp token, std::vector<audit_event>& events) {
  add_event(what, std::string(kv::lock_name(key)), token != timestamp{} ? "token " + std::to_string(token.value) : "", events);
}

void add_write(const kv::claim_request& request, const kv::operation_response& response, std::vector<audit_event>& events) {
  const auto* done = std::get_if<kv::claim_response>(&response);
  if (done != nullptr && done->is_locked) add_lock_event(kv::claim_request::row.name, request.key, done->token, events);
}

void add_write(const kv::release_request& request, const kv::operation_response& response, std::vector<audit_event>& events) {
  const auto* done = std::get_if<kv::release_response>(&response);
  if (done != nullptr && done->is_unlocked) add_lock_event(kv::release_request::row.name, request.key, request.token, events);
}

void add_write(const kv::relock_request& request, const kv::operation_response& response, std::vector<audit_event>& events) {
  const auto* done = std::get_if<kv::relock_response>(&response);
  if (done != nullptr && done->is_relocked) add_lock_event(kv::relock_request::row.name, request.key, request.token, events);
}

// Notes the keys that an etcd client's request names for writing. A txn names them in both branches, of which one was taken.
void add_etcd_writes(const kv::etcd_write_request& request, const kv::request_summary& summary,
                     std::optional<std::uint64_t> revision, std::vector<audit_event>& events) {
  for (const auto& range : summary.ranges) {
    if (!range.is_written) continue;
    auto& event = add_event(kv::etcd_write_request::row.name, std::string(range.first), "", events);
    event.revision = revision;
    if (!range.range_end.empty()) event.detail = "and the keys after it, before " + std::string(range.range_end);
    if (!range.range_end.empty() && request.method == kv::etcd_method::lease_revoke)
      event.detail += ", if they had the revoked lease";
    if (!revision) event.detail = unknown_words;
    if (request.method == kv::etcd_method::txn)
      event.detail += event.detail.empty() ? "if its branch of the txn was taken" : ", if its branch of the txn was taken";
  }
}

void add_write(const kv::restore_request& request, const kv::operation_response& response, std::vector<audit_event>& events) {
  if (!std::holds_alternative<kv::mode_response>(response)) return;
  for (const auto& key : request.keys) add_event(kv::restore_request::row.name, key.key, "", events);
}

void add_all_of(const kv::several_step& step, const kv::operation_response& response, std::vector<audit_event>& events) {
  const auto* all = std::get_if<kv::several_response>(&response);
  if (all == nullptr || all->answers.size() != step.operations.size()) return;
  for (std::size_t i = 0; i < step.operations.size(); ++i)
    std::visit([&](const auto& request) { add_write(request, all->answers[i], events); }, step.operations[i]);
}

// A commit's answer has no revisions.
void add_all_of(const kv::write_and_commit_step& step, const kv::operation_response& response,
                std::vector<audit_event>& events) {
  if (!std::holds_alternative<kv::commit_response>(response)) return;
  for (const auto& write : step.writes)
    std::visit([&]<class Request>(const Request& request) { add_event(Request::row.name, request.key, "", events); }, write);
}

// The answer to a repetition may lack the revisions.
void add_all_of(const kv::run_and_commit_step& step, const kv::operation_response& response, std::vector<audit_event>& events) {
  const auto* all = std::get_if<kv::run_and_commit_response>(&response);
  if (all == nullptr || !all->is_done()) return;
  for (std::size_t i = 0; i < step.operations.size(); ++i)
    std::visit(
        [&]<class Request>(const Request& request) {
          if (i < all->answers.size()) return add_write(request, all->answers[i], events);
          if constexpr (requires { requires Request::row.is_write; }) {
            add_event(Request::row.name, request.key, "", events);
          }
        },
        step.operations[i]);
}

// Notes the keys that a script names for writing, in any branch.
void add_script_writes(const kv::request_summary& summary, std::string_view detail, std::vector<audit_event>& events) {
  for (const auto& named : summary.names)
    if (named.is_written) add_event("script", named.name, detail, events);
}

void add_redis_writes(const kv::redis_step& step, std::string_view detail, std::vector<audit_event>& events) {
  for (const auto& named : step.keys)
    if (named.is_written) add_event("redis", named.key, detail, events);
}

void add_all_of(const kv::redis_step& step, const kv::operation_response& response, std::vector<audit_event>& events) {
  const auto* ran = std::get_if<kv::redis_response>(&response);
  if (ran != nullptr && ran->has_written) add_redis_writes(step, "if its command was reached and done", events);
}

// A whole transaction without writes leaves no event.
std::optional<timestamp> commit_stamp_in(const kv::operation_response& response, bool has_writes) {
  if (const auto* committed = std::get_if<kv::commit_response>(&response)) return committed->modified;
  if (const auto* all = std::get_if<kv::run_and_commit_response>(&response); all != nullptr && has_writes) return all->modified;
  if (const auto* ran = std::get_if<kv::script_response>(&response); ran != nullptr && has_writes) return ran->modified;
  if (const auto* ran = std::get_if<kv::redis_response>(&response); ran != nullptr && has_writes) return ran->modified;
  return std::nullopt;
}

// --- unknown outcomes

void add_unknown(std::string_view what, std::optional<std::string> key, std::vector<audit_event>& events) {
  add_event(what, std::move(key), unknown_words, events);
}

template <class Request>
void add_attempt([[maybe_unused]] const Request& request, [[maybe_unused]] std::vector<audit_event>& events) {
  if constexpr (std::is_same_v<Request, kv::claim_request> || std::is_same_v<Request, kv::release_request> ||
                std::is_same_v<Request, kv::relock_request>) {
    add_unknown(Request::row.name, std::string(kv::lock_name(request.key)), events);
  } else if constexpr (std::is_same_v<Request, kv::restore_request>) {
    for (const auto& key : request.keys) add_unknown(Request::row.name, key.key, events);
  } else if constexpr (requires {
                         typename Request::response_type;
                         request.key;
                       }) {
    if constexpr (Request::row.is_write) add_unknown(Request::row.name, request.key, events);
  }
}

template <class Requests>
void add_attempts(const Requests& requests, std::vector<audit_event>& events) {
  for (const auto& each : requests) std::visit([&](const auto& request) { add_attempt(request, events); }, each);
}

std::vector<audit_event> attempts_of(const kv::operation& op, const kv::request_summary& summary) {
  std::vector<audit_event> events;
  if (const auto* etcd = std::get_if<kv::etcd_write_request>(&op)) add_etcd_writes(*etcd, summary, std::nullopt, events);
  const auto* asked = std::get_if<kv::transaction_request>(&op);
  if (asked == nullptr) {
    std::visit([&](const auto& request) { add_attempt(request, events); }, op);
    return events;
  }
  if (const auto* several = std::get_if<kv::several_step>(&asked->step))
    add_attempts(several->operations, events);
  else if (const auto* last = std::get_if<kv::write_and_commit_step>(&asked->step))
    add_attempts(last->writes, events);
  else if (const auto* whole = std::get_if<kv::run_and_commit_step>(&asked->step))
    add_attempts(whole->operations, events);
  else if (std::holds_alternative<kv::script_step>(asked->step))
    add_script_writes(summary, unknown_words, events);
  else if (const auto* redis = std::get_if<kv::redis_step>(&asked->step))
    add_redis_writes(*redis, unknown_words, events);
  else
    std::visit([&](const auto& step) { add_attempt(step, events); }, asked->step);
  if (kv::is_commit(asked->step)) add_unknown("commit", std::nullopt, events);
  return events;
}

void name_transaction(const kv::transaction_request& asked, std::vector<audit_event>& events) {
  const auto name =
      "transaction " + std::to_string(asked.transaction.id.client) + '-' + std::to_string(asked.transaction.id.number);
  for (auto& event : events) event.detail = event.detail.empty() ? name : name + ", " + event.detail;
}

}  // namespace

std::vector<audit_event> writes_of(const kv::operation& op, const kv::request_summary& summary,
                                   const kv::operation_response& response) {
  std::vector<audit_event> events;
  const auto* asked = std::get_if<kv::transaction_request>(&op);
  if (const auto* failure = std::get_if<error>(&response)) {
    if (!is_outcome_unknown(failure->code)) return events;
    events = attempts_of(op, summary);
    if (asked != nullptr) name_transaction(*asked, events);
    return events;
  }
  const auto* etcd = std::get_if<kv::etcd_write_request>(&op);
  if (const auto* done = std::get_if<kv::etcd_response>(&response); done != nullptr && etcd != nullptr)
    add_etcd_writes(*etcd, summary, static_cast<std::uint64_t>(done->revision), events);
  if (const auto* ran = std::get_if<kv::script_response>(&response); ran != nullptr && ran->is_done())
    add_script_writes(summary, "if its statement was reached and done", events);
  if (asked == nullptr) {
    std::visit([&](const auto& request) { add_write(request, response, events); }, op);
    return events;
  }
  std::visit(
      [&](const auto& step) {
        if constexpr (requires { add_all_of(step, response, events); })
          add_all_of(step, response, events);
        else
          add_write(step, response, events);
      },
      asked->step);
  if (const auto committed = commit_stamp_in(response, !events.empty()))
    add_event("commit", std::nullopt, "", events).stamp = committed;
  name_transaction(*asked, events);
  return events;
}

}  // namespace kahuna::actors
