// The operations on keys and their answers: one named struct for each meaning.
//
// The same structs travel inside a process (CAF messages) and between processes (frames). docs/reference/operations.md defines what each
// does in every state of a key; core/kv/mvcc/operations/ implements it. A request's `row` and `response_type` are all that other
// code needs (core/api/operation_row.hpp); a response's status() is its word for people.
//
// Archives meet these structs only through serialize(); messages/codec lists their class versions.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/api/operation_row.hpp"
#include "core/base/fields.hpp"
#include "core/base/ids.hpp"
#include "core/base/key_range.hpp"
#include "core/base/shared_bytes.hpp"

namespace kahuna::kv {

// The numbers are on the wire: never change or reuse one.
enum class durability : std::uint8_t {
  persistent = 0,
  ephemeral = 1,
  etcd = 2,  // the keys of etcd's clients (etcd_operation.hpp)
};

// The revision that absence reports.
inline constexpr std::int64_t no_revision = -1;

template <class Archive>
void serialize_lifetime(Archive& archive, std::chrono::milliseconds& expires) {
  std::int64_t lifetime_ms = expires.count();
  archive& lifetime_ms;
  if constexpr (!Archive::is_saving::value) expires = std::chrono::milliseconds(lifetime_ms);
}

struct set_response;
struct get_response;
struct exists_response;
struct delete_response;
struct extend_response;
struct add_response;
struct list_response;

// For a value that existed before: from a backup, or from the key's own history.
struct restored_version {
  std::int64_t revision_min = 0;    // the new revision is at least this
  std::uint64_t expires_at_ms = 0;  // Unix time; 0 = never

  KAHUNA_FIELDS(restored_version, revision_min, expires_at_ms)
};

struct set_request {
  using response_type = set_response;
  static constexpr operation_row row{.name = "set", .is_write = true, .adds_data = true};

  std::string key{};
  shared_bytes value{};
  durability space = durability::persistent;
  bool if_absent = false;                     // nx
  bool if_present = false;                    // xx
  std::optional<shared_bytes> if_value{};     // cmp: only if the value equals this
  std::optional<std::int64_t> if_revision{};  // cmprev: only if the revision is this; -1 = only if absent
  std::chrono::milliseconds expires{0};       // from when the leader takes the command; 0 = never
  std::optional<restored_version> restored{};  // with an expiry of its own; only for persistent keys

  std::int64_t lifetime_ms() const { return expires.count(); }

  friend bool operator==(const set_request&, const set_request&) = default;

  template <class Archive>
  void serialize(Archive& archive, unsigned class_version) {
    archive& key& value& space& if_absent& if_present& if_value& if_revision;
    serialize_lifetime(archive, expires);
    if (class_version >= 1) archive& restored;
  }
};

struct set_response {
  bool is_done() const { return is_set; }
  std::string_view status() const { return is_set ? "set" : "not set"; }

  bool is_set = false;
  std::int64_t revision = no_revision;  // set: the new one; not set: the key's current one, -1 where absent
  timestamp modified{};                 // set: the commit timestamp

  KAHUNA_FIELDS(set_response, is_set, revision, modified)
};

struct get_request {
  using response_type = get_response;
  static constexpr operation_row row{.name = "get"};

  std::string key{};
  durability space = durability::persistent;
  std::optional<std::int64_t> at_revision{};  // from the history, >= 0
  timestamp as_of{};                          // the version that was current then; 0 = now. Not with at_revision

  KAHUNA_FIELDS(get_request, key, space, at_revision, as_of)
};

struct get_response {
  bool is_found = false;
  std::int64_t revision = no_revision;
  shared_bytes value{};
  std::uint64_t expires_at_ms = 0;  // Unix time; 0 = never
  timestamp modified{};
  bool is_of_session = false;  // it is deleted with a session

  friend bool operator==(const get_response&, const get_response&) = default;

  template <class Archive>
  void serialize(Archive& archive, unsigned class_version) {
    archive& is_found& revision& value& expires_at_ms& modified;
    if (class_version >= 1) archive& is_of_session;
  }
};

struct exists_request {
  using response_type = exists_response;
  static constexpr operation_row row{.name = "exists"};

  std::string key{};
  durability space = durability::persistent;
  timestamp as_of{};  // 0 = now
  // An absent key reports the last revision that it had, until it is forgotten. Only for persistent keys, and outside
  // transactions.
  bool with_last_revision = false;
  // With `as_of`: the nodes keep the history of these keys for later reads, instead of that of `key` (client/history_pin.hpp).
  std::optional<key_range> held{};

  friend bool operator==(const exists_request&, const exists_request&) = default;

  template <class Archive>
  void serialize(Archive& archive, unsigned class_version) {
    archive & key & space & as_of;
    if (class_version >= 2) archive & with_last_revision & held;
  }
};

struct exists_response {
  std::string_view status() const { return is_found ? "exists" : "not found"; }

  bool is_found = false;
  std::int64_t revision = no_revision;
  std::uint64_t expires_at_ms = 0;
  timestamp modified{};

  KAHUNA_FIELDS(exists_response, is_found, revision, expires_at_ms, modified)
};

struct delete_request {
  using response_type = delete_response;
  static constexpr operation_row row{.name = "delete", .is_write = true};

  // Both conditions: as in set_request.

  std::string key{};
  durability space = durability::persistent;
  std::optional<shared_bytes> if_value{};
  std::optional<std::int64_t> if_revision{};

  friend bool operator==(const delete_request&, const delete_request&) = default;

  template <class Archive>
  void serialize(Archive& archive, unsigned class_version) {
    archive& key& space;
    if (class_version >= 1) archive& if_value& if_revision;
  }
};

struct delete_response {
  bool is_done() const { return is_deleted; }
  std::string_view status() const { return is_deleted ? "deleted" : revision == no_revision ? "not found" : "not deleted"; }

  bool is_deleted = false;
  std::int64_t revision = no_revision;  // at deletion; not deleted: -1 where the key is absent, else a condition does not hold
  timestamp modified{};

  KAHUNA_FIELDS(delete_response, is_deleted, revision, modified)
};

struct extend_request {
  using response_type = extend_response;
  static constexpr operation_row row{.name = "extend", .is_write = true, .adds_data = true};  // it writes the value anew

  std::string key{};
  durability space = durability::persistent;
  std::optional<shared_bytes> if_value{};  // as in set_request
  std::optional<std::int64_t> if_revision{};
  std::chrono::milliseconds expires{0};  // from when the leader takes the command; 0 removes the expiry

  std::int64_t lifetime_ms() const { return expires.count(); }

  friend bool operator==(const extend_request&, const extend_request&) = default;

  template <class Archive>
  void serialize(Archive& archive, unsigned class_version) {
    archive& key& space;
    serialize_lifetime(archive, expires);
    if (class_version >= 1) archive& if_value& if_revision;
  }
};

struct extend_response {
  bool is_done() const { return is_extended; }
  std::string_view status() const { return is_extended ? "extended" : revision == no_revision ? "not found" : "not extended"; }

  bool is_extended = false;
  std::int64_t revision = no_revision;  // not extended: as in delete_response
  timestamp modified{};

  KAHUNA_FIELDS(extend_response, is_extended, revision, modified)
};

// Adds to a key that holds a whole number in decimal digits; an absent key counts as 0. The expiry stays.
struct add_request {
  using response_type = add_response;
  static constexpr operation_row row{.name = "add", .is_write = true, .adds_data = true};

  std::string key{};
  durability space = durability::persistent;
  std::int64_t amount = 1;  // may be negative
  std::optional<std::int64_t> max{};  // only if the sum is not above this
  std::optional<std::int64_t> min{};  // only if the sum is not below this

  friend bool operator==(const add_request&, const add_request&) = default;

  template <class Archive>
  void serialize(Archive& archive, unsigned class_version) {
    archive & key & space & amount & max;
    if (class_version >= 1) archive & min;
  }
};

struct add_response {
  bool is_done() const { return is_added; }
  std::string_view status() const { return is_added ? "added" : "not added"; }

  bool is_added = false;  // false: the sum would be beyond `min`, `max` or 64 bits
  std::int64_t revision = no_revision;  // as in set_response
  timestamp modified{};
  std::int64_t number = 0;  // added: the sum; not added: the number as it is

  KAHUNA_FIELDS(add_response, is_added, revision, modified, number)
};

// A moment that the pages of one list share, so that they are one consistent read.
struct read_view {
  timestamp visible{};          // versions up to this stamp are visible; 0: not chosen yet, the partition chooses now
  std::uint64_t judged_ms = 0;  // the Unix time against which expiry is judged

  KAHUNA_FIELDS(read_view, visible, judged_ms)
};

// A page of the live keys of a bucket, in key order.
struct get_by_bucket_request {
  using response_type = list_response;
  static constexpr operation_row row{.name = "get_by_bucket"};

  std::string bucket{};  // without the one trailing '/' that users may write
  durability space = durability::persistent;
  std::string after{};      // only keys greater than this; empty = from the start
  std::uint32_t limit = 0;  // maximum number of keys; 0 = as many as a page holds
  read_view view{};
  timestamp as_of{};  // the keys that were live then; 0 = now. The same for all pages
  std::string before{};      // only keys less than this; empty = to the end
  bool is_reversed = false;  // the greatest key first
  bool omits_values = false;  // only their sizes are wanted

  friend bool operator==(const get_by_bucket_request&, const get_by_bucket_request&) = default;

  template <class Archive>
  void serialize(Archive& archive, unsigned class_version) {
    archive & bucket & space & after & limit & view & as_of;
    if (class_version >= 2) archive & before & is_reversed;
    if (class_version >= 3) archive & omits_values;
  }
};

// A page of one partition's live keys that start with a prefix, in key order. The client merges the partitions.
struct scan_by_prefix_request {
  using response_type = list_response;
  static constexpr operation_row row{.name = "scan_by_prefix"};

  std::string prefix{};
  durability space = durability::persistent;
  partition_id partition{};
  std::string after{};
  std::uint32_t limit = 0;
  read_view view{};
  std::uint32_t page_bytes = 0;  // not 0: asks for a smaller page than page_bytes_max
  std::string before{};          // these three as in get_by_bucket_request
  bool is_reversed = false;
  bool omits_values = false;

  friend bool operator==(const scan_by_prefix_request&, const scan_by_prefix_request&) = default;

  template <class Archive>
  void serialize(Archive& archive, unsigned class_version) {
    archive & prefix & space & partition & after & limit & view;
    if (class_version >= 1) archive & page_bytes;
    if (class_version >= 2) archive & before & is_reversed;
    if (class_version >= 3) archive & omits_values;
  }
};

struct listed_key {
  std::string key{};
  shared_bytes value{};
  std::int64_t revision = no_revision;
  std::uint64_t expires_at_ms = 0;
  timestamp modified{};
  bool is_of_session = false;  // it is deleted with a session
  std::uint32_t omitted_bytes = 0;  // the size of the value, if the list leaves that out

  std::size_t value_bytes() const { return value.size() + omitted_bytes; }

  friend bool operator==(const listed_key&, const listed_key&) = default;

  template <class Archive>
  void serialize(Archive& archive, unsigned class_version) {
    archive& key& value& revision& expires_at_ms& modified;
    if (class_version >= 1) archive& is_of_session;
    if (class_version >= 2) archive& omitted_bytes;
  }
};

// One page of at most page_bytes_max of keys and values, unless the first key alone is larger. The work for a page is bounded:
// where many keys are deleted or expired it may have few items or none without being the last.
struct list_response {
  std::vector<listed_key> items{};
  bool has_more = false;         // a live key follows; false also if the work ended before one was found
  std::string continue_after{};  // not empty: the list goes on; ask again with this as start_of() and the same view
  read_view view{};

  KAHUNA_FIELDS(list_response, items, has_more, continue_after, view)
};

inline constexpr std::size_t page_bytes_max = 1 << 20;

// The bound at which a list begins, and which moves from page to page.
template <class List>
auto& start_of(List& list) {
  return list.is_reversed ? list.before : list.after;
}

template <class List>
bool is_within_bounds(const List& list, std::string_view key) {
  return key > list.after && (list.before.empty() || key < list.before);
}

}  // namespace kahuna::kv
