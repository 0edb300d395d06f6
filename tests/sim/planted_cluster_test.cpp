// The simulation of whole clusters finds the defects that are planted in Raft, partitions, snapshots and disks on purpose.
#define CAF_SUITE planted_cluster
#include "caf/test/unit_test.hpp"

#include <algorithm>
#include <iterator>
#include <string>
#include <vector>

#include "tests/sim/all_cores.hpp"
#include "tests/sim/cluster_bugs.hpp"
#include "tests/sim/cluster/cluster_simulation.hpp"
#include "tests/sim/first_seeds.hpp"
#include "tests/support/planted_bugs.hpp"

using namespace kahuna;
using namespace kahuna::testing;

CAF_TEST(every planted bug is caught) {
  std::vector<planted_defect> bugs;
  std::copy_if(std::begin(cluster_bugs), std::end(cluster_bugs), std::back_inserter(bugs),
               [](const planted_defect& bug) { return !is_left_out(bug.name); });
  const auto first_seeds = read_first_seeds();
  const auto outcomes = run_on_all_cores(bugs.size(), [&](std::size_t number) {
    const auto& bug = bugs[number];
    const auto violation_of = [&](std::uint64_t seed) {
      return run_cluster_simulation(cluster_options::drawn_from(seed, bug.provoked_by)).violation;
    };
    const auto known = first_seeds.find(bug.name);
    const auto search = search_for(bug.name, known != first_seeds.end() ? known->second : 1, searched_seeds_max, violation_of);
    if (!search.is_reached) return "never come upon" + (search.wrong.empty() ? "" : ", and yet there is " + search.wrong);
    if (search.wrong.empty()) return std::string("not caught");
    // Nothing but the defect is wrong in that run.
    const auto without = violation_of(search.seed);
    if (!without.empty()) return "seed " + std::to_string(search.seed) + " finds something without it too: " + without;
    return "caught by seed " + std::to_string(search.seed) + ": " + search.wrong.substr(0, 200);
  });
  for (std::size_t i = 0; i < bugs.size(); ++i) {
    const auto& [report, failure] = outcomes[i];
    CAF_MESSAGE(bugs[i].name << ": " << report << failure);
    CAF_CHECK(report.starts_with("caught"));
  }
}
