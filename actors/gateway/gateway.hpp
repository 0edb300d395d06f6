// The node's one port: a CAF broker that accepts clients and other nodes, routes what they ask, and answers by the deadline.
//
// Runs on the multiplexer's thread. Holds no data and never waits for the disk itself.
//
// A request's life here: a token is drawn and its deadline noted; the request goes to the local partition, or over a
// link to the node that leads; the answer, from either, finds its way back by the token. Whatever becomes of it, the
// client is answered by the deadline, and nothing is kept after it.
//   - the partition's answer is lost: it can't be, it is a message in this process.
//   - the link to a leader's node is down, or no leader is known here, which may be for the same reason: another node is asked to pass
//     the request on, once. So two nodes that don't reach each other serve as long as a third reaches both.
//   - the other node dies: the link says so (link_broken), and what was forwarded there is answered at once. Likewise if only
//     that node's own connection breaks, over which its answers come.
//   - the client goes: its tokens are dropped; what was applied stays applied. What waits here for a change or a lock is dropped at
//     the partition too; what was forwarded ends there with its wait.
//
// Its parts, each on the same thread:
//   gateway_connections  connections, and what they may take of the node
//   gateway_passing      those whose far end is a connection thread, or a client of the http port
//   gateway_frames       what each kind of frame does; which peer may send it is in messages/frame_table.hpp
//   gateway_requests     what is under way: the requesters, and the deadlines; core/api/request_route.hpp finds the way
//   gateway_waiting      those of them that wait for a change or a lock, when whoever asked goes or loses the right to it
//   gateway_orders       operators' orders, for this node or for another one
//   gateway_access       who clients are, and what they may do
//   gateway_load         who causes load, and the limits of users
//   gateway_reports      this node's resources and the cluster's activity, for the overview
//   gateway_routes       where partitions are: replicas here, links to other nodes, and leaders
//   gateway_outbox       what has collected for others, to be sent at the next drain
//   clock_monitor        how far this machine's clock is off
// What is here is wiring, the news of other actors, and the end.
#pragma once

#include <memory>

#include <caf/all.hpp>
#include <caf/io/all.hpp>

#include "actors/cluster/clock_monitor.hpp"
#include "actors/gateway/gateway_access.hpp"
#include "actors/gateway/gateway_load.hpp"
#include "actors/gateway/gateway_orders.hpp"
#include "actors/gateway/gateway_outbox.hpp"
#include "actors/gateway/gateway_requests.hpp"
#include "actors/gateway/gateway_routes.hpp"
#include "actors/gateway/gateway_connections.hpp"
#include "actors/gateway/gateway_settings.hpp"
#include "actors/interfaces.hpp"
#include "actors/rate_limited_log.hpp"
#include "messages/connection/network_turns.hpp"

namespace kahuna::actors {

struct inbox_filled {};

struct gateway_state {
  static inline const char* name = "gateway";

  gateway_settings settings;
  cluster_handle cluster;
  bool is_stopping = false;

  gateway_routes routes;
  relayed_orders orders;
  std::unique_ptr<rate_limited_log> log;
  std::unique_ptr<gateway_connections> connections;
  std::unique_ptr<gateway_requests> requests;
  std::unique_ptr<clock_monitor> clock;
  std::unique_ptr<gateway_access> access;  // where there are certificates
  std::unique_ptr<gateway_load> load;
  std::unique_ptr<gateway_outbox> outbox;
  caf::actor handshaker;  // where there are certificates
};

// Lets connections in at once. Takes partition_replies, leaders_changed,
// members_remembered, link_broken, link_changed, gateway_wiring (before which every hello is refused), node_tick and stop.
caf::behavior gateway_actor(gateway_pointer self, gateway_settings settings, cluster_handle cluster);

}  // namespace kahuna::actors

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(kahuna::actors::inbox_filled)
