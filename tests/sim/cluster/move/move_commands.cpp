#include "tests/sim/cluster/move/move_commands.hpp"

#include <algorithm>
#include <memory>
#include <utility>

#include "cli/transfer/move_steps.hpp"
#include "client/history_pin.hpp"
#include "client/internal/answers.hpp"
#include "client/shell/standby.hpp"
#include "persistence/backup/difference.hpp"
#include "tests/sim/cluster/clients/client_network.hpp"
#include "tests/sim/cluster/node.hpp"

namespace kahuna::testing {

namespace {

using cli::move_side;
using cli::required;

constexpr const char* standby_address = "s1:1";
constexpr std::int64_t command_timeout_us = 3'000'000;
constexpr std::int64_t change_attempt_us = 600'000;
constexpr std::int64_t follower_pause_us = 200'000;
constexpr std::uint64_t move_wait_ms = 10'000;
constexpr std::uint64_t first_formed_at_ms = 1'700'000'000'000;

// A command's client of one cluster. It ends with the command.
class command_client {
 public:
  command_client(blocking_command& self, switchboard& first, std::vector<std::string> endpoints)
      : self_(self), world_(first.w), library_(first.outside->open({.endpoints = std::move(endpoints), .is_pinned = true})) {}
  command_client(const command_client&) = delete;
  ~command_client() { library_.close(); }

  const kahuna::client::client_core& core() const { return library_.core(); }
  std::uint32_t partitions() const { return static_cast<std::uint32_t>(world_.options.partitions); }

  // The future is deferred: its get() lets virtual time pass.
  std::future<kv::operation_response> send(kv::operation op) {
    const auto got = std::make_shared<std::optional<kv::operation_response>>();
    library_.submit(std::move(op), command_timeout_us, [&w = world_, &self = self_, got](library_answer given) {
      *got = std::move(given.response);
      w.at(0, [&self] { self.wake(); });
    });
    return std::async(std::launch::deferred, [&self = self_, got] {
      self.wait_until([&] { return got->has_value(); });
      return std::move(**got);
    });
  }

  template <class Request>
  auto call(Request request) {
    return required(kahuna::client::answer_as<typename Request::response_type>(send(std::move(request)).get()));
  }

  shell::mode_channel modes() {
    shell::mode_channel channel;
    channel.partitions = partitions();
    channel.send = [this](const kv::mode_request& asked) { return send(asked); };
    channel.sleep = [this](duration length) {
      self_.sleep(length.count());
      return instant(duration(world_.now()));
    };
    return channel;
  }

 private:
  blocking_command& self_;
  world& world_;
  client_library& library_;
};

std::vector<std::string> addresses_of(const switchboard& cluster) {
  std::vector<std::string> addresses;
  const auto map = cluster.newest_map();
  for (const auto& member : map->members) addresses.push_back(member.address);
  return addresses;
}

class simulated_means final : public cli::move_means {
 public:
  simulated_means(blocking_command& self, move_setting& setting)
      : self_(self),
        setting_(setting),
        first_(self, setting.first, addresses_of(setting.first)),
        standby_(self, setting.first, {standby_address}) {}

  shell::mode_channel modes(move_side side) override { return at(side).modes(); }

  // The client's map may be outdated, as that of a real inspection may.
  kahuna::client::cluster_overview inspect(move_side side) override {
    at(side).call(kv::mode_request{});
    const auto& map = *at(side).core().map();
    kahuna::client::cluster_overview seen;
    seen.identity = routing::identity_of(map);
    seen.move = map.move;
    return seen;
  }

  timestamp read_clock(move_side side) override {
    timestamp latest;
    for (std::uint32_t p = 0; p < first_.partitions(); ++p)
      latest = std::max(latest, at(side).call(kv::read_clock_request{partition_id{p}}).now);
    return latest;
  }

  result<kahuna::client::cluster_overview> change_move(const routing::change_move& step) override {
    const auto& w = setting_.first.w;
    for (const auto deadline = w.now() + command_timeout_us; w.now() < deadline; self_.sleep(20'000)) {
      const auto given = attempt(step);
      if (given && !given->refusal) return kahuna::client::cluster_overview{};
      if (given && given->refusal->code == errc::invalid_argument) return *given->refusal;
    }
    return error{errc::timeout, "the leader of partition 0 has not answered"};
  }

  std::vector<kv::listed_lock> locks(std::uint32_t limit) override {
    std::vector<kv::listed_lock> all;
    for (std::uint32_t p = 0; p < first_.partitions(); ++p)
      for (auto& lock : first_.call(kv::locks_request{.partition = partition_id{p}, .limit = limit}).locks)
        all.push_back(std::move(lock));
    return all;
  }

  // The parts of a session are not joined.
  std::vector<kahuna::client::listed_session> sessions() override {
    std::vector<kahuna::client::listed_session> all;
    for (std::uint32_t p = 0; p < first_.partitions(); ++p)
      for (const auto& part : first_.call(kv::sessions_request{.partition = partition_id{p}}).sessions)
        all.push_back(
            {.id = part.session, .ttl = std::chrono::milliseconds(part.ttl_ms), .keys = part.keys, .locks = part.locks});
    return all;
  }

  backup::archived_file save_backup() override {
    simulated_backup made{read_clock(move_side::first)};
    const auto names = kahuna::client::name_in_each_partition({first_.partitions()}, "");
    for (std::uint32_t p = 0; p < first_.partitions(); ++p) {
      first_.call(kv::exists_request{.key = names[p], .as_of = made.as_of});
      auto page =
          first_.call(kv::scan_by_prefix_request{.partition = partition_id{p}, .view = {made.as_of, unix_ms(made.as_of)}});
      auto& keys = made.keys.emplace_back(std::move(page.items));
      while (!page.continue_after.empty()) {
        page = first_.call(kv::scan_by_prefix_request{
            .partition = partition_id{p}, .after = page.continue_after, .view = {made.as_of, unix_ms(made.as_of)}});
        keys.insert(keys.end(), page.items.begin(), page.items.end());
      }
    }
    if (made.as_of > setting_.folder.as_of) setting_.folder = std::move(made);
    backup::archived_file newest;
    newest.name = "the newest backup";
    newest.head.as_of = setting_.folder.as_of;
    newest.head.formed_at_ms = first_formed_at_ms;
    return newest;
  }

  // The folder is always there, and the clients of these runs have no ephemeral keys.
  void require_folder() override {}
  void copy_ephemeral_keys() override {}
  void say(const std::string& text) override { setting_.first.w.note(text); }

 private:
  command_client& at(move_side side) { return side == move_side::first ? first_ : standby_; }

  // Returns nullopt if no answer comes in time.
  std::optional<routing::command_answer> attempt(const routing::change_move& step) {
    const auto slot = first_.core().system_slot();
    if (!slot) return std::nullopt;
    auto& board = setting_.first;
    const auto to = static_cast<int>(first_.core().node_at(*slot).value) - 1;
    const auto got = std::make_shared<std::optional<routing::command_answer>>();
    const auto send_back = [&board, &self = self_, to, got](const routing::command_answer& given) {
      board.net.send(to, network::outside, network::copies::one, [&self, got, given] {
        *got = given;
        self.wake();
      });
    };
    board.net.send(network::outside, to, network::copies::one, [&board, to, life = board.life_of(to), step, send_back] {
      board.run_in(to, life, [&asked = *board.nodes[to], step, send_back] { asked.members().ask(step, send_back); });
    });
    board.w.at(change_attempt_us, [&self = self_] { self.wake(); });
    self_.wait_until([&, until = board.w.now() + change_attempt_us] { return got->has_value() || board.w.now() >= until; });
    return *got;
  }

  blocking_command& self_;
  move_setting& setting_;
  command_client first_;
  command_client standby_;
};

// Takes the steps that cli/transfer/follow_backups.cpp takes for a backup.
void restore_into(command_client& standby, const simulated_backup& saved) {
  const auto modes = standby.modes();
  required(shell::take_standby_step(modes, {kv::standby_step::take_over}));
  required(shell::set_mode(modes, {.standby = {kv::standby_step::take_over}}, 1));
  required(shell::take_standby_step(modes, {kv::standby_step::write, saved.as_of, first_formed_at_ms}));
  for (const auto& keys : saved.keys) {
    kv::restore_request request;
    for (const auto& key : keys) request.keys.push_back(backup::restored({.wanted = key}));
    if (!keys.empty()) standby.call(std::move(request));
  }
  required(shell::take_standby_step(modes, {kv::standby_step::finish}));
}

// Returns whether the cluster is still a standby.
bool follow_once(command_client& standby, move_setting& setting) {
  const auto modes = standby.modes();
  if (!setting.is_standby_set_up) required(shell::set_mode(modes, {.standby = {kv::standby_step::begin}}));
  setting.is_standby_set_up = true;
  const auto state = standby.call(kv::mode_request{}).standby;
  if (!state.is_standby) return false;
  // The folder may change meanwhile.
  if (const auto saved = setting.folder; saved.as_of > state.reached)
    restore_into(standby, saved);
  else if (state.is_promotion_wanted)
    required(shell::open_standby(modes));
  return true;
}

}  // namespace

command_report run_simulated_move(blocking_command& self, move_setting& setting) {
  simulated_means means(self, setting);
  const auto report = cli::run_move(means, {.to = standby_address, .wait_ms = move_wait_ms}, setting.first.w.dice.next());
  return {report.summary, report.is_complete};
}

command_report cancel_simulated_move(blocking_command& self, move_setting& setting) {
  simulated_means means(self, setting);
  const auto ask_standby = [&](const std::string&) { return shell::change_mode(means.modes(move_side::standby), {}); };
  const auto report = cli::cancel_move(means, ask_standby, false);
  return {report.summary, report.is_complete};
}

void follow_simulated_backups(blocking_command& self, move_setting& setting) {
  command_client standby(self, setting.first, {standby_address});
  for (bool is_standby = true; is_standby; self.sleep(follower_pause_us)) {
    try {
      is_standby = follow_once(standby, setting);
    } catch (const cli::move_failure& failure) {
      setting.first.w.note(failure.message);
    }
  }
}

}  // namespace kahuna::testing
