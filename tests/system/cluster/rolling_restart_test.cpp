// Every node is stopped and started again under load, one after the other: nobody notices.
#define CAF_SUITE system_rolling_restart
#include "caf/test/unit_test.hpp"

#include <algorithm>
#include <cstdlib>
#include <future>
#include <map>

#include "tests/support/cluster/cluster_fixture.hpp"
#include "tests/support/loads/register_load.hpp"
#include "tests/support/socket.hpp"
#include "tests/support/timing.hpp"

using namespace kahuna::testing;

namespace {

int rounds() { return is_full() ? 5 : 2; }

// For a load whose requests must all be answered.
register_load_options undisturbed() { return {.timeout = time_limit(milliseconds(5'000))}; }

}  // namespace

CAF_TEST(rolling restarts under load fail no request and lose no write) {
  cluster nodes;
  nodes.start_all_and_wait();
  register_load load(nodes.endpoints(), undisturbed());
  load.start();
  CAF_REQUIRE(load.wait_for_answers(200, milliseconds(10'000)));
  for (int round = 0; round < rounds(); ++round) {
    for (int node = 1; node <= nodes.size(); ++node) {
      const auto began = steady_clock::now();
      const auto ended = nodes.stop(node);
      CAF_REQUIRE(ended.has_value());
      CAF_CHECK_EQUAL(ended->status, 0);
      const auto stopped_after = elapsed_ms(began, steady_clock::now());
      nodes.start_all_and_wait();
      CAF_REQUIRE_EQUAL(nodes.wait_until_caught_up(node, milliseconds(60'000)).value_or(""), "");
      CAF_MESSAGE(nodes.node_name(node) << " stopped after " << stopped_after << " ms, is back after "
                                        << elapsed_ms(began, steady_clock::now()) << " ms");
      CAF_REQUIRE(load.wait_for_answers(200, milliseconds(10'000)));
    }
  }
  CAF_CHECK_EQUAL(load.end_undisturbed(nodes.endpoints()), "");
}

CAF_TEST(the timeouts are raised and lowered by rolling restarts under load) {
  cluster nodes({.node_arguments = {"--read-mode", "lease", "--partitions", "4"}});
  nodes.start_all_and_wait();
  register_load load(nodes.endpoints(), undisturbed());
  load.start();
  using words = std::vector<std::string>;
  for (const auto& timeouts : {words{"--election-timeout", "2s", "--heartbeat-interval", "500ms"}, words{}})
    for (int node = 1; node <= nodes.size(); ++node) {
      CAF_REQUIRE(nodes.stop(node).has_value());
      nodes.set_arguments(node, timeouts);
      nodes.start_all_and_wait();
      CAF_REQUIRE_EQUAL(nodes.wait_until_caught_up(node, milliseconds(60'000)).value_or(""), "");
      CAF_REQUIRE(load.wait_for_answers(200, milliseconds(10'000)));
    }
  CAF_CHECK_EQUAL(load.end_undisturbed(nodes.endpoints()), "");
  CAF_CHECK(nodes.log(2).find("election timeouts differ node=n1 there_ms=2000 here_ms=300") != std::string::npos);
}

CAF_TEST(followers with a shorter timeout elect nobody during the lease of their leader) {
  for (const bool do_restart : {false, true}) {
    cluster nodes({.node_arguments = {"--read-mode", "lease", "--partitions", "1"}});
    nodes.start_all_and_wait();
    CAF_REQUIRE(nodes.stop(1).has_value());
    nodes.set_arguments(1, {"--election-timeout", "5s"});
    nodes.start_all_and_wait();
    const auto order = [&](int node, const std::string& command) { return nodes.run_cli(node, {"-e", command}).status == 0; };
    CAF_REQUIRE(eventually(milliseconds(60'000), [&] { return order(1, "cluster transfer-leader 0 n1"); }, milliseconds(100)));
    // The write renews the lease, however late the pause begins.
    const auto renewed = steady_clock::now();
    CAF_REQUIRE(order(1, "set colour red"));
    nodes.pause(1);
    if (do_restart)
      for (const int node : {2, 3}) {
        nodes.kill(node);
        nodes.start(node);
      }
    CAF_REQUIRE(eventually(milliseconds(60'000), [&] {
      const auto seen = nodes.view(2);
      return seen && (seen->partitions[0].leader == "n2" || seen->partitions[0].leader == "n3");
    }, milliseconds(50)));
    // The lease lasts four fifths of the leader's timeout.
    CAF_CHECK_GREATER(elapsed_ms(renewed, steady_clock::now()), 4000);
    nodes.resume(1);
  }
}

CAF_TEST(an operator moves a leadership) {
  // A handover fails if it takes longer than an election timeout.
  cluster nodes({.node_arguments = {"--logs", "own", "--election-timeout", "3000"}});
  nodes.start_all_and_wait();
  // Otherwise the others follow partition 0, and it goes back.
  nodes.spread_leaders();
  const auto transfer = [&](const std::string& partition, const std::string& node) {
    return nodes.run_cli(1, {"-e", "cluster transfer-leader " + partition + " " + node});
  };
  for (const std::string node : {"n2", "n3", "n1"}) {
    const auto said = transfer("5", node);
    CAF_CHECK_EQUAL(said.status, 0);
    CAF_CHECK_EQUAL(said.output.rfind("partition 5 led by " + node, 0), 0u);
    // The new leader has said so; the node that was asked may hear of it a moment later.
    CAF_CHECK(eventually(milliseconds(60'000), [&] {
      const auto seen = nodes.view(1);
      return seen && seen->partitions[5].leader == node;
    }));
  }
  CAF_CHECK_EQUAL(transfer("99", "n1").status, 1);
  CAF_CHECK(transfer("5", "n9").output.find("error: invalid_argument: there is no node n9") != std::string::npos);
  nodes.kill(3);
  CAF_CHECK(eventually(milliseconds(60'000), [&] {
    const auto seen = nodes.view(1);
    return seen && !seen->alive.at("n3");
  }, milliseconds(50)));
  CAF_CHECK(transfer("5", "n3").output.find("error: unavailable: n3 does not answer") != std::string::npos);
}

CAF_TEST(leaders gather on one node under load and go with partition zero) {
  cluster nodes({.node_arguments = slow_elections});
  nodes.start_all_and_wait();
  register_load load(nodes.endpoints(), undisturbed());
  load.start();
  CAF_REQUIRE(load.wait_for_answers(200, milliseconds(10'000)));
  const auto leads_all = [&](const std::string& node) {
    const auto seen = nodes.view(1);
    return seen && seen->has_leader_everywhere() && seen->led().size() == 1 && seen->led().contains(node);
  };
  const auto one_leads_all = [&] { return leads_all("n1") || leads_all("n2") || leads_all("n3"); };
  const auto began = steady_clock::now();
  CAF_CHECK(eventually(milliseconds(60'000), one_leads_all, milliseconds(100)));
  CAF_MESSAGE("gathered after " << elapsed_ms(began, steady_clock::now()) << " ms");
  // An operator chooses the node by partition 0, and whether there is one.
  const auto other = leads_all("n1") ? "n2" : "n1";
  CAF_CHECK_EQUAL(nodes.run_cli(3, {"cluster", "transfer-leader", "0", other}).status, 0);
  CAF_CHECK(eventually(milliseconds(60'000), [&] { return leads_all(other); }, milliseconds(100)));
  nodes.spread_leaders();
  const auto terms = nodes.settled_terms();
  CAF_REQUIRE(load.wait_for_answers(500, milliseconds(10'000)));
  const auto later_terms = nodes.settled_terms();
  CAF_CHECK_EQUAL(later_terms, terms);
  if (later_terms != terms)
    for (int node = 1; node <= nodes.size(); ++node) CAF_MESSAGE(nodes.log(node));
  CAF_CHECK_EQUAL(load.end_undisturbed(nodes.endpoints()), "");
}

CAF_TEST(leaders are where they belong again soon after a restart) {
  cluster nodes({.node_arguments = own_logs});
  nodes.start_all_and_wait();
  nodes.spread_leaders();
  CAF_REQUIRE(nodes.stop(1).has_value());
  nodes.start_all_and_wait();
  static_cast<void>(nodes.settled_terms());
}

namespace {

std::string drain(cluster& nodes, int asked, const std::string& node, const std::string& wait = "") {
  std::vector<std::string> command{"cluster", "drain", node};
  if (!wait.empty()) command.insert(command.end(), {"wait", wait});
  const auto said = nodes.run_cli(asked, std::move(command));
  return said.status == 0 ? "" : said.output + said.error;
}

constexpr int cached_keys = 50;

std::string cached_key(int number) { return "cache/" + std::to_string(number) + "/entry"; }

void set_cached_keys(kahuna::client::client& client) {
  for (int i = 0; i < cached_keys; ++i)
    CAF_REQUIRE(client.set({.key = cached_key(i), .value = "kept", .space = kahuna::kv::durability::ephemeral}).has_value());
}

// A leader that hands over waits only `grace` for open transactions, and a busy machine may delay the commit for longer.
void check_commit(kahuna::client::transaction& open, steady_clock::time_point asked_at, milliseconds grace) {
  const bool is_committed = open.commit().has_value();
  if (asserts_times() || steady_clock::now() < asked_at + grace) CAF_CHECK(is_committed);
}

int cached_keys_found(kahuna::client::client& client) {
  int found = 0;
  for (int i = 0; i < cached_keys; ++i) {
    const auto got = client.get({.key = cached_key(i), .space = kahuna::kv::durability::ephemeral});
    found += got && got->is_found ? 1 : 0;
  }
  return found;
}

}  // namespace

CAF_TEST(planned changes of the leader keep ephemeral keys and wait for transactions) {
  // A handover fails if it takes longer than an election timeout, and the next one carries no keys.
  cluster nodes({.node_arguments = slow_elections});
  nodes.start_all_and_wait();
  auto client = connect_or_fail(nodes.endpoints(), milliseconds(20'000));
  set_cached_keys(client);
  for (const bool is_drain : {false, true}) {
    const auto seen = nodes.view(1);
    CAF_REQUIRE(seen.has_value());
    const auto leader = seen->partitions[0].leader;
    const std::string other = leader == "n1" ? "n2" : "n1";
    auto open = client.begin();
    CAF_REQUIRE(open.has_value());
    CAF_REQUIRE(open->set(set_of("account", leader)).has_value());
    const auto asked_at = steady_clock::now();
    auto moved = std::async(std::launch::async, [&] {
      if (is_drain) return drain(nodes, 1, leader, "60s");
      const auto said = nodes.run_cli(1, {"--timeout", "60s", "cluster", "transfer-leader", "5", other});
      return said.status == 0 ? "" : said.output + said.error;
    });
    CAF_CHECK(moved.wait_for(milliseconds(700)) == std::future_status::timeout);
    check_commit(*open, asked_at, milliseconds(3'000));
    CAF_CHECK_EQUAL(moved.get(), "");
    CAF_CHECK(eventually(milliseconds(60'000), [&] {
      const auto now = nodes.view(1);
      return now && now->has_leader_everywhere() && !now->led().contains(leader);
    }));
    CAF_CHECK_EQUAL(cached_keys_found(client), cached_keys);
  }
}

CAF_TEST(a leader that is stopped hands its ephemeral keys on) {
  for (const bool is_committed : {true, false}) {
    cluster nodes({.node_arguments = slow_elections});
    nodes.start_all_and_wait();
    auto client = connect_or_fail(nodes.endpoints(), milliseconds(20'000));
    set_cached_keys(client);
    auto open = client.begin();
    CAF_REQUIRE(open.has_value());
    CAF_REQUIRE(open->set(set_of("account", "1")).has_value());
    const auto seen = nodes.view(1);
    CAF_REQUIRE(seen.has_value());
    const int leader = seen->partitions[0].leader.back() - '0';
    // A transaction that stays open does not keep the node from stopping in time.
    const auto asked_at = steady_clock::now();
    auto stopped = std::async(std::launch::async, [&] { return nodes.stop(leader, time_limit(milliseconds(5'000))); });
    if (is_committed) {
      stopped.wait_for(milliseconds(200));
      check_commit(*open, asked_at, milliseconds(1'000));
    }
    CAF_CHECK(stopped.get().has_value());
    CAF_CHECK_EQUAL(cached_keys_found(client), cached_keys);
  }
}

CAF_TEST(drained nodes are restarted by two operators at once under load) {
  cluster nodes;
  nodes.start_all_and_wait();
  register_load load(nodes.endpoints(), undisturbed());
  load.start();
  CAF_REQUIRE(load.wait_for_answers(200, milliseconds(10'000)));
  const auto drained = [&](int node) {
    const auto answer = http_get(nodes.http_port(node), "/ready", milliseconds(2'000), nodes.host(node));
    return answer && answer->status == 503 && answer->body.find("drained") != std::string::npos;
  };
  // While one is drained, no other one is.
  CAF_REQUIRE_EQUAL(drain(nodes, 1, "n2", "60s"), "");
  CAF_CHECK(eventually(milliseconds(60'000), [&] { return drained(2); }));
  CAF_CHECK(eventually(milliseconds(60'000), [&] {
    const auto seen = nodes.view(1);
    return seen && !seen->led().contains("n2");
  }));
  CAF_CHECK(nodes.run_cli(1, {"status"}).output.find("n2: drained: it leads nothing until its next start") != std::string::npos);
  // On a busy machine another node may not be ready at that moment, and is named too.
  CAF_CHECK(eventually(milliseconds(60'000), [&] { return drain(nodes, 3, "n3").find("n2 is drained") != std::string::npos; },
                       milliseconds(100)));
  CAF_CHECK(eventually(time_limit(milliseconds(0)), [&] { return drain(nodes, 1, "n2").empty(); }, milliseconds(100)));

  CAF_REQUIRE(nodes.stop(2).has_value());
  nodes.start_all_and_wait();
  std::map<int, std::future<std::string>> drains;
  for (const int node : {1, 3})
    drains[node] = std::async(std::launch::async, [&nodes, node] { return drain(nodes, 2, nodes.node_name(node), "60s"); });
  while (!drains.empty())
    for (auto it = drains.begin(); it != drains.end();) {
      if (it->second.wait_for(milliseconds(50)) != std::future_status::ready) {
        ++it;
        continue;
      }
      const int node = it->first;
      CAF_CHECK_EQUAL(it->second.get(), "");
      it = drains.erase(it);
      const auto ended = nodes.stop(node);
      CAF_CHECK(ended && ended->status == 0);
      nodes.start(node);
    }
  nodes.start_all_and_wait();
  CAF_CHECK(eventually(milliseconds(60'000), [&] { return nodes.run_cli(1, {"status"}).output.find("drained") == std::string::npos; },
                       milliseconds(100)));
  CAF_CHECK_EQUAL(load.end_undisturbed(nodes.endpoints()), "");
}
