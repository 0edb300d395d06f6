#include "tests/sim/cluster/options.hpp"

#include <algorithm>
#include <sstream>

#include "core/base/prng.hpp"

namespace kahuna::testing {

// Each kind of fault is left out of many runs, so that what it hides is seen [Groce12]. Some runs are of a kind: leaderships that
// are cut short again and again, with few entries in a message, which is how entries of older terms come to be replicated late.
cluster_options cluster_options::drawn_from(std::uint64_t seed) {
  prng dice(seed * 0x9e3779b97f4a7c15ull + 1);
  cluster_options o;
  o.seed = seed;
  const auto draw = [&](std::uint64_t low, std::uint64_t high) { return static_cast<int>(dice.between(low, high)); };
  const auto maybe = [&](std::uint64_t of_four, int value) { return dice.chance(of_four, 4) ? value : 0; };
  o.nodes = dice.chance(1, 4) ? 5 : 3;
  o.partitions = draw(1, 3);
  o.reads = dice.chance(1, 3) ? raft::read_mode::read_index : raft::read_mode::lease;
  o.tick_ms = dice.chance(1, 2) ? 50 : draw(10, 50);
  o.has_small_bounds = dice.chance(3, 4);
  o.checkpoint_entries = dice.chance(1, 3) ? 1 << 10 : draw(2, 40);
  o.register_clients = draw(2, 6);
  o.append_clients = draw(0, 4);
  o.keys = draw(1, 6);
  o.ephemeral_percent = maybe(2, draw(5, 60));
  o.optimistic_percent = dice.chance(1, 4) ? 0 : dice.chance(1, 3) ? 100 : 50;
  o.think_ms_max = dice.chance(1, 3) ? draw(1, 5) : draw(5, 80);
  o.attempt_ms = dice.chance(1, 2) ? 300 : draw(100, 1'200);

  o.delay_ms_max = dice.chance(1, 5) ? draw(20, 120) : draw(1, 10);
  // Long enough for a question to be answered.
  o.attempt_ms = std::max(o.attempt_ms, 5 * o.delay_ms_max);
  o.loss_percent = maybe(2, draw(1, 12));
  o.double_percent = maybe(2, draw(1, 20));
  // A late acknowledgement is what a read may wrongly take for one of its own round.
  o.late_percent = maybe(o.reads == raft::read_mode::read_index ? 3 : 1, draw(1, 8));
  o.slow_interval_ms = maybe(1, draw(300, 3'000));
  o.cut_interval_ms = maybe(3, draw(200, 2'000));
  o.disk_ms_max = dice.chance(1, 4) ? draw(10, 80) : draw(1, 6);
  o.stall_percent = maybe(1, draw(1, 10));
  o.sync_error_per_10k = maybe(1, draw(1, 40));
  o.flush_interval_ms = maybe(3, draw(50, 1'000));
  // chrony slews by a twelfth at most.
  o.drift_percent = maybe(2, draw(1, 8));
  o.skew_ms_max = maybe(2, draw(1, 400));
  o.jump_interval_ms = maybe(1, draw(200, 3'000));
  o.crash_interval_ms = maybe(3, draw(200, 3'000));
  o.pause_interval_ms = maybe(2, draw(200, 3'000));
  o.transfer_interval_ms = maybe(2, draw(200, 2'000));
  o.strike_percent = maybe(1, draw(20, 90));
  if (dice.chance(1, 5)) {
    o.nodes = 3;
    o.partitions = draw(1, 2);
    o.strike_percent = draw(60, 95);
    o.has_small_bounds = true;
    o.think_ms_max = draw(1, 5);
    o.delay_ms_max = draw(1, 4);
    o.loss_percent = maybe(2, draw(1, 10));
    o.cut_interval_ms = o.transfer_interval_ms = o.pause_interval_ms = 0;
  }
  o.forget_percent = maybe(2, draw(1, 60));
  if (dice.chance(2, 5)) o.draw_members(dice);
  o.dies_at_points = dice.chance(1, 3);
  o.unwritten_bytes = dice.chance(1, 4) ? 64 << 10 : draw(1, 4'000);
  if (!o.has_members() && dice.chance(1, 3)) {
    o.lock_clients = draw(1, 3);
    o.wrong_clocks = draw(0, static_cast<std::uint64_t>(o.nodes - 1) / 2);
    o.jump_interval_ms = draw(100, 2'000);
    o.skew_ms_max = std::min(o.skew_ms_max, 50);
  }
  o.hang_interval_ms = maybe(1, draw(300, 3'000));
  o.hangs_at_the_end = dice.chance(1, 3);
  o.full_interval_ms = maybe(1, draw(300, 2'000));
  if (dice.chance(1, 4)) o.draw_coordination(dice);
  if (o.reads == raft::read_mode::read_index) o.machine_pause_interval_ms = maybe(2, draw(200, 3'000));
  if (!o.has_members() && o.lock_clients == 0 && dice.chance(1, 5)) {
    o.is_formed_anew = true;
    o.hangs_at_the_end = false;  // so many nodes are up only at the very end that one may be missing
  }
  // By a die of its own, so that all other runs stay as they are.
  constexpr std::uint64_t other_die = 0x6d6f6465;
  o.mode_clients = prng(seed ^ other_die).chance(1, 15) ? 1 : 0;
  constexpr std::uint64_t disk_die = 0x6469736b;
  const bool loses_disk = prng(seed ^ disk_die).chance(1, 8);
  o.loses_joining = loses_disk && o.member_interval_ms != 0;
  if (loses_disk && !o.has_members() && !o.is_formed_anew && o.lock_clients == 0) {
    o.replaces_founder = true;
    o.hangs_at_the_end = false;  // one node may be gone by then
  }
  constexpr std::uint64_t die_of_backups = 0x6261636b;
  if (!o.has_coordination() && !o.has_introductions() && prng(seed ^ die_of_backups).chance(1, 12))
    o.backup_clients = o.watch_clients = o.session_clients = 1;
  constexpr std::uint64_t die_of_etcd = 0x65746364;
  if (prng own(seed ^ die_of_etcd); own.chance(1, 12)) o.draw_etcd(own);
  prng log_dice(seed ^ 0x6c6f6773);
  if (o.partitions > 1 && log_dice.chance(1, 3)) o.draw_logs(log_dice);
  prng whole_dice(seed ^ 0x77686f6c65);
  const auto million = seed / first_seed_of_whole_transactions;
  if (million == 0 || (million > 1 && !whole_dice.chance(1, 3))) return o;
  o.whole_clients = static_cast<int>(whole_dice.between(1, 4));
  o.append_clients = std::max(o.append_clients, 1);
  if (million == 1 && o.log_interval_ms == 0 && whole_dice.chance(4, 5)) {
    o.partitions = std::max(o.partitions, 2);
    o.draw_logs(whole_dice);
  }
  return o;
}

// Nothing befalls it but crashes, for terms as high as they may be.
cluster_options cluster_options::former() const {
  cluster_options o;
  o.seed = seed;
  o.nodes = nodes;
  o.partitions = partitions;
  o.never_started = (nodes - 1) / 2;
  o.flush_interval_ms = 300;
  o.crash_interval_ms = 400;
  return o;
}

void cluster_options::draw_members(prng& dice) {
  const auto draw = [&](std::uint64_t low, std::uint64_t high) { return static_cast<int>(dice.between(low, high)); };
  replication = dice.chance(1, 6) ? draw(1, 2) : 3;
  nodes = replication + draw(0, 2);
  member_interval_ms = dice.chance(3, 4) ? draw(50, 1'000) : 0;
  zone_interval_ms = dice.chance(2, 3) || member_interval_ms == 0 ? draw(30, 500) : 0;
  silence_ms = dice.chance(1, 2) ? 10'000 : draw(100, 1'000);
}

void cluster_options::draw_logs(prng& dice) {
  const auto draw = [&](std::uint64_t low, std::uint64_t high) { return static_cast<int>(dice.between(low, high)); };
  log_interval_ms = draw(30, 800);
  if (dice.chance(1, 2)) move_strike_percent = draw(2, 30);
  if (dice.chance(1, 2)) lag_interval_ms = draw(50, 600);
  // Ephemeral keys keep a partition in its log while another node leads the shared one.
  ephemeral_percent = dice.chance(1, 2) ? draw(10, 60) : 0;
  // Other faults do so too: partitions leave only while all voters answer.
  if (move_strike_percent != 0 && dice.chance(2, 3)) {
    log_interval_ms = draw(30, 300);
    crash_interval_ms = pause_interval_ms = machine_pause_interval_ms = cut_interval_ms = slow_interval_ms = hang_interval_ms = 0;
    strike_percent = stall_percent = sync_error_per_10k = 0;
  }
  if (dice.chance(1, 3)) log_bytes_max = draw(1'000, 5'000);
  disagrees_on_logs = dice.chance(1, 4);
  if (!has_members() || !dice.chance(2, 3)) return;
  only_replaces = true;
  nodes = replication;
  log_interval_ms = std::max(log_interval_ms, 150);
  member_interval_ms = draw(500, 2'500);
  zone_interval_ms = 0;
  // A new replica gets the whole shared log, also what belongs to partitions that have left it since.
  if (dice.chance(1, 2)) flush_interval_ms = 0;
}

void cluster_options::draw_coordination(prng& dice) {
  const auto draw = [&](std::uint64_t low, std::uint64_t high) { return static_cast<int>(dice.between(low, high)); };
  watch_clients = dice.chance(2, 3) ? draw(1, 3) : 0;
  session_clients = dice.chance(1, 2) ? draw(1, 3) : 0;
  claim_clients = dice.chance(1, 2) || !has_coordination() ? draw(2, 5) : 0;
  count_clients = dice.chance(1, 3) ? draw(1, 3) : 0;
  if (claim_clients != 0 && dice.chance(1, 2)) lock_programs = draw(1, 2);
  if (dice.chance(2, 5)) ephemeral_programs = draw(1, 2);
  if (watch_clients == 0 || !dice.chance(1, 10)) return;
  // Nothing is collected sooner than 15 s after it was superseded.
  revisions_max = draw(1, 3);
  // The other runs see what is collected without readers.
  if (revisions_max > 1 && full_interval_ms == 0) moment_readers = 2;
  faults_ms = 22'000;
}

void cluster_options::draw_etcd(prng& dice) {
  const auto draw = [&](std::uint64_t low, std::uint64_t high) { return static_cast<int>(dice.between(low, high)); };
  etcd_writers = draw(1, 4);
  etcd_lease_holders = draw(0, 2);
  etcd_watchers = draw(0, 2);
}

std::string cluster_options::describe() const {
  std::ostringstream out;
  out << "seed " << seed << ": " << nodes << " nodes, " << partitions << " partitions, reads by "
      << (reads == raft::read_mode::lease ? "lease" : "read-index") << ", tick " << tick_ms << " ms, small bounds " << has_small_bounds
      << ", checkpoint every " << checkpoint_entries << " unwritten " << unwritten_bytes << " bytes; clients " << register_clients << '+' << append_clients << '+' << whole_clients << " keys " << keys
      << " ephemeral " << ephemeral_percent << "% optimistic " << optimistic_percent << "% think " << think_ms_max << " ms attempts " << attempt_ms << " ms forget "
      << forget_percent << "%; delay "
      << delay_ms_max << " ms loss " << loss_percent << "% doubled " << double_percent << "% late " << late_percent << "% slow links "
      << slow_interval_ms << " cuts " << cut_interval_ms << "; disk " << disk_ms_max << " ms stalls " << stall_percent << "% sync errors "
      << sync_error_per_10k << "/10k hang " << hang_interval_ms << (hangs_at_the_end ? " and at the end" : "") << " full " << full_interval_ms << " flush " << flush_interval_ms << "; drift " << drift_percent << "% skew " << skew_ms_max << " ms jumps "
      << jump_interval_ms << " wrong clocks " << wrong_clocks << " locks " << lock_clients << "; crashes " << crash_interval_ms << " pauses " << pause_interval_ms << " of machines " << machine_pause_interval_ms << " transfers " << transfer_interval_ms
      << " logs " << log_interval_ms << " strikes " << strike_percent << "% deaths at points " << dies_at_points;
  if (log_interval_ms != 0)
    out << "; strikes after moves " << move_strike_percent << "% lagging disks " << lag_interval_ms << " log kept " << log_bytes_max
        << " bytes, nodes disagree on logs " << disagrees_on_logs << " members only replaced " << only_replaces;
  if (has_coordination())
    out << "; watches " << watch_clients << " sessions " << session_clients << " claims " << claim_clients << " counts " << count_clients << " programs that watch locks " << lock_programs << " and ephemeral keys " << ephemeral_programs << " revisions kept " << revisions_max << " readers of a moment " << moment_readers << " operators of modes " << mode_clients << " backups " << backup_clients << " faults for "
        << faults_ms << " ms";
  if (etcd_writers != 0)
    out << "; etcd's clients: " << etcd_writers << " write, " << etcd_lease_holders << " hold leases, " << etcd_watchers << " watch";
  if (is_formed_anew) out << "; formed anew";
  if (replaces_founder) out << "; a founder's disk is replaced";
  if (loses_joining) out << "; joining nodes lose their disks";
  if (has_members())
    out << "; replicas " << replication << " members change " << member_interval_ms << " zones " << zone_interval_ms << " silence borne " << silence_ms
        << " ms";
  return out.str();
}

}  // namespace kahuna::testing
