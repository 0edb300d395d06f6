// The messages of etcd 3.5 about keys, leases and watches: those that the partition's leader evaluates or writes.
//
// Field numbers and names are etcd's. The HTTP port fills in headers; here only answers within a txn's answer have one, with at
// most the revision.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/protobuf.hpp"

namespace kahuna::etcd {

// --- enumerations, each with its names in JSON, by number

enum class sort_order : std::int32_t { none = 0, ascend = 1, descend = 2 };
constexpr std::array<std::string_view, 3> names_of(sort_order) { return {"NONE", "ASCEND", "DESCEND"}; }

enum class sort_target : std::int32_t { key = 0, version = 1, create = 2, mod = 3, value = 4 };
constexpr std::array<std::string_view, 5> names_of(sort_target) { return {"KEY", "VERSION", "CREATE", "MOD", "VALUE"}; }

enum class compare_result : std::int32_t { equal = 0, greater = 1, less = 2, not_equal = 3 };
constexpr std::array<std::string_view, 4> names_of(compare_result) { return {"EQUAL", "GREATER", "LESS", "NOT_EQUAL"}; }

enum class compare_target : std::int32_t { version = 0, create = 1, mod = 2, value = 3, lease = 4 };
constexpr std::array<std::string_view, 5> names_of(compare_target) { return {"VERSION", "CREATE", "MOD", "VALUE", "LEASE"}; }

enum class event_type : std::int32_t { put = 0, deleted = 1 };
constexpr std::array<std::string_view, 2> names_of(event_type) { return {"PUT", "DELETE"}; }

enum class event_filter : std::int32_t { no_put = 0, no_delete = 1 };
constexpr std::array<std::string_view, 2> names_of(event_filter) { return {"NOPUT", "NODELETE"}; }

// --- keys

struct response_header {
  std::uint64_t cluster_id = 0;
  std::uint64_t member_id = 0;
  std::int64_t revision = 0;
  std::uint64_t raft_term = 0;

  KAHUNA_PROTOBUF((1, cluster_id), (2, member_id), (3, revision), (4, raft_term))
};

struct key_value {
  std::string key{};
  std::int64_t create_revision = 0;
  std::int64_t mod_revision = 0;
  std::int64_t version = 0;
  std::string value{};
  std::int64_t lease = 0;

  friend bool operator==(const key_value&, const key_value&) = default;

  KAHUNA_PROTOBUF((1, key), (2, create_revision), (3, mod_revision), (4, version), (5, value), (6, lease))
};

struct range_request {
  std::string key{};
  std::string range_end{};
  std::int64_t limit = 0;
  std::int64_t revision = 0;
  etcd::sort_order sort_order = etcd::sort_order::none;
  etcd::sort_target sort_target = etcd::sort_target::key;
  bool serializable = false;
  bool keys_only = false;
  bool count_only = false;
  std::int64_t min_mod_revision = 0;
  std::int64_t max_mod_revision = 0;
  std::int64_t min_create_revision = 0;
  std::int64_t max_create_revision = 0;

  KAHUNA_PROTOBUF((1, key), (2, range_end), (3, limit), (4, revision), (5, sort_order), (6, sort_target), (7, serializable),
                  (8, keys_only), (9, count_only), (10, min_mod_revision), (11, max_mod_revision), (12, min_create_revision),
                  (13, max_create_revision))
};

struct range_response {
  std::optional<response_header> header{};
  std::vector<key_value> kvs{};
  bool more = false;
  std::int64_t count = 0;

  KAHUNA_PROTOBUF((1, header), (2, kvs), (3, more), (4, count))
};

struct put_request {
  std::string key{};
  std::string value{};
  std::int64_t lease = 0;
  bool prev_kv = false;
  bool ignore_value = false;
  bool ignore_lease = false;

  KAHUNA_PROTOBUF((1, key), (2, value), (3, lease), (4, prev_kv), (5, ignore_value), (6, ignore_lease))
};

struct put_response {
  std::optional<response_header> header{};
  std::optional<key_value> prev_kv{};

  KAHUNA_PROTOBUF((1, header), (2, prev_kv))
};

struct delete_range_request {
  std::string key{};
  std::string range_end{};
  bool prev_kv = false;

  KAHUNA_PROTOBUF((1, key), (2, range_end), (3, prev_kv))
};

struct delete_range_response {
  std::optional<response_header> header{};
  std::int64_t deleted = 0;
  std::vector<key_value> prev_kvs{};

  KAHUNA_PROTOBUF((1, header), (2, deleted), (3, prev_kvs))
};

struct compare {
  compare_result result = compare_result::equal;
  compare_target target = compare_target::version;
  std::string key{};
  // At most one of the five is present; without it the target is compared with 0 or no bytes.
  std::optional<std::int64_t> version{};
  std::optional<std::int64_t> create_revision{};
  std::optional<std::int64_t> mod_revision{};
  std::optional<std::string> value{};
  std::optional<std::int64_t> lease{};
  std::string range_end{};

  KAHUNA_PROTOBUF((1, result), (2, target), (3, key), (4, version), (5, create_revision), (6, mod_revision), (7, value),
                  (8, lease), (64, range_end))
};

struct txn_request;

// One of these.
struct request_op {
  std::optional<range_request> request_range{};
  std::optional<put_request> request_put{};
  std::optional<delete_range_request> request_delete_range{};
  std::unique_ptr<txn_request> request_txn{};

  KAHUNA_PROTOBUF((1, request_range), (2, request_put), (3, request_delete_range), (4, request_txn))
};

struct txn_request {
  std::vector<etcd::compare> compare{};
  std::vector<request_op> success{};
  std::vector<request_op> failure{};

  KAHUNA_PROTOBUF((1, compare), (2, success), (3, failure))
};

struct txn_response;

// One of these.
struct response_op {
  std::optional<range_response> response_range{};
  std::optional<put_response> response_put{};
  std::optional<delete_range_response> response_delete_range{};
  std::unique_ptr<txn_response> response_txn{};

  KAHUNA_PROTOBUF((1, response_range), (2, response_put), (3, response_delete_range), (4, response_txn))
};

struct txn_response {
  std::optional<response_header> header{};
  bool succeeded = false;
  std::vector<response_op> responses{};

  KAHUNA_PROTOBUF((1, header), (2, succeeded), (3, responses))
};

struct compaction_request {
  std::int64_t revision = 0;
  bool physical = false;

  KAHUNA_PROTOBUF((1, revision), (2, physical))
};

// An answer with nothing but a header.
struct empty_response {
  std::optional<response_header> header{};

  KAHUNA_PROTOBUF((1, header))
};

struct status_response {
  std::optional<response_header> header{};
  protobuf::text version{};
  std::int64_t db_size = 0;
  std::uint64_t leader = 0;
  std::uint64_t raft_index = 0;
  std::uint64_t raft_term = 0;
  std::uint64_t raft_applied_index = 0;
  std::vector<protobuf::text> errors{};
  std::int64_t db_size_in_use = 0;

  KAHUNA_PROTOBUF((1, header), (2, version), (3, db_size, "dbSize"), (4, leader), (5, raft_index, "raftIndex"),
                  (6, raft_term, "raftTerm"), (7, raft_applied_index, "raftAppliedIndex"), (8, errors),
                  (9, db_size_in_use, "dbSizeInUse"))
};

// --- leases

inline constexpr std::int64_t lease_ttl_min = 2;  // in seconds
inline constexpr std::int64_t lease_ttl_max = 9'000'000'000;

struct lease_grant_request {
  std::int64_t ttl = 0;  // in seconds
  std::int64_t id = 0;

  KAHUNA_PROTOBUF((1, ttl, "TTL"), (2, id, "ID"))
};

struct lease_grant_response {
  std::optional<response_header> header{};
  std::int64_t id = 0;
  std::int64_t ttl = 0;

  KAHUNA_PROTOBUF((1, header), (2, id, "ID"), (3, ttl, "TTL"))
};

struct lease_revoke_request {
  std::int64_t id = 0;
  // Not etcd's: the keys of the lease, one by one or as a range, because the user needs the right to write each of them. The
  // HTTP port adds them; if one is missing, the lease is not revoked.
  std::vector<std::string> keys{};
  std::optional<delete_range_request> range{};

  KAHUNA_PROTOBUF((1, id, "ID"), (1000, keys, ""), (1001, range, ""))
};

// Asks for a lease's time to live, or keeps it alive.
struct lease_request {
  std::int64_t id = 0;
  bool keys = false;  // of time_to_live
  // Not etcd's. Not 0: if the lease may have more keys than this, the answer is abridged.
  std::uint64_t keys_max = 0;
  // Not etcd's. The keys are asked for in order to revoke the lease, so the user needs the right to write them, not to read
  // them.
  bool is_for_revocation = false;

  KAHUNA_PROTOBUF((1, id, "ID"), (2, keys), (1000, keys_max, ""), (1001, is_for_revocation, ""))
};

struct lease_keep_alive_response {
  std::optional<response_header> header{};
  std::int64_t id = 0;
  std::int64_t ttl = 0;  // 0: there is no such lease

  KAHUNA_PROTOBUF((1, header), (2, id, "ID"), (3, ttl, "TTL"))
};

struct lease_time_to_live_response {
  std::optional<response_header> header{};
  std::int64_t id = 0;
  std::int64_t ttl = 0;  // -1: there is no such lease
  std::int64_t granted_ttl = 0;
  std::vector<std::string> keys{};
  bool is_abridged = false;  // not etcd's: `keys` are two, and all keys of the lease lie between them or are one of them

  KAHUNA_PROTOBUF((1, header), (2, id, "ID"), (3, ttl, "TTL"), (4, granted_ttl, "grantedTTL"), (5, keys),
                  (1000, is_abridged, ""))
};

struct lease_status {
  std::int64_t id = 0;

  KAHUNA_PROTOBUF((1, id, "ID"))
};

struct lease_leases_response {
  std::optional<response_header> header{};
  std::vector<lease_status> leases{};

  KAHUNA_PROTOBUF((1, header), (2, leases))
};

// --- watches

struct event {
  event_type type = event_type::put;
  std::optional<key_value> kv{};
  std::optional<key_value> prev_kv{};

  KAHUNA_PROTOBUF((1, type), (2, kv), (3, prev_kv))
};

struct watch_response {
  std::optional<response_header> header{};
  std::int64_t watch_id = 0;
  bool created = false;
  bool canceled = false;
  std::int64_t compact_revision = 0;
  protobuf::text cancel_reason{};
  bool fragment = false;
  std::vector<event> events{};

  KAHUNA_PROTOBUF((1, header), (2, watch_id), (3, created), (4, canceled), (5, compact_revision), (6, cancel_reason),
                  (7, fragment), (11, events))
};

}  // namespace kahuna::etcd
