// Messages between nodes only: Raft messages, forwarded requests, and changes of a group's voters. client_protocol.hpp has
// those that clients use too, and the numbers of all frames.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "core/base/fields.hpp"
#include "core/raft/leadership_rounds.hpp"
#include "core/raft/raft_types.hpp"
#include "core/routing/membership/group_order.hpp"
#include "messages/client_protocol.hpp"

namespace kahuna::messages {

// Types that are frames of their own.
using raft::leadership_answer;
using raft::leadership_question;
using routing::group_order;
using routing::group_report;

// A Raft message to the partition's replica on the receiving node.
struct peer_envelope {
  partition_id partition;
  raft::message_body body;

  KAHUNA_FIELDS(peer_envelope, partition, body)
};

struct peer_messages {
  timestamp now;
  std::vector<peer_envelope> envelopes;

  KAHUNA_FIELDS(peer_messages, now, envelopes)
};

// A client's request, forwarded by a node that does not lead its partition (core/routing/next_hop.hpp). A receiver that neither
// leads it nor may forward it answers `not_leader`.
struct forwarded_request {
  std::uint64_t token = 0;  // the forwarding gateway's
  std::uint64_t client = 0;
  bool may_pass_on = false;  // to the leader, once
  client_request request;
  std::uint64_t lost_at_ms = 0;  // Unix time at which its user last lost a right: earlier transactions are aborted. 0: never

  template <class Archive>
  void serialize(Archive& archive, unsigned class_version) {
    archive & token & client & may_pass_on & request;
    if (class_version >= 1) archive & lost_at_ms;
  }
};

struct forwarded_requests {
  timestamp observed;
  std::vector<forwarded_request> requests;

  KAHUNA_FIELDS(forwarded_requests, observed, requests)
};

struct forwarded_reply {
  std::uint64_t token = 0;
  kv::operation_response response;

  KAHUNA_FIELDS(forwarded_reply, token, response)
};

struct forwarded_replies {
  timestamp now;
  std::vector<forwarded_reply> replies;

  KAHUNA_FIELDS(forwarded_replies, now, replies)
};

}  // namespace kahuna::messages

BOOST_CLASS_VERSION(kahuna::messages::forwarded_request, 1)
