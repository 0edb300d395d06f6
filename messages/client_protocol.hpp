// The messages between clients and nodes, and the kinds of all frames (docs/internals/wire_format.md). A client needs no other header of
// messages/; messages between nodes are in peer_protocol.hpp.
//
//   connection := preamble? none; both sides speak frames from the first byte
//   frame      := length:u32 little-endian (of what follows, 1 … bound)  kind:u8  body
//   body       := one struct below, by the codec
//
// The dialing side sends `hello`, the accepting side answers `welcome` or `refusal` (and closes). Until then frames have at
// most handshake_frame_bytes_max, and the handshake has a time limit. A connection belongs to a client or to a node;
// messages/frame_table.hpp has the frames that each may send. Nodes dial each other: each sends over the connection that it
// dialed, and only pongs return on it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/disk_pace.hpp"
#include "core/base/ids.hpp"
#include "core/base/role_kind.hpp"
#include "core/api/load_report.hpp"
#include "core/api/operation.hpp"
#include "core/base/fields.hpp"
#include "core/routing/acquaintance.hpp"
#include "core/routing/disk_room.hpp"
#include "core/routing/history_horizon.hpp"
#include "core/routing/membership_command.hpp"
#include "core/routing/partition_leader.hpp"
#include "core/routing/partition_map.hpp"
#include "messages/codec/growth.hpp"
#include "messages/node_report.hpp"

namespace kahuna::messages {

// Protocol versions are format levels: after the welcome, frames are written at the level that it names.
inline constexpr std::uint16_t protocol_version_min = format_level_min;
inline constexpr std::uint16_t protocol_version_max = format_level_max;

inline constexpr std::uint32_t handshake_frame_bytes_max = 4096;
inline constexpr std::size_t zone_bytes_max = 64;
// In the hello of a client that passes on the requests of a node's http port, which counts their addresses itself.
inline constexpr std::string_view relay_mark = "http";
// In the hello of a client that makes a backup, so that `top` can name it.
inline constexpr std::string_view backup_mark = "backup";
inline constexpr std::size_t frame_header_bytes = 4;  // the length; the kind is the first byte counted

// The largest frame after the handshake, in a cluster whose values have at most this many bytes: a set carries up to two
// values, a page of a list or a batch of Raft entries about a MiB.
constexpr std::uint32_t frame_bytes_max(std::uint32_t value_bytes_max) { return 2 * value_bytes_max + (4u << 20); }
// From another node. A log entry or a page may hold a whole revision of etcd's key space (kv::revision_bytes_max).
constexpr std::uint32_t node_frame_bytes_max(std::uint32_t value_bytes_max) { return frame_bytes_max(value_bytes_max) + (16u << 20); }

// The numbers are on the wire: never change or reuse one.
enum class frame_kind : std::uint8_t {
  hello = 1,
  welcome = 2,
  refusal = 3,
  ping = 4,
  pong = 5,
  login = 6,
  challenge = 7,
  proof = 8,
  verdict = 9,
  client_requests = 10,
  client_replies = 11,
  leaders = 12,
  cluster_request = 13,
  cluster_reply = 14,
  transfer_leader = 15,
  membership_request = 16,
  membership_reply = 17,
  map_news = 18,
  merge_files = 19,
  peer_messages = 20,
  forwarded_requests = 21,
  forwarded_replies = 22,
  group_order = 23,
  group_report = 24,
  node_condition = 25,
  access_request = 26,
  access_reply = 27,
  access_news = 28,
  introduction = 29,
  leadership_question = 30,
  leadership_answer = 31,
  act_for = 32,
  relayed_order = 33,
};

enum class connection_role : std::uint8_t { client = 1, node = 2 };

constexpr std::uint64_t enum_minimum(connection_role) { return static_cast<std::uint64_t>(connection_role::client); }
constexpr std::uint64_t enum_maximum(connection_role) { return static_cast<std::uint64_t>(connection_role::node); }

// The first frame of the dialing side. It cannot get new fields after these, because no level is agreed on yet: anything else
// that a node says of itself goes into a frame after the welcome. `magic` detects foreign programs.
struct hello {
  static constexpr std::uint32_t magic_value = 0x4E48414B;  // "KAHN"

  std::uint32_t magic = magic_value;
  std::uint16_t version_min = protocol_version_min;
  std::uint16_t version_max = protocol_version_max;
  connection_role role = connection_role::client;
  std::uint64_t cluster_id = 0;   // 0 from a client: any cluster
  node_id node;                   // for a node
  std::uint64_t incarnation = 0;  // for a node: drawn when its data directory was made
  std::uint64_t client_id = 0;    // for a client: random, the first half of its request identities; never 0
  std::uint32_t election_timeout_ms = 0;  // for a node: the replicas that follow it are bound for so long
  bool is_probe = false;          // for a node: only asks whether it would be accepted, and is not remembered
  std::string zone{};             // for a node: its location as configured, at most zone_bytes_max; for a client: one of the marks, or empty

  template <class Archive>
  void serialize(Archive& archive, unsigned class_version) {
    archive& magic& version_min& version_max& role& cluster_id& node& incarnation& client_id& election_timeout_ms& is_probe;
    if (class_version >= 1) archive& zone;
  }
};

using routing::partition_leader;

struct welcome {
  std::uint16_t version = 0;  // the highest that both sides speak
  node_id node;
  std::uint64_t incarnation = 0;
  timestamp now;  // the cluster's time; 0 to a node, if the sender has none yet
  routing::partition_map map;
  std::uint32_t value_bytes_max = 0;  // limit of this cluster
  std::uint32_t frame_bytes_max = 0;  // the largest frame that this side accepts from now on
  std::vector<routing::acquaintance> known{};  // the data directories of all members it knows, including its own

  template <class Archive>
  void serialize(Archive& archive, unsigned class_version) {
    archive& version& node& incarnation& now& map& value_bytes_max& frame_bytes_max;
    if (class_version >= 1) archive& known;
  }
};

// The data directories by which a node knows the members. The dialing node sends it after the welcome, and is admitted by the
// same frame from the other side if both agree. When it learns more, it sends it again before anything else.
struct introduction {
  std::vector<routing::acquaintance> known;

  KAHUNA_FIELDS(introduction, known)
};

// Why a hello is refused; the connection closes after it.
struct refusal {
  error reason;
  bool is_final = false;  // a retry cannot succeed (another cluster, no common version, a forgotten incarnation)

  KAHUNA_FIELDS(refusal, reason, is_final)
};

// Either side's probe of a silent connection; the pong returns its body.
struct ping {
  std::uint64_t token = 0;

  KAHUNA_FIELDS(ping, token)
};

struct pong {
  std::uint64_t token = 0;
  timestamp now;  // clock of the answering machine; not the cluster's time, which is derived from the median of these

  KAHUNA_FIELDS(pong, token, now)
};

// The identity of a request that a program forwards for another one, such as an HTTP server for its clients. It replaces the
// connection's identity, so that a write repeated through another server is applied once. Numbers of clients are random, and
// those of different users never coincide.
struct request_origin {
  std::uint64_t client = 0;  // not 0
  std::uint64_t number = 0;  // as client_request::sequence
  std::uint64_t floor = 0;   // as client_request::floor
  std::uint32_t tries = 1;   // how often the forwarding server has received the request

  KAHUNA_FIELDS(request_origin, client, number, floor, tries)
};

// One request with its identity (client, sequence). A retry repeats sequence, issued_at and op; its budget is smaller, and its
// attempt counted.
struct client_request {
  std::uint64_t sequence = 0;   // unique and rising within a client, from 1
  timestamp issued_at;          // the client's estimate of the cluster's time at the first attempt
  // The client has the answers to all its requests to this partition with lower sequences: their kept answers can be dropped
  // (kv::has_kept_answer).
  std::uint64_t floor = 0;
  std::uint32_t attempt = 1;
  std::uint32_t budget_ms = 0;  // time left until its deadline; the node answers `timeout` by then
  // For an ephemeral write: the term of the leadership that it is for. Other leaderships have other keys, and do not know which
  // writes earlier ones applied: they refuse such a write, and also one without a term.
  term_id term;
  kv::operation op;
  // Only from clients: the node derives the request's identity from it.
  std::optional<request_origin> origin{};
  // A follower answers this read itself, or refuses it with not_leader. Otherwise it would forward the read to the leader.
  bool is_for_follower = false;

  template <class Archive>
  void serialize(Archive& archive, unsigned class_version) {
    archive& sequence& issued_at& floor& attempt& budget_ms& term& op;
    if (class_version >= 1) archive& origin;
    if (class_version >= 2) archive& is_for_follower;
  }
};

struct client_requests {
  timestamp observed;       // the highest stamp that the client has seen
  std::vector<client_request> requests;

  KAHUNA_FIELDS(client_requests, observed, requests)
};

struct client_reply {
  std::uint64_t sequence = 0;
  std::uint32_t attempt = 1;  // the attempt that is answered
  kv::operation_response response;

  KAHUNA_FIELDS(client_reply, sequence, attempt, response)
};

struct client_replies {
  timestamp now;  // clock of the answering node
  std::vector<client_reply> replies;

  KAHUNA_FIELDS(client_replies, now, replies)
};

// Sent after the welcome, and after each change of a leader.
struct leaders {
  std::vector<partition_leader> partitions;

  KAHUNA_FIELDS(leaders, partitions)
};

// Asks a node for its state and its view of the cluster.
struct cluster_request {
  std::uint64_t token = 0;  // the client's, returned in the reply
  std::optional<partition_id> described;  // adds the description of this partition's replica to the reply
  bool with_load = false;                 // adds the load of the last minute
  bool with_activity = false;             // adds the activity of the last hour to the report

  friend bool operator==(const cluster_request&, const cluster_request&) = default;

  template <class Archive>
  void serialize(Archive& archive, unsigned class_version) {
    archive& token& described;
    if (class_version >= 1) archive& with_load;
    if (class_version >= 2) archive& with_activity;
  }
};

// Tells the leader of a partition to hand it over. Any other node ignores it;
// the outcome shows in the leaders of the cluster.
struct transfer_leader {
  partition_id partition;
  node_id to;

  KAHUNA_FIELDS(transfer_leader, partition, to)
};

// Tells a node to merge all files of its stores, which frees the disk space of erased data. The outcome shows in the node's
// condition. A node that is merging already ignores it.
struct merge_files {
  friend bool operator==(const merge_files&, const merge_files&) = default;
  template <class Archive>
  void serialize(Archive&, unsigned) {}
};

// A change of members, for the node that leads partition 0; any other node answers not_leader. Repeating it is harmless.
struct membership_request {
  std::uint64_t token = 0;  // the client's, returned in the reply
  routing::membership_command what;

  KAHUNA_FIELDS(membership_request, token, what)
};

struct membership_reply {
  std::uint64_t token = 0;
  std::optional<error> refusal;
  node_id node;                // the command's subject; no_node: it was removed, or there is none
  routing::partition_map map;  // without a refusal: the map with the requested change, which is then carried out step by step

  KAHUNA_FIELDS(membership_reply, token, refusal, node, map)
};

// Between nodes: the newest partition map known to the sender, or only its version; a receiver with a newer one sends it.
struct map_news {
  std::uint64_t version = 0;
  std::optional<routing::partition_map> map;
  // The newest version whose replicas are all created and dropped on the sender. 0: none yet, or unknown.
  std::uint64_t settled_version = 0;

  template <class Archive>
  void serialize(Archive& archive, unsigned class_version) {
    archive& version& map;
    if (class_version >= 1) archive& settled_version;
  }
};

// The state of one replica on the answering node.
struct replica_report {
  partition_id partition;
  raft::role_kind role = raft::role_kind::follower;
  term_id term;
  log_index commit_index;
  log_index applied_index;
  std::string description;  // result of describe(); empty if not requested
  kv::partition_mode mode = kv::partition_mode::open;
  kv::backup_times backups{};  // as partition 0 knows them
  kv::replica_digest digest{};
  kv::verification_result verified{};
  kv::standby_state standby{};
  std::uint64_t standby_lag_ms = 0;  // from the leader: the age of `standby.reached`
  std::uint64_t promise_age_ms = 0;  // of the oldest promise whose outcome it does not know
  partition_id promise_anchor{};     // of that promise
  std::uint64_t received_snapshot_bytes = 0;  // of the snapshot that is on its way to it
  log_index long_committed{};                 // see routing::commit_history
  std::optional<std::uint8_t> index_built_percent{};  // while its index is being built

  friend bool operator==(const replica_report&, const replica_report&) = default;

  template <class Archive>
  void serialize(Archive& archive, unsigned class_version) {
    archive& partition& role& term& commit_index& applied_index& description;
    if (class_version >= 1) archive& mode& backups;
    if (class_version >= 2) archive& digest& verified& standby& standby_lag_ms;
    if (class_version >= 3) archive& promise_age_ms& promise_anchor;
    if (class_version >= 4) archive& received_snapshot_bytes& long_committed& index_built_percent;
  }
};

// The progress of merging by an operator's order.
struct merge_report {
  bool is_under_way = false;
  std::uint64_t count = 0;  // merges since the node's start
  std::uint64_t bytes_before = 0;  // of the last merge
  std::uint64_t bytes_after = 0;

  KAHUNA_FIELDS(merge_report, is_under_way, count, bytes_before, bytes_after)
};

// Which connections a node admits. The numbers are on the wire: never change or reuse one.
enum class openness : std::uint8_t {
  unknown = 0,     // not reported
  open = 1,        // all
  also_plain = 2,  // those with the rights, and all without TLS
  secured = 3,     // only those with the rights
};

constexpr std::uint64_t enum_minimum(openness) { return static_cast<std::uint64_t>(openness::unknown); }
constexpr std::uint64_t enum_maximum(openness) { return static_cast<std::uint64_t>(openness::secured); }

// What a node reports of itself to all others: after each change, and every second.
struct node_condition {
  node_id node;
  // Its problems, for people: "the disk is full: …". Empty: none.
  std::vector<std::string> troubles;
  format_level level = format_level_max;  // the newest level of its program

  routing::disk_room disk_room = routing::disk_room::enough;  // of the data directory
  std::uint64_t free_bytes = 0;                               // in the data directory
  merge_report merged{};
  std::uint64_t history_since_ms = 0;  // Unix time from which it has all history of what it leads; 0: all is kept
  std::string address{};               // its own address, as it reports it; "": the one in the partition map
  disk_verdict disk = disk_verdict::well;
  std::uint32_t sync_us = 0;           // recent duration of a sync of its log; 0: there was none
  messages::openness openness = messages::openness::unknown;
  std::uint64_t certificate_until_ms = 0;  // Unix time at which its certificate expires; 0: it has none
  std::string program_version{};           // of kahuna-node
  std::string http_address{};              // where it serves the HTTP API: "https://n1.example:4871"; "": nowhere
  std::uint64_t start = 0;                 // random number of this start of the node; 0: not reported
  bool is_ready = false;                   // it has caught up with all that it holds
  std::uint32_t busy_percent = 0;          // always 0; only a new format level can remove it
  bool may_share_logs = false;             // its setting --logs
  routing::leader_report led{};
  std::vector<routing::history_usage> history{};  // summed over its replicas, by rising prefix
  std::uint64_t helpful_bytes = 0;                // a short disk gains nothing from less freed space than this
  bool is_nearly_full = false;                    // its disk is nearer to `full` than to `enough`
  std::vector<routing::horizon_report> horizons{};  // of the pressed rules, summed over the partitions that it leads
  routing::history_setting history_options{};       // its own limits for the keys without a rule
  std::vector<node_id> unreached{};                 // the members to which it has no connection
  std::vector<std::string> trouble_kinds{};         // what each of `troubles` is about: "disk"
  // The options that all nodes should have alike, where they are not the defaults: "--logs own".
  std::vector<std::string> common_options{};
  std::vector<std::string> inherited_options{};  // the others that a node that joins is to copy, in the same form

  friend bool operator==(const node_condition&, const node_condition&) = default;

  template <class Archive>
  void serialize(Archive& archive, unsigned class_version) {
    archive& node& troubles& level& disk_room& free_bytes& merged& history_since_ms& address& disk& sync_us;
    if (class_version >= 1) archive& openness& certificate_until_ms;
    if (class_version >= 2) archive& program_version& http_address& start& is_ready& busy_percent& may_share_logs;
    if (class_version >= 3) archive& led;
    if (class_version >= 4) archive& history& helpful_bytes& is_nearly_full;
    if (class_version >= 5) archive& horizons& history_options& unreached& trouble_kinds& common_options;
    if (class_version >= 6) archive& inherited_options;
  }
};

// Requests of its own clients that a node has answered since it began.
struct answered_requests {
  std::uint64_t reads = 0;
  std::uint64_t writes = 0;
  std::uint64_t errors = 0;  // of both

  KAHUNA_FIELDS(answered_requests, reads, writes, errors)
};

// The cluster as the answering node sees it. Replicas that did not report in time are left out.
struct cluster_reply {
  std::uint64_t token = 0;
  node_id node;
  std::vector<node_id> alive;  // the node itself, and those that it is connected to
  std::vector<partition_leader> leaders;
  std::vector<replica_report> replicas;
  std::vector<node_condition> conditions{};  // of the node itself, and of those that have reported
  answered_requests answered{};
  std::optional<kv::load_report> load{};  // if it was asked for
  std::optional<node_report> report{};

  template <class Archive>
  void serialize(Archive& archive, unsigned class_version) {
    archive& token& node& alive& leaders& replicas;
    if (class_version >= 1) archive& conditions;
    if (class_version >= 2) archive& answered;
    if (class_version >= 3) archive& load;
    if (class_version >= 4) archive& report;
  }
};

}  // namespace kahuna::messages

BOOST_CLASS_VERSION(kahuna::messages::hello, 1)
BOOST_CLASS_VERSION(kahuna::messages::welcome, 1)
BOOST_CLASS_VERSION(kahuna::messages::map_news, 1)
BOOST_CLASS_VERSION(kahuna::messages::client_request, 2)
BOOST_CLASS_VERSION(kahuna::messages::replica_report, 4)
BOOST_CLASS_VERSION(kahuna::messages::cluster_request, 2)
BOOST_CLASS_VERSION(kahuna::messages::cluster_reply, 4)
BOOST_CLASS_VERSION(kahuna::messages::node_condition, 6)
BOOST_CLASS_VERSION(kahuna::routing::join_cluster, 1)

template <>
inline constexpr std::array<kahuna::messages::growth, 2> kahuna::messages::growths_of<kahuna::messages::node_condition>{{{9, 5}, {10, 6}}};
