// One question to every node of the cluster where it stands, and when enough is known to answer whoever asked.
//
// Pure; owned by the client actor, which sends. A node is asked once, when its connection is open or as soon as it
// opens, and not waited for once its connection is lost: it is down, as far as this client can tell. So the answer is there
// as soon as every node has answered or is known not to, and at the deadline in any case.
// A node that the client does not reach is asked through one that does.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "client/internal/client_core.hpp"
#include "core/base/time.hpp"
#include "messages/client_protocol.hpp"

namespace kahuna::client {

class cluster_inquiry {
 public:
  cluster_inquiry(messages::cluster_request question, instant deadline) : question_(question), deadline_(deadline) {}

  const messages::cluster_request& question() const { return question_; }

  // Whether the node is to be asked now that it can be; from then on it is waited for.
  bool begin_asking(node_slot slot) { return nodes_.emplace(slot, progress::asked).second; }

  void node_lost(node_slot slot) {
    auto& node = nodes_[slot];
    if (node != progress::answered) node = progress::lost;
    std::erase_if(relayed_, [&](const auto& asked) { return asked.second == slot; });
  }

  // Whether the node is to be asked through this slot; from then on it is waited for.
  bool begin_relaying(node_id node, node_slot through) { return !has_answered(node) && relayed_.emplace(node, through).second; }

  // A reply to another question, or a second one, is dropped.
  void reply_came(node_slot slot, const messages::cluster_reply& reply) {
    if (const auto asked = relayed_.find(reply.node); asked != relayed_.end() && asked->second == slot && reply.token == question_.token)
      return relayed_replies_.push_back(reply);
    const auto found = nodes_.find(slot);
    if (reply.token != question_.token || found == nodes_.end() || found->second == progress::answered) return;
    found->second = progress::answered;
    replies_.emplace(slot, reply);
  }

  // `slots`: how many nodes and endpoints the client knows; none are known to be missing.
  bool is_settled(std::size_t slots, instant now) const {
    if (now >= deadline_) return true;
    if (!std::ranges::all_of(relayed_, [&](const auto& asked) { return has_answered(asked.first); })) return false;
    std::size_t settled = 0;
    for (const auto& [slot, node] : nodes_) settled += node == progress::asked ? 0 : 1;
    return slots > 0 && settled >= slots;
  }

  bool has_answered(node_id node) const {
    return std::ranges::count(relayed_replies_, node, &messages::cluster_reply::node) != 0 ||
           std::ranges::any_of(replies_, [&](const auto& reply) { return reply.second.node == node; });
  }

  // In the order of the slots: an endpoint's before those that were learned of.
  std::vector<messages::cluster_reply> replies() const {
    std::vector<messages::cluster_reply> all;
    for (const auto& [slot, reply] : replies_) all.push_back(reply);
    all.insert(all.end(), relayed_replies_.begin(), relayed_replies_.end());
    return all;
  }

 private:
  enum class progress : std::uint8_t { asked, answered, lost };

  messages::cluster_request question_;
  instant deadline_;
  std::map<node_slot, progress> nodes_;
  std::map<node_slot, messages::cluster_reply> replies_;
  std::map<node_id, node_slot> relayed_;
  std::vector<messages::cluster_reply> relayed_replies_;
};

}  // namespace kahuna::client
