#include "core/api/operation.hpp"

#include <algorithm>
#include <type_traits>

namespace kahuna::kv {

KAHUNA_COMPILE_VARIANT(operation)
KAHUNA_COMPILE_VARIANT(operation_response)
KAHUNA_COMPILE_VARIANT(step_operation)
KAHUNA_COMPILE_VARIANT(write_request)
KAHUNA_COMPILE_VARIANT(transaction_step)
KAHUNA_COMPILE_VARIANT(step_answer)
KAHUNA_COMPILE_VARIANT(participant_body)
KAHUNA_COMPILE_VARIANT(participant_response)

namespace {

std::size_t bytes_of(const version& v) { return sizeof v + v.value.size(); }
std::size_t bytes_of(const list_response& page) {
  std::size_t bytes = 0;
  for (const auto& item : page.items) bytes += sizeof item + item.key.size() + item.value.size();
  return bytes;
}

std::size_t bytes_of(const get_by_bucket_request& r) { return r.bucket.size() + r.after.size() + r.before.size(); }
std::size_t bytes_of(const scan_by_prefix_request& r) { return r.prefix.size() + r.after.size() + r.before.size(); }
std::size_t bytes_of(const read_clock_request&) { return 0; }
std::size_t bytes_of(const changes_request& r) { return r.name.size(); }
std::size_t bytes_of(const renew_request&) { return 0; }
std::size_t bytes_of(const end_session_request&) { return 0; }
std::size_t bytes_of(const locks_request& r) { return r.prefix.size() + r.after.size(); }
std::size_t bytes_of(const sessions_request& r) { return r.prefix.size(); }
std::size_t bytes_of(const mode_request&) { return 0; }
std::size_t bytes_of(const restore_request& r) {
  std::size_t bytes = 0;
  for (const auto& key : r.keys) bytes += sizeof key + key.key.size() + key.value.size();
  return bytes;
}
std::size_t bytes_of(const claim_request& r) { return r.key.size() + r.note.size(); }
std::size_t bytes_of(const etcd_write_request& r) { return r.message.size(); }
std::size_t bytes_of(const etcd_read_request& r) { return r.message.size() + r.after.size(); }
std::size_t bytes_of(const etcd_watch_request& r) { return r.first.size() + r.range_end.size(); }
std::size_t bytes_of(const commit_step&) { return 0; }
std::size_t bytes_of(const commit_with_receipt& r) { return r.receipt.size(); }
std::size_t bytes_of(const rollback_step&) { return 0; }
std::size_t bytes_of(const wanted_lock& r) { return sizeof r + r.key.size(); }
std::size_t bytes_of(const lock_step& r) {
  std::size_t bytes = 0;
  for (const auto& wanted : r.locks) bytes += bytes_of(wanted);
  return bytes;
}
template <class Request>
std::size_t bytes_of(const Request& r) {
  auto bytes = r.key.size();
  if constexpr (requires { r.value; }) bytes += r.value.size();
  if constexpr (requires { r.if_value; }) bytes += r.if_value ? r.if_value->size() : 0;
  return bytes;
}
template <class Operations>
std::size_t bytes_of_all(const Operations& operations) {
  std::size_t bytes = 0;
  for (const auto& operation : operations) bytes += sizeof operation + std::visit([](const auto& request) { return bytes_of(request); }, operation);
  return bytes;
}
std::size_t bytes_of(const several_step& r) { return bytes_of_all(r.operations); }
std::size_t bytes_of(const write_and_commit_step& r) { return bytes_of_all(r.writes); }

std::size_t bytes_of(const run_and_commit_step& r) { return bytes_of_all(r.operations); }
std::size_t bytes_of(const script_step& r) {
  auto bytes = r.text.size();
  for (const auto& parameter : r.parameters) bytes += sizeof parameter + parameter.name.size() + parameter.value.size();
  return bytes;
}
std::size_t bytes_of(const redis_step& r) { return payload_bytes(r); }

std::size_t bytes_of(const transaction_request& r) {
  return std::visit([](const auto& step) { return bytes_of(step); }, r.step);
}

std::size_t bytes_of(const script_response& r) {
  auto bytes = r.message.size();
  for (const auto& value : r.result) bytes += sizeof value + value.key.size() + value.text.size();
  return bytes;
}

std::size_t bytes_of(const redis_response& r) {
  auto bytes = kv::bytes_of(r.replies);
  for (const auto& watch : r.watched) bytes += sizeof watch + watch.key.size();
  return bytes;
}

std::size_t bytes_of(const std::vector<step_answer>& answers) {
  std::size_t bytes = 0;
  for (const auto& answer : answers) {
    const auto* found = std::get_if<get_response>(&answer);
    bytes += sizeof answer + (found != nullptr ? found->value.size() : 0);
  }
  return bytes;
}

std::size_t bytes_of(const observation& seen) {
  std::size_t bytes = 0;
  for (const auto& key : seen.keys) bytes += sizeof key + key.key.size();
  for (const auto& bucket : seen.buckets) bytes += sizeof bucket + bucket.bucket.size();
  return bytes;
}

std::size_t bytes_of(const std::vector<lock_holder>& holders) {
  std::size_t bytes = 0;
  for (const auto& holder : holders) bytes += sizeof holder + holder.note.size();
  return bytes;
}

std::size_t bytes_of(const locks_response& r) {
  std::size_t bytes = 0;
  for (const auto& lock : r.locks) bytes += kv::bytes_of(lock);
  return bytes;
}

std::size_t bytes_of(const sessions_response& r) {
  std::size_t bytes = 0;
  for (const auto& session : r.sessions) bytes += kv::bytes_of(session);
  return bytes;
}

std::size_t bytes_of(const changes_response& r) {
  std::size_t bytes = 0;
  for (const auto& change : r.changes) {
    bytes += sizeof change + change.key.size() + change.value.size() + bytes_of(change.holders);
    if (change.previous && change.previous->value) bytes += change.previous->value->size();
  }
  return bytes;
}

std::size_t bytes_of(const std::vector<intended_write>& writes) {
  std::size_t bytes = 0;
  for (const auto& write : writes) bytes += sizeof write + write.key.size() + write.version.value.size();
  return bytes;
}

std::size_t bytes_of(const participant_reserve& r) {
  std::size_t bytes = 0;
  for (const auto& wanted : r.keys) bytes += sizeof wanted + wanted.key.size();
  for (const auto& read : r.reads) bytes += sizeof read + read.key.size();
  return bytes;
}

std::size_t bytes_of(const participant_request& r) {
  return std::visit(
      [](const auto& body) -> std::size_t {
        using body_type = std::decay_t<decltype(body)>;
        if constexpr (std::is_same_v<body_type, participant_read>)
          return body.key.size();
        else if constexpr (std::is_same_v<body_type, participant_list>)
          return bytes_of(body.list);
        else if constexpr (std::is_same_v<body_type, participant_validate>)
          return bytes_of(body.seen);
        else if constexpr (std::is_same_v<body_type, participant_prepare>)
          return bytes_of(body.seen) + bytes_of(body.writes);
        else if constexpr (std::is_same_v<body_type, participant_commit>)
          return bytes_of(body.seen) + bytes_of(body.writes) + bytes_of(body.reserved_writes);
        else if constexpr (std::is_same_v<body_type, participant_resolve>)
          return bytes_of(body.reserved_writes);
        else if constexpr (std::is_same_v<body_type, participant_reserve>)
          return bytes_of(body);
        else
          return 0;
      },
      r.body);
}

}  // namespace

std::size_t bytes_of(const listed_lock& lock) {
  auto bytes = sizeof lock + lock.name.size() + bytes_of(lock.holders) + lock.sessions.size() * sizeof(std::uint64_t);
  for (const auto& claim : lock.claims) bytes += sizeof claim + claim.note.size();
  return bytes;
}

std::size_t bytes_of(const listed_session& session) {
  auto bytes = sizeof session;
  for (const auto* names : {&session.keys, &session.locks})
    for (const auto& name : *names) bytes += sizeof name + name.size();
  return bytes;
}

std::size_t payload_bytes(const operation& op) {
  return std::visit([](const auto& request) { return bytes_of(request); }, op);
}

std::size_t payload_bytes(const operation_response& response) {
  if (const auto* found = std::get_if<get_response>(&response)) return found->value.size();
  if (const auto* page = std::get_if<list_response>(&response)) return bytes_of(*page);
  if (const auto* several = std::get_if<several_response>(&response)) return bytes_of(several->answers);
  if (const auto* whole = std::get_if<run_and_commit_response>(&response)) return bytes_of(whole->answers);
  if (const auto* script = std::get_if<script_response>(&response)) return bytes_of(*script);
  if (const auto* redis = std::get_if<redis_response>(&response)) return bytes_of(*redis);
  if (const auto* changes = std::get_if<changes_response>(&response)) return bytes_of(*changes);
  if (const auto* busy = std::get_if<claim_response>(&response)) return bytes_of(busy->holders);
  if (const auto* held = std::get_if<holders_response>(&response)) return bytes_of(held->holders);
  if (const auto* locks = std::get_if<locks_response>(&response)) return bytes_of(*locks);
  if (const auto* sessions = std::get_if<sessions_response>(&response)) return bytes_of(*sessions);
  if (const auto* told = std::get_if<etcd_response>(&response)) return told->message.size() + told->next.size();
  const auto* answer = std::get_if<participant_response>(&response);
  if (answer == nullptr) return 0;
  if (const auto* list = std::get_if<list_answer>(answer)) return bytes_of(list->page);
  if (const auto* status = std::get_if<transaction_status>(answer)) return bytes_of(status->reserved_writes);
  if (const auto* verdict = std::get_if<vote>(answer)) {
    std::size_t bytes = 0;
    for (const auto& newest : verdict->reserved) bytes += newest ? bytes_of(*newest) : 0;
    for (const auto& read : verdict->found) bytes += read.newest ? bytes_of(*read.newest) : 0;
    return bytes;
  }
  const auto* read = std::get_if<read_answer>(answer);
  return read != nullptr && read->newest ? bytes_of(*read->newest) : 0;
}

std::size_t payload_bytes(const std::vector<step_operation>& operations) { return bytes_of_all(operations); }
std::size_t payload_bytes(const std::vector<write_request>& writes) { return bytes_of_all(writes); }

std::size_t payload_bytes(const redis_step& step) {
  std::size_t bytes = 0;
  for (const auto& named : step.keys) bytes += sizeof named + named.key.size();
  for (const auto& watch : step.watched) bytes += sizeof watch + watch.key.size();
  for (const auto& command : step.commands) bytes += kv::bytes_of(command.words);
  return bytes;
}

durability space_of(const operation& op) {
  const auto space_named = [](const auto& request) {
    if constexpr (requires { request.space; })
      return request.space;
    else if constexpr (std::is_same_v<typename std::decay_t<decltype(request)>, etcd_write_request> ||
                       std::is_same_v<typename std::decay_t<decltype(request)>, etcd_read_request> ||
                       std::is_same_v<typename std::decay_t<decltype(request)>, etcd_watch_request>)
      return durability::etcd;
    else
      return durability::persistent;
  };
  if (const auto* step = std::get_if<transaction_request>(&op)) return std::visit(space_named, step->step);
  return std::visit(space_named, op);
}

bool is_write(const operation& op) {
  if (const auto* step = std::get_if<transaction_request>(&op)) return is_commit(step->step);
  return operation_rows[op.index()].is_write;
}

bool is_whole(const operation& op) {
  const auto* asked = std::get_if<transaction_request>(&op);
  return asked != nullptr && is_whole(asked->step);
}

bool adds_data(const std::vector<intended_write>& writes) {
  return std::any_of(writes.begin(), writes.end(),
                     [](const intended_write& write) { return write.space == durability::persistent && !write.version.is_tombstone; });
}

bool adds_data(const operation& op) {
  if (const auto* asked = std::get_if<participant_request>(&op)) {
    if (const auto* prepare = std::get_if<participant_prepare>(&asked->body)) return adds_data(prepare->writes);
    if (std::holds_alternative<participant_reserve>(asked->body)) return true;
    const auto* commit = std::get_if<participant_commit>(&asked->body);
    return commit != nullptr && adds_data(commit->writes);
  }
  if (const auto* write = std::get_if<etcd_write_request>(&op))
    return write->method == etcd_method::put || write->method == etcd_method::txn || write->method == etcd_method::lease_grant ||
           write->method == etcd_method::replace;
  if (std::holds_alternative<restore_request>(op)) return true;
  return space_of(op) != durability::ephemeral && operation_rows[op.index()].adds_data;
}

format_level level_of(const operation& op) { return operation_rows[op.index()].level; }

error unknown_to(std::string_view nodes) {
  return {errc::unavailable, "the operation is unknown to the older release of " + std::string(nodes) + "; upgrade all nodes"};
}

bool is_refusal(const operation_response& response) {
  if (const auto* claim = std::get_if<claim_response>(&response)) return !claim->is_locked;
  return std::visit(
      [](const auto& answer) {
        if constexpr (requires { answer.is_done(); })
          return !answer.is_done();
        else
          return false;
      },
      response);
}

bool is_internal(const operation& op) { return std::holds_alternative<participant_request>(op); }

std::uint32_t wait_ms_of(const operation& op) {
  if (const auto* changes = std::get_if<changes_request>(&op)) return changes->wait_ms;
  if (const auto* events = std::get_if<etcd_watch_request>(&op)) return events->wait_ms;
  const auto* claim = std::get_if<claim_request>(&op);
  return claim != nullptr ? claim->wait_ms : 0;
}

namespace {

template <class... Requests>
bool is_one_of(const operation& op) {
  return (std::holds_alternative<Requests>(op) || ...);
}

}  // namespace

bool is_repeatable_read(const operation& op) {
  return is_one_of<get_request, exists_request, get_by_bucket_request, scan_by_prefix_request, changes_request, holders_request,
                   locks_request, sessions_request, etcd_read_request, etcd_watch_request>(op);
}

bool is_follower_read(const operation& op) {
  const auto is_persistent = [](const auto* read) { return read->space == durability::persistent; };
  const auto is_first_page = [&](const auto* list) { return is_persistent(list) && list->view.visible == timestamp{}; };
  if (const auto* get = std::get_if<get_request>(&op)) return is_persistent(get) && !is_of_history(*get);
  if (const auto* exists = std::get_if<exists_request>(&op)) return is_persistent(exists) && !is_of_history(*exists);
  if (const auto* bucket = std::get_if<get_by_bucket_request>(&op)) return is_first_page(bucket) && bucket->as_of == timestamp{};
  if (const auto* scan = std::get_if<scan_by_prefix_request>(&op)) return is_first_page(scan);
  const auto* read = std::get_if<etcd_read_request>(&op);
  return read != nullptr && read->method == etcd_method::range && read->after.empty();
}

bool is_claim(const operation& op) { return operation_rows[op.index()].is_claim; }

// Not a claim of a lock: the lock's record has its answer.
bool has_kept_answer(const operation& op) {
  const auto* mode = std::get_if<mode_request>(&op);
  return is_write(op) || std::holds_alternative<release_request>(op) || std::holds_alternative<relock_request>(op) ||
         std::holds_alternative<restore_request>(op) || (mode != nullptr && mode->is_change());
}

}  // namespace kahuna::kv
