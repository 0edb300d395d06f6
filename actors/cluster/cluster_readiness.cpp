// Judges whether this node is ready, and stops it if most nodes refuse it for good.
#include <algorithm>
#include <utility>

#include "actors/cluster/cluster_actor.hpp"
#include "actors/fatal.hpp"
#include "actors/partition/raft_peer_actor.hpp"
#include "actors/post.hpp"
#include "core/routing/addressing.hpp"
#include "core/routing/membership/replica_census.hpp"
#include "messages/connection/handshake.hpp"

namespace kahuna::actors {

namespace {

constexpr std::chrono::seconds timeout{3};               // before the log has the reason
constexpr std::chrono::seconds other_note_interval{10};  // if the reason changes
constexpr std::chrono::seconds same_note_interval{60};

constexpr const char* readiness_trouble = "readiness";

bool votes_in_any(const cluster_state& state, const std::set<partition_id>& partitions) {
  return std::ranges::any_of(partitions, [&](partition_id partition) {
    return std::ranges::binary_search(state.members->map().placements.at(partition.value).voters, state.settings.self);
  });
}

std::string names_of(const routing::partition_map& map, const std::set<node_id>& nodes) {
  std::string names;
  for (const auto node : nodes)
    if (const auto* m = routing::find_member(map, node)) names += (names.empty() ? "" : ", ") + m->name;
  return names;
}

}  // namespace

cluster_readiness::cluster_readiness(cluster_pointer self)
    : self_(self), core_(self->state.settings.self, self->state.settings.is_new_here) {}

void cluster_readiness::note_waiting(const routing::readiness_verdict& verdict) {
  const auto& state = self_->state;
  const auto now = now_of(*self_);
  const auto trouble = verdict.is_ready ? verdict.detour : "not ready: " + verdict.reason;
  const bool is_planned = routing::is_planned_wait(verdict.reason);
  if (trouble.empty() || is_planned) {
    unready_since_.reset();
    const bool had_trouble = !std::exchange(noted_, "").empty();
    if (had_trouble) state.condition->take({readiness_trouble, ""});
    if (std::exchange(has_noted_planned_wait_, is_planned) == is_planned && !had_trouble) return;
    if (is_planned)
      state.settings.events->write(severity::info, "receiving replicas", {{"reason", verdict.reason}});
    else
      state.settings.events->write(severity::info, "ready", {});
    return;
  }
  if (!unready_since_) unready_since_ = now;
  if (now - *unready_since_ < timeout) return;
  const auto interval = trouble == noted_ ? same_note_interval : other_note_interval;
  if (!noted_.empty() && now - noted_at_ < interval) return;
  if (noted_ != trouble) state.condition->take({readiness_trouble, trouble});
  noted_ = trouble;
  noted_at_ = now;
  if (verdict.is_ready)
    state.settings.events->write(severity::warn, "serving through other nodes", {{"reason", verdict.detour}});
  else
    state.settings.events->write(severity::warn, "not ready", {{"reason", verdict.reason}});
}

routing::readiness_verdict cluster_readiness::judge(const std::vector<replica_status>& replicas) {
  const auto& state = self_->state;
  const auto& map = state.members->map();
  const auto& peers = state.peers;
  std::vector<routing::own_replica> own;
  own.reserve(replicas.size());
  for (const auto& replica : replicas) own.push_back({replica.partition, replica.is_voter, replica.has_caught_up});
  // So that a node which reports that it is ready has stopped sending clients away.
  watch_leaders();
  auto verdict = core_.judge({map, missing_, own, peers.connected(), peers.unreached(), peers.has_been_reached()});
  if (!verdict.is_ready && state.settings.damages->found()) verdict.reason = "this node's data is damaged; see its log";
  // A lone node that has moved waits for the map to have its new address, which the answer to `cluster add` names.
  const auto& said = state.settings.address;
  if (verdict.is_ready && !said.empty() && map.members.size() == 1 &&
      !routing::is_same_endpoint(map.members.front().address, said))
    verdict = {false, "the cluster has not yet stored this node's new address, " + said};
  const bool is_formed = state.settings.level->is_formed();
  const bool has_newest_level = is_formed && state.settings.level->get() == format_level_max;
  has_heard_all_ = has_heard_all_ || peers.conditions().size() + 1 >= map.members.size();
  if (verdict.is_ready && formation_.holds(state.settings.is_forming, has_newest_level, has_heard_all_, now_of(*self_)))
    verdict = {false, !is_formed       ? "the new cluster has not stored its first partition map yet"
                      : has_heard_all_ ? "the new cluster has not raised its format level yet"
                                       : "this node has not heard from all founders of the new cluster yet"};
  // While partitions have no leader, the nodes that it waits for are named already.
  if (!takes_part(state)) {
    const std::string why = "this node has no data yet, and votes once the other members know it";
    if (missing_.leaderless.empty() && missing_.relayed.empty())
      verdict = {false, why + "; waits for " +
                            routing::describe_missing(map, state.settings.acquaintances->awaited(), peers.unreached())};
    else if (map.version > 1 && !verdict.is_ready)
      verdict.reason = why + "; " + verdict.reason;
  }
  was_ready_ = verdict.is_ready && verdict.detour.empty();
  if (was_ready_ &&
      std::all_of(own.begin(), own.end(), [](const auto& replica) { return !replica.is_voter || replica.has_caught_up; }))
    may_be_late_ = false;
  // A balancer cuts the connections of a node that is not ready, so they end first.
  if (verdict.is_ready && state.leaders->is_drained() && !state.settings.http->has_conversations())
    verdict = {false, "this node is drained: it leads nothing until its next start"};
  if (verdict.is_ready && state.settings.http->is_stranded())
    verdict = {false, "this node does not reach the leader of a partition that other nodes hold"};
  // At once, so that `status` agrees with `/ready`.
  if (verdict.is_ready || routing::is_planned_wait(verdict.reason)) note_waiting(verdict);
  return verdict;
}

bool cluster_readiness::is_caught_up() const { return was_ready_ && !may_be_late_ && !self_->state.settings.damages->found(); }

void cluster_readiness::watch() {
  // Asks replicas only if something may be wrong.
  if (!was_ready_ || unready_since_ || may_be_late_ || votes_in_any(self_->state, missing_.leaderless) ||
      votes_in_any(self_->state, missing_.relayed))
    collect_status(self_, [this](const node_status& status) { note_waiting(status.readiness); });
}

void cluster_readiness::watch_leaders() {
  const auto& state = self_->state;
  const auto& map = state.members->map();
  const auto& peers = state.peers;
  if (state.members->is_wired() && told_ready_ != peers.ready()) {
    told_ready_ = peers.ready();
    post(self_, state.members->wiring().gateway, ready_peers_changed{told_ready_});
  }
  missing_ = routing::find_missing_leaders(map, state.settings.self, state.leaders->all(), peers.connected(), peers.ready());
  if (state.leaders->is_drained()) state.settings.http->note_leaving();
  const std::chrono::milliseconds election_timeout(state.settings.membership.election_timeout_ms);
  const bool is_stranded = strand_.look(map, missing_, peers.heard(), election_timeout, now_of(*self_));
  if (state.settings.http->note_stranded(is_stranded) == is_stranded) return;
  state.settings.events->write(severity::info, is_stranded ? "sending clients away" : "keeping clients again", {});
}

void cluster_readiness::on_unreached(const peer_unreached& news) {
  auto& state = self_->state;
  const auto& map = state.members->map();
  const auto* m = routing::find_member(map, news.peer);
  if (m == nullptr) return;
  state.peers.on_unreached(news);
  // An earlier link's last report may have arrived after its replacement.
  if (state.peers.connected().contains(news.peer)) post_to_self<cluster_message>(self_, peer_seen{news.peer, false});
  if (!news.is_refused) return;
  if (routing::is_outvoted(map, state.settings.self, state.peers.contradicting(), false))
    die(fatal_status::refused,
        "this node's data directory is of a former cluster: " + names_of(map, state.peers.contradicting()) +
            " are a majority, and were formed with other data directories; move this one away, or "
            "delete it, and start the node again");
  const bool is_about_self = messages::is_about_the_refused(news.reason);
  const bool waits_in_vain =
      is_about_self && state.settings.acquaintances != nullptr && state.settings.acquaintances->on_refused_by(news.peer);
  if (waits_in_vain || routing::is_outvoted(map, state.settings.self, state.peers.refusing(), is_about_self))
    die(fatal_status::refused, m->name + " refuses this node: " + news.reason);
  // The members that are connected know this node by its present data directory.
  const bool is_stranger =
      2 * (state.peers.connected().size() + 1) > map.members.size() && news.reason.contains(messages::known_otherwise_words);
  const auto reason = is_stranger ? "a node of another installation answers there; check where the address leads" : news.reason;
  state.settings.events->write(severity::warn, "refused by node",
                               {{"node", m->name}, {"address", m->address}, {"reason", reason}});
}

}  // namespace kahuna::actors
