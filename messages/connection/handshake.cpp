#include "messages/connection/handshake.hpp"

#include <algorithm>
#include <string>

namespace kahuna::messages {

namespace {

// A node of any release begins with these words when it refuses a newer program.
constexpr std::string_view no_common_version_words = "no common protocol version: ";

refusal final_refusal(errc code, std::string message) { return {{code, std::move(message)}, true}; }

std::string former_name(const routing::partition_map& map, node_id node) {
  for (const auto& gone : map.former)
    if (gone.id == node) return " (" + gone.name + ")";
  return "";
}

}  // namespace

result<std::uint16_t, refusal> check_hello(const hello& received, const accepting_node& node) {
  if (received.magic != hello::magic_value) return final_refusal(errc::invalid_argument, "the hello is not Kahuna's");
  const auto version = std::min(received.version_max, protocol_version_max);
  if (received.version_min > received.version_max || received.version_min > protocol_version_max)
    return final_refusal(errc::invalid_argument, std::string(no_common_version_words) + "this node speaks " +
                                                     std::to_string(protocol_version_min) + " to " + std::to_string(protocol_version_max) +
                                                     ", the other side " + std::to_string(received.version_min) + " to " +
                                                     std::to_string(received.version_max));
  if (version < protocol_version_min)
    return final_refusal(errc::invalid_argument, std::string("this ") + (received.role == connection_role::client ? "client" : "program") +
                                                     " is older than release " + std::string(previous_release) +
                                                     ", which is the oldest that the cluster serves; upgrade it");
  const bool is_client = received.role == connection_role::client;
  const bool any_cluster = is_client && received.cluster_id == 0;
  if (!any_cluster && received.cluster_id != node.map.cluster_id)
    return final_refusal(errc::permission_denied,
                         "this node is of another cluster; check --initial-cluster, --partitions and --replication-factor, "
                         "which must be the same on every node; a data directory keeps those of its first start");
  if (is_client) {
    if (received.client_id == 0) return final_refusal(errc::invalid_argument, "a client's id is missing from its hello");
    return version;
  }
  if (routing::is_former(node.map, received.node))
    return final_refusal(errc::permission_denied,
                         "node " + std::to_string(received.node.value) + former_name(node.map, received.node) + std::string(removed_words) +
                             "; its data directory is of no use any more: delete it, and add the node again "
                             "with kahuna-cli, or leave it out");
  if (version < node.map.noted_level)
    return final_refusal(errc::permission_denied, "this cluster writes formats of level " + std::to_string(node.map.noted_level) +
                                                      ", and this program knows those up to " + std::to_string(version) +
                                                      "; start the release that the other nodes run");
  // One that is not known yet is newer than what is known here: it will tell.
  if (received.node == node.self)
    return final_refusal(errc::permission_denied, "node " + std::to_string(received.node.value) + " has reached itself; the address of another member leads back to it");
  if (received.node == no_node)
    return final_refusal(errc::permission_denied, "node " + std::to_string(received.node.value) + " is no other member of this cluster");
  if (received.zone.size() > zone_bytes_max) return final_refusal(errc::invalid_argument, "a zone's name is longer than 64 bytes");
  if (received.incarnation == 0) return final_refusal(errc::invalid_argument, "a node's incarnation is missing from its hello");
  return version;
}

refusal refusal_of_lost_data(const std::string& name) {
  return final_refusal(errc::permission_denied,
                       "node " + name + std::string(known_otherwise_words) +
                           ": its data directory was lost or replaced; start it with its own directory, or with --rejoin");
}

refusal refusal_of_former_cluster(const std::string& about) {
  return final_refusal(errc::permission_denied, "the two nodes know node " + about +
                                                    " by different data directories; the one that a majority of the members "
                                                    "contradicts is of a former cluster, and ends");
}

bool is_about_the_refused(std::string_view reason) {
  return reason.find(removed_words) != std::string_view::npos || reason.find(known_otherwise_words) != std::string_view::npos;
}

bool is_by_outdated_node(const refusal& said) { return said.reason.message.starts_with(no_common_version_words); }

error explained(const refusal& said, const std::string& refuser) {
  if (!is_by_outdated_node(said)) return said.reason;
  return {said.reason.code, refuser + " runs a release older than " + std::string(previous_release) +
                                ", to which this program does not speak; stop all such nodes, and upgrade them"};
}

std::optional<std::string> check_welcome(const welcome& received) {
  if (received.version < protocol_version_min || received.version > protocol_version_max)
    return "speaks version " + std::to_string(received.version) + " of the protocol, which was not offered";
  if (!routing::is_well_formed(received.map)) return "sent an invalid partition map";
  if (routing::is_outdated(received.map))
    return "its cluster has not finished the upgrade to " + std::string(previous_release) + "; upgrade or remove the members that run older releases";
  if (routing::find_member(received.map, received.node) == nullptr) return "is not in the partition map that it sent";
  if (!routing::is_well_formed(received.known)) return "sent an invalid list of members";
  return std::nullopt;
}

}  // namespace kahuna::messages
