// The simulation of Raft groups finds the defects that are planted in it, most of them in changes of members, on purpose (core/base/test_hooks/planted_bug.hpp).
#define CAF_SUITE planted_raft
#include "caf/test/unit_test.hpp"

#include <string>

#include "tests/support/planted_bugs.hpp"
#include "tests/sim/raft/raft_simulation.hpp"

using namespace kahuna;
using namespace kahuna::testing;

namespace {

struct planted_bug {
  const char* name;
  bool needs_pair = false;  // soon found only where there are two, one of which leaves again and again
  std::uint64_t seeds_max = 200;
};

constexpr planted_bug bugs[] = {
    {"raft.configuration_at_commit"},  // a configuration is in force when it is committed instead of when it is in the log
    {"raft.joint_quorum_of_new_only"},  // the old voters do not count
    {"raft.learner_counts"},  // learners do
    {"raft.change_before_the_last_is_committed"},
    {"raft.configuration_kept_when_overwritten"},
    {"raft.snapshot_of_the_newest_configuration"},  // a snapshot carries the newest one instead of the one at its index
    {"raft.alone_before_it_is_committed", true},  // a sole voter campaigns although the leader that left may hold a lease
    {"raft.earlier_life_counts", true, 2000},  // what a dropped replica acknowledged counts for the next one
    {"raft.speaks_before_it_has_regained"},  // a replica that was dropped and is taught again campaigns and votes
    {"raft.one_step_to_other_voters"},  // no joint configuration in between
    {"raft.write_under_way_not_clipped"},  // a truncation does not take back what a write under way makes durable
    {"raft.leads_on_without_a_disk"},
};

}  // namespace

CAF_TEST(every planted bug is caught) {
  for (const auto& [bug, needs_pair, seeds_max] : bugs)
    expect_caught(bug, seeds_max, [is_pair = needs_pair](std::uint64_t seed) {
      raft_simulation simulation(is_pair ? raft_simulation_options::pair_drawn_from(seed) : raft_simulation_options::drawn_from(seed));
      simulation.run(std::chrono::seconds(15));
      simulation.heal_and_check_progress(std::chrono::seconds(10));
      return std::string();  // whatever is wrong is a failed check
    });
}

CAF_TEST(a lease that outlasts the timeout of a follower is caught) {
  for (const auto* bug : {"raft.bound_by_its_own_timeout", "raft.leader_timeout_forgotten"})
    expect_caught(bug, 500, [](std::uint64_t seed) {
      raft_simulation(raft_simulation_options::with_timeouts_drawn_from(seed)).run(std::chrono::seconds(8));
      return std::string();
    });
}
