// The messages of the original Kahuna's API, by gRPC and as JSON.
//
// Field numbers are those of its releases from client 1.2.8 on. Its clients read no other fields of the answers.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <type_traits>
#include <vector>

#include "core/base/protobuf.hpp"

namespace kahuna::web::original {

using protobuf::text;

enum class durability : std::int64_t { ephemeral = 0, persistent = 1 };

// The conditions of a set; a request has their sum.
enum set_flag : std::int64_t { if_present = 4, if_absent = 8, if_value = 16, if_revision = 32 };

enum class key_outcome : std::int64_t {
  set = 0,
  not_set = 1,
  extended = 2,
  got = 3,
  deleted = 4,
  locked = 5,
  unlocked = 6,
  committed = 8,
  rolled_back = 9,
  exists = 10,
  failed = 99,
  invalid = 100,
  must_retry = 101,
  aborted = 102,
  not_found = 103,
};

enum class lock_outcome : std::int64_t {
  locked = 0,
  busy = 1,
  extended = 2,
  unlocked = 3,
  got = 4,
  failed = 99,
  invalid = 100,
  must_retry = 101,
  not_found = 102,
  other_owner = 103,
};

enum class sequence_outcome : std::int64_t {
  done = 0,
  not_found = 1,
  exists = 2,
  invalid = 3,
  exhausted = 4,
  must_retry = 5,
  failed = 99,
};

// Enumerators are numbers in its JSON.
template <class Enum>
  requires std::is_enum_v<Enum>
constexpr std::span<const std::string_view> names_of(Enum) {
  return {};
}

// A time of its hybrid logical clock, which has the same two parts as a commit timestamp here.
struct stamp {
  std::int64_t node = 0;
  std::int64_t ms = 0;  // Unix time; 0: none
  std::int64_t counter = 0;

  friend auto operator<=>(const stamp&, const stamp&) = default;

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "n", node);
    visit(2, "l", ms);
    visit(3, "c", counter);
  }
};

// Chosen by the caller for a write in a transaction, and the same if it repeats the call. 0: none.
struct operation_id {
  std::uint64_t high = 0;
  std::uint64_t low = 0;
};

// What all answers have.
template <class Outcome>
struct basic_answer {
  Outcome type = Outcome::failed;
  std::optional<text> reason{};  // of a refusal
  text served_from{};
};

namespace detail {

template <class Visitor>
concept json_visitor = Visitor::is_json;

// In JSON an object, else three fields of the message.
template <class Visitor>
void visit_stamp(Visitor& visit, int first, std::string_view name, stamp& s) {
  if constexpr (json_visitor<Visitor>) {
    visit(first, name, s);
  } else {
    visit(first, "", s.node);
    visit(first + 1, "", s.ms);
    visit(first + 2, "", s.counter);
  }
}

template <class Visitor>
void visit_operation(Visitor& visit, int first, operation_id& id) {
  visit(first, "operationIdHigh", id.high);
  visit(first + 1, "operationIdLow", id.low);
}

template <class Visitor, class Field>
void visit_in_json(Visitor& visit, std::string_view name, Field& field) {
  if constexpr (json_visitor<Visitor>) visit(0, name, field);
}

}  // namespace detail

// --- keys ---------------------------------------------------------------------------------------------------------

struct set_request {
  stamp transaction{};
  text key{};
  std::optional<std::string> value{};
  std::optional<std::string> compared_value{};
  std::int64_t compared_revision = 0;
  std::int64_t flags = 0;  // of set_flag
  std::int64_t expires_ms = 0;
  durability space = durability::ephemeral;
  operation_id operation{};

  template <class Visitor>
  void fields(Visitor& visit) {
    detail::visit_stamp(visit, 1, "transactionId", transaction);
    visit(4, "key", key);
    visit(5, "value", value);
    visit(6, "compareValue", compared_value);
    visit(7, "compareRevision", compared_revision);
    visit(8, "flags", flags);
    visit(9, "expiresMs", expires_ms);
    visit(10, "durability", space);
    detail::visit_operation(visit, 13, operation);
  }
};

struct extend_request {
  stamp transaction{};
  text key{};
  std::int64_t expires_ms = 0;
  durability space = durability::ephemeral;
  operation_id operation{};

  template <class Visitor>
  void fields(Visitor& visit) {
    detail::visit_stamp(visit, 1, "transactionId", transaction);
    visit(4, "key", key);
    visit(5, "expiresMs", expires_ms);
    visit(6, "durability", space);
    detail::visit_operation(visit, 8, operation);
  }
};

struct delete_request {
  stamp transaction{};
  text key{};
  durability space = durability::ephemeral;
  operation_id operation{};

  template <class Visitor>
  void fields(Visitor& visit) {
    detail::visit_stamp(visit, 1, "transactionId", transaction);
    visit(4, "key", key);
    visit(5, "durability", space);
    detail::visit_operation(visit, 7, operation);
  }
};

inline constexpr std::int64_t newest_revision = -1;

struct get_request {
  stamp transaction{};
  text key{};
  std::optional<std::int64_t> revision{};  // protocol buffers leave out a 0
  durability space = durability::ephemeral;
  stamp as_of{};

  template <class Visitor>
  void fields(Visitor& visit) {
    detail::visit_stamp(visit, 1, "transactionId", transaction);
    visit(4, "key", key);
    visit(5, "revision", revision);
    visit(6, "durability", space);
    detail::visit_stamp(visit, 7, "readTimestamp", as_of);
  }
};

// The answer to set, extend and delete.
struct write_answer : basic_answer<key_outcome> {
  std::int64_t revision = 0;
  stamp modified{};
  std::int64_t elapsed_ms = 0;

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "servedFrom", served_from);
    visit(2, "type", type);
    visit(3, "revision", revision);
    detail::visit_stamp(visit, 4, "lastModified", modified);
    visit(7, "", elapsed_ms);
    detail::visit_in_json(visit, "reason", reason);
  }
};

// The `state` of existing keys.
inline constexpr std::int64_t state_set = 1;

struct exists_answer : basic_answer<key_outcome> {
  std::int64_t revision = 0;
  stamp expires{};
  stamp modified{};
  std::int64_t state = 0;
  std::int64_t elapsed_ms = 0;

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "servedFrom", served_from);
    visit(2, "type", type);
    visit(3, "revision", revision);
    detail::visit_stamp(visit, 4, "expires", expires);
    detail::visit_stamp(visit, 10, "lastModified", modified);
    visit(13, "", state);
    visit(14, "", elapsed_ms);
    detail::visit_in_json(visit, "reason", reason);
  }
};

struct get_answer : exists_answer {
  std::optional<std::string> value{};

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "servedFrom", served_from);
    visit(2, "type", type);
    visit(3, "value", value);
    visit(4, "revision", revision);
    detail::visit_stamp(visit, 5, "expires", expires);
    detail::visit_stamp(visit, 11, "lastModified", modified);
    visit(14, "", state);
    visit(15, "", elapsed_ms);
    detail::visit_in_json(visit, "reason", reason);
  }
};

// --- several keys in one call, each for itself --------------------------------------------------------------------

struct set_many_request {
  std::vector<set_request> items{};

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "items", items);
  }
};

struct delete_many_request {
  std::vector<delete_request> items{};
  operation_id operation{};

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "items", items);
    detail::visit_operation(visit, 3, operation);
  }
};

struct written_item : write_answer {
  text key{};
  durability space = durability::ephemeral;

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "servedFrom", served_from);
    visit(2, "type", type);
    visit(3, "key", key);
    visit(4, "revision", revision);
    detail::visit_stamp(visit, 5, "lastModified", modified);
    visit(8, "durability", space);
    detail::visit_in_json(visit, "reason", reason);
  }
};

// Each item has a type of its own, besides that of the call.
struct write_many_answer : basic_answer<key_outcome> {
  static constexpr bool has_type_in_json_only = true;
  static constexpr bool follows_writes = true;

  std::vector<written_item> items{};
  std::int64_t elapsed_ms = 0;

  template <class Visitor>
  void fields(Visitor& visit) {
    detail::visit_in_json(visit, "type", type);
    visit(1, "items", items);
    visit(7, "timeElapsedMs", elapsed_ms);
    detail::visit_in_json(visit, "reason", reason);
  }
};

struct asked_item {
  text key{};
  std::optional<std::int64_t> revision{};
  durability space = durability::ephemeral;

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "key", key);
    visit(2, "revision", revision);
    visit(3, "durability", space);
  }
};

struct get_many_request {
  stamp transaction{};
  std::vector<asked_item> items{};
  stamp as_of{};

  template <class Visitor>
  void fields(Visitor& visit) {
    detail::visit_stamp(visit, 1, "transactionId", transaction);
    visit(4, "items", items);
    detail::visit_stamp(visit, 5, "readTimestamp", as_of);
  }
};

struct got_item : get_answer {
  text key{};
  durability space = durability::ephemeral;

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "type", type);
    visit(2, "key", key);
    visit(3, "durability", space);
    visit(4, "value", value);
    visit(5, "revision", revision);
    detail::visit_stamp(visit, 6, "expires", expires);
    detail::visit_stamp(visit, 12, "lastModified", modified);
    visit(15, "", state);
    detail::visit_in_json(visit, "reason", reason);
  }
};

struct present_item : got_item {
  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "type", type);
    visit(2, "key", key);
    visit(3, "durability", space);
    visit(4, "revision", revision);
    detail::visit_stamp(visit, 5, "expires", expires);
    detail::visit_stamp(visit, 11, "lastModified", modified);
    visit(14, "", state);
    detail::visit_in_json(visit, "reason", reason);
  }
};

// `Item`: got_item or present_item.
template <class Item>
struct read_many_answer : basic_answer<key_outcome> {
  static constexpr bool has_type_in_json_only = true;

  std::vector<Item> items{};
  std::int64_t elapsed_ms = 0;

  std::size_t size() const {
    std::size_t bytes = 0;
    for (const auto& item : items) bytes += item.key.value.size() + (item.value ? item.value->size() : 0);
    return bytes;
  }

  template <class Visitor>
  void fields(Visitor& visit) {
    detail::visit_in_json(visit, "type", type);
    visit(1, "servedFrom", served_from);
    visit(2, "items", items);
    detail::visit_in_json(visit, "timeElapsedMs", elapsed_ms);
    detail::visit_in_json(visit, "reason", reason);
  }
};

// --- lists --------------------------------------------------------------------------------------------------------

struct bucket_request {
  stamp transaction{};
  text prefix{};  // the bucket
  durability space = durability::ephemeral;
  stamp as_of{};

  template <class Visitor>
  void fields(Visitor& visit) {
    detail::visit_stamp(visit, 1, "transactionId", transaction);
    visit(4, "prefixKey", prefix);
    visit(5, "durability", space);
    detail::visit_stamp(visit, 6, "readTimestamp", as_of);
  }
};

struct scan_request {
  text prefix{};
  durability space = durability::ephemeral;
  stamp as_of{};

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "prefixKey", prefix);
    visit(2, "durability", space);
    detail::visit_stamp(visit, 3, "readTimestamp", as_of);
  }
};

struct listed_item {
  text key{};
  std::optional<std::string> value{};
  std::int64_t revision = 0;
  stamp expires{};
  stamp modified{};
  std::int64_t state = state_set;

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "key", key);
    visit(2, "value", value);
    visit(3, "revision", revision);
    detail::visit_stamp(visit, 4, "expires", expires);
    detail::visit_stamp(visit, 10, "lastModified", modified);
    visit(13, "", state);
  }
};

struct bucket_answer : basic_answer<key_outcome> {
  std::vector<listed_item> items{};

  std::size_t size() const {
    std::size_t bytes = 0;
    for (const auto& item : items) bytes += item.key.value.size() + (item.value ? item.value->size() : 0);
    return bytes;
  }

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "servedFrom", served_from);
    visit(2, "type", type);
    visit(3, "items", items);
    detail::visit_in_json(visit, "reason", reason);
  }
};

struct scan_answer : bucket_answer {
  template <class Visitor>
  void fields(Visitor& visit) {
    detail::visit_in_json(visit, "servedFrom", served_from);
    visit(1, "type", type);
    visit(2, "items", items);
    detail::visit_in_json(visit, "reason", reason);
  }
};

// --- locks --------------------------------------------------------------------------------------------------------

struct lock_request {
  text resource{};
  std::optional<std::string> owner{};
  std::int64_t expires_ms = 0;
  durability space = durability::ephemeral;

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "resource", resource);
    visit(2, "owner", owner);
    visit(3, "expiresMs", expires_ms);
    visit(4, "durability", space);
  }
};

struct unlock_request {
  text resource{};
  std::optional<std::string> owner{};
  durability space = durability::ephemeral;

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "resource", resource);
    visit(2, "owner", owner);
    visit(3, "durability", space);
  }
};

struct lock_answer : basic_answer<lock_outcome> {
  std::int64_t token = 0;

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "servedFrom", served_from);
    visit(2, "type", type);
    visit(3, "fencingToken", token);
    detail::visit_in_json(visit, "reason", reason);
  }
};

struct holder_request {
  text resource{};
  durability space = durability::ephemeral;

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "resource", resource);
    visit(2, "durability", space);
  }
};

struct holder_answer : basic_answer<lock_outcome> {
  std::optional<std::string> owner{};
  stamp expires{};
  std::int64_t token = 0;

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "servedFrom", served_from);
    visit(2, "type", type);
    visit(3, "owner", owner);
    detail::visit_stamp(visit, 4, "expires", expires);
    visit(7, "fencingToken", token);
    detail::visit_in_json(visit, "reason", reason);
  }
};

// --- others -------------------------------------------------------------------------------------------------------

struct any_request {
  template <class Visitor>
  void fields(Visitor&) {}
};

// The answer to calls that have no result.
struct plain_answer : basic_answer<key_outcome> {
  template <class Visitor>
  void fields(Visitor& visit) {
    visit(2, "type", type);
    detail::visit_in_json(visit, "reason", reason);
  }
};

}  // namespace kahuna::web::original
