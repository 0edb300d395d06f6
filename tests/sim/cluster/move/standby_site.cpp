#include "tests/sim/cluster/move/standby_site.hpp"

#include <utility>

#include "core/base/refusals.hpp"
#include "core/base/test_hooks/sometimes.hpp"
#include "tests/sim/cluster/clients/client_network.hpp"

namespace kahuna::testing {

namespace {

constexpr std::int64_t operator_look_us = 20'000;
// No request of a killed command is under way after this time.
constexpr std::int64_t requests_drain_us = 5'000'000;

}  // namespace

standby_site::standby_site(switchboard& first) : world_(first.w), first_(first), board_(first.w, &first), setting_{first} {
  const auto& options = world_.options;
  first.coordination.claims.allow_for_standby(static_cast<std::uint64_t>(options.standby_clock_lag_ms) +
                                              2 * static_cast<std::uint64_t>(options.skew_ms_max));
  const auto formed = form_simulated_cluster(options, "s");
  for (int i = 0; i < options.nodes; ++i) board_.nodes.push_back(std::make_unique<node>(board_, i, formed, true));
  for (const auto& n : board_.nodes) {
    n->set_wall_offset(world_.draw(-options.skew_ms_max, options.skew_ms_max) - options.standby_clock_lag_ms);
    n->start();
  }
  first.outside->add_cluster(board_);
  commands_.push_back(
      std::make_unique<blocking_command>(world_, [this](blocking_command& self) { follow_simulated_backups(self, setting_); }));
  next_command_at_ = world_.now() + world_.draw(500'000, 3'000'000);
  if (options.switches_early) switches_at_ = next_command_at_ + world_.draw(0, 3'000'000);
  inject_faults();
  look();
}

void standby_site::inject_faults() {
  const auto& options = world_.options;
  const auto any = [this] { return static_cast<int>(world_.dice.below(board_.nodes.size())); };
  world_.every(options.crash_interval_ms, [this, any] { board_.nodes[any()]->crash(world_.draw(1'000, 800'000)); });
  world_.every(options.pause_interval_ms, [this, any] { board_.nodes[any()]->pause(world_.draw(50'000, 1'500'000)); });
  world_.every(options.cut_interval_ms, [this, any] {
    const auto alone = any();
    if (board_.net.is_whole()) board_.net.cut_off(alone, world_.options.nodes, world_.draw(100'000, 2'000'000));
  });
  world_.every(options.kill_interval_ms, [this] { kill(canceller_.is_busy() ? canceller_ : mover_); });
  world_.every(options.cancel_interval_ms, [this] {
    if (!is_over_ && !canceller_.is_busy()) start(canceller_, cancel_simulated_move);
  });
}

void standby_site::heal() {
  board_.heal();
  if (!world_.options.is_move_given_up || is_over_) return;
  is_giving_up_ = true;
  kill(mover_);
  kill(canceller_);
  mover_.report = canceller_.report = std::nullopt;
  next_command_at_ = world_.now() + requests_drain_us;
}

void standby_site::look() {
  world_.at(operator_look_us, [this] { look(); });
  for (const auto& n : board_.nodes)
    if (n->is_due_to_start()) n->start();
  if (!setting_.is_standby_set_up) return;
  if (first_.coordination.open_partitions() != 0 && board_.coordination.open_partitions() != 0)
    throw violation("move: both clusters admit clients; " + describe());
  if (is_over_) return;
  if (switches_at_ && world_.now() >= *switches_at_ && !is_giving_up_) {
    switches_at_.reset();
    switch_addresses(board_);
  }
  read_reports();
  if (!is_over_) start_commands();
}

void standby_site::read_reports() {
  if (const auto report = std::exchange(canceller_.report, std::nullopt); report && report->is_complete) {
    if (report->summary.starts_with("the move is cancelled")) KAHUNA_SOMETIMES("move.cancelled");
    if (is_giving_up_) return finish(first_);
  }
  const auto report = std::exchange(mover_.report, std::nullopt);
  if (!report) return;
  if (report->is_complete) {
    KAHUNA_SOMETIMES("move.finished");
    return finish(board_);
  }
  KAHUNA_SOMETIMES("move.repeated");
  // Wall clocks stay wrong after the faults. The operator corrects them only if the command asks for that.
  if (!world_.is_faulty && report->summary.find(clocks_differ().message) != std::string::npos)
    for (const auto& n : first_.nodes) n->set_wall_offset(0);
  next_command_at_ = world_.now() + world_.draw(0, 300'000);
}

void standby_site::start_commands() {
  if (world_.now() < next_command_at_ || mover_.is_busy()) return;
  if (!is_giving_up_ || first_.newest_map()->move.is_decided) return start(mover_, run_simulated_move);
  if (!canceller_.is_busy()) start(canceller_, cancel_simulated_move);
}

void standby_site::start(terminal& at, command_report (*body)(blocking_command&, move_setting&)) {
  commands_.push_back(std::make_unique<blocking_command>(world_, [this, &at, body](blocking_command& self) {
    at.report = body(self, setting_);
    at.last_summary = at.report->summary;
    world_.note(at.last_summary);
  }));
  at.command = commands_.back().get();
}

void standby_site::kill(terminal& at) {
  if (!at.is_busy()) return;
  KAHUNA_SOMETIMES("move.command_killed");
  at.command->kill();
}

// The addresses change one after another.
void standby_site::switch_addresses(exchange& to) {
  for (int number = 0; number < client_network::service_addresses; ++number)
    world_.at(world_.draw(0, 200'000), [this, number, &to] { first_.outside->switch_service(number, to); });
}

void standby_site::finish(exchange& serving) {
  is_over_ = true;
  for (const auto& command : commands_) command->kill();
  switch_addresses(serving);
}

std::string standby_site::describe() const {
  return "the move has last said '" + mover_.last_summary + "', and the cancellation '" + canceller_.last_summary + "'; " +
         std::to_string(first_.coordination.open_partitions()) + " partitions of the first cluster are open, and " +
         std::to_string(board_.coordination.open_partitions()) + " of the standby";
}

}  // namespace kahuna::testing
