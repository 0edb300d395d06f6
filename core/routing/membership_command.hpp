// Commands to the leader of partition 0, which changes the partition map (membership_core.hpp).
//
// Alternatives and fields are on the wire: docs/internals/wire_format.md tells how to extend them.
#pragma once

#include <cstdint>
#include <string>
#include <variant>

#include "core/base/fields.hpp"
#include "core/base/ids.hpp"
#include "core/routing/history_setting.hpp"
#include "core/routing/leader_setting.hpp"
#include "core/routing/planned_move.hpp"

namespace kahuna::routing {

struct add_member {
  std::string name;
  std::string address;

  KAHUNA_FIELDS(add_member, name, address)
};

struct remove_member {
  std::string name;

  KAHUNA_FIELDS(remove_member, name)
};

// Removes the other node once the new one is active.
struct replace_member {
  std::string name;
  std::string by;
  std::string address;

  KAHUNA_FIELDS(replace_member, name, by, address)
};

// A node without data asks for its number and the map.
//
// Each join gets a new number, also if the member was only added so far: other nodes may know the old number by a data
// directory that is lost. `known_as` makes a late copy of the request harmless, since the name has another number by then.
struct join_cluster {
  std::string name;
  std::uint16_t port = 0;                 // that it listens on
  std::uint32_t election_timeout_ms = 0;  // is compared, so that a forgotten option is noticed
  bool is_rejoin = false;                 // a former member without its data joins under a new number
  node_id known_as{};                     // the name's number in the newest map that the node saw

  friend bool operator==(const join_cluster&, const join_cluster&) = default;

  template <class Archive>
  void serialize(Archive& archive, unsigned class_version) {
    archive & name & port & election_timeout_ms & is_rejoin;
    if (class_version >= 1) archive & known_as;
  }
};

struct move_member {
  std::string name;
  std::string address;

  KAHUNA_FIELDS(move_member, name, address)
};

// Missing limits are left unchanged. Each rule is added, or replaces the one with its prefix.
struct set_history {
  history_setting history;
  std::vector<std::string> removed{};  // the prefixes of rules

  friend bool operator==(const set_history&, const set_history&) = default;

  template <class Archive>
  void serialize(Archive& archive, unsigned class_version) {
    archive & history;
    if (class_version >= 1) archive & removed;
  }
};

struct set_leaders {
  leader_choice choice = leader_choice::automatic;

  KAHUNA_FIELDS(set_leaders, choice)
};

// Has a node lead nothing until its next start. Refused if stopping it would lose a majority.
struct drain_member {
  std::string name;

  KAHUNA_FIELDS(drain_member, name)
};

// Sets how many replicas each partition has. Lowering the factor is refused while a member does not answer.
struct set_replication_factor {
  std::uint32_t factor = 0;

  KAHUNA_FIELDS(set_replication_factor, factor)
};

// Takes a step of a planned move, unless another command has taken one since `from`.
struct change_move {
  planned_move from{};
  planned_move to{};

  KAHUNA_FIELDS(change_move, from, to)
};

// Names the zone whose members are preferred as leaders. Refused if no member is in that zone.
struct set_leader_zone {
  std::string zone{};  // "": no zone is preferred

  KAHUNA_FIELDS(set_leader_zone, zone)
};

using membership_command = std::variant<add_member, remove_member, replace_member, join_cluster, move_member, set_history,
                                        set_leaders, drain_member, set_replication_factor, change_move, set_leader_zone>;

}  // namespace kahuna::routing
