// Decides which cluster a client belongs to.
//
// A client stays with the cluster that it has met first, as long as any of its nodes answers. It follows its endpoints to
// another cluster only if most of them lead there, and its own cluster is gone, has moved, or is a standby.
#include <algorithm>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "client/internal/client_core.hpp"
#include "core/base/refusals.hpp"
#include "core/base/test_hooks/planted_bug.hpp"

namespace kahuna::client {

// Installations with the same options have the same id, but the incarnations of their data directories are random. A single
// different incarnation proves nothing, since a founder may have been replaced before it has voted.
bool client_core::is_stranger(const messages::welcome& said) const {
  if (map_->cluster_id != said.map.cluster_id) return true;
  auto told = said.known;
  told.push_back({said.node, said.incarnation});
  const auto is_shared = [&](const routing::acquaintance& one) { return incarnations_.contains({one.node, one.incarnation}); };
  const auto is_known = [&](const routing::acquaintance& one) {
    const auto found = incarnations_.lower_bound({one.node, 1});
    return found != incarnations_.end() && found->first == one.node;
  };
  return std::ranges::none_of(told, is_shared) && std::ranges::any_of(told, is_known);
}

bool client_core::is_cluster_gone() const {
  std::set<std::string_view> endpoints, elsewhere;
  for (const auto& slot : slots_) {
    if (slot.is_left) continue;
    const bool may_answer = slot.is_open || !(slot.is_stranger || slot.is_unreached || slot.refusal);
    if (may_answer && !is_cluster_closed()) return false;
    if (slot.is_endpoint) endpoints.insert(slot.address);
    if (slot.is_endpoint && slot.is_stranger) elsewhere.insert(slot.address);
  }
  return 2 * elsewhere.size() > endpoints.size();
}

std::vector<std::string> client_core::foreign_endpoints() const {
  std::vector<std::string> found;
  for (const auto& slot : slots_)
    if (slot.is_endpoint && slot.is_stranger && !slot.is_scout && !slot.is_left) found.push_back(slot.address);
  return found;
}

bool client_core::awaits_endpoint(instant now) const {
  constexpr std::chrono::milliseconds patience{300};
  return std::ranges::any_of(slots_, [&](const slot_state& slot) {
    const bool is_decided = slot.is_open || slot.is_stranger || slot.is_unreached || slot.refusal;
    return slot.is_endpoint && !slot.is_scout && !slot.is_left && !is_decided && now - slot.undecided_since < patience;
  });
}

std::optional<error> client_core::node_answered(node_slot number, const messages::welcome& said, instant now) {
  slots_.at(number).is_stranger = map_ && is_stranger(said);
  if (!slots_[number].is_stranger) return objection_to(number, said);
  // The member that has answered here so far may still be at its own address.
  slots_[number].node = no_node;
  learn_members(now);
  if (!slots_[number].is_endpoint || slots_[number].is_left || !is_cluster_gone()) return objection_to(number, said);
  // Watches, lists and sessions are divided by the partitions.
  if (options_.is_pinned || said.map.partitions != map_->partitions) {
    unfollowed_ = cluster_left(slots_[number].address + " now leads to another cluster" +
                               (options_.is_pinned ? "" : ", which has another number of partitions"));
    retry_waiting(now);
    return unfollowed_;
  }
  follow(number, said, now);
  return std::nullopt;
}

// Leaves the slot ready for node_opened().
void client_core::follow(node_slot number, const messages::welcome& said, instant now) {
  const error why{errc::unavailable, slots_[number].address + " now leads to another cluster"};
  unfollowed_.reset();
  is_standby_ = false;
  ready_.followed = why;
  slots_[number].is_scout = slots_[number].is_stranger = false;
  slots_[number].refusal.reset();
  for (auto& slot : slots_) slot.is_open = slot.has_moved = false;
  map_ = said.map;
  for (node_slot other = 0; other < slots_.size(); ++other)
    if (other != number && !slots_[other].is_left) give_up_slot(other, why, now);
  for (const auto& endpoint : options_.endpoints)
    if (endpoint != slots_[number].address) add_slot(endpoint, now).is_endpoint = true;
  // The new cluster may have the effect of a write, but does not remember its request.
  for (auto* request : waiting_requests()) {
    request->issued_at = {};
    if (request->may_be_applied && !KAHUNA_PLANTED("client.write_repeated_in_another_cluster"))
      answer(*request, error{errc::timeout, "the write may have been applied before this: " + why.message});
  }
  map_.reset();
  leaders_.clear();
  incarnations_.clear();
  time_ = {};
}

// The connections to a closed cluster stay, for operators' commands. So further ones find out where the endpoints lead.
void client_core::update_scouts(instant now) {
  for (node_slot number = 0; number < slots_.size(); ++number)
    if (slots_[number].is_scout) leave_moved(number);
  if (!is_cluster_closed() || options_.is_pinned || KAHUNA_PLANTED("client.stays_with_a_closed_cluster")) return;
  for (const auto& endpoint : options_.endpoints) {
    // A standby may open and close any number of times, so a scout takes the slot of its predecessor.
    const auto is_free = [&](const slot_state& slot) { return slot.is_scout && slot.is_left && slot.address == endpoint; };
    const auto number = static_cast<node_slot>(std::ranges::find_if(slots_, is_free) - slots_.begin());
    if (number == slots_.size()) slots_.emplace_back();
    auto& scout = slots_[number] = slot_state();
    scout.address = endpoint;
    scout.undecided_since = now;
    scout.is_endpoint = scout.is_scout = true;
    std::erase(ready_.disconnect, number);
    ready_.connect.emplace_back(number, endpoint);
  }
  // Watches would go on waiting there, and seem current.
  for (auto& [sequence, request] : requests_) {
    if (!request.at || request.waits_until == instant{}) continue;
    request.attempt_ends = now;
    due_.add(sequence, now);
  }
}

// Returns why no request will be served, however long it waits.
std::optional<error> client_core::final_error() const {
  if (!map_) return std::nullopt;
  if (unfollowed_ && is_cluster_gone()) return unfollowed_;
  const auto is_of_member = [&](const std::string& address) {
    return std::ranges::count(map_->members, address, &routing::member::address) != 0;
  };
  // Any other address may yet be switched to the new cluster.
  if (!map_->move.is_decided || options_.is_pinned || !std::ranges::all_of(options_.endpoints, is_of_member))
    return std::nullopt;
  return cluster_left(map_->move.text());
}

}  // namespace kahuna::client
