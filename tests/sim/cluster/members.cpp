#include "tests/sim/cluster/members.hpp"

#include <algorithm>
#include <utility>

#include "core/base/check.hpp"
#include "core/replica/logs/epoch.hpp"
#include "core/routing/shared_logs.hpp"
#include "messages/codec/codec.hpp"
#include "tests/sim/cluster/node.hpp"

namespace kahuna::testing {

namespace {

constexpr std::int64_t told_every_us = 200'000;
constexpr std::int64_t silence_judged_every_us = 1'000'000;
constexpr std::int64_t reached_for_us = 700'000;

routing::membership_options options_of(const cluster_options& given) {
  routing::membership_options options;
  // Sooner than in the product, so that more is done in little time.
  options.order_interval = std::chrono::milliseconds(30);
  options.step_interval = std::chrono::milliseconds(10);
  options.read_pause = std::chrono::milliseconds(30);
  options.patience = std::chrono::milliseconds(given.silence_ms);
  return options;
}

// Any valid value of partition_map::hosts.
std::vector<partition_id> draw_hosts(const routing::partition_map& map, prng& dice) {
  std::vector<partition_id> hosts;
  bool has_guests = false;
  for (std::uint32_t p = 0; p < map.partitions; ++p) {
    hosts.emplace_back(p);
    for (std::uint32_t host = 0; host < p; ++host)
      if (hosts[host].value == host && map.placements[host].voters == map.placements[p].voters && dice.chance(host == 0 ? 1 : 3, 4))
        hosts[p] = partition_id{host};
    has_guests |= hosts[p].value != p;
  }
  return has_guests ? hosts : std::vector<partition_id>();
}

}  // namespace

node_members::node_members(node& host, map_pointer known)
    : host_(host), world_(host.shared_world()), map_(std::move(known)), core_(host.id(), *map_, options_of(world_.options)),
      leaders_(map_->partitions), map_access_(kahuna::replica::access_to_map([](std::string_view stored) { return messages::decode<routing::partition_map>(stored); })),
      layout_(host.id(), simulated_layout) {}

void node_members::step(routing::membership_input input) {
  core_.step(std::move(input), host_.steady_now());
  core_.check_invariants();
  auto ready = core_.take_ready();
  if (ready.is_read_wanted) ask_system(map_access_.read());
  if (ready.write) ask_system(map_access_.write(messages::encode(ready.write->record), ready.write->expected_revision));
  if (ready.news && ready.news->version > map_->version) adopt(std::move(*ready.news));
  for (const auto& answered : ready.answers)
    if (const auto asked = commands_.extract(answered.token)) asked.mapped()(answered);
  if (ready.order) send_order(*ready.order);
}

// --- the map ------------------------------------------------------------------------------------------------------

void node_members::adopt(routing::partition_map map) {
  auto before = std::exchange(map_, std::make_shared<const routing::partition_map>(std::move(map)));
  host_.watch().goes_by(*map_);
  world_.note(map_->version * 16 + host_.id().value);
  // The level waits for every member but those that have not come yet. Those, and who was removed, the handshake refuses until they are
  // upgraded; there is none here.
  const auto is_waited_for = [&](const routing::partition_map& known) {
    const auto* own = routing::find_member(known, host_.id());
    return own != nullptr && own->state != routing::member_state::joining;
  };
  if (map_->level > host_.speaks() && is_waited_for(*before) && is_waited_for(*map_))
    throw violation("node " + std::to_string(host_.id().value) + " can't read what its cluster writes");
  if (map_->noted_level > host_.speaks()) return host_.post(0, [&host = host_] { host.upgrade(); });
  tell_everybody(true);
  // Also those who are no members any more: so they know.
  for (const auto& m : before->members)
    if (!is_peer(m.id)) send_map(m.id);
  // Posted: this is among what ends.
  if (routing::find_member(*map_, host_.id()) == nullptr) return host_.post(0, [&host = host_] { host.end_for_good(); });
  std::erase_if(heard_at_, [&](const auto& entry) { return !is_peer(entry.first); });
  host_.take_map(map_);
}

void node_members::send_map(node_id to) {
  if (to == host_.id()) return;
  node_news news{map_->version, map_, settled_version_, {}, {}, host_.report(), host_.speaks()};
  host_.send_to_node(to, [from = host_.id(), news = std::move(news)](node& there) { there.members().take_news(from, news); });
}

void node_members::take_news(node_id from, const node_news& news) {
  reports_[from] = news.report;
  levels_[from] = news.level;
  for (const auto& word : news.led) leaders_.take_heard(word);
  if (!news.zone.empty()) step(routing::zone_told{from, news.zone});
  if (news.settled_version != 0) step(routing::replicas_settled{from, news.settled_version});
  if (news.version < map_->version) return send_map(from);
  if (news.map && news.map->version > map_->version) adopt(*news.map);
}

bool node_members::is_peer(node_id node) const {
  const auto* m = routing::find_member(*map_, node);
  return m != nullptr && node != host_.id() && !routing::is_superseded(*map_, *m);
}

void node_members::tell_everybody(bool is_map_told) {
  told_at_ = world_.now();
  node_news news{map_->version, is_map_told ? map_ : nullptr, settled_version_, host_.zone(), leaders_.led_by(host_.id()), host_.report(), host_.speaks()};
  for (const auto& m : map_->members)
    if (is_peer(m.id)) host_.send_to_node(m.id, [from = host_.id(), news](node& there) { there.members().take_news(from, news); });
}

void node_members::tick() {
  tell_reachable();
  place();
  step(routing::membership_tick{});
  if (!host_.zone().empty()) step(routing::zone_told{host_.id(), host_.zone()});
  if (world_.now() - told_at_ >= told_every_us) tell_everybody(false);
  if (world_.now() - silence_judged_at_ < silence_judged_every_us) return;
  silence_judged_at_ = world_.now();
  leaders_.forget_silent(host_.id());
}

// As actors/cluster/cluster_leaders.cpp does it. While the cluster does not follow the plan, leaders stay and logs change at random.
void node_members::place() {
  if (!world_.follows_plan && world_.options.log_interval_ms == 0) return;
  std::map<node_id, kahuna::replica::node_report> reports;
  for (const auto node : reached()) reports[node] = node == host_.id() ? host_.report() : reports_[node];
  auto next = layout_.next_step({*map_, leaders_.all(), reports}, host_.steady_now());
  if (!world_.follows_plan) {
    next.handovers.clear();
    next.wish = draw_wish();
    next.wish->leaders = leaders_.all();
  }
  // As often as it likes under faults: so that more is done in little time.
  if (world_.is_faulty && !world_.follows_plan) next.move = kahuna::replica::choose_log_move(*map_, host_.id(), leaders_.all(), ++log_turn_);
  if (next.wish) step(std::move(*next.wish));
  for (const auto& [partition, order] : next.handovers)
    if (auto* led = host_.find_replica(partition)) led->transfer_leadership(order.to, order.kind);
  if (next.move) move_log(*next.move);
}

// Whether partitions are to share a log changes now and then, for all nodes at once; and with the leader of partition 0 where nodes disagree.
routing::log_wish node_members::draw_wish() const {
  if (host_.report().may_share_logs != true) return {{}, map_->version};
  const auto period = world_.now() / (world_.options.log_interval_ms * 1'000);
  prng dice(world_.options.seed + (world_.is_faulty ? static_cast<std::uint64_t>(period / 2) : 0));
  const bool is_one = world_.options.has_hosts ? dice.chance(1, 4) : !world_.is_faulty || period % 4 != 0;
  const auto is_held_alike = [&](const routing::placement& held) { return held.voters == map_->placements.front().voters; };
  if (is_one && std::ranges::all_of(map_->placements, is_held_alike)) return {std::vector<partition_id>(map_->partitions), map_->version};
  return {world_.options.has_hosts ? draw_hosts(*map_, dice) : std::vector<partition_id>(), map_->version};
}

void node_members::move_log(const kahuna::replica::log_move& move) {
  const bool joins = move.members.voters.empty();
  auto* carrier = host_.find_replica(move.partition);
  if (carrier == nullptr || (!joins && move.version < carrier->raft().members().change_id)) return;
  if (!joins) carrier = host_.find_replica(carrier->last_host());
  if (carrier == nullptr) return;
  joins ? carrier->join_shared_log({move.version, move.shared_term, move.host}) : carrier->return_to_own_log(move.partition, move.members);
}

// --- who is reached, and who leads --------------------------------------------------------------------------------

void node_members::note_heard(node_id peer) {
  if (is_peer(peer)) heard_at_[peer] = world_.now();
}

void node_members::take_connection_lost(node_id peer) {
  heard_at_.erase(peer);
  tell_reachable();
}

std::set<node_id> node_members::reached() const {
  std::set<node_id> nodes{host_.id()};
  for (const auto& [peer, at] : heard_at_)
    if (world_.now() - at <= reached_for_us) nodes.insert(peer);
  return nodes;
}

void node_members::tell_reachable() {
  routing::reachable_nodes news;
  news.nodes = reached();
  news.levels = levels_;
  news.levels[host_.id()] = host_.speaks();
  step(std::move(news));
}

void node_members::take_own_leader(const routing::partition_leader& word) {
  if (leaders_.take_own(word).is_leader && word.leader == host_.id()) tell_everybody(false);
  if (word.partition == partition_id{0}) step(routing::system_leadership{word.leader == host_.id()});
}

void node_members::take_dropped(partition_id partition) {
  leaders_.forget_own(partition, host_.id());
  if (partition == partition_id{0}) step(routing::system_leadership{false});
}

void node_members::take_settled(std::uint64_t version) {
  settled_version_ = version;
  step(routing::replicas_settled{host_.id(), version});
  tell_everybody(false);
}

// --- partition 0 --------------------------------------------------------------------------------------------------

void node_members::ask_system(kahuna::replica::system_question asked) {
  host_.post(world_.draw(1, 20), [this, asked = std::move(asked)] {
    if (auto* system = host_.find_replica(partition_id{0}))
      system->take_operations({kahuna::replica::system_request(asked.token, asked.op, host_.stamp())});
    else
      take_system_answer(asked.token, error{errc::not_leader, "partition 0 is not hosted here"});
  });
}

void node_members::take_system_answer(std::uint64_t token, const kv::operation_response& response) {
  auto news = map_access_.take_answer(token, response);
  KAHUNA_CHECK(news.has_value(), news.error().message);
  if (*news) std::visit([&](auto& told) { step(std::move(told)); }, **news);
}

// --- orders and commands ------------------------------------------------------------------------------------------

void node_members::send_order(const routing::group_order& order) {
  const auto leader = leader_of(order.partition).leader;
  if (leader == host_.id()) return on_order(host_.id(), order);
  if (is_peer(leader)) host_.send_to_node(leader, [by = host_.id(), order](node& there) { there.members().on_order(by, order); });
}

void node_members::on_order(node_id by, const routing::group_order& order) {
  if (order.version != map_->version) return;
  if (auto* group = host_.find_replica(order.partition)) group->on_order(by, order, routing::guests_of(*map_, order.partition));
}

void node_members::send_report(node_id to, const routing::group_report& report) {
  if (to == host_.id()) return step(report);
  if (is_peer(to)) host_.send_to_node(to, [report](node& there) { there.members().step(report); });
}

void node_members::ask(routing::membership_command what, answer_handler done) {
  const auto token = ++last_command_token_;
  commands_[token] = std::move(done);
  step(routing::command_asked{token, std::move(what)});
}

}  // namespace kahuna::testing
