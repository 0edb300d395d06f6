// The messages of the original Kahuna's sequences, in the manner of messages.hpp.
#pragma once

#include <cstdint>
#include <optional>

#include "ports/original/messages.hpp"

namespace kahuna::ports::original {

struct sequence_request {
  text name{};

  KAHUNA_PROTOBUF((1, name))
};

struct create_sequence_request {
  text name{};
  std::int64_t initial = 0;
  std::optional<std::int64_t> increment{};  // protocol buffers leave out a 0
  std::optional<std::int64_t> max{};

  KAHUNA_PROTOBUF((1, name), (2, initial, "initialValue"), (3, increment), (4, max, "maxValue"))
};

struct next_value_request {
  text name{};
  text idempotency_key{};

  KAHUNA_PROTOBUF((1, name), (2, idempotency_key, "idempotencyKey"))
};

struct reserve_request {
  text name{};
  std::int64_t count = 0;
  text idempotency_key{};

  KAHUNA_PROTOBUF((1, name), (2, count), (3, idempotency_key, "idempotencyKey"))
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

  KAHUNA_PROTOBUF((1, name), (2, current, "currentValue"), (3, initial, "initialValue"), (4, increment), (5, max, "maxValue"),
                  (6, revision), (7, space, "durability"), (8, created, "createdAt"), (11, updated, "updatedAt"))
};

struct sequence_answer : basic_answer<sequence_outcome> {
  std::optional<sequence_entry> sequence{};
  std::int64_t revision = 0;
  std::int64_t elapsed_ms = 0;

  KAHUNA_PROTOBUF((1, served_from, "servedFrom"), (2, type), (3, sequence), (4, revision), (5, elapsed_ms, ""),
                  (json_only, reason))
};

struct sequence_allocation {
  text name{};
  std::int64_t first = 0;
  std::int64_t last = 0;
  std::int64_t count = 0;
  std::int64_t revision = 0;

  KAHUNA_PROTOBUF((1, name), (2, first, "start"), (3, last, "end"), (4, count), (5, revision))
};

struct allocation_answer : basic_answer<sequence_outcome> {
  std::optional<sequence_allocation> allocation{};
  std::int64_t elapsed_ms = 0;

  KAHUNA_PROTOBUF((1, served_from, "servedFrom"), (2, type), (3, allocation), (4, elapsed_ms, ""), (json_only, reason))
};

}  // namespace kahuna::ports::original
