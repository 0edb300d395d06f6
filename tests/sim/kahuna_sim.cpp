// kahuna-sim: whole clusters under faults, one seed after another.
#include <algorithm>
#include <boost/program_options.hpp>
#include <chrono>
#include <iostream>
#include <optional>
#include <random>
#include <string>
#include <vector>

#include "core/base/test_hooks/planted_bug.hpp"
#include "core/base/test_hooks/sometimes.hpp"
#include "tests/sim/all_cores.hpp"
#include "tests/sim/cluster_bugs.hpp"
#include "tests/sim/cluster/cluster_simulation.hpp"
#include "tests/sim/first_seeds.hpp"

using namespace kahuna;
using namespace kahuna::testing;

namespace {

namespace po = boost::program_options;
using steady = std::chrono::steady_clock;

struct range {
  std::uint64_t first = 0;
  std::uint64_t last = 0;
};

// "A..B"; throws po::error.
range parse_range(const std::string& text) {
  const auto dots = text.find("..");
  if (dots == std::string::npos) throw po::error("--seeds wants A..B");
  range seeds;
  try {
    seeds = {std::stoull(text.substr(0, dots)), std::stoull(text.substr(dots + 2))};
  } catch (const std::exception&) {
    throw po::error("--seeds wants two numbers: A..B");
  }
  if (seeds.first > seeds.last) throw po::error("--seeds names no seed; give the lower one first");
  return seeds;
}

struct totals {
  std::uint64_t seeds = 0;
  std::uint64_t violations = 0;
  std::uint64_t operations = 0;
  std::uint64_t transactions = 0;
  std::uint64_t undecided = 0;
  std::uint64_t maps = 0;
  std::uint64_t changes_told = 0;
  std::uint64_t sessions_silent = 0;
  std::uint64_t locks_granted = 0;
  std::uint64_t lock_delays = 0;
  std::uint64_t told_to_programs = 0;
  std::uint64_t resets_told = 0;
  std::uint64_t etcd_revisions = 0;
  double virtual_seconds = 0;
  std::uint64_t digest = 0;  // of all runs
};

void run(const cluster_options& options, const std::string& bug, bool is_told, bool is_twice, totals& sums) {
  if (is_told) std::cout << options.describe() << std::endl;
  const auto result = is_twice ? run_cluster_simulation_twice(options) : run_cluster_simulation(options);
  ++sums.seeds;
  sums.digest += result.digest;
  sums.operations += result.operations;
  sums.transactions += result.transactions;
  sums.undecided += result.undecided;
  sums.maps += result.map_versions - 1;
  sums.changes_told += result.changes_told;
  sums.sessions_silent += result.sessions_silent;
  sums.locks_granted += result.locks_granted;
  sums.lock_delays += result.lock_delays;
  sums.told_to_programs += result.told_to_programs;
  sums.resets_told += result.resets_told;
  sums.etcd_revisions += result.etcd_revisions;
  sums.virtual_seconds += static_cast<double>(result.virtual_us) / 1e6;
  if (is_told)
    std::cout << "digest " << std::hex << result.digest << std::dec << ", " << result.operations << " operations, " << result.transactions
              << " transactions, " << result.terms_led << " terms led, " << result.states_compared << " states compared, map version " << result.map_versions << std::endl;
  if (result.violation.empty()) return;
  ++sums.violations;
  std::cout << "VIOLATION " << options.describe() << "\n  " << result.violation << "\n  again: " << options.command()
            << (bug.empty() ? "" : " --bug " + bug) << std::endl;
}

int run_all(const po::variables_map& given, const std::string& bug, const std::string& choices) {
  totals sums;
  const auto options = [&](std::uint64_t seed) { return cluster_options::drawn_from(seed, choices); };
  const bool is_twice = given.contains("twice");
  const auto began = steady::now();
  const auto seconds = [&] { return std::chrono::duration<double>(steady::now() - began).count(); };
  if (given.contains("seed")) {
    run(options(given["seed"].as<std::uint64_t>()), bug, true, is_twice, sums);
  } else if (given.contains("seeds")) {
    const auto seeds = parse_range(given["seeds"].as<std::string>());
    for (auto seed = seeds.first; seed <= seeds.last; ++seed) run(options(seed), bug, false, is_twice, sums);
  } else {
    const auto first = std::uint64_t{std::random_device{}()} << 16;
    std::cout << "seeds from " << first << " on" << std::endl;
    for (auto seed = first; seconds() < 60.0 * given["minutes"].as<double>(); ++seed) run(options(seed), bug, false, is_twice, sums);
  }
  std::cout << sums.seeds << " seeds in " << seconds() << " s (" << static_cast<double>(sums.seeds) / seconds() << " a second, "
            << sums.virtual_seconds << " virtual seconds): " << sums.operations << " operations, " << sums.transactions << " transactions, "
            << sums.maps << " changes of the map, " << sums.changes_told << " changes told, " << sums.told_to_programs << " told to programs with "
            << sums.resets_told << " resets, " << sums.locks_granted << " locks granted, " << sums.lock_delays << " delays after lost holders, "
            << sums.sessions_silent << " sessions fallen silent, " << sums.etcd_revisions << " revisions of etcd, " << sums.undecided << " keys undecided, " << sums.violations << " violations, digest " << std::hex << sums.digest << std::dec << std::endl;
  if (given.contains("cases"))
    for (const auto& [name, count] : cases_reached()) std::cout << "  " << name << ' ' << count << std::endl;
  if (sums.violations != 0) return 1;
  if (bug.empty() || was_planted_bug_reached()) return 0;
  std::cerr << "no run has reached the defect '" << bug << "'; check its name with --list-bugs, or run more seeds\n";
  return 2;
}

// Searches the seeds for each defect, or for one, and rewrites the file of first seeds.
int find_bugs(range seeds, const std::string& only, const std::optional<std::string>& given) {
  std::vector<planted_defect> bugs;
  for (auto bug : cluster_bugs) {
    if (given) bug.provoked_by = given->c_str();
    if (only.empty() || only == bug.name) bugs.push_back(bug);
  }
  const auto outcomes = run_on_all_cores(bugs.size(), [&](std::size_t number) {
    // Several finds show how long a search will take after the next change of the code.
    constexpr int enough = 3;
    std::vector<std::uint64_t> found;
    auto seed = seeds.first;
    for (; seed <= seeds.last && found.size() < enough; ++seed) {
      const auto options = cluster_options::drawn_from(seed, bugs[number].provoked_by);
      plant_bug(bugs[number].name);
      const bool is_caught = !run_cluster_simulation(options).violation.empty();
      plant_bug("");
      if (is_caught && run_cluster_simulation(options).violation.empty()) found.push_back(seed);
    }
    std::cout << bugs[number].name << ": found by " << found.size() << " of " << seed - seeds.first << " runs" << std::endl;
    return found.empty() ? std::string() : std::to_string(found.front());
  });
  auto first_seeds = read_first_seeds();
  int status = 0;
  for (std::size_t i = 0; i < bugs.size(); ++i) {
    if (!outcomes[i].report.empty()) {
      first_seeds[bugs[i].name] = std::stoull(outcomes[i].report);
      continue;
    }
    std::cout << bugs[i].name << " was not found; give its row other choices, or write a unit test. " << outcomes[i].failure << '\n';
    status = 1;
  }
  if (!given) write_first_seeds(first_seeds);
  return status;
}

}  // namespace

int main(int argc, char** argv) {
  po::options_description known("kahuna-sim runs whole clusters under faults, each from a seed");
  known.add_options()("help", "shows this")("seed", po::value<std::uint64_t>(), "runs this seed, and tells what it drew")(
      "seeds", po::value<std::string>(), "A..B: runs these")("minutes", po::value<double>()->default_value(1), "runs fresh seeds for so long")(
      "bug", po::value<std::string>()->default_value(""), "with this defect planted, and the choices that provoke it")(
      "with", po::value<std::string>(), "makes these choices, such as 'members logs loss=5 crashes=0'")("list-bugs", "names the defects that can be planted")(
      "find-bugs", "searches --seeds for each of them, or for that of --bug, and without --with rewrites first_seeds.txt")("cases", "tells how often each rare case was reached")(
      "twice", "runs each seed twice, and names the first event in which the runs differ");
  try {
    po::variables_map given;
    po::store(po::parse_command_line(argc, argv, known), given);
    po::notify(given);
    if (given.contains("help")) {
      std::cout << known;
      return 0;
    }
    if (given.contains("list-bugs")) {
      for (const auto& bug : cluster_bugs) std::cout << bug.name << ": " << bug.what << '\n';
      return 0;
    }
    const auto bug = given["bug"].as<std::string>();
    const auto choices = given.contains("with") ? std::optional(given["with"].as<std::string>()) : std::nullopt;
    const auto* listed = std::ranges::find(cluster_bugs, bug, [](const planted_defect& row) { return std::string(row.name); });
    const bool is_listed = listed != std::end(cluster_bugs);
    if (given.contains("find-bugs")) {
      if (!bug.empty() && !is_listed) throw po::error("there is no defect '" + bug + "'; see --list-bugs");
      return find_bugs(given.contains("seeds") ? parse_range(given["seeds"].as<std::string>()) : range{1, searched_seeds_max}, bug, choices);
    }
    plant_bug(bug);
    return run_all(given, bug, choices.value_or(is_listed ? listed->provoked_by : ""));
  } catch (const po::error& wrong) {
    std::cerr << wrong.what() << '\n' << known;
    return 2;
  } catch (const std::exception& failure) {
    std::cerr << failure.what() << '\n';
    return 2;
  }
}
