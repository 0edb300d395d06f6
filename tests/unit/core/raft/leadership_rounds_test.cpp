// A node confirms reads of all groups that it leads together, as surely as one by one.
#define CAF_SUITE leadership_rounds
#include "caf/test/unit_test.hpp"

#include <set>
#include <sstream>
#include <string>

#include "core/raft/leadership_rounds.hpp"

using namespace kahuna;
using namespace kahuna::raft;

namespace {

constexpr node_id n1{1}, n2{2}, n3{3}, n4{4};
constexpr partition_id p0{0}, p1{1};
constexpr std::uint64_t timeout = 7;

configuration of(std::vector<node_id> voters, std::vector<node_id> outgoing = {}, std::vector<node_id> learners = {}) {
  return {std::move(voters), std::move(outgoing), std::move(learners)};
}

// Node 1 asks.
struct asking_node {
  replica_states own;
  leadership_rounds rounds{n1, timeout};

  asking_node() {
    for (const auto peer : {n2, n3, n4}) rounds.on_peer(peer, true);
  }

  void knows(partition_id partition, std::uint64_t term, configuration members) {
    tell(own, partition, term, std::move(members));
  }
  void read(partition_id partition, std::uint64_t term, std::uint64_t id) {
    rounds.on_reads({{partition, term_id{term}}, {{id}}});
  }

  // Returns outputs as text: "2? 0@5,1@5" asks node 2 about partitions 0 and 1 in term 5, "0: 7 8" answers reads of partition
  // 0, "0> 7" passes one on.
  std::string does() {
    std::ostringstream out;
    const auto outputs = rounds.take_outputs(own);
    for (const auto& [peer, question] : outputs.questions) {
      numbers[peer] = question.number;
      out << peer << '?';
      for (const auto& led : question.led) out << (led == question.led.front() ? " " : ",") << led.partition << '@' << led.term;
      out << "; ";
    }
    const auto tell_reads = [&](const std::vector<leadership_rounds::reads_of>& all, char what) {
      for (const auto& some : all) {
        out << some.led.partition << what;
        for (const auto& one : some.reads) out << ' ' << one.read_id;
        out << "; ";
      }
    };
    tell_reads(outputs.confirmed, ':');
    tell_reads(outputs.passed_on, '>');
    return out.str();
  }

  // Answers the last question.
  void hear(node_id peer, std::vector<partition_id> unconfirmed = {}) {
    rounds.on_answer(peer, {numbers.at(peer), std::move(unconfirmed)});
  }

  static void tell(replica_states& to, partition_id partition, std::uint64_t term, configuration members) {
    ready news;
    news.role = role_change{role_kind::follower, term_id{term}, no_node, {}};
    news.configuration = configuration_change{std::move(members), log_index{1}, true};
    to.take(partition, news);
  }

  std::map<node_id, std::uint64_t> numbers;
};

}  // namespace

CAF_TEST(one question covers all partitions and one answer is enough with three nodes) {
  asking_node node;
  node.knows(p0, 5, of({n1, n2, n3}));
  node.knows(p1, 6, of({n1, n2, n3}));
  node.read(p0, 5, 7);
  node.read(p1, 6, 7);
  CAF_CHECK_EQUAL(node.does(), "2? 0@5,1@6; 3? 0@5,1@6; ");
  node.hear(n3);
  CAF_CHECK_EQUAL(node.does(), "0: 7; 1: 7; ");
  node.hear(n2);
  CAF_CHECK_EQUAL(node.does(), "");
}

CAF_TEST(reads that come after a question was sent wait for the next one) {
  asking_node node;
  node.knows(p0, 5, of({n1, n2, n3}));
  node.read(p0, 5, 1);
  CAF_CHECK_EQUAL(node.does(), "2? 0@5; 3? 0@5; ");
  node.read(p0, 5, 2);
  node.read(p0, 5, 3);
  CAF_CHECK_EQUAL(node.does(), "");
  node.hear(n2);
  CAF_CHECK_EQUAL(node.does(), "2? 0@5; 0: 1; ");
  // Asked before the reads came.
  node.hear(n3);
  CAF_CHECK_EQUAL(node.does(), "3? 0@5; ");
  node.hear(n3);
  CAF_CHECK_EQUAL(node.does(), "0: 2 3; ");
}

CAF_TEST(answers that are late or doubled confirm nothing) {
  asking_node node;
  node.knows(p0, 5, of({n1, n2, n3}));
  node.read(p0, 5, 1);
  static_cast<void>(node.does());
  const auto first = node.numbers.at(n2);
  node.hear(n2);
  CAF_CHECK_EQUAL(node.does(), "0: 1; ");
  node.read(p0, 5, 2);
  CAF_CHECK_EQUAL(node.does(), "2? 0@5; ");
  node.rounds.on_answer(n2, {first, {}});
  CAF_CHECK_EQUAL(node.does(), "");
  // After a reconnection answers to earlier questions are ignored.
  node.rounds.on_peer(n2, false);
  node.rounds.on_peer(n2, true);
  const auto before = node.numbers.at(n2);
  CAF_CHECK_EQUAL(node.does(), "2? 0@5; ");
  node.rounds.on_answer(n2, {before, {}});
  CAF_CHECK_EQUAL(node.does(), "");
  node.hear(n2);
  CAF_CHECK_EQUAL(node.does(), "0: 2; ");
}

CAF_TEST(an answer counts for the leadership that was asked about) {
  asking_node node;
  node.knows(p0, 5, of({n1, n2, n3}));
  node.read(p0, 5, 1);
  CAF_CHECK_EQUAL(node.does(), "2? 0@5; 3? 0@5; ");
  // The leadership was lost and won again.
  node.knows(p0, 7, of({n1, n2, n3}));
  node.read(p0, 7, 1);
  node.hear(n2);
  CAF_CHECK_EQUAL(node.does(), "2? 0@7; ");
  node.hear(n2);
  CAF_CHECK_EQUAL(node.does(), "0: 1; ");
}

CAF_TEST(a majority of both sets of voters confirms and learners do not count) {
  struct row {
    const char* what;
    configuration members;
    std::vector<node_id> answering;
    bool is_confirmed;
  };
  const row rows[] = {
      {"one of two others", of({n1, n2, n3}), {n2}, true},
      {"none", of({n1, n2, n3}), {}, false},
      {"alone", of({n1}), {}, true},
      {"a learner", of({n1, n2}, {}, {n3}), {n3}, false},
      {"four voters, one other", of({n1, n2, n3, n4}), {n2}, false},
      {"four voters, two others", of({n1, n2, n3, n4}), {n2, n4}, true},
      {"the new voters alone", of({n1, n2, n3}, {n1, n4}), {n2, n3}, false},
      {"both", of({n1, n2, n3}, {n1, n4}), {n2, n4}, true},
      {"a leader that is left out needs the majority of the others", of({n2, n3, n4}), {n2}, false},
      {"and has it", of({n2, n3, n4}), {n2, n3}, true},
  };
  for (const auto& r : rows) {
    asking_node node;
    node.knows(p0, 5, r.members);
    node.read(p0, 5, 1);
    auto done = node.does();
    for (const auto peer : r.answering) {
      if (!node.numbers.contains(peer)) continue;
      node.hear(peer);
      done += node.does();
    }
    if ((done.contains("0: 1")) != r.is_confirmed) CAF_ERROR(r.what << ": " << done);
  }
}

CAF_TEST(reads that no majority can confirm are left to the group) {
  asking_node node;
  node.knows(p0, 5, of({n1, n2, n3}));
  node.read(p0, 5, 1);
  static_cast<void>(node.does());
  node.hear(n2, {p0});
  CAF_CHECK_EQUAL(node.does(), "");
  node.hear(n3, {p0});
  CAF_CHECK_EQUAL(node.does(), "0> 1; ");
  // The replica itself knows a newer term.
  node.read(p0, 5, 2);
  node.knows(p0, 6, of({n1, n2, n3}));
  CAF_CHECK_EQUAL(node.does(), "0> 2; ");
  // Older releases are not asked.
  node.read(p0, 6, 3);
  node.rounds.on_peer(n2, false);
  node.rounds.on_peer(n3, false);
  CAF_CHECK_EQUAL(node.does(), "0> 3; ");
}

CAF_TEST(a read does not wait for an answer for ever) {
  asking_node node;
  node.knows(p0, 5, of({n1, n2, n3}));
  node.knows(p1, 5, of({n1, n4}));
  node.read(p0, 5, 1);
  CAF_CHECK_EQUAL(node.does(), "2? 0@5; 3? 0@5; ");
  // Silent nodes do not delay reads that others confirm.
  node.read(p1, 5, 1);
  CAF_CHECK_EQUAL(node.does(), "4? 1@5; ");
  node.hear(n4);
  CAF_CHECK_EQUAL(node.does(), "1: 1; ");
  for (std::uint64_t i = 0; i < timeout; ++i) node.rounds.tick();
  CAF_CHECK_EQUAL(node.does(), "");
  node.rounds.tick();
  CAF_CHECK_EQUAL(node.does(), "0> 1; ");
  node.read(p0, 5, 2);
  CAF_CHECK_EQUAL(node.does(), "2? 0@5; 3? 0@5; ");
}

CAF_TEST(a node confirms only leaders of its own replicas and of no older term than it knows) {
  replica_states own;
  asking_node::tell(own, p0, 5, of({n1, n2, n3}));
  const auto unconfirmed = [&](partition_id partition, std::uint64_t term) {
    return !own.answer({300, {{partition, term_id{term}}}}).unconfirmed.empty();
  };
  CAF_CHECK(unconfirmed(p0, 4));
  CAF_CHECK(!unconfirmed(p0, 5));
  CAF_CHECK(!unconfirmed(p0, 6));
  CAF_CHECK(unconfirmed(p1, 5));
  CAF_CHECK_EQUAL(own.answer({300, {}}).number, 300u);
}

CAF_TEST(only the quickest nodes that make a majority are asked) {
  asking_node node;
  node.knows(p0, 5, of({n1, n2, n3}));
  node.read(p0, 5, 1);
  CAF_CHECK_EQUAL(node.does(), "2? 0@5; 3? 0@5; ");
  node.hear(n3);
  CAF_CHECK_EQUAL(node.does(), "0: 1; ");
  node.hear(n2);
  node.rounds.tick();
  node.read(p0, 5, 2);
  CAF_CHECK_EQUAL(node.does(), "3? 0@5; ");
  // A late node is not waited for.
  node.rounds.tick();
  CAF_CHECK_EQUAL(node.does(), "");
  node.rounds.tick();
  CAF_CHECK_EQUAL(node.does(), "2? 0@5; ");
  node.hear(n2);
  CAF_CHECK_EQUAL(node.does(), "0: 2; ");
  node.hear(n3);
  // Nor is one with a newer leader, or out of reach.
  node.read(p0, 5, 3);
  CAF_CHECK_EQUAL(node.does(), "3? 0@5; ");
  node.hear(n3, {p0});
  CAF_CHECK_EQUAL(node.does(), "2? 0@5; ");
  node.hear(n2);
  CAF_CHECK_EQUAL(node.does(), "0: 3; ");
  node.rounds.on_peer(n3, false);
  node.read(p0, 5, 4);
  CAF_CHECK_EQUAL(node.does(), "2? 0@5; ");
}

CAF_TEST(all nodes are asked now and then to find the quickest) {
  asking_node node;
  node.knows(p0, 5, of({n1, n2, n3, n4}));
  std::uint64_t id = 0;
  std::set<std::string> asked;
  for (std::uint64_t tick = 0; tick < 200; ++tick) {
    node.rounds.tick();
    node.read(p0, 5, ++id);
    const auto questions = node.does();
    asked.insert(questions);
    for (const auto peer : {n4, n3, n2})
      if (questions.find(std::to_string(peer.value) + '?') != std::string::npos) node.hear(peer);
    static_cast<void>(node.does());
  }
  CAF_CHECK(asked.contains("2? 0@5; 3? 0@5; 4? 0@5; "));
  CAF_CHECK(asked.contains("3? 0@5; 4? 0@5; "));
}
