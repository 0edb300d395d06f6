#include "core/routing/membership/acquaintances.hpp"

#include <algorithm>
#include <iterator>

#include "core/base/test_hooks/planted_bug.hpp"

namespace kahuna::routing {

bool is_well_formed(const std::vector<acquaintance>& told) {
  node_id last = no_node;
  return std::all_of(told.begin(), told.end(), [&](const acquaintance& one) {
    const bool is_in_order = last < one.node && one.incarnation != 0;
    last = one.node;
    return is_in_order;
  });
}

bool is_waiting(const std::vector<acquaintance>& told, node_id node) {
  return std::any_of(told.begin(), told.end(), [&](const acquaintance& one) { return one.node == node && one.is_waiting; });
}

acquaintances::acquaintances(node_id self, std::uint64_t incarnation) : self_(self) {
  if (incarnation != 0) known_[self] = {incarnation};
}

void acquaintances::on_map(const partition_map& map) {
  names_.clear();
  others_.clear();
  for (const auto& m : map.members) {
    names_[m.id] = m.name;
    if (m.id != self_ && m.state != member_state::joining && !is_superseded(map, m)) others_.insert(m.id);
  }
  next_node_ = map.next_node;
  std::erase_if(refused_by_, [&](node_id node) { return !others_.contains(node); });
  look_whether_to_wait();
}

// The defect: a node counts only what it has seen itself.
bool acquaintances::is_ignored([[maybe_unused]] node_id teller, [[maybe_unused]] node_id told) const {
  return KAHUNA_PLANTED("peer.acquaintances_ignored") && teller != no_node && told != teller && told != self_;
}

// To be called if the incarnations differ. One that has not voted gives way, unless it is that of one of the two connected
// nodes, as told by the node itself.
bool acquaintances::contradicts(node_id teller, const acquaintance& told, const directory& known) const {
  if (told.node == teller) return told.is_waiting || !known.is_waiting;
  if (told.node == self_) return known.is_waiting || !told.is_waiting;
  return !told.is_waiting && !known.is_waiting;
}

std::optional<node_id> acquaintances::find_contradiction(node_id teller, const std::vector<acquaintance>& told) const {
  for (const auto& one : told) {
    const auto known = known_.find(one.node);
    if (known == known_.end() || known->second.incarnation == one.incarnation || is_ignored(teller, one.node)) continue;
    if (one.is_removed && is_removed(one.node)) continue;
    if (contradicts(teller, one, known->second)) return one.node;
  }
  return std::nullopt;
}

std::vector<acquaintance> acquaintances::learn(node_id teller, const std::vector<acquaintance>& told) {
  std::vector<acquaintance> learned;
  for (const auto& one : told) {
    if (is_ignored(teller, one.node)) continue;
    const auto [known, is_new] = known_.try_emplace(one.node, directory{one.incarnation, one.is_waiting});
    const bool has_voted_since = known->second.is_waiting && !one.is_waiting && one.node != self_;
    if (has_voted_since) known->second = {one.incarnation, false};
    if (is_new || has_voted_since) learned.push_back(one);
  }
  return learned;
}

std::vector<acquaintance> acquaintances::all() const {
  std::vector<acquaintance> list;
  list.reserve(known_.size());
  for (const auto& [node, known] : known_) list.push_back({node, known.incarnation, is_removed(node), known.is_waiting});
  return list;
}

void acquaintances::wait_for_others() {
  is_waiting_ = !KAHUNA_PLANTED("peer.new_founder_votes_at_once");
  look_whether_to_wait();
}

void acquaintances::on_known_by(node_id member) {
  known_by_.insert(member);
  refused_by_.erase(member);
  look_whether_to_wait();
}

void acquaintances::on_refused_by(node_id member) {
  if (others_.contains(member)) refused_by_.insert(member);
}

bool acquaintances::waits_in_vain() const { return is_waiting_ && 2 * (others_.size() - refused_by_.size()) <= others_.size(); }

std::set<node_id> acquaintances::awaited() const {
  std::set<node_id> missing;
  std::set_difference(others_.begin(), others_.end(), known_by_.begin(), known_by_.end(),
                      std::inserter(missing, missing.end()));
  return missing;
}

bool acquaintances::on_claim(node_id teller, const std::vector<acquaintance>& told) {
  const auto own = known_.find(self_);
  const auto said = std::ranges::find(told, self_, &acquaintance::node);
  if (own == known_.end() || said == told.end() || KAHUNA_PLANTED("peer.claim_ignored")) return false;
  if (said->is_waiting || said->incarnation == own->second.incarnation) return false;
  std::set<node_id> members;
  for (const auto& one : told)
    if (!one.is_removed) members.insert(one.node);
  claimed_by_.insert(teller);
  std::erase_if(claimed_by_, [&](node_id node) { return !members.contains(node); });
  // Claims by founders alone are left to the links, which reach them.
  if (claimed_by_.empty() || *claimed_by_.rbegin() < next_node_) return false;
  if (is_waiting_ && !KAHUNA_PLANTED("peer.claimed_founder_waits_on")) return true;
  // The claiming nodes give way only to a majority (is_outvoted), so this side gives way in a tie. A single node may be left
  // over from a cluster that was given up.
  return claimed_by_.size() > 1 && 2 * claimed_by_.size() >= members.size();
}

void acquaintances::look_whether_to_wait() {
  if (!is_waiting_) return;
  const auto missing = awaited();
  const auto knowing = others_.size() - missing.size();
  const bool is_any_heard_of =
      std::ranges::any_of(missing, [&](node_id node) { return known_.contains(node) || refused_by_.contains(node); });
  is_waiting_ = 2 * knowing < others_.size() || (2 * knowing == others_.size() && is_any_heard_of);
  known_[self_].is_waiting = is_waiting_;
}

std::string acquaintances::name_of(node_id node) const {
  const auto found = names_.find(node);
  return found != names_.end() ? found->second : std::to_string(node.value);
}

}  // namespace kahuna::routing
