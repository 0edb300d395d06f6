// The first two frames of a connection: may whoever dialed come in? Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "messages/client_protocol.hpp"

namespace kahuna::messages {

// The accepting node, as far as a hello is judged against it.
struct accepting_node {
  const routing::partition_map& map;
  node_id self;
};

// The protocol version to speak, or the refusal to send. Whether a node comes with the data that it is known by is
// checked by whoever remembers.
result<std::uint16_t, refusal> check_hello(const hello& received, const accepting_node& node);

// What a node says to one that was removed, and to one that it knows with other data; all other refusals may as well be the fault of the one
// who says them. Nodes of all versions tell these two by their words alone: never change them.
inline constexpr std::string_view removed_words = " was removed from this cluster";
inline constexpr std::string_view known_otherwise_words = " is known here with other data";
bool is_about_the_refused(std::string_view reason);

// To a node that is known by another data directory, and to one that knows another member by another one.
refusal refusal_of_lost_data(const std::string& name);
refusal refusal_of_former_cluster(const std::string& about);

// Whether the refusing node is too old for this program.
bool is_by_outdated_node(const refusal& said);
// Returns the reason of a refusal. An outdated node cannot know the remedy, so its reason is replaced by a sentence about `refuser`.
error explained(const refusal& said, const std::string& refuser);

// Why a welcome can't be gone on with; nothing where it can: whoever dialed computes with its map, and makes room for each
// of its partitions.
std::optional<std::string> check_welcome(const welcome& received);

}  // namespace kahuna::messages
