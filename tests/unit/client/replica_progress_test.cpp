// What merge_views() makes of replicas that are new or behind.
#define CAF_SUITE replica_progress
#include "caf/test/unit_test.hpp"

#include <map>

#include "client/cluster_overview.hpp"
#include "core/routing/membership/commit_history.hpp"

using namespace kahuna;
using namespace kahuna::client;

namespace {

constexpr node_id n1{1}, n2{2}, n3{3}, n4{4};
constexpr std::uint64_t committed = 5000;
constexpr const char* late = "not ready: 1 partition of this node has not caught up yet";

// Three founders in the zones a, b and c hold four partitions, which n1 leads. A fourth member in zone d has nothing yet.
struct growing {
  growing() {
    map.members.push_back({n4, "n4", "h:4"});
    map.next_node = node_id{5};
    map.replication_factor = 5;
    for (auto& member : map.members) {
      member.zone = std::string(1, static_cast<char>('a' + member.id.value - 1));
      auto& reply = replies[member.id] = {0, member.id, {n1, n2, n3, n4}, {}, {}, {{member.id, {}}}};
      reply.conditions[0].start = 1;
      reply.conditions[0].is_ready = member.id != n4;
      for (partition_id p{0}; p.value < map.partitions; ++p) {
        reply.leaders.push_back({p, term_id{4}, n1});
        if (member.id != n4) hold(member.id, p.value, committed);
      }
    }
  }

  void hold(node_id node, std::uint32_t partition, std::uint64_t index) {
    auto& reports = replies[node].replicas;
    std::erase_if(reports, [&](const auto& report) { return report.partition.value == partition; });
    const auto role = node == n1 ? raft::role_kind::leader : raft::role_kind::follower;
    reports.push_back({partition_id{partition}, role, term_id{4}, log_index{index}, log_index{index}, ""});
  }
  void complain(node_id node, std::vector<std::string> troubles) {
    replies[node].conditions[0].is_ready = false;
    replies[node].conditions[0].troubles = std::move(troubles);
  }
  void lose_leader(std::uint32_t partition) {
    for (auto& [node, reply] : replies) {
      reply.leaders[partition].leader = no_node;
      for (auto& report : reply.replicas)
        if (report.partition.value == partition) report.role = raft::role_kind::follower;
    }
  }
  cluster_overview look() const {
    std::vector<messages::cluster_reply> all;
    all.reserve(replies.size());
    for (const auto& [node, reply] : replies) all.push_back(reply);
    return merge_views(map, all);
  }
  std::size_t may_fail() const { return look().failures_survived; }
  bool has_come(node_id node, const member_progress& wanted) const { return look().members[node.value - 1].progress == wanted; }

  routing::partition_map map = routing::form_cluster({{"n1", "h:1"}, {"n2", "h:2"}, {"n3", "h:3"}}, 4, 3);
  std::map<node_id, messages::cluster_reply> replies;
};

}  // namespace

CAF_TEST(a joining node counts with the replicas that it has) {
  growing c;
  CAF_CHECK(c.has_come(n4, {0, 4, 0, 0}));
  c.map.placements[0].voters = c.map.placements[1].target = {n1, n2, n3, n4};
  c.hold(n4, 0, committed - 5);
  c.hold(n4, 1, 300);
  // Other troubles say nothing of replicas.
  for (const auto& troubles : {std::vector<std::string>{}, {"the clock of this machine is 2s ahead"}}) {
    c.complain(n4, troubles);
    const auto overview = c.look();
    CAF_CHECK_EQUAL(overview.failures_survived, 1u);
    CAF_CHECK(overview.vital_zones.empty());
    CAF_CHECK_EQUAL(overview.partitions_to_move, 3u);
    CAF_CHECK(overview.partitions[1].replicas[3].is_being_copied && !overview.partitions[0].replicas[3].is_being_copied);
    CAF_CHECK(!overview.members[0].progress);
    CAF_CHECK(c.has_come(n4, {1, 4, 1, committed - 300}));
  }
  c.hold(n4, 0, committed - 1001);
  CAF_CHECK_EQUAL(c.may_fail(), 0u);
}

CAF_TEST(a replica that is being copied does not stand in for a voter) {
  growing c;
  c.map.replication_factor = 3;
  c.map.members[2].state = routing::member_state::leaving;
  c.map.placements[0].target = {n1, n2, n4};
  CAF_CHECK_EQUAL(c.may_fail(), 1u);
  c.replies.erase(n3);
  CAF_CHECK_EQUAL(c.may_fail(), 0u);
  CAF_CHECK((c.look().vital_zones == std::set<std::string>{"a", "b"}));
  CAF_CHECK(!c.look().members[2].progress);
}

CAF_TEST(a voter that is far behind does not count although its node is ready) {
  growing c;
  c.hold(n3, 2, committed - 1000);
  CAF_CHECK_EQUAL(c.may_fail(), 1u);
  CAF_CHECK(!c.look().members[2].progress);
  c.hold(n3, 2, committed - 1001);
  CAF_CHECK_EQUAL(c.may_fail(), 0u);
  CAF_CHECK(c.has_come(n3, {3, 4, 0, 1001}));
  // Neither does one without data, however short the log is, nor one that is not reported.
  c.hold(n1, 2, 3);
  c.hold(n3, 2, 0);
  CAF_CHECK_EQUAL(c.may_fail(), 0u);
  c.replies[n3].replicas.pop_back();
  CAF_CHECK_EQUAL(c.may_fail(), 0u);
}

CAF_TEST(a voter that lacks one old entry does not count and is named) {
  growing c;
  c.replies[n1].replicas[2].long_committed = log_index{committed - 2};
  c.hold(n3, 2, committed - 2);
  CAF_CHECK_EQUAL(c.may_fail(), 1u);
  CAF_CHECK(c.look().members[2].troubles.empty());
  c.hold(n3, 2, committed - 3);
  CAF_CHECK_EQUAL(c.may_fail(), 0u);
  CAF_CHECK(c.has_come(n3, {3, 4, 0, 3}));
  CAF_CHECK(c.look().members[2].trouble_kinds == std::vector<std::string>{"lag"});
  // The node's own report takes the place of that trouble.
  c.complain(n3, {late});
  CAF_CHECK_EQUAL(c.look().members[2].troubles.size(), 1u);
  // A replica that is being copied lacks old entries by plan.
  c.map.placements[2].target = {n1, n2, n3, n4};
  c.hold(n4, 2, 5);
  CAF_CHECK(c.look().members[3].troubles.empty());
}

CAF_TEST(an entry is long committed after three seconds) {
  using namespace std::chrono_literals;
  routing::commit_history commits;
  const instant start{1h};
  for (std::uint64_t tenth = 0; tenth <= 100; ++tenth) {
    commits.note(log_index{tenth + 1}, start + tenth * 100ms);
    const auto old = commits.long_committed(start + tenth * 100ms).value;
    CAF_CHECK(tenth < 30 ? old == 0 : old + 30 <= tenth + 1 && old + 36 >= tenth + 1);
  }
  CAF_CHECK_EQUAL(commits.long_committed(start + 14s).value, 101u);
}

CAF_TEST(a partition lacks its quorum only if too few voters could elect a leader) {
  growing c;
  c.lose_leader(1);
  c.replies.erase(n3);
  CAF_CHECK(!c.look().partitions[1].lacks_quorum);
  c.replies.erase(n2);
  CAF_CHECK(c.look().partitions[1].lacks_quorum);
}

CAF_TEST(each trouble has a kind) {
  growing c;
  c.map.drained = {{n2, 1}, {n3, 1}};
  c.complain(n2, {"the disk is full"});
  c.complain(n3, {"the disk is full"});
  c.replies[n2].conditions[0].trouble_kinds = {"disk"};
  const auto members = c.look().members;
  CAF_CHECK((members[1].trouble_kinds == std::vector<std::string>{"disk", "drain"}));
  CAF_CHECK((members[2].trouble_kinds == std::vector<std::string>{"", "drain"}));
}

CAF_TEST(a late node counts only with the replicas that follow and lack nothing) {
  growing c;
  c.map.placements[0].voters = {n1, n2, n3, n4};
  c.hold(n4, 0, committed);
  c.complain(n3, {late});
  CAF_CHECK_EQUAL(c.may_fail(), 1u);
  c.hold(n3, 1, committed - 1);
  CAF_CHECK_EQUAL(c.may_fail(), 0u);
  CAF_CHECK(c.has_come(n3, {3, 4, 0, 1}));
  c.hold(n3, 1, committed);
  c.complain(n3, {"cut off from the leader of 4 partitions, whose requests go through other nodes"});
  std::erase(c.replies[n3].alive, n1);
  CAF_CHECK_EQUAL(c.may_fail(), 0u);
}

CAF_TEST(no replica counts on a damaged or hanging disk) {
  growing c;
  c.complain(n3, {"a record is wrong; the node replaces its data if the others can do without it"});
  CAF_CHECK_EQUAL(c.may_fail(), 0u);
  c.complain(n3, {});
  CAF_CHECK_EQUAL(c.may_fail(), 1u);
  c.replies[n3].conditions[0].disk = disk_verdict::hanging;
  CAF_CHECK_EQUAL(c.may_fail(), 0u);
}

CAF_TEST(guests are judged by the log that carries them) {
  growing c;
  c.map.sharing = 3;
  for (auto& held : c.map.placements) held.target = {n1, n2, n3, n4};
  for (std::uint32_t p = 1; p < 4; ++p) {
    for (auto& [node, reply] : c.replies) reply.leaders[p].term = term_id{routing::shared_term_bit + 4};
    // These are the positions of the guests' own logs, which rest.
    c.hold(n3, p, 0);
    c.hold(n4, p, 7);
  }
  CAF_CHECK_EQUAL(c.may_fail(), 1u);
  CAF_CHECK(c.has_come(n4, {0, 4, 4, 0}));
  c.hold(n4, 0, committed - 20);
  CAF_CHECK(c.has_come(n4, {0, 4, 4, 20}));
  c.hold(n2, 0, 1000);
  CAF_CHECK_EQUAL(c.may_fail(), 0u);
  CAF_CHECK(c.has_come(n2, {0, 4, 0, committed - 1000}));
}

CAF_TEST(the lag in a log that has begun anew counts only its new entries) {
  growing c;
  for (const auto node : {n1, n2}) c.hold(node, 1, 2 * routing::shared_term_bit + 3);
  const auto overview = c.look();
  CAF_CHECK(overview.partitions[1].replicas[2].state.value_or(replica_state{}).lag == 3u);
  CAF_CHECK_EQUAL(overview.failures_survived, 1u);
}

CAF_TEST(an election is planned only during a change and while no node has a complaint) {
  growing c;
  c.lose_leader(1);
  const auto is_planned = [](const growing& one) { return one.look().partitions[1].is_between_leaders; };
  CAF_CHECK(!is_planned(c));
  c.map.placements[1].target = c.map.placements[1].voters;
  CAF_CHECK(is_planned(c));
  auto waiting = c, down = c, cut = c, old = c;
  waiting.complain(n2, {"not ready: a partition hosted here has no leader: an election is under way"});
  down.replies.erase(n2);
  std::erase(cut.replies[n2].alive, n3);
  old.replies[n2].conditions[0].start = 0;
  for (const auto* one : {&waiting, &down, &cut, &old}) CAF_CHECK(!is_planned(*one));
}
