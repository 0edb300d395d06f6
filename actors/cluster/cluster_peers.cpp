// Keeps what other nodes report, and reports on this one.
#include <utility>

#include "actors/cluster/cluster_actor.hpp"

namespace kahuna::actors {

namespace {

constexpr int silent_reports_max = 3;

}  // namespace

// --- the others ---------------------------------------------------------------------------------------------------

bool cluster_peers::on_seen(const peer_seen& seen) {
  if (!seen.is_connected) {
    conditions_.erase(seen.peer);
    const bool has_gone = connected_.erase(seen.peer) != 0;
    classify(seen.peer);
    return has_gone;
  }
  levels_[seen.peer] = seen.level;
  unreached_.erase(seen.peer);
  refusing_.erase(seen.peer);
  contradicting_.erase(seen.peer);
  const bool has_come = connected_.insert(seen.peer).second;
  classify(seen.peer);
  return has_come;
}

void cluster_peers::classify(node_id peer) {
  heard_.erase(peer);
  ready_.erase(peer);
  if (!connected_.contains(peer)) {
    silent_rounds_.erase(peer);
  } else if (silent_rounds_[peer] <= silent_reports_max) {
    heard_.insert(peer);
    if (const auto told = conditions_.find(peer); told != conditions_.end() && told->second.is_ready) ready_.insert(peer);
  }
}

void cluster_peers::count_silence() {
  for (const auto peer : connected_)
    if (auto& rounds = silent_rounds_[peer]; rounds <= silent_reports_max && ++rounds > silent_reports_max) classify(peer);
}

void cluster_peers::on_unreached(const peer_unreached& news) {
  unreached_[news.peer] = news.reason;
  refusing_.erase(news.peer);
  contradicting_.erase(news.peer);
  if (!news.is_refused) return;
  refusing_.insert(news.peer);
  if (news.is_contradicting) contradicting_.insert(news.peer);
}

messages::node_condition cluster_peers::on_condition(messages::node_condition heard) {
  const auto peer = heard.node;
  auto former = std::exchange(conditions_[peer], std::move(heard));
  silent_rounds_.erase(peer);
  classify(peer);
  return former;
}

void cluster_peers::forget(node_id peer) {
  connected_.erase(peer);
  classify(peer);
  unreached_.erase(peer);
  refusing_.erase(peer);
  contradicting_.erase(peer);
}

// --- this node ----------------------------------------------------------------------------------------------------

messages::node_condition cluster_condition::own() const {
  const auto& state = self_->state;
  const auto& settings = state.settings;
  messages::node_condition condition{settings.self, {}};
  put_troubles(condition);
  state.disk->put(condition);
  state.pace->put(condition);
  condition.address = settings.address;
  condition.program_version = settings.program_version;
  condition.start = settings.start_number;
  condition.is_ready = state.readiness->is_caught_up();
  for (const auto& member : state.members->map().members)
    if (member.id != settings.self && !state.peers.connected().contains(member.id)) condition.unreached.push_back(member.id);
  condition.may_share_logs = settings.may_share_logs;
  condition.common_options = settings.common_options;
  condition.inherited_options = settings.inherited_options;
  condition.http_address = settings.http->url(settings.self);
  return condition;
}

void cluster_condition::put_troubles(messages::node_condition& condition) const {
  condition.troubles.clear();
  condition.trouble_kinds.clear();
  for (const auto& [about, text] : troubles_) {
    condition.troubles.push_back(text);
    condition.trouble_kinds.push_back(about.substr(0, about.find(':')));
  }
}

void cluster_condition::tell() { self_->state.members->send_to_all(own()); }

void cluster_condition::take(const trouble_told& told) {
  const auto known = troubles_.find(told.about);
  if (known == troubles_.end() ? told.text.empty() : known->second == told.text) return;
  if (told.text.empty())
    troubles_.erase(known);
  else
    troubles_[told.about] = told.text;
  tell();
}

}  // namespace kahuna::actors
