// Has a node with damaged data rejoin its cluster by itself (core/replica/automatic_rejoin.hpp).
//
//   damage is noted ──▶ the process begins anew ──▶ the cluster agrees ──▶ the data is put aside ──▶ a start as with --rejoin
//
// A start goes on from the note, after a crash too. If the cluster does not agree, the node starts with its data as it is.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "config/node_options.hpp"
#include "core/base/event_log.hpp"
#include "messages/client_protocol.hpp"
#include "node/node.hpp"
#include "node/startup/credentials_choice.hpp"
#include "node/startup/own_membership.hpp"
#include "persistence/data_directory.hpp"

namespace kahuna::node {

// The nodes that answer and have caught up, by what a node has heard of all.
std::set<node_id> ready_nodes(const std::vector<messages::node_condition>& conditions, const std::vector<node_id>& alive);

// Notes the damage for the next start, which may be that of another process. Returns why that would be useless; "": it is
// noted.
std::string note_damage(const config::node_options& options, const std::string& damage, std::uint64_t found_ms);

// For a start that has found this identity, or none. nullopt: nothing is noted, or the cluster needs the data.
std::optional<result<membership, start_failure>> rejoin_if_noted(const config::node_options& options,
                                                                 const std::optional<persistence::identity>& found,
                                                                 const credentials_choice& choice, event_log& events);

// Replaces this process by a new one with the same arguments. For the cluster that is a crash: nothing that was acknowledged
// is lost. `setting` is a further variable of its environment, as NAME=VALUE.
[[noreturn]] void begin_anew(std::string setting = {});

// Likewise, if the error is damage for which the node may rejoin. Otherwise returns it, with the reason why the node may not.
error begin_anew_if_damaged(const config::node_options& options, error e);

}  // namespace kahuna::node
