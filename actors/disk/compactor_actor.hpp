// Frees the disk space of erased data, also at rest, and keeps a spare file for starts on a full disk. Runs detached, because
// merging files takes long; writes continue meanwhile.
#pragma once

#include <memory>

#include "actors/disk/disk_monitor.hpp"
#include "actors/interfaces.hpp"
#include "core/base/event_log.hpp"
#include "persistence/disk_space.hpp"
#include "persistence/ordered_store.hpp"

namespace kahuna::actors {

struct compactor_settings {
  std::shared_ptr<persistence::ordered_store> data;
  std::shared_ptr<persistence::ordered_store> log;
  persistence::spare_file spare;
  disk_monitor* disk = nullptr;  // outlives the actor
  event_log* events = nullptr;   // outlives the actor
};

struct compactor_state {
  static inline const char* name = "merger";

  std::shared_ptr<compactor_settings> settings;
  bool is_spare_impossible = false;  // the file system does not support it
};

compactor_handle::behavior_type compactor_actor(compactor_handle::stateful_pointer<compactor_state> self,
                                                std::shared_ptr<compactor_settings> settings);

}  // namespace kahuna::actors
