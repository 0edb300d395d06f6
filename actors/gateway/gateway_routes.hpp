// Where the gateway finds partitions: the replicas of this node, the links to others, and the leaders as last reported.
//
// Part of the gateway's broker, on its thread.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <vector>

#include "actors/interfaces.hpp"
#include "core/api/request_route.hpp"
#include "core/routing/partition_leader.hpp"

namespace kahuna::actors {

class gateway_routes {
 public:
  gateway_routes() = default;
  explicit gateway_routes(std::uint32_t partitions) {
    for (std::uint32_t i = 0; i < partitions; ++i) leaders_.push_back({partition_id{i}, {}, no_node});
  }

  const gateway_wiring& wiring() const { return wiring_; }
  bool is_wired() const { return is_wired_; }                                         // no hello is accepted before
  const std::vector<routing::partition_leader>& leaders() const { return leaders_; }  // by partition

  // Returns the replica here that carries this partition in its log. Requires that the node holds the partition.
  const partition_handle& log_of(partition_id partition) const {
    const auto carrier = carriers_.find(partition);
    return carrier == carriers_.end() ? wiring_.partitions.at(partition) : carrier->second.by;
  }
  // The actor by which this node may lead the partition; nullptr: it has no replica.
  const raft_peer_handle* raft_peer_of(partition_id partition) const {
    // Partitions that share a log have one leader.
    const auto carrier = carriers_.find(partition);
    const auto peer = wiring_.raft_peers.find(carrier != carriers_.end() ? carrier->second.log : partition);
    return peer == wiring_.raft_peers.end() ? nullptr : &peer->second;
  }
  // nullptr: the node is not connected.
  const link_handle* link_to(node_id node) const {
    const auto link = wiring_.links.find(node);
    return link != wiring_.links.end() && connected_.contains(node) ? &link->second : nullptr;
  }
  result<kv::request_route> find(const kv::operation& op, routing::may_go way, node_id self,
                                 const routing::partition_map& map) const {
    return kv::find_route(
        op, way, {self, map, leaders_, connected_, ready_},
        [this](partition_id partition) { return wiring_.partitions.contains(partition); },
        [this](node_id node) { return wiring_.links.contains(node); });
  }

  void take(const gateway_wiring& wiring) {
    wiring_ = wiring;
    is_wired_ = true;
  }
  void take(const leaders_changed& news) {
    for (const auto& entry : news.partitions) leaders_.at(entry.partition.value) = entry;
  }
  void take(const partition_carried& news) {
    const auto own = wiring_.partitions.find(news.partition);
    if (own != wiring_.partitions.end() && own->second == news.by)
      carriers_.erase(news.partition);
    else
      carriers_[news.partition] = news;
  }
  void take(const replicas_changed& news) {
    std::erase_if(carriers_, [&](const auto& carried) {
      const auto log = news.partitions.find(carried.second.log);
      return !news.partitions.contains(carried.first) || log == news.partitions.end() || log->second != carried.second.by;
    });
    wiring_.partitions = news.partitions;
    wiring_.raft_peers = news.raft_peers;
  }
  void take(const links_changed& news) {
    wiring_.links = news.links;
    std::erase_if(connected_, [&](node_id peer) { return !news.links.contains(peer); });
  }
  void take(const link_changed& news) {
    if (news.is_connected)
      connected_.insert(news.peer);
    else
      connected_.erase(news.peer);
  }
  void take(const ready_peers_changed& news) { ready_ = news.peers; }

 private:
  gateway_wiring wiring_;
  bool is_wired_ = false;
  std::vector<routing::partition_leader> leaders_;
  std::map<partition_id, partition_carried> carriers_;  // of partitions that share a log
  std::set<node_id> connected_;                         // nodes with working links
  std::set<node_id> ready_;
};

}  // namespace kahuna::actors
