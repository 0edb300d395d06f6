// The operations of etcd's clients (docs/migrate/etcd.md). Their key space has one revision for all keys, so it is in one
// partition. Requests and answers carry etcd's protobuf messages, which that partition's leader evaluates (core/etcd).
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>

#include "core/api/operation_row.hpp"
#include "core/base/fields.hpp"
#include "core/base/ids.hpp"
#include "core/base/shared_bytes.hpp"

namespace kahuna::kv {

// The largest etcd message has this many bytes more than the largest value of a key outside etcd's key space.
inline constexpr std::size_t etcd_bytes_besides_value = 512 << 10;

// A revision is one log entry, and must fit into a frame between nodes (messages::node_frame_bytes_max) together with the
// entries and messages that may come before it.
constexpr std::size_t revision_bytes_max(std::size_t value_bytes_max) {
  return std::max<std::size_t>(2 * value_bytes_max + (2 << 20), 16 << 20);
}

// On the wire: never change or reuse a number.
enum class etcd_method : std::uint8_t {
  range = 0,
  put = 1,
  delete_range = 2,
  txn = 3,
  compact = 4,
  lease_grant = 5,
  lease_revoke = 6,
  lease_keep_alive = 7,
  lease_time_to_live = 8,
  lease_leases = 9,
  status = 10,
  // Not etcd's: for backups and undo (etcd_state.hpp).
  state = 11,
  replace = 12,
};

constexpr std::uint64_t enum_minimum(etcd_method) { return 0; }
constexpr std::uint64_t enum_maximum(etcd_method) { return static_cast<std::uint64_t>(etcd_method::replace); }

struct etcd_response;

// A put, delete_range, txn, compact, lease_grant, lease_revoke or replace. Error: invalid_argument, with etcd's text.
struct etcd_write_request {
  using response_type = etcd_response;
  static constexpr operation_row row{.name = "etcd_write", .is_write = true, .adds_data = true};

  etcd_method method = etcd_method::put;
  shared_bytes message{};

  KAHUNA_FIELDS(etcd_write_request, method, message)
};

// Any other method, or a txn that only reads.
struct etcd_read_request {
  using response_type = etcd_response;
  static constexpr operation_row row{.name = "etcd_read"};

  etcd_method method = etcd_method::range;
  shared_bytes message{};
  std::int64_t revision = 0;  // for a range's next page: `revision` of the first page's answer
  std::string after{};        // likewise: `next` of the last answer

  KAHUNA_FIELDS(etcd_read_request, method, message, revision, after)
};

// Returns the events of a range from a revision on; waits for the first one. A compacted revision is refused if the request
// does not wait, or if its events have been removed.
struct etcd_watch_request {
  using response_type = etcd_response;
  static constexpr operation_row row{.name = "etcd_watch"};

  std::string first{};
  std::string range_end{};    // as in etcd: empty for `first` alone, a NUL byte for all keys from there on
  std::int64_t from = 0;      // 0: from the next revision on; answered at once, with the current `revision`
  std::int64_t until = 0;     // not 0: answers once all up to this revision is sent, even if that is nothing
  std::uint32_t wait_ms = 0;  // for an event, at most changes_wait_ms_max; then the answer is empty
  std::uint64_t watch = 0;    // random; ends the wait of an earlier request of the same watch
  bool with_previous = false;
  bool without_puts = false;
  bool without_deletes = false;
  // The first change of revision `from` that is wanted, counted from 1. 0: an answer has only whole revisions, and lacks the
  // previous values of very large ones.
  std::uint32_t position = 0;

  friend bool operator==(const etcd_watch_request&, const etcd_watch_request&) = default;

  template <class Archive>
  void serialize(Archive& archive, unsigned class_version) {
    archive & first & range_end & from & until & wait_ms & watch & with_previous & without_puts & without_deletes;
    if (class_version >= 1) archive & position;
  }
};

struct etcd_response {
  shared_bytes message{};     // without etcd's header; of a watch: the events, as in WatchResponse
  std::int64_t revision = 0;  // of the key space; of a watch: everything up to here is sent
  term_id term{};             // of the leader that answered
  node_id member{};           // likewise
  // Not empty: `after` of the next page. Of a watch, it is a number if the events are only a part of the revision after
  // `revision`; that is the `position` of the rest.
  std::string next{};
  std::int64_t compacted = 0;  // of a watch, not 0: events up to here, which it asks for, are gone

  KAHUNA_FIELDS(etcd_response, message, revision, term, member, next, compacted)
};

}  // namespace kahuna::kv
