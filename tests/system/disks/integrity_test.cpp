// Damage and differences between replicas are found although no client reads the keys.
#define CAF_SUITE system_integrity
#include <filesystem>
#include <fstream>

#include "caf/test/unit_test.hpp"
#include "persistence/record.hpp"
#include "persistence/rocksdb/rocksdb_store.hpp"
#include "tests/support/cluster/cluster_fixture.hpp"
#include "tests/support/cluster/metrics_page.hpp"
#include "tests/support/loads/register_load.hpp"

using namespace kahuna;
using namespace kahuna::testing;
namespace fs = std::filesystem;

namespace {

constexpr milliseconds patience(60'000);
constexpr milliseconds interval(100);
const std::string marked_value = "a value that no client reads";

struct checked_cluster : cluster {
  explicit checked_cluster(const std::string& check_interval)
      : cluster(
            {.node_arguments = {"--partitions", "4", "--election-timeout", "3000", "--file-check-interval", check_interval}}) {
    start_all_and_wait();
    std::string lines;
    // Values of this size keep the marked one out of the blocks that a node reads by itself.
    for (int i = 0; i < 200; ++i)
      lines += "set k/" + std::to_string(100 + i) + " '" + (i == 100 ? marked_value : std::string(2000, 'x')) + "'\n";
    CAF_REQUIRE_EQUAL(run_cli(1, {"--timeout", "20s"}, lines).status, 0);
    follower = least_leader();
    CAF_REQUIRE_EQUAL(wait_until_caught_up(follower, patience).value_or(""), "");
    // A node that stops writes its data into tables.
    CAF_REQUIRE(stop(follower).has_value());
  }

  void start_follower() {
    start(follower);
    CAF_REQUIRE(wait_ready(patience));
  }
  run_result verify() { return run_cli(follower % 3 + 1, {"--timeout", "20s", "cluster", "verify"}); }
  double metric(int node, const std::string& name) const { return read_metrics(http_port(node)).sum(name); }

  void flip_marked_bit() const {
    for (const auto& entry : fs::directory_iterator(data_directory(follower) / "data")) {
      const auto table = entry.path().extension() == ".sst" ? read_file(entry.path().string()) : "";
      const auto at = table.find(marked_value);
      // The index has a copy of the value, in a block that the node may read when it starts.
      if (at == std::string::npos || table.contains("nameindex")) continue;
      std::fstream file(entry.path(), std::ios::in | std::ios::out | std::ios::binary);
      file.seekp(static_cast<std::streamoff>(at)).put(static_cast<char>(marked_value.front() ^ 1));
      return;
    }
    CAF_FAIL("no table has the value");
  }

  // As a defect of the program would: every checksum is right afterwards.
  void change_marked_value(persistence::family place) const {
    const auto store =
        persistence::open_rocksdb({.path = (data_directory(follower) / "data").string(), .kept = persistence::journal::none});
    CAF_REQUIRE(store.has_value());
    const auto cursor = (*store)->cursor(place);
    for (cursor->seek(""); cursor->is_valid() && cursor->value().find(marked_value) == std::string_view::npos;) cursor->next();
    CAF_REQUIRE(cursor->is_valid());
    std::string body(*persistence::unseal(cursor->key(), cursor->value()));
    body[body.find(marked_value)] ^= 1;
    persistence::seal(cursor->key(), body);
    const auto batch = (*store)->make_batch();
    batch->put(place, cursor->key(), body);
    CAF_REQUIRE(!(*store)->write(*batch, persistence::sync::no) && !(*store)->flush());
  }

  bool comes_to_log(const std::string& text) {
    const auto is_logged = [&] { return log(follower).contains(text); };
    eventually(patience, [&] { return is_logged() || !is_running(follower); }, interval);
    return is_logged();
  }

  int follower = 0;
};

bool says(const run_result& ran, const std::string& text) {
  if ((ran.output + ran.error).contains(text)) return true;
  CAF_MESSAGE(ran.output << ran.error);
  return false;
}

}  // namespace

CAF_TEST(the background check finds a flipped bit in the table of a follower) {
  checked_cluster nodes("200ms");
  nodes.start_follower();
  CAF_REQUIRE(
      eventually(patience, [&] { return nodes.metric(nodes.follower, "kahuna_file_check_timestamp_seconds") > 0; }, interval));
  CAF_CHECK_GREATER(nodes.metric(nodes.follower, "kahuna_file_check_bytes_total"), 400'000.0 - 2000);
  CAF_CHECK_EQUAL(nodes.metric(nodes.follower, "kahuna_data_replaced_timestamp_seconds"), 0.0);
  nodes.flip_marked_bit();
  CAF_REQUIRE(nodes.comes_to_log("damaged file"));
  CAF_REQUIRE(nodes.comes_to_log("damaged data replaced"));
  CAF_CHECK_GREATER(nodes.metric(nodes.follower, "kahuna_data_replaced_timestamp_seconds"), 0.0);
  CAF_CHECK(says(nodes.verify(), "the replicas agree: 4 partitions, 12 replicas"));
}

CAF_TEST(a verification finds a flipped bit too) {
  checked_cluster nodes("0");
  nodes.flip_marked_bit();
  nodes.start_follower();
  const auto ran = nodes.verify();
  CAF_CHECK_EQUAL(ran.status, 1);
  CAF_CHECK(says(ran, nodes.node_name(nodes.follower) + " has damaged data"));
  CAF_CHECK(nodes.comes_to_log("damaged data replaced"));
}

CAF_TEST(a verification under load names the replica that differs) {
  checked_cluster nodes("200ms");
  const auto name = nodes.node_name(nodes.follower);
  const auto without_one = nodes.verify();
  CAF_CHECK_EQUAL(without_one.status, 1);
  CAF_CHECK(says(without_one, name + " was not compared"));
  nodes.start_follower();
  register_load load(nodes.endpoints());
  load.start();
  CAF_REQUIRE(load.wait_for_answers(200, patience));
  for (int i = 0; i < 5; ++i) CAF_CHECK(says(nodes.verify(), "the replicas agree"));

  CAF_REQUIRE(nodes.stop(nodes.follower).has_value());
  nodes.change_marked_value(persistence::family::index);
  nodes.start_follower();
  CAF_CHECK(says(nodes.verify(), ": " + name + " has a wrong index"));
  CAF_CHECK(eventually(patience, [&] { return nodes.metric(nodes.follower, "kahuna_replica_differs") == 1; }, interval));

  CAF_REQUIRE(nodes.stop(nodes.follower).has_value());
  nodes.change_marked_value(persistence::family::main);
  nodes.start_follower();
  const auto ran = nodes.verify();
  CAF_CHECK_EQUAL(ran.status, 1);
  CAF_CHECK(says(ran, ": " + name + " differs from "));
  CAF_CHECK(eventually(patience, [&] { return nodes.metric(nodes.follower, "kahuna_replica_differs") == 1; }, interval));
  CAF_CHECK_EQUAL(nodes.metric(nodes.follower % 3 + 1, "kahuna_replica_differs"), 0.0);
  // The verdict names only the first trouble, which is a slow disk for a moment if the machine is busy.
  CAF_CHECK(eventually(
      patience, [&] { return says(nodes.run_cli(1, {"status"}), "degraded: " + name + ": its data differs"); }, interval));

  // As the message says.
  CAF_REQUIRE(nodes.stop(nodes.follower).has_value());
  fs::remove_all(nodes.data_directory(nodes.follower));
  nodes.set_arguments(nodes.follower, {"--rejoin"});
  nodes.start_follower();
  CAF_CHECK(eventually(patience, [&] { return nodes.run_cli(1, {"--check", "status"}).status == 0; }, interval));
  CAF_CHECK(says(nodes.verify(), "the replicas agree"));
  load.stop();
  auto reader = connect_or_fail(nodes.endpoints(), milliseconds(20'000));
  CAF_CHECK_EQUAL(joined(load.violations(reader)), "");
}
