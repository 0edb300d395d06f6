// Where leaders of partitions are placed, as set by operators, and which nodes lead nothing. Part of the partition map.
#pragma once

#include <cstdint>
#include <string>

#include "core/base/fields.hpp"
#include "core/base/ids.hpp"

namespace kahuna::routing {

// On disk and on the wire: never change or reuse a number.
enum class leader_choice : std::uint8_t {
  automatic = 0,  // as `gather`
  spread = 1,     // evenly over all nodes
  gather = 2,     // on one node
};

struct leader_setting {
  leader_choice choice = leader_choice::automatic;
  bool is_one_too_busy = false;  // unused; stored maps have it
  std::string zone{};            // whose members lead if they can; "": none is preferred

  friend bool operator==(const leader_setting&, const leader_setting&) = default;

  template <class Archive>
  void serialize(Archive& archive, unsigned class_version) {
    archive & choice & is_one_too_busy;
    if (class_version >= 1) archive & zone;
  }
};

// A node that hands over its leaderships, so that it can be stopped. Ends with the node's next start.
struct drained_member {
  node_id id;
  std::uint64_t start = 0;  // of the start that it holds for (node_condition::start)

  KAHUNA_FIELDS(drained_member, id, start)
};

}  // namespace kahuna::routing
