#include "tests/sim/cluster/options.hpp"

#include <algorithm>
#include <sstream>
#include <stdexcept>

#include "tests/sim/cluster/choices.hpp"

namespace kahuna::testing {

namespace {

// Each kind of fault is left out of many runs, so that what it hides is seen [Groce12].
class option_drawer {
 public:
  option_drawer(cluster_options& options, choices& choose) : o_(options), choose_(choose) {}

  void draw() {
    draw_kind();
    draw_cluster();
    draw_clients();
    draw_network();
    draw_disks();
    draw_clocks();
    draw_failures();
    if (kind_ == "members") draw_members();
    if (changes_logs_) draw_logs();
    if (choose_.has("coordination", is_plain_ ? 0 : 1, 4)) draw_coordination();
    draw_operators();
    if (choose_.has("etcd", is_plain_ ? 0 : 1, 12)) draw_etcd();
    if (kind_ == "members" && choose_.has("standby", is_plain_ ? 0 : 1, 6)) draw_standby();
    const bool may_grow = kind_ == "members" && !o_.has_standby && !o_.only_replaces;
    if (may_grow && choose_.has("empty_founders", is_plain_ ? 0 : 1, 20)) draw_empty_founders();
  }

 private:
  // The choices on which the ranges of others depend.
  void draw_kind() {
    kind_ = choose_.one_of({{"members", 10}, {"fixed", 7}, {"wrong_clocks", 5}, {"formed_anew", 2}, {"replaced_founder", 1}});
    o_.is_formed_anew = kind_ == "formed_anew";
    o_.replaces_founder = kind_ == "replaced_founder";
    o_.reads = choose_.one_of({{"lease", 1}, {"rounds", 1}}) == "lease" ? raft::read_mode::lease : raft::read_mode::read_index;
    is_plain_ = choose_.has("plain", 0, 1);
    o_.whole_clients = choose_.sometimes("whole", unless(is_plain_, {1, 3}), 1, 4);
    if (o_.whole_clients != 0) o_.has_redis = choose_.has("redis", is_plain_ ? 0 : 1, 3);
    changes_logs_ = choose_.has("logs", is_plain_ ? 0 : 1, o_.whole_clients != 0 ? 2 : 4);
    if (changes_logs_) o_.move_strike_percent = choose_.sometimes("move_strikes", {1, 2}, 2, 30);
    is_calm_ = choose_.has("calm", o_.move_strike_percent != 0 ? 2 : 0, 3);
    is_struck_ = choose_.has("struck", is_plain_ ? 0 : 1, 5);
    if (!changes_logs_) return;
    o_.has_hosts = choose_.has("hosts", 1, 4);
    o_.only_replaces = kind_ == "members" && choose_.has("only_replaces", 2, 3);
  }

  void draw_cluster() {
    o_.nodes = choose_.number("nodes", choose_.has("five_nodes", is_struck_ ? 0 : 1, 4) ? 5 : 3);
    o_.partitions = o_.has_hosts ? choose_.number("partitions", 3, 5) : choose_.number("partitions", changes_logs_ ? 2 : 1, is_struck_ ? 2 : 3);
    o_.tick_ms = choose_.number("tick", choose_.has("short_ticks", 1, 2) ? 10 : 50, 50);
    o_.has_small_bounds = choose_.has("small_bounds", is_struck_ ? 4 : 3, 4);
    o_.checkpoint_entries = choose_.has("checkpoints", 2, 3) ? choose_.number("checkpoints", 2, 40) : 1 << 10;
    o_.unwritten_bytes = choose_.has("unwritten", 3, 4) ? choose_.number("unwritten", 1, 4'000) : 64 << 10;
    o_.slice_keys = choose_.sometimes("slices", {1, 2}, 1, 3);
    o_.cold_one_in = choose_.sometimes("cold", unless(is_plain_, {1, 2}), 1, 4);
  }

  void draw_clients() {
    o_.register_clients = choose_.number("register_clients", 2, 6);
    o_.append_clients = choose_.number("append_clients", o_.whole_clients != 0 ? 1 : 0, 4);
    if (o_.append_clients != 0) o_.snapshot_readers = choose_.sometimes("snapshots", unless(is_plain_, {1, 6}), 1, 2);
    o_.keys = choose_.number("keys", 1, 6);
    // Ephemeral keys keep a partition in its log while another node leads the shared one.
    o_.ephemeral_percent = choose_.sometimes("ephemeral", {1, 2}, 5, 60);
    const auto locking = choose_.one_of({{"pessimistic", 1}, {"optimistic", 1}, {"both_modes", 2}});
    o_.optimistic_percent = locking == "pessimistic" ? 0 : locking == "optimistic" ? 100 : 50;
    o_.think_ms_max = choose_.has("hasty", is_struck_ ? 3 : 1, 3) ? choose_.number("think", 1, 5) : choose_.number("think", 5, 80);
    o_.attempt_ms = choose_.has("attempts", 1, 2) ? choose_.number("attempts", 100, 1'200) : 300;
    o_.follower_percent = choose_.sometimes("followers", unless(is_plain_, {1, 2}), 20, 100);
    if (o_.follower_percent != 0) o_.expiry_clients = choose_.sometimes("expiries", unless(is_plain_, {1, 3}), 1, 2);
    o_.one_node_percent = choose_.sometimes("one_node", {1, 2}, 1, 60);
    o_.short_timeout_percent = choose_.sometimes("short_timeouts", unless(is_plain_, {1, 4}), 1, 10);
  }

  void draw_network() {
    const bool is_far = choose_.has("far", is_struck_ ? 0 : 1, 5);
    o_.delay_ms_max = is_far ? choose_.number("delay", 20, 120) : choose_.number("delay", 1, is_struck_ ? 4 : 10);
    // Long enough for a question to be answered.
    o_.attempt_ms = std::max(o_.attempt_ms, 5 * o_.delay_ms_max);
    o_.loss_percent = choose_.sometimes("loss", {1, 2}, 1, 12);
    o_.double_percent = choose_.sometimes("doubled", {1, 2}, 1, 20);
    // A late acknowledgement is what a read may wrongly take for one of its own round.
    o_.late_percent = choose_.sometimes("late", {has_leases() ? 1 : 3, 4}, 1, 8);
    o_.slow_interval_ms = choose_.sometimes("slow_links", unless(is_calm_, {1, 4}), 300, 3'000);
    o_.cut_interval_ms = choose_.sometimes("cuts", unless(is_calm_ || is_struck_, {3, 4}), 200, 2'000);
  }

  void draw_disks() {
    o_.disk_ms_max = choose_.has("slow_disks", 1, 4) ? choose_.number("disk", 10, 80) : choose_.number("disk", 1, 6);
    o_.stall_percent = choose_.sometimes("stalls", unless(is_calm_, {1, 4}), 1, 10);
    o_.sync_error_per_10k = choose_.sometimes("sync_errors", unless(is_calm_, {1, 4}), 1, 40);
    o_.failed_read_one_in = choose_.sometimes("failed_reads", unless(is_plain_, {1, 4}), 20, 500);
    // Without flushes, a new replica gets the whole shared log, also what belongs to partitions that have left it since.
    o_.flush_interval_ms = choose_.sometimes("flushes", {3, o_.only_replaces ? 8 : 4}, 50, 1'000);
    o_.hang_interval_ms = choose_.sometimes("hangs", unless(is_calm_, {1, 4}), 300, 3'000);
    // In these runs, one node may be missing until the very end.
    o_.hangs_at_the_end = !o_.is_formed_anew && !o_.replaces_founder && choose_.has("final_hang", 1, 3);
    o_.full_interval_ms = choose_.sometimes("full_disks", {1, 4}, 300, 2'000);
  }

  void draw_clocks() {
    // chrony slews by a twelfth at most.
    o_.drift_percent = choose_.sometimes("drift", {1, 2}, 1, 8);
    o_.skew_ms_max = choose_.sometimes("skew", {1, 2}, 1, 400);
    o_.jump_interval_ms = choose_.sometimes("jumps", {1, 4}, 200, 3'000);
    if (kind_ != "wrong_clocks") return;
    o_.lock_clients = choose_.number("lock_clients", 1, 3);
    o_.wrong_clocks = choose_.number("clocks_off", 0, (o_.nodes - 1) / 2);
    o_.jump_interval_ms = choose_.number("jumps", 100, 2'000);
    o_.skew_ms_max = std::min(o_.skew_ms_max, 50);
  }

  void draw_failures() {
    o_.crash_interval_ms = choose_.sometimes("crashes", unless(is_calm_, {3, 4}), 200, 3'000);
    o_.pause_interval_ms = choose_.sometimes("pauses", unless(is_calm_ || is_struck_, {1, 2}), 200, 3'000);
    if (!has_leases()) o_.machine_pause_interval_ms = choose_.sometimes("machine_pauses", unless(is_calm_, {1, 2}), 200, 3'000);
    o_.transfer_interval_ms = choose_.sometimes("transfers", unless(is_struck_, {1, 2}), 200, 2'000);
    o_.strike_percent = choose_.sometimes("strikes", unless(is_calm_, {is_struck_ ? 4 : 1, 4}), is_struck_ ? 60 : 20, 95);
    o_.dies_at_points = choose_.has("deaths_at_points", 1, 3);
  }

  void draw_members() {
    o_.replication = choose_.has("few_replicas", 1, 6) ? choose_.number("replicas", 1, 2) : choose_.number("replicas", 3);
    o_.nodes = choose_.number("nodes", o_.replication, o_.replication + (o_.only_replaces ? 0 : 2));
    if (o_.only_replaces) {
      o_.member_interval_ms = choose_.number("member_changes", 500, 2'500);
    } else {
      o_.member_interval_ms = choose_.sometimes("member_changes", {3, 4}, 50, 1'000);
      o_.zone_interval_ms = choose_.sometimes("zones", {o_.member_interval_ms == 0 ? 3 : 2, 3}, 30, 500);
    }
    o_.silence_ms = choose_.has("impatient", 1, 2) ? choose_.number("impatient", 100, 1'000) : 10'000;
    o_.follows_plan = choose_.has("plan", is_plain_ ? 0 : 1, changes_logs_ ? 3 : 2);
    o_.ends_in_outage = choose_.has("outage", is_plain_ ? 0 : 1, 2);
    if (o_.member_interval_ms == 0) return;
    o_.loses_joining = choose_.has("lost_joiners", 1, 8);
    o_.changes_factor = choose_.has("factor", 1, 6);
  }

  void draw_empty_founders() {
    o_.has_empty_founders = true;
    o_.ends_in_outage = false;
    o_.member_interval_ms = choose_.number("growth", 500, 4'000);
    if (choose_.has("lone_founder", 1, 2)) o_.nodes = 1;
  }

  void draw_logs() {
    o_.log_interval_ms = choose_.number("logs", o_.only_replaces ? 150 : 30, is_calm_ ? 300 : 800);
    o_.lag_interval_ms = choose_.sometimes("lagging_disks", {1, 2}, 50, 600);
    if (choose_.has("short_logs", 1, 3)) o_.log_bytes_max = choose_.number("short_logs", 1'000, 5'000);
    o_.disagrees_on_logs = choose_.has("disagreement", 1, 4);
    if (kind_ == "members") o_.is_formed_as_planned = choose_.has("formed_as_planned", 1, 3);
    if (kind_ == "members" && !o_.is_formed_as_planned) o_.upgrade_interval_ms = choose_.sometimes("upgrades", {1, 2}, 300, 3'000);
    // A host needs many moves to become a guest, and then a host again.
    if (o_.has_hosts) o_.faults_ms = choose_.number("duration", o_.faults_ms);
  }

  void draw_coordination() {
    o_.watch_clients = choose_.sometimes("watches", {2, 3}, 1, 3);
    o_.session_clients = choose_.sometimes("sessions", {1, 2}, 1, 3);
    o_.claim_clients = choose_.sometimes("claims", {o_.has_coordination() ? 1 : 2, 2}, 2, 5);
    o_.count_clients = choose_.sometimes("counts", {1, 3}, 1, 3);
    if (o_.claim_clients != 0) o_.lock_programs = choose_.sometimes("lock_programs", {1, 2}, 1, 2);
    o_.ephemeral_programs = choose_.sometimes("ephemeral_programs", {2, 5}, 1, 2);
    if (o_.watch_clients != 0) o_.revisions_max = choose_.sometimes("revisions", {1, 10}, 1, 3);
    if (o_.revisions_max == 0) return;
    // Nothing is collected sooner than 15 s after it was superseded.
    o_.faults_ms = 22'000;
    o_.rule_interval_ms = choose_.sometimes("rules", {2, 3}, 500, 3'000);
    o_.fills_one_disk = choose_.has("one_full_disk", 1, 3);
    // The other runs see what is collected without readers.
    if (o_.revisions_max > 1 && o_.full_interval_ms == 0) o_.moment_readers = 2;
  }

  void draw_operators() {
    if (choose_.has("operator", is_plain_ ? 0 : 1, 10)) {
      o_.mode_clients = 1;
      o_.verifies = choose_.one_of({{"modes", 2}, {"verifications", 1}}) == "verifications";
    }
    if (!o_.has_coordination() && !o_.has_introductions() && choose_.has("backups", is_plain_ ? 0 : 1, 12))
      o_.backup_clients = o_.watch_clients = o_.session_clients = 1;
  }

  void draw_etcd() {
    o_.etcd_writers = choose_.number("etcd", 1, 4);
    o_.etcd_lease_holders = choose_.sometimes("etcd_leases", {2, 3}, 1, 2);
    o_.etcd_watchers = choose_.sometimes("etcd_watches", {2, 3}, 1, 2);
  }

  // A move raises revisions and drops the history, so only lists, counters and locks can be judged across it.
  void draw_standby() {
    o_.has_standby = true;
    o_.upgrade_interval_ms = 0;
    o_.standby_clock_lag_ms = choose_.sometimes("standby_lag", {1, 3}, 100, 3'000);
    o_.cancel_interval_ms = choose_.sometimes("cancels", {1, 3}, 500, 3'000);
    o_.kill_interval_ms = choose_.sometimes("kills", {1, 3}, 500, 3'000);
    o_.switches_early = choose_.has("early_switch", 1, 3);
    o_.is_move_given_up = choose_.has("given_up", 1, 6);
    o_.claim_clients = choose_.sometimes("claims", {3, 4}, 2, 5);
    o_.count_clients = choose_.number("counts", 1, 3);
    o_.faults_ms = 10'000;
    o_.register_clients = o_.expiry_clients = o_.watch_clients = o_.session_clients = o_.lock_programs = o_.ephemeral_programs = 0;
    o_.snapshot_readers = 0;
    o_.rule_interval_ms = o_.revisions_max = o_.moment_readers = o_.mode_clients = o_.backup_clients = o_.etcd_writers = 0;
    o_.has_redis = o_.verifies = o_.ends_in_outage = o_.follows_plan = false;
  }

  bool has_leases() const { return o_.reads == raft::read_mode::lease; }
  static choices::odds unless(bool is_excluded, choices::odds usual) { return is_excluded ? choices::odds{0, 1} : usual; }

  cluster_options& o_;
  choices& choose_;
  std::string_view kind_;
  // Leaderships are cut short again and again, with few entries in a message. That is how entries of older terms are replicated late.
  bool is_struck_ = false;
  bool changes_logs_ = false;
  // Only the clients of keys and transactions run, unless others are given. Such runs are quick, and are made only on request.
  bool is_plain_ = false;
  // Nodes and links hardly fail. Most runs with strikes after moves are calm, because partitions leave a log only while all voters answer.
  bool is_calm_ = false;
};

}  // namespace

cluster_options cluster_options::drawn_from(std::uint64_t seed, std::string_view given) {
  cluster_options options;
  options.seed = seed;
  options.given = given;
  choices choose(seed, given);
  option_drawer(options, choose).draw();
  choose.require_all_used();
  options.has_hosts = options.has_hosts && options.partitions > 2;
  if (options.nodes > 7 || (options.nodes < options.replication && !options.has_empty_founders))
    throw std::invalid_argument("the number of nodes is out of range; give at most 7, and at least as many as there are replicas");
  if (std::max({options.loss_percent, options.double_percent, options.late_percent, options.stall_percent, options.strike_percent,
                options.move_strike_percent, options.ephemeral_percent, options.one_node_percent, options.short_timeout_percent, options.follower_percent, options.drift_percent}) > 100)
    throw std::invalid_argument("a percentage is too high; give at most 100");
  return options;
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

std::string cluster_options::command() const {
  return "kahuna-sim --seed " + std::to_string(seed) + (given.empty() ? "" : " --with '" + given + '\'');
}

std::string cluster_options::describe() const {
  std::ostringstream out;
  out << "seed " << seed << ": " << nodes << " nodes, " << partitions << " partitions, reads by "
      << (reads == raft::read_mode::lease ? "lease" : "read-index") << ", tick " << tick_ms << " ms, small bounds " << has_small_bounds
      << ", checkpoint every " << checkpoint_entries << " unwritten " << unwritten_bytes << " bytes, slices of " << slice_keys << ", cold " << cold_one_in << "; clients " << register_clients << '+' << append_clients << '+' << whole_clients << (has_redis ? " with Redis" : "") << " keys " << keys
      << " ephemeral " << ephemeral_percent << "% optimistic " << optimistic_percent << "% think " << think_ms_max << " ms attempts " << attempt_ms << " ms through one node "
      << one_node_percent << "% short timeouts " << short_timeout_percent << "% reads at followers " << follower_percent << "% expiries " << expiry_clients << "; delay "
      << delay_ms_max << " ms loss " << loss_percent << "% doubled " << double_percent << "% late " << late_percent << "% slow links "
      << slow_interval_ms << " cuts " << cut_interval_ms << "; disk " << disk_ms_max << " ms stalls " << stall_percent << "% sync errors "
      << sync_error_per_10k << "/10k hang " << hang_interval_ms << (hangs_at_the_end ? " and at the end" : "") << " full " << full_interval_ms << " flush " << flush_interval_ms << "; drift " << drift_percent << "% skew " << skew_ms_max << " ms jumps "
      << jump_interval_ms << " wrong clocks " << wrong_clocks << " locks " << lock_clients << "; crashes " << crash_interval_ms << " pauses " << pause_interval_ms << " of machines " << machine_pause_interval_ms << " transfers " << transfer_interval_ms
      << " logs " << log_interval_ms << " strikes " << strike_percent << "% deaths at points " << dies_at_points;
  if (log_interval_ms != 0)
    out << "; strikes after moves " << move_strike_percent << "% lagging disks " << lag_interval_ms << " log kept " << log_bytes_max
        << " bytes, nodes disagree on logs " << disagrees_on_logs << " members only replaced " << only_replaces;
  if (has_coordination())
    out << "; watches " << watch_clients << " sessions " << session_clients << " claims " << claim_clients << " counts " << count_clients << " programs that watch locks " << lock_programs << " and ephemeral keys " << ephemeral_programs << " revisions kept " << revisions_max << " rules " << rule_interval_ms << (fills_one_disk ? " one full disk" : "") << " readers of a moment " << moment_readers << " operators of modes " << mode_clients << " backups " << backup_clients << " faults for "
        << faults_ms << " ms";
  if (etcd_writers != 0)
    out << "; etcd's clients: " << etcd_writers << " write, " << etcd_lease_holders << " hold leases, " << etcd_watchers << " watch";
  if (has_standby)
    out << "; moves to a standby whose clock lags " << standby_clock_lag_ms << " ms, cancels " << cancel_interval_ms << " kills " << kill_interval_ms
        << " early switch " << switches_early << " given up " << is_move_given_up;
  if (ends_in_outage) out << "; ends in an outage";
  if (follows_plan) out << "; leaders and logs follow the plan";
  if (verifies) out << "; replicas are verified";
  if (changes_factor) out << "; the replication factor changes";
  if (is_formed_as_planned) out << "; formed as planned";
  if (upgrade_interval_ms != 0) out << "; upgrades " << upgrade_interval_ms;
  if (is_formed_anew) out << "; formed anew";
  if (replaces_founder) out << "; a founder's disk is replaced";
  if (has_empty_founders) out << "; founders return empty";
  if (failed_read_one_in != 0) out << "; one read in " << failed_read_one_in << " fails";
  if (loses_joining) out << "; joining nodes lose their disks";
  if (has_members())
    out << "; replicas " << replication << " members change " << member_interval_ms << " zones " << zone_interval_ms << " silence borne " << silence_ms
        << " ms";
  return out.str();
}

}  // namespace kahuna::testing
