// The messages of the original Kahuna's sequences, in the manner of messages.hpp.
#pragma once

#include <cstdint>
#include <optional>

#include "ports/original/messages.hpp"

namespace kahuna::web::original {

struct sequence_request {
  text name{};

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "name", name);
  }
};

struct create_sequence_request {
  text name{};
  std::int64_t initial = 0;
  std::optional<std::int64_t> increment{};  // protocol buffers leave out a 0
  std::optional<std::int64_t> max{};

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "name", name);
    visit(2, "initialValue", initial);
    visit(3, "increment", increment);
    visit(4, "maxValue", max);
  }
};

struct next_value_request {
  text name{};
  text idempotency_key{};

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "name", name);
    visit(2, "idempotencyKey", idempotency_key);
  }
};

struct reserve_request {
  text name{};
  std::int64_t count = 0;
  text idempotency_key{};

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "name", name);
    visit(2, "count", count);
    visit(3, "idempotencyKey", idempotency_key);
  }
};

struct sequence_entry {
  text name{};
  std::int64_t current = 0;
  std::int64_t initial = 0;
  std::int64_t increment = 0;
  std::optional<std::int64_t> max{};
  std::int64_t revision = 0;
  durability space = durability::persistent;
  stamp created{};
  stamp updated{};

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "name", name);
    visit(2, "currentValue", current);
    visit(3, "initialValue", initial);
    visit(4, "increment", increment);
    visit(5, "maxValue", max);
    visit(6, "revision", revision);
    visit(7, "durability", space);
    detail::visit_stamp(visit, 8, "createdAt", created);
    detail::visit_stamp(visit, 11, "updatedAt", updated);
  }
};

struct sequence_answer : basic_answer<sequence_outcome> {
  std::optional<sequence_entry> sequence{};
  std::int64_t revision = 0;
  std::int64_t elapsed_ms = 0;

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "servedFrom", served_from);
    visit(2, "type", type);
    visit(3, "sequence", sequence);
    visit(4, "revision", revision);
    visit(5, "", elapsed_ms);
    detail::visit_in_json(visit, "reason", reason);
  }
};

struct sequence_allocation {
  text name{};
  std::int64_t first = 0;
  std::int64_t last = 0;
  std::int64_t count = 0;
  std::int64_t revision = 0;

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "name", name);
    visit(2, "start", first);
    visit(3, "end", last);
    visit(4, "count", count);
    visit(5, "revision", revision);
  }
};

struct allocation_answer : basic_answer<sequence_outcome> {
  std::optional<sequence_allocation> allocation{};
  std::int64_t elapsed_ms = 0;

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "servedFrom", served_from);
    visit(2, "type", type);
    visit(3, "allocation", allocation);
    visit(4, "", elapsed_ms);
    detail::visit_in_json(visit, "reason", reason);
  }
};

}  // namespace kahuna::web::original
