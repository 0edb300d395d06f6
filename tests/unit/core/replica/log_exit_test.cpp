// A partition leaves its log only when all voters have all of it, and does not stand still for a voter that may be down.
#define CAF_SUITE log_exit
#include "core/replica/logs/log_exit.hpp"

#include <memory>
#include <utility>
#include <vector>

#include "caf/test/unit_test.hpp"
#include "core/replica/logs/epoch.hpp"
#include "core/replica/logs/joint_entry.hpp"
#include "tests/support/raft_replica.hpp"

using namespace kahuna;
using replica::log_exit;

namespace {

constexpr node_id n1{1}, n2{2}, n3{3};

// A group whose first replica leads.
struct fixture {
  fixture() {
    for (const auto id : {n1, n2, n3}) {
      replicas.push_back(
          std::make_unique<testing::raft_replica>(id, std::vector<node_id>{n1, n2, n3}, raft::raft_options{}, id.value));
      replicas.back()->start(now);
    }
    now = leader().core().election_deadline();
    leader().step(raft::tick{}, now);
    settle();
    CAF_REQUIRE(leader().core().role() == raft::role_kind::leader);
  }

  testing::raft_replica& leader() { return *replicas.front(); }

  // Delivers all messages and finishes all writes, but for the exceptions below.
  void settle() {
    for (bool is_quiet = false; !is_quiet;) {
      is_quiet = true;
      for (auto& from : replicas) {
        while (from->core().has_ready()) {
          is_quiet = false;
          auto ready = from->take_ready();
          if (const auto ended = log_exit().note_committed(ready.committed, now)) from->step(*ended, now);
          if (!ready.committed.empty()) from->step(raft::applied{ready.committed.back().index}, now);
          for (auto& message : ready.messages) {
            const auto to = message.peer;
            if (to == unreached || from->id() == unreached || from->id() == unheard) continue;
            replicas.at(to.value - 1)->step(raft::receive{{from->id(), std::move(message.body)}}, now);
          }
        }
        for (; from->id() != held_up && from->has_write_under_way(); is_quiet = false) from->finish_write(now);
      }
    }
  }

  void propose(std::size_t count) {
    leader().step(raft::propose{leader().core().term(), std::vector<shared_bytes>(count, shared_bytes("x"))}, now);
    settle();
    CAF_REQUIRE(leader().core().commit_index() == leader().core().last_index());
  }

  // With heartbeats.
  void pass(duration time) {
    for (const auto end = now + time; now < end;) {
      now += std::chrono::milliseconds(25);
      leader().step(raft::tick{}, now);
      settle();
    }
  }

  void leave() {
    leader().step(raft::propose{leader().core().term(), {shared_bytes(replica::leave_payload())}}, now);
    settle();
    pass(std::chrono::milliseconds(100));
    CAF_REQUIRE(replicas[1]->core().has_epoch_ended());
  }

  log_exit::outcome look_after(duration waited) { return leaving.look(leader().core(), now + waited); }

  instant now{std::chrono::seconds(100)};
  std::vector<std::unique_ptr<testing::raft_replica>> replicas;
  node_id unreached = no_node;
  node_id unheard = no_node;  // it hears the others
  node_id held_up = no_node;  // by its disk
  log_exit leaving;
};

raft::replica_states with_shared_leader(node_id leader) {
  raft::ready news;
  news.role = raft::role_change{raft::role_kind::follower, term_id{1}, leader, {}};
  raft::replica_states all;
  all.take(replica::shared_log, news);
  return all;
}

}  // namespace

CAF_TEST_FIXTURE_SCOPE(log_exit_tests, fixture)

CAF_TEST(a partition leaves when all voters have the whole log) {
  propose(3);
  leaving.begin({7}, leader().core().term(), now);
  CAF_CHECK(look_after({}) == log_exit::outcome::leaves);
  CAF_CHECK(look_after({}) == log_exit::outcome::undecided);
}

CAF_TEST(a voter that lacks a few entries has a moment to catch up) {
  unreached = n3;
  propose(3);
  leaving.begin({7}, leader().core().term(), now);
  CAF_CHECK(look_after(log_exit::timeout) == log_exit::outcome::undecided);
  CAF_CHECK(look_after(log_exit::timeout + duration(1)) == log_exit::outcome::stays);
}

CAF_TEST(a partition does not wait for a voter that is far behind) {
  unreached = n3;
  propose(300);
  leaving.begin({7}, leader().core().term(), now);
  CAF_CHECK(look_after({}) == log_exit::outcome::stays);
}

CAF_TEST(a leader needs the whole log on its own disk too) {
  held_up = n1;
  propose(1);
  leaving.begin({7}, leader().core().term(), now);
  CAF_CHECK(look_after({}) == log_exit::outcome::undecided);
  held_up = no_node;
  settle();
  CAF_CHECK(look_after({}) == log_exit::outcome::leaves);
}

CAF_TEST(a partition stays while a voter does not answer) {
  propose(1);
  unreached = n3;
  for (int i = 0; i < 2; ++i) {
    now += std::chrono::milliseconds(200);
    leader().step(raft::tick{}, now);
    settle();
  }
  leaving.begin({7}, leader().core().term(), now);
  CAF_CHECK(look_after({}) == log_exit::outcome::undecided);
}

CAF_TEST(a follower takes over a left log in which the leader of the shared log campaigns) {
  const auto& follower = replicas[1]->core();
  const raft::peer_message campaign{n3, raft::vote_request{follower.term() + 1, log_index{1}, follower.term(), true, false}};
  CAF_CHECK(!log_exit::is_late_campaign(follower, campaign));
  replicas[1]->step(raft::take_over{}, now);
  CAF_CHECK(follower.leader() == n1);

  leave();
  CAF_CHECK(log_exit::is_late_campaign(follower, campaign));
  CAF_CHECK(log_exit().is_to_take_over(campaign, with_shared_leader(n3)));
  CAF_CHECK(!log_exit().is_to_take_over(campaign, with_shared_leader(n1)));
  CAF_CHECK(!log_exit().is_to_take_over(campaign, {}));
  replicas[1]->step(raft::take_over{}, now);
  settle();
  CAF_CHECK(follower.role() == raft::role_kind::leader);
  CAF_CHECK(replicas[2]->core().leader() == n2);
}

CAF_TEST(a voter whose answers are lost learns that the log is left) {
  unreached = n3;
  leave();
  unreached = no_node;
  unheard = n3;
  CAF_CHECK(!replicas[2]->core().has_epoch_ended());
  pass(std::chrono::seconds(1));
  CAF_CHECK(replicas[2]->core().has_epoch_ended());
}

CAF_TEST(a leader of the former epoch binds a voter for an election timeout at most) {
  leave();
  const auto anew = replica::term_in_epoch(2, {});
  const raft::peer_message campaign{n3, raft::vote_request{anew + 1, replica::begin_of_epoch(2), anew, true, false}};
  CAF_CHECK(!log_exit::is_late_campaign(replicas[1]->core(), campaign));
  const auto is_granted = [&] {
    replicas[1]->step(raft::receive{campaign}, now);
    return std::get<raft::vote_response>(replicas[1]->take_ready().messages.at(0).body).is_granted;
  };
  CAF_CHECK(!is_granted());
  pass(raft::raft_options{}.election_timeout / 2);
  CAF_CHECK(!is_granted());
  pass(raft::raft_options{}.election_timeout);
  CAF_REQUIRE(replicas[1]->core().leader() == n1);
  CAF_CHECK(is_granted());
}

CAF_TEST(a log that begins anew is not taken over) {
  leave();
  const auto& follower = replicas[1]->core();
  const auto anew = replica::term_in_epoch(2, term_id{1});
  // It hears a leader of the new epoch, whose lease counts, before it has that epoch's log.
  replicas[1]->step(raft::receive{{n3, raft::append_request{anew, {}, {}, {}, 1, {}}}}, now);
  replicas[1]->step(raft::take_over{}, now);
  CAF_CHECK(follower.leader() == n3);

  replicas[1]->step(raft::snapshot_installed{{{replica::begin_of_epoch(2), anew - 1}, follower.members()}}, now);
  CAF_CHECK(!follower.has_epoch_ended());
  replicas[1]->step(raft::take_over{}, now);
  CAF_CHECK(follower.leader() == n3);
}

CAF_TEST_FIXTURE_SCOPE_END()

CAF_TEST(a log that has ended rests until a replica campaigns) {
  const auto timeout = raft::raft_options{}.election_timeout;
  fixture group;
  const auto& leader = group.leader().core();
  const auto& follower = group.replicas[1]->core();
  const auto now = group.now;
  log_exit exit(false, timeout);
  CAF_CHECK(!exit.rests(follower, now + 100 * timeout));
  exit.note_committed({{term_id{1}, log_index{2}, raft::entry_kind::command, shared_bytes(replica::leave_payload())}}, now);
  CAF_CHECK(!exit.rests(follower, now + 3 * timeout));
  CAF_CHECK(exit.rests(follower, now + 5 * timeout));
  CAF_CHECK(!exit.rests(leader, now + 5 * timeout));
  CAF_CHECK(exit.rests(leader, now + 9 * timeout));

  exit.note_input(raft::receive{{n3, raft::vote_request{term_id{2}, log_index{1}, term_id{1}, true}}}, now + 10 * timeout);
  CAF_CHECK(!exit.rests(follower, now + 13 * timeout));
  CAF_CHECK(exit.rests(follower, now + 15 * timeout));
  exit.note_input(raft::snapshot_installed{}, now + 20 * timeout);
  CAF_CHECK(!exit.rests(follower, now + 100 * timeout));
  CAF_CHECK(log_exit(true, timeout).rests(follower, now));
}
