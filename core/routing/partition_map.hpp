// Which partition holds a key, and which nodes hold a partition: one function of (key, map) for everybody.
//
// How many partitions there are is fixed when a cluster is formed. Who its members are, and what each of them holds, changes: the map
// has versions, of which the newest is stored in partition 0 (membership_core.hpp changes it), and every node and client goes by the
// newest that it has heard of. Where a key belongs only the map says, or what it gives to ask that of (hash_slices.hpp).
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/fields.hpp"
#include "core/base/format_level.hpp"
#include "core/base/ids.hpp"
#include "core/routing/hash_slices.hpp"
#include "core/routing/history_setting.hpp"
#include "core/routing/leader_setting.hpp"
#include "core/routing/planned_move.hpp"

namespace kahuna::routing {

// The numbers are on disk and on the wire: never change or reuse one.
enum class member_state : std::uint8_t {
  joining = 0,  // known by name; its node was not seen yet
  active = 1,
  leaving = 2,  // is to hold nothing any more, and then to be a member no more
};

// A member of the cluster as its operators name it.
struct member {
  node_id id;           // never given twice; of a founding member its place among the names in byte order, from 1
  std::string name;     // "n1"
  std::string address;  // "HOST:PORT"
  std::string zone{};   // "": it was not said
  member_state state = member_state::active;
  node_id waits_for{};  // of one that leaves: it holds on to what it has until this one is active; no_node: for nobody

  friend bool operator==(const member&, const member&) = default;

  template <class Archive>
  void serialize(Archive& archive, unsigned class_version) {
    archive& id& name& address;
    if (class_version >= 1) archive& zone& state& waits_for;
  }
};

// Who holds a partition. Both sorted.
struct placement {
  std::vector<node_id> voters;  // of its Raft group
  std::vector<node_id> target;  // those that are to be its voters instead; empty: it is as it is to be

  bool is_settled() const { return target.empty(); }
  // Who holds it when what is under way is done.
  const std::vector<node_id>& assigned() const { return is_settled() ? voters : target; }

  KAHUNA_FIELDS(placement, voters, target)
};

// A node that was a member once. Its name may be another's by now.
struct former_member {
  node_id id;
  std::string name;

  KAHUNA_FIELDS(former_member, id, name)
};

// That are remembered by their names. The certificate of one that is forgotten opens doors again, so they are many; but the map travels with
// every welcome. With names of 64 bytes these are 71 KiB of it, and the least that anybody takes of a frame is 4 MiB.
inline constexpr std::size_t former_members_max = 1024;
inline constexpr std::uint32_t replication_factor_max = 9;

struct partition_map {
  std::uint64_t cluster_id = 0;
  std::uint32_t partitions = 0;
  std::uint32_t replication_factor = 0;  // as many replicas as a partition is to have, where there are as many members
  std::vector<member> members{};         // by rising id
  std::uint64_t version = 1;
  node_id next_node{};                   // the number that the next member gets
  std::vector<placement> placements{};   // by partition
  std::vector<former_member> former{};   // the last ones as they went, each name once
  // At which the cluster writes what outlives a connection. `noted_level` rises first: by it every node notes on disk that an older program
  // may not read its directory any more, and whoever speaks less stays out.
  format_level level = format_level_first;
  format_level noted_level = format_level_first;
  history_setting history{};
  leader_setting leaders{};
  std::vector<drained_member> drained{};  // by rising id
  // The last so many partitions may be carried by the log of partition 0; all others are known to have their own
  // (core/replica/logs/epoch.hpp). This and `hosts` are written only by set_hosts() (shared_logs.hpp).
  std::uint32_t sharing = 0;
  planned_move move{};
  // By partition: the one whose log may carry it, which is itself or one with a lower number and the same voters. Empty if each has
  // its own log, and while `sharing` is not 0.
  std::vector<partition_id> hosts{};
  // The founders began with the planned logs, and not with a log for each partition (core/replica/beginning.hpp).
  bool is_formed_as_planned = false;
  // The stored form is of an earlier release, and is to be written again (persistence/migration/lift.hpp). This is not stored.
  bool is_lifted = false;

  friend bool operator==(const partition_map&, const partition_map&) = default;

  template <class Archive>
  void serialize(Archive& archive, unsigned class_version) {
    archive& cluster_id& partitions& replication_factor& members;
    if (class_version >= 1) archive& version& next_node& placements& former;
    if (class_version >= 2) archive& level& noted_level;
    if (class_version >= 3) archive& history;
    if (class_version >= 4) archive& leaders& drained& sharing;
    if (class_version >= 5) archive& move& hosts;
    if (class_version >= 6) archive& is_formed_as_planned;
  }
};

inline constexpr std::uint32_t partitions_max = 4096;

// Whether the functions below can be asked of a map that came from elsewhere: 1 to partitions_max partitions, each held by one
// member or more; members by rising ids above 0 and below the next one's; a replication factor of 1 or more; a level that was noted.
bool is_well_formed(const partition_map& map);

// Whether the cluster may still have members that run a release older than the previous one. A node goes by no such map.
inline bool is_outdated(const partition_map& map) { return map.noted_level < format_level_min; }

// Whether the cluster has stored this map in partition 0, which the founders' first map is not.
inline bool is_formed(const partition_map& map) { return map.version > 1; }

inline constexpr std::string_view reserved_prefix = "__kahuna:";

inline hash_slices slices_of(const partition_map& map) { return {map.partitions}; }

// The partition of a key, and that of all keys of a bucket.
inline partition_id partition_of_key(const partition_map& map, std::string_view key) { return partition_of_key(slices_of(map), key); }
inline partition_id partition_of_bucket(const partition_map& map, std::string_view bucket) { return partition_of_bucket(slices_of(map), bucket); }

// The nodes that hold a partition or are to hold it, by rising id. Requires that there is such a partition.
std::vector<node_id> replicas_of(const partition_map& map, partition_id partition);

// Numbers the members by their names, and derives the cluster's id from all that must be the same on every founding
// member. `members` come as (name, address) in any order, names distinct. A partition's replicas are on consecutive members,
// starting at one that depends on the partition, so that they spread evenly.
partition_map form_cluster(std::vector<std::pair<std::string, std::string>> members, std::uint32_t partitions,
                           std::uint32_t replication_factor);

// Gives the founders their replicas. The map must never have been changed.
void complete_formed(partition_map& map);

// The member with this id or name; nullptr where there is none. Of two of a name it is the one that does not leave.
const member* find_member(const partition_map& map, node_id id);
const member* find_member(const partition_map& map, std::string_view name);

// Tells the cluster from others, also from one that was formed with the same options: its id, and then the time of its
// formation once that is known.
std::string identity_of(const partition_map& map);

// Whether a node of this number was a member and is none any more.
bool is_former(const partition_map& map, node_id id);

// Whether a node was drained in its start of this number.
bool is_drained_since(const partition_map& map, node_id id, std::uint64_t start);

// Whether a later member is at the address of this one, which leaves: then there is no way to it.
bool is_superseded(const partition_map& map, const member& m);

// The partition whose log may carry this one; the partition itself if it is known to have its own log.
inline partition_id host_of(const partition_map& map, partition_id partition) {
  if (partition.value < map.hosts.size()) return map.hosts[partition.value];
  return partition.value + map.sharing >= map.partitions ? partition_id{0} : partition;
}

// Whether the log of another partition may carry this one.
inline bool may_share_log(const partition_map& map, partition_id partition) { return host_of(map, partition) != partition; }

// Whether a member is to give up what it holds now.
bool is_giving_up(const partition_map& map, const member& m);

}  // namespace kahuna::routing
