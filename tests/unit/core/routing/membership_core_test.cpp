#define CAF_SUITE membership_core
#include "caf/test/unit_test.hpp"

#include <algorithm>
#include <memory>

#include "core/base/prng.hpp"
#include "core/routing/history_rules.hpp"
#include "core/routing/membership/formation.hpp"
#include "core/routing/membership/membership_core.hpp"
#include "core/routing/membership/placement.hpp"
#include "tests/unit/core/routing/drain_rounds.hpp"

using namespace kahuna;
using namespace kahuna::routing;
using std::chrono::milliseconds;

namespace {

constexpr std::uint32_t election_timeout_ms = 300;

partition_map of(std::uint32_t nodes, std::uint32_t partitions, std::uint32_t factor = 3) {
  std::vector<std::pair<std::string, std::string>> members;
  for (std::uint32_t i = 1; i <= nodes; ++i) members.emplace_back("n" + std::to_string(i), "h:" + std::to_string(i));
  return form_cluster(std::move(members), partitions, factor);
}

membership_options test_options() {
  membership_options options;
  options.election_timeout_ms = election_timeout_ms;
  return options;
}

// What a core meets: partition 0 that holds the map, the groups of all partitions, and whoever asks. All of it may lose and delay
// what it is told, and the core may be taken down and another begin anew.
class world {
 public:
  explicit world(std::uint32_t nodes, std::uint32_t partitions, std::uint32_t factor = 3) : formed_(of(nodes, partitions, factor)) {
    // The core treats all levels alike, so these leave room to rise.
    formed_.level = formed_.noted_level = 1;
    for (const auto& held : formed_.placements) groups_.push_back(held.voters);
    for (const auto& m : formed_.members) up.insert(m.id);
    begin();
  }

  // Another node leads partition 0, and knows nothing.
  void begin() {
    is_one_log_wanted_ = false;
    core_ = std::make_unique<membership_core>(node_id{1}, formed_, test_options());
    core_->step(reachable_nodes{up}, now);
    core_->step(system_leadership{true}, now);
    drain();
  }

  void pass(milliseconds time) {
    for (; time.count() > 0; time -= milliseconds(10)) {
      now += milliseconds(10);
      core_->step(reachable_nodes{up, speaks, never_met}, now);
      tell_settled();
      for (const auto& told : says) core_->step(told, now);
      const auto is_held_alike = [&](const placement& held) { return held.voters == stored->placements.front().voters; };
      if (is_one_log_wanted_ && stored && std::ranges::all_of(stored->placements, is_held_alike))
        core_->step(log_wish{std::vector<partition_id>(stored->partitions), stored->version}, now);
      core_->step(membership_tick{}, now);
      drain();
    }
  }

  std::optional<command_answer> ask(membership_command what) {
    // A node names the number that it has found in the newest map.
    if (auto* joining = std::get_if<join_cluster>(&what); joining != nullptr && joining->known_as == no_node && stored) {
      const auto* known = find_member(*stored, joining->name);
      joining->known_as = known != nullptr ? known->id : stored->next_node;
    }
    core_->step(command_asked{++token_, std::move(what)}, now);
    drain();
    pass(milliseconds(50));
    const auto found = std::find_if(answers_.begin(), answers_.end(), [&](const auto& a) { return a.token == token_; });
    if (found == answers_.end()) return std::nullopt;
    return *found;
  }
  std::string refusal(membership_command what) {
    const auto answer = ask(std::move(what));
    if (!answer) return "no answer";
    return answer->refusal ? answer->refusal->message : "";
  }

  bool is_quiet() const {
    return stored && std::all_of(stored->placements.begin(), stored->placements.end(), [](const auto& held) { return held.is_settled(); }) &&
           !next_step(*stored, active_members(*stored)) &&
           std::none_of(stored->members.begin(), stored->members.end(), [](const auto& m) { return m.state != member_state::active; });
  }
  bool become_quiet(int patience_ms = 60'000) {
    for (; patience_ms > 0 && !is_quiet(); patience_ms -= 10) pass(milliseconds(10));
    return is_quiet();
  }

  // The voters of each group are those that the map says, wherever it says that it is settled; and whoever is in a group is a member.
  void check() const {
    if (!stored) return;
    for (std::uint32_t p = 0; p < stored->partitions; ++p)
      if (stored->placements[p].is_settled()) CAF_CHECK(stored->placements[p].voters == groups_[p]);
    for (const auto& group : groups_)
      for (const auto node : group) CAF_CHECK(find_member(*stored, node) != nullptr);
    core_->check_invariants();
  }

  // These nodes say where they are.
  void tell(const std::vector<std::pair<std::uint32_t, std::string>>& addresses) {
    for (const auto& [node, address] : addresses) core_->step(address_told{node_id{node}, address}, now);
    drain();
    pass(milliseconds(50));
  }

  // The group's leader says so, by an order made from that version.
  void report(std::uint64_t version, std::vector<node_id> voters) {
    core_->step(group_report{partition_id{0}, version, std::move(voters), true, ""}, now);
    drain();
  }

  void put_in_zone(node_id node, const std::string& zone) {
    core_->step(zone_told{node, zone}, now);
    drain();
    pass(milliseconds(500));
  }

  void wish_for_hosts(const std::vector<partition_id>& hosts) {
    for (int round = 0; round < 20; ++round) {
      pass(milliseconds(500));
      core_->step(log_wish{hosts, stored->version}, now);
      drain();
    }
  }

  // For every version of the map in which all partitions have the same voters, until another core begins.
  void wish_for_one_log() { is_one_log_wanted_ = true; }

  const std::vector<node_id>& group(std::uint32_t p) const { return groups_[p]; }
  const membership_core& core() const { return *core_; }

  instant now{};
  std::set<node_id> up;
  std::map<node_id, format_level> speaks;
  std::set<node_id> never_met;
  std::vector<member_told> says;
  std::set<node_id> busy;  // have not made and dropped what the newest version wants
  std::optional<partition_map> stored;
  std::int64_t revision = -1;
  prng dice{5};
  std::uint64_t lost_in_100 = 0;
  bool are_reports_late = false;  // that a group has agreed is not heard of yet
  std::vector<std::string> held_up;
  int changes = 0;  // of groups

 private:
  void tell_settled() {
    if (!stored) return;
    for (const auto node : up) {
      if (busy.contains(node)) continue;
      settled_by_[node] = stored->version;
      core_->step(replicas_settled{node, stored->version}, now);
    }
  }

  // Whoever is given something has dropped what it was to drop.
  void check_given(const partition_map& later) {
    if (!stored) return;
    for (std::uint32_t p = 0; p < later.partitions; ++p) {
      const auto& before = stored->placements[p];
      for (const auto node : later.placements[p].target)
        if (!std::binary_search(before.voters.begin(), before.voters.end(), node) && !std::binary_search(before.target.begin(), before.target.end(), node))
          CAF_CHECK(settled_by_[node] >= stored->version);
    }
  }

  void drain() {
    for (int steps = 0; steps < 100; ++steps) {
      auto ready = core_->take_ready();
      if (ready.is_empty()) return;
      for (auto& answer : ready.answers) answers_.push_back(std::move(answer));
      for (auto& reason : ready.held_up) held_up.push_back(std::move(reason));
      if (ready.is_read_wanted) {
        if (is_lost())
          core_->step(record_failed{}, now);
        else
          core_->step(record_read<partition_map>{stored, revision}, now);
      }
      if (ready.write) {
        const bool is_taken = ready.write->expected_revision == revision && !is_lost();
        if (is_taken) {
          check_given(ready.write->record);
          stored = ready.write->record;
          ++revision;
        }
        // Applied, and the answer lost.
        if (is_taken && !is_lost())
          core_->step(record_written{revision}, now);
        else
          core_->step(record_failed{}, now);
      }
      if (ready.order && !is_lost()) obey(*ready.order);
      check();
    }
    CAF_FAIL("it never comes to an end");
  }

  // A group with a majority that answers does as it is told, in its time.
  void obey(const group_order& order) {
    auto& group = groups_[order.partition.value];
    const auto answering = [&](const std::vector<node_id>& nodes) {
      return static_cast<std::size_t>(std::count_if(nodes.begin(), nodes.end(), [&](node_id n) { return up.contains(n); }));
    };
    const bool is_able = 2 * answering(group) > group.size() && 2 * answering(order.voters) > order.voters.size() &&
                         std::all_of(order.voters.begin(), order.voters.end(), [&](node_id n) {
                           return up.contains(n) || std::find(group.begin(), group.end(), n) != group.end();
                         });
    if (group != order.voters && is_able && dice.below(3) == 0) {
      group = order.voters;
      ++changes;
    }
    group_report report{order.partition, order.version, group, true, is_able ? "" : "no quorum"};
    if (is_lost() || are_reports_late) report.is_settled = false;
    core_->step(report, now);
  }

  bool is_lost() { return dice.below(100) < lost_in_100; }

  partition_map formed_;
  std::vector<std::vector<node_id>> groups_;
  std::unique_ptr<membership_core> core_;
  bool is_one_log_wanted_ = false;
  std::map<node_id, std::uint64_t> settled_by_;  // as it was told
  std::vector<command_answer> answers_;
  std::uint64_t token_ = 0;
};

}  // namespace

CAF_TEST(the first version of a map says when its cluster was formed) {
  constexpr std::uint64_t at_ms = 1'800'000'000'000;
  const auto first_version = [&](std::uint64_t formed_at) {
    membership_core core(node_id{1}, of(3, 1), test_options());
    core.step(system_leadership{true, formed_at}, {});
    core.step(record_read<partition_map>{}, {});
    const auto written = core.take_ready().write;
    CAF_REQUIRE(written.has_value());
    return written->record.version;
  };
  CAF_CHECK_EQUAL(formed_at_ms(first_version(at_ms)), at_ms);
  CAF_CHECK_EQUAL(formed_at_ms(first_version(at_ms) + 1'000), at_ms);
  CAF_CHECK(first_version(at_ms) < std::uint64_t{1} << 53);
  // Of one that was formed before versions said so.
  CAF_CHECK_EQUAL(first_version(0), 1u);
  CAF_CHECK_EQUAL(formed_at_ms(1'000), 0u);
}

CAF_TEST(a change that was being written when the leader changed may have been taken) {
  auto map = of(3, 1, 3);
  membership_core core(node_id{1}, map, test_options());
  core.step(system_leadership{true}, {});
  core.step(record_read<partition_map>{map, 0}, {});
  core.step(command_asked{1, add_member{"n4", "h:4"}}, {});
  core.step(command_asked{2, add_member{"n5", "h:5"}}, {});
  CAF_REQUIRE(core.take_ready().write.has_value());
  core.step(system_leadership{false}, {});
  const auto over = core.take_ready().answers;
  CAF_REQUIRE_EQUAL(over.size(), 2u);
  CAF_CHECK_EQUAL(over[0].token, 1u);
  CAF_CHECK(over[0].refusal->code == errc::leadership_lost);
  CAF_CHECK(over[1].refusal->code == errc::not_leader);
}

CAF_TEST(the first leader stores the map and the next one finds it) {
  world w(3, 16);
  CAF_REQUIRE(w.stored.has_value());
  auto first = of(3, 16);
  first.level = first.noted_level = 1;
  first.history.rules = default_rules();
  CAF_CHECK(*w.stored == first);
  w.begin();
  w.pass(milliseconds(1000));
  CAF_CHECK_EQUAL(+w.revision, 0);
  CAF_CHECK_EQUAL(w.changes, 0);
}

CAF_TEST(a node is added and joins and gets its share) {
  world w(3, 16);
  CAF_CHECK_EQUAL(w.refusal(join_cluster{"n4", 4, election_timeout_ms, false}),
                  "this cluster does not know n4; add it first with kahuna-cli: cluster add n4=HOST:PORT");
  const auto added = w.ask(add_member{"n4", "h:4"});
  CAF_REQUIRE(added && !added->refusal);
  CAF_CHECK_EQUAL(added->outcome.node.value, 4u);
  // Again: nothing changes.
  const auto version = w.stored->version;
  CAF_CHECK(w.ask(add_member{"n4", "h:4"})->outcome.node == node_id{4});
  CAF_CHECK_EQUAL(w.stored->version, version);
  // Before it is there nothing moves.
  w.pass(milliseconds(2000));
  CAF_CHECK_EQUAL(w.changes, 0);
  CAF_CHECK_EQUAL(w.refusal(join_cluster{"n4", 5, election_timeout_ms, false}), "this cluster knows n4 at h:4; give that port to --listen");
  CAF_CHECK(w.refusal(join_cluster{"n4", 4, 200, false}).find("--election-timeout is 300ms in this cluster and 200ms there") == 0);
  const auto joined = w.ask(join_cluster{"n4", 4, election_timeout_ms, false});
  CAF_CHECK_EQUAL(joined->outcome.node.value, 5u);
  CAF_CHECK(find_member(joined->outcome.map, "n4") != nullptr);
  w.up.insert(node_id{5});
  CAF_REQUIRE(w.become_quiet());
  CAF_CHECK(replica_counts(*w.stored)[node_id{5}] == 12u);
  CAF_CHECK_EQUAL(w.changes, 12);
  CAF_CHECK(w.refusal(join_cluster{"n4", 4, election_timeout_ms, false}).find("n4 runs already") == 0);
}

CAF_TEST(each join gets a new number and a late copy of one changes nothing) {
  world w(3, 4);
  CAF_REQUIRE_EQUAL(w.refusal(add_member{"n4", "h:4"}), "");
  const auto join = [](std::uint32_t known_as) { return join_cluster{"n4", 4, election_timeout_ms, false, node_id{known_as}}; };
  CAF_CHECK(w.ask(join(4))->outcome.node == node_id{5});
  CAF_CHECK(find_member(*w.stored, node_id{4}) == nullptr);
  CAF_CHECK_EQUAL(w.refusal(join(4)), "n4 has been given another number meanwhile; retry");
  // Its disk was replaced, or the answer was lost.
  CAF_CHECK(w.ask(join(5))->outcome.node == node_id{6});
  w.up.insert(node_id{6});
  CAF_REQUIRE(w.become_quiet());
  CAF_CHECK_EQUAL(w.stored->members.size(), 4u);
  w.up.erase(node_id{6});
  w.pass(milliseconds(100));
  // Neither does one by which its data would be given up.
  CAF_CHECK_EQUAL(w.refusal(join_cluster{"n4", 4, election_timeout_ms, true, node_id{5}}), "n4 has been given another number meanwhile; retry");
  CAF_CHECK(find_member(*w.stored, "n4")->id == node_id{6});
}

CAF_TEST(a member that is replaced waits for its successor whatever number that gets) {
  world w(3, 4);
  CAF_REQUIRE_EQUAL(w.refusal(replace_member{"n3", "n4", "h:4"}), "");
  CAF_CHECK(w.ask(join_cluster{"n4", 4, election_timeout_ms, false, node_id{4}})->outcome.node == node_id{5});
  CAF_CHECK(find_member(*w.stored, "n3")->waits_for == node_id{5});
  w.up.insert(node_id{5});
  CAF_REQUIRE(w.become_quiet());
  CAF_CHECK(find_member(*w.stored, "n3") == nullptr);
}

CAF_TEST(nobody is given a replica who has not dropped what it was to drop) {
  world w(4, 8);
  w.pass(milliseconds(100));
  // n4 gives all that it has away, and has not noticed when it is to have its share again.
  CAF_CHECK_EQUAL(w.refusal(add_member{"n5", "h:5"}), "");
  w.up.insert(node_id{5});
  CAF_REQUIRE(w.become_quiet());
  w.busy.insert(node_id{4});
  CAF_CHECK_EQUAL(w.refusal(remove_member{"n5"}), "");
  const auto held_by_4 = [&] { return replica_counts(*w.stored)[node_id{4}]; };
  const auto before = held_by_4();
  const auto changes_before = w.changes;
  // A moment is waited for it, and others are taken then.
  w.pass(milliseconds(9'000));
  CAF_CHECK_EQUAL(w.changes, changes_before);
  w.pass(milliseconds(60'000));
  CAF_CHECK(w.changes > changes_before);
  CAF_CHECK_EQUAL(held_by_4(), before);
  w.busy.clear();
  CAF_REQUIRE(w.become_quiet());
  CAF_CHECK(held_by_4() > before);
}

CAF_TEST(nor where another is to take the place of one who died) {
  world w(2, 1, 2);
  for (const std::uint32_t i : {3, 4}) {
    CAF_CHECK_EQUAL(w.refusal(add_member{"n" + std::to_string(i), "h:" + std::to_string(i)}), "");
    w.up.insert(node_id{i});
  }
  w.pass(milliseconds(1'000));
  w.busy.insert(node_id{4});
  w.are_reports_late = true;
  CAF_CHECK_EQUAL(w.refusal(remove_member{"n2"}), "");
  const auto target = [&] { return w.stored->placements[0].target; };
  w.pass(milliseconds(15'000));
  CAF_CHECK((target() == std::vector<node_id>{node_id{1}, node_id{3}}));
  w.up.erase(node_id{3});
  w.pass(milliseconds(60'000));
  CAF_CHECK((target() == std::vector<node_id>{node_id{1}, node_id{2}}));
}

CAF_TEST(what is taken already is refused with the reason) {
  world w(3, 4);
  CAF_CHECK_EQUAL(w.refusal(add_member{"n2", "h:9"}), "n2 is a member already, at h:2; give it another name");
  CAF_CHECK_EQUAL(w.refusal(add_member{"n9", "h:2"}), "h:2 is the address of n2; give another one");
  CAF_CHECK_EQUAL(w.refusal(add_member{"n2", "h:2"}), "");
  CAF_CHECK_EQUAL(w.refusal(remove_member{"n9"}), "there is no node n9");
  CAF_CHECK_EQUAL(w.refusal(replace_member{"n9", "n4", "h:4"}), "there is no node n9");
  CAF_CHECK_EQUAL(w.refusal(replace_member{"n1", "n4", "h:3"}), "h:3 is the address of n3; give another one");
  CAF_CHECK(w.refusal(replace_member{"n1", "n1", "h:1"}).find("--rejoin") != std::string::npos);
  CAF_CHECK_EQUAL(w.stored->version, 1u);
}

CAF_TEST(nobody gets into the map who can not be named or dialed) {
  world w(3, 4);
  for (const std::string address : {"http://10.0.0.4:4870", "2001:db8::4:4870", "m\xfcnchen:4870", "h", "h:0", "", "h:4870/"}) {
    CAF_CHECK(w.refusal(add_member{"n4", address}).find("is not of the form HOST:PORT") != std::string::npos);
    CAF_CHECK(w.refusal(replace_member{"n2", "n4", address}).find("is not of the form HOST:PORT") != std::string::npos);
  }
  for (const std::string name : {"", "n 4", "n/4", "n\xfc", "a-name-of-65-letters-a-name-of-65-letters-a-name-of-65-letters-0123"}) {
    CAF_CHECK(w.refusal(add_member{name, "h:4"}).find("a node's name is") == 0);
    CAF_CHECK(w.refusal(replace_member{"n2", name, "h:4"}).find("a node's name is") == 0);
  }
  CAF_CHECK_EQUAL(w.refusal(add_member{"n4", "[h]:02"}), "[h]:02 is the address of n2; give another one");
  CAF_CHECK_EQUAL(w.stored->version, 1u);
}

// A map of an earlier version may have one.
CAF_TEST(a member that can not be dialed can be removed) {
  world w(3, 4);
  w.stored->members.push_back({node_id{4}, "n4", "http://10.0.0.4:4870", "", member_state::joining, {}});
  w.stored->next_node = node_id{5};
  ++w.stored->version;
  w.begin();
  w.pass(milliseconds(1000));
  CAF_CHECK(w.refusal(join_cluster{"n4", 4870, election_timeout_ms, false}).find("http://10.0.0.4:4870") != std::string::npos);
  CAF_CHECK_EQUAL(w.refusal(remove_member{"n4"}), "");
  CAF_REQUIRE(w.become_quiet());
  CAF_CHECK(find_member(*w.stored, "n4") == nullptr);
}

CAF_TEST(two disks are not given up at a time) {
  for (int halfway = 0; halfway <= 4; ++halfway) {
    world w(3, 4);
    w.up.erase(node_id{2});
    w.pass(milliseconds(100));
    CAF_REQUIRE_EQUAL(w.refusal(join_cluster{"n2", 2, election_timeout_ms, true}), "");
    w.up.insert(node_id{4});
    for (int patience = 6000; patience > 0 && w.changes < halfway; --patience) w.pass(milliseconds(10));
    CAF_REQUIRE_EQUAL(w.changes, halfway);
    w.up.erase(node_id{3});
    w.pass(milliseconds(20));
    const auto why = w.refusal(join_cluster{"n3", 3, election_timeout_ms, true});
    CAF_MESSAGE(halfway << " partitions are settled: " << why);
    const bool is_one_left = std::any_of(w.stored->placements.begin(), w.stored->placements.end(), [](const auto& held) {
      return std::binary_search(held.voters.begin(), held.voters.end(), node_id{2});
    });
    CAF_CHECK_EQUAL(why.find("wait until the new n2 is ready") != std::string::npos, is_one_left);
    CAF_CHECK_EQUAL(why.empty(), !is_one_left);
  }
}

CAF_TEST(a successor that is gone is not waited for) {
  world w(3, 4);
  auto& leaving = w.stored->members[1];
  leaving.state = member_state::leaving;
  leaving.waits_for = node_id{9};
  w.stored->next_node = node_id{10};
  ++w.stored->version;
  w.up.erase(node_id{2});
  w.up.erase(node_id{3});
  w.begin();
  w.pass(milliseconds(20));
  CAF_CHECK(w.refusal(remove_member{"n1"}).find("; bring back n") != std::string::npos);
}

CAF_TEST(a member is moved by hand or by its own word) {
  world w(3, 4);
  const auto address = [&](std::uint32_t node) { return find_member(*w.stored, node_id{node})->address; };
  CAF_CHECK_EQUAL(w.refusal(move_member{"n9", "h:9"}), "there is no node 'n9'");
  CAF_CHECK_EQUAL(w.refusal(move_member{"n2", "h:3"}), "h:3 is the address of n3; give another one");
  CAF_CHECK_EQUAL(w.refusal(move_member{"n2", "http://h:3"}), "'http://h:3' is not of the form HOST:PORT; leave out 'http://'");
  CAF_CHECK_EQUAL(w.refusal(move_member{"n2", "i:2"}), "");
  CAF_CHECK_EQUAL(address(2), "i:2");
  const auto version = w.stored->version;
  CAF_CHECK_EQUAL(w.refusal(move_member{"n2", "i:2"}), "");
  CAF_CHECK_EQUAL(w.stored->version, version);
  // Its own word goes before that, for as long as it says it.
  w.tell({{2, "j:2"}});
  CAF_CHECK_EQUAL(address(2), "j:2");
  CAF_CHECK(w.refusal(move_member{"n2", "i:2"}).find("n2 advertises the address j:2") == 0);
  w.pass(milliseconds(6000));
  CAF_CHECK_EQUAL(address(2), "j:2");
  CAF_CHECK_EQUAL(w.refusal(move_member{"n2", "i:2"}), "");
  w.pass(milliseconds(100));
  CAF_CHECK_EQUAL(address(2), "i:2");
  // What can't be dialed is not taken, nor what is another one's.
  w.tell({{2, "http://h"}});
  w.tell({{2, "h:3"}});
  CAF_CHECK_EQUAL(address(2), "i:2");
  CAF_CHECK_EQUAL(w.changes, 0);
}

CAF_TEST(members that change places are found again) {
  world w(3, 4);
  w.tell({{1, "h:2"}});
  CAF_CHECK_EQUAL(find_member(*w.stored, node_id{1})->address, "h:1");
  w.tell({{1, "h:2"}, {2, "h:3"}, {3, "h:1"}});
  CAF_CHECK_EQUAL(find_member(*w.stored, node_id{1})->address, "h:2");
  CAF_CHECK_EQUAL(find_member(*w.stored, node_id{2})->address, "h:3");
  CAF_CHECK_EQUAL(find_member(*w.stored, node_id{3})->address, "h:1");
}

CAF_TEST(a node is removed and it may be said twice) {
  world w(4, 16);
  CAF_CHECK_EQUAL(w.refusal(remove_member{"n2"}), "");
  CAF_CHECK_EQUAL(w.refusal(remove_member{"n2"}), "");
  CAF_REQUIRE(w.become_quiet());
  CAF_CHECK(find_member(*w.stored, "n2") == nullptr);
  CAF_CHECK(is_former(*w.stored, node_id{2}));
  for (std::uint32_t p = 0; p < 16; ++p) CAF_CHECK(w.group(p) == (std::vector{node_id{1}, node_id{3}, node_id{4}}));
  CAF_CHECK_EQUAL(w.refusal(remove_member{"n2"}), "");
  const auto joining = w.refusal(join_cluster{"n2", 2, election_timeout_ms, true});
  CAF_CHECK(joining.find("n2 was removed from this cluster") == 0);
  CAF_CHECK(joining.find("if its key may have been stolen, use another name") != std::string::npos);
  // Its name is free, its number is not.
  const auto again = w.ask(add_member{"n2", "h:2"});
  CAF_REQUIRE(again && !again->refusal);
  CAF_CHECK_EQUAL(again->outcome.node.value, 5u);
}

// The certificate of a node that is forgotten opens doors again.
CAF_TEST(the names of many nodes that were removed are kept and that of the last one longest) {
  world w(5, 1);
  constexpr std::uint32_t others = 1'023;
  // Two had each name.
  w.stored->next_node = node_id{5'000};
  for (std::uint32_t i = 0; i < 2 * others; ++i) w.stored->former.push_back({node_id{100 + i}, "g" + std::to_string(i / 2)});
  w.begin();
  // Of those that were there from the start.
  CAF_CHECK_EQUAL(w.refusal(remove_member{"n5"}), "");
  CAF_REQUIRE(w.become_quiet());
  CAF_CHECK_EQUAL(w.stored->former.size(), others + 1u);
  CAF_CHECK((w.stored->former.front() == former_member{node_id{101}, "g0"}));
  CAF_CHECK((w.stored->former.back() == former_member{node_id{5}, "n5"}));
  CAF_CHECK_EQUAL(w.refusal(remove_member{"n4"}), "");
  CAF_REQUIRE(w.become_quiet());
  CAF_CHECK_EQUAL(w.refusal(remove_member{"g0"}), "there is no node g0");
  for (const auto* name : {"g1", "n5", "n4"}) CAF_CHECK_EQUAL(w.refusal(remove_member{name}), "");
}

CAF_TEST(nothing is removed where a majority would be lost) {
  world w(3, 4);
  w.up.erase(node_id{3});
  w.pass(milliseconds(100));
  CAF_CHECK_EQUAL(w.refusal(remove_member{"n2"}), "without n2 partition 0 would have no majority, because n3 does not answer; bring back or replace n3 first");
  // The dead one can go.
  CAF_CHECK_EQUAL(w.refusal(remove_member{"n3"}), "");
  CAF_REQUIRE(w.become_quiet());
  w.up.erase(node_id{2});
  w.pass(milliseconds(100));
  CAF_CHECK_EQUAL(w.refusal(remove_member{"n2"}), "partition 0 has no majority now, because n2 does not answer; bring back n2");
  w.up.insert(node_id{2});
  w.pass(milliseconds(100));
  CAF_CHECK_EQUAL(w.refusal(remove_member{"n2"}), "");
  CAF_REQUIRE(w.become_quiet());
  CAF_CHECK_EQUAL(w.refusal(remove_member{"n1"}), "n1 is the only node that holds data; it can't be removed, only stopped");
}

CAF_TEST(a node that is to take over from all others is not removed) {
  world w(2, 1, 1);
  // It holds nothing, and gets nothing yet.
  w.busy.insert(node_id{2});
  CAF_CHECK_EQUAL(w.refusal(remove_member{"n1"}), "");
  CAF_CHECK_EQUAL(w.refusal(remove_member{"n2"}), "n2 is the only member that stays; add another one first");
  w.busy.clear();
  CAF_REQUIRE(w.become_quiet());
  CAF_CHECK(find_member(*w.stored, "n1") == nullptr);
  CAF_CHECK(find_member(*w.stored, "n2") != nullptr);
}

CAF_TEST(a node is replaced once the other one is there) {
  world w(3, 16);
  CAF_CHECK_EQUAL(w.refusal(replace_member{"n2", "n4", "h:4"}), "");
  CAF_CHECK_EQUAL(w.refusal(replace_member{"n2", "n4", "h:4"}), "");
  w.pass(milliseconds(3000));
  CAF_CHECK_EQUAL(w.changes, 0);
  w.up.insert(node_id{4});
  w.up.erase(node_id{2});
  CAF_REQUIRE(w.become_quiet());
  CAF_CHECK_EQUAL(w.changes, 16);
  CAF_CHECK(find_member(*w.stored, "n2") == nullptr);
  CAF_CHECK_EQUAL(w.refusal(replace_member{"n2", "n4", "h:4"}), "");
}

CAF_TEST(a running node can be replaced while another is down because its successor counts) {
  world w(3, 4);
  w.up.erase(node_id{3});
  w.pass(milliseconds(100));
  CAF_CHECK_EQUAL(w.refusal(replace_member{"n2", "n4", "h:4"}), "");
  w.pass(milliseconds(3000));
  CAF_CHECK_EQUAL(w.changes, 0);
  w.up.insert(node_id{4});
  CAF_REQUIRE(w.become_quiet());
  for (const auto& held : w.stored->placements) CAF_CHECK((held.voters == std::vector{node_id{1}, node_id{3}, node_id{4}}));
}

CAF_TEST(who was to replace and is removed leaves all as it was) {
  world w(3, 16);
  CAF_CHECK_EQUAL(w.refusal(replace_member{"n2", "n4", "h:4"}), "");
  CAF_CHECK_EQUAL(w.refusal(remove_member{"n4"}), "");
  CAF_REQUIRE(w.become_quiet());
  CAF_CHECK(find_member(*w.stored, "n2")->state == member_state::active);
  CAF_CHECK(find_member(*w.stored, "n4") == nullptr);
  CAF_CHECK_EQUAL(w.changes, 0);
}

CAF_TEST(a node that lost its data comes back under another number) {
  world w(3, 16);
  w.pass(milliseconds(100));
  CAF_CHECK(w.refusal(join_cluster{"n2", 2, election_timeout_ms, true}).find("n2 runs already") == 0);
  w.up.erase(node_id{2});
  w.pass(milliseconds(100));
  CAF_CHECK(w.refusal(join_cluster{"n2", 2, election_timeout_ms, false}).find("--rejoin") != std::string::npos);
  const auto joined = w.ask(join_cluster{"n2", 2, election_timeout_ms, true});
  CAF_REQUIRE(joined && !joined->refusal);
  CAF_CHECK_EQUAL(joined->outcome.node.value, 4u);
  w.up.insert(node_id{4});
  CAF_REQUIRE(w.become_quiet());
  CAF_CHECK_EQUAL(find_member(*w.stored, "n2")->id.value, 4u);
  CAF_CHECK_EQUAL(w.stored->members.size(), 3u);
  for (std::uint32_t p = 0; p < 16; ++p) CAF_CHECK(w.group(p) == (std::vector{node_id{1}, node_id{3}, node_id{4}}));
}

CAF_TEST(a new node that dies in the middle does not hold up the others for ever) {
  world w(3, 16);
  static_cast<void>(w.ask(add_member{"n4", "h:4"}));
  static_cast<void>(w.ask(add_member{"n5", "h:5"}));
  w.up.insert(node_id{4});
  w.up.insert(node_id{5});
  w.pass(milliseconds(400));
  w.up.erase(node_id{4});
  w.pass(milliseconds(30'000));
  w.check();
  const auto& placements = w.stored->placements;
  CAF_CHECK(std::all_of(placements.begin(), placements.end(), [](const auto& held) { return held.is_settled(); }));
  CAF_CHECK_EQUAL(w.refusal(remove_member{"n4"}), "");
  CAF_REQUIRE(w.become_quiet());
  CAF_CHECK_EQUAL(w.stored->members.size(), 4u);
}

CAF_TEST(why nothing goes on is said once) {
  world w(3, 2);
  w.pass(milliseconds(30'000));
  CAF_CHECK(w.held_up.empty());
  w.busy.insert(node_id{2});
  CAF_CHECK_EQUAL(w.refusal(add_member{"n4", "h:4"}), "");
  w.pass(milliseconds(9'000));
  CAF_CHECK(w.held_up.empty());
  w.pass(milliseconds(30'000));
  CAF_CHECK((w.held_up == std::vector<std::string>{"n2 has not yet created and dropped the replicas that version 2 of the map requires, and gets no others until then"}));
  // The group of a partition can't, for want of a majority; as of the next version that is said again.
  w.held_up.clear();
  w.busy.clear();
  CAF_CHECK_EQUAL(w.refusal(remove_member{"n3"}), "");
  w.up = {node_id{1}};
  w.pass(milliseconds(30'000));
  CAF_CHECK((w.held_up == std::vector<std::string>{"partition 0 stays as it is: no quorum"}));
  w.pass(milliseconds(30'000));
  CAF_CHECK_EQUAL(w.held_up.size(), 1u);
}

// n3 votes already where the map still says that it is to: removed at once, it would leave n1 without a majority.
CAF_TEST(who is taken out of a target stays a member until the group has let it go) {
  world w(2, 1, 2);
  static_cast<void>(w.ask(add_member{"n3", "h:3"}));
  w.up.insert(node_id{3});
  w.pass(milliseconds(100));
  w.are_reports_late = true;
  CAF_CHECK_EQUAL(w.refusal(remove_member{"n2"}), "");
  w.pass(milliseconds(2000));
  CAF_CHECK(w.group(0) == (std::vector<node_id>{node_id{1}, node_id{3}}));
  CAF_CHECK(!w.stored->placements[0].is_settled());
  CAF_CHECK_EQUAL(w.refusal(remove_member{"n3"}), "");
  w.pass(milliseconds(20));
  CAF_CHECK(find_member(*w.stored, "n3") != nullptr);
  w.are_reports_late = false;
  w.pass(milliseconds(5000));
  CAF_CHECK(w.group(0) == std::vector<node_id>{node_id{1}});
  CAF_CHECK_EQUAL(w.stored->members.size(), 1u);
}

// The target may have been another in between, and the group be on its way to that.
CAF_TEST(what a group said by an older version settles nothing) {
  world w(2, 1, 2);
  static_cast<void>(w.ask(add_member{"n3", "h:3"}));
  w.up.insert(node_id{3});
  w.pass(milliseconds(100));
  w.are_reports_late = true;
  CAF_CHECK_EQUAL(w.refusal(remove_member{"n2"}), "");
  w.pass(milliseconds(2000));
  const auto version = w.stored->version;
  const auto target = w.stored->placements[0].target;
  CAF_REQUIRE(!target.empty());
  w.report(version - 1, target);
  CAF_CHECK_EQUAL(w.stored->version, version);
  CAF_CHECK(!w.stored->placements[0].is_settled());
  w.report(version, target);
  CAF_CHECK(w.stored->placements[0].is_settled());
}

CAF_TEST(whoever leads goes on whatever is lost) {
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    prng dice(seed);
    world w(static_cast<std::uint32_t>(dice.between(1, 5)), static_cast<std::uint32_t>(dice.between(1, 12)), static_cast<std::uint32_t>(dice.between(1, 4)));
    w.dice = prng(seed + 1000);
    w.lost_in_100 = dice.below(40);
    for (int i = 0; i < 12; ++i) {
      const auto next = w.stored ? w.stored->next_node.value : 1;
      switch (dice.below(5)) {
        case 0: {
          static_cast<void>(w.ask(add_member{"n" + std::to_string(next), "h:" + std::to_string(next)}));
          if (dice.below(2) == 0) w.up.insert(node_id{next});
          break;
        }
        case 1:
          if (w.stored) static_cast<void>(w.ask(remove_member{w.stored->members[dice.below(w.stored->members.size())].name}));
          break;
        case 2:
          if (w.stored)
            static_cast<void>(w.ask(replace_member{w.stored->members[dice.below(w.stored->members.size())].name, "n" + std::to_string(next), "h:" + std::to_string(next)}));
          break;
        case 3:
          // Somebody is slow, and somebody else no more.
          w.busy = {node_id{static_cast<std::uint32_t>(dice.between(1, next))}};
          break;
        default:
          w.begin();
      }
      w.pass(milliseconds(dice.below(2000)));
      w.check();
    }
    // Everybody comes, nothing is lost any more: all comes to rest.
    w.lost_in_100 = 0;
    w.busy.clear();
    w.pass(milliseconds(300));
    for (const auto& m : w.stored->members) w.up.insert(m.id);
    if (!w.become_quiet(300'000)) CAF_ERROR("seed " << seed << ": " << w.core().describe());
    const auto counts = replica_counts(*w.stored);
    std::size_t most = 0, least = 1000;
    for (const auto& [node, count] : counts) most = std::max(most, count), least = std::min(least, count);
    CAF_CHECK(most - least <= 1);
  }
}

CAF_TEST(the format level rises in two versions once every member speaks and has noted it) {
  world w(3, 4);
  w.pass(milliseconds(100));
  w.speaks = {{node_id{1}, 2}, {node_id{2}, 2}, {node_id{3}, 1}};
  w.pass(milliseconds(500));
  CAF_CHECK_EQUAL(w.stored->noted_level, 1);
  w.speaks[node_id{3}] = 2;
  w.up.erase(node_id{3});
  w.pass(milliseconds(500));
  CAF_CHECK_EQUAL(w.stored->noted_level, 1);
  // It answers, and has not written down yet that older programs are to keep away.
  w.busy.insert(node_id{3});
  w.up.insert(node_id{3});
  w.pass(milliseconds(500));
  CAF_CHECK_EQUAL(w.stored->noted_level, 2);
  CAF_CHECK_EQUAL(w.stored->level, 1);
  w.busy.clear();
  w.pass(milliseconds(500));
  CAF_CHECK_EQUAL(w.stored->level, 2);
}

CAF_TEST(the format level rises at once to the highest that every member speaks) {
  world w(3, 4);
  w.pass(milliseconds(100));
  const auto before = w.stored->version;
  w.speaks = {{node_id{1}, 3}, {node_id{2}, 3}, {node_id{3}, 2}};
  w.pass(milliseconds(1000));
  CAF_CHECK_EQUAL(w.stored->level, 2);
  CAF_CHECK_EQUAL(w.stored->noted_level, 2);
  CAF_CHECK_EQUAL(w.stored->version, before + 2);
  w.speaks[node_id{3}] = 3;
  w.pass(milliseconds(1000));
  CAF_CHECK_EQUAL(w.stored->level, 3);

  world whole(3, 4);
  whole.speaks = {{node_id{1}, 3}, {node_id{2}, 3}, {node_id{3}, 3}};
  whole.pass(milliseconds(1000));
  CAF_CHECK_EQUAL(whole.stored->level, 3);
  CAF_CHECK_EQUAL(whole.stored->version, before + 2);
}

CAF_TEST(how much history is kept is set for the cluster) {
  world w(3, 4);
  w.pass(milliseconds(500));
  const set_history keep_30_days{{std::nullopt, std::uint64_t{30} * 86'400'000}};
  CAF_CHECK(w.stored->history == history_setting{.rules = default_rules()});
  const auto set = w.ask(keep_30_days);
  CAF_REQUIRE(set && !set->refusal);
  // It is answered by what is stored.
  CAF_CHECK(set->outcome.map == *w.stored);
  CAF_CHECK((w.stored->history == history_setting{std::nullopt, keep_30_days.history.age_ms_max, default_rules()}));
  // One is set without the other, also by the next node that leads partition 0; and repeating it writes nothing.
  w.begin();
  CAF_CHECK_EQUAL(w.refusal(set_history{{0, std::nullopt}}), "");
  CAF_CHECK((w.stored->history == history_setting{0, keep_30_days.history.age_ms_max, default_rules()}));
  const auto version = w.stored->version;
  CAF_CHECK_EQUAL(w.refusal(keep_30_days), "");
  CAF_CHECK_EQUAL(w.stored->version, version);
}

CAF_TEST(rules of history are checked) {
  world w(3, 4);
  w.pass(milliseconds(500));
  const auto set = [&](std::string prefix, std::uint64_t age_ms = 1) { return w.refusal(set_history{{.rules = {{std::move(prefix), 0, age_ms}}}}); };
  for (const auto& rule : default_rules()) CAF_REQUIRE_EQUAL(w.refusal(set_history{{}, {rule.prefix}}), "");
  for (const auto& prefix : {std::string(), std::string("__kahuna:x"), std::string(257, 'p'), std::string("a\0b", 3)})
    CAF_CHECK(set(prefix).starts_with("the prefix "));
  for (const auto* prefix : {"b", "__", "a"}) CAF_CHECK_EQUAL(set(prefix), "");
  CAF_CHECK_EQUAL(set("b", 2), "");
  CAF_CHECK_EQUAL(w.refusal(set_history{{}, {"__", "unknown"}}), "");
  CAF_CHECK((w.stored->history.rules == std::vector<history_rule>{{"a", 0, 1}, {"b", 0, 2}}));
  for (std::size_t i = 2; i < history_rule::count_max; ++i) CAF_REQUIRE_EQUAL(set(std::to_string(i)), "");
  CAF_CHECK(set("c").starts_with("a cluster has at most 100 rules"));
  CAF_CHECK_EQUAL(set("b", 3), "");
}

CAF_TEST(a lifted map is stored once under a new version) {
  world w(3, 4);
  w.pass(milliseconds(100));
  const auto before = w.stored->version;
  w.stored->is_lifted = true;
  for (int leaders = 0; leaders < 2; ++leaders) {
    w.begin();
    w.pass(milliseconds(500));
    CAF_CHECK_EQUAL(w.stored->version, before + 1);
    CAF_CHECK(!w.stored->is_lifted);
  }
}

CAF_TEST(a member that was never started holds no level back) {
  world w(3, 4);
  w.pass(milliseconds(100));
  CAF_REQUIRE_EQUAL(w.refusal(add_member{"n4", "h:4"}), "");
  w.speaks = {{node_id{1}, 2}, {node_id{2}, 2}, {node_id{3}, 2}};
  w.pass(milliseconds(500));
  CAF_CHECK_EQUAL(w.stored->level, 2);
}

CAF_TEST(a founder that nobody has met holds no level back and one that is down does) {
  world w(3, 4);
  w.speaks = {{node_id{1}, 2}, {node_id{2}, 2}};
  w.up.erase(node_id{3});
  w.pass(milliseconds(500));
  CAF_CHECK_EQUAL(w.stored->noted_level, 1);
  w.never_met = {node_id{3}};
  w.pass(milliseconds(500));
  CAF_CHECK_EQUAL(w.stored->level, 2);
  // Once it has come it holds the next level back like any member.
  w.never_met.clear();
  w.up.insert(node_id{3});
  w.speaks = {{node_id{1}, 3}, {node_id{2}, 3}, {node_id{3}, 2}};
  w.pass(milliseconds(500));
  CAF_CHECK_EQUAL(w.stored->level, 2);
}

CAF_TEST(a founder that is reached holds the level back before it is met) {
  world w(3, 4);
  w.speaks = {{node_id{1}, 7}, {node_id{2}, 4}, {node_id{3}, 4}};
  w.never_met = {node_id{2}, node_id{3}};
  w.pass(milliseconds(500));
  CAF_CHECK_EQUAL(w.stored->noted_level, 4);
}

CAF_TEST(a node is drained only while a majority can do without it) {
  world w(3, 4);
  w.speaks = {{node_id{1}, 5}, {node_id{2}, 5}, {node_id{3}, 5}};
  w.says = {{node_id{1}, 11, true}, {node_id{2}, 12, true}, {node_id{3}, 13, false}};
  w.pass(milliseconds(500));
  CAF_CHECK_EQUAL(w.refusal(drain_member{"n9"}), "there is no node 'n9'");
  CAF_CHECK_EQUAL(w.refusal(drain_member{"n2"}),
                  "without n2 partition 0 would have no majority: n3 is drained, not ready, or not connected; retry when n3 can serve again");
  w.says[2].is_ready = true;
  w.pass(milliseconds(50));
  CAF_CHECK_EQUAL(w.refusal(drain_member{"n2"}), "");
  CAF_CHECK((w.stored->drained == std::vector<drained_member>{{node_id{2}, 12}}));
  // Asked again, also of the next node that leads partition 0, it writes nothing.
  w.begin();
  w.pass(milliseconds(50));
  const auto version = w.stored->version;
  CAF_CHECK_EQUAL(w.refusal(drain_member{"n2"}), "");
  CAF_CHECK_EQUAL(w.stored->version, version);
  CAF_CHECK(w.refusal(drain_member{"n1"}).find("n2 is drained") != std::string::npos);

  // It ends with the next start; until the node has caught up, no other one may go.
  w.says[1] = {node_id{2}, 22, false};
  w.pass(milliseconds(50));
  CAF_CHECK(w.stored->drained.empty());
  CAF_CHECK(w.refusal(drain_member{"n1"}).find("n2 is drained, not ready") != std::string::npos);
  w.says[1].is_ready = true;
  w.pass(milliseconds(50));
  CAF_CHECK_EQUAL(w.refusal(drain_member{"n1"}), "");
}

CAF_TEST(a node is not drained while the others need it to reach each other) {
  world w(3, 4);
  w.speaks = {{node_id{1}, 5}, {node_id{2}, 5}, {node_id{3}, 5}};
  w.says = {{node_id{1}, 11, true}, {node_id{2}, 12, true}, {node_id{3}, 13, true, {node_id{2}}}};
  w.pass(milliseconds(500));
  CAF_CHECK_EQUAL(w.refusal(drain_member{"n1"}),
                  "without n1 partition 0 would have no majority: a link between n2, n3 is cut; wait, or repair the network");
  CAF_CHECK_EQUAL(w.refusal(drain_member{"n2"}), "");
}

CAF_TEST(of two nodes neither is drained and of one it is said why) {
  world w(2, 4, 2);
  w.speaks = {{node_id{1}, 5}, {node_id{2}, 5}};
  w.says = {{node_id{1}, 11, true}, {node_id{2}, 12, true}};
  w.pass(milliseconds(500));
  CAF_CHECK_EQUAL(w.refusal(drain_member{"n2"}), "partition 0 has two replicas and needs both; stop n2 without draining");
}

CAF_TEST(operators who drain at the same time never cost a majority) {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) CAF_CHECK_EQUAL(kahuna::testing::run_drains(seed), "");
}

CAF_TEST(where leaders are placed is in the map) {
  world w(3, 4);
  w.pass(milliseconds(500));
  CAF_CHECK_EQUAL(w.refusal(set_leaders{leader_choice::spread}), "");
  CAF_CHECK((w.stored->leaders == leader_setting{leader_choice::spread, false}));
}

CAF_TEST(only the zone of a member can be preferred for leaders) {
  world w(3, 4);
  w.pass(milliseconds(500));
  w.put_in_zone(node_id{2}, "east");
  CAF_CHECK(w.refusal(set_leader_zone{"west"}).starts_with("no member is in that zone"));
  for (const std::string zone : {"east", ""}) {
    CAF_CHECK_EQUAL(w.refusal(set_leader_zone{zone}), "");
    CAF_CHECK_EQUAL(w.stored->leaders.zone, zone);
  }
}

CAF_TEST(a move is either decided or cancelled) {
  world w(3, 4);
  const planned_move begun{"h:1", false}, decided{"h:1", true};
  w.pass(milliseconds(500));
  CAF_CHECK_EQUAL(w.refusal(change_move{{}, begun}), "");
  CAF_CHECK_EQUAL(w.refusal(change_move{begun, {}}), "");
  CAF_CHECK(w.refusal(change_move{begun, decided}).starts_with("another command"));
  CAF_CHECK_EQUAL(w.refusal(change_move{{}, begun}), "");
  CAF_CHECK(w.refusal(change_move{{"h:1", false, 7}, {"h:1", true, 7}}).starts_with("another command"));
  for (int attempt = 0; attempt < 2; ++attempt) CAF_CHECK_EQUAL(w.refusal(change_move{begun, decided}), "");
  CAF_CHECK(w.refusal(change_move{begun, {}}).starts_with("another command"));
  CAF_CHECK(w.stored->move == decided);
}

CAF_TEST(the replication factor is raised and lowered) {
  world w(5, 4);
  const auto have_all = [&](std::size_t replicas) {
    w.check();
    return std::ranges::all_of(w.stored->placements, [&](const placement& held) { return held.voters.size() == replicas; });
  };
  w.pass(milliseconds(500));
  CAF_CHECK_EQUAL(w.refusal(set_replication_factor{0}), "the replication factor cannot be 0; give a number from 1 to 9");
  CAF_CHECK_EQUAL(w.refusal(set_replication_factor{10}), "the replication factor cannot be 10; give a number from 1 to 9");
  CAF_CHECK_EQUAL(failures_survived(*w.stored, w.up), 1u);
  CAF_CHECK_EQUAL(w.refusal(set_replication_factor{5}), "");
  CAF_CHECK(w.become_quiet() && have_all(5));
  CAF_CHECK_EQUAL(failures_survived(*w.stored, w.up), 2u);

  w.up.erase(node_id{5});
  w.pass(milliseconds(50));
  CAF_CHECK_EQUAL(failures_survived(*w.stored, w.up), 1u);
  CAF_CHECK_EQUAL(w.refusal(set_replication_factor{3}),
                  "the replication factor can't be lowered while n5 does not answer; bring back or remove n5 first");
  w.up.insert(node_id{5});
  w.pass(milliseconds(50));
  CAF_CHECK_EQUAL(w.refusal(set_replication_factor{3}), "");
  CAF_CHECK(w.become_quiet() && have_all(3));
  // There are not as many members.
  CAF_CHECK_EQUAL(w.refusal(set_replication_factor{9}), "");
  CAF_CHECK(w.become_quiet() && have_all(5));
}

CAF_TEST(a smaller group leaves out a member that has fallen silent) {
  auto map = of(3, 1);
  map.replication_factor = 1;
  for (const auto& alive : map.members) CAF_CHECK(next_step(map, {alive.id})->replicas == std::vector{alive.id});
}

CAF_TEST(partitions get their own logs back before voters change) {
  world w(3, 4);
  w.speaks = {{node_id{1}, 5}, {node_id{2}, 5}, {node_id{3}, 5}};
  w.wish_for_one_log();
  w.pass(milliseconds(1'000));
  CAF_CHECK_EQUAL(w.stored->sharing, 3u);
  CAF_CHECK(!may_share_log(*w.stored, partition_id{0}) && may_share_log(*w.stored, partition_id{1}));
  // A new leader has not heard yet what is wanted.
  w.begin();
  w.pass(milliseconds(1'000));
  CAF_CHECK_EQUAL(w.stored->sharing, 3u);
  w.wish_for_one_log();

  CAF_CHECK_EQUAL(w.refusal(add_member{"n4", "h:4"}), "");
  w.speaks[node_id{4}] = 5;
  w.up.insert(node_id{4});
  const auto changes = w.changes;
  while (w.changes == changes) {
    w.pass(milliseconds(10));
    CAF_REQUIRE_LESS(w.now, instant(std::chrono::minutes(5)));
  }
  CAF_CHECK_EQUAL(w.stored->sharing, 0u);
  // Four nodes don't hold the same.
  CAF_REQUIRE(w.become_quiet());
  CAF_CHECK_EQUAL(w.stored->sharing, 0u);

  CAF_CHECK_EQUAL(w.refusal(remove_member{"n4"}), "");
  CAF_REQUIRE(w.become_quiet());
  w.pass(milliseconds(500));
  CAF_CHECK_EQUAL(w.stored->sharing, 3u);
}

CAF_TEST(neither a guest nor a host changes its voters) {
  world w(4, 8);
  std::vector<partition_id> hosts;
  for (std::uint32_t p = 0; p < 8; ++p) hosts.emplace_back(p % 4);
  w.wish_for_hosts(hosts);
  CAF_CHECK(w.stored->hosts == hosts);
  CAF_CHECK_EQUAL(w.refusal(add_member{"n5", "h:5"}), "");
  w.up.insert(node_id{5});
  while (!w.is_quiet()) {
    w.pass(milliseconds(10));
    CAF_REQUIRE_LESS(w.now, instant(std::chrono::minutes(5)));
    for (std::uint32_t p = 0; p < 8; ++p) CAF_REQUIRE(w.group(p) == w.group(host_of(*w.stored, partition_id{p}).value));
  }
  w.wish_for_hosts({});
  CAF_CHECK(w.stored->hosts.empty());
}

CAF_TEST(one log becomes several and one again) {
  world w(3, 4);
  const std::vector<partition_id> one(4), two{partition_id{0}, partition_id{0}, partition_id{2}, partition_id{2}};
  for (const auto& hosts : {one, two, one}) {
    w.wish_for_hosts(hosts);
    CAF_CHECK_EQUAL(w.stored->sharing, hosts == one ? 3u : 0u);
    CAF_CHECK(hosts == one ? w.stored->hosts.empty() : w.stored->hosts == two);
  }
}

CAF_TEST(partitions go on sharing a log while most members have not caught up) {
  world w(3, 4);
  w.wish_for_hosts(std::vector<partition_id>(4));
  CAF_CHECK_EQUAL(w.stored->sharing, 3u);
  w.says = {{node_id{3}, 1, false}};
  w.up.erase(node_id{2});
  w.pass(milliseconds(90'000));
  w.wish_for_hosts({});
  CAF_CHECK_EQUAL(w.stored->sharing, 3u);
  w.up.insert(node_id{2});
  w.pass(milliseconds(10'000));
  w.wish_for_hosts({});
  CAF_CHECK_EQUAL(w.stored->sharing, 0u);
}
