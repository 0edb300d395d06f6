// The file first_seeds.txt, which says at which seed the search for each planted defect begins. `kahuna-sim --find-bugs`
// rewrites it.
//
// A seed gives the same run only with the same code. After a change, the search goes on from there, and only takes longer.
#pragma once

#include <cstdint>
#include <map>
#include <string>

namespace kahuna::testing {

// A defect that needs more runs than a tenth of this gets a transcript or a unit test instead.
inline constexpr std::uint64_t searched_seeds_max = 3'000;

using seeds_by_defect = std::map<std::string, std::uint64_t>;

// Leaves out defects that cluster_bugs.hpp does not have.
seeds_by_defect read_first_seeds();
// Throws std::runtime_error if the file can't be written.
void write_first_seeds(const seeds_by_defect& seeds);

}  // namespace kahuna::testing
