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

namespace kahuna::ports::original {

using protobuf::json_only;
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

// A time of its hybrid logical clock, which has the same two parts as a commit timestamp here. It is an object in JSON,
// and takes three field numbers of the message that has it.
struct stamp {
  static constexpr bool is_flat = true;

  std::int64_t node = 0;
  std::int64_t ms = 0;  // Unix time; 0: none
  std::int64_t counter = 0;

  friend auto operator<=>(const stamp&, const stamp&) = default;

  KAHUNA_PROTOBUF((1, node, "n"), (2, ms, "l"), (3, counter, "c"))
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

  KAHUNA_PROTOBUF((1, transaction, "transactionId"), (4, key), (5, value), (6, compared_value, "compareValue"),
                  (7, compared_revision, "compareRevision"), (8, flags), (9, expires_ms, "expiresMs"),
                  (10, space, "durability"), (13, operation.high, "operationIdHigh"), (14, operation.low, "operationIdLow"))
};

struct extend_request {
  stamp transaction{};
  text key{};
  std::int64_t expires_ms = 0;
  durability space = durability::ephemeral;
  operation_id operation{};

  KAHUNA_PROTOBUF((1, transaction, "transactionId"), (4, key), (5, expires_ms, "expiresMs"), (6, space, "durability"),
                  (8, operation.high, "operationIdHigh"), (9, operation.low, "operationIdLow"))
};

struct delete_request {
  stamp transaction{};
  text key{};
  durability space = durability::ephemeral;
  operation_id operation{};

  KAHUNA_PROTOBUF((1, transaction, "transactionId"), (4, key), (5, space, "durability"), (7, operation.high, "operationIdHigh"),
                  (8, operation.low, "operationIdLow"))
};

inline constexpr std::int64_t newest_revision = -1;

struct get_request {
  stamp transaction{};
  text key{};
  std::optional<std::int64_t> revision{};  // protocol buffers leave out a 0
  durability space = durability::ephemeral;
  stamp as_of{};

  KAHUNA_PROTOBUF((1, transaction, "transactionId"), (4, key), (5, revision), (6, space, "durability"),
                  (7, as_of, "readTimestamp"))
};

// The answer to set, extend and delete.
struct write_answer : basic_answer<key_outcome> {
  std::int64_t revision = 0;
  stamp modified{};
  std::int64_t elapsed_ms = 0;

  KAHUNA_PROTOBUF((1, served_from, "servedFrom"), (2, type), (3, revision), (4, modified, "lastModified"), (7, elapsed_ms, ""),
                  (json_only, reason))
};

// The `state` of existing keys.
inline constexpr std::int64_t state_set = 1;

struct exists_answer : basic_answer<key_outcome> {
  std::int64_t revision = 0;
  stamp expires{};
  stamp modified{};
  std::int64_t state = 0;
  std::int64_t elapsed_ms = 0;

  KAHUNA_PROTOBUF((1, served_from, "servedFrom"), (2, type), (3, revision), (4, expires), (10, modified, "lastModified"),
                  (13, state, ""), (14, elapsed_ms, ""), (json_only, reason))
};

struct get_answer : exists_answer {
  std::optional<std::string> value{};

  KAHUNA_PROTOBUF((1, served_from, "servedFrom"), (2, type), (3, value), (4, revision), (5, expires),
                  (11, modified, "lastModified"), (14, state, ""), (15, elapsed_ms, ""), (json_only, reason))
};

// --- several keys in one call, each for itself --------------------------------------------------------------------

struct set_many_request {
  std::vector<set_request> items{};

  KAHUNA_PROTOBUF((1, items))
};

struct delete_many_request {
  std::vector<delete_request> items{};
  operation_id operation{};

  KAHUNA_PROTOBUF((1, items), (3, operation.high, "operationIdHigh"), (4, operation.low, "operationIdLow"))
};

struct written_item : write_answer {
  text key{};
  durability space = durability::ephemeral;

  KAHUNA_PROTOBUF((1, served_from, "servedFrom"), (2, type), (3, key), (4, revision), (5, modified, "lastModified"),
                  (8, space, "durability"), (json_only, reason))
};

// Each item has a type of its own, besides that of the call.
struct write_many_answer : basic_answer<key_outcome> {
  static constexpr bool has_type_in_json_only = true;
  static constexpr bool follows_writes = true;

  std::vector<written_item> items{};
  std::int64_t elapsed_ms = 0;

  KAHUNA_PROTOBUF((json_only, type), (1, items), (7, elapsed_ms, "timeElapsedMs"), (json_only, reason))
};

struct asked_item {
  text key{};
  std::optional<std::int64_t> revision{};
  durability space = durability::ephemeral;

  KAHUNA_PROTOBUF((1, key), (2, revision), (3, space, "durability"))
};

struct get_many_request {
  stamp transaction{};
  std::vector<asked_item> items{};
  stamp as_of{};

  KAHUNA_PROTOBUF((1, transaction, "transactionId"), (4, items), (5, as_of, "readTimestamp"))
};

struct got_item : get_answer {
  text key{};
  durability space = durability::ephemeral;

  KAHUNA_PROTOBUF((1, type), (2, key), (3, space, "durability"), (4, value), (5, revision), (6, expires),
                  (12, modified, "lastModified"), (15, state, ""), (json_only, reason))
};

struct present_item : got_item {
  KAHUNA_PROTOBUF((1, type), (2, key), (3, space, "durability"), (4, revision), (5, expires), (11, modified, "lastModified"),
                  (14, state, ""), (json_only, reason))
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

  KAHUNA_PROTOBUF((json_only, type), (1, served_from, "servedFrom"), (2, items), (json_only, elapsed_ms, "timeElapsedMs"),
                  (json_only, reason))
};

// --- lists --------------------------------------------------------------------------------------------------------

struct bucket_request {
  stamp transaction{};
  text prefix{};  // the bucket
  durability space = durability::ephemeral;
  stamp as_of{};

  KAHUNA_PROTOBUF((1, transaction, "transactionId"), (4, prefix, "prefixKey"), (5, space, "durability"),
                  (6, as_of, "readTimestamp"))
};

struct scan_request {
  text prefix{};
  durability space = durability::ephemeral;
  stamp as_of{};

  KAHUNA_PROTOBUF((1, prefix, "prefixKey"), (2, space, "durability"), (3, as_of, "readTimestamp"))
};

struct listed_item {
  text key{};
  std::optional<std::string> value{};
  std::int64_t revision = 0;
  stamp expires{};
  stamp modified{};
  std::int64_t state = state_set;

  KAHUNA_PROTOBUF((1, key), (2, value), (3, revision), (4, expires), (10, modified, "lastModified"), (13, state, ""))
};

struct bucket_answer : basic_answer<key_outcome> {
  std::vector<listed_item> items{};

  std::size_t size() const {
    std::size_t bytes = 0;
    for (const auto& item : items) bytes += item.key.value.size() + (item.value ? item.value->size() : 0);
    return bytes;
  }

  KAHUNA_PROTOBUF((1, served_from, "servedFrom"), (2, type), (3, items), (json_only, reason))
};

struct scan_answer : bucket_answer {
  KAHUNA_PROTOBUF((json_only, served_from, "servedFrom"), (1, type), (2, items), (json_only, reason))
};

// --- locks --------------------------------------------------------------------------------------------------------

struct lock_request {
  text resource{};
  std::optional<std::string> owner{};
  std::int64_t expires_ms = 0;
  durability space = durability::ephemeral;

  KAHUNA_PROTOBUF((1, resource), (2, owner), (3, expires_ms, "expiresMs"), (4, space, "durability"))
};

struct unlock_request {
  text resource{};
  std::optional<std::string> owner{};
  durability space = durability::ephemeral;

  KAHUNA_PROTOBUF((1, resource), (2, owner), (3, space, "durability"))
};

struct lock_answer : basic_answer<lock_outcome> {
  std::int64_t token = 0;

  KAHUNA_PROTOBUF((1, served_from, "servedFrom"), (2, type), (3, token, "fencingToken"), (json_only, reason))
};

struct holder_request {
  text resource{};
  durability space = durability::ephemeral;

  KAHUNA_PROTOBUF((1, resource), (2, space, "durability"))
};

struct holder_answer : basic_answer<lock_outcome> {
  std::optional<std::string> owner{};
  stamp expires{};
  std::int64_t token = 0;

  KAHUNA_PROTOBUF((1, served_from, "servedFrom"), (2, type), (3, owner), (4, expires), (7, token, "fencingToken"),
                  (json_only, reason))
};

// --- others -------------------------------------------------------------------------------------------------------

struct any_request {
  KAHUNA_PROTOBUF()
};

// The answer to calls that have no result.
struct plain_answer : basic_answer<key_outcome> {
  KAHUNA_PROTOBUF((2, type), (json_only, reason))
};

}  // namespace kahuna::ports::original
