// The partition core's part in reads at followers (core/replica/logs/follower_reads.hpp).
#include <algorithm>
#include <utility>

#include "core/base/test_hooks/planted_bug.hpp"
#include "core/base/test_hooks/sometimes.hpp"
#include "core/etcd/state_machine.hpp"
#include "core/kv/mvcc/operations/operations.hpp"
#include "core/kv/partition/partition_core.hpp"

namespace kahuna::kv {

namespace {

// Whether the leader might make a read of keys with this prefix wait for the transaction's outcome (participant::pass).
bool may_block_read(const prepared_transaction& promise, std::string_view prefix, std::uint64_t now_ms) {
  return (promise.valid_until_ms != 0 && promise.valid_until_ms <= now_ms) ||
         std::ranges::any_of(promise.writes, [&](const intended_write& write) { return write.key.starts_with(prefix); });
}

}  // namespace

void partition_core::name_read_index(std::uint64_t origin, raft::log_position applied, bool is_confirmed, timestamp stamp,
                                     instant now) {
  if (!is_serving() || has_guest(modes_.current().mode)) return reply_now(origin, not_leader_of(id_));
  clock_.observe(stamp);
  operation_response point = participant_response(
      read_point{applied_index_, clock_.last(), proposals_.applied(), proposals_.last(), applied.term, applied.index});
  if (is_confirmed) return reply_now(origin, std::move(point));
  reply_when_read_is_safe(waiting_reply(origin, std::move(point), false), now);
}

template <class Request>
std::optional<operation_response> partition_core::read_keys_as_follower(const Request& request, std::uint64_t now_ms) {
  constexpr bool is_list = requires { request.limit; };
  if (!transactions_.prepared().empty() && !KAHUNA_PLANTED("follower.reads_past_promise")) {
    std::string prefix;
    if constexpr (is_list)
      prefix = prefix_of(request);
    else
      prefix = request.key;
    for (const auto& [id, promise] : transactions_.prepared())
      if (may_block_read(promise, prefix, now_ms)) return std::nullopt;
  }
  auto found = kv::evaluate_read(persistent_, request, now_ms);
  // Only the leader can write the entry that makes an expiry final, and knows whether an extension is under way.
  if (found.expired_ms > unix_ms(store_.applied_stamp()) && !KAHUNA_PLANTED("follower.reports_expiry_early"))
    return std::nullopt;
  // Only the leader can keep the history that further pages need.
  if constexpr (is_list)
    if (const auto* page = std::get_if<list_response>(&found.response);
        page != nullptr && needs_next_page(*page, request.limit))
      return std::nullopt;
  return std::move(found.response);
}

void partition_core::answer_as_follower(const partition_request& request) {
  auto answer = read_as_follower(request);
  reply_now(request.origin, answer ? std::move(*answer) : not_leader_of(id_));
}

// A follower may be ahead of its leader's partition. It must not show a write that a later read at the leader would miss.
bool partition_core::may_read_as_follower(const partition_request& request) const {
  if (request.read_index == log_index{} || is_storing_ahead() || why_not_admitted(request)) return false;
  if (applied_index_ < request.read_index) return KAHUNA_PLANTED("follower.reads_before_it_has_applied");
  return applied_index_ == request.read_index || KAHUNA_PLANTED("follower.reads_ahead_of_its_leader");
}

std::optional<operation_response> partition_core::read_as_follower(const partition_request& request) {
  auto answer = std::visit(
      [&]<class Request>(const Request& read) -> std::optional<operation_response> {
        if constexpr (std::is_same_v<Request, etcd_read_request>)
          return etcd_->read_as_follower(read, role_.leader);
        else if constexpr (requires { kv::evaluate_read(persistent_, read, 0); })
          return read_keys_as_follower(read, unix_ms(request.read_stamp));
        else
          return std::nullopt;
      },
      request.op);
  if (!answer) return answer;
  if (!memory_.keeps_answer(payload_bytes(*answer), request_memory::kind::other, held_elsewhere())) return std::nullopt;
  KAHUNA_SOMETIMES("follower.answers_a_read");
  if (!std::holds_alternative<error>(*answer)) ++counted_.follower_reads;
  return answer;
}

}  // namespace kahuna::kv
