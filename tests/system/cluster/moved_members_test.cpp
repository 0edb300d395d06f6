// Members return at other loopback addresses: one, all at once, and a lone one that others then join.
#define CAF_SUITE system_moved_members
#include "caf/test/unit_test.hpp"

#include <csignal>
#include <deque>
#include <filesystem>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <vector>

#include "tests/support/cluster/cluster_fixture.hpp"
#include "tests/support/eventually.hpp"
#include "tests/support/loads/register_load.hpp"
#include "tests/support/socket.hpp"

using namespace kahuna::testing;
using nlohmann::json;

namespace {

constexpr milliseconds timeout(60'000);
constexpr milliseconds interval(20);

// Nodes with addresses of their own.
class movers {
 public:
  struct mover {
    std::string name;
    std::string host;
    int port = free_port();
    int http_port = free_port();
    std::optional<process> running{};

    std::string address() const { return host + ":" + std::to_string(port); }
  };

  mover& add(const std::string& name, const std::string& host) { return all.emplace_back(mover{name, host}); }

  void start(mover& node, const std::vector<std::string>& more = {}) {
    std::vector<std::string> command{node_program(),
                                     "--node-id",
                                     node.name,
                                     "--listen",
                                     node.address(),
                                     "--http",
                                     "127.0.0.1:" + std::to_string(node.http_port),
                                     "--data-dir",
                                     data_directory(node).string(),
                                     "--partitions",
                                     "4"};
    command.insert(command.end(), more.begin(), more.end());
    const auto log = directory_.path() / (node.name + ".log");
    node.running.emplace(command, process_files{{}, log, log});
  }

  void stop(mover& node) {
    node.running->send(SIGTERM);
    CAF_REQUIRE(node.running->wait(timeout).has_value());
  }

  void lose_disk(mover& node) {
    stop(node);
    std::filesystem::remove_all(data_directory(node));
  }
  std::filesystem::path data_directory(const mover& node) const { return directory_.path() / node.name; }

  // Waits until the node exits with status 2, and its last line has these words.
  void require_refused(mover& node, const std::string& words) const {
    const auto ended = node.running->wait(timeout);
    const auto text = log(node);
    if (!ended || ended->status != 2 || text.find(words, text.rfind("kahuna-node: ")) == std::string::npos) CAF_FAIL(text);
  }

  // Adds members until there are so many.
  void grow_to(std::size_t count) {
    while (all.size() < count) {
      const auto number = std::to_string(all.size() + 1);
      auto& next = add("n" + number, "127.0.0." + number);
      CAF_REQUIRE_EQUAL(order(all.front(), "cluster add " + next.name + "=" + next.address()).value("status", ""), "waiting");
      start(next, {"--join", all.front().address()});
      wait_ready(next);
    }
  }

  // Sends the signal to the nodes from this place on.
  void signal_from(std::size_t first, int signal) {
    for (auto i = first; i < all.size(); ++i) all[i].running->send(signal);
  }

  static std::string said(const mover& node) {
    const auto answer = http_get(node.http_port, "/ready");
    return answer ? std::to_string(answer->status) + " " + answer->body : "nothing";
  }

  void wait_ready(mover& node) {
    if (!eventually(
            timeout, [&] { return !node.running->is_running() || said(node).starts_with("200"); }, interval) ||
        !node.running->is_running())
      CAF_FAIL(node.name << " said " << said(node) << "\n" << log(node));
  }

  std::string log(const mover& node) const { return read_file(directory_.path() / (node.name + ".log")); }

  json order(const mover& at, const std::string& command) {
    const auto answer = run({cli_program(), "-c", at.address(), "--timeout", "60000", "--format", "json", "-e", command});
    CAF_MESSAGE(answer.error << answer.output);
    return json::parse(answer.output, nullptr, false);
  }

  std::string initial_cluster() const {
    std::string text;
    for (const auto& node : all) text += (text.empty() ? "" : ",") + node.name + "=" + node.address();
    return text;
  }

  // Whether this node's map has all present addresses.
  bool knows_all(const mover& by) {
    const auto answer = http_get(by.http_port, "/v1/cluster");
    const auto seen = answer ? json::parse(answer->body, nullptr, false) : json();
    if (!seen.is_object() || seen["members"].size() != all.size()) return false;
    for (std::size_t i = 0; i < all.size(); ++i)
      if (seen["members"][i]["address"] != all[i].address() || seen["members"][i]["alive"] != true) return false;
    return true;
  }

  // Forms a cluster of three, and writes a key.
  void form() {
    for (int i = 1; i <= 3; ++i) add("n" + std::to_string(i), "127.0.0." + std::to_string(i));
    for (auto& node : all) start(node, {"--initial-cluster", initial_cluster()});
    for (auto& node : all) wait_ready(node);
    write("first");
  }

  // Forms a cluster of one, writes a key, and restarts the node at this host.
  mover& form_alone(const std::string& later_host) {
    auto& first = add("n1", "127.0.0.1");
    start(first);
    wait_ready(first);
    write("first");
    stop(first);
    first.host = later_host;
    start(first);
    wait_ready(first);
    return first;
  }

  void write(const std::string& value) {
    auto connection = connect_or_fail({all.front().address()}, timeout);
    CAF_REQUIRE(connection.set(set_of("k", value)).has_value());
  }
  void check_value(const mover& at, const std::string& value) {
    auto connection = connect_or_fail({at.address()}, timeout);
    const auto got = connection.get(get_of("k"));
    CAF_REQUIRE(got.has_value());
    CAF_CHECK_EQUAL(std::string(got->value.view()), value);
  }

  std::deque<mover> all;

 private:
  temporary_directory directory_;
};

}  // namespace

CAF_TEST(a lone node with the defaults grows to three) {
  movers nodes;
  // It moves so that the others can reach it.
  auto& first = nodes.form_alone("127.0.0.7");
  // Ready means that `cluster add` names the new address.
  CAF_CHECK(nodes.knows_all(first));
  for (const std::string name : {"n2", "n3"}) {
    auto& next = nodes.add(name, "127.0.0." + name.substr(1));
    const auto answer = nodes.order(first, "cluster add " + name + "=" + next.address());
    CAF_REQUIRE_EQUAL(answer.value("status", ""), "waiting");
    CAF_CHECK(answer.value("start", "").find("--join " + first.address()) != std::string::npos);
    nodes.start(next, {"--join", first.address()});
    nodes.wait_ready(next);
  }
  // The cluster serves without the first node.
  nodes.stop(first);
  nodes.check_value(nodes.all[1], "first");
}

CAF_TEST(a member moves and the others find it) {
  movers nodes;
  nodes.form();
  auto& moved = nodes.all[1];
  nodes.stop(moved);
  moved.host = "127.0.0.12";
  moved.port = free_port();
  nodes.start(moved, {"--advertise", moved.address()});
  nodes.wait_ready(moved);
  for (const auto& node : nodes.all) CAF_CHECK(eventually(timeout, [&] { return nodes.knows_all(node); }, interval));
  // The moved node makes a majority with one other.
  nodes.stop(nodes.all[2]);
  nodes.write("second");
  nodes.check_value(moved, "second");
}

CAF_TEST(an operator says where a member has moved to) {
  movers nodes;
  nodes.form();
  auto& moved = nodes.all[2];
  nodes.stop(moved);
  moved.host = "127.0.0.13";
  const auto answer = nodes.order(nodes.all[0], "cluster address n3 " + moved.address());
  CAF_CHECK_EQUAL(answer.value("status", ""), "moved");
  CAF_CHECK_EQUAL(nodes.order(nodes.all[0], "cluster address n3 " + nodes.all[1].address()).value("code", ""),
                  "invalid_argument");
  nodes.start(moved);
  nodes.wait_ready(moved);
  for (const auto& node : nodes.all) CAF_CHECK(eventually(timeout, [&] { return nodes.knows_all(node); }, interval));
}

CAF_TEST(all addresses change at once) {
  movers nodes;
  nodes.form();
  for (auto& node : nodes.all) nodes.stop(node);
  // They also swap hosts.
  const auto port = nodes.all.front().port;
  for (std::size_t i = 0; i < 3; ++i) {
    nodes.all[i].host = "127.0.0." + std::to_string((i + 2) % 3 + 1);
    nodes.all[i].port = i == 2 ? port : nodes.all[i + 1].port;
  }
  for (auto& node : nodes.all) nodes.start(node, {"--initial-cluster", nodes.initial_cluster()});
  for (auto& node : nodes.all) nodes.wait_ready(node);
  for (const auto& node : nodes.all) CAF_CHECK(eventually(timeout, [&] { return nodes.knows_all(node); }, interval));
  nodes.check_value(nodes.all[2], "first");
  nodes.write("second");
}

CAF_TEST(a node that can not be reached says which address the others use) {
  movers nodes;
  nodes.form();
  auto& moved = nodes.all[1];
  nodes.stop(moved);
  moved.host = "127.0.0.14";
  nodes.start(moved);
  const auto expected = "the other members look for this node at 127.0.0.2:" + std::to_string(moved.port);
  CAF_CHECK(eventually(timeout, [&] { return movers::said(moved).contains(expected); }, interval));
  CAF_MESSAGE(movers::said(moved));
}

CAF_TEST(the first node of a grown cluster does not serve a second one) {
  for (const std::string later_host : {"127.0.0.1", "127.0.0.7"}) {
    CAF_MESSAGE(later_host);
    movers nodes;
    auto& first = nodes.form_alone(later_host);
    nodes.grow_to(3);

    // On a busy machine, the others may dial too late for the check at the start.
    const auto is_refused_at_start = [&] {
      nodes.start(first);
      nodes.require_refused(first, "--rejoin and --join");
      return std::filesystem::remove_all(nodes.data_directory(first)) == 0;
    };
    nodes.lose_disk(first);
    CAF_CHECK(eventually(timeout, is_refused_at_start, milliseconds(5'000)));
    // A founder that has moved derives another cluster id, so only the check at its start protects it.
    if (later_host != "127.0.0.1") continue;

    nodes.signal_from(1, SIGSTOP);
    nodes.start(first);
    nodes.wait_ready(first);
    nodes.signal_from(1, SIGCONT);
    nodes.require_refused(first, "another cluster claims this node");
    // It does not serve again, even if no member reaches it.
    nodes.signal_from(1, SIGSTOP);
    nodes.start(first);
    nodes.require_refused(first, "another cluster claims this node");
    nodes.signal_from(1, SIGCONT);

    std::filesystem::remove_all(nodes.data_directory(first));
    nodes.check_value(nodes.all[1], "first");
    nodes.start(first, {"--rejoin", "--join", nodes.all[1].address()});
    nodes.wait_ready(first);
    nodes.check_value(first, "first");
  }
}

CAF_TEST(founders that formed a second cluster stop when the added members reach them) {
  movers nodes;
  nodes.form();
  const auto founders = nodes.initial_cluster();
  nodes.grow_to(5);
  nodes.signal_from(2, SIGSTOP);
  for (const int i : {0, 1}) nodes.lose_disk(nodes.all[i]);
  for (const int i : {0, 1}) nodes.start(nodes.all[i], {"--initial-cluster", founders});
  for (const int i : {0, 1}) nodes.wait_ready(nodes.all[i]);
  nodes.signal_from(2, SIGCONT);
  for (const int i : {0, 1}) nodes.require_refused(nodes.all[i], "another cluster claims this node");
  for (const int i : {2, 3, 4}) CAF_CHECK(nodes.all[i].running->is_running());
}

CAF_TEST(an added member stops a founder without data that waits for the others) {
  movers nodes;
  nodes.form();
  const auto founders = nodes.initial_cluster();
  nodes.grow_to(4);
  auto& first = nodes.all[0];
  nodes.lose_disk(first);
  for (const int i : {1, 2}) nodes.stop(nodes.all[i]);
  nodes.start(first, {"--initial-cluster", founders});
  nodes.require_refused(first, "another cluster claims this node");

  // It has no data, so --rejoin is enough, and lifts the claim.
  for (const int i : {1, 2}) nodes.start(nodes.all[i], {"--initial-cluster", founders});
  for (const int i : {1, 2, 3}) nodes.wait_ready(nodes.all[i]);
  nodes.start(first, {"--initial-cluster", founders, "--rejoin"});
  nodes.wait_ready(first);
  CAF_CHECK(!std::filesystem::exists(nodes.data_directory(first) / "claimed"));
}
