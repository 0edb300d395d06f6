#include "node/startup/peer_probe.hpp"

#include "messages/connection/handshake.hpp"
#include "node/startup/blocking_connection.hpp"

namespace kahuna::node {

namespace {

constexpr std::chrono::milliseconds probe_timeout{1000};

// Returns what speaks against this node in a member's answer.
using judge = std::optional<std::string> (*)(const messages::frame& answer);

std::optional<std::string> find_final_refusal(const messages::frame& answer) {
  if (answer.kind != messages::frame_kind::refusal) return std::nullopt;
  const auto said = messages::decode<messages::refusal>(answer.body);
  if (!said || !said->is_final) return std::nullopt;
  return "refuses this node: " + messages::explained(*said, "it").message;
}

std::optional<std::string> find_outdated_cluster(const messages::frame& answer) {
  if (answer.kind == messages::frame_kind::refusal) {
    const auto said = messages::decode<messages::refusal>(answer.body);
    if (said && messages::is_by_outdated_node(*said)) return "still runs a release older than " + std::string(previous_release);
  } else if (answer.kind == messages::frame_kind::welcome) {
    const auto said = messages::decode<messages::welcome>(answer.body);
    if (said && routing::is_outdated(said->map)) return "still runs the cluster at format level " + std::to_string(said->map.level);
  }
  return std::nullopt;
}

std::optional<std::string> ask_members(const routing::partition_map& map, node_id self, std::uint64_t incarnation,
                                       std::uint32_t election_timeout_ms, const credentials_choice& choice, judge find_objection) {
  messages::hello hello;
  hello.role = messages::connection_role::node;
  hello.cluster_id = map.cluster_id;
  hello.node = self;
  hello.incarnation = incarnation;
  hello.election_timeout_ms = election_timeout_ms;
  hello.is_probe = true;
  for (const auto& member : map.members) {
    if (member.id == self) continue;
    for (const auto& own : choice.in_turn()) {
      blocking_connection connection(member.address, probe_timeout, own);
      if (!connection.is_open() || !connection.send(messages::frame_kind::hello, hello)) continue;
      const auto answer = connection.receive();
      if (const auto objection = answer ? find_objection(*answer) : std::nullopt) return member.name + " at " + member.address + ' ' + *objection;
    }
  }
  return std::nullopt;
}

}  // namespace

std::optional<std::string> ask_members_for_refusal(const routing::partition_map& map, node_id self, std::uint64_t incarnation,
                                                   std::uint32_t election_timeout_ms, const credentials_choice& choice) {
  return ask_members(map, self, incarnation, election_timeout_ms, choice, find_final_refusal);
}

std::optional<std::string> why_not_to_lift(const persistence::identity& found, std::uint32_t election_timeout_ms,
                                           const credentials_choice& choice) {
  const auto objection = ask_members(found.newest, found.node, found.incarnation, election_timeout_ms, choice, find_outdated_cluster);
  if (!objection) return std::nullopt;
  return "cannot be migrated while " + *objection + "; stop all nodes, or finish an upgrade to " + std::string(previous_release) + " first";
}

}  // namespace kahuna::node
