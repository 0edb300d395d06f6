#include "tests/sim/cluster/cluster_simulation.hpp"

#include <algorithm>
#include <utility>

#include "core/base/check.hpp"
#include "core/replica/logs/epoch.hpp"
#include "core/routing/membership/placement.hpp"
#include "tests/sim/cluster/clients/client_network.hpp"
#include "tests/sim/cluster/clients/expiry_client.hpp"
#include "tests/sim/cluster/clients/snapshot_reader.hpp"
#include "tests/sim/cluster/clients/whole_client.hpp"
#include "tests/sim/cluster/faults/empty_founders.hpp"
#include "tests/sim/cluster/history_rules.hpp"
#include "tests/sim/cluster/rescue_check.hpp"

namespace kahuna::testing {

namespace {

constexpr std::int64_t ms = 1'000;
constexpr std::int64_t patience_us = 15'000 * ms;
// Some ten steps of replicas, each of several rounds over a network that may be slow.
constexpr std::int64_t patience_with_members_us = 60'000 * ms;

partition_id nth_partition(int p) { return partition_id{static_cast<std::uint32_t>(p)}; }

void throw_violation(const char* file, int line, const char* expression, const std::string& values) {
  throw violation("check failed: " + std::string(file) + ':' + std::to_string(line) + ": " + expression + ' ' + values);
}

}  // namespace

cluster_simulation::cluster_simulation(const cluster_options& options, event_trace* trace) : world_(options) {
  world_.trace = trace;
  const auto formed = form_simulated_cluster(options, "n");
  for (int i = 0; i < options.nodes; ++i) board_.nodes.push_back(std::make_unique<node>(board_, i, formed, true));
  const auto nodes = static_cast<std::size_t>(options.nodes);
  if (options.is_formed_anew) {
    // One of a majority has lost its disk.
    const auto majority = nodes / 2 + 1;
    const auto lost = world_.dice.below(majority);
    for (std::size_t i = 0; i < majority; ++i)
      if (i != lost) former_.push_back(i);
  }
  for (const auto i : former_) board_.nodes[i]->hold_back();
  if (options.replaces_founder) {
    replacement_ = replacement::expected;
    board_.nodes.back()->hold_back();
  }
  for (std::size_t i = nodes - static_cast<std::size_t>(options.never_started); i < nodes; ++i) board_.nodes[i]->end_for_good();
  for (auto& n : board_.nodes)
    if (!n->is_held_back() && !n->is_gone()) n->start();
  if (options.has_standby) standby_ = std::make_unique<standby_site>(board_);
  std::uint64_t id = 100;
  for (int i = 0; i < options.register_clients; ++i) clients_.push_back(std::make_unique<register_client>(board_, ++id, history_));
  for (int i = 0; i < options.append_clients; ++i) clients_.push_back(std::make_unique<append_client>(board_, ++id, history_));
  for (int i = 0; i < options.whole_clients; ++i) clients_.push_back(std::make_unique<whole_client>(board_, ++id, history_));
  for (int i = 0; i < options.expiry_clients; ++i) clients_.push_back(std::make_unique<expiry_client>(board_, ++id));
  for (int i = 0; i < options.lock_clients; ++i) clients_.push_back(std::make_unique<lock_client>(board_, ++id, board_.watch));
  for (int i = 0; i < options.mode_clients; ++i) clients_.push_back(std::make_unique<mode_client>(board_, ++id));
  auditor_ = std::make_unique<register_client>(board_, ++id, history_);
  add_coordination_clients(id);
  if (options.etcd_writers != 0) add_etcd_clients(id);
  for (auto& c : clients_) world_.at(world_.draw(0, 500 * ms), [working = c.get()] { working->begin_work(); });
  inject_faults();
}

void cluster_simulation::add_coordination_clients(std::uint64_t& id) {
  auto& told = board_.coordination;
  const auto& options = world_.options;
  for (int i = 0; i < options.watch_clients; ++i) clients_.push_back(std::make_unique<watch_client>(board_, ++id, told));
  for (int i = 0; i < options.session_clients; ++i) clients_.push_back(std::make_unique<session_client>(board_, ++id, told));
  for (int i = 0; i < options.claim_clients; ++i) clients_.push_back(std::make_unique<claim_client>(board_, ++id, told));
  for (int i = 0; i < options.count_clients; ++i) clients_.push_back(std::make_unique<count_client>(board_, ++id, counters_));
  for (int i = 0; i < options.backup_clients; ++i) clients_.push_back(std::make_unique<backup_client>(board_, ++id, told.backups));
  for (int i = 0; i < options.snapshot_readers; ++i) clients_.push_back(std::make_unique<snapshot_reader>(board_, ++id, history_));
  for (int i = 0; i < options.moment_readers; ++i) clients_.push_back(std::make_unique<moment_reader>(board_, ++id));
  using watched = watching_program::watched;
  for (int i = 0; i < options.lock_programs; ++i)
    clients_.push_back(std::make_unique<watching_program>(board_, ++id, told, watched::lock));
  for (int i = 0; i < options.ephemeral_programs; ++i) {
    clients_.push_back(std::make_unique<watching_program>(board_, ++id, told, watched::ephemeral_keys));
    clients_.push_back(std::make_unique<ephemeral_writer>(board_, ++id));
  }
}

void cluster_simulation::add_etcd_clients(std::uint64_t& id) {
  const auto& options = world_.options;
  for (int i = 0; i < options.etcd_writers; ++i) clients_.push_back(std::make_unique<etcd_writer>(board_, ++id, etcd_));
  for (int i = 0; i < options.etcd_lease_holders; ++i) clients_.push_back(std::make_unique<etcd_lease_holder>(board_, ++id, etcd_));
  for (int i = 0; i <= options.etcd_watchers; ++i) clients_.push_back(std::make_unique<etcd_watcher>(board_, ++id, etcd_, i == 0));
}

// --- faults -------------------------------------------------------------------------------------------------------

// Every other time one that leads something, whom it hurts most.
node& cluster_simulation::victim() {
  auto& any = *board_.nodes[world_.dice.below(board_.nodes.size())];
  if (world_.dice.chance(1, 2)) return any;
  const auto partition = partition_id{static_cast<std::uint32_t>(world_.dice.below(static_cast<std::uint64_t>(world_.options.partitions)))};
  for (auto& n : board_.nodes)
    if (const auto* r = n->find_replica(partition); r != nullptr && !n->is_paused() && r->carrying_raft().role() == raft::role_kind::leader) return *n;
  return any;
}

void cluster_simulation::inject_faults() {
  const auto& options = world_.options;
  world_.every(options.crash_interval_ms, [this] { victim().crash(world_.draw(1, 800) * ms); });
  world_.every(options.pause_interval_ms, [this] { victim().pause(world_.draw(50, 1'500) * ms); });
  world_.every(options.machine_pause_interval_ms, [this] { victim().pause_machine(world_.draw(50, machine_pause_us_max / ms) * ms); });
  world_.every(options.cut_interval_ms, [this] {
    if (!board_.net.is_whole()) return;
    const auto& alone = victim();
    board_.net.cut_off(static_cast<int>(alone.id().value) - 1, static_cast<int>(board_.nodes.size()), world_.draw(100, 2'000) * ms);
  });
  world_.every(options.hang_interval_ms, [this] {
    const auto length = world_.draw(100, world_.dice.chance(1, 3) ? 4'000 : 800) * ms;
    hangs_end_at_ = std::max(hangs_end_at_, world_.now() + length);
    victim().hang_disk(length);
  });
  world_.every(options.full_interval_ms, [this] {
    const auto length = world_.draw(100, 800) * ms;
    for (auto& n : board_.nodes)
      if (world_.options.fills_one_disk ? n == board_.nodes.front() : world_.dice.chance(2, 3)) n->fill_disk(length);
  });
  if (options.rule_interval_ms != 0) world_.history_rules = draw_history_rules(world_.dice);
  world_.every(options.rule_interval_ms, [this] { world_.history_rules = draw_history_rules(world_.dice); });
  world_.every(options.slow_interval_ms, [this] {
    const auto from = static_cast<int>(world_.dice.below(board_.nodes.size()));
    const auto to = static_cast<int>(world_.dice.below(board_.nodes.size()));
    board_.net.slow_down(from, to, world_.draw(0, 200) * ms);
  });
  world_.every(options.jump_interval_ms, [this] {
    const auto& drawn = world_.options;
    if (drawn.lock_clients == 0) return board_.nodes[world_.dice.below(board_.nodes.size())]->set_wall_offset(world_.draw(-3'000, 3'000));
    if (drawn.wrong_clocks == 0) return;
    // Put right now and then.
    auto& wrong = *board_.nodes[board_.nodes.size() - 1 - world_.dice.below(static_cast<std::uint64_t>(drawn.wrong_clocks))];
    wrong.set_wall_offset(world_.dice.chance(1, 3) ? 0 : world_.draw(-wrong_by_ms_max, wrong_by_ms_max));
  });
  world_.every(options.transfer_interval_ms, [this] {
    const auto to = node_id{static_cast<std::uint32_t>(world_.dice.below(board_.nodes.size())) + 1};
    auto& from = victim();
    if (!from.is_up() || from.is_paused()) return;
    for (auto* r : from.replicas()) r->transfer_leadership(to, static_cast<raft::handover_kind>(world_.dice.below(3)));
    // Whoever is asked to campaign may find it much later.
    auto& asked = *board_.nodes[to.value - 1];
    if (world_.options.pause_interval_ms != 0 && world_.dice.chance(1, 3)) asked.pause(world_.draw(200, 700) * ms);
  });
  world_.every(options.lag_interval_ms, [this] {
    auto& slow = victim();
    const auto length = world_.draw(100, 1'000) * ms;
    slow.slow_disk_down(world_.draw(5, 250) * ms, length);
  });
  if (!options.has_members()) world_.every(options.log_interval_ms, [this] { change_a_log(); });
  world_.every(options.member_interval_ms, [this] { changes_.want_something(); });
  world_.every(options.upgrade_interval_ms, [this] {
    const auto older = std::ranges::find_if(board_.nodes, [](const auto& n) { return n->is_up() && n->speaks() < format_level_max; });
    if (older != board_.nodes.end()) (*older)->upgrade();
  });
  world_.every(options.zone_interval_ms, [this] { changes_.move_to_another_zone(); });
  if (options.follows_plan) world_.every(1'500, [this] { change_leader_setting(); });
  restart_the_crashed();
}

// Asked of all nodes: those that lead do it.
void cluster_simulation::change_a_log() {
  if (world_.now() < board_.logs_rest_until) return;
  const auto partition = nth_partition(static_cast<int>(world_.draw(world_.options.fixed_host().value + 1, world_.options.partitions - 1)));
  if (is_home(partition) && world_.options.ephemeral_percent != 0) gather(partition, world_.dice.chance(1, 2));
  change_log(partition);
}

bool cluster_simulation::is_home(partition_id partition) const {
  return std::none_of(board_.nodes.begin(), board_.nodes.end(), [&](const auto& n) {
    const auto* r = n->find_replica(partition);
    return r != nullptr && kahuna::replica::is_shared_epoch(kahuna::replica::epoch_of(r->led().term));
  });
}

void cluster_simulation::change_log(partition_id partition) {
  raft::configuration all;
  for (const auto& n : board_.nodes) all.voters.push_back(n->id());
  const bool joins = is_home(partition);
  ++log_changes_;
  for (const auto& n : board_.nodes) {
    auto* carrier = n->is_up() && !n->is_paused() ? n->find_replica(joins ? partition : world_.options.fixed_host()) : nullptr;
    if (carrier == nullptr) continue;
    const auto& shared = n->find_replica(world_.options.fixed_host())->driver().role();
    const auto shared_term = shared.role == raft::role_kind::leader ? shared.term : term_id{};
    joins ? carrier->join_shared_log({log_changes_, shared_term, world_.options.fixed_host()}) : carrier->return_to_own_log(partition, all);
  }
}

node* cluster_simulation::leader_of_log(partition_id log) const {
  for (const auto& n : board_.nodes)
    if (auto* r = n->is_up() && !n->is_paused() ? n->find_replica(log) : nullptr;
        r != nullptr && r->raft().role() == raft::role_kind::leader)
      return n.get();
  return nullptr;
}

// A partition with ephemeral keys joins the shared log only where one node leads both.
void cluster_simulation::gather(partition_id partition, bool is_optional) {
  auto* from = leader_of_log(partition);
  auto* to = leader_of_log(world_.options.fixed_host());
  if (from != nullptr && to != nullptr && from != to) from->find_replica(partition)->transfer_leadership(to->id(), is_optional ? raft::handover_kind::optional : raft::handover_kind::forced);
}

bool cluster_simulation::is_everything_served() const {
  for (int p = 0; p < world_.options.partitions; ++p)
    if (std::none_of(board_.nodes.begin(), board_.nodes.end(), [&](const auto& n) {
          const auto* r = n->find_replica(nth_partition(p));
          return r != nullptr && r->partition().is_serving();
        }))
      return false;
  return true;
}

// Not before the new cluster has been formed: until then the former one may as well go on.
void cluster_simulation::bring_back_the_former() {
  if (former_.empty() || !is_everything_served()) return;
  cluster_simulation former(world_.options.former(), world_.trace);
  former.run_under_faults(world_.draw(500, 4'000) * ms);
  for (const auto i : std::exchange(former_, {})) {
    board_.nodes[i]->take_directory_of(*former.board_.nodes[i]);
    board_.nodes[i]->start_in(world_.draw(0, 1'500) * ms);
  }
}

// Whatever the new founder acknowledges with those that are up, a majority of the others knows nothing of it.
void cluster_simulation::replace_a_founder() {
  const auto others = board_.nodes.size() - 1;
  auto& founder = *board_.nodes.back();
  if (replacement_ == replacement::expected) {
    if (!is_everything_served()) return;
    for (std::size_t i = world_.dice.below(others); away_.size() < others / 2; i = (i + 1) % others) away_.push_back(i);
    // Sometimes it meets them before they go.
    const auto met_for = world_.dice.chance(1, 3) ? world_.draw(50, 500) * ms : 0;
    founder.start_in(0);
    world_.at(met_for, [this] {
      for (const auto i : away_) {
        board_.nodes[i]->crash(0);
        board_.nodes[i]->hold_back();
      }
    });
    replaced_at_ = world_.now() + met_for + world_.draw(300, 1'500) * ms;
    replacement_ = replacement::started;
  } else if (replacement_ == replacement::started && world_.now() >= replaced_at_) {
    for (std::size_t i = 0; i < others; ++i)
      if (!board_.nodes[i]->is_held_back()) board_.nodes[i]->crash(world_.draw(500, 2'500) * ms);
    for (const auto i : away_) board_.nodes[i]->start_in(world_.draw(0, 300) * ms);
    founder.begin_with_an_empty_directory();
    replacement_ = replacement::done;
  }
}

void cluster_simulation::restart_the_crashed() {
  world_.at(20 * ms, [this] {
    if (world_.options.has_members()) changes_.start_the_expected();
    bring_back_the_former();
    replace_a_founder();
    for (auto& n : board_.nodes)
      if (n->is_due_to_start()) n->start();
    restart_the_crashed();
  });
}

void cluster_simulation::run_under_faults(std::int64_t length_us) {
  const auto end = world_.now() + length_us;
  while (world_.now() < end) {
    world_.run_until(std::min(end, world_.now() + 1'100 * ms));
    if (world_.options.checks_rescue()) check_rescue(board_, history_);
  }
}

void cluster_simulation::heal() {
  world_.is_faulty = false;
  board_.heal();
  if (standby_) standby_->heal();
}

// --- the end ------------------------------------------------------------------------------------------------------

void cluster_simulation::run_until(std::int64_t deadline, const char* what, const std::function<bool()>& is_reached) {
  const auto are_all_up = [&] {
    return std::all_of(board_.nodes.begin(), board_.nodes.end(), [](const auto& n) { return n->is_up() || n->is_gone(); });
  };
  while (!are_all_up() || !is_reached()) {
    if (world_.now() >= deadline) {
      throw violation(std::string("liveness: ") + what + describe_all());
    }
    world_.run_until(world_.now() + 20 * ms);
  }
}

std::string cluster_simulation::describe_all() {
  std::string states = world_.options.has_members() ? "\n  " + changes_.describe() : "";
  if (standby_) states += "\n  " + standby_->describe();
  for (auto& n : board_.nodes) {
    if (!n->is_up()) states += "\n  node " + std::to_string(n->id().value) + (n->is_gone() ? " is gone" : " is down");
    if (!n->is_up()) continue;
    if (world_.options.has_members()) states += "\n  " + n->members().driver().describe() + ", goes by version " + std::to_string(n->known_map()->version);
    for (const auto* r : n->replicas())
      states += "\n  node " + std::to_string(n->id().value) + ' ' + r->raft().describe() + "\n    " + r->partition().describe() + "\n    " +
                r->manager().describe();
  }
  return states;
}

// As long as a majority of its voters have disks that are well, a partition is served by one of them. Where members change a new one may have to
// learn the state first.
void cluster_simulation::hang_a_disk() {
  const auto served_within = world_.options.has_members() ? 15'000 * ms : 4'000 * ms;
  // What was to end an earlier one would end this one too.
  world_.run_until(std::max(world_.now(), hangs_end_at_));
  auto& hung = victim();
  if (!hung.is_up()) return;
  const auto is_well = [&](node_id voter) { return voter != hung.id() && !board_.nodes[voter.value - 1]->is_gone(); };
  const auto are_enough = [&](const std::vector<node_id>& voters) {
    return static_cast<std::size_t>(std::count_if(voters.begin(), voters.end(), is_well)) > voters.size() / 2;
  };
  const auto is_served = [&](const replica& here) {
    // Others may know of newer voters than the node whose disk hangs.
    for (const auto& n : board_.nodes) {
      const auto* known = n->find_replica(here.id());
      if (known == nullptr) continue;
      const auto& members = known->carrying_raft().members();
      if (!are_enough(members.voters) || (members.is_joint() && !are_enough(members.outgoing))) return true;
    }
    return std::any_of(board_.nodes.begin(), board_.nodes.end(), [&](const auto& n) {
      const auto* r = n->find_replica(here.id());
      return n.get() != &hung && r != nullptr && r->partition().is_serving();
    });
  };
  const auto began = world_.now();
  hung.hang_disk(3'600'000 * ms);
  const auto is_taken_over = [&] {
    // Where nothing is written there, nobody can know, and nobody waits.
    const bool is_asked = (hung.log().calls().front() & disk_place::is_under_way) != 0;
    if (!is_asked && world_.now() - began > 3'000 * ms) return true;
    const auto held = hung.replicas();
    return std::all_of(held.begin(), held.end(), [&](const replica* r) { return is_served(*r); });
  };
  // A joining node may stay down meanwhile: it needs partition 0, whose majority may depend on the hanging disk.
  for (; !is_taken_over(); world_.run_until(world_.now() + 20 * ms))
    if (world_.now() >= began + served_within) throw violation("liveness: a disk hangs, and no other node takes over" + describe_all());
  hung.answer_disk();
}

kv::operation_response cluster_simulation::ask_for_sure(kv::operation op, std::int64_t patience) {
  // Several attempts in a row may go to a node that is gone.
  patience = std::max<std::int64_t>(patience, 20 * world_.options.attempt_ms * ms);
  std::optional<outcome> ended;
  auditor_->ask(std::move(op), patience, [&](const outcome& o) { ended = o; });
  run_until(world_.now() + patience + 1'000 * ms, "an operation has no end", [&] { return ended.has_value(); });
  if (!ended->response) throw violation("liveness: an operation finds no leader though nothing fails any more" + describe_all());
  return *ended->response;
}

void cluster_simulation::settle(std::int64_t patience) {
  heal();
  auto deadline = world_.now() + patience;
  // Clients go on meanwhile; each partition must come to serve.
  run_until(deadline, "a partition does not serve", [&] { return is_everything_served(); });
  run_until(deadline, "a node of a former cluster does not end", [&] {
    return std::none_of(board_.nodes.begin(), board_.nodes.end(), [](const auto& n) { return n->has_former_data(); });
  });
  const auto served_at = world_.now();
  if (standby_) {
    run_until(world_.now() + patience_with_members_us, "the move has no end", [&] { return standby_->is_over(); });
    world_.run_until(world_.now() + 1'000 * ms);
  }
  if (world_.options.hangs_at_the_end) hang_a_disk();
  deadline += world_.now() - served_at;
  world_.run_until(world_.now() + 500 * ms);
  for (auto& c : clients_) c->stop();
  run_until(deadline, "a client has no end", [&] {
    for (const auto& c : clients_)
      if (!c->is_idle()) return false;
    return true;
  });
  if (world_.options.has_members())
    run_until(world_.now() + patience_with_members_us, "members do not come to what was asked for", [&] { return are_members_as_wanted(); });
  run_until(std::max(deadline, world_.now() + 5'000 * ms), "transactions stay open", [&] {
    for (auto& n : board_.nodes)
      for (const auto* r : n->replicas())
        if (r->manager().open_transactions() != 0 || r->partition().holds_transactions()) return false;
    return true;
  });

  audit_libraries();
  // What is there at the end, of every key.
  for (int i = 0; i < world_.options.keys; ++i) {
    const auto key = register_client::key_name(i);
    key_operation_record read;
    read.began = world_.now();
    const auto response = ask_for_sure(kv::get_request{.key = key}, 5'000 * ms);
    const auto* got = std::get_if<kv::get_response>(&response);
    if (got == nullptr) throw violation("liveness: key " + key + " can't be read");
    read.ended = world_.now();
    read.is_known = true;
    read.is_done = got->is_found;
    read.revision = got->revision;
    if (got->is_found) read.value = std::stoll(std::string(got->value.view()));
    read.note = "at the end";
    history_.add(key, read);
  }
  const int buckets = append_client::buckets * (world_.options.has_redis ? 2 : 1);
  for (int b = 0; b < buckets && world_.options.append_clients > 0; ++b)
    for (int k = 0; k < append_client::keys_per_bucket; ++k) {
      const auto key = (b < append_client::buckets ? "" : "redis3:") + append_client::key_name(b % append_client::buckets, k);
      const auto response = ask_for_sure(kv::get_request{.key = key}, 5'000 * ms);
      const auto* got = std::get_if<kv::get_response>(&response);
      if (got == nullptr) throw violation("liveness: key " + key + " can't be read");
      history_.add_final(key, append_client::parse(got->value.view()));
    }

  if (world_.options.has_coordination()) audit_coordination();
  if (world_.options.etcd_writers != 0) audit_etcd();
  if (world_.options.checks_rescue() && world_.options.ephemeral_percent != 0) audit_changes_of_logs();
  if (world_.options.checks_rescue() && world_.options.nodes >= 3) audit_cut_link();
  if (world_.options.has_members() && !standby_) audit_layout();
  for (int p = 0; p < world_.options.partitions; ++p) compare_replicas(nth_partition(p), patience);
  if (world_.options.ends_in_outage) audit_status();
  if (world_.options.has_empty_founders) audit_empty_founders(board_);
}

void cluster_simulation::audit_libraries() {
  const auto patience = std::max<std::int64_t>(5'000, 20 * world_.options.attempt_ms) * ms;
  std::size_t asked = 0, served = 0;
  for (const auto& library : board_.outside->libraries()) {
    if (library->is_closed()) continue;
    library->submit(kv::exists_request{.key = "any"}, patience, [&, number = asked++](const library_answer& got) {
      if (const auto* failure = std::get_if<error>(&got.response))
        throw violation("liveness: library " + std::to_string(number) + " is not served though nothing fails any more: " + failure->message + describe_all());
      ++served;
    });
  }
  run_until(world_.now() + patience + 1'000 * ms, "an operation has no end", [&] { return served == asked; });
}

void cluster_simulation::audit_coordination() {
  // The longest TTL by a slow clock, the delay after that, and time for a sweep.
  world_.run_until(world_.now() + (4'000 + coordination_history::delay_ms_max) * ms);
  for (int i = 0; i < coordination_history::locks; ++i) {
    const auto name = coordination_history::lock_name(i);
    // Requests may first go to nodes that are gone for good: a session that is not renewed could end before the next lock.
    held_session own;
    own.begin(world_);
    kv::claim_request claim;
    claim.key = kv::lock_key(name);
    claim.session = own.in({});
    claim.number = 1;
    const auto response = ask_for_sure(claim, 5'000 * ms);
    const auto* got = std::get_if<kv::claim_response>(&response);
    if (got == nullptr || !got->is_locked) throw violation("locks: " + name + " is not to be had, though nobody holds it any more");
  }
  for (const auto& [key, seen] : counters_) {
    const auto response = ask_for_sure(kv::get_request{.key = key}, 5'000 * ms);
    const auto* got = std::get_if<kv::get_response>(&response);
    if (got == nullptr) throw violation("liveness: key " + key + " can't be read");
    if (const auto wrong = find_violation(seen, got->is_found ? std::stoll(got->value.str()) : 0)) throw violation("counter " + key + ": " + *wrong);
  }
  // The history of keys does not move.
  for (int p = 0; p < world_.options.partitions && !standby_; ++p) watch_all_again(nth_partition(p));
}

void cluster_simulation::watch_all_again(partition_id partition) {
  kv::changes_request asked;
  asked.kind = kv::watched_kind::prefix;
  asked.partition = partition;
  const auto ask_on = [&] {
    const auto written_before = board_.coordination.acknowledged(partition);
    const auto response = ask_for_sure(asked, 5'000 * ms);
    const auto* got = std::get_if<kv::changes_response>(&response);
    if (got == nullptr) throw violation("liveness: partition " + std::to_string(partition.value) + " can't be watched");
    board_.coordination.watches.take_answer({"who watches at the end", partition, asked, *got, written_before});
    return std::max(got->upto, got->oldest);
  };
  const auto end = ask_on();
  for (asked.after = timestamp{1}; asked.after < end;) {
    const auto reached = ask_on();
    if (reached <= asked.after) throw violation("watch: an answer does not go on from " + std::to_string(reached.value));
    asked.after = reached;
  }
}

void cluster_simulation::audit_etcd() {
  // The longest TTL by a slow clock, and time for a sweep.
  world_.run_until(world_.now() + 4'500 * ms);
  const auto ask = [&](kv::operation op) {
    const auto response = ask_for_sure(std::move(op), 5'000 * ms);
    const auto* told = std::get_if<kv::etcd_response>(&response);
    if (told == nullptr) throw violation("liveness: etcd's keys are not served");
    return *told;
  };
  const auto end = ask(kv::etcd_watch_request{.first = "a"}).revision;
  while (etcd_.recorded() < end) {
    const auto before = etcd_.recorded();
    etcd_.take_recorded(ask(etcd_watcher::next_recorded(etcd_)), world_.now());
    if (etcd_.recorded() == before) throw violation("etcd: revision " + std::to_string(before + 1) + " is not told");
  }
  const auto left = protobuf::decode<etcd::lease_leases_response>(ask(kv::etcd_read_request{kv::etcd_method::lease_leases, {}}).message.view());
  if (!left || !left->leases.empty()) throw violation("etcd: a lease is left that no client renews");
}

void cluster_simulation::compare_replicas(partition_id partition, std::int64_t patience) {
  std::vector<std::pair<node*, replica*>> all;
  run_until(world_.now() + patience, "a replica does not catch up", [&] {
    all.clear();
    for (auto& n : board_.nodes)
      if (auto* r = n->find_replica(partition)) all.emplace_back(n.get(), r);
    return std::all_of(all.begin(), all.end(), [&](const auto& one) {
      return one.second->partition().applied_index() == all.front().second->partition().applied_index();
    });
  });
  for (const auto& [n, r] : all)
    if (n->note_applied(partition, r->partition().applied_index()))
      board_.watch.applied(partition, r->partition().applied_index(), r->state_digest(), n->id());
}

// Nobody waits to be let in or to go, everybody goes by the same map, and there is nothing left to be done about it.
bool cluster_simulation::are_members_as_wanted() {
  if (!changes_.is_idle()) return false;
  const auto newest = board_.newest_map();
  const auto& map = *newest;
  stop_the_forgotten(map);
  for (const auto& n : board_.nodes)
    if (!n->is_gone() && n->known_map()->version != map.version) return false;
  for (const auto& m : map.members)
    if (m.state != routing::member_state::active || m.zone != board_.nodes[m.id.value - 1]->zone()) return false;
  if (routing::steps_left(map) != 0) return false;
  for (int p = 0; p < world_.options.partitions; ++p)
    if (!is_settled(map, nth_partition(p))) return false;
  return true;
}

// Who was removed while it was cut off, and knows nobody who is left, never hears of it: whoever removed it stops it.
void cluster_simulation::stop_the_forgotten(const routing::partition_map& map) {
  for (const auto& n : board_.nodes) {
    const auto& known = n->known_map()->members;
    const bool is_removed = routing::is_former(map, n->id());
    const bool is_anybody_left = std::any_of(known.begin(), known.end(), [&](const auto& m) { return routing::find_member(map, m.id) != nullptr; });
    if (is_removed && !is_anybody_left && !n->is_gone()) n->end_for_good();
  }
}

// Whether those hold it whom the map names, nobody else, and its group says the same.
bool cluster_simulation::is_settled(const routing::partition_map& map, partition_id partition) {
  const auto& held = map.placements[partition.value];
  std::vector<node_id> holders;
  bool is_led = false;
  for (const auto& n : board_.nodes)
    if (const auto* r = n->find_replica(partition)) {
      holders.push_back(n->id());
      is_led = is_led || r->carrying_raft().role() == raft::role_kind::leader;
      const auto& members = r->carrying_raft().members();
      if (members.voters != held.voters || members.is_joint() || !members.learners.empty()) return false;
    }
  return is_led && held.is_settled() && holders == held.voters;
}

void cluster_simulation::check() {
  if (const auto wrong = history_.check(board_.watch, world_.options.partitions); !wrong.empty()) throw violation(wrong);
  if (const auto wrong = etcd_.check(true); !wrong.empty()) throw violation(wrong);
  if (!world_.options.has_coordination()) return;
  if (const auto wrong = board_.coordination.check(board_.watch.handover_keys()); !wrong.empty()) throw violation(wrong);
}

simulation_result run_cluster_simulation(const cluster_options& options, event_trace* trace) {
  set_check_handler(throw_violation);
  simulation_result result;
  const auto simulation = std::make_unique<cluster_simulation>(options, trace);
  try {
    simulation->run_under_faults(options.faults_ms * ms);
    simulation->settle(patience_us);
    simulation->check();
  } catch (const violation& v) {
    result.violation = v.what();
  }
  result.digest = simulation->digest();
  result.operations = simulation->seen().operations();
  result.transactions = simulation->seen().transactions();
  result.undecided = simulation->seen().undecided();
  result.terms_led = simulation->watch().terms_led();
  result.states_compared = simulation->watch().states_compared();
  result.virtual_us = simulation->now();
  result.map_versions = simulation->map_versions();
  const auto& told = simulation->coordination();
  result.changes_told = told.watches.changes_told();
  result.sessions_silent = told.sessions.ended_by_silence();
  result.locks_granted = told.claims.grants();
  result.lock_delays = told.claims.delays();
  result.told_to_programs = told.copies.changes_told();
  result.resets_told = told.copies.resets_told();
  result.etcd_revisions = static_cast<std::size_t>(simulation->etcd_revision()) - 1;
  return result;
}

simulation_result run_cluster_simulation_twice(const cluster_options& options) {
  event_trace first, second;
  auto result = run_cluster_simulation(options, &first);
  const auto again = run_cluster_simulation(options, &second);
  auto difference = first_difference(first, second);
  if (difference.empty() && (result.digest != again.digest || result.violation != again.violation)) difference = "the runs end differently";
  if (!difference.empty()) result.violation = "the seed does not replay: " + difference + (result.violation.empty() ? "" : "\n  " + result.violation);
  return result;
}

}  // namespace kahuna::testing
