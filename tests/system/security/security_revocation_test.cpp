// Revoked rights are gone at once, whatever happens to nodes and links.
#define CAF_SUITE system_security_revocation
#include "caf/test/unit_test.hpp"

#include <algorithm>
#include <atomic>
#include <deque>
#include <functional>
#include <memory>
#include <thread>

#include "tests/support/callers/wire_client.hpp"
#include "tests/support/cluster/secured_cluster.hpp"
#include "tests/support/timing.hpp"

using namespace kahuna::testing;
using kahuna::errc;
using kahuna::access::right;
namespace client = kahuna::client;
namespace kv = kahuna::kv;
namespace rights = kahuna::access;

namespace {

constexpr milliseconds timeout(5000);

// A busy machine must not change leaders, but the test waits for some elections.
const std::vector<std::string> calm_elections{"--election-timeout", "1000"};

// Writes below w/ as ann. Returns the failure, if any.
using one_write = std::function<std::optional<errc>()>;

// Through any node, with the library's retries.
one_write write_anywhere(const secured_cluster& all, int first_node) {
  const auto connection = std::make_shared<client::client>(all.connect_as("ann", {all.nodes.endpoint(first_node)}));
  return [connection]() -> std::optional<errc> {
    const auto done = connection->set(set_of("w/k", "v"));
    return done ? std::nullopt : std::optional(done.error().code);
  };
}

// Through this node, without retries, to several partitions.
one_write write_at(const secured_cluster& all, int node, std::uint64_t client_id) {
  const auto connection =
      std::make_shared<wire_client>(all.nodes.port(node), (all.ours.folder() / "ann").string(), all.nodes.host(node));
  CAF_REQUIRE(connection->shake_hands(client_id).has_value());
  return [connection, sequence = std::uint64_t{0}]() mutable -> std::optional<errc> {
    const auto key = "w/" + std::to_string(++sequence % 8);
    if (!connection->send(sequence, kv::set_request{.key = key, .value = "v"}, timeout)) return errc::unavailable;
    const auto reply = connection->receive(2 * timeout);
    if (!reply) return errc::timeout;
    const auto* failure = std::get_if<kahuna::error>(&reply->response);
    return failure != nullptr ? std::optional(failure->code) : std::nullopt;
  };
}

// Its requests outlast an election.
client::client connect_patient_admin(const secured_cluster& all) {
  return connect_or_fail(all.nodes.endpoints(), milliseconds(60'000), all.ours.folder() / "admin");
}

// Threads that write, and note when the last successful write began.
class restless_writers {
 public:
  explicit restless_writers(const std::vector<one_write>& writes) {
    for (const auto& write : writes)
      threads_.emplace_back([this, write] {
        while (!should_stop_) {
          const auto began = history_now();
          const auto failure = write();
          if (!failure) {
            ++done_;
            for (auto last = last_began_.load(); last < began && !last_began_.compare_exchange_weak(last, began);) {
            }
            continue;
          }
          if (*failure == errc::permission_denied) ++denied_;
          pause_briefly();
        }
      });
  }
  ~restless_writers() {
    should_stop_ = true;
    for (auto& thread : threads_) thread.join();
  }
  restless_writers(const restless_writers&) = delete;
  restless_writers& operator=(const restless_writers&) = delete;

  bool wait_for_done(int more) const { return wait(done_, more); }
  bool wait_for_denied(int more) const { return wait(denied_, more); }
  std::int64_t last_began() const { return last_began_; }

 private:
  static bool wait(const std::atomic<int>& count, int more) {
    const auto goal = count + more;
    return eventually(milliseconds(60'000), [&] { return count >= goal; });
  }

  std::vector<std::thread> threads_;
  std::atomic<bool> should_stop_{false};
  std::atomic<int> done_{0};
  std::atomic<int> denied_{0};
  std::atomic<std::int64_t> last_began_{0};
};

}  // namespace

CAF_TEST(no request succeeds by a right after its revocation was answered) {
  secured_cluster all({.node_arguments = calm_elections});
  auto admin = connect_patient_admin(all);
  const std::vector<rights::grant> writing{on_prefix(right::write, "w/")};
  must(client::add_user(admin, "ann"));
  must(client::grant(admin, writing, "ann"));
  std::vector<one_write> writes;
  for (int i = 0; i < 6; ++i) writes.push_back(write_anywhere(all, 1 + i % 3));
  restless_writers writers(writes);
  int judged = 0;
  for (const int victim : {0, 3, 1}) {
    CAF_REQUIRE(writers.wait_for_done(100));
    if (victim != 0) all.nodes.kill(victim);
    const auto report = must(client::revoke(admin, writing, "ann"));
    const auto answered = history_now();
    // A running node is rightly named if a busy machine holds it up for a second, and may then accept writes a little longer.
    auto late = report.not_reached;
    CAF_CHECK_EQUAL(std::erase(late, all.nodes.node_name(victim)), victim == 0 ? 0u : 1u);
    if (asserts_times()) CAF_CHECK(late.empty());
    judged += late.empty() ? 1 : 0;
    CAF_CHECK(writers.wait_for_denied(20));
    // It returns with its old rights.
    all.nodes.start_all_and_wait();
    CAF_CHECK(writers.wait_for_denied(20));
    if (late.empty()) CAF_CHECK_LESS(writers.last_began(), answered);
    must(client::grant(admin, writing, "ann"));
  }
  CAF_CHECK_GREATER(judged, 0);
  CAF_CHECK(writers.wait_for_done(100));
}

// A revocation names nodes that it cannot reach; one reached indirectly applies it. KAHUNA_FULL: all ways of cutting. Needs the
// privilege to create network namespaces.
CAF_TEST(a revocation holds while links are cut) {
  const auto network = network_lab::open(3);
  if (!network) {
    CAF_MESSAGE("skipped: network namespaces need a privilege that is missing here");
    return;
  }
  secured_cluster all({.node_arguments = calm_elections, .network = network});
  auto admin = connect_patient_admin(all);
  const std::vector<rights::grant> writing{on_prefix(right::write, "w/")};
  all.ours.user("ann");
  must(client::add_user(admin, "ann"));
  must(client::grant(admin, writing, "ann"));
  std::deque<restless_writers> writers;  // at n1, n2, n3
  for (int node = 1; node <= 3; ++node) {
    const auto id = static_cast<std::uint64_t>(10 * node);
    writers.emplace_back(std::vector{write_at(all, node, id), write_at(all, node, id + 1)});
  }
  for (int round = 0; round < (is_full() ? 20 : 1); ++round) {
    for (const auto& at_node : writers) CAF_REQUIRE(at_node.wait_for_done(20));
    std::optional<cluster_view> view;
    CAF_REQUIRE(eventually(milliseconds(60'000), [&] { return (view = all.nodes.view(1)) && view->has_leader_everywhere(); }));
    const int leader = all.nodes.node_number(view->partitions.front().leader);  // of the record of rights
    const int other = leader % 3 + 1;
    const bool is_cut_off = round % 2 == 0;
    switch (round % 4) {
      case 0:
        network->isolate(other);
        break;
      case 1:
        network->cut(leader, other);
        break;
      case 2:
        network->isolate(leader);
        break;
      case 3:
        network->cut_one_way(leader, other);
        break;
    }
    const auto report = must(client::revoke(admin, writing, "ann"));
    const auto answered = history_now();
    if (!is_cut_off)
      for (const auto& at_node : writers) CAF_CHECK(at_node.wait_for_denied(10));
    network->heal();
    for (int node = 1; node <= 3; ++node) {
      const auto& at_node = writers[static_cast<std::size_t>(node - 1)];
      const auto& named = report.not_reached;
      const bool is_named = std::find(named.begin(), named.end(), all.nodes.node_name(node)) != named.end();
      const bool is_isolated = node == (round % 4 == 0 ? other : leader);
      if (is_cut_off && (is_isolated || asserts_times())) CAF_CHECK_EQUAL(is_named, is_isolated);
      CAF_CHECK(at_node.wait_for_denied(10));
      CAF_MESSAGE("round " << round << ", n" << node << (is_named ? ", named" : "") << ": the last write that was done began "
                           << (at_node.last_began() - answered) / 1'000'000 << " ms after the answer");
      if (!is_named) CAF_CHECK_LESS(at_node.last_began(), answered);
    }
    must(client::grant(admin, writing, "ann"));
  }
}

CAF_TEST(a transaction aborts when its user loses a right) {
  // A transaction ends with its leader.
  secured_cluster all({.node_arguments = slow_elections});
  must(client::add_user(all.admin(), "ann"));
  must(client::grant(all.admin(), {on_prefix(right::write, "a/"), on_prefix(right::write, "b/"), on_prefix(right::read, "a/")},
                     "ann"));
  auto ann = all.connect_as("ann");
  auto begun = must(ann.begin({.timeout = milliseconds(60'000)}));
  must(begun.set(set_of("a/k", "1")));
  must(client::revoke(all.admin(), {on_prefix(right::write, "b/")}, "ann"));
  const auto committed = begun.commit();
  CAF_REQUIRE(!committed.has_value());
  CAF_CHECK(committed.error().code == errc::aborted);
  CAF_CHECK(!must(ann.get(get_of("a/k"))).is_found);
  // Repeated, it is refused only for missing rights.
  const auto write_to = [&](const std::string& key) {
    return ann.run_transaction([&](client::transaction& t) -> std::optional<kahuna::error> {
      const auto done = t.set(set_of(key, "2"));
      return done ? std::nullopt : std::optional(done.error());
    });
  };
  CAF_CHECK(write_to("a/k").has_value());
  const auto denied = write_to("b/k");
  CAF_REQUIRE(!denied.has_value());
  CAF_CHECK(denied.error().code == errc::permission_denied);

  // Read rights lock no other user out.
  must(client::add_user(all.admin(), "eve"));
  must(client::grant(all.admin(), {on_prefix(right::read, "a/")}, "eve"));
  auto eve = all.connect_as("eve");
  auto reading = must(eve.begin({.locking = kv::locking_mode::pessimistic, .timeout = milliseconds(60'000)}));
  CAF_CHECK(must(reading.get(get_of("a/k"))).is_found);
  // Within the client's timeout of 5 s.
  must(ann.set(set_of("a/k", "3")));
}
