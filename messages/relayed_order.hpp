// An operator's request for a node that the client cannot reach, as behind a forwarded port.
//
// The node that the client reaches checks the rights, and passes the frame on once. The replies are those of the plain
// requests, and return the same way.
#pragma once

#include <string>
#include <variant>

#include "messages/access_messages.hpp"
#include "messages/client_protocol.hpp"

namespace kahuna::messages {

// The alternatives are on the wire: never change or reuse a place.
using node_order = std::variant<cluster_request, transfer_leader, merge_files, membership_request, access_request>;

struct relayed_order {
  node_id to{};  // ignored for membership_request and access_request, which go to the leader of partition 0
  node_order what{};
  // Only between nodes, for access_request.
  std::string asker{};
  bool is_administrator = false;

  KAHUNA_FIELDS(relayed_order, to, what, asker, is_administrator)
};

}  // namespace kahuna::messages
