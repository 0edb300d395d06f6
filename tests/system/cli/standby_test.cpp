// A standby cluster follows the backups of another one, and takes its place (docs/operate/standby.md).
#define CAF_SUITE system_standby
#include <csignal>
#include <filesystem>
#include <future>
#include <thread>

#include "caf/test/unit_test.hpp"
#include "tests/support/cluster/metrics_page.hpp"
#include "tests/support/cluster/secured_cluster.hpp"
#include "tests/support/loads/recorded_load.hpp"
#include "tests/support/socket.hpp"
#include "tests/support/timing.hpp"

using namespace kahuna;
using namespace kahuna::testing;
namespace fs = std::filesystem;

namespace {

constexpr milliseconds patience(60'000);

bool tells(const std::string& text, const std::string& part) {
  if (text.contains(part)) return true;
  CAF_MESSAGE("'" << text << "' has no '" << part << '\'');
  return false;
}

std::string ask(const cluster& nodes, std::vector<std::string> words, int expected = 0, const std::string& input = "") {
  words.insert(words.begin(), {"--timeout", "20s"});
  const auto ran = nodes.run_cli(1, std::move(words), input);
  if (ran.status != expected) CAF_ERROR("status " << ran.status << ": " << ran.output << ran.error);
  return ran.output + ran.error;
}

// Every key with its value and expiry, also those of etcd's clients.
std::string all_keys(client::client& reader) {
  std::string text;
  for (const auto space : {kv::durability::persistent, kv::durability::etcd})
    for (const auto& key : must(reader.scan_by_prefix("", {.space = space})).items)
      text += key.key + '=' + key.value.str() + ' ' + std::to_string(key.expires_at_ms) + '\n';
  return text;
}

// A folder of backups, and the command that follows it.
struct followed_folder {
  followed_folder() { fs::create_directory(path); }

  void back_up(const cluster& from, const std::string& full = "1d") {
    const auto said = ask(from, {"backup", path, "full", full});
    CAF_REQUIRE(tells(said, "as of "));
    const auto at = said.find("as of ") + 6;
    moment = said.substr(at, said.find(' ', at) - at);
  }
  void follow(const cluster& standby, std::vector<std::string> options = {}) {
    std::string endpoints;
    for (const auto& endpoint : standby.endpoints()) endpoints += (endpoints.empty() ? "" : ",") + endpoint;
    options.insert(options.begin(), {cli_program(), "--connect", endpoints, "--timeout", "20s"});
    options.insert(options.end(), {"restore", path, "follow"});
    follower.reset();
    follower.emplace(options, process_files{{}, {}, top.path() / "follower.log"});
  }
  std::string said() const { return read_file(top.path() / "follower.log"); }
  bool comes_to_say(const std::string& text) const {
    return eventually(patience, [&] { return said().contains(text); }) || tells(said(), text);
  }
  bool is_reached_by(const cluster& standby) const {
    const auto has_it = [&] {
      return standby.run_cli(1, {"--format", "json", "status"}).output.contains("\"as_of\":\"" + moment);
    };
    return eventually(patience, has_it, milliseconds(100)) || tells(said(), moment);
  }
  std::optional<int> end_of_follower() {
    const auto ended = follower->wait(patience);
    return ended ? std::optional(ended->status) : std::nullopt;
  }
  fs::path newest_file() const { return std::ranges::max(std::vector<fs::path>(fs::directory_iterator(path), {})); }

  temporary_directory top;
  std::string path = (top.path() / "backups").string();
  std::string moment;  // of the newest backup
  std::optional<process> follower;
};

struct single_node : cluster {
  // With the default election timeout, a sync of one second would make the status unhealthy.
  single_node() : cluster({.nodes = 1, .node_arguments = {"--partitions", "4", "--election-timeout", "3000"}}) {
    start_all_and_wait();
  }
  int status_of(const std::string& path) const {
    const auto answer = http_get(http_port(1), path, patience);
    return answer ? answer->status : 0;
  }
  std::string keys() const {
    auto reader = connect_or_fail(endpoints(), patience);
    return all_keys(reader);
  }
};

}  // namespace

CAF_TEST(a standby refuses clients until it is promoted with the last backup) {
  const single_node first, standby;
  followed_folder folder;
  ask(first, {}, 0, "set a 1\nset b 1 ex 1h\nset c 1\nset d 1\netcd set e 1\netcd set f 1\n");
  folder.back_up(first);
  CAF_CHECK(tells(ask(first, {"restore", folder.path, "follow"}, 1), "only a new one can become a standby"));
  CAF_CHECK(tells(ask(first, {"cluster", "promote"}, 1), "this cluster is not a standby"));
  folder.follow(standby);
  CAF_REQUIRE(folder.is_reached_by(standby));
  // An attempt that a busy node has not answered in time fails without the reason, and is repeated.
  CAF_CHECK(eventually(patience, [&] {
    const auto refused = standby.run_cli(1, {"--timeout", "2s", "get", "a"});
    CAF_CHECK_NOT_EQUAL(refused.status, 0);
    return tells(refused.error, "this cluster is a standby");
  }));
  CAF_CHECK(tells(ask(standby, {"--check", "status"}), " behind\n"));
  CAF_CHECK_EQUAL(standby.status_of("/ready"), 503);
  CAF_CHECK_EQUAL(standby.status_of("/ready?standby"), 200);
  CAF_CHECK_GREATER(read_metrics(standby.http_port(1)).sum("kahuna_standby_lag_seconds"), 0.0);
  CAF_CHECK(tells(ask(standby, {"restore", folder.path}, 1), "this cluster is a standby"));

  ask(first, {}, 0,
      "set a 2\nextend b 2h\ndelete c\nset g 1\nextend g 3h\netcd set e 2\netcd delete f\ncluster set history-max-age 36h\n");
  folder.back_up(first);
  CAF_CHECK(tells(ask(standby, {"cluster", "promote", "wait", "25s"}), "promoted, as of "));
  CAF_CHECK(folder.end_of_follower() == 0);
  CAF_CHECK(tells(folder.said(), "6 changes restored"));
  CAF_CHECK_EQUAL(standby.keys(), first.keys());
  CAF_CHECK(tells(ask(standby, {"status"}), "kept for 36h"));
  ask(standby, {"set", "a", "3"});
  CAF_CHECK_EQUAL(standby.status_of("/ready"), 200);
  CAF_CHECK(tells(ask(standby, {"restore", folder.path, "follow"}, 1), "only a new one can become a standby"));
}

CAF_TEST(a key that has expired in the standby comes back with its extension) {
  const single_node first, standby;
  followed_folder folder;
  ask(first, {"set", "k", "v", "ex", "15s"});
  const auto expired_at = steady_clock::now() + milliseconds(15'100);
  folder.back_up(first);
  ask(first, {"extend", "k", "1h"});
  folder.follow(standby);
  CAF_REQUIRE(folder.is_reached_by(standby));
  std::this_thread::sleep_until(expired_at);
  folder.back_up(first);
  ask(standby, {"cluster", "promote"});
  CAF_CHECK(tells(standby.keys(), "k=v"));
  CAF_CHECK_EQUAL(standby.keys(), first.keys());
}

CAF_TEST(a backup that cannot be written leaves the standby at a complete moment) {
  cluster first({.nodes = 1, .node_arguments = {"--partitions", "4", "--max-value-size", "2MiB"}});
  first.start_all_and_wait();
  const single_node standby;
  followed_folder folder;
  ask(first, {"set", "a", "1"});
  folder.back_up(first);
  folder.follow(standby);
  CAF_REQUIRE(folder.is_reached_by(standby));
  ask(first, {}, 0, "set a 2\nset large " + std::string(1'100'000, 'x') + "\n");
  folder.back_up(first);
  CAF_CHECK(folder.comes_to_say("--max-value-size"));
  CAF_CHECK(tells(ask(standby, {"cluster", "promote", "anyway"}), "promoted"));
  CAF_CHECK_EQUAL(standby.keys(), "a=1 0\n");
}

CAF_TEST(a standby is not promoted without a word while it may lack a backup) {
  const single_node first, standby;
  followed_folder folder, wrong;
  ask(first, {"set", "a", "1"});
  folder.back_up(first);
  folder.follow(standby);
  CAF_REQUIRE(folder.is_reached_by(standby));
  // A standby knows its source by the time of formation, to 64 ms (backup::is_same_cluster).
  std::this_thread::sleep_for(milliseconds(65));
  const single_node other;
  wrong.back_up(other);
  CAF_CHECK(tells(ask(standby, {"restore", wrong.path, "follow"}, 1), "has the backups of another cluster"));

  // A file is lost on its way.
  folder.follower->send(SIGSTOP);
  ask(first, {"set", "lost", "1"});
  folder.back_up(first);
  const auto lost = folder.newest_file();
  ask(first, {"delete", "a"});
  folder.back_up(first);
  fs::remove(lost);
  folder.follower->send(SIGCONT);
  CAF_CHECK(folder.comes_to_say("a file is missing before"));
  CAF_CHECK(tells(ask(standby, {"cluster", "promote", "wait", "1s"}, 1), "by adding: anyway"));
  // The next backup saves its changes again.
  folder.back_up(first);
  CAF_REQUIRE(folder.is_reached_by(standby));

  // Only a later full backup is left.
  folder.follower->send(SIGTERM);
  CAF_CHECK(folder.end_of_follower() == 0);
  ask(first, {}, 0, "delete lost\nset b 1\n");
  fs::remove_all(folder.path);
  fs::create_directory(folder.path);
  folder.back_up(first);
  folder.follow(standby);
  CAF_REQUIRE(folder.is_reached_by(standby));

  folder.follower.reset();
  CAF_CHECK(tells(ask(standby, {"cluster", "promote", "wait", "500ms"}, 1), "by adding: anyway"));
  CAF_CHECK(tells(ask(standby, {"cluster", "promote", "anyway"}), "promoted"));
  CAF_CHECK_EQUAL(standby.keys(), first.keys());
}

CAF_TEST(a standby with a part of a backup is not promoted and an interrupted promotion is finished) {
  const single_node first, standby;
  followed_folder folder;
  ask(first, {"set", "a", "1"});
  folder.back_up(first);
  folder.follow(standby);
  CAF_REQUIRE(folder.is_reached_by(standby));
  folder.follower.reset();
  ask(first, {"set", "a", "2"});
  folder.back_up(first);
  // This client takes the steps of commands that are killed.
  auto killed = connect_or_fail(standby.endpoints(), patience);
  const auto take = [&](std::uint32_t partition, kv::standby_order order) {
    std::promise<kv::operation_response> answer;
    killed.submit(kv::mode_request{.partition = partition_id{partition}, .standby = order},
                  [&](kv::operation_response told) { answer.set_value(std::move(told)); });
    return std::get<kv::mode_response>(answer.get_future().get()).standby;
  };
  const auto source = take(0, {kv::standby_step::take_over}).source;
  take(0, {kv::standby_step::write, timestamp{std::stoull(folder.moment)}, source});
  CAF_CHECK(tells(ask(standby, {"cluster", "promote", "anyway"}, 1), "only a part of the backup"));
  folder.follow(standby);
  CAF_REQUIRE(folder.is_reached_by(standby));
  folder.follower.reset();

  // A promotion whose command was killed does not happen later.
  take(0, {kv::standby_step::want_promotion});
  folder.follow(standby);
  CAF_CHECK(eventually(patience, [&] { return !take(0, {}).is_promotion_wanted; }));
  ask(first, {"set", "a", "3"});
  folder.back_up(first);
  CAF_REQUIRE(folder.is_reached_by(standby));
  folder.follower.reset();

  take(2, {kv::standby_step::take_over});
  take(2, {kv::standby_step::open});
  CAF_CHECK(tells(ask(standby, {"--check", "status"}, 4), "its promotion has not finished"));
  ask(standby, {"cluster", "promote"});
  CAF_CHECK_EQUAL(standby.keys(), first.keys());
}

// KAHUNA_FULL=1: for ten minutes.
CAF_TEST(a standby that is killed twice under load has the last backup with its users) {
  const int rounds = std::getenv("KAHUNA_FULL") != nullptr ? 120 : 9;
  const auto pause = milliseconds(rounds == 9 ? 400 : 5'000);
  secured_cluster standby({.node_arguments = {"--partitions", "7"}});
  const std::vector<std::string> as_admin{"--certs", (standby.ours.folder() / "admin").string()};
  followed_folder folder;
  std::string keys;
  {
    secured_cluster secured({.node_arguments = {"--partitions", "5"}});
    auto& first = secured.nodes;
    auto& admin = secured.admin();
    recorded_load load(first.endpoints(), secured.ours.folder() / "admin");
    must(client::add_user(admin, "ann", "the password of ann"));
    folder.back_up(first);
    folder.follow(standby.nodes, as_admin);
    for (int round = 1; round <= rounds; ++round) {
      std::this_thread::sleep_for(pause);
      folder.back_up(first, round % 5 == 0 ? "1ms" : "1d");
      if (round != rounds / 3 && round != 2 * rounds / 3) continue;
      // About when the follower writes that backup.
      std::this_thread::sleep_for(milliseconds(120));
      folder.follower.reset();
      standby.nodes.kill_all();
      standby.nodes.start_all();
      CAF_REQUIRE(eventually(
          patience, [&] { return standby.nodes.run_cli(1, {"status"}).output.contains(" 0 without a leader"); },
          milliseconds(100)));
      folder.follow(standby.nodes, as_admin);
    }
    must(client::remove_user(admin, "ann"));
    must(client::add_user(admin, "ben", "the password of ben"));
    must(client::grant(admin, {on_prefix(access::right::read, "")}, "ben"));
    load.stop();
    CAF_MESSAGE(load.changes() << " changes");
    folder.back_up(first);
    keys = all_keys(admin);
    must(admin.set({.key = "after the last backup", .value = "lost"}));
    first.kill_all();
  }
  const auto began = steady_clock::now();
  CAF_CHECK(tells(ask(standby.nodes, {"cluster", "promote"}), "promoted"));
  CAF_CHECK(tells(folder.said(), "users: ann"));
  auto ben = must(standby.log_in("ben", "the password of ben"));
  must(ben.get({.key = "any"}));
  CAF_MESSAGE("it serves after " << elapsed_ms(began, steady_clock::now()) << " ms");
  CAF_CHECK_LESS(elapsed_ms(began, steady_clock::now()), time_limit_ms(10'000));
  CAF_CHECK_GREATER(keys.size(), 100u);
  CAF_CHECK_EQUAL(all_keys(standby.admin()), keys);
  CAF_CHECK(!standby.log_in("ann", "the password of ann").has_value());
  CAF_CHECK(folder.end_of_follower() == 0);
  CAF_CHECK(tells(ask(standby.nodes, {"cluster", "verify"}), "the replicas agree"));
}
