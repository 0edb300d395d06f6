// The cluster as its operators want to see it: what each node that answered said of itself and of the others, merged.
//
// Pure. A node knows best where its own replicas stand; who leads what is taken from the highest term that has a leader, or a
// majority without one.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "core/routing/log_state.hpp"
#include "core/routing/partition_map.hpp"
#include "messages/client_protocol.hpp"

namespace kahuna::client {

// The progress of a member that is receiving replicas, or is catching up.
struct member_progress {
  std::size_t replicas_up_to_date = 0;    // These vote, and have caught up.
  std::size_t replicas_wanted = 0;        // The member holds these, or will get them by planned changes.
  std::size_t replicas_being_copied = 0;  // These do not vote yet.
  std::uint64_t entries_behind = 0;       // Replicas that have no data yet are left out.
  std::uint64_t bytes_received = 0;       // This much has arrived of the snapshots that it is receiving.

  friend bool operator==(const member_progress&, const member_progress&) = default;
};

struct member_overview {
  std::string name;
  std::string address;
  bool is_alive = false;  // it answered
  std::size_t partitions_led = 0;
  std::size_t replicas = 0;  // that it holds or is to hold
  routing::member_state state = routing::member_state::active;
  std::string zone{};
  std::vector<std::string> troubles{};  // what is wrong with it, as it says itself
  format_level level = format_level_min;  // the newest format level that its program speaks
  messages::merge_report merged{};          // how it merged its files by an operator's order
  std::uint32_t number = 0;  // never given twice: of two members of one name the lower is the one that leaves
  messages::openness openness = messages::openness::unknown;  // who is let in by it
  std::uint64_t certificate_until_ms = 0;                     // Unix time at which its certificate expires; 0: it has none, or does not say
  std::string version{};  // of its program; "": it does not say
  std::string http_address{};             // where it serves the HTTP API: "https://n1.example:4871"; "": nowhere, or it does not say
  messages::answered_requests answered{};  // since it began
  std::optional<kv::load_report> load{};   // only from client::inspect_load()
  std::optional<messages::node_report> report{};  // none if it has not answered
  bool is_disk_full = false;
  std::optional<member_progress> progress{};  // none if it has all its replicas, or has failed
  std::optional<std::uint32_t> index_built_percent{};  // the mean of its replicas, while one of them builds its index
  std::vector<std::string> trouble_kinds{};   // what each of `troubles` is about: "disk"
  // The options that all nodes should have alike, where they are not the defaults: "--logs own". None if the node does not say.
  std::optional<std::vector<std::string>> common_options{};
  std::vector<std::string> inherited_options{};  // the others that a node that joins is to copy, in the same form
};

// Where a replica stands, of which its node told.
struct replica_state {
  raft::role_kind role = raft::role_kind::follower;
  std::uint64_t term = 0;
  std::uint64_t commit_index = 0;
  std::uint64_t applied_index = 0;
  std::optional<std::uint64_t> lag;  // entries that the leader has committed and this replica has not applied
  std::string description;           // only of the partition that was asked for
  kv::replica_digest digest{};
};

struct replica_overview {
  std::string node;                    // its name
  std::optional<replica_state> state;  // none: the node did not say
  std::uint32_t number = 0;            // of the node
  std::string zone{};                  // of the node
  bool is_being_copied = false;        // the partition moves to this node, which does not vote yet
};

struct partition_overview {
  std::uint32_t id = 0;
  std::optional<std::string> leader;  // its name; none where nobody leads, or whoever led is reached by nobody
  std::uint64_t term = 0;             // the leader's; without one the highest that anybody told of
  std::vector<replica_overview> replicas;
  kv::partition_mode mode = kv::partition_mode::open;  // as its leader says
  routing::log_state log = routing::log_state::own;
  kv::verification_result verified{};  // the newest one that a replica knows
  bool takes_data = true;              // as far as the disks are concerned
  bool is_between_leaders = false;     // it has no leader for a moment, because it changes its voters or its log
  bool lacks_quorum = false;           // it has no leader, and too few of its voters could elect one

  // The leader's own replica, where its node answered.
  const replica_state* leading() const;
};

struct cluster_overview {
  std::string cluster_id;   // hexadecimal, as everywhere
  std::string answered_by;  // the name of a node that answered; "" where none did
  std::vector<member_overview> members;
  std::vector<partition_overview> partitions;  // all, by number
  std::uint64_t history_since_ms = 0;  // Unix time since which the keys without a rule have all history; 0: nothing was collected
  std::size_t steps_left = 0;  // changes of who holds a partition, until all is as it is to be
  format_level level = format_level_min;  // that the cluster writes at
  routing::history_setting history{};       // how much history is kept everywhere; what is missing each node decides by its options
  kv::backup_times backups{};
  routing::leader_setting leaders{};  // where partitions are led
  std::uint32_t replication_factor = 0;
  std::size_t failures_survived = 0;  // how many of the members that answer may fail before a partition has no majority
  kv::standby_state standby{};        // as the leader of partition 0 says
  std::uint64_t standby_lag_ms = 0;
  std::string identity{};  // see routing::identity_of()
  routing::planned_move move{};
  std::set<std::string> vital_zones{};  // if one of these fails, some partition has no majority
  std::vector<routing::history_usage> history_usage{};  // of one replica of each partition, by rising prefix
  std::vector<routing::history_setting> history_options{};  // of the nodes
  std::size_t partitions_to_move = 0;  // they are to get other voters
  std::vector<std::string> foreign_endpoints{};  // the client's endpoints that lead to another cluster
};

// Returns the entries of `history_usage` for removed rules whose keys have lost more history than the keys around them.
std::vector<routing::history_usage> losses_of_removed_rules(const cluster_overview& overview);

// Adds the bytes, and takes the later times.
void add_usage(routing::history_usage& sum, const routing::history_usage& more);

// The first of `replies` is said to have answered; of a node that is there twice the first counts; numbers that the map does
// not know are left out. Requires nothing of what the nodes say.
cluster_overview merge_views(const routing::partition_map& map, const std::vector<messages::cluster_reply>& replies);

// "follower", "candidate", "leader".
std::string_view role_name(raft::role_kind role);

}  // namespace kahuna::client
