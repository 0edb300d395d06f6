// Prints for how long clients wait when something happens to the leader of three nodes. `scripts/failover --waits` builds and
// runs it.
//
//   measure_waits ROUNDS [WORD…]    only the events whose names contain one of the words
//
// One client of the library and one of the HTTP API write without a pause. A round's figure is the longest time between two
// of a client's successes. The HTTP client asks a node that does not lead.
#include <algorithm>
#include <atomic>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <functional>
#include <ranges>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "core/base/check.hpp"
#include "tests/support/cluster/cluster_fixture.hpp"
#include "tests/support/loads/register_load.hpp"
#include "tests/support/preload/preload.hpp"
#include "tests/support/socket.hpp"

using namespace kahuna::testing;

namespace {

constexpr milliseconds timeout(30'000);
// A client has got over an event when it has had no long wait for this time.
constexpr milliseconds calm(1'000);
constexpr double long_wait_ms = 150;

// Repeats a write on a thread of its own.
class writer {
 public:
  explicit writer(std::function<bool()> write) : thread_([this, write = std::move(write)] { run(write); }) {}
  ~writer() { stop(); }
  writer(const writer&) = delete;
  writer& operator=(const writer&) = delete;

  bool is_calm_since(steady_clock::time_point since) const {
    return written_at_.load() - std::max(since, waited_at_.load()) > calm;
  }
  void stop() {
    is_over_ = true;
    if (thread_.joinable()) thread_.join();
  }

  // Both after stop().
  double longest_ms() const { return longest_ms_; }
  int errors() const { return errors_; }

 private:
  void run(const std::function<bool()>& write) {
    while (!is_over_) {
      if (!write()) {
        ++errors_;
        continue;
      }
      const auto now = steady_clock::now();
      const auto waited_ms = elapsed_ms(written_at_.load(), now);
      longest_ms_ = std::max(longest_ms_, waited_ms);
      if (waited_ms > long_wait_ms) waited_at_ = now;
      written_at_ = now;
    }
  }

  std::atomic<steady_clock::time_point> written_at_{steady_clock::now()}, waited_at_{steady_clock::now()};
  std::atomic<bool> is_over_{false};
  double longest_ms_ = 0;
  int errors_ = 0;
  std::thread thread_;
};

bool put(const std::string& host, int port) {
  tcp_socket connection(port, host);
  return connection.send("PUT /v1/keys/by/http HTTP/1.0\r\nHost: " + host + "\r\nContent-Length: 1\r\n\r\nv") &&
         connection.receive_all(timeout).contains(" 200 ");
}

struct event {
  std::string name;
  // Both take the leader and the node that the HTTP client asks.
  std::function<void(int, int)> cause;
  std::function<void(int, int)> repair = [](int, int) {};
  // The state from which the event starts, if it is not the usual one.
  std::function<void()> prepare = [] {};
};

struct figures {
  std::vector<double> waits_ms;
  int errors = 0;

  void add(const writer& one) {
    waits_ms.push_back(one.longest_ms());
    errors += one.errors();
  }
  void print() {
    std::ranges::sort(waits_ms);
    const auto at_percent = [&](std::size_t percent) { return waits_ms[(waits_ms.size() * percent + 99) / 100 - 1]; };
    std::printf(" %7.0f %7.0f %7.0f %7d", at_percent(50), at_percent(90), waits_ms.back(), errors);
  }
};

class stage {
 public:
  explicit stage(std::shared_ptr<network_lab> network)
      : network_(std::move(network)),
        nodes_({.node_arguments = {"--http-serves", "all"}, .network = network_}),
        disks_(KAHUNA_FAILING_SYNC, {{"HANGING_SYNC_WHILE", switch_of("hanging")}, {"SLOW_SYNC_WHILE", switch_of("slow")}}) {
    nodes_.start_all_and_wait();
  }

  std::vector<event> events() {
    const auto heal = [this](int, int) { network_->heal(); };
    const auto with_others = [this](bool is_outgoing) {
      return [this, is_outgoing](int leader, int) {
        for (int node = 1; node <= nodes_.size(); ++node)
          if (node != leader) network_->cut_one_way(is_outgoing ? leader : node, is_outgoing ? node : leader);
      };
    };
    const auto disk = [this](const std::string& name, const std::string& how) {
      return event{name,
                   [this, how](int leader, int) { std::ofstream(switch_of(how)) << '/' + nodes_.node_name(leader) + '/'; },
                   [this, how](int, int) { std::filesystem::remove(switch_of(how)); }, [this] { forget_failures(); }};
    };
    return {
        {"leaders spread", [this](int, int) { place_leaders("spread"); }, [this](int, int) { place_leaders("auto"); }},
        {"leaders gather", [this](int, int) { place_leaders("auto"); }, [](int, int) {}, [this] { place_leaders("spread"); }},
        {"transfer-leader", [this](int, int other) { order({"transfer-leader", "0", nodes_.node_name(other)}); }},
        {"drain", [this](int leader, int) { order({"drain", nodes_.node_name(leader), "wait", "30s"}); },
         [this](int leader, int) { nodes_.stop(leader); }},
        {"SIGTERM", [this](int leader, int) { nodes_.stop(leader); }},
        {"leader killed", [this](int leader, int) { nodes_.kill(leader); }},
        {"leader stopped", [this](int leader, int) { nodes_.pause(leader); },
         [this](int leader, int) { nodes_.resume(leader); }},
        {"leader cut off", [this](int leader, int) { network_->isolate(leader); }, heal},
        {"leader cannot send", with_others(true), heal},
        {"leader cannot receive", with_others(false), heal},
        {"one link cut one way", [this](int leader, int other) { network_->cut_one_way(leader, other); }, heal},
        disk("syncs take 200 ms", "slow"),
        disk("disk hangs", "hanging"),
    };
  }

  void measure(const event& what, int rounds) {
    figures by_library, by_http;
    for (int round = 0; round < rounds; ++round) {
      what.prepare();
      const int leader = nodes_.busiest_leader();
      const int other = leader % nodes_.size() + 1;
      auto client = connect_or_fail(nodes_.endpoints(), timeout);
      writer library([&] { return client.set(set_of("by/library", "v")).has_value(); });
      writer http([host = nodes_.host(other), port = nodes_.http_port(other)] { return put(host, port); });
      // The event meets the heartbeats in another phase each time.
      pause_briefly(milliseconds(200 + 7 * round));
      what.cause(leader, other);
      const auto caused_at = steady_clock::now();
      KAHUNA_CHECK(eventually(timeout, [&] { return library.is_calm_since(caused_at) && http.is_calm_since(caused_at); }),
                   what.name);
      library.stop();
      http.stop();
      by_library.add(library);
      by_http.add(http);
      what.repair(leader, other);
      settle();
    }
    std::printf("%-22s", what.name.c_str());
    by_library.print();
    by_http.print();
    std::printf("\n");
    std::fflush(stdout);
  }

 private:
  std::string switch_of(const std::string& name) const { return (switches_.path() / name).string(); }

  void order(std::vector<std::string> words) {
    words.insert(words.begin(), "cluster");
    const auto said = nodes_.run_cli(1, std::move(words));
    KAHUNA_CHECK(said.status == 0, said.output, said.error);
  }

  // Returns when the leaders are spread evenly, or when they are gathered and at rest.
  void place_leaders(const std::string& how) {
    order({"set", "leaders", how});
    const auto has_moved = [&] {
      const auto seen = nodes_.view(1);
      if (!seen || !seen->has_leader_everywhere()) return false;
      const auto led = seen->led();
      const auto [fewest, most] = std::ranges::minmax(led | std::views::values);
      return how == "spread" ? std::ssize(led) == nodes_.size() && most - fewest <= 1 : led.size() == 1;
    };
    KAHUNA_CHECK(eventually(timeout, has_moved, milliseconds(100)), how);
    if (how != "spread") settle();
  }

  // A leader on a slow disk does not hand over to nodes that have failed in the last rounds.
  void forget_failures() {
    for (int node = 1; node <= nodes_.size(); ++node) nodes_.stop(node);
    settle();
  }

  void settle() {
    nodes_.start_all_and_wait();
    for (int node = 1; node <= nodes_.size(); ++node) KAHUNA_CHECK(!nodes_.wait_until_caught_up(node, timeout), node);
    static_cast<void>(nodes_.settled_terms());
  }

  std::shared_ptr<network_lab> network_;
  temporary_directory switches_;
  cluster nodes_;
  preload disks_;
};

}  // namespace

int main(int argc, char** argv) {
  const int rounds = argc > 1 ? static_cast<int>(std::strtol(argv[1], nullptr, 10)) : 0;
  if (rounds < 1) {
    std::fprintf(stderr, "usage: measure_waits ROUNDS [WORD...]\n");
    return 2;
  }
  auto network = network_lab::open(3);
  if (network == nullptr) {
    std::fprintf(stderr, "network namespaces cannot be made; run this as root\n");
    return 1;
  }
  const std::vector<std::string> words(argv + 2, argv + argc);
  stage nodes(std::move(network));
  auto events = nodes.events();
  std::erase_if(events, [&](const event& one) {
    const auto is_named = [&](const std::string& word) { return one.name.contains(word); };
    return !words.empty() && std::ranges::none_of(words, is_named);
  });
  if (events.empty()) {
    std::fprintf(stderr, "no event has one of these words in its name; leave them out to measure all events\n");
    return 2;
  }
  std::printf("%-22s %31s %31s\n%-22s", "longest wait, in ms", "library", "HTTP", "");
  for (int client = 0; client < 2; ++client) std::printf(" %7s %7s %7s %7s", "median", "90%", "most", "errors");
  std::printf("\n");
  for (const auto& one : events) nodes.measure(one, rounds);
  return 0;
}
