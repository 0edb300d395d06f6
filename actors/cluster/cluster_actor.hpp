// The node's view of the cluster: who its members are, who is reached, who leads what; and the node's one timer.
//
// Fed by the raft_peers of this node and by what other nodes tell of the partitions that they lead. Leaders are Raft's, and what is
// kept here are hints for routing, and for handing leaderships over to their planned nodes.
//
// Members are what partition 0 holds: the newest map that was heard of is kept and told to everybody, and links are made and ended by
// it. Where this node leads partition 0 it changes them: cluster_members.cpp, around a routing::membership_core.
//
// The actor passes each message to the parts that it concerns: cluster_parts.hpp.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "actors/shared_access_record.hpp"
#include "actors/shared_acquaintances.hpp"
#include "actors/cluster/cluster_parts.hpp"
#include "actors/shared_damage_report.hpp"
#include "actors/shared_addresses.hpp"
#include "actors/interfaces.hpp"
#include "actors/node_metrics.hpp"
#include "core/base/event_log.hpp"
#include "core/kv/mvcc/history_sweep.hpp"
#include "core/routing/membership/membership_core.hpp"
#include "core/routing/partition_map.hpp"
#include "messages/codec/shared_format_level.hpp"
#include "messages/security/certificate_files.hpp"

namespace kahuna::actors {

class disk_monitor;

struct cluster_settings {
  node_id self;
  routing::partition_map map;  // the newest that is known; what partition 0 is given where it holds none
  std::chrono::milliseconds tick_interval{50};
  node_metrics* metrics = &silent_metrics();  // outlives the actor
  event_log* events = &silent_log();          // outlives the actor
  routing::membership_options membership;
  // Spawns a link to a member; where it is missing there are no others than those of the wiring.
  std::function<link_handle(const routing::member&)> make_link = nullptr;
  disk_monitor* disk = nullptr;  // outlives the actor; nullptr: there is always room
  bool is_new_here = false;  // this node came to its cluster with this start
  bool is_forming = false;   // it forms one with this start
  const shared_format_level* level = &newest_format_level;  // at which the stores write; outlives the actor
  std::string address{};     // where it says that it is reached; "": where the map says
  std::shared_ptr<shared_access_record> access = std::make_shared<shared_access_record>();  // with what was known of users and rights at the start
  std::shared_ptr<shared_acquaintances> acquaintances{};  // nothing: every member was met
  bool is_secured = false;   // it has certificates, and judges by that
  std::shared_ptr<const security::certificate_files> certificates{};  // nothing: the node is open
  bool is_plain_allowed = false;                                      // besides
  bool is_for_this_machine = false;  // reached from nowhere else, so that being open is nothing to tell
  std::string program_version{};
  bool may_share_logs = false;              // while one node leads all partitions
  std::uint64_t start_number = 0;           // random: other starts of this node have others
  std::shared_ptr<shared_addresses> http = std::make_shared<shared_addresses>();  // where the members serve the HTTP API
  std::shared_ptr<const shared_damage_report> damages = std::make_shared<shared_damage_report>();  // a node with damage has not caught up
  std::function<std::uint64_t()> started_at_ms{};  // when this node was started, by the cluster's time; Unix time
  replica::layout_options layout{};
  kv::history_limits history{};  // this node's options for the keys without a rule
  std::vector<std::string> common_options{};  // these two as in messages::node_condition
  std::vector<std::string> inherited_options{};
};

struct cluster_state {
  static inline const char* name = "cluster";

  cluster_settings settings;
  cluster_peers peers;
  std::unique_ptr<cluster_members> members;
  std::unique_ptr<cluster_access> access;
  std::unique_ptr<cluster_leaders> leaders;
  std::unique_ptr<cluster_pace> pace;
  std::unique_ptr<cluster_disk> disk;
  std::unique_ptr<cluster_readiness> readiness;
  std::unique_ptr<cluster_condition> condition;
  std::uint64_t ticks = 0;
};

cluster_handle::behavior_type cluster_actor(cluster_pointer self, cluster_settings settings);

// Asks each replica here where it stands; `done` gets what was answered in time.
void collect_status(cluster_pointer self, std::function<void(node_status&)> done);

void tell_raft(cluster_pointer self, const raft_peer_handle& peer, raft::raft_input input);

// Whether this node's replicas do anything: those of a founder without data wait for other members (acquaintances.hpp).
inline bool takes_part(const cluster_state& state) {
  return state.settings.acquaintances == nullptr || state.settings.acquaintances->takes_part();
}

// Where another node leads partition 0, why a client of this one can't reach that, while the cluster is being secured: one of the two nodes
// speaks TLS, and the other does not.
std::optional<error> why_out_of_reach(const cluster_state& state, bool is_by_tls);

}  // namespace kahuna::actors
