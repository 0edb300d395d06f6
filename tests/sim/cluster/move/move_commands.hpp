// The operators' commands of a planned move, over simulated clusters.
//
// The move, its cancellation and the promotion are the product's code (cli/transfer/move_steps.cpp, client/shell/standby.cpp).
// Saving and following backups is simplified: each backup has all keys, and the folder keeps only the newest one.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/api/operation.hpp"
#include "tests/sim/cluster/move/blocking_command.hpp"

namespace kahuna::testing {

class switchboard;

struct simulated_backup {
  timestamp as_of{};
  std::vector<std::vector<kv::listed_key>> keys{};  // by partition
};

// What all commands of one run share.
struct move_setting {
  switchboard& first;
  simulated_backup folder{};
  bool is_standby_set_up = false;  // until then the second cluster admits every client
};

struct command_report {
  std::string summary;
  bool is_complete = false;
};

command_report run_simulated_move(blocking_command& self, move_setting& setting);
command_report cancel_simulated_move(blocking_command& self, move_setting& setting);
// Makes the second cluster a standby, and keeps it current until it is promoted.
void follow_simulated_backups(blocking_command& self, move_setting& setting);

}  // namespace kahuna::testing
