// Members come and go while clients read and write: nobody notices.
#define CAF_SUITE system_membership
#include "caf/test/unit_test.hpp"

#include <algorithm>
#include <filesystem>
#include <nlohmann/json.hpp>
#include <set>
#include <thread>

#include "core/base/prng.hpp"
#include "tests/support/chosen_seed.hpp"
#include "tests/support/cluster/cluster_fixture.hpp"
#include "tests/support/loads/load_pace.hpp"
#include "tests/support/loads/register_load.hpp"
#include "tests/support/callers/wire_client.hpp"
#include "tests/support/socket.hpp"
#include "tests/support/timing.hpp"

using namespace kahuna::testing;
using kahuna::messages::frame_kind;
namespace messages = kahuna::messages;
using nlohmann::json;

namespace {

const std::vector<std::string> quick{"--timeout", "60000", "--format", "json"};

constexpr int partitions = 8;

// For a load whose requests must all be answered.
register_load_options undisturbed() { return {.timeout = time_limit(milliseconds(5'000))}; }

// How many partitions each member holds, as a node sees it; empty if the node answered with an error.
std::map<std::string, int> held(const json& overview) {
  std::map<std::string, int> counts;
  if (!overview.is_object() || !overview.contains("members")) return counts;
  for (const auto& member : overview["members"]) counts[member["id"]] = member["holds"];
  return counts;
}

struct members_cluster : cluster {
  members_cluster() : cluster({.node_arguments = {"--partitions", std::to_string(partitions)}}) {}
  explicit members_cluster(cluster_options options) : cluster(std::move(options)) {}

  // What kahuna-cli answers to an operator's command, asked of that node.
  json order(int at, const std::string& command) {
    auto arguments = quick;
    arguments.insert(arguments.end(), {"-e", command});
    const auto said = run_cli(at, arguments);
    CAF_MESSAGE(said.error << said.output);
    return json::parse(said.output, nullptr, false);
  }
  // Replicas move while such a command runs, and should meet many requests. A command is rightly refused while a node that
  // stands still seems to be down, and is then repeated.
  std::string status(int at, const std::string& command) {
    const load_pace::full_speed hurried;
    json answer;
    const auto is_decided = [&] { return (answer = order(at, command)).value("code", "") != "unavailable"; };
    if (!is_decided() && !asserts_times()) eventually(milliseconds(30'000), is_decided, milliseconds(100));
    return answer.value("status", "none");
  }

  // The same, once the node that it is about has been started.
  std::string status_of_started(int at, const std::string& command) {
    std::string now;
    static_cast<void>(eventually(milliseconds(60'000), [&] { return (now = status(at, command)) != "waiting"; }, milliseconds(50)));
    return now;
  }

  // Whether a node sees such a distribution in the end: it may hear of a change later than the node that made it.
  template <class Predicate>
  bool sees_held(int at, Predicate&& is_so) {
    return eventually(milliseconds(60'000), [&] { return is_so(held(order(at, "cluster"))); }, milliseconds(50));
  }

  std::string entry(int node) const { return node_name(node) + "=" + endpoint(node); }

  // Adds a node, starts it, and waits until it holds its share.
  void grow(int at) {
    const auto node = add_node();
    const auto began = steady_clock::now();
    CAF_REQUIRE_EQUAL(status(at, "cluster add " + entry(node)), "waiting");
    start(node);
    CAF_REQUIRE_EQUAL(status_of_started(at, "cluster add " + entry(node)), "added");
    CAF_MESSAGE(node_name(node) << " added within " << elapsed_ms(began, steady_clock::now()) << " ms");
  }

  // Removes a node, which hears of it and ends.
  void shrink(int at, int node) {
    const auto began = steady_clock::now();
    CAF_REQUIRE_EQUAL(status(at, "cluster remove " + node_name(node)), "removed");
    CAF_MESSAGE(node_name(node) << " removed within " << elapsed_ms(began, steady_clock::now()) << " ms");
    CAF_CHECK(eventually(milliseconds(60'000), [&] { return !is_running(node); }));
    CAF_CHECK(log(node).find("removed from") != std::string::npos);
  }
};

template <class Counts>
int unevenness(const Counts& counts) {
  int most = 0, least = 1 << 30;
  for (const auto& [name, count] : counts) most = std::max(most, count), least = std::min(least, count);
  return most - least;
}

}  // namespace

CAF_TEST(three nodes grow to five and shrink to three others under load) {
  members_cluster nodes;
  nodes.start_all_and_wait();
  register_load load(nodes.endpoints(), undisturbed());
  load.start();
  CAF_REQUIRE(load.wait_for_answers(200, milliseconds(10'000)));
  nodes.grow(1);
  CAF_REQUIRE(load.wait_for_answers(200, milliseconds(10'000)));
  nodes.grow(2);
  CAF_REQUIRE(load.wait_for_answers(200, milliseconds(10'000)));
  CAF_CHECK(nodes.sees_held(3, [](const auto& counts) { return counts.size() == 5 && unevenness(counts) <= 1; }));
  nodes.shrink(4, 1);
  CAF_REQUIRE(load.wait_for_answers(200, milliseconds(10'000)));
  nodes.shrink(4, 2);
  CAF_REQUIRE(load.wait_for_answers(200, milliseconds(10'000)));
  CAF_CHECK_EQUAL(load.end_undisturbed({nodes.endpoint(3), nodes.endpoint(4), nodes.endpoint(5)}), "");
  const std::map<std::string, int> three{{"n3", partitions}, {"n4", partitions}, {"n5", partitions}};
  CAF_CHECK(nodes.sees_held(3, [&](const auto& counts) { return counts == three; }));

  // It stays so over a restart of all, whose founders' options name nobody that is left but one.
  nodes.kill_all();
  for (int node = 3; node <= 5; ++node) nodes.start(node);
  CAF_CHECK(nodes.wait_ready(milliseconds(60'000)));
  auto reader = connect_or_fail({nodes.endpoint(5)});
  CAF_CHECK_EQUAL(joined(load.violations(reader)), "");
  // Who was removed does not come back.
  nodes.start(1);
  CAF_CHECK(eventually(milliseconds(60'000), [&] { return !nodes.is_running(1); }));
  CAF_CHECK_EQUAL(nodes.status(3, "cluster remove n1"), "removed");
}

CAF_TEST(five replicas survive two failures after the factor was raised under load) {
  members_cluster nodes;
  nodes.start_all_and_wait();
  // On a busy machine, the number is lower for a moment when a node seems to be down.
  const auto may_fail = [&](int at, int count) {
    const auto is_told = [&] { return nodes.order(at, "status").value("nodes_that_may_fail", -1) == count; };
    return eventually(time_limit(milliseconds(0)), is_told, milliseconds(200));
  };
  const auto replicas = [&](int at) {
    int sum = 0;
    for (const auto& [name, count] : held(nodes.order(at, "cluster"))) sum += count;
    return sum;
  };
  register_load load(nodes.endpoints(), undisturbed());
  load.start();
  CAF_REQUIRE(load.wait_for_answers(200, milliseconds(10'000)));
  nodes.grow(1);
  nodes.grow(2);
  CAF_CHECK(may_fail(1, 1));
  CAF_CHECK(nodes.run_cli(1, {"cluster", "add", nodes.entry(5)}).error.find("run: cluster set replication-factor 5") != std::string::npos);
  CAF_REQUIRE_EQUAL(nodes.status(1, "cluster set replication-factor 5"), "set");
  CAF_CHECK_EQUAL(replicas(1), 5 * partitions);
  CAF_CHECK(may_fail(1, 2));
  CAF_REQUIRE(load.wait_for_answers(200, milliseconds(10'000)));

  // Two founders are lost, so the two new nodes are a part of every majority.
  nodes.kill(1);
  nodes.kill(2);
  CAF_REQUIRE(load.wait_for_answers(500, milliseconds(20'000)));
  CAF_CHECK_EQUAL(nodes.run_cli(4, {"--timeout", "60s", "count"}).status, 0);
  CAF_CHECK(may_fail(3, 0));
  CAF_CHECK(nodes.order(3, "cluster set replication-factor 3").dump().find("can't be lowered while n1, n2") != std::string::npos);

  // Their options still have the first factor.
  nodes.start(1);
  nodes.start(2);
  CAF_REQUIRE(nodes.wait_ready(milliseconds(60'000)));
  CAF_CHECK_EQUAL(nodes.order(1, "cluster set").value("replication_factor", 0), 5);
  CAF_REQUIRE(eventually(milliseconds(60'000), [&] { return nodes.status(3, "cluster set replication-factor 3") == "set"; }));
  CAF_CHECK_EQUAL(replicas(3), 3 * partitions);
  CAF_CHECK(may_fail(3, 1));
  CAF_REQUIRE(load.wait_for_answers(200, milliseconds(10'000)));
  CAF_CHECK_EQUAL(load.end_undisturbed(nodes.endpoints()), "");
}

CAF_TEST(status reports growth as progress) {
  constexpr int many = 48;
  // With their own logs, the partitions move one after the other, which takes some seconds.
  members_cluster nodes({.node_arguments = {"--partitions", std::to_string(many), "--logs", "own"}});
  nodes.start_all_and_wait();
  CAF_REQUIRE_EQUAL(nodes.status(1, "cluster set replication-factor 5"), "set");
  const auto node = nodes.add_node();
  CAF_REQUIRE_EQUAL(nodes.status(1, "cluster add " + nodes.entry(node)), "waiting");
  // The alert on members that are down must not find one that was never started.
  const auto metrics = http_get(nodes.http_port(1), "/metrics", milliseconds(30'000));
  CAF_REQUIRE(metrics && metrics->body.find("kahuna_peer_alive{node=\"n3\"}") != std::string::npos);
  CAF_CHECK(metrics->body.find("kahuna_peer_alive{node=\"n4\"}") == std::string::npos);
  nodes.start(node);
  int looks = 0, calm_looks = 0;
  const auto has_grown = [&] {
    const auto status = nodes.order(1, "status");
    if (!status.is_object() || status.value("nodes_alive", 0) != 4) return false;
    for (const auto& member : status.value("catching_up", json::array())) {
      if (member["id"] != "n4") continue;
      CAF_CHECK(member["replicas_wanted"] == many && member["replicas_up_to_date"] < many);
      ++looks;
      if (status["health"] == "healthy" && status["nodes_that_may_fail"] == 1) ++calm_looks;
    }
    // Three or four replicas never survive two failures.
    CAF_CHECK(status["nodes_that_may_fail"] <= 1);
    return !status.contains("partitions_to_move") && nodes.is_ready(node);
  };
  CAF_REQUIRE(eventually(milliseconds(120'000), has_grown, milliseconds(100)));
  // On a busy machine, a node may really be late at some of the looks.
  CAF_CHECK_GREATER(2 * calm_looks, looks);
  CAF_CHECK(nodes.log(node).find("receiving replicas") != std::string::npos);
  CAF_CHECK(nodes.log(node).find("not ready reason=\"this node does not hold its share") == std::string::npos);
}

CAF_TEST(ephemeral keys outlast every change that takes a replica from its leader) {
  // A failover ends ephemeral keys, and ThreadSanitizer stops a node for seconds when it first looks up a suppression.
  const auto* election_timeout = is_sanitized ? "8000" : "3000";
  members_cluster nodes({.node_arguments = {"--partitions", std::to_string(partitions), "--election-timeout", election_timeout}});
  nodes.start_all_and_wait();
  std::vector<std::string> writes;
  for (int i = 0; i < 100; ++i) writes.insert(writes.end(), {"-e", "eset cache" + std::to_string(i) + "/x 1"});
  CAF_REQUIRE_EQUAL(nodes.run_cli(1, writes).status, 0);
  const int leader = nodes.busiest_leader(), stays = leader % 3 + 1;
  const auto kept = [&] { return nodes.order(stays, "ecount").value("count", -1); };

  const auto fourth = nodes.add_node();
  const auto replace = "cluster replace " + nodes.node_name(leader) + " " + nodes.entry(fourth);
  CAF_REQUIRE_EQUAL(nodes.status(stays, replace), "waiting");
  nodes.start(fourth);
  CAF_REQUIRE_EQUAL(nodes.status_of_started(stays, replace), "replaced");
  CAF_CHECK_EQUAL(kept(), 100);
  // Otherwise the next node might be told to join through the replaced one.
  CAF_REQUIRE(eventually(milliseconds(60'000), [&] { return !nodes.is_running(leader); }));
  nodes.grow(stays);
  CAF_CHECK_EQUAL(kept(), 100);
  const auto lowered = nodes.run_cli(stays, {"--timeout", "60s", "-e", "cluster set replication-factor 1"});
  CAF_REQUIRE_EQUAL(lowered.status, 0);
  CAF_CHECK(lowered.error.find("no node may fail") != std::string::npos);
  CAF_CHECK_EQUAL(kept(), 100);

  // The node leads all that it holds. An open transaction makes it decline the first handovers.
  auto program = connect_or_fail({nodes.endpoint(stays)});
  auto open = program.begin({.timeout = milliseconds(60'000)});
  CAF_REQUIRE(open.has_value());
  for (int i = 0; i < 100; ++i) CAF_REQUIRE(open->set({.key = "open" + std::to_string(i) + "/x", .value = "1"}).has_value());
  nodes.shrink(stays, fourth);
  CAF_CHECK_EQUAL(kept(), 100);
  CAF_CHECK(nodes.run_cli(stays, {"cluster", "verify"}).output.starts_with("nothing was compared"));
}

CAF_TEST(a node that lost its data is a member again under load) {
  members_cluster nodes;
  nodes.start_all_and_wait();
  register_load load(nodes.endpoints(), undisturbed());
  load.start();
  CAF_REQUIRE(load.wait_for_answers(500, milliseconds(10'000)));
  nodes.kill(2);
  std::filesystem::remove_all(nodes.data_directory(2));
  // As it was it is refused.
  nodes.start(2);
  CAF_CHECK(eventually(milliseconds(60'000), [&] { return !nodes.is_running(2); }));
  CAF_CHECK(nodes.log(2).find("--rejoin") != std::string::npos);
  nodes.set_arguments(2, {"--rejoin"});
  const auto began = steady_clock::now();
  nodes.start(2);
  const auto is_whole = [&] {
    const auto seen = nodes.order(1, "cluster");
    return held(seen).size() == 3 && std::all_of(seen["members"].begin(), seen["members"].end(), [](const json& m) {
             return m["alive"] == true && m["state"] == "active" && m["holds"] == partitions;
           });
  };
  CAF_CHECK(eventually(milliseconds(60'000), is_whole, milliseconds(200)));
  CAF_MESSAGE("n2 is whole again after " << elapsed_ms(began, steady_clock::now()) << " ms");
  CAF_CHECK_EQUAL(nodes.wait_until_caught_up(2, milliseconds(60'000)).value_or(""), "");
  CAF_REQUIRE(load.wait_for_answers(200, milliseconds(10'000)));
  // It counts: without another one the cluster still serves.
  nodes.kill(3);
  CAF_REQUIRE(load.wait_for_answers(500, milliseconds(10'000)));
  nodes.start(3);
  CAF_CHECK(nodes.wait_ready(milliseconds(60'000)));
  CAF_CHECK_EQUAL(load.end_undisturbed({nodes.endpoint(1), nodes.endpoint(2)}), "");
}

namespace {

// A node that has no data yet asks for its number.
kahuna::node_id join(const cluster& nodes, const std::string& name, int port) {
  kahuna::node_id number;
  const auto is_taken_in = [&](int node) {
    wire_client asking(nodes.port(node));
    const auto welcome = asking.shake_hands(9);
    if (!welcome) return false;
    const auto* before = kahuna::routing::find_member(welcome->map, name);
    const kahuna::routing::join_cluster wanted{name, static_cast<std::uint16_t>(port), 300, false, before != nullptr ? before->id : kahuna::no_node};
    if (!asking.say(frame_kind::membership_request, messages::membership_request{1, wanted})) return false;
    while (const auto heard = asking.hear(milliseconds(2000))) {
      if (heard->kind != frame_kind::membership_reply) continue;
      const auto reply = messages::decode<messages::membership_reply>(heard->body);
      if (!reply || reply->refusal) return false;
      number = reply->node;
      return true;
    }
    return false;
  };
  CAF_REQUIRE(eventually(milliseconds(60'000), [&] { return is_taken_in(1) || is_taken_in(2) || is_taken_in(3); }));
  return number;
}

// Meets one node alone, as if the network were split.
void meet(const cluster& nodes, int node, kahuna::node_id self, std::uint64_t incarnation) {
  wire_client meeting(nodes.port(node));
  messages::hello hello;
  hello.role = messages::connection_role::node;
  hello.cluster_id = wire_client(nodes.port(node)).shake_hands(9).value().map.cluster_id;
  hello.node = self;
  hello.incarnation = incarnation;
  hello.election_timeout_ms = 300;
  CAF_REQUIRE(meeting.say(frame_kind::hello, hello));
  const auto welcome = meeting.hear(milliseconds(30'000));
  CAF_REQUIRE(welcome && welcome->kind == frame_kind::welcome);
  CAF_REQUIRE(meeting.say(frame_kind::introduction, messages::introduction{{{self, incarnation}}}));
  const auto agreed = meeting.hear(milliseconds(30'000));
  CAF_REQUIRE(agreed && agreed->kind == frame_kind::introduction);
}

}  // namespace

CAF_TEST(a node whose disk is replaced while it joins ends no other) {
  members_cluster nodes;
  nodes.start_all_and_wait();
  const auto node = nodes.add_node();
  CAF_REQUIRE_EQUAL(nodes.status(1, "cluster add " + nodes.entry(node)), "waiting");
  // With its first disk it reaches n3 alone.
  meet(nodes, 3, join(nodes, nodes.node_name(node), nodes.port(node)), 7);
  nodes.start(node);
  CAF_REQUIRE_EQUAL(nodes.status_of_started(1, "cluster add " + nodes.entry(node)), "added");
  CAF_CHECK(nodes.wait_ready(milliseconds(60'000)));
  for (int each = 1; each <= 4; ++each) CAF_CHECK(nodes.is_running(each));
}

CAF_TEST(a dead node is replaced under load) {
  members_cluster nodes;
  nodes.start_all_and_wait();
  register_load load(nodes.endpoints(), undisturbed());
  load.start();
  CAF_REQUIRE(load.wait_for_answers(200, milliseconds(10'000)));
  nodes.kill(1);
  const auto node = nodes.add_node();
  const auto command = "cluster replace n1 " + nodes.entry(node);
  CAF_REQUIRE_EQUAL(nodes.status(2, command), "waiting");
  nodes.start(node);
  CAF_REQUIRE_EQUAL(nodes.status_of_started(2, command), "replaced");
  CAF_CHECK_EQUAL(nodes.status(3, command), "replaced");
  CAF_REQUIRE(load.wait_for_answers(200, milliseconds(10'000)));
  CAF_CHECK_EQUAL(load.end_undisturbed({nodes.endpoint(2), nodes.endpoint(3)}), "");
  const std::map<std::string, int> after{{"n2", partitions}, {"n3", partitions}, {"n4", partitions}};
  CAF_CHECK(nodes.sees_held(node, [&](const auto& counts) { return counts == after; }));
}

CAF_TEST(the one who leads the system partition dies while members change) {
  members_cluster nodes;
  nodes.start_all_and_wait();
  register_load load(nodes.endpoints(), undisturbed());
  load.start();
  CAF_REQUIRE(load.wait_for_answers(200, milliseconds(10'000)));
  const auto node = nodes.add_node();
  CAF_REQUIRE_EQUAL(nodes.status(1, "cluster add " + nodes.entry(node)), "waiting");
  nodes.start(node);
  CAF_CHECK(eventually(milliseconds(60'000), [&] { return held(nodes.order(1, "cluster"))["n4"] > 2; }, milliseconds(10)));
  // It may be handing over to the new one just now.
  std::string leads;
  CAF_REQUIRE(eventually(milliseconds(60'000), [&] {
    const auto seen = nodes.view(1);
    leads = seen ? seen->partitions[0].leader : "";
    return !leads.empty();
  }));
  const auto leader = nodes.node_number(leads);
  nodes.kill(leader);
  nodes.start(leader);
  CAF_REQUIRE_EQUAL(nodes.status_of_started(leader == 1 ? 2 : 1, "cluster add " + nodes.entry(node)), "added");
  CAF_REQUIRE(load.wait_for_answers(200, milliseconds(10'000)));
  // The new one dies in the middle of being emptied, and comes back; where it was quicker it has ended by itself.
  static_cast<void>(run({cli_program(), "-c", nodes.endpoint(1), "--timeout", "100ms", "-e", "cluster remove n4"}));
  nodes.kill_unless_ended(node);
  nodes.start(node);
  CAF_CHECK_EQUAL(nodes.status(1, "cluster remove n4"), "removed");
  CAF_CHECK_EQUAL(load.end_undisturbed({nodes.endpoint(1), nodes.endpoint(2), nodes.endpoint(3)}), "");
}

// KAHUNA_FULL=1 for many rounds; KAHUNA_SEED repeats a run's choices.
CAF_TEST(members change while any node is killed at any moment) {
  kahuna::prng dice(chosen_seed());
  members_cluster nodes;
  nodes.start_all_and_wait();
  register_load load(nodes.endpoints(), undisturbed());
  load.start();
  CAF_REQUIRE(load.wait_for_answers(200, milliseconds(10'000)));
  std::vector<int> members{1, 2, 3};
  for (int round = is_full() ? 20 : 3; round > 0; --round) {
    const auto at = dice.below(members.size());
    const int going = members[at];
    const int coming = nodes.add_node();
    std::string command;
    if (const auto what = dice.below(members.size() > 3 ? 3 : 2); what == 0) {
      command = "cluster add " + nodes.entry(coming);
      members.push_back(coming);
    } else {
      members.erase(members.begin() + static_cast<std::ptrdiff_t>(at));
      command = "cluster remove " + nodes.node_name(going);
      if (what == 1) {
        command = "cluster replace " + nodes.node_name(going) + " " + nodes.entry(coming);
        members.push_back(coming);
      }
    }
    CAF_MESSAGE(command);
    const auto asked = members[dice.below(2)];
    if (members.back() == coming) {
      // A node that is started before the cluster knows it ends. The command is refused until a killed node is reached again.
      CAF_REQUIRE(eventually(milliseconds(60'000), [&] { return nodes.status(asked, command) == "waiting"; }, milliseconds(100)));
      nodes.start(coming);
    } else {
      static_cast<void>(run({cli_program(), "-c", nodes.endpoint(asked), "--timeout", "1000", "-e", command}));
    }
    for (auto kills = dice.below(4); kills > 0; --kills) {
      std::this_thread::sleep_for(milliseconds(dice.below(1500)));
      const int victim = members[dice.below(members.size())];
      if (!nodes.is_running(victim)) continue;
      CAF_MESSAGE("kill -9 of " << nodes.node_name(victim));
      nodes.kill(victim);
      std::this_thread::sleep_for(milliseconds(dice.below(500)));
      nodes.start(victim);
      // One at a time: with two down a majority is gone.
      CAF_REQUIRE(eventually(milliseconds(60'000), [&] { return nodes.is_running(victim) && nodes.is_ready(victim); }, milliseconds(20)));
    }
    std::string became;
    const auto is_done = [&] {
      became = nodes.status(members[0], command);
      return became == "added" || became == "removed" || became == "replaced";
    };
    if (!eventually(milliseconds(60'000), is_done, milliseconds(100))) CAF_FAIL(command << " is " << became << ": " << nodes.order(members[0], "cluster").dump());
    // No node is to join through a node that is about to end.
    const bool has_gone = std::find(members.begin(), members.end(), going) == members.end();
    if (has_gone) CAF_REQUIRE(eventually(milliseconds(60'000), [&] { return !nodes.is_running(going); }));
    CAF_REQUIRE(load.wait_for_answers(200, milliseconds(10'000)));
  }
  std::vector<std::string> endpoints;
  for (const int member : members) endpoints.push_back(nodes.endpoint(member));
  CAF_CHECK_EQUAL(load.end_undisturbed(endpoints), "");
}

CAF_TEST(six nodes hold three replicas of each partition evenly and lead evenly) {
  members_cluster nodes;
  nodes.start_all_and_wait();
  std::vector<int> added;
  for (int i = 0; i < 3; ++i) added.push_back(nodes.add_node());
  for (const int node : added) CAF_REQUIRE_EQUAL(nodes.status(1, "cluster add " + nodes.entry(node)), "waiting");
  for (const int node : added) {
    nodes.set_arguments(node, {"--zone", "z" + std::to_string(node)});
    nodes.start(node);
  }
  for (const int node : added) CAF_REQUIRE_EQUAL(nodes.status_of_started(1, "cluster add " + nodes.entry(node)), "added");
  const std::map<std::string, int> even{{"n1", 4}, {"n2", 4}, {"n3", 4}, {"n4", 4}, {"n5", 4}, {"n6", 4}};
  CAF_CHECK(nodes.sees_held(1, [&](const auto& counts) { return counts == even; }));
  const auto overview = nodes.order(1, "cluster");
  for (const auto& partition : overview["partitions"]) CAF_CHECK_EQUAL(partition["replicas"].size(), 3u);
  // Any node takes what any partition is asked.
  for (int node = 1; node <= 6; ++node) {
    auto connection = connect_or_fail({nodes.endpoint(node)});
    for (int key = 0; key < 32; ++key) CAF_CHECK(connection.set(set_of("k" + std::to_string(key), std::to_string(node))).has_value());
  }
  const auto lead_evenly = [&] {
    const auto seen = nodes.view(1);
    auto led = seen ? seen->led() : std::map<std::string, int>();
    for (int node = 1; node <= 6; ++node) led[nodes.node_name(node)];
    return seen && seen->has_leader_everywhere() && unevenness(led) <= 1;
  };
  CAF_CHECK(eventually(milliseconds(60'000), lead_evenly, milliseconds(200)));
}

CAF_TEST(what can not be is refused with the reason) {
  members_cluster nodes;
  nodes.start_all_and_wait();
  const auto refusal = [&](const std::string& command) {
    const auto said = nodes.order(1, command);
    return said.value("code", "") + ": " + said.value("message", "");
  };
  const auto free_address = "127.0.0.1:" + std::to_string(free_port());
  CAF_CHECK_EQUAL(refusal("cluster add n2=" + free_address), "invalid_argument: n2 is a member already, at " + nodes.endpoint(2) + "; give it another name");
  CAF_CHECK_EQUAL(refusal("cluster add n9=" + nodes.endpoint(2)), "invalid_argument: " + nodes.endpoint(2) + " is the address of n2; give another one");
  CAF_CHECK_EQUAL(refusal("cluster remove n9"), "invalid_argument: there is no node n9");
  const auto stranger = nodes.add_node();
  const auto ends_with_2 = [&](const std::string& why) {
    nodes.start(stranger);
    CAF_CHECK(eventually(milliseconds(60'000), [&] { return !nodes.is_running(stranger); }));
    if (nodes.log(stranger).find(why) == std::string::npos) CAF_ERROR(nodes.log(stranger));
    CAF_CHECK(!std::filesystem::exists(nodes.data_directory(stranger)));
  };
  ends_with_2("this cluster does not know n4; add it first with kahuna-cli: cluster add n4=HOST:PORT");
  nodes.set_arguments(stranger, {"--rejoin"});
  ends_with_2("this cluster does not know n4");
  CAF_CHECK_EQUAL(nodes.status(1, "cluster add n4=" + free_address), "waiting");
  nodes.set_arguments(stranger, {});
  ends_with_2("this cluster knows n4 at " + free_address + "; give that port to --listen");
  // One that never came is removed as it was added.
  CAF_CHECK_EQUAL(nodes.status(1, "cluster remove n4"), "removed");
  nodes.kill(3);
  // Either of the others may be the one who decides.
  for (const int node : {1, 2})
    CAF_CHECK(eventually(milliseconds(60'000), [&] {
      const auto seen = nodes.view(node);
      return seen && !seen->alive.at("n3");
    }));
  CAF_CHECK(refusal("cluster remove n2").find("unavailable: without n2 partition 0 would have no majority") == 0);
  nodes.kill(2);
  // Now nobody is left to write it down; nothing waits for ever.
  const auto said = nodes.run_impatient_cli(1, {"--timeout", "500ms", "cluster", "remove", "n2"});
  CAF_CHECK_EQUAL(said.status, 1);
  CAF_CHECK(said.output.find("error: timeout: ") == 0 || said.output.find("error: unavailable: ") == 0);
}
