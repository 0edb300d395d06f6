#include "core/routing/membership/membership_core.hpp"

#include <algorithm>
#include <set>
#include <sstream>
#include <string_view>
#include <utility>

#include "core/base/check.hpp"
#include "core/base/test_hooks/planted_bug.hpp"
#include "core/base/test_hooks/sometimes.hpp"
#include "core/routing/addressing.hpp"
#include "core/routing/history_rules.hpp"
#include "core/routing/membership/formation.hpp"
#include "core/routing/membership/placement.hpp"
#include "core/routing/membership/zones.hpp"

namespace kahuna::routing {

namespace {

using evaluated = std::pair<partition_map, node_id>;

error wrong(std::string message) { return {errc::invalid_argument, std::move(message)}; }
error not_now(std::string message) { return {errc::unavailable, std::move(message)}; }

member* mutable_member(partition_map& map, node_id id) {
  const auto found = std::find_if(map.members.begin(), map.members.end(), [&](const member& m) { return m.id == id; });
  return found == map.members.end() ? nullptr : &*found;
}

member& append_member(partition_map& map, const std::string& name, const std::string& address) {
  member added{map.next_node, name, address, {}, member_state::joining, {}};
  ++map.next_node;
  std::erase_if(map.former, [&](const former_member& gone) { return gone.name == name; });
  map.members.push_back(std::move(added));
  return map.members.back();
}

// Also one that is on its way out: its address is taken until it is gone.
const member* at_address(const partition_map& map, const std::string& address) {
  const auto found = std::find_if(map.members.begin(), map.members.end(), [&](const member& m) { return is_same_endpoint(m.address, address); });
  return found == map.members.end() ? nullptr : &*found;
}

// Gives a member that has not come yet another number, and returns it.
node_id renumber(partition_map& map, const member& joining) {
  const auto node = append_member(map, joining.name, joining.address).id;
  std::erase_if(map.members, [&](const member& m) { return m.id == joining.id; });
  for (auto& m : map.members)
    if (m.waits_for == joining.id) m.waits_for = node;
  return node;
}

// What every node that reads the map must be able to go on with.
std::optional<error> check_new_member(const std::string& name, const std::string& address) {
  if (!is_node_name(name)) return wrong("a node's name is 1 to 64 letters, digits, '-', '_' or '.', not " + in_quotes(name));
  if (const auto parsed = parse_endpoint(address); !parsed) return parsed.error();
  return std::nullopt;
}

bool was_removed(const partition_map& map, const std::string& name) {
  return std::any_of(map.former.begin(), map.former.end(), [&](const former_member& gone) { return gone.name == name; });
}

// A name lives on in whoever has it now. Of several nodes that had it the last one stays: they are looked for by name alone. Those that went
// first are forgotten first, whatever their ids: one that was there from the start may be the last that was removed.
void forget_former(partition_map& map) {
  std::set<std::string_view> names;
  for (const auto& m : map.members) names.insert(m.name);
  std::vector<former_member> kept;
  for (auto gone = map.former.rbegin(); gone != map.former.rend() && kept.size() < former_members_max; ++gone)
    if (names.insert(gone->name).second) kept.push_back(*gone);
  std::reverse(kept.begin(), kept.end());
  map.former = std::move(kept);
}

bool is_held_by(const partition_map& map, node_id node) {
  return std::any_of(map.placements.begin(), map.placements.end(), [&](const placement& held) {
    return std::binary_search(held.voters.begin(), held.voters.end(), node) || std::binary_search(held.target.begin(), held.target.end(), node);
  });
}

}  // namespace

membership_core::membership_core(node_id self, partition_map formed, membership_options options)
    : self_(self), formed_(std::move(formed)), options_(options), driver_(options) {}

void membership_core::step(membership_input input, instant now) {
  now_ = std::max(now_, now);
  if (const auto* leadership = std::get_if<system_leadership>(&input)) {
    if (!driver_.take(*leadership, now_)) return;
    formed_at_ms_ = leadership->formed_at_ms;
    order_.reset();
    led_since_ = now_;
  } else if (auto* read = std::get_if<record_read<partition_map>>(&input)) {
    take_map(std::move(*read));
  } else if (const auto* written = std::get_if<record_written>(&input)) {
    if (!driver_.writing()) return;
    if (const auto asked = driver_.take(*written)) driver_.answer({asked->token, std::nullopt, {written_about_, *map_}});
    take_version();
  } else if (const auto* failed = std::get_if<record_failed>(&input)) {
    driver_.take(*failed, now_);
    if (!map_) order_.reset();
  } else if (auto* seen = std::get_if<reachable_nodes>(&input)) {
    reports_.on_reachable(std::move(*seen), now_);
  } else if (const auto* settled = std::get_if<replicas_settled>(&input)) {
    reports_.on_settled(*settled);
  } else if (auto* told = std::get_if<zone_told>(&input)) {
    reports_.on_zone(std::move(*told));
  } else if (auto* moved = std::get_if<address_told>(&input)) {
    reports_.on_address(std::move(*moved), now_);
  } else if (const auto* told_of = std::get_if<member_told>(&input)) {
    reports_.on_state(*told_of, now_);
  } else if (const auto* wish = std::get_if<log_wish>(&input)) {
    wanted_logs_ = *wish;
  } else if (const auto* report = std::get_if<group_report>(&input)) {
    take_report(*report);
  } else if (auto* asked = std::get_if<command_asked>(&input)) {
    driver_.take(std::move(*asked));
  }
  advance();
}

membership_ready membership_core::take_ready() {
  return {std::exchange(driver_.ready, {}), std::exchange(order_, std::nullopt), std::exchange(held_up_, {})};
}

void membership_core::take_map(record_read<partition_map> read) {
  const bool is_lifted = read.record && std::exchange(read.record->is_lifted, false);
  if (!driver_.take(std::move(read))) return;
  // Nodes of the previous release lift nothing, and take only a map with a higher version.
  if (is_lifted) return write(*map_);
  if (!map_) {
    auto first = formed_;
    first.version = std::max(first.version, first_version_of(formed_at_ms_));
    first.history.rules = default_rules();
    return write(std::move(first));
  }
  const auto is_open = [](const placement& held) { return !held.is_settled(); };
  if (std::any_of(map_->placements.begin(), map_->placements.end(), is_open)) KAHUNA_SOMETIMES("routing.driver_finds_a_change_under_way");
  take_version();
}

void membership_core::take_report(const group_report& report) {
  if (!map_ || driver_.writing() || report.version != map_->version || report.partition != changing_partition(*map_)) return;
  const auto& held = map_->placements[report.partition.value];
  refusal_ = report.refusal;
  if (!refusal_.empty()) note_hold_up("partition " + std::to_string(report.partition.value) + " stays as it is: " + refusal_);
  if (!report.is_settled || report.voters != held.target) return;
  stepped_at_ = now_;
  refusal_.clear();
  write(with_settled(*map_, report.partition));
}

void membership_core::write(partition_map map, std::optional<command_asked> by) {
  if (map_) map.version = map_->version + 1;
  KAHUNA_CHECK(is_well_formed(map), describe());
  driver_.write(std::move(map), std::move(by));
}

// Who may be given a replica. As a history of what happens otherwise: a node is stopped while its replica of a partition is let go and wanted
// again; it goes on, acknowledges what it is sent by the replica that it still has, and then hears of the version in between, and drops it.
std::set<node_id> membership_core::usable() const {
  auto nodes = answering();
  std::erase_if(nodes, [&](node_id node) { return !reports_.is_settled(node, map_->version); });
  return nodes;
}

// Returns the active members that answer, but have not yet done what the map wants.
std::vector<node_id> membership_core::unsettled() const {
  const auto there = answering();
  std::vector<node_id> nodes;
  for (const auto node : active_members(*map_))
    if (there.contains(node) && !reports_.is_settled(node, map_->version)) nodes.push_back(node);
  return nodes;
}

void membership_core::take_version() {
  version_known_at_ = now_;
  noted_.clear();
}

// Nobody has to know of what takes a moment.
void membership_core::note_hold_up(std::string reason) {
  if (now_ - version_known_at_ < options_.patience || !noted_.insert(reason).second) return;
  held_up_.push_back(std::move(reason));
}

void membership_core::advance() {
  driver_.advance(now_);
  while (const auto asked = driver_.next_command()) {
    auto outcome = evaluate(asked->what);
    if (!outcome) {
      driver_.refuse(*asked, outcome.error());
    } else if (outcome->first == *map_) {
      driver_.answer({asked->token, std::nullopt, {outcome->second, *map_}});
    } else {
      written_about_ = outcome->second;
      write(std::move(outcome->first), *asked);
    }
  }
  if (!map_ || driver_.writing()) return;
  if (auto later = next_version()) return write(std::move(*later));
  const auto changing = changing_partition(*map_);
  if (!changing || (ordered_version_ == map_->version && now_ - ordered_at_ < options_.order_interval)) return;
  ordered_version_ = map_->version;
  ordered_at_ = now_;
  order_ = group_order{*changing, map_->version, map_->placements[changing->value].target};
}

// Looked at again at every tick, so nothing is copied before there is something to change.
std::optional<partition_map> membership_core::next_version() {
  const auto& map = *map_;
  const auto has_come = [&](const member& m) { return m.state == member_state::joining && reports_.is_reachable(m.id); };
  const bool is_settled = std::all_of(map.placements.begin(), map.placements.end(), [](const placement& held) { return held.is_settled(); });
  // Whoever was taken out of a target may be a voter by now, and is until the group has agreed to the next one.
  const auto is_gone = [&](const member& m) { return is_settled && is_giving_up(map, m) && !is_held_by(map, m.id); };
  const auto zone_of = [&](const member& m) -> const std::string& { return spelling_of_zone(map, reports_.zone_of(m)); };
  if (std::any_of(map.members.begin(), map.members.end(), [&](const member& m) { return has_come(m) || zone_of(m) != m.zone || is_gone(m) || is_moved(m); })) {
    auto later = map;
    later.members.clear();
    for (auto m : map.members) {
      if (is_gone(m)) {
        later.former.push_back({m.id, m.name});
        continue;
      }
      if (has_come(m)) m.state = member_state::active;
      m.zone = spelling_of_zone(later, zone_of(m));
      if (is_moved(m)) m.address = *reports_.address_of(m.id, now_);
      later.members.push_back(std::move(m));
    }
    forget_former(later);
    return later;
  }
  if (auto later = raised(map)) return later;
  if (auto later = without_ended_drains(map)) return later;
  if (is_settled && now_ - stepped_at_ < options_.step_interval) return std::nullopt;
  // Such a node could be given a replica in a moment. After a while others are chosen instead, which is reported because the node looks healthy.
  for (const auto node : unsettled()) {
    if (now_ - version_known_at_ < options_.patience) return std::nullopt;
    note_hold_up(names_of(map, {node}) + " has not yet created and dropped the replicas that version " + std::to_string(map.version) + " of the map requires, and gets no others until then");
  }
  if (!is_settled) return retargeted(map);
  // A split before a step does not wait for members to catch up: the step may be what helps.
  const auto step = next_step(map, usable());
  return step ? with_step(map, *step, wanted_logs_) : regrouped(map);
}

bool membership_core::is_one_late(const std::vector<node_id>& voters) const {
  return std::ranges::any_of(voters, [&](node_id node) { return reports_.is_late(node, options_.lag_max, now_); });
}

// Whether most members answer and have caught up. A partition whose log begins anew is led and served by such members alone.
bool membership_core::have_most_caught_up(const std::vector<node_id>& voters) const {
  const auto has_caught_up = [&](node_id node) { return reports_.is_reachable(node) && !reports_.is_late(node, options_.patience, now_); };
  return 2 * static_cast<std::size_t>(std::count_if(voters.begin(), voters.end(), has_caught_up)) > voters.size();
}

std::optional<partition_map> membership_core::regrouped(const partition_map& map) const {
  if (wanted_logs_.version != map.version) return std::nullopt;
  return with_hosts(map, wanted_logs_.hosts, [&](const placement& held) { return have_most_caught_up(held.voters); });
}

// Formats grow in two versions of the map. By the first one every node notes on disk that its directory is not for older programs, and
// refuses those that speak less; by the second one they write at the new level. As a history of what happens without the first: the
// last node is upgraded, and another one goes back to the old program at that moment; it gets entries that it can't read, and has no way
// back to the new ones either, since it has forgotten nothing and understood nothing.
std::optional<partition_map> membership_core::raised(const partition_map& map) const {
  const auto is_everybody = [&](const auto& holds) {
    return std::ranges::all_of(map.members, [&](const member& m) { return m.state == member_state::joining || reports_.is_unknown(m.id) || holds(m.id); });
  };
  if (map.level < map.noted_level) {
    if (!is_everybody([&](node_id node) { return reports_.is_settled(node, map.version); })) return std::nullopt;
    auto later = map;
    later.level = map.noted_level;
    KAHUNA_SOMETIMES("routing.level_raised");
    return later;
  }
  // The highest that all speak: no member is left that would need those in between.
  auto common = format_level_max;
  const auto speaks_more = [&](node_id node) {
    const auto* spoken = reports_.level_of(node);
    if (!reports_.is_reachable(node) || spoken == nullptr) return false;
    common = std::min(common, *spoken);
    return common > map.noted_level;
  };
  if (!is_everybody(speaks_more)) return std::nullopt;
  auto later = map;
  later.noted_level = common;
  return later;
}

// Whether the node is to be reached where it says, and not where the map does. Two members may change places: what counts of another one is
// what that says itself.
bool membership_core::is_moved(const member& m) const {
  const auto* said = reports_.address_of(m.id, now_);
  if (said == nullptr || *said == m.address || m.state == member_state::leaving) return false;
  return std::none_of(map_->members.begin(), map_->members.end(), [&](const member& other) {
    if (other.id == m.id || other.waits_for == m.id) return false;
    const auto* its = reports_.address_of(other.id, now_);
    return is_same_endpoint(its != nullptr ? *its : other.address, *said);
  });
}

// Where somebody who is to hold the partition is to hold nothing any more, or is not there to be taught, others are chosen; where
// nobody else can be had, it stays with those who have it.
std::optional<partition_map> membership_core::retargeted(const partition_map& map) const {
  const auto active = active_members(map);
  const auto there = answering();
  const auto able = usable();
  // Who leads anew does not know yet who has been silent for how long.
  const bool is_new_here = now_ - led_since_ < options_.patience;
  const auto partition = *changing_partition(map);
  const auto& held = map.placements[partition.value];
  const auto is_hopeless = [&](node_id node) {
    const bool is_new = !std::binary_search(held.voters.begin(), held.voters.end(), node);
    return is_new && (!active.contains(node) || (!there.contains(node) && !is_new_here));
  };
  const bool is_left = std::any_of(held.target.begin(), held.target.end(), [&](node_id node) { return !active.contains(node); });
  // A group that shrinks for a lower factor chooses again if a member that it keeps falls silent, or the factor is raised.
  const auto is_unable = [&](node_id node) { return !able.contains(node) && !is_new_here; };
  const bool is_shrinking = held.target.size() < held.voters.size() && std::ranges::all_of(held.voters, [&](node_id node) { return active.contains(node); });
  const bool is_outdated = is_shrinking && (held.target.size() < map.replication_factor || std::ranges::any_of(held.target, is_unable));
  // The change is taken back, so that the guest can return before the next one.
  const bool is_held_up = find_unjoined(map, partition, wanted_logs_).has_value();
  if (!is_left && !is_outdated && !is_held_up && std::none_of(held.target.begin(), held.target.end(), is_hopeless)) return std::nullopt;
  // As if nothing were under way, from those who vote and can stay.
  auto later = map;
  set_target(later, partition, {});
  const auto step = is_held_up ? std::nullopt : next_step_of(later, partition, able);
  const auto& target = step ? step->replicas : held.voters;
  if (target == held.target) return std::nullopt;
  KAHUNA_SOMETIMES("routing.target_changed_under_way");
  set_target(later, partition, target);
  return later;
}

// --- commands -----------------------------------------------------------------------------------------------------

result<evaluated> membership_core::evaluate(const membership_command& command) const {
  return std::visit([&](const auto& what) { return evaluate(what); }, command);
}

result<evaluated> membership_core::evaluate(const add_member& command) const {
  const auto& map = *map_;
  if (auto refusal = check_new_member(command.name, command.address)) return *refusal;
  if (const auto* known = find_member(map, command.name)) {
    if (!is_same_endpoint(known->address, command.address))
      return wrong(command.name + " is a member already, at " + known->address + "; give it another name");
    if (known->state == member_state::leaving) return not_now(command.name + " is being removed; wait until it is, or give another name");
    return evaluated(map, known->id);
  }
  if (const auto* other = at_address(map, command.address))
    return wrong(command.address + " is the address of " + other->name + "; give another one");
  auto later = map;
  const auto node = append_member(later, command.name, command.address).id;
  return evaluated(std::move(later), node);
}

result<evaluated> membership_core::evaluate(const remove_member& command) const {
  const auto& map = *map_;
  const auto* known = find_member(map, command.name);
  if (known == nullptr) {
    if (was_removed(map, command.name)) return evaluated(map, no_node);
    return wrong("there is no node " + command.name);
  }
  auto later = map;
  auto& leaving = *mutable_member(later, known->id);
  // What waited for it is not replaced after all.
  for (auto& m : later.members)
    if (m.waits_for == known->id) m.state = member_state::active, m.waits_for = no_node;
  if (known->state == member_state::leaving) {
    leaving.waits_for = no_node;
    if (known->waits_for == no_node) return evaluated(map, known->id);
  }
  leaving.state = member_state::leaving;
  if (auto refusal = find_lost_quorum(later, *known, false)) return *refusal;
  return evaluated(std::move(later), known->id);
}

result<evaluated> membership_core::evaluate(const replace_member& command) const {
  const auto& map = *map_;
  if (auto refusal = check_new_member(command.by, command.address)) return *refusal;
  const auto* old = find_member(map, command.name);
  const auto* by = find_member(map, command.by);
  if (command.name == command.by)
    return wrong("a node cannot replace itself; if it has lost its data, start it with --rejoin");
  if (old == nullptr && !(by != nullptr && was_removed(map, command.name))) return wrong("there is no node " + command.name);
  if (by != nullptr) {
    if (!is_same_endpoint(by->address, command.address)) return wrong(command.by + " is a member already, at " + by->address + "; give it another name");
    if (by->state == member_state::leaving) return not_now(command.by + " is being removed");
    if (old == nullptr || old->state == member_state::leaving) return evaluated(map, by->id);
  } else if (const auto* other = at_address(map, command.address)) {
    return wrong(command.address + " is the address of " + other->name + "; give another one");
  }
  if (old->state == member_state::leaving) return not_now(command.name + " is being removed already");
  auto later = map;
  const auto node = by != nullptr ? by->id : append_member(later, command.by, command.address).id;
  return with_successor(std::move(later), *old, node);
}

result<evaluated> membership_core::evaluate(const join_cluster& command) const {
  const auto& map = *map_;
  if (command.election_timeout_ms != options_.election_timeout_ms)
    return wrong("--election-timeout is " + std::to_string(options_.election_timeout_ms) + "ms in this cluster and " +
                 std::to_string(command.election_timeout_ms) + "ms there; start the joining node with the cluster's value");
  const auto* known = find_member(map, command.name);
  if (known == nullptr) {
    if (was_removed(map, command.name))
      return wrong(command.name + " was removed from this cluster; add it again with kahuna-cli: cluster add " + command.name +
                   "=HOST:PORT; if its key may have been stolen, use another name");
    return wrong("this cluster does not know " + command.name + "; add it first with kahuna-cli: cluster add " + command.name + "=HOST:PORT");
  }
  if (known->state != member_state::joining && reports_.is_reachable(known->id))
    return wrong(command.name + " runs already, at " + known->address + ", with its data; stop it first, or give another --node-id");
  if (const auto address = parse_endpoint(known->address); !address || address->port != command.port)
    return wrong("this cluster knows " + command.name + " at " + known->address + "; give that port to --listen");
  // A late copy of an earlier request, which would push out the node that has joined since.
  if (command.known_as != known->id)
    return not_now(command.name + " has been given another number meanwhile; retry");
  if (known->state == member_state::joining) {
    if (KAHUNA_PLANTED("members.number_given_again")) return evaluated(map, known->id);
    if (reports_.is_reachable(known->id)) return not_now(command.name + " is already joining, at " + known->address + "; stop it first");
    auto later = map;
    const auto node = renumber(later, *known);
    return evaluated(std::move(later), node);
  }
  if (!command.is_rejoin)
    return wrong(command.name + " is a member already and has data; start it with its own directory, or with --rejoin if that is lost");
  if (known->state == member_state::leaving) return not_now(command.name + " is being removed");
  auto later = map;
  const auto node = append_member(later, command.name, known->address).id;
  return with_successor(std::move(later), *known, node);
}

result<evaluated> membership_core::with_successor(partition_map later, const member& old, node_id successor) const {
  auto& leaving = *mutable_member(later, old.id);
  leaving.state = member_state::leaving;
  leaving.waits_for = successor;
  if (auto refusal = find_lost_quorum(later, old, true)) return *refusal;
  return evaluated(std::move(later), successor);
}

result<evaluated> membership_core::evaluate(const move_member& command) const {
  const auto& map = *map_;
  const auto* known = find_member(map, command.name);
  if (known == nullptr) return wrong("there is no node " + in_quotes(command.name));
  if (const auto parsed = parse_endpoint(command.address); !parsed) return parsed.error();
  if (known->address == command.address) return evaluated(map, known->id);
  if (const auto* said = reports_.address_of(known->id, now_); said != nullptr && !is_same_endpoint(*said, command.address))
    return wrong(command.name + " advertises the address " + *said + "; start it with another --advertise");
  if (const auto* other = at_address(map, command.address); other != nullptr && other->id != known->id)
    return wrong(command.address + " is the address of " + other->name + "; give another one");
  auto later = map;
  mutable_member(later, known->id)->address = command.address;
  return evaluated(std::move(later), known->id);
}

result<evaluated> membership_core::evaluate(const set_history& command) const {
  const auto too_many = wrong("a cluster has at most " + std::to_string(history_rule::count_max) + " rules of history; remove one first: cluster set history PREFIX off");
  if (std::max(command.history.rules.size(), command.removed.size()) > history_rule::count_max) return too_many;
  if (auto why = why_not_at_level(command.history, map_->level)) return std::move(*why);
  auto later = *map_;
  if (command.history.revisions_max) later.history.revisions_max = command.history.revisions_max;
  if (command.history.age_ms_max) {
    later.history.age_ms_max = command.history.age_ms_max;
    later.history.may_give_way = command.history.may_give_way;
  }
  auto& rules = later.history.rules;
  for (const auto& prefix : command.removed) std::erase_if(rules, [&](const history_rule& one) { return one.prefix == prefix; });
  for (const auto& rule : command.history.rules) {
    if (auto why = why_no_rule_prefix(rule.prefix)) return wrong(std::move(*why));
    std::erase_if(rules, [&](const history_rule& one) { return one.prefix == rule.prefix; });
    rules.insert(std::ranges::lower_bound(rules, rule.prefix, {}, &history_rule::prefix), rule);
  }
  if (rules.size() > history_rule::count_max) return too_many;
  return evaluated(std::move(later), no_node);
}

result<evaluated> membership_core::evaluate(const set_leaders& command) const {
  auto later = *map_;
  later.leaders.choice = command.choice;
  return evaluated(std::move(later), no_node);
}

result<evaluated> membership_core::evaluate(const set_leader_zone& command) const {
  const auto& zone = spelling_of_zone(*map_, command.zone);
  if (!zone.empty() && std::ranges::find(map_->members, zone, &member::zone) == map_->members.end())
    return wrong("no member is in that zone; give the name that a node has in its option --zone");
  auto later = *map_;
  later.leaders.zone = zone;
  return evaluated(std::move(later), no_node);
}

result<evaluated> membership_core::evaluate(const change_move& command) const {
  if (command.to != planned_move{} && !parse_endpoint(command.to.to)) return wrong("the standby has no address; give it as HOST:PORT");
  if (map_->move != command.from && map_->move != command.to)
    return wrong("another command has continued or cancelled the move; see \"status\"");
  auto later = *map_;
  later.move = command.to;
  return evaluated(std::move(later), no_node);
}

// The steps follow from the map (placement.hpp). A smaller group may have no majority without a silent member, so the factor
// is lowered only while all members answer.
result<evaluated> membership_core::evaluate(const set_replication_factor& command) const {
  const auto& map = *map_;
  if (command.factor == 0 || command.factor > replication_factor_max)
    return wrong("the replication factor cannot be " + std::to_string(command.factor) + "; give a number from 1 to " +
                 std::to_string(replication_factor_max));
  std::vector<node_id> silent;
  for (const auto& m : map.members)
    if (!reports_.is_reachable(m.id) && is_held_by(map, m.id)) silent.push_back(m.id);
  if (command.factor < map.replication_factor && !silent.empty())
    return not_now("the replication factor can't be lowered while " + names_of(map, silent) + (silent.size() == 1 ? " does" : " do") +
                   " not answer; bring back or remove " + names_of(map, silent) + " first");
  if (command.factor < map.replication_factor && std::ranges::any_of(map.placements, [&](const placement& held) { return is_one_late(held.voters); }))
    return not_now("the replication factor can't be lowered while a member has not caught up; see \"status\", and wait for it or replace it");
  auto later = map;
  later.replication_factor = command.factor;
  return evaluated(std::move(later), no_node);
}

// The map is written only in the place of the version that was judged here, so of two commands at once the second one is judged by
// what the first one did, whichever nodes took them.
result<evaluated> membership_core::evaluate(const drain_member& command) const {
  const auto& map = *map_;
  const auto* known = find_member(map, command.name);
  if (known == nullptr) return wrong("there is no node " + in_quotes(command.name));
  const auto* told = reports_.state_of(known->id);
  if (!reports_.is_reachable(known->id) || told == nullptr) return not_now(known->name + " does not answer; start it, or wait until it is connected");
  if (is_drained_since(map, known->id, told->start)) return evaluated(map, known->id);
  const auto is_missing = [&](node_id node) {
    const auto* other = reports_.state_of(node);
    if (!reports_.is_reachable(node) || other == nullptr || !other->is_ready) return true;
    return is_drained_since(map, node, other->start) && !KAHUNA_PLANTED("drain.permitted_twice");
  };
  for (std::uint32_t p = 0; p < map.partitions; ++p) {
    const auto& held = map.placements[p];
    if (!std::binary_search(held.voters.begin(), held.voters.end(), known->id)) continue;
    const auto number = std::to_string(p);
    if (!held.is_settled()) return not_now("partition " + number + " is being moved; retry when that is done");
    if (held.voters.size() == 1) return wrong(known->name + " alone holds partition " + number + ", so no other node can take over; stop it without draining");
    std::vector<node_id> missing, staying;
    for (const auto node : held.voters)
      if (node != known->id) (is_missing(node) ? missing : staying).push_back(node);
    // Two followers are both ready although the link between them is cut, and only the next leader would need that link.
    const auto could_lead = [&](node_id leader) {
      const auto reached = std::ranges::count_if(staying, [&](node_id node) { return !reports_.is_cut(leader, node); });
      return 2 * static_cast<std::size_t>(reached) > held.voters.size();
    };
    if (std::ranges::any_of(staying, could_lead)) continue;
    if (2 * staying.size() > held.voters.size())
      return not_now("without " + known->name + " partition " + number + " would have no majority: a link between " + names_of(map, staying) +
                     " is cut; wait, or repair the network");
    if (missing.empty()) return wrong("partition " + number + " has two replicas and needs both; stop " + known->name + " without draining");
    return not_now("without " + known->name + " partition " + number + " would have no majority: " + names_of(map, missing) +
                   (missing.size() == 1 ? " is" : " are") + " drained, not ready, or not connected; retry when " + names_of(map, missing) + " can serve again");
  }
  auto later = map;
  std::erase_if(later.drained, [&](const drained_member& drained) { return drained.id == known->id; });
  const auto place = std::find_if(later.drained.begin(), later.drained.end(), [&](const drained_member& drained) { return drained.id > known->id; });
  later.drained.insert(place, {known->id, told->start});
  return evaluated(std::move(later), known->id);
}

// A drain ends with the node's next start.
std::optional<partition_map> membership_core::without_ended_drains(const partition_map& map) const {
  const auto is_over = [&](const drained_member& drained) {
    const auto* told = reports_.state_of(drained.id);
    return find_member(map, drained.id) == nullptr || (told != nullptr && told->start != drained.start);
  };
  if (std::none_of(map.drained.begin(), map.drained.end(), is_over)) return std::nullopt;
  auto later = map;
  std::erase_if(later.drained, is_over);
  return later;
}

// Whether every partition that `gone` holds has a majority that answers now, and will have one without it. Who takes its place where
// somebody does, answers: it gets nothing before.
std::optional<error> membership_core::find_lost_quorum(const partition_map& later, const member& gone, bool is_replaced) const {
  auto active = active_members(later);
  active.erase(gone.id);
  const auto silent_of = [&](const std::vector<node_id>& nodes) {
    std::vector<node_id> silent;
    for (const auto node : nodes)
      if (!reports_.is_reachable(node)) silent.push_back(node);
    return silent;
  };
  // One whose data is lost will never answer, and the one that takes its place does not count before it holds everything.
  const auto hint = [&](const std::vector<node_id>& silent) {
    for (const auto node : silent) {
      const auto* m = find_member(later, node);
      if (m == nullptr || node == gone.id || m->state != member_state::leaving) continue;
      // The successor may have been replaced itself, and be gone.
      if (const auto* successor = find_member(later, m->waits_for)) return "; wait until the new " + successor->name + " is ready";
    }
    return "; bring back " + names_of(later, silent);
  };
  const std::size_t wanted = std::min<std::size_t>(later.replication_factor, active.size() + (is_replaced ? 1 : 0));
  for (std::uint32_t p = 0; p < later.partitions; ++p) {
    const auto& voters = later.placements[p].voters;
    if (!std::binary_search(voters.begin(), voters.end(), gone.id) && later.placements[p].is_settled()) continue;
    if (const auto silent = silent_of(voters); 2 * silent.size() >= voters.size())
      return not_now("partition " + std::to_string(p) + " has no majority now, because " + names_of(later, silent) +
                     (silent.size() == 1 ? " does" : " do") + " not answer" + hint(silent));
    std::vector<node_id> rest;
    for (const auto node : voters)
      if (active.contains(node)) rest.push_back(node);
    std::size_t able = is_replaced ? 1 : 0;
    for (const auto node : active)
      if (reports_.is_reachable(node) && std::find(rest.begin(), rest.end(), node) == rest.end()) ++able;
    const auto come = std::min(able, wanted - std::min(wanted, rest.size()));
    const auto silent = silent_of(rest);
    if (rest.size() + come == 0) return wrong(gone.name + " is the only node that holds data; it can't be removed, only stopped");
    if (2 * silent.size() >= rest.size() + come)
      return not_now("without " + gone.name + " partition " + std::to_string(p) + " would have no majority, because " + names_of(later, silent) +
                     (silent.size() == 1 ? " does" : " do") + " not answer; bring back or replace " + names_of(later, silent) + " first");
  }
  // A member that holds nothing yet may be the one that takes over from all others.
  if (active.empty() && !is_replaced) return wrong(gone.name + " is the only member that stays; add another one first");
  return std::nullopt;
}

void membership_core::check_invariants() const {
  driver_.check_invariants();
  const auto& newest = driver_.writing() ? driver_.writing() : map_;
  if (!newest) return;
  KAHUNA_CHECK(is_well_formed(*newest), describe());
  const auto changing = changing_partition(*newest);
  for (partition_id p{0}; changing && p.value < newest->partitions; ++p) {
    const bool is_changing = p == changing || host_of(*newest, p) == changing;
    const auto& target = newest->placements[p.value].target;
    KAHUNA_CHECK(is_changing ? target == newest->placements[changing->value].target : target.empty(), describe());
  }
}

std::string membership_core::describe() const {
  std::ostringstream out;
  out << "node " << self_ << ": " << driver_;
  if (map_) {
    out << ", members";
    for (const auto& m : map_->members)
      out << ' ' << m.name << '(' << m.id << (m.state == member_state::joining ? " joining" : m.state == member_state::leaving ? " leaving" : "") << ')';
    for (std::uint32_t p = 0; p < map_->partitions; ++p)
      if (!map_->placements[p].is_settled())
        out << " partition " << p << ": " << names_of(*map_, map_->placements[p].voters) << " to " << names_of(*map_, map_->placements[p].target);
  }
  if (!refusal_.empty()) out << " held up: " << refusal_;
  return out.str();
}

}  // namespace kahuna::routing
