// Which zone a member is in, given its options and the partition map. Pure.
//
// Replicas follow the zones, so a slip in one node's options would move data. A member therefore keeps the zone that the map
// has for it, until an operator names that zone as the former one. Names that differ only in case are one zone.
#pragma once

#include <string>

#include "core/routing/partition_map.hpp"

namespace kahuna::routing {

struct zone_choice {
  std::string zone;         // that the node announces; "": none
  bool is_as_given = true;  // otherwise the node keeps its zone, although its options name none or another one
};

// `given`, `former`: the options --zone and --former-zone, or "". A node that rejoins has the zone of the member that it was.
zone_choice choose_zone(const partition_map& map, node_id self, const std::string& given, const std::string& former);

// Returns the zone's name as the map spells it, or `zone` if the map does not have it.
const std::string& spelling_of_zone(const partition_map& map, const std::string& zone);

}  // namespace kahuna::routing
