// A node believes its own replicas, and other nodes only if they know more.
#define CAF_SUITE leader_table
#include "core/replica/leaders/leader_table.hpp"

#include "caf/test/unit_test.hpp"

using namespace kahuna;

namespace {

constexpr node_id n1{1}, n2{2}, n3{3};

routing::partition_leader word(std::uint64_t term, node_id leader) { return {partition_id{1}, term_id{term}, leader}; }

}  // namespace

CAF_TEST(the leader known to a local replica counts unless a newer term is known) {
  replica::leader_table table(2);
  const auto first = table.take_own(word(3, n1));
  CAF_CHECK(first.is_any && first.is_leader);
  CAF_CHECK(!table.take_own(word(3, n1)).is_any);
  const auto gone = table.take_own(word(3, no_node));
  CAF_CHECK(gone.is_any && !gone.is_leader);
  CAF_CHECK(!table.take_own(word(2, n2)).is_any);
  CAF_CHECK(table.of(partition_id{1}) == word(3, no_node));
  CAF_CHECK(table.of(partition_id{0}).leader == no_node);
}

CAF_TEST(the leader named by another node counts if its term is newer or none is known) {
  replica::leader_table table(2);
  CAF_CHECK(table.take_heard(word(5, n2)).is_leader);
  CAF_CHECK(!table.take_heard(word(5, n3)).is_any);
  CAF_CHECK(!table.take_heard(word(4, n3)).is_any);
  table.take_own(word(6, no_node));
  CAF_CHECK(table.take_heard(word(4, n3)).is_any);
  // From a cluster with more partitions.
  CAF_CHECK(!table.take_heard({partition_id{2}, term_id{9}, n2}).is_any);
}

CAF_TEST(a leader that is found again is new only after an election) {
  replica::leader_table table(2);
  table.take_own(word(3, n1));
  table.take_own(word(3, no_node));
  const auto again = table.take_own(word(3, n1));
  CAF_CHECK(again.is_any && !again.is_leader);
  table.take_own(word(4, no_node));
  CAF_CHECK(table.take_own(word(4, n1)).is_leader);
}

CAF_TEST(a replica that is gone does not lead any more) {
  replica::leader_table table(2);
  table.take_own(word(5, n1));
  table.forget_own(partition_id{1}, n2);
  CAF_REQUIRE_EQUAL(table.led_by(n1).size(), 1u);
  table.forget_own(partition_id{1}, n1);
  CAF_CHECK(table.led_by(n1).empty());
  CAF_CHECK(table.take_heard(word(1, n2)).is_leader);
}

CAF_TEST(a leader that no longer says so is forgotten until it does again) {
  replica::leader_table table(2);
  table.take_own({partition_id{0}, term_id{2}, n1});
  for (int round = 0; round < 10; ++round) {
    table.take_heard(word(5, n2));
    CAF_CHECK(table.forget_silent(n1).empty());
  }
  for (int round = 0; round < 3; ++round) {
    // The word of a former leader does not keep its successor in the table.
    table.take_heard(word(4, n3));
    CAF_CHECK(table.forget_silent(n1).empty());
  }
  CAF_CHECK(table.forget_silent(n1) == std::vector{word(5, no_node)});
  CAF_CHECK(table.forget_silent(n1).empty());
  CAF_CHECK_EQUAL(table.led_by(n1).size(), 1u);
  const auto again = table.take_heard(word(5, n2));
  CAF_CHECK(again.is_any && !again.is_leader);
  CAF_CHECK(table.forget_silent(n1).empty());
}
