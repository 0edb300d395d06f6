#define CAF_SUITE cluster_overview
#include "client/cluster_overview.hpp"

#include "caf/test/unit_test.hpp"
#include "client/internal/cluster_inquiry.hpp"

using namespace kahuna;
using namespace kahuna::client;
using messages::cluster_reply;
using raft::role_kind;

namespace {

constexpr node_id n1{1};
constexpr node_id n2{2};
constexpr node_id n3{3};
constexpr instant start{std::chrono::hours(1)};

// One partition on three nodes.
routing::partition_map one_partition() { return routing::form_cluster({{"n1", "h:1"}, {"n2", "h:2"}, {"n3", "h:3"}}, 1, 3); }

cluster_reply said(node_id node, std::vector<node_id> alive, std::uint64_t term, node_id leader, role_kind role,
                   std::uint64_t commit, std::uint64_t applied) {
  return {0,
          node,
          std::move(alive),
          {{partition_id{0}, term_id{term}, leader}},
          {{partition_id{0}, role, term_id{term}, log_index{commit}, log_index{applied}, ""}}};
}

}  // namespace

CAF_TEST(all nodes answer) {
  const std::vector<node_id> all{n1, n2, n3};
  const auto overview = merge_views(
      one_partition(), {said(n2, all, 4, n2, role_kind::leader, 30, 30), said(n1, all, 4, n2, role_kind::follower, 28, 27),
                        said(n3, all, 4, n2, role_kind::follower, 31, 31)});
  CAF_CHECK_EQUAL(overview.answered_by, "n2");
  CAF_CHECK_EQUAL(overview.cluster_id.size(), 16u);
  CAF_REQUIRE_EQUAL(overview.members.size(), 3u);
  CAF_CHECK_EQUAL(overview.members[1].name, "n2");
  CAF_CHECK_EQUAL(overview.members[1].address, "h:2");
  CAF_CHECK_EQUAL(overview.members[1].partitions_led, 1u);
  for (const auto& member : overview.members) CAF_CHECK(member.is_alive);
  CAF_REQUIRE_EQUAL(overview.partitions.size(), 1u);
  const auto& partition = overview.partitions[0];
  CAF_CHECK_EQUAL(partition.leader.value_or("none"), "n2");
  CAF_CHECK_EQUAL(partition.term, 4u);
  CAF_REQUIRE_EQUAL(partition.replicas.size(), 3u);
  CAF_CHECK_EQUAL(partition.replicas[0].state->lag.value_or(99), 3u);
  CAF_CHECK_EQUAL(partition.replicas[1].state->lag.value_or(99), 0u);
  CAF_CHECK_EQUAL(partition.replicas[2].state->lag.value_or(99), 0u);  // asked after the leader was: ahead of it
  CAF_REQUIRE(partition.leading() != nullptr);
  CAF_CHECK_EQUAL(partition.leading()->commit_index, 30u);
}

CAF_TEST(an old promise is a trouble that names its anchor) {
  auto reply = said(n1, {n1}, 4, n1, role_kind::leader, 5, 5);
  reply.replicas[0].promise_anchor = partition_id{7};
  reply.replicas[0].promise_age_ms = 4'999;
  CAF_CHECK(merge_views(one_partition(), {reply}).members[0].troubles.empty());
  reply.replicas[0].promise_age_ms = 12'000;
  const auto overview = merge_views(one_partition(), {reply});
  CAF_CHECK_EQUAL(overview.members[0].troubles.at(0),
                  "a transaction has blocked keys of partition 0 for 12 s, and only partition 7 can decide it; check that a "
                  "majority of its replicas is running");
}

CAF_TEST(a node that does not answer is down and its replica unknown) {
  const auto overview = merge_views(one_partition(), {said(n1, {n1, n2}, 4, n1, role_kind::leader, 5, 5),
                                                      said(n2, {n1, n2}, 4, n1, role_kind::follower, 5, 4)});
  CAF_CHECK(!overview.members[2].is_alive);
  CAF_CHECK(!overview.partitions[0].replicas[2].state.has_value());
  CAF_CHECK_EQUAL(overview.partitions[0].replicas[1].state->lag.value_or(99), 1u);
}

CAF_TEST(a leader that has stepped down is believed before those that have only heard of it) {
  const auto map = routing::form_cluster({{"n1", "h:1"}, {"n2", "h:2"}, {"n3", "h:3"}, {"n4", "h:4"}}, 1, 3);
  const auto former = map.placements[0].voters.front();
  auto other = n1;
  while (std::ranges::count(map.placements[0].voters, other) != 0) other = node_id{other.value + 1};
  const cluster_reply heard{0, other, {former, other}, {{partition_id{0}, term_id{4}, former}}, {}};
  const auto leader_if_in = [&](std::uint64_t term) {
    const auto own = said(former, {former, other}, term, no_node, role_kind::follower, 5, 5);
    return merge_views(map, {heard, own}).partitions[0].leader;
  };
  CAF_CHECK(!leader_if_in(4));
  // It was asked before its election.
  CAF_CHECK(leader_if_in(3));
}

CAF_TEST(the highest term says who leads) {
  // n3 was cut off as leader of term 4, and does not know of term 5 yet.
  const auto overview = merge_views(
      one_partition(), {said(n3, {n3}, 4, n3, role_kind::leader, 5, 5), said(n1, {n1, n2}, 5, n1, role_kind::leader, 9, 9),
                        said(n2, {n1, n2}, 5, n1, role_kind::follower, 9, 9)});
  CAF_CHECK_EQUAL(overview.partitions[0].leader.value_or("none"), "n1");
  CAF_CHECK_EQUAL(overview.partitions[0].term, 5u);
  CAF_CHECK_EQUAL(overview.partitions[0].replicas[2].state->lag.value_or(99), 4u);
}

CAF_TEST(an election under way has no leader though an older term had one) {
  const auto overview = merge_views(one_partition(), {said(n1, {n1, n2}, 4, n3, role_kind::follower, 5, 5),
                                                      said(n2, {n1, n2}, 5, no_node, role_kind::candidate, 5, 5)});
  CAF_CHECK(!overview.partitions[0].leader.has_value());
  CAF_CHECK_EQUAL(overview.partitions[0].term, 5u);
  CAF_CHECK(!overview.partitions[0].replicas[0].state->lag.has_value());
}

CAF_TEST(the term of a replica that no other follows does not count) {
  // n3 is cut off from the others, and campaigns in terms of its own.
  const std::vector<node_id> both{n1, n2};
  const auto lonely = said(n3, {n3}, 40, no_node, role_kind::candidate, 90, 90);
  const auto served = merge_views(one_partition(), {lonely, said(n1, both, 5, n1, role_kind::leader, 9, 9),
                                                    said(n2, both, 5, n1, role_kind::follower, 9, 9)});
  CAF_CHECK_EQUAL(served.partitions[0].leader.value_or("none"), "n1");
  CAF_CHECK_EQUAL(served.partitions[0].term, 5u);
  // Where a second one is in a later term the leader has lost its majority.
  const auto lost = merge_views(one_partition(), {lonely, said(n1, both, 5, n1, role_kind::leader, 9, 9),
                                                  said(n2, both, 6, no_node, role_kind::candidate, 9, 9)});
  CAF_CHECK(!lost.partitions[0].leader.has_value());
  CAF_CHECK_EQUAL(lost.partitions[0].term, 40u);
}

CAF_TEST(a leader whom nobody reaches leads nothing) {
  const auto gone = merge_views(one_partition(), {said(n1, {n1, n2}, 4, n3, role_kind::follower, 5, 5)});
  CAF_CHECK(!gone.partitions[0].leader.has_value());
  // This client does not reach it, the other nodes do.
  const auto hidden = merge_views(one_partition(), {said(n1, {n1, n2, n3}, 4, n3, role_kind::follower, 5, 5)});
  CAF_CHECK_EQUAL(hidden.partitions[0].leader.value_or("none"), "n3");
  CAF_CHECK(!hidden.members[2].is_alive);
}

CAF_TEST(what nodes may say amiss is left out) {
  cluster_reply odd = said(n1, {n1, node_id{77}}, 4, node_id{77}, role_kind::follower, 5, 5);
  odd.leaders.push_back({partition_id{900}, term_id{9}, n1});
  odd.replicas.push_back({partition_id{900}, role_kind::leader, term_id{9}, log_index{1}, log_index{1}, ""});
  const auto overview = merge_views(one_partition(), {odd, odd, said(node_id{77}, {}, 1, n1, role_kind::leader, 1, 1)});
  CAF_CHECK_EQUAL(overview.partitions.size(), 1u);
  CAF_CHECK_EQUAL(overview.members.size(), 3u);
  const auto nothing = merge_views(one_partition(), {});
  CAF_CHECK_EQUAL(nothing.answered_by, "");
  CAF_CHECK(!nothing.members[0].is_alive);
}

CAF_TEST(the leaders term and the map say which log a partition has) {
  using routing::log_state;
  auto map = routing::form_cluster({{"n1", "h:1"}}, 2, 1);
  const auto log_by = [&](std::uint64_t term) {
    const cluster_reply reply{0, n1, {n1}, {{partition_id{1}, term_id{term}, n1}}, {}};
    return merge_views(map, {reply}).partitions[1].log;
  };
  const auto shared = routing::shared_term_bit + 4;
  CAF_CHECK(log_by(4) == log_state::own);
  CAF_CHECK(log_by(shared) == log_state::returning);
  map.sharing = 1;
  CAF_CHECK(log_by(4) == log_state::joining);
  CAF_CHECK(log_by(shared) == log_state::shared);
  // It has had its own log back.
  CAF_CHECK(log_by(2 * routing::shared_term_bit + 4) == log_state::joining);
  map.placements[1].target = map.placements[1].voters;
  CAF_CHECK(log_by(shared) == log_state::returning);
}

CAF_TEST(an inquiry ends when every node has answered or is lost) {
  cluster_inquiry inquiry({7, std::nullopt}, start + std::chrono::seconds(1));
  CAF_CHECK(inquiry.begin_asking(0));
  CAF_CHECK(!inquiry.begin_asking(0));
  CAF_CHECK(inquiry.begin_asking(1));
  CAF_CHECK(!inquiry.is_settled(3, start));
  inquiry.reply_came(0, {7, n1, {}, {}, {}});
  inquiry.reply_came(0, {7, n1, {}, {}, {}});  // doubled
  inquiry.reply_came(1, {6, n2, {}, {}, {}});  // of another question
  inquiry.reply_came(2, {7, n3, {}, {}, {}});  // never asked
  CAF_CHECK_EQUAL(inquiry.replies().size(), 1u);
  inquiry.node_lost(1);
  CAF_CHECK(!inquiry.is_settled(3, start));
  inquiry.node_lost(2);
  CAF_CHECK(inquiry.is_settled(3, start));
  inquiry.node_lost(0);  // after its answer
  CAF_CHECK_EQUAL(inquiry.replies().size(), 1u);
}

CAF_TEST(an inquiry ends at its deadline) {
  cluster_inquiry inquiry({7, std::nullopt}, start + std::chrono::seconds(1));
  CAF_CHECK(inquiry.begin_asking(0));
  CAF_CHECK(!inquiry.is_settled(1, start + std::chrono::milliseconds(999)));
  CAF_CHECK(inquiry.is_settled(1, start + std::chrono::seconds(1)));
}

CAF_TEST(who is let in by a node and until when its certificate is good) {
  auto reply = said(n1, {n1, n2}, 4, n1, role_kind::leader, 30, 30);
  messages::node_condition own{n1, {}}, other{n2, {}};
  own.openness = messages::openness::secured;
  own.certificate_until_ms = 5;
  other.openness = messages::openness::open;
  reply.conditions = {own, other};
  const auto overview = merge_views(one_partition(), {reply});
  CAF_CHECK(overview.members[0].openness == messages::openness::secured);
  CAF_CHECK_EQUAL(overview.members[0].certificate_until_ms, 5u);
  CAF_CHECK(overview.members[1].openness == messages::openness::open);
  CAF_CHECK(overview.members[2].openness == messages::openness::unknown);
}

CAF_TEST(a full disk refuses data only while another node is away) {
  auto reply = said(n1, {n1, n2, n3}, 4, n1, role_kind::leader, 30, 30);
  reply.conditions = {{n1, {}, format_level_max, routing::disk_room::full}};
  reply.conditions[0].history_options.age_ms_max = 5;
  CAF_CHECK(merge_views(one_partition(), {reply}).partitions[0].takes_data);
  reply.alive.pop_back();
  const auto overview = merge_views(one_partition(), {reply});
  CAF_CHECK(!overview.partitions[0].takes_data && overview.members[0].is_disk_full && !overview.members[1].is_disk_full);
  CAF_CHECK(overview.history_options.at(0).age_ms_max == 5u);
}

CAF_TEST(a guest is shown as sharing although its host has a higher term) {
  auto map = routing::form_cluster({{"n1", "h:1"}}, 3, 1);
  map.hosts = {partition_id{0}, partition_id{1}, partition_id{1}};
  const term_id of_guest{routing::shared_term_bit + 4}, of_host{2 * routing::shared_term_bit + 4};
  const cluster_reply reply{0,
                            n1,
                            {n1},
                            {{partition_id{1}, of_host, n1}, {partition_id{2}, of_guest, n1}},
                            {{partition_id{2}, role_kind::leader, of_host, log_index{1}, log_index{1}, ""}}};
  const auto guest = merge_views(map, {reply}).partitions[2];
  CAF_CHECK(guest.log == routing::log_state::shared);
  CAF_CHECK_EQUAL(guest.term, of_guest.value);
}
