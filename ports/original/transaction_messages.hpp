// The messages of the original Kahuna's scripts, transactions and ranges, in the manner of messages.hpp.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "ports/original/messages.hpp"

namespace kahuna::ports::original {

// --- scripts ------------------------------------------------------------------------------------------------------

struct named_parameter {
  text name{};  // with its @
  std::optional<text> value{};

  KAHUNA_PROTOBUF((1, name, "key"), (2, value))
};

struct script_request {
  std::string script{};
  std::vector<named_parameter> parameters{};

  KAHUNA_PROTOBUF((2, script), (3, parameters))
};

struct result_item {
  std::optional<text> key{};
  std::optional<std::string> value{};
  std::int64_t revision = 0;
  stamp expires{};
  stamp modified{};

  KAHUNA_PROTOBUF((1, key), (2, value), (3, revision), (4, expires), (7, modified, "lastModified"))
};

struct script_answer : basic_answer<key_outcome> {
  static constexpr bool follows_writes = true;

  std::vector<result_item> values{};
  std::int64_t elapsed_ms = 0;

  std::size_t size() const {
    std::size_t bytes = 0;
    for (const auto& item : values) bytes += sizeof item + (item.value ? item.value->size() : 0);
    return bytes;
  }

  KAHUNA_PROTOBUF((1, served_from, "servedFrom"), (2, type), (4, values), (5, elapsed_ms, ""), (3, reason))
};

// --- transactions -------------------------------------------------------------------------------------------------

enum class locking : std::int64_t { pessimistic = 0, optimistic = 1 };

struct start_request {
  locking mode = locking::pessimistic;
  std::int64_t timeout_ms = 0;
  stamp as_of{};

  KAHUNA_PROTOBUF((2, mode, "lockingType"), (3, timeout_ms, "timeout"), (8, as_of, "readTimestamp"))
};

struct start_answer : basic_answer<key_outcome> {
  stamp transaction{};

  KAHUNA_PROTOBUF((1, served_from, "servedFrom"), (2, type), (3, transaction, "transactionId"), (json_only, reason))
};

// A commit or a rollback.
struct end_request {
  stamp transaction{};

  KAHUNA_PROTOBUF((2, transaction, "transactionId"))
};

struct key_lock_request {
  stamp transaction{};
  text key{};
  durability space = durability::ephemeral;

  KAHUNA_PROTOBUF((1, transaction, "transactionId"), (4, key), (6, space, "durability"))
};

// All that is read of the requests that lock a bucket or a range, and of those that release a lock.
struct within_transaction {
  stamp transaction{};

  KAHUNA_PROTOBUF((1, transaction, "transactionId"))
};

// --- ranges -------------------------------------------------------------------------------------------------------

struct range_request {
  stamp transaction{};
  text prefix{};
  std::optional<text> start{};
  bool is_start_included = false;
  std::optional<text> end{};
  bool is_end_included = false;
  std::int64_t limit = 0;  // of a stream: of each page
  stamp as_of{};
  durability space = durability::ephemeral;
  std::optional<text> cursor{};

  KAHUNA_PROTOBUF((1, transaction, "transactionId"), (4, prefix), (5, start, "startKey"),
                  (6, is_start_included, "startInclusive"), (7, end, "endKey"), (8, is_end_included, "endInclusive"),
                  (9, limit), (10, as_of, "readTimestamp"), (13, space, "durability"), (json_only, cursor))
};

struct range_answer : bucket_answer {
  std::optional<text> cursor{};
  bool has_more = false;

  KAHUNA_PROTOBUF((1, served_from, "servedFrom"), (2, type), (3, items), (json_only, reason), (4, cursor, "nextCursor"),
                  (5, has_more, "hasMore"))
};

// A message of GetByRangeStream.
struct range_page : range_answer {
  KAHUNA_PROTOBUF((1, type, ""), (2, items, ""), (3, cursor, ""), (4, has_more, ""))
};

}  // namespace kahuna::ports::original
