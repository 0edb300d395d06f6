#include "core/routing/membership/member_reports.hpp"

#include "core/routing/addressing.hpp"

namespace kahuna::routing {

void member_reports::on_reachable(reachable_nodes seen, instant now) {
  for (const auto node : seen_.nodes)
    if (!seen.nodes.contains(node)) silent_since_[node] = now;
  for (const auto node : seen.nodes) silent_since_.erase(node);
  seen_ = std::move(seen);
  seen_.nodes.insert(self_);
  const auto is_silent = [&](const auto& of) { return !is_reachable(of.first); };
  std::erase_if(states_, is_silent);
  std::erase_if(late_since_, is_silent);
}

void member_reports::on_address(address_told told, instant now) {
  if (parse_endpoint(told.address))
    addresses_[told.node] = {std::move(told.address), now};
  else
    addresses_.erase(told.node);
}

void member_reports::on_state(const member_told& told, instant now) {
  states_[told.node] = told;
  if (told.is_ready)
    late_since_.erase(told.node);
  else
    late_since_.try_emplace(told.node, now);
}

bool member_reports::is_cut(node_id one, node_id other) const {
  const auto misses = [&](node_id from, node_id to) {
    const auto* told = state_of(from);
    return told != nullptr && std::ranges::count(told->unreached, to) != 0;
  };
  return misses(one, other) || misses(other, one);
}

std::set<node_id> member_reports::answering(const partition_map& map, duration patience, instant now) const {
  auto nodes = seen_.nodes;
  for (const auto& [node, since] : silent_since_)
    if (now - since < patience && find_member(map, node) != nullptr) nodes.insert(node);
  return nodes;
}

const std::string* member_reports::address_of(node_id node, instant now) const {
  const auto told = addresses_.find(node);
  return told == addresses_.end() || now - told->second.second > address_told_for ? nullptr : &told->second.first;
}

}  // namespace kahuna::routing
