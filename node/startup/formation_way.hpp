// Changes the way in which a founder forms its cluster, when it meets a node with the other way (core/replica/beginning.hpp).
//
// The replicas have begun by then, so the process starts again. The next start makes the change, unless the node has voted.
#pragma once

#include <optional>
#include <string>

#include "core/routing/partition_map.hpp"
#include "persistence/data_directory.hpp"

namespace kahuna::node {

[[noreturn]] void restart_to_form_like(const routing::partition_map& other);

// Whether this process has followed a cluster that has had a leader. It follows no other node then, or it could restart for
// ever.
bool has_followed_a_cluster();

// To be called at the start. Updates `found` if it changes the directory.
std::optional<persistence::open_failure> form_as_restarted(const std::string& data_dir, persistence::identity& found,
                                                           persistence::fatal_handler fatal);

}  // namespace kahuna::node
