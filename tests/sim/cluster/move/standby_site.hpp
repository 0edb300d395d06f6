// A second cluster, which becomes the standby of the first one, and the operators who move the service to it.
//
// Its nodes crash, stop and are cut off as often as those of the first cluster. One operator repeats `cluster move` until it
// succeeds, and then switches the programs' addresses. Another one may run `cluster move cancel` meanwhile, and either command
// may be killed at any step. The two clusters must never admit clients at the same time.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "tests/sim/cluster/move/blocking_command.hpp"
#include "tests/sim/cluster/move/move_commands.hpp"
#include "tests/sim/cluster/node.hpp"

namespace kahuna::testing {

class standby_site {
 public:
  explicit standby_site(switchboard& first);

  void heal();
  // Whether the service has moved, or the move was cancelled for good. No command runs then.
  bool is_over() const { return is_over_; }
  std::string describe() const;

 private:
  // An operator runs one command at a time.
  struct terminal {
    blocking_command* command = nullptr;
    std::optional<command_report> report{};  // of a command that has ended, until the operator reads it
    std::string last_summary{};

    bool is_busy() const { return command != nullptr && command->is_running(); }
  };

  void inject_faults();
  void look();
  void read_reports();
  void start_commands();
  void start(terminal& at, command_report (*body)(blocking_command&, move_setting&));
  void kill(terminal& at);
  void switch_addresses(exchange& to);
  void finish(exchange& serving);

  world& world_;
  switchboard& first_;
  switchboard board_;
  move_setting setting_;
  terminal mover_;
  terminal canceller_;
  std::int64_t next_command_at_ = 0;
  std::optional<std::int64_t> switches_at_;  // an early switch that is still to come
  bool is_giving_up_ = false;
  bool is_over_ = false;
  // The commands refer to all of the above, so they end first.
  std::vector<std::unique_ptr<blocking_command>> commands_;
};

}  // namespace kahuna::testing
