// Asks the other members before anything is written. A member that comes back with an empty directory has forgotten its votes,
// and one with a directory of an earlier release must not migrate it while that release still serves.
#pragma once

#include <optional>
#include <string>

#include "core/routing/partition_map.hpp"
#include "node/startup/credentials_choice.hpp"
#include "persistence/data_directory.hpp"

namespace kahuna::node {

// Why this node may not join with a new data directory: what the first member that answers "never" says. Nothing where
// all agree, or can't be asked. Blocks, a second or so for each member that does not answer.
std::optional<std::string> ask_members_for_refusal(const routing::partition_map& map, node_id self, std::uint64_t incarnation,
                                                   std::uint32_t election_timeout_ms,
                                                   const credentials_choice& choice = {});

// Returns why the node may not store this lifted identity: a member runs a cluster that is outdated. Blocks likewise.
std::optional<std::string> why_not_to_lift(const persistence::identity& found, std::uint32_t election_timeout_ms,
                                           const credentials_choice& choice);

}  // namespace kahuna::node
