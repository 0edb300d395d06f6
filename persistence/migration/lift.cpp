#include "persistence/migration/lift.hpp"

#include <algorithm>

#include "core/routing/history_rules.hpp"
#include "core/routing/membership/formation.hpp"
#include "messages/codec/portable_archive.hpp"
#include "persistence/data_directory.hpp"
#include "persistence/index/present_index.hpp"

namespace kahuna::persistence {

namespace {

void lift_map(routing::partition_map& map) {
  // The first form has only the members.
  if (map.placements.empty()) routing::complete_formed(map);
  // Later releases formed their clusters at the first level too, but with a time, and added these rules when they raised it.
  if (map.level == format_level_first && routing::formed_at_ms(map.version) != 0) map.history.rules = routing::default_rules();
  map.level = std::max(map.level, format_level_min);
  map.noted_level = std::max(map.noted_level, format_level_min);
}

}  // namespace

result<routing::partition_map> decode_stored_map(std::string_view stored) {
  auto map = messages::decode<routing::partition_map>(stored);
  if (!map) return map;
  map->is_lifted = map->level < format_level_min;
  lift_map(*map);
  return map;
}

bool has_newest_map(const identity& found) { return found.format_version > format_level_first; }

void lift(identity& found) {
  if (found.newest.members.empty()) found.newest = found.map;
  found.is_lifted = found.format_version < format_level_min || found.newest.level < format_level_min;
  lift_map(found.map);
  lift_map(found.newest);
}

// An index of format level 8 has neither values nor the rows of absent keys, so all keys are visited again.
void lift(index_progress& found) {
  if (found.is_full) return;
  found.is_full = true;
  found.filled_upto = "";
}

}  // namespace kahuna::persistence
