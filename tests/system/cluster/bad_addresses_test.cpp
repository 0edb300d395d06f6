// Addresses that cannot be dialed, or lead to a foreign program, are refused. A cluster whose map has one still serves, and can
// remove it.
#define CAF_SUITE system_bad_addresses
#include "caf/test/unit_test.hpp"

#include <filesystem>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "core/replica/system_records.hpp"
#include "messages/codec/portable_archive.hpp"
#include "persistence/data_directory.hpp"
#include "persistence/data_store.hpp"
#include "persistence/index/index_row.hpp"
#include "persistence/record.hpp"
#include "persistence/version_keys.hpp"
#include "tests/support/cluster/cluster_fixture.hpp"
#include "tests/support/eventually.hpp"
#include "tests/support/loads/register_load.hpp"
#include "tests/support/socket.hpp"

using namespace kahuna;
using namespace kahuna::testing;
using nlohmann::json;

namespace {

const std::vector<std::string> bad_addresses{"http://127.0.0.4:4870", "2001:db8::4:4870", "m\xfcnchen:4870", "127.0.0.4:0"};

json order(const cluster& nodes, int at, const std::string& command) {
  const auto said = nodes.run_cli(at, {"--timeout", "60000", "--format", "json", "-e", command});
  CAF_MESSAGE(said.error << said.output);
  return json::parse(said.output, nullptr, false);
}

[[noreturn]] void fail(const error& e) { CAF_FAIL(e.message); }

// Replaces the map in partition 0 of a stopped node, as the node would write it.
void replace_map(persistence::data_directory& directory, const routing::partition_map& map) {
  auto store = persistence::data_store::open(directory.data(), partition_id{0}, fail);
  CAF_REQUIRE(store.has_value());
  auto known = (*store)->latest(replica::partition_map_key);
  CAF_REQUIRE(known && known->has_value());
  auto version = **known;
  version.value = shared_bytes(messages::encode(map));

  const std::string prefix(persistence::partition_bytes, '\0');
  const auto stored = persistence::version_key(prefix, replica::partition_map_key, version.revision, false);
  const auto row = persistence::row_key(prefix, persistence::presence::present, replica::partition_map_key);
  auto batch = directory.data()->make_batch();
  batch->put(persistence::family::main, stored, persistence::encode_record(stored, version));
  batch->put(persistence::family::index, row, persistence::encode_index_row(row, persistence::index_row_of(version)));
  CAF_REQUIRE(!directory.data()->write(*batch, persistence::sync::no));
  CAF_REQUIRE(!directory.data()->flush());
  CAF_REQUIRE(!directory.remember(map));
}

// On a busy machine there may be an election at any moment.
void check_all_serve(cluster& nodes) {
  CAF_CHECK(nodes.wait_ready(milliseconds(60'000)));
  for (int node = 1; node <= nodes.size(); ++node) CAF_CHECK(nodes.is_running(node));
}

}  // namespace

CAF_TEST(an address that can not be dialed is refused by every way in) {
  cluster nodes;
  nodes.start_all_and_wait();
  auto library = connect_or_fail(nodes.endpoints());
  for (const auto& address : bad_addresses) {
    CAF_CHECK_EQUAL(order(nodes, 1, "cluster add n4=" + address).value("code", ""), "invalid_argument");
    CAF_CHECK_EQUAL(order(nodes, 1, "cluster replace n2 n4=" + address).value("code", ""), "invalid_argument");
    const auto asked = library.change_members(routing::add_member{"n4", address});
    CAF_REQUIRE(!asked);
    CAF_CHECK(asked.error().code == errc::invalid_argument);
    CAF_CHECK(asked.error().message.contains("is not of the form HOST:PORT"));
    const temporary_directory directory;
    const auto data = directory.path() / "data";
    for (const auto& option :
         {std::vector<std::string>{"--join", address}, {"--initial-cluster", "n1=127.0.0.1:4870,n4=" + address}}) {
      std::vector<std::string> command{node_program(), "--data-dir", data.string()};
      command.insert(command.end(), option.begin(), option.end());
      const auto said = run(command);
      CAF_CHECK_EQUAL(said.status, 2);
      CAF_CHECK(said.error.contains("is not of the form HOST:PORT"));
      CAF_CHECK(!std::filesystem::exists(data));
    }
  }
  // The caret points to the mistake.
  const auto shown = nodes.run_cli(1, {"-e", "cluster add n4=http://127.0.0.4:4870"});
  CAF_CHECK(shown.error.find("cluster add n4=http://127.0.0.4:4870\n" + std::string(17, ' ') + "^") != std::string::npos);
  check_all_serve(nodes);
}

CAF_TEST(a foreign node at the address of a new member does not stop any node) {
  cluster nodes;
  nodes.start_all_and_wait();
  cluster others({.nodes = 1});
  // Its terms are higher, so a client that heard of its leaders would accept them.
  for (int start = 0; start < 4; ++start) {
    others.start_all_and_wait();
    if (start < 3) CAF_REQUIRE(others.stop(1).has_value());
  }
  // A handover fails if it takes longer than an election timeout.
  const auto is_moved = [&] { return nodes.run_cli(1, {"cluster", "transfer-leader", "0", "n2"}).status == 0; };
  CAF_CHECK(eventually(milliseconds(60'000), is_moved, milliseconds(100)));
  // Addresses of n1 itself, and of another cluster's node.
  CAF_CHECK_EQUAL(order(nodes, 1, "cluster add n4=localhost:" + std::to_string(nodes.port(1))).value("status", ""), "waiting");
  CAF_CHECK_EQUAL(order(nodes, 1, "cluster add n5=" + others.endpoint(1)).value("status", ""), "waiting");
  const auto have_met = [&] {
    bool is_noted = true;
    for (int node = 1; node <= 3; ++node) is_noted &= !nodes.is_running(node) || nodes.log(node).contains("refused by node");
    return is_noted;
  };
  CAF_CHECK(eventually(milliseconds(30'000), have_met));
  check_all_serve(nodes);
  CAF_CHECK_EQUAL(order(nodes, 2, "cluster remove n4").value("status", ""), "removed");
  CAF_CHECK_EQUAL(order(nodes, 3, "cluster remove n5").value("status", ""), "removed");
  check_all_serve(others);
}

CAF_TEST(status names an address that leads to another cluster) {
  cluster one({.nodes = 1}), other({.nodes = 1});
  one.start_all_and_wait();
  other.start_all_and_wait();
  const auto addresses = one.endpoint(1) + ',' + other.endpoint(1);
  const auto is_named = [&] {
    return run({cli_program(), "--connect", addresses, "status"}).output.contains(" leads to another cluster");
  };
  CAF_CHECK(eventually(milliseconds(10'000), is_named));
  CAF_CHECK_EQUAL(one.run_cli(1, {"status"}).output.find("another cluster"), std::string::npos);
}

CAF_TEST(founders may have different options and status names them) {
  cluster nodes;
  nodes.set_arguments(3, {"--election-timeout", "500ms", "--max-value-size", "2MiB"});
  nodes.start_all_and_wait();
  check_all_serve(nodes);
  CAF_CHECK_EQUAL(
      order(nodes, 1, "status")["differing_options"].dump(),
      R"(["n3 has --election-timeout 500ms, but n1, n2 do not","n3 has --max-value-size 2MiB, but n1, n2 do not"])");
}

CAF_TEST(a late founder that cannot vote says so) {
  cluster nodes;
  for (const int node : {1, 2}) nodes.start(node);
  CAF_REQUIRE(nodes.wait_ready(milliseconds(60'000)));
  nodes.kill(1);
  nodes.start(3);
  const auto says = [&](const std::string& text) { return nodes.run_cli(2, {"status"}).output.contains(text); };
  CAF_CHECK(
      eventually(milliseconds(30'000), [&] { return says("n3: not ready: this node has no data yet"); }, milliseconds(200)));
  CAF_CHECK(says("16 partitions have no quorum"));
}

// Older nodes accepted addresses that cannot be dialed.
CAF_TEST(a cluster whose map has such an address starts and can remove that member) {
  cluster nodes({.nodes = 1});
  nodes.start_all_and_wait();
  CAF_REQUIRE_EQUAL(nodes.run_cli(1, {"--set", "k", "--value", "v"}).status, 0);
  CAF_REQUIRE(nodes.stop(1).has_value());
  {
    const auto path = nodes.data_directory(1).string();
    auto found = persistence::data_directory::inspect(path);
    auto identity = found.value().value();
    auto map = identity.newest;
    for (const auto& address : bad_addresses) {
      map.members.push_back(
          {map.next_node, "n" + std::to_string(map.next_node.value), address, "", routing::member_state::joining, {}});
      ++map.next_node;
    }
    ++map.version;
    auto opened = persistence::data_directory::open(path, identity, fail);
    replace_map(*opened.value(), map);
  }
  nodes.start(1);
  CAF_REQUIRE(eventually(milliseconds(60'000), [&] { return !nodes.is_running(1) || nodes.is_ready(1); }));
  CAF_REQUIRE(nodes.is_running(1));
  CAF_CHECK(nodes.run_cli(1, {"--get", "k"}).output.contains(" v"));
  // Some addresses are not valid UTF-8.
  const auto answer = http_get(nodes.http_port(1), "/v1/cluster", milliseconds(20'000));
  CAF_REQUIRE(answer.has_value());
  CAF_CHECK_EQUAL(answer->status, 200);
  const auto members = json::parse(answer->body)["members"];
  CAF_REQUIRE_EQUAL(members.size(), 1 + bad_addresses.size());
  CAF_CHECK_EQUAL(members[1]["state"], "joining");
  for (std::size_t i = 0; i < bad_addresses.size(); ++i)
    CAF_CHECK_EQUAL(order(nodes, 1, "cluster remove n" + std::to_string(i + 2)).value("status", ""), "removed");
  CAF_CHECK_EQUAL(order(nodes, 1, "cluster")["members"].size(), 1u);
}
