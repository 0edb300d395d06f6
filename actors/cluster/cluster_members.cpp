// The members of the cluster, as a node's cluster actor keeps them: hears of newer maps and tells of them, makes and ends links by
// them, and, where this node leads partition 0, has them changed.
//
// A map spreads as a rumour does: whoever hears of a newer one tells everybody whom it reaches; what is lost is made good by the
// welcome of a new connection, and by versions that are told every second.
#include <algorithm>
#include <set>
#include <utility>

#include "actors/cluster/cluster_actor.hpp"
#include "actors/fatal.hpp"
#include "actors/post.hpp"
#include "actors/partition/raft_peer_actor.hpp"
#include "core/routing/shared_logs.hpp"
#include "messages/codec/codec.hpp"
#include "messages/connection/certificate_rules.hpp"
#include "persistence/migration/lift.hpp"

namespace kahuna::actors {

namespace {

// Who answers where another member was dialed has shown a certificate, and may have been removed since it was given that: a map from there
// could make it a member again. One that was added again is heard of from others.
bool is_told_by_removed(const cluster_state& state, node_id from, const routing::partition_map& told) {
  if (!state.settings.is_secured || state.settings.is_plain_allowed) return false;
  const auto* teller = routing::find_member(told, from);
  return teller != nullptr && messages::is_removed({security::owner_kind::node, teller->name}, state.members->map());
}

}  // namespace

cluster_members::cluster_members(cluster_pointer self)
    : self_(self),
      map_(self->state.settings.map),
      core_(self->state.settings.self, map_, self->state.settings.membership),
      record_(replica::access_to_map(persistence::decode_stored_map)) {}

void cluster_members::send_map(node_id to) {
  send_to(to, messages::map_news{map_.version, map_, settled_version_});
}

// Where replicas never change they are settled by any map.
void cluster_members::tell_host() {
  if (wiring_.replica_host)
    post(self_, wiring_.replica_host, map_changed{map_});
  else
    on_settled({map_.version});
}

// To everybody here and elsewhere whom the newest map concerns.
void cluster_members::spread_map() {
  // Also to those who are no members any more: so they know.
  for (const auto& [peer, link] : wiring_.links) send_map(peer);
  const auto* own = routing::find_member(map_, self_->state.settings.self);
  if (own == nullptr)
    die(fatal_status::refused, "this node was removed from its cluster, so it stops; its data directory is of no use any more: delete it");
  keep_links();
  post(self_, wiring_.gateway, map_changed{map_});
  tell_host();
}

void cluster_members::adopt(routing::partition_map map) {
  auto& state = self_->state;
  map_ = std::move(map);
  state.settings.http->on_map(map_);
  if (is_wired_) spread_map();
}

void cluster_members::send_order(const routing::group_order& order) {
  auto& state = self_->state;
  const auto leader = state.leaders->of(order.partition).leader;
  if (leader == state.settings.self) {
    group_ordered ordered{state.settings.self, order};
    on_group_order(ordered);
  } else {
    send_to(leader, order);
  }
}

void cluster_members::answer(routing::command_answer& answered) {
  auto asked = commands_.extract(answered.token);
  if (!asked) return;
  auto& command = asked.mapped();
  post(self_, wiring_.gateway,
              membership_answered{command.connection,
                                  {command.request.token, std::move(answered.refusal), answered.outcome.node, std::move(answered.outcome.map)},
                                  std::move(command.asked)});
}

void cluster_members::ask_system(replica::system_question asked) {
  const auto& partitions = wiring_.partitions;
  if (const auto system = partitions.find(partition_id{0}); system != partitions.end())
    post(self_, system->second, system_operation{asked.token, std::move(asked.op)});
  else
    post_to_self<cluster_message>(self_, system_answer{asked.token, error{errc::not_leader, "partition 0 is not hosted here"}});
}

void cluster_members::step(routing::membership_input input) {
  core_.step(std::move(input), now_of(*self_));
  core_.check_invariants();
  auto ready = core_.take_ready();
  if (ready.is_read_wanted) ask_system(record_.read());
  // Any node that leads partition 0 may read it, and speaks the level that was noted.
  if (ready.write) ask_system(record_.write(messages::encode(ready.write->record, ready.write->record.noted_level), ready.write->expected_revision));
  // Before whoever asked hears of it, everybody here does.
  if (ready.news && ready.news->version > map_.version) adopt(std::move(*ready.news));
  for (auto& answered : ready.answers) answer(answered);
  if (ready.order) send_order(*ready.order);
  for (auto& reason : ready.held_up) self_->state.settings.events->write(severity::warn, "change of members held up", {{"reason", std::move(reason)}});
}

// What goes wrong without this: 1. Links are made, and replicas opened, which takes a while. 2. A link connects and brings a newer map than this
// node was started with. 3. Only then the wiring comes. No actor was known that the map could have been given to, and no node sends it again, since
// this one says that it has it. The replicas that it wants are never made, and the change of members stands still.
void cluster_members::send_to(node_id node, link_message message) const {
  if (const auto link = wiring_.links.find(node); link != wiring_.links.end()) post(self_, link->second, std::move(message));
}

void cluster_members::send_to_all(const link_message& message) const {
  for (const auto& [peer, link] : wiring_.links) post(self_, link, message);
}

void cluster_members::on_wiring(const cluster_wiring& wiring) {
  auto& state = self_->state;
  wiring_ = wiring;
  is_wired_ = true;
  state.pace->tell_storage(wiring_.raft_peers);
  for (const auto& m : state.settings.map.members) linked_[m.id] = m.address;
  if (map_.version > state.settings.map.version) {
    spread_map();
  } else {
    keep_links();
    if (!wiring_.replica_host) on_settled({map_.version});
  }
  tell_reachable();
  state.access->begin();
}

void cluster_members::on_map(node_id from, const messages::map_news& news) {
  if (news.settled_version != 0) step(routing::replicas_settled{from, news.settled_version});
  if (news.version < map_.version) return send_map(from);
  if (!news.map || news.map->version <= map_.version || routing::is_outdated(*news.map)) return;
  if (!routing::is_well_formed(*news.map) || news.map->cluster_id != map_.cluster_id || news.map->partitions != map_.partitions) return;
  if (is_told_by_removed(self_->state, from, *news.map)) return;
  adopt(*news.map);
}

void cluster_members::on_system_answer(system_answer& answered) {
  if (self_->state.access->on_answer(answered)) return;
  auto news = record_.take_answer(answered.token, answered.response);
  if (!news) die(fatal_status::damaged, "the partition map in partition 0 is damaged: " + news.error().message);
  if (*news) std::visit([this](auto& told) { this->step(std::move(told)); }, **news);
}

// An order that is older than the map is of one who led partition 0 once: what it wants may have been taken back, and be dropped. A newer
// one is repeated, and by then its map has come, which names the guests.
void cluster_members::on_group_order(group_ordered& ordered) {
  if (ordered.order.version != map_.version || ordered.order.partition.value >= map_.partitions) return;
  ordered.guests = routing::guests_of(map_, ordered.order.partition);
  if (const auto held = wiring_.partitions.find(ordered.order.partition); held != wiring_.partitions.end())
    post(self_, held->second, std::move(ordered));
}

void cluster_members::on_group_report(group_reported& reported) {
  if (reported.to == self_->state.settings.self) return step(std::move(reported.report));
  send_to(reported.to, std::move(reported.report));
}

void cluster_members::on_command(membership_asked& asked) {
  // Whoever comes by TLS has a name.
  if (auto why = why_out_of_reach(self_->state, !asked.asked.user.empty()))
    return post(self_, wiring_.gateway,
                       membership_answered{asked.connection, {asked.request.token, std::move(why), no_node, {}}, std::move(asked.asked)});
  const auto token = ++last_token_;
  auto what = asked.request.what;
  commands_.emplace(token, std::move(asked));
  step(routing::command_asked{token, std::move(what)});
}

void cluster_members::tell_reachable() {
  const auto& state = self_->state;
  routing::reachable_nodes reachable{state.peers.connected(), state.peers.levels()};
  reachable.nodes.insert(state.settings.self);
  reachable.levels[state.settings.self] = format_level_max;
  if (state.settings.acquaintances != nullptr) reachable.never_met = state.settings.acquaintances->never_met_of(map_);
  step(std::move(reachable));
}

void cluster_members::on_replicas(const replicas_changed& news) {
  auto& state = self_->state;
  std::map<partition_id, raft_peer_handle> made;
  for (const auto& [partition, peer] : news.raft_peers)
    if (!wiring_.raft_peers.contains(partition)) made[partition] = peer;
  for (const auto& [partition, peer] : made) {
    post(self_, peer, links_changed{wiring_.links});
    resting_.erase(partition);
  }
  state.pace->tell_storage(made);
  for (const auto& [partition, peer] : wiring_.raft_peers)
    if (!news.raft_peers.contains(partition)) state.leaders->forget_own(partition);
  wiring_.raft_peers = news.raft_peers;
  wiring_.partitions = news.partitions;
  if (news.partitions.contains(partition_id{0})) return;
  step(routing::system_leadership{false});
  state.access->lead(false);
}

// At once, because the next step of a change may wait for it; and again with every version that is told.
void cluster_members::on_settled(const hosting_settled& news) {
  settled_version_ = news.version;
  step(routing::replicas_settled{self_->state.settings.self, news.version});
  tell_version();
}

void cluster_members::on_rest(const log_rests& news) {
  if (news.is_resting)
    resting_.insert(news.log);
  else
    resting_.erase(news.log);
}

void cluster_members::tick_logs() const {
  for (const auto& [log, peer] : wiring_.raft_peers)
    if (!resting_.contains(log)) post(self_, peer, node_tick{});
}

void cluster_members::keep_links() {
  auto& state = self_->state;
  if (!state.settings.make_link) return;
  bool has_changed = false;
  std::vector<node_id> gone;
  for (const auto& [peer, link] : wiring_.links) {
    const auto* m = routing::find_member(map_, peer);
    // One to a member that has moved is made anew.
    if (m != nullptr && !routing::is_superseded(map_, *m) && linked_[peer] == m->address) continue;
    post(self_, link, stop{});
    gone.push_back(peer);
  }
  for (const auto peer : gone) {
    wiring_.links.erase(peer);
    state.peers.forget(peer);
    has_changed = true;
  }
  for (const auto& m : map_.members) {
    if (m.id == state.settings.self || routing::is_superseded(map_, m) || wiring_.links.contains(m.id)) continue;
    wiring_.links[m.id] = state.settings.make_link(m);
    linked_[m.id] = m.address;
    has_changed = true;
  }
  if (!has_changed) return;
  if (!gone.empty()) tell_reachable();
  const links_changed news{wiring_.links};
  post(self_, wiring_.gateway, news);
  for (const auto& [partition, peer] : wiring_.raft_peers) post(self_, peer, news);
  if (wiring_.replica_host) post(self_, wiring_.replica_host, news);
}

void cluster_members::tell_version() {
  send_to_all(messages::map_news{map_.version, std::nullopt, settled_version_});
}

}  // namespace kahuna::actors
