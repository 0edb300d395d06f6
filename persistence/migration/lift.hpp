// Lifts the records that earlier releases have stored to format_level_min, where they are decoded. Pure.
//
// A cluster does not wait for its level to rise, which needs all members: it could then never serve while one of them is dead.
// Instead, each node computes the same map from the same record, so the nodes need no agreement. No log entry depends on the
// level at which it is applied. No member may still run an older program, which a node checks before it stores a lifted record
// (node/startup/peer_probe.hpp), and on each of its links (messages::check_welcome).
#pragma once

#include <cstddef>
#include <string_view>

#include "core/base/errc.hpp"
#include "core/routing/partition_map.hpp"

namespace kahuna::persistence {

struct identity;
struct index_progress;

// A store with at least so many column families gets the missing ones when it is opened. One with fewer is damaged.
inline constexpr std::size_t families_of_first_release = 4;

// Decodes and lifts the map that partition 0 stores, whose leader then writes it again. Error: data_corrupted.
result<routing::partition_map> decode_stored_map(std::string_view stored);

// Whether the directory has the file `newest-map`.
bool has_newest_map(const identity& found);

// Requires that `newest` has the contents of that file, if there is one.
void lift(identity& found);

void lift(index_progress& found);

}  // namespace kahuna::persistence
