#include "tests/sim/first_seeds.hpp"

#include <algorithm>
#include <fstream>
#include <stdexcept>

#include "tests/sim/cluster_bugs.hpp"

namespace kahuna::testing {

seeds_by_defect read_first_seeds() {
  seeds_by_defect seeds;
  std::ifstream in(KAHUNA_FIRST_SEEDS);
  std::string name;
  for (std::uint64_t seed = 0; in >> name >> seed;)
    if (std::ranges::any_of(cluster_bugs, [&](const planted_defect& bug) { return name == bug.name; })) seeds[name] = seed;
  return seeds;
}

void write_first_seeds(const seeds_by_defect& seeds) {
  std::ofstream out(KAHUNA_FIRST_SEEDS);
  for (const auto& [name, seed] : seeds) out << name << ' ' << seed << '\n';
  if (!out.flush()) throw std::runtime_error(KAHUNA_FIRST_SEEDS " can't be written; check that the source tree is writable");
}

}  // namespace kahuna::testing
