// What the logs of one node tell each other while partitions move between them (log_moves.hpp).
#pragma once

#include <cstdint>
#include <memory>
#include <variant>

#include "core/base/errc.hpp"
#include "core/base/ids.hpp"

namespace kahuna::replica {

struct moving_partition;

// The receiver carries the partition from now on.
struct partition_moved {
  std::shared_ptr<moving_partition> moving;
};

// To a log that does not carry the partition: it has reached this epoch.
struct epoch_reported {
  std::uint64_t epoch = 0;
};

// To the partition's own log: the log of `host` carries the partition in this epoch.
struct epoch_proven {
  std::uint64_t epoch = 0;
  partition_id host{};
};

// To the shared log: the partition is damaged, and cannot come.
struct damage_reported {
  error damage;
};

struct move_message {
  partition_id partition;  // that the message is about
  std::variant<partition_moved, epoch_reported, epoch_proven, damage_reported> body;
};

}  // namespace kahuna::replica
