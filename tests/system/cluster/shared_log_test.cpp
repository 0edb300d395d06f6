// Partitions join one log and get their own logs back while clients read, write, watch and hold a lock, and any node is killed.
// KAHUNA_SEED repeats a run's choices.
#define CAF_SUITE system_shared_log
#include <algorithm>
#include <atomic>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "caf/test/unit_test.hpp"
#include "core/base/format_level.hpp"
#include "core/base/prng.hpp"
#include "persistence/backup/backup_file.hpp"
#include "tests/checkers/bank_checker.hpp"
#include "tests/support/chosen_seed.hpp"
#include "tests/support/cluster/cluster_fixture.hpp"
#include "tests/support/loads/load_pace.hpp"
#include "tests/support/loads/register_load.hpp"
#include "tests/support/timing.hpp"

using namespace kahuna;
using namespace kahuna::testing;

namespace {

using document = nlohmann::json;

constexpr milliseconds timeout(60'000);
const milliseconds request_timeout = time_limit(milliseconds(10'000));

// Moves money between accounts in all partitions, and follows them by a watch, which must see every commit whole.
class bank {
 public:
  explicit bank(const std::vector<std::string>& endpoints)
      : teller_(connect_or_fail(endpoints, request_timeout)),
        observer_(connect_or_fail(endpoints, request_timeout)),
        opened_(open_accounts(teller_)),
        watch_(observer_.watch({.prefix = prefix, .with_state = true, .order = client::watch_order::all})),
        mover_([this] { move(); }),
        follower_([this] { follow(); }) {}
  ~bank() { stop(); }
  bank(const bank&) = delete;
  bank& operator=(const bank&) = delete;

  bool wait_for_transfers(std::uint64_t count) const {
    const load_pace::full_speed hurried;
    const auto goal = transfers_ + count;
    return eventually(timeout, [&] { return transfers_ >= goal; });
  }

  // Ends the transfers, and returns once the watch has told of all.
  void stop() {
    is_over_ = true;
    if (mover_.joinable()) mover_.join();
    is_settled_ = true;
    if (follower_.joinable()) follower_.join();
  }

  // After stop(). Returns all errors, or "".
  std::string check() {
    const auto list = teller_.scan_by_prefix(prefix, {.is_as_of_now = true});
    if (!list) return "the accounts can't be read: " + list.error().message;
    balances closed;
    for (const auto& item : list->items) closed[item.key] = std::stoll(item.value.str());
    std::string found = mover_error_ + follower_error_ + find_wrong_total(opened_, closed).value_or("");
    if (closed != seen_) found += "the watch has told of other balances";
    return found;
  }

 private:
  static constexpr const char* prefix = "balance-";
  static constexpr std::uint64_t accounts = 20;

  static std::string account(std::uint64_t number) { return prefix + std::to_string(number); }

  static balances open_accounts(client::client& teller) {
    balances opened;
    for (std::uint64_t i = 0; i < accounts; ++i) {
      opened[account(i)] = 100;
      CAF_REQUIRE(teller.set(set_of(account(i), "100")).has_value());
    }
    return opened;
  }

  static std::optional<error> transfer(client::transaction& open, const std::string& from, const std::string& to) {
    const auto giver = open.get(get_of(from));
    if (!giver) return giver.error();
    const auto taker = open.get(get_of(to));
    if (!taker) return taker.error();
    const auto balance = std::stoll(giver->value.str());
    const auto amount = std::min(balance, 7LL);
    if (const auto set = open.set(set_of(from, std::to_string(balance - amount))); !set) return set.error();
    const auto set = open.set(set_of(to, std::to_string(std::stoll(taker->value.str()) + amount)));
    return set ? std::nullopt : std::optional(set.error());
  }

  void move() {
    prng dice(1);
    for (load_pace pace(25, milliseconds(20)); !is_over_; pace.rest()) {
      const auto from = dice.below(accounts);
      const auto to = (from + 1 + dice.below(accounts - 1)) % accounts;
      const auto done =
          teller_.run_transaction([&](client::transaction& open) { return transfer(open, account(from), account(to)); });
      if (done) ++transfers_;
      // Others were not applied, and a program would try them again.
      if (!done && is_outcome_unknown(done.error().code)) mover_error_ += "a transfer: " + done.error().message + "; ";
      pause_briefly(milliseconds(2));
    }
  }

  void follow() {
    for (bool is_last = false; !is_last;) {
      is_last = is_settled_;
      const auto batch = is_last ? watch_.sync() : watch_.next(milliseconds(100));
      if (!batch) {
        follower_error_ += "the watch: " + batch.error().message + "; ";
        return;
      }
      if (batch->is_reset) seen_.clear();
      for (const auto& change : batch->changes) seen_[change.key] = std::stoll(change.value.str());
      if (batch->position.stamps.empty()) continue;
      if (const auto wrong = find_wrong_total(opened_, seen_)) {
        follower_error_ += "by the watch: " + *wrong + "; ";
        return;
      }
    }
  }

  client::client teller_;
  client::client observer_;
  balances opened_;
  balances seen_;
  client::watch watch_;
  std::atomic<std::uint64_t> transfers_ = 0;
  std::atomic<bool> is_over_ = false;     // for the transfers
  std::atomic<bool> is_settled_ = false;  // they have ended
  std::string mover_error_;
  std::string follower_error_;
  std::thread mover_;
  std::thread follower_;
};

struct growing_cluster : cluster {
  explicit growing_cluster(int nodes) : cluster({.nodes = nodes, .node_arguments = {"--partitions", "8", "--logs", "shared"}}) {
    start_all_and_wait();
  }

  // Begins as a lone node with data of a former release.
  growing_cluster() : cluster({.nodes = 1}) {
    std::filesystem::create_directories(data_directory(1));
    const auto unpacked = run({"/bin/tar", "-xzf", KAHUNA_SOURCE_DIR "/tests/golden/level-4/data.tar.gz",
                               "--strip-components=1", "-C", data_directory(1).string()});
    CAF_REQUIRE_EQUAL(unpacked.status, 0);
    give_options(1, own_logs);
    start_all_and_wait();
    CAF_REQUIRE(eventually(
        timeout, [&] { return order("status").value("format_level", format_level{0}) == format_level_max; },
        milliseconds(100)));
  }

  // The data was made on another port.
  void give_options(int node, std::vector<std::string> options) {
    if (node == 1) options.insert(options.end(), {"--advertise", endpoint(1)});
    set_arguments(node, std::move(options));
  }

  // Returns what the first node answers to an operator's command.
  document order(const std::string& command) const {
    const auto said = run_cli(1, {"--timeout", "60000", "--format", "json", "-e", command});
    auto answer = document::parse(said.output, nullptr, false);
    if (!answer.is_object()) CAF_FAIL(command << ": " << said.output << said.error);
    return answer;
  }
  std::string outcome(const std::string& command) const {
    const auto answer = order(command);
    const auto status = answer.value("status", "");
    return status == "error" ? answer.value("message", "") : status;
  }

  void add_nodes(int count, const std::vector<std::string>& options) {
    std::vector<int> added;
    const auto command = [&](int node) { return "cluster add " + node_name(node) + "=" + endpoint(node); };
    for (int i = 0; i < count; ++i) {
      added.push_back(add_node());
      give_options(added.back(), options);
      CAF_REQUIRE_EQUAL(outcome(command(added.back())), "waiting");
    }
    for (const int node : added) start(node);
    if (size() > 3) crash_one();  // a smaller cluster needs each node
    for (const int node : added) {
      std::string status;
      static_cast<void>(eventually(timeout, [&] { return (status = outcome(command(node))) != "waiting"; }, milliseconds(50)));
      CAF_REQUIRE_EQUAL(status, "added");
    }
  }

  // Kills any node at a random moment, and starts it again, unless it was removed.
  void crash_one() {
    std::vector<int> running;
    for (int node = 1; node <= size(); ++node)
      if (is_running(node)) running.push_back(node);
    const auto victim = running[dice_.below(running.size())];
    const auto wait_before = dice_.below(1500), wait_after = dice_.below(1000);
    {
      // Partitions change their logs meanwhile, and should meet many requests.
      const load_pace::full_speed hurried;
      pause_briefly(milliseconds(wait_before));
    }
    CAF_MESSAGE("kill -9 of " << node_name(victim) << " after " << wait_before << " ms, for " << wait_after << " ms");
    kill_unless_ended(victim);
    pause_briefly(milliseconds(wait_after));
    start(victim);
    CAF_REQUIRE(eventually(timeout, [&] { return !is_running(victim) || is_ready(victim); }, milliseconds(20)));
  }

  void remove(int node) {
    const auto command = "cluster remove " + node_name(node);
    // It goes on while a node is killed.
    static_cast<void>(run_cli(1, {"--timeout", "100ms", "-e", command}));
    crash_one();
    // It is refused until a killed node is reached again.
    std::string last;
    if (!eventually(timeout, [&] { return (last = outcome(command)) == "removed"; }, milliseconds(50)))
      CAF_FAIL(command << ": " << last);
    CAF_REQUIRE(eventually(timeout, [&] { return !is_running(node); }));
  }

  // One after the other.
  void restart_with_logs(const std::string& logs) {
    const load_pace::full_speed hurried;
    for (int node = 1; node <= 3; ++node) {
      give_options(node, {"--logs", logs});
      CAF_REQUIRE(stop(node).has_value());
      start(node);
      CAF_REQUIRE(wait_ready(timeout));
      CAF_REQUIRE(is_running(node));
    }
  }

  // Waits until all partitions have leaders, and `status` has these counts under `logs`; null: each has its own log.
  void wait_for_logs(const document& expected) const {
    document told;
    const auto is_so = [&] {
      const auto status = order("status");
      told = status.contains("logs") ? status["logs"] : document();
      return told == expected && status.value("partitions_without_leader", 1) == 0;
    };
    const auto began = steady_clock::now();
    if (!eventually(timeout, is_so, milliseconds(100))) CAF_FAIL("logs: " << told.dump() << " instead of " << expected.dump());
    CAF_MESSAGE("logs: " << told.dump() << " after " << elapsed_ms(began, steady_clock::now()) << " ms");
  }

  // Returns all keys that a stopped node has.
  std::vector<backup::key_record> copy_of(int node) const {
    const auto file = (directory() / (node_name(node) + ".rescue")).string();
    const auto saved =
        run({"/bin/sh", "-c", node_program() + " --data-dir " + data_directory(node).string() + " --rescue > " + file});
    if (saved.status != 0) CAF_FAIL(saved.error);
    std::ifstream in(file, std::ios::binary);
    backup::file_reader reader([&]() -> result<std::string> { return std::string(std::istreambuf_iterator<char>(in), {}); });
    CAF_REQUIRE(reader.read_head().has_value());
    std::vector<backup::key_record> keys;
    for (;;) {
      const auto line = reader.next();
      if (!line) CAF_FAIL(line.error().message);
      if (!*line) return keys;
      if (const auto* key = std::get_if<backup::key_record>(&**line)) keys.push_back(*key);
    }
  }

 private:
  prng dice_{chosen_seed()};
};

}  // namespace

CAF_TEST(clients get no errors while partitions join and leave a shared log) {
  growing_cluster nodes;
  nodes.add_nodes(2, own_logs);
  const auto founders = nodes.endpoints();
  register_load load(founders, {.clients = 2, .timeout = request_timeout});
  bank accounts(founders);
  // Its session has to outlast an election on a busy machine.
  auto connected = client::client::connect({.endpoints = founders,
                                            .timeout = request_timeout,
                                            .connect_timeout = timeout,
                                            .session = {.ttl = time_limit(milliseconds(kv::session_ttl_ms_default))}});
  CAF_REQUIRE(connected.has_value());
  auto& holder = *connected;
  auto held = holder.lock("writer", {.note = "test"});
  CAF_REQUIRE(held.has_value());
  const auto token = held->token();
  load.start();
  const auto serves = [&] {
    CAF_REQUIRE(load.wait_for_answers(100, timeout));
    CAF_REQUIRE(accounts.wait_for_transfers(20));
    CAF_CHECK(!held->is_lost());
  };
  serves();

  const document own_logs, all_share{{"shared", 3}};
  nodes.restart_with_logs("shared");
  nodes.crash_one();
  nodes.wait_for_logs(all_share);
  serves();
  nodes.add_nodes(3, {"--logs", "shared"});
  nodes.wait_for_logs(own_logs);
  serves();
  for (const int node : {6, 5, 4}) nodes.remove(node);
  nodes.wait_for_logs(all_share);
  serves();
  nodes.restart_with_logs("own");
  nodes.crash_one();
  nodes.wait_for_logs(own_logs);
  serves();

  CAF_CHECK(held->is_sure());
  const auto holders = holder.holders("writer");
  CAF_REQUIRE(holders.has_value());
  CAF_REQUIRE_EQUAL(holders->holders.size(), 1u);
  CAF_CHECK(holders->holders[0].token == token);
  const auto unlocked = held->unlock();
  CAF_CHECK(unlocked && unlocked->is_unlocked);
  accounts.stop();
  CAF_CHECK_EQUAL(accounts.check(), "");
  CAF_CHECK_EQUAL(load.end_undisturbed(founders), "");
  const auto kept = holder.get(get_of("later"));
  CAF_REQUIRE(kept.has_value());
  CAF_CHECK_EQUAL(kept->value.str(), "after a restart");

  for (int node = 1; node <= 3; ++node) CAF_REQUIRE_EQUAL(nodes.wait_until_caught_up(node, timeout).value_or(""), "");
  nodes.kill_all();
  const auto copy = nodes.copy_of(1);
  CAF_CHECK_GREATER(copy.size(), 20u);
  for (const int node : {2, 3}) CAF_CHECK(nodes.copy_of(node) == copy);
}

CAF_TEST(partitions share the logs of their leaders while a larger cluster changes) {
  growing_cluster nodes(4);
  const std::vector staying{nodes.endpoint(1), nodes.endpoint(2), nodes.endpoint(3)};
  register_load load(staying, {.clients = 2, .timeout = request_timeout});
  bank accounts(staying);
  load.start();
  const auto serves_with_guests = [&](int guests) {
    nodes.wait_for_logs({{"shared", guests}});
    nodes.crash_one();
    CAF_REQUIRE(load.wait_for_answers(100, timeout));
    CAF_REQUIRE(accounts.wait_for_transfers(20));
  };
  serves_with_guests(4);
  // The hosts become guests, and then hosts again.
  nodes.remove(4);
  serves_with_guests(7);
  nodes.add_nodes(1, {});
  serves_with_guests(4);
  accounts.stop();
  CAF_CHECK_EQUAL(accounts.check(), "");
  CAF_CHECK_EQUAL(load.end_undisturbed(staying), "");
  CAF_CHECK_EQUAL(nodes.run_cli(1, {"--timeout", "60000", "-e", "cluster verify"}).status, 0);
}
