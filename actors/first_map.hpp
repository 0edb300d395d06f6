// What a node serves before its cluster has stored the first partition map.
//
// A cluster that is formed as planned writes the newest formats from the start. But only its first stored map says since when
// it exists, which tells its positions from those of a former cluster. Until then it serves no more than a cluster that begins
// at the first format level.
#pragma once

#include "core/routing/partition_map.hpp"
#include "messages/codec/shared_format_level.hpp"

namespace kahuna::actors {

inline bool lacks_first_map(const routing::partition_map& map, const shared_format_level& level) {
  return map.is_formed_as_planned && level.formed_at_ms() == 0;
}

// Returns the highest format level of the operations that the node admits.
inline format_level served_level(const routing::partition_map& map, const shared_format_level& level) {
  return lacks_first_map(map, level) ? format_level_first : level.get();
}

}  // namespace kahuna::actors
