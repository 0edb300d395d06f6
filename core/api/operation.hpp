// Every request to a partition, and every answer.
//
// key_operation.hpp has the clients' operations on keys, transaction_operation.hpp those on transactions, and
// participant_operation.hpp what partitions ask each other.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>
#include <variant>
#include <vector>

#include "core/base/errc.hpp"
#include "core/base/variant_class.hpp"
#include "core/api/coordination_operation.hpp"
#include "core/api/etcd_operation.hpp"
#include "core/api/key_operation.hpp"
#include "core/api/mode_operation.hpp"
#include "core/api/participant_operation.hpp"
#include "core/api/transaction_operation.hpp"

namespace kahuna::kv {

// The order is on the wire: append only.
class operation
    : public std::variant<set_request, get_request, exists_request, delete_request, extend_request, get_by_bucket_request,
                          scan_by_prefix_request, read_clock_request, transaction_request, participant_request, add_request,
                          changes_request, attach_request, renew_request, end_session_request, claim_request, release_request,
                          relock_request, holders_request, locks_request, sessions_request, mode_request, etcd_write_request,
                          etcd_read_request, etcd_watch_request, restore_request> {
  KAHUNA_VARIANT(operation)
};
class operation_response
    : public std::variant<error, set_response, get_response, exists_response, delete_response, extend_response, list_response,
                          clock_response, commit_response, rollback_response, participant_response, lock_response,
                          several_response, commit_refusal, add_response, changes_response, attach_response, renew_response,
                          end_session_response, claim_response, release_response, relock_response, holders_response,
                          require_response, locks_response, sessions_response, mode_response, etcd_response,
                          run_and_commit_response, script_response, redis_response> {
  KAHUNA_VARIANT(operation_response)
};

namespace detail {
template <class... Requests>
constexpr std::array<operation_row, sizeof...(Requests)> rows_of(const std::variant<Requests...>*) {
  return {Requests::row...};
}
}  // namespace detail

// The rows of all operations, by their index in `operation`.
inline constexpr auto operation_rows = detail::rows_of(static_cast<const operation*>(nullptr));

// Counts the bytes of keys and values, by which queues are bounded.
std::size_t payload_bytes(const operation& op);
std::size_t payload_bytes(const operation_response& response);
std::size_t payload_bytes(const std::vector<step_operation>& operations);
std::size_t payload_bytes(const std::vector<write_request>& writes);
std::size_t payload_bytes(const redis_step& step);
std::size_t bytes_of(const listed_lock& lock);
std::size_t bytes_of(const listed_session& session);

// How many operations a request stands for in `top` and in a user's limit; at least 1. A script or a Txn of etcd counts each key
// or range that it names once.
std::size_t operations_in(const operation& op);

// Persistent also for operations that name no space, or several.
durability space_of(const operation& op);

// Whether it can change a key. Of a transaction's steps only a commit can.
bool is_write(const operation& op);

// Whether it is a transaction in one request.
bool is_whole(const operation& op);

// Whether it can make stored data grow: it writes a persistent value. Deletions and ephemeral writes do not.
bool adds_data(const operation& op);
bool adds_data(const std::vector<intended_write>& writes);

// The lowest format level that knows it. It must not be sent to older nodes.
format_level level_of(const operation& op);

// The error for a request that needs a newer format level. `nodes`: "some of the cluster's nodes".
error unknown_to(std::string_view nodes);

// Whether a write was evaluated, and not done because of its conditions.
bool is_refusal(const operation_response& response);

// Whether only nodes may send it.
bool is_internal(const operation& op);

// How long a node may wait before it answers; 0: it answers as soon as it can.
std::uint32_t wait_ms_of(const operation& op);

// Whether it only reads, so that its answer may be dropped, and the request refused as if it had not been evaluated.
bool is_repeatable_read(const operation& op);

// Whether a follower may answer it: it reads the present state of replicated keys, and continues no list.
bool is_follower_read(const operation& op);

// The key, bucket or prefix that a request names first; empty: it names none. A view into the request.
struct request_subject {
  std::string_view name{};
  std::string_view bucket{};  // of a key or a prefix: the part before its last slash
};
request_subject subject_of(const operation& op);

// Whether it can change the holders of a lock.
bool is_claim(const operation& op);

// Whether the partition keeps the answer until the client has it, so that a repeated request gets the same one.
bool has_kept_answer(const operation& op);

}  // namespace kahuna::kv
