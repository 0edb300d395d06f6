// Whole clusters under faults: a fixed set of seeds, and fresh ones on request. A failure prints what the seed drew and how to run
// it again.
#define CAF_SUITE cluster_simulation
#include "caf/test/unit_test.hpp"

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <map>
#include <random>
#include <set>
#include <sstream>
#include <stdexcept>
#include <string>

#include "core/base/test_hooks/planted_bug.hpp"
#include "core/base/test_hooks/sometimes.hpp"
#include "tests/sim/all_cores.hpp"
#include "tests/sim/cluster/cluster_simulation.hpp"

using namespace kahuna;
using namespace kahuna::testing;

namespace {

constexpr std::uint64_t fixed_seeds = 1'000;
constexpr std::uint64_t replayed_every = 20;

// Seconds of fresh seeds. None by default, so that the result depends on the code alone.
std::chrono::seconds fresh_for() {
  const char* given = std::getenv("KAHUNA_SIM_FRESH");
  return std::chrono::seconds(given != nullptr ? std::strtoll(given, nullptr, 10) : 0);
}

const char* const rare_cases[] = {
    "admission.request_waits",
    "backup.changes_saved",
    "client.follows_to_another_cluster",
    "client.outcome_unknown",
    "cold.background_waits",
    "cold.evaluation_abandoned",
    "cold.request_waits",
    "cold.transaction_waits",
    "died.before_a_replica_was_recorded",
    "died.before_a_write_was_durable",
    "died.when_a_dropped_replica_was_recorded",
    "died.when_a_replica_was_recorded",
    "died.when_a_snapshot_was_flushed",
    "died.when_a_write_was_durable",
    "disk.failed_read_repeated",
    "disk.sync_failed",
    "disk.taken_for_hanging",
    "etcd.evaluated_in_slices",
    "etcd.lease_ended_by_silence",
    "etcd.write_repeated",
    "history.held_for_a_reader",
    "locks.late_claim_is_done_with",
    "locks.passed_on_to_one_that_waits",
    "logs.entry_waits_for_a_partition",
    "logs.ephemeral_keys_handed_over",
    "logs.guest_of_another_host",
    "logs.keys_copied_in_the_shared_log",
    "logs.ephemeral_keys_join",
    "logs.ephemeral_keys_return",
    "index.departed_key_read",
    "index.erased_rows_jumped_over",
    "index.expired_row_erased",
    "index.found_half_built",
    "logs.joint_commit",
    "logs.left_as_proven",
    "logs.left_log_taken_over",
    "logs.partition_joins",
    "logs.partition_returns",
    "members.change_refused",
    "members.founder_without_its_data_ends",
    "members.joining_node_loses_its_data",
    "members.node_of_a_former_cluster_ends",
    "members.one_loses_its_data",
    "mode.writes_met_a_closed_partition",
    "move.cancelled",
    "move.command_killed",
    "move.finished",
    "move.repeated",
    "partition.entry_stored_in_slices",
    "partition.ephemeral_keys_dropped",
    "partition.ephemeral_write_for_another_leadership",
    "partition.late_request_is_forgotten",
    "partition.lease_expired_while_leading",
    "partition.new_leader_meets_promises",
    "partition.overlay_dropped",
    "partition.refuses_data",
    "partition.retry_answered_from_the_window",
    "partition.retry_meets_its_first_attempt_under_way",
    "partition.write_confirmed_by_an_entry",
    "raft.entries_fetched",
    "raft.answer_of_an_earlier_life",
    "raft.campaign_put_forward",
    "raft.change_would_lose_the_quorum",
    "raft.configuration_overwritten",
    "raft.conflicting_suffix_truncated",
    "raft.handover_comes_to_nothing",
    "raft.joint_configuration_ended_by_a_later_leader",
    "raft.leader_that_is_left_out_hands_over",
    "raft.leader_that_is_left_out_steps_down",
    "raft.leader_without_a_disk_hands_over",
    "raft.leader_without_a_majority_steps_down",
    "raft.leadership_handed_over",
    "raft.older_term_at_a_majority",
    "raft.promise_of_an_older_term_dropped",
    "raft.snapshot_begun_during_a_change",
    "raft.snapshot_installed",
    "raft.snapshot_pieces_sent_again",
    "raft.start_finds_a_joint_configuration",
    "raft.start_finds_an_obsolete_log",
    "raft.taken_in_again_before_it_is_forgotten",
    "raft.turn_passed_on",
    "raft.unanswered_leader_pauses",
    "raft.vote_refused_within_a_lease",
    "raft.write_under_way_clipped",
    "read.answer_to_an_earlier_question",
    "read.passed_on_to_the_group",
    "replica.dropped",
    "replica.leader_of_a_joint_configuration_dies",
    "replica.learner_dies",
    "replica.made",
    "replica.taken_in_again_within_a_term",
    "routing.driver_finds_a_change_under_way",
    "status.quorum_lost",
    "routing.target_changed_under_way",
    "sessions.away_for_too_long",
    "sessions.ended_by_silence",
    "sessions.ended_in_slices",
    "sessions.used_after_its_end",
    "store.walk_cut",
    "time.steady_clock_stood_still",
    "transaction.locks_given_back",
    "transaction.run_in_one_request",
    "transaction.script_yields",
    "transaction.whole_takes_locks",
    "transaction.whole_waits",
    "watch.expiry_told",
    "watch.held_back_by_a_promise",
    "watch.history_collected",
    "watch.replaced",
    "watch.reset_told",
    "watch.stamp_closed",
    "watch.void_expiry_met",
};

using totals = std::map<std::string, std::size_t>;

// Runs the seed; what is wrong in it, in words.
std::string run(std::uint64_t seed, totals& sums) {
  const auto options = cluster_options::drawn_from(seed);
  const auto result = seed % replayed_every == 0 ? run_cluster_simulation_twice(options) : run_cluster_simulation(options);
  ++sums["seeds"];
  sums["operations"] += result.operations;
  sums["transactions"] += result.transactions;
  sums["keys undecided"] += result.undecided;
  sums["states compared"] += result.states_compared;
  sums["terms led"] += result.terms_led;
  sums["versions of the map"] += result.map_versions;
  sums["changes told"] += result.changes_told;
  sums["sessions silent"] += result.sessions_silent;
  sums["locks granted"] += result.locks_granted;
  sums["delays of locks"] += result.lock_delays;
  sums["changes told to programs"] += result.told_to_programs;
  sums["resets told"] += result.resets_told;
  sums["revisions of etcd"] += result.etcd_revisions;
  if (result.violation.empty()) return "";
  return options.describe() + "\n  " + result.violation + "\n  again: " + options.command() + '\n';
}

void tell(const totals& sums) {
  std::string all;
  for (const auto& [name, count] : sums) all += (all.empty() ? "" : ", ") + std::to_string(count) + ' ' + name;
  CAF_MESSAGE(all);
}

// Seeds from 1 on, on all cores; and which rare cases they reached. Each job returns its sums, a line each, the cases, and behind an
// empty line what is wrong.
totals run_fixed_seeds(std::set<std::string>& cases) {
  constexpr std::uint64_t seeds_of_job = 20;
  const auto outcomes = run_on_all_cores(fixed_seeds / seeds_of_job, [](std::size_t job) {
    totals sums;
    std::string wrong;
    for (std::uint64_t i = 1; i <= seeds_of_job; ++i) wrong += run(job * seeds_of_job + i, sums);
    std::string report;
    for (const auto& [name, count] : sums) report += std::to_string(count) + ' ' + name + '\n';
    for (const auto& [name, count] : cases_reached()) report += "case " + name + '\n';
    return report + '\n' + wrong;
  });
  totals sums;
  for (const auto& [report, failure] : outcomes) {
    if (!failure.empty()) CAF_ERROR(failure);
    std::istringstream lines(report);
    for (std::string line; std::getline(lines, line) && !line.empty();) {
      const auto blank = line.find(' ');
      if (line.starts_with("case "))
        cases.insert(line.substr(blank + 1));
      else
        sums[line.substr(blank + 1)] += std::stoull(line);
    }
    for (std::string line; std::getline(lines, line);) CAF_ERROR(line);
  }
  return sums;
}

// Runs the first seeds with these choices, and returns in how many of them this case was reached.
std::size_t run_with(std::size_t seeds, const std::string& given, const std::string& wanted_case) {
  if (const char* more = std::getenv("KAHUNA_SIM_SEEDS")) seeds = std::strtoull(more, nullptr, 10);
  std::vector<cluster_options> chosen;
  for (std::uint64_t seed = 1; seed <= seeds; ++seed) chosen.push_back(cluster_options::drawn_from(seed, given));
  const auto outcomes = run_on_all_cores(chosen.size(), [&](std::size_t job) {
    const auto count = [&] { return cases_reached().contains(wanted_case) ? cases_reached().at(wanted_case) : 0; };
    const auto before = count();
    const auto violation = run_cluster_simulation(chosen[job]).violation;
    if (!violation.empty()) return chosen[job].describe() + "\n  " + violation + "\n  again: " + chosen[job].command();
    return count() != before ? wanted_case : "";
  });
  std::size_t reached = 0;
  for (const auto& [report, failure] : outcomes) {
    if (report == wanted_case)
      ++reached;
    else if (!report.empty() || !failure.empty())
      CAF_ERROR(report << failure);
  }
  CAF_MESSAGE(wanted_case << " in " << reached << " of " << seeds << " seeds");
  return reached;
}

}  // namespace

CAF_TEST(no violation whatever fails and every rare case is reached) {
  plant_bug("");
  std::set<std::string> cases;
  auto sums = run_fixed_seeds(cases);
  tell(sums);
  const auto seeds = sums["seeds"];
  CAF_CHECK_EQUAL(seeds, fixed_seeds);
  // The faults must leave room for what they are to disturb.
  CAF_CHECK(sums["operations"] > 100 * seeds);
  CAF_CHECK(sums["transactions"] > 20 * seeds);
  CAF_CHECK(sums["states compared"] > 10 * seeds);
  CAF_CHECK(sums["terms led"] > 4 * seeds);
  CAF_CHECK(sums["versions of the map"] > 4 * seeds);
  // Of one run in four.
  CAF_CHECK(sums["changes told"] > 20 * seeds);
  CAF_CHECK(sums["sessions silent"] > seeds / 4);
  CAF_CHECK(sums["locks granted"] > seeds);
  CAF_CHECK(sums["delays of locks"] > seeds / 40);
  CAF_CHECK(sums["changes told to programs"] > 2 * seeds);
  CAF_CHECK(sums["resets told"] > seeds / 8);
  CAF_CHECK(sums["revisions of etcd"] > 3 * seeds);
  CAF_CHECK_EQUAL(sums["keys undecided"], 0u);
  for (const std::string name : rare_cases)
    if (!cases.contains(name)) CAF_ERROR("never reached: " << name);
}

// The sections of docs/start/guarantees.md. Each has choices that put it at risk, and a case that shows that they have done so.
CAF_TEST(each guarantee holds with three nodes and with five nodes that have three replicas) {
  struct guarantee {
    const char* name;
    const char* choices;
    const char* wanted_case;
    std::size_t seeds = 5;
  };
  const guarantee guarantees[] = {
      {"durability", "deaths_at_points sync_errors strikes", "raft.older_term_at_a_majority"},
      {"linearizability", "cuts pauses followers", "follower.answers_a_read"},
      {"transactions", "whole append_clients=3", "transaction.keys_reserved"},
      {"retries", "loss doubled coordination counts", "partition.retry_answered_from_the_window"},
      {"watches", "coordination watches revisions=0 append_clients=3", "watch.expiry_told"},
      {"locks", "coordination claims watches=0", "locks.passed_on_to_one_that_waits"},
      {"sessions", "coordination sessions watches=0 pauses", "sessions.ended_by_silence"},
      {"expiry", "followers expiries=2", "partition.clock_is_late_for_an_expiry"},
      {"availability", "cuts final_hang outage", "status.quorum_lost", 12},
      {"backups", "backups", "backup.changes_saved"},
  };
  const std::string common = "members plain replicas=3 partitions=3 member_changes=0 zones=0 crashes ";
  plant_bug("");
  for (const auto* shape : {"nodes=3 logs only_replaces=0 ", "nodes=5 "})
    for (const auto& [name, choices, wanted_case, seeds] : guarantees)
      if (run_with(seeds, common + shape + choices, wanted_case) == 0) CAF_ERROR(shape << "does not exercise " << name);
}

CAF_TEST(a given choice changes no other one) {
  for (std::uint64_t seed = 1; seed <= 100; ++seed) {
    auto drawn = cluster_options::drawn_from(seed);
    drawn.loss_percent = 77;
    drawn.stall_percent = 0;
    CAF_CHECK_EQUAL(cluster_options::drawn_from(seed, "loss=77 stalls=0").describe(), drawn.describe());
    CAF_CHECK_GREATER(cluster_options::drawn_from(seed, "crashes").crash_interval_ms, 0);
  }
}

CAF_TEST(a choice that the run does not have is refused) {
  for (const auto* given : {"crushes", "loss=many", "loss=", "fixed zones", "lease rounds", "loss=1 loss=2", "nodes=0", "nodes=8", "loss=101"}) {
    try {
      cluster_options::drawn_from(1, given);
      CAF_ERROR("accepted: " << given);
    } catch (const std::invalid_argument& refusal) {
      CAF_MESSAGE(refusal.what());
    }
  }
}

CAF_TEST(no violation with seeds that nobody has seen) {
  plant_bug("");
  totals sums;
  const auto end = std::chrono::steady_clock::now() + fresh_for();
  for (auto seed = std::uint64_t{std::random_device{}()} << 16; std::chrono::steady_clock::now() < end; ++seed)
    if (const auto wrong = run(seed, sums); !wrong.empty()) CAF_ERROR(wrong);
  if (!sums.empty()) tell(sums);
}

CAF_TEST(no violation while leaders with late disks test the others) {
  plant_bug("");
  CAF_CHECK_GREATER(run_with(120, "hangs", "disk.taken_for_late"), 60u);
}

CAF_TEST(the first event in which two runs differ is named) {
  plant_bug("");
  event_trace one, other;
  run_cluster_simulation(cluster_options::drawn_from(5, "fixed plain"), &one);
  plant_bug("partition.request_window_not_consulted");
  run_cluster_simulation(cluster_options::drawn_from(5, "fixed plain"), &other);
  plant_bug("");
  const auto difference = first_difference(one, other);
  CAF_MESSAGE(difference);
  CAF_CHECK(difference.starts_with("event ") && !difference.starts_with("event 1 "));
  CAF_CHECK(difference.find("tests/sim/cluster/") != std::string::npos);
  CAF_CHECK_EQUAL(first_difference(one, one), "");
  CAF_CHECK(first_difference(one, event_trace(one.begin(), one.end() - 1)).ends_with("it is missing"));
}

CAF_TEST(the replication factor changes among the other changes of members) {
  plant_bug("");
  CAF_CHECK_GREATER(run_with(160, "members member_changes factor", "members.factor_set"), 20u);
}

CAF_TEST(founders that return empty leave one cluster) {
  plant_bug("");
  CAF_CHECK_GREATER(run_with(30, "members plain empty_founders", "founders.second_cluster_stopped"), 3u);
}

CAF_TEST(a verification finds no difference between sound replicas) {
  plant_bug("");
  const std::string verified = "operator verifications";
  CAF_CHECK_GREATER(run_with(40, verified, "verification.digests_compared"), 20u);

  plant_bug("verification.of_a_replayed_entry");
  std::uint64_t seed = 1;
  for (; seed <= 400; ++seed)
    if (run_cluster_simulation(cluster_options::drawn_from(seed, verified)).violation.starts_with("a verification finds a difference")) break;
  plant_bug("");
  CAF_MESSAGE("the planted bug is caught at seed " << seed);
  CAF_CHECK_LESS_OR_EQUAL(seed, 400u);
}
