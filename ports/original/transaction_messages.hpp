// The messages of the original Kahuna's scripts, transactions and ranges, in the manner of messages.hpp.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "ports/original/messages.hpp"

namespace kahuna::web::original {

// --- scripts ------------------------------------------------------------------------------------------------------

struct named_parameter {
  text name{};  // with its @
  std::optional<text> value{};

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "key", name);
    visit(2, "value", value);
  }
};

struct script_request {
  std::string script{};
  std::vector<named_parameter> parameters{};

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(2, "script", script);
    visit(3, "parameters", parameters);
  }
};

struct result_item {
  std::optional<text> key{};
  std::optional<std::string> value{};
  std::int64_t revision = 0;
  stamp expires{};
  stamp modified{};

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "key", key);
    visit(2, "value", value);
    visit(3, "revision", revision);
    detail::visit_stamp(visit, 4, "expires", expires);
    detail::visit_stamp(visit, 7, "lastModified", modified);
  }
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

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "servedFrom", served_from);
    visit(2, "type", type);
    visit(4, "values", values);
    visit(5, "", elapsed_ms);
    visit(3, "reason", reason);
  }
};

// --- transactions -------------------------------------------------------------------------------------------------

enum class locking : std::int64_t { pessimistic = 0, optimistic = 1 };

struct start_request {
  locking mode = locking::pessimistic;
  std::int64_t timeout_ms = 0;
  stamp as_of{};

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(2, "lockingType", mode);
    visit(3, "timeout", timeout_ms);
    detail::visit_stamp(visit, 8, "readTimestamp", as_of);
  }
};

struct start_answer : basic_answer<key_outcome> {
  stamp transaction{};

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "servedFrom", served_from);
    visit(2, "type", type);
    detail::visit_stamp(visit, 3, "transactionId", transaction);
    detail::visit_in_json(visit, "reason", reason);
  }
};

// A commit or a rollback.
struct end_request {
  stamp transaction{};

  template <class Visitor>
  void fields(Visitor& visit) {
    detail::visit_stamp(visit, 2, "transactionId", transaction);
  }
};

struct key_lock_request {
  stamp transaction{};
  text key{};
  durability space = durability::ephemeral;

  template <class Visitor>
  void fields(Visitor& visit) {
    detail::visit_stamp(visit, 1, "transactionId", transaction);
    visit(4, "key", key);
    visit(6, "durability", space);
  }
};

// All that is read of the requests that lock a bucket or a range, and of those that release a lock.
struct within_transaction {
  stamp transaction{};

  template <class Visitor>
  void fields(Visitor& visit) {
    detail::visit_stamp(visit, 1, "transactionId", transaction);
  }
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

  template <class Visitor>
  void fields(Visitor& visit) {
    detail::visit_stamp(visit, 1, "transactionId", transaction);
    visit(4, "prefix", prefix);
    visit(5, "startKey", start);
    visit(6, "startInclusive", is_start_included);
    visit(7, "endKey", end);
    visit(8, "endInclusive", is_end_included);
    visit(9, "limit", limit);
    detail::visit_stamp(visit, 10, "readTimestamp", as_of);
    visit(13, "durability", space);
    detail::visit_in_json(visit, "cursor", cursor);
  }
};

struct range_answer : bucket_answer {
  std::optional<text> cursor{};
  bool has_more = false;

  template <class Visitor>
  void fields(Visitor& visit) {
    bucket_answer::fields(visit);
    visit(4, "nextCursor", cursor);
    visit(5, "hasMore", has_more);
  }
};

// A message of GetByRangeStream.
struct range_page : range_answer {
  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "", type);
    visit(2, "", items);
    visit(3, "", cursor);
    visit(4, "", has_more);
  }
};

}  // namespace kahuna::web::original
