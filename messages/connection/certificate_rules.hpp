// The rights of a certificate's owner on a connection. Users' further rights are in core/access. Pure.
//
//   a user   be a client
//   a node   speak to nodes, only for itself; as a client it may join its cluster and observe, until it is removed from it
#pragma once

#include <algorithm>
#include <optional>
#include <string>

#include "messages/client_protocol.hpp"
#include "messages/security/identity.hpp"

namespace kahuna::messages {

// Returns why this hello is refused, or nullopt. A node missing in the map is checked again with the next map. A removed node
// is not refused permanently: the map may be too old to show that it was added again.
std::optional<refusal> check_owner(const security::identity& owner, const hello& said, const routing::partition_map& map);

// Whether a node of this name was removed, and not added again.
inline bool is_removed(const security::identity& owner, const routing::partition_map& map) {
  return owner.kind == security::owner_kind::node && routing::find_member(map, owner.name) == nullptr &&
         std::any_of(map.former.begin(), map.former.end(), [&](const auto& gone) { return gone.name == owner.name; });
}

// Whether the node is the owner, or may prove to be: it is not in the map, and the owner was not removed.
bool may_be(const security::identity& owner, node_id node, const routing::partition_map& map);

// Returns what is wrong with the node that answered a hello, to follow its address in a message. A node speaks only for itself,
// and must have the name of `dialed`: the welcome's map is its own. Requires check_welcome().
std::optional<std::string> check_answering(const security::identity& owner, const welcome& said, node_id dialed,
                                           const std::string& dialed_name);

// Returns why a node that is connected as a client may not make this change; nullopt: it may.
std::optional<error> check_membership_command(const security::identity& owner, const routing::membership_command& wanted);

}  // namespace kahuna::messages
