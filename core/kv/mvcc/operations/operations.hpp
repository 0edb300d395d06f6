// Evaluates the operations on keys (docs/reference/operations.md): pure functions of the request, the key's newest version,
// which may be a tombstone or expired, and a time. Requires validated requests.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <type_traits>

#include "core/kv/mvcc/operations/decision.hpp"
#include "core/kv/mvcc/version_reader.hpp"

namespace kahuna::kv {

// Returns the bound for reading the request's key: 0 if its evaluation does not look at the old value.
template <class Request>
std::uint32_t value_bytes_wanted([[maybe_unused]] const Request& request) {
  if constexpr (std::is_base_of_v<set_request, Request> || std::is_same_v<Request, delete_request>)
    return request.if_value ? any_value_bytes : 0;
  else
    return std::is_same_v<Request, exists_request> ? 0 : any_value_bytes;
}

// --- reads, at a Unix time ----------------------------------------------------------------------------------------

get_response evaluate(const get_request& request, const std::optional<version>& newest, std::uint64_t now_ms);
exists_response evaluate(const exists_request& request, const std::optional<version>& newest, std::uint64_t now_ms);

// The answer of `get … at`, also for a version that was deleted or has expired.
get_response answer_from_history(const std::optional<version>& found);

// --- writes, at the commit timestamp ------------------------------------------------------------------------------

write_decision<set_response> evaluate(const set_request& request, const std::optional<version>& newest, timestamp stamp);
// The request's own expiry applies only if the key is absent.
write_decision<set_response> evaluate(const set_keeping_lifetime& request, const std::optional<version>& newest,
                                      timestamp stamp);
write_decision<delete_response> evaluate(const delete_request& request, const std::optional<version>& newest, timestamp stamp);
write_decision<extend_response> evaluate(const extend_request& request, const std::optional<version>& newest, timestamp stamp);
write_decision<add_response> evaluate(const add_request& request, const std::optional<version>& newest, timestamp stamp);

error not_a_number(const add_request& request);

// --- lists: a page of live keys, in order -------------------------------------------------------------------------

struct list_page {
  list_response response;
  std::uint64_t expired_ms = 0;  // latest expiry (Unix time) of the keys left out because they expired; 0: none
};

// A page ends after this many keys, or bytes of keys and values, live or not, so that no list blocks a partition for long.
inline constexpr std::size_t page_keys_examined_max = 10'000;
inline constexpr std::size_t page_bytes_examined_max = 4 << 20;

// Requires that the view is chosen. Error: data_corrupted.
result<list_page> evaluate(const get_by_bucket_request& request, const version_reader& keys, const read_view& view);
result<list_page> evaluate(const scan_by_prefix_request& request, const version_reader& keys, const read_view& view);

// Continues a walk after the reserved keys: those of etcd's clients are among them, so there may be any number.
version_reader::step skip_reserved_keys();

// The common prefix of all keys that the request can list.
std::string prefix_of(const get_by_bucket_request& request);
std::string prefix_of(const scan_by_prefix_request& request);

}  // namespace kahuna::kv
