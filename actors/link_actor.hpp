// The stream of this node's messages to one other node: a broker that batches what all partitions and the gateway have
// for it into frames.
//
// Runs on the multiplexer's thread. Its connection dials, keeps alive and reconnects by itself. What can't be sent is
// dropped or refused at once, never kept: Raft repeats its messages, and whoever forwarded a request is told
// (link_broken). Answers to forwarded requests are the exception: the other node may go on forwarding over its own connection.
// Only what is large waits here while there is much on its way (messages/held_messages.hpp).
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "actors/shared_acquaintances.hpp"
#include "actors/interfaces.hpp"
#include "actors/node_clock.hpp"
#include "core/base/event_log.hpp"
#include "messages/connection/network_turns.hpp"
#include "messages/connection/outbound_connection.hpp"
#include "messages/held_messages.hpp"

namespace kahuna::actors {

struct link_settings {
  node_id peer;
  std::string peer_name;
  messages::outbound_settings connection;
  node_clock* clock = nullptr;  // outlives the actor
  event_log* events = nullptr;  // outlives the actor
  std::shared_ptr<shared_acquaintances> acquaintances = std::make_shared<shared_acquaintances>();
  log_writer_handle log_writer{};
  confirmer_handle confirmer{};  // none: the other node is asked nothing of leaderships
  // Counts the large answers that wait here against the partitions' budget. Partitions make them faster than a busy link sends them, so they
  // would otherwise fill the memory, and hold up the entries that wait after them.
  std::shared_ptr<memory_claim> waiting_replies = std::make_shared<memory_claim>();
  bool is_formed_as_planned = false;  // as in this node's map
  // Is called with the welcome of a node that forms the cluster in the other way (core/replica/beginning.hpp).
  std::function<void(const messages::welcome&)> on_other_formation = [](const messages::welcome&) {};
};

struct link_state {
  static inline const char* name = "link";

  link_settings settings;
  gateway_handle gateway;
  cluster_handle cluster;
  std::unique_ptr<messages::outbound_connection> connection;
  bool is_connected = false;
  bool is_drain_sent = false;
  std::string told_reason;  // why the other node is not reached, as the cluster's actor knows it
  bool is_contradicting = false;       // the other node knows a member by another data directory
  std::uint64_t introduced_with = 0;   // the version of the acquaintances that the other node was told last

  // Collected until the next drain.
  messages::peer_messages peer_messages;
  messages::held_messages held;
  messages::forwarded_requests requests;
  messages::forwarded_replies replies;

  // Collected until the connection is open again.
  std::vector<messages::forwarded_reply> kept_replies;
  std::size_t kept_bytes = 0;
};

caf::behavior link_actor(caf::stateful_actor<link_state, messages::turn_taking_broker>* self, link_settings settings, gateway_handle gateway,
                         cluster_handle cluster);

}  // namespace kahuna::actors
