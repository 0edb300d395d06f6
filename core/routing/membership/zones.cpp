#include "core/routing/membership/zones.hpp"

#include <algorithm>

#include "core/base/text/ascii.hpp"

namespace kahuna::routing {

namespace {

bool is_same_zone(const std::string& a, const std::string& b) { return to_lower(a) == to_lower(b); }

std::string stored_zone(const partition_map& map, node_id self) {
  const auto* own = find_member(map, self);
  if (own == nullptr) return "";
  if (!own->zone.empty()) return own->zone;
  const auto before =
      std::ranges::find_if(map.members, [&](const member& m) { return m.waits_for == self && m.name == own->name; });
  return before != map.members.end() ? before->zone : "";
}

}  // namespace

zone_choice choose_zone(const partition_map& map, node_id self, const std::string& given, const std::string& former) {
  const auto stored = stored_zone(map, self);
  if (is_same_zone(stored, given)) return {stored};
  if (stored.empty() || is_same_zone(stored, former)) return {given};
  return {stored, false};
}

// The preferred zone comes first, so that the setting goes on naming its members.
const std::string& spelling_of_zone(const partition_map& map, const std::string& zone) {
  if (is_same_zone(map.leaders.zone, zone)) return map.leaders.zone;
  const auto first = std::ranges::find_if(map.members, [&](const member& m) { return is_same_zone(m.zone, zone); });
  return first != map.members.end() ? first->zone : zone;
}

}  // namespace kahuna::routing
