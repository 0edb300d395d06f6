#include "core/kv/partition/parts/follower_reader.hpp"

#include <algorithm>
#include <utility>

#include "core/base/test_hooks/planted_bug.hpp"
#include "core/base/test_hooks/sometimes.hpp"
#include "core/etcd/state_machine.hpp"
#include "core/kv/mvcc/operations/operations.hpp"

namespace kahuna::kv {

namespace {

// Whether the leader might make a read of keys with this prefix wait for the transaction's outcome (participant::pass).
bool may_block_read(const prepared_transaction& promise, std::string_view prefix, std::uint64_t now_ms) {
  return (promise.valid_until_ms != 0 && promise.valid_until_ms <= now_ms) ||
         std::ranges::any_of(promise.writes, [&](const intended_write& write) { return write.key.starts_with(prefix); });
}

}  // namespace

void follower_reader::name_read_index(std::uint64_t origin, raft::log_position applied, bool is_confirmed, timestamp stamp,
                                      instant now) {
  if (!serving_.is_serving() || has_guest(contents_.modes.current().mode))
    return answers_.send_now(origin, not_leader_of(context_.id));
  context_.time.clock.observe(stamp);
  operation_response point =
      participant_response(read_point{contents_.applied_index(), context_.time.last(), context_.proposals.applied(),
                                      context_.proposals.last(), applied.term, applied.index});
  if (is_confirmed) return answers_.send_now(origin, std::move(point));
  answers_.send_when_confirmed(answers_.answer_for(origin, std::move(point), false), now);
}

template <class Request>
std::optional<operation_response> follower_reader::read_keys_at(const Request& request, std::uint64_t now_ms) {
  constexpr bool is_list = requires { request.limit; };
  if (!contents_.transactions.prepared().empty() && !KAHUNA_PLANTED("follower.reads_past_promise")) {
    std::string prefix;
    if constexpr (is_list)
      prefix = prefix_of(request);
    else
      prefix = request.key;
    for (const auto& [id, promise] : contents_.transactions.prepared())
      if (may_block_read(promise, prefix, now_ms)) return std::nullopt;
  }
  auto found = kv::evaluate_read(contents_.persistent, request, now_ms);
  // Only the leader can write the entry that makes an expiry final, and knows whether an extension is under way.
  if (found.expired_ms > unix_ms(context_.store.applied_stamp()) && !KAHUNA_PLANTED("follower.reports_expiry_early"))
    return std::nullopt;
  // Only the leader can keep the history that further pages need.
  if constexpr (is_list)
    if (const auto* page = std::get_if<list_response>(&found.response);
        page != nullptr && needs_next_page(*page, request.limit))
      return std::nullopt;
  return std::move(found.response);
}

void follower_reader::answer(const partition_request& request) {
  auto found = read(request);
  answers_.send_now(request.origin, found ? std::move(*found) : not_leader_of(context_.id));
}

// A follower may be ahead of its leader's partition. It must not show a write that a later read at the leader would miss.
bool follower_reader::is_at_read_index(const partition_request& request) const {
  if (request.read_index == log_index{} || contents_.is_storing_ahead()) return false;
  if (contents_.applied_index() < request.read_index) return KAHUNA_PLANTED("follower.reads_before_it_has_applied");
  return contents_.applied_index() == request.read_index || KAHUNA_PLANTED("follower.reads_ahead_of_its_leader");
}

std::optional<operation_response> follower_reader::read(const partition_request& request) {
  auto found = std::visit(
      [&]<class Request>(const Request& asked) -> std::optional<operation_response> {
        if constexpr (std::is_same_v<Request, etcd_read_request>)
          return services_.etcd_keys->read_as_follower(asked, context_.log->role().leader);
        else if constexpr (requires { kv::evaluate_read(contents_.persistent, asked, 0); })
          return read_keys_at(asked, unix_ms(request.read_stamp));
        else
          return std::nullopt;
      },
      request.op);
  if (!found) return found;
  if (!context_.memory.keeps_answer(payload_bytes(*found), request_memory::kind::other, answers_.held_elsewhere()))
    return std::nullopt;
  KAHUNA_SOMETIMES("follower.answers_a_read");
  if (!std::holds_alternative<error>(*found)) ++answered_;
  return found;
}

}  // namespace kahuna::kv
