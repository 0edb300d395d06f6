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

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "cluster_id", cluster_id);
    visit(2, "member_id", member_id);
    visit(3, "revision", revision);
    visit(4, "raft_term", raft_term);
  }
};

struct key_value {
  std::string key{};
  std::int64_t create_revision = 0;
  std::int64_t mod_revision = 0;
  std::int64_t version = 0;
  std::string value{};
  std::int64_t lease = 0;

  friend bool operator==(const key_value&, const key_value&) = default;

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "key", key);
    visit(2, "create_revision", create_revision);
    visit(3, "mod_revision", mod_revision);
    visit(4, "version", version);
    visit(5, "value", value);
    visit(6, "lease", lease);
  }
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

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "key", key);
    visit(2, "range_end", range_end);
    visit(3, "limit", limit);
    visit(4, "revision", revision);
    visit(5, "sort_order", sort_order);
    visit(6, "sort_target", sort_target);
    visit(7, "serializable", serializable);
    visit(8, "keys_only", keys_only);
    visit(9, "count_only", count_only);
    visit(10, "min_mod_revision", min_mod_revision);
    visit(11, "max_mod_revision", max_mod_revision);
    visit(12, "min_create_revision", min_create_revision);
    visit(13, "max_create_revision", max_create_revision);
  }
};

struct range_response {
  std::optional<response_header> header{};
  std::vector<key_value> kvs{};
  bool more = false;
  std::int64_t count = 0;

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "header", header);
    visit(2, "kvs", kvs);
    visit(3, "more", more);
    visit(4, "count", count);
  }
};

struct put_request {
  std::string key{};
  std::string value{};
  std::int64_t lease = 0;
  bool prev_kv = false;
  bool ignore_value = false;
  bool ignore_lease = false;

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "key", key);
    visit(2, "value", value);
    visit(3, "lease", lease);
    visit(4, "prev_kv", prev_kv);
    visit(5, "ignore_value", ignore_value);
    visit(6, "ignore_lease", ignore_lease);
  }
};

struct put_response {
  std::optional<response_header> header{};
  std::optional<key_value> prev_kv{};

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "header", header);
    visit(2, "prev_kv", prev_kv);
  }
};

struct delete_range_request {
  std::string key{};
  std::string range_end{};
  bool prev_kv = false;

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "key", key);
    visit(2, "range_end", range_end);
    visit(3, "prev_kv", prev_kv);
  }
};

struct delete_range_response {
  std::optional<response_header> header{};
  std::int64_t deleted = 0;
  std::vector<key_value> prev_kvs{};

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "header", header);
    visit(2, "deleted", deleted);
    visit(3, "prev_kvs", prev_kvs);
  }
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

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "result", result);
    visit(2, "target", target);
    visit(3, "key", key);
    visit(4, "version", version);
    visit(5, "create_revision", create_revision);
    visit(6, "mod_revision", mod_revision);
    visit(7, "value", value);
    visit(8, "lease", lease);
    visit(64, "range_end", range_end);
  }
};

struct txn_request;

// One of these.
struct request_op {
  std::optional<range_request> request_range{};
  std::optional<put_request> request_put{};
  std::optional<delete_range_request> request_delete_range{};
  std::unique_ptr<txn_request> request_txn{};

  template <class Visitor>
  void fields(Visitor& visit);
};

struct txn_request {
  std::vector<etcd::compare> compare{};
  std::vector<request_op> success{};
  std::vector<request_op> failure{};

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "compare", compare);
    visit(2, "success", success);
    visit(3, "failure", failure);
  }
};

template <class Visitor>
void request_op::fields(Visitor& visit) {
  visit(1, "request_range", request_range);
  visit(2, "request_put", request_put);
  visit(3, "request_delete_range", request_delete_range);
  visit(4, "request_txn", request_txn);
}

struct txn_response;

// One of these.
struct response_op {
  std::optional<range_response> response_range{};
  std::optional<put_response> response_put{};
  std::optional<delete_range_response> response_delete_range{};
  std::unique_ptr<txn_response> response_txn{};

  template <class Visitor>
  void fields(Visitor& visit);
};

struct txn_response {
  std::optional<response_header> header{};
  bool succeeded = false;
  std::vector<response_op> responses{};

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "header", header);
    visit(2, "succeeded", succeeded);
    visit(3, "responses", responses);
  }
};

template <class Visitor>
void response_op::fields(Visitor& visit) {
  visit(1, "response_range", response_range);
  visit(2, "response_put", response_put);
  visit(3, "response_delete_range", response_delete_range);
  visit(4, "response_txn", response_txn);
}

struct compaction_request {
  std::int64_t revision = 0;
  bool physical = false;

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "revision", revision);
    visit(2, "physical", physical);
  }
};

// An answer with nothing but a header.
struct empty_response {
  std::optional<response_header> header{};

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "header", header);
  }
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

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "header", header);
    visit(2, "version", version);
    visit(3, "dbSize", db_size);
    visit(4, "leader", leader);
    visit(5, "raftIndex", raft_index);
    visit(6, "raftTerm", raft_term);
    visit(7, "raftAppliedIndex", raft_applied_index);
    visit(8, "errors", errors);
    visit(9, "dbSizeInUse", db_size_in_use);
  }
};

// --- leases

inline constexpr std::int64_t lease_ttl_min = 2;  // in seconds
inline constexpr std::int64_t lease_ttl_max = 9'000'000'000;

struct lease_grant_request {
  std::int64_t ttl = 0;  // in seconds
  std::int64_t id = 0;

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "TTL", ttl);
    visit(2, "ID", id);
  }
};

struct lease_grant_response {
  std::optional<response_header> header{};
  std::int64_t id = 0;
  std::int64_t ttl = 0;

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "header", header);
    visit(2, "ID", id);
    visit(3, "TTL", ttl);
  }
};

struct lease_revoke_request {
  std::int64_t id = 0;
  // Not etcd's: the keys of the lease, one by one or as a range, because the user needs the right to write each of them. The
  // HTTP port adds them; if one is missing, the lease is not revoked.
  std::vector<std::string> keys{};
  std::optional<delete_range_request> range{};

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "ID", id);
    visit(1000, "", keys);
    visit(1001, "", range);
  }
};

// Asks for a lease's time to live, or keeps it alive.
struct lease_request {
  std::int64_t id = 0;
  bool keys = false;  // of time_to_live
  // Not etcd's. Not 0: if the lease may have more keys than this, the answer is abridged.
  std::uint64_t keys_max = 0;

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "ID", id);
    visit(2, "keys", keys);
    visit(1000, "", keys_max);
  }
};

struct lease_keep_alive_response {
  std::optional<response_header> header{};
  std::int64_t id = 0;
  std::int64_t ttl = 0;  // 0: there is no such lease

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "header", header);
    visit(2, "ID", id);
    visit(3, "TTL", ttl);
  }
};

struct lease_time_to_live_response {
  std::optional<response_header> header{};
  std::int64_t id = 0;
  std::int64_t ttl = 0;  // -1: there is no such lease
  std::int64_t granted_ttl = 0;
  std::vector<std::string> keys{};
  bool is_abridged = false;  // not etcd's: `keys` are two, and all keys of the lease lie between them or are one of them

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "header", header);
    visit(2, "ID", id);
    visit(3, "TTL", ttl);
    visit(4, "grantedTTL", granted_ttl);
    visit(5, "keys", keys);
    visit(1000, "", is_abridged);
  }
};

struct lease_status {
  std::int64_t id = 0;

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "ID", id);
  }
};

struct lease_leases_response {
  std::optional<response_header> header{};
  std::vector<lease_status> leases{};

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "header", header);
    visit(2, "leases", leases);
  }
};

// --- watches

struct event {
  event_type type = event_type::put;
  std::optional<key_value> kv{};
  std::optional<key_value> prev_kv{};

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "type", type);
    visit(2, "kv", kv);
    visit(3, "prev_kv", prev_kv);
  }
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

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "header", header);
    visit(2, "watch_id", watch_id);
    visit(3, "created", created);
    visit(4, "canceled", canceled);
    visit(5, "compact_revision", compact_revision);
    visit(6, "cancel_reason", cancel_reason);
    visit(7, "fragment", fragment);
    visit(11, "events", events);
  }
};

}  // namespace kahuna::etcd
