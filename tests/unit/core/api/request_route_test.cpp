#define CAF_SUITE request_route
#include "caf/test/unit_test.hpp"

#include <set>
#include <vector>

#include "core/api/etcd_state.hpp"
#include "core/api/request_route.hpp"
#include "core/base/protobuf.hpp"

using namespace kahuna;
using namespace kahuna::kv;
using routing::may_go;

namespace {

constexpr node_id n1{1};
constexpr node_id n2{2};
constexpr node_id n3{3};

// n1's view of a cluster with one partition.
struct fixture {
  result<request_route> route(const operation& op, may_go way = may_go::anywhere) const {
    return find_route(
        op, way, {n1, map, leaders, connected, ready}, [&](partition_id) { return has_replica; },
        [&](node_id node) { return linked.contains(node); });
  }
  node_id next(may_go way = may_go::anywhere) const {
    const auto found = route(get_request{.key = "k"}, way);
    CAF_REQUIRE(found.has_value());
    CAF_CHECK(found->partition == partition_id{0});
    return found->next;
  }
  std::string refusal(may_go way = may_go::anywhere) const {
    const auto found = route(get_request{.key = "k"}, way);
    CAF_REQUIRE(!found.has_value());
    CAF_CHECK(found.error().code == errc::not_leader);
    return found.error().message;
  }
  void lead(node_id node) { leaders[0].leader = node; }

  routing::partition_map map = routing::form_cluster({{"n1", "h:1"}, {"n2", "h:2"}, {"n3", "h:3"}}, 1, 3);
  std::vector<routing::partition_leader> leaders{{partition_id{0}, term_id{1}, n1}};
  std::set<node_id> connected{n2, n3};
  std::set<node_id> ready;
  std::set<node_id> linked{n2, n3};
  bool has_replica = true;
};

}  // namespace

CAF_TEST_FIXTURE_SCOPE(request_route_tests, fixture)

CAF_TEST(a node that leads asks its own replica) {
  CAF_CHECK(next() == n1);
  CAF_CHECK(next(may_go::nowhere) == n1);
}

CAF_TEST(what another node leads goes there) {
  lead(n3);
  CAF_CHECK(next() == n3);
  CAF_CHECK(next(may_go::to_leader) == n3);
  CAF_CHECK_EQUAL(refusal(may_go::nowhere), "this node does not lead partition 0");
}

CAF_TEST(a node that is said to lead and has no replica asks others) {
  has_replica = false;
  CAF_CHECK(next() == n2);
  CAF_CHECK_EQUAL(refusal(may_go::to_leader), "this node does not lead partition 0");
}

CAF_TEST(without a known leader another node is asked) {
  lead(no_node);
  CAF_CHECK(next() == n2);
  CAF_CHECK_EQUAL(refusal(may_go::to_leader), "partition 0 has no leader now; check that a majority of the nodes is running");
  connected.clear();
  CAF_CHECK_EQUAL(refusal(), "partition 0 has no leader now; check that a majority of the nodes is running");
}

CAF_TEST(a partition that the cluster does not have is refused) {
  const auto found = route(read_clock_request{partition_id{7}});
  CAF_REQUIRE(!found.has_value());
  CAF_CHECK(found.error().code == errc::invalid_argument);
}

CAF_TEST(the moment that is read is found in operations and in steps of transactions) {
  const timestamp moment{77};
  CAF_CHECK(moment_read(get_request{.key = "k"}) == timestamp{});
  CAF_CHECK(moment_read(get_request{.key = "k", .as_of = moment}) == moment);
  CAF_CHECK(moment_read(set_request{.key = "k", .value = "v"}) == timestamp{});
  CAF_CHECK(moment_read(changes_request{.name = "k", .until = moment}) == moment);
  CAF_CHECK(moment_read(changes_request{.name = "k", .after = moment}) == timestamp{});
  const auto state = protobuf::encode(etcd_state_request{.key = "k", .as_of = moment.value});
  CAF_CHECK(moment_read(etcd_read_request{.method = etcd_method::state, .message = state}) == moment);
  CAF_CHECK(moment_read(etcd_read_request{.method = etcd_method::range, .message = state}) == timestamp{});
  transaction_request step;
  step.step = get_request{.key = "k", .as_of = moment};
  CAF_CHECK(moment_read(step) == moment);
  step.step = commit_step{};
  CAF_CHECK(moment_read(step) == timestamp{});
}

CAF_TEST_FIXTURE_SCOPE_END()
