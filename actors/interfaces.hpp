// The conversations inside a node: every message that its actors exchange, and every typed handle, a sentence for each.
//
// These messages never leave the process, so they carry no serialization; what travels between processes is in
// messages/protocol.hpp. All are one-way: nobody in a node waits for an answer of another, they are told.
//
// Each actor takes its messages as one variant, which post() sends (actors/post.hpp).
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <variant>
#include <vector>

#include <caf/all.hpp>

#include "actors/shared_access_record.hpp"
#include "core/base/audit.hpp"
#include "core/base/disk_pace.hpp"
#include "core/base/memory_claim.hpp"
#include "core/base/variant_class.hpp"
#include "core/kv/partition/partition_figures.hpp"
#include "core/kv/txn/transaction_manager_core.hpp"
#include "core/raft/leadership_rounds.hpp"
#include "core/raft/raft_input.hpp"
#include "core/replica/logs/log_choice.hpp"
#include "core/replica/logs/move_message.hpp"
#include "core/replica/outputs.hpp"
#include "core/routing/disk_room.hpp"
#include "core/routing/partition_map.hpp"
#include "core/routing/membership/readiness.hpp"
#include "messages/access_messages.hpp"
#include "messages/relayed_order.hpp"
#include "messages/protocol.hpp"

namespace kahuna::actors {

// --- handles ------------------------------------------------------------------------------------------------------

struct get_status;
struct get_status_of;
struct make_room;
struct node_status;
struct partition_status;
struct replica_status;

using gateway_handle = caf::typed_actor<caf::reacts_to<class gateway_message>>;
using partition_handle = caf::typed_actor<caf::reacts_to<class partition_message>, caf::replies_to<get_status>::with<partition_status>,
                                          caf::replies_to<get_status_of>::with<partition_status>>;
using raft_peer_handle = caf::typed_actor<caf::reacts_to<class raft_peer_message>, caf::replies_to<get_status>::with<replica_status>>;
using data_keeper_handle = caf::typed_actor<caf::reacts_to<class data_keeper_message>>;
using compactor_handle = caf::typed_actor<caf::reacts_to<class compactor_message>, caf::reacts_to<make_room>>;
using transaction_manager_handle = caf::typed_actor<caf::reacts_to<class transaction_manager_message>>;
using log_writer_handle = caf::typed_actor<caf::reacts_to<class log_writer_message>>;
using log_disk_handle = caf::typed_actor<caf::reacts_to<class log_disk_message>>;
using link_handle = caf::typed_actor<caf::reacts_to<class link_message>>;
using confirmer_handle = caf::typed_actor<caf::reacts_to<class confirmer_message>>;
using cluster_handle = caf::typed_actor<caf::reacts_to<class cluster_message>, caf::replies_to<get_status>::with<node_status>>;
using replica_host_handle = caf::typed_actor<caf::reacts_to<class replica_host_message>>;

// --- messages -----------------------------------------------------------------------------------------------------

// Time has passed: the node's one periodic timer, sent by `cluster` to all who keep deadlines.
struct node_tick {};

// cluster → partition, a few times a second: time for a piece of the work in the background.
struct sweep_tick {
  routing::history_setting history;         // that the partition map has
  std::optional<partition_id> partition{};  // the next one of several in a log, by the receiver's own note; nothing: the first
};

// An actor's note to itself: handle what the messages before this one have collected. So everything that is waiting in
// the mailbox travels on together (docs/internals/architecture.md), and nothing waits for a timer.
struct drain {};

// transaction_manager → the log that carries its partition, and one log → another: operations, each with the sender's token as its origin.
struct client_operations {
  std::vector<kv::partition_request> requests;
  std::optional<partition_id> partition{};  // nullopt: the receiver's own
  std::uint32_t passed_on = 0;              // how often, since the partition has changed its log
  std::shared_ptr<const memory_claim> held{};  // counts the large ones while this message exists
};

// gateway → a log: the operations of the partitions that it carries, in one message.
struct carried_operations {
  std::vector<client_operations> by_partition;
};

// An actor's note to itself: its long work may go on.
struct pause_ended {};

// A reading thread → the log that has given a fetch_order for this partition: it has ended.
struct order_fetched {
  partition_id partition;
  std::uint64_t number = 0;
};

// gateway → partition: these requesters are gone, or may not hear the answer any more. What waits there for a change or a lock on
// their behalf is dropped.
struct requesters_gone {
  std::vector<std::uint64_t> origins;
  std::optional<partition_id> partition{};  // as in client_operations
};

// transaction_manager → the log that carries its partition: commit at several partitions in one entry, if one log carries them.
struct joint_commit_asked {
  kv::joint_commit wanted;
};

// What stays with a partition's own log when another one carries it.
struct home_of_carried {
  partition_handle home;
  transaction_manager_handle manager;
};

// partition → partition: a step of a partition's move between its own log and the shared one.
struct move_step {
  replica::move_message message;
  home_of_carried home;  // of the partition that it is about
};
// partition → gateway: the operations of this partition go there from now on.
struct partition_carried {
  partition_id partition;
  partition_handle by;
  partition_id log{};  // of that actor
};
// replica_host → partitions: the replicas of this node.
struct logs_told {
  std::shared_ptr<const std::vector<partition_handle>> logs;  // by partition; none: this node does not hold it
};
// cluster → partition: change the log of this partition, if you lead it.
struct log_move_ordered {
  replica::log_move move;
};
// partition → another, for one that that carries.
struct get_status_of {
  partition_id partition;
};

// partition → gateway, transaction_manager → gateway: their answers.
struct partition_replies {
  std::vector<kv::partition_reply> replies;
};

// The log that carries a partition → its transaction_manager: what concerns transactions that are anchored there, or hold something there.
struct manager_update {
  kv::manager_news news;
};

// transaction_manager → gateway: what it asks of other partitions, wherever they are led. A follower asks for read indexes this way.
using partition_asker = std::variant<transaction_manager_handle, partition_handle>;
struct manager_requests {
  std::vector<kv::remote_request> requests;
  partition_asker by;
};

// gateway → transaction_manager: the answers, by the manager's tokens.
struct manager_answers {
  std::vector<kv::partition_reply> replies;
};

// partition → raft_peer: what the partition core wants of Raft.
using replica::partition_outputs;

// raft_peer → partition: what Raft came to, to be taken in the order of the fields.
using replica::raft_events;

// raft_peer → partition: views to open, read and close for followers; pieces of a snapshot to store.
using replica::snapshot_work;

// partition → confirmer: answers wait until it is sure that this node led still when they were evaluated.
struct reads_to_confirm {
  raft::leadership_rounds::reads_of reads;
  partition_handle by;
};
// confirmer → partition: it is, or the partition's own group is to be asked.
struct reads_judged {
  raft::leadership_rounds::reads_of reads;
  bool is_confirmed = false;
};
// link → confirmer: whether the other node can be asked, by that link.
struct link_askable {
  node_id peer;
  link_handle link;  // none: it can't
};
// link → confirmer: what the other node answered.
struct leadership_answered {
  node_id peer;
  raft::leadership_answer answer;
};

// partition → raft_peer: what came of snapshot_work, how far the data is durable by itself, that a handover is prepared.
// cluster → raft_peer: a connection broke; hand the leadership over; the disk hangs, or answers again.
struct raft_inputs {
  std::vector<raft::raft_input> inputs;
};

// main, replica_host → data_keeper: the partitions hosted here, whenever they change.
struct hosted_partitions {
  std::vector<partition_handle> partitions;
};

// log_writer → data_keeper: so much was written since the last time that it is worth shortening the logs.
struct log_grown {};

// data_keeper → partition: write down how far was applied, then ask for a flush.
struct prepare_flush {};

// partition → data_keeper: make everything durable that was written before this. Answered by data_flushed, in their order.
struct flush_data {
  bool is_prepared = false;  // it answers prepare_flush
};
struct data_flushed {};

// raft_peer → log_writer.
struct append_to_log {
  partition_id partition;
  raft::log_write write;
};

// log_writer → raft_peer: this write of yours, and all before it, are on disk.
struct log_persisted {
  std::uint64_t write_number = 0;
};

// log_writer → log_disk: everything that waited, over all partitions, to be made durable with one sync; and: it is.
struct log_batch {
  std::vector<append_to_log> writes;
};
struct log_batch_synced {};

// gateway → raft_peer: messages from replicas on other nodes.
struct peer_input {
  std::vector<raft::receive> messages;
};

// raft_peer → link: messages to the replica at the other end.
struct peer_output {
  partition_id partition;
  std::vector<raft::message_body> bodies;
};

// gateway → link: clients' requests for partitions that the other node leads; and answers to those that it sent us.
struct forward_requests {
  std::vector<messages::forwarded_request> requests;
};
struct forward_replies {
  std::vector<messages::forwarded_reply> replies;
};

// link → gateway: what was given to the link and is not known to have arrived will not be answered over it.
struct link_broken {
  node_id peer;
};

// link → gateway: whether anything can be forwarded over the link.
struct link_changed {
  node_id peer;
  bool is_connected = false;
};

// cluster → gateway: the nodes that have recently reported that they are ready (routing::way_to_leader).
struct ready_peers_changed {
  std::set<node_id> peers;
};

// raft_peer → cluster: the leader that this replica knows has changed.
// cluster → gateway, cluster → link: leaders that have changed.
struct leaders_changed {
  std::vector<messages::partition_leader> partitions;
};

// gateway → cluster: leaders that another node told of.
struct leaders_heard {
  std::vector<messages::partition_leader> partitions;
};

// gateway → log_writer, link → log_writer: by these data directories members were met (shared_acquaintances.hpp). Durable before the
// answer, and before anything that is written later.
struct remember_members {
  std::uint64_t connection = 0;  // of the sender: which one waits for it
  std::uint64_t attempt = 0;     // of a link
  std::vector<routing::acquaintance> met;
  std::variant<gateway_handle, link_handle> by;
};

// log_writer → whoever asked.
struct members_remembered {
  std::uint64_t connection = 0;
  std::uint64_t attempt = 0;
};

// link → cluster, gateway → cluster: signs of life of another node, and their end.
struct peer_seen {
  node_id peer;
  bool is_connected = false;
  format_level level = format_level_min;  // that it speaks, where it is connected
};

// Any actor → cluster: what is wrong with this node, or that a trouble is over if the text is empty.
struct trouble_told {
  // The kind, by which the console chooses a remedy: "disk". If there can be several of a kind, a colon and a name follow.
  std::string about;
  std::string text;
};

// gateway → cluster: what another node says of itself.
struct condition_heard {
  messages::node_condition condition;
};

// gateway → cluster → compactor: an operator wants all files merged; compactor → cluster: they are, or as far as there was room for it.
struct compact_everything {};
struct everything_compacted {
  std::uint64_t bytes_before = 0;
  std::uint64_t bytes_after = 0;
};

// log's thread → compactor: the disk is full, and the log waits for the answer.
struct make_room {
  std::chrono::steady_clock::time_point until;  // the log goes on then, without an answer
};

// Any actor → cluster: the room on this node's disk has changed. cluster → partition: what the disks of those who hold it mean for it.
struct disk_changed {};
struct room_changed {
  routing::partition_room room;
  bool takes_snapshots = true;  // this node has room for another's state beside its own

  friend bool operator==(const room_changed&, const room_changed&) = default;
};

// partition → cluster: what a replica stores under each rule of history, whenever that has changed.
struct history_measured {
  partition_id partition;
  std::vector<routing::history_usage> usage;
  bool has_seen_shortage = false;  // they were counted after the node's disk became short
  std::vector<routing::horizon_report> progress{};  // where it leads
};

// link → cluster: why another node is not reached, whenever that changes.
struct peer_unreached {
  node_id peer;
  std::string reason;       // for people, with the address
  bool is_refused = false;  // it answers, and says that it will never take this node
  // It knows another member by another data directory than this node does: one of the two is of a former cluster.
  bool is_contradicting = false;
};

// --- members and what they hold

// cluster → gateway, replica_host: the newest partition map that was heard of.
struct map_changed {
  routing::partition_map map;
};

// gateway → cluster, link → cluster: the newest one that another node has heard of, or its version.
struct map_heard {
  node_id peer;
  messages::map_news news;
};

// gateway → cluster: where a node says that it is.
struct zone_heard {
  node_id peer;
  std::string zone;
};

// cluster → partition 0: an operation of the system's own, which may touch reserved names; and the answer.
struct system_operation {
  std::uint64_t token = 0;  // below system_origin
  kv::operation op;
};
struct system_answer {
  std::uint64_t token = 0;
  kv::operation_response response;
};

// gateway → cluster → raft_peer: see that these become the voters of the group, as a node that leads partition 0 wants it.
struct group_ordered {
  node_id by;
  messages::group_order order;
  std::vector<partition_id> guests{};  // that get these voters too; set by the cluster actor
};

// raft_peer → cluster: its log needs no ticks, or needs them again (core/replica/logs/log_exit.hpp).
struct log_rests {
  partition_id log;
  bool is_resting = false;
};

// raft_peer → its partition → cluster, gateway → cluster: where a group stands, for the node that had asked.
struct group_reported {
  node_id to;
  messages::group_report report;
};

// gateway → cluster: a client asks for a change of members; and the answer.
struct membership_asked {
  std::uint64_t connection = 0;
  messages::membership_request request;
  audit_event asked{};  // what is to be noted once it is done
};
struct membership_answered {
  std::uint64_t connection = 0;
  messages::membership_reply reply;
  audit_event asked{};
};

// --- users and rights

// cluster → gateway, replica_host: the newest record that was heard of. To the gateway again when more is known of it.
struct access_changed {
  shared_access_record::record_pointer record;
  bool is_compared = false;  // with what others know, since the start: this node does not come with an old one
  bool is_followed = false;  // every node that is reached judges by it
  bool has_waited = false;   // for others to compare with, as long as it may: whom it knows is let in
};

// gateway → cluster: it judges by this version from now on.
struct access_taken {
  std::uint64_t version = 0;
};

// gateway → cluster: the newest one that another node has heard of, or by which version it judges.
struct access_heard {
  node_id peer;
  messages::access_news news;
};

// gateway → cluster: a client asks for a change, which it may; and the answer.
struct access_asked {
  std::uint64_t connection = 0;
  messages::access_request request;
  std::string asker;  // the user's name; empty: nobody has to say it here
  bool is_administrator = false;
  std::uint64_t now_ms = 0;  // Unix time, by the cluster's clock
  audit_event asked{};
};
struct access_answered {
  std::uint64_t connection = 0;
  messages::access_reply reply;
  audit_event asked{};
};

// link → gateway: another node's reply to a relayed order.
struct order_answered {
  node_id peer;
  std::variant<messages::cluster_reply, messages::membership_reply, messages::access_reply> reply;
};

// replica_host → log_writer: whether a replica is hosted here is written down; where it is not any more, its log goes, but for what it
// has promised in its terms, and where it ended.
struct record_replica {
  partition_id partition;
  bool is_hosted = false;
  replica_host_handle by{};
};
struct replica_recorded {
  partition_id partition;
  bool is_hosted = false;
};

// cluster → raft_peer, gateway, replica_host: the links to other nodes have changed.
struct links_changed {
  std::map<node_id, link_handle> links;
};

// replica_host → cluster, gateway: replicas have come or gone.
struct replicas_changed {
  std::map<partition_id, partition_handle> partitions;  // those hosted here
  std::map<partition_id, raft_peer_handle> raft_peers;
};

// replica_host → cluster: of this version of the map, or of one that wants nothing else here, everything is done: what it wants is made, what it
// does not want is dropped.
struct hosting_settled {
  std::uint64_t version = 0;
};

// main → cluster: how this node's disk does; once a second, and at once when it is late, hangs or answers again.
struct pace_seen {
  pace_reading reading;
};

// main → cluster: this node stops in a moment: hand over whatever it leads, and take nothing any more.
struct hand_over_all {};

// Asks an actor where it stands.
struct get_status {};

// raft_peer's answer.
struct replica_status {
  partition_id partition;
  raft::role_kind role = raft::role_kind::follower;
  term_id term;
  node_id leader;
  log_index commit_index;
  log_index applied_index;
  std::string description;
  log_index last_index;
  std::map<node_id, log_index> followers;  // on the leader: what each is known to hold
  bool is_voter = false;                   // by the configuration that is in force here
  bool has_caught_up = false;              // with what its leader has committed
  std::uint64_t received_snapshot_bytes = 0;
  log_index long_committed{};  // see routing::commit_history
};

// partition's answer.
struct partition_status {
  partition_id partition;
  kv::partition_figures figures;
  std::string description;
  partition_id log{};  // whose log carries it
};

// cluster's answer, for the http port.
struct node_status {
  routing::partition_map map;
  std::vector<node_id> alive;  // this node and those that a link reaches
  std::vector<messages::partition_leader> leaders;
  std::vector<replica_status> replicas;  // of the partitions hosted here
  std::vector<partition_status> partitions;  // the same ones
  std::vector<messages::node_condition> conditions;  // of this node first, then of those that told theirs
  routing::readiness_verdict readiness;
};

// main → gateway: accept nothing more, answer `unavailable` to what is waiting, close; then the actor ends.
// main → log_writer: write what is waiting; then the actor ends.
struct stop {};

// The composition root's last words to the actors that were spawned before those whom they talk to.
struct cluster_wiring {
  gateway_handle gateway;
  std::map<node_id, link_handle> links;
  std::map<partition_id, raft_peer_handle> raft_peers;
  std::map<partition_id, partition_handle> partitions;
  log_writer_handle log_writer;
  replica_host_handle replica_host;  // may be missing where replicas never change
  compactor_handle compactor{};            // may be missing
  confirmer_handle confirmer{};      // likewise
};

struct gateway_wiring {
  log_writer_handle log_writer;  // notes by which data directories members were met
  std::map<partition_id, partition_handle> partitions;  // those hosted here
  std::map<partition_id, raft_peer_handle> raft_peers;
  std::map<node_id, link_handle> links;
};

// --- what each actor takes ----------------------------------------------------------------------------------------

// The gateway is a broker, which has no type of its own: this is what it takes from the actors of its node.
class gateway_message : public std::variant<
    gateway_wiring,      // once; before it no request is taken
    partition_replies,   // answers the clients
    manager_requests,    // asks the partitions; every one is answered by a manager_answers
    leaders_changed,     // routes by them, and tells the clients
    members_remembered,  // lets the node in that waits for it
    link_broken,         // answers what was forwarded there
    link_changed,        // goes by way of others while it is down
    ready_peers_changed, // goes by way of these
    map_changed,         // routes by it, tells the clients, and closes on who is no member any more
    access_changed,      // judges by it, and closes on who may not be here any more; answers access_taken
    partition_carried, links_changed, replicas_changed, membership_answered, access_answered, order_answered, node_tick, stop, drain> {
  KAHUNA_VARIANT(gateway_message)
};

class partition_message : public std::variant<
    client_operations,   // evaluates them, if it leads; every one is answered to the gateway
    carried_operations,  // takes each as client_operations
    pause_ended,         // those that take long have waited
    order_fetched,       // and so have those that read from the disk
    requesters_gone,     // but for those that waited for them
    raft_events,         // applies what is committed, follows changes of leadership
    reads_judged,        // answers them, or asks its raft_peer
    manager_answers,     // takes its leader's read indexes
    snapshot_work,       // reads its state for others, or takes another's
    group_ordered,       // passes it to its raft_peer while its log carries nothing else
    group_reported,      // and the answer to the cluster, likewise
    system_operation,    // evaluates it, if it leads; answered by a system_answer to the cluster
    room_changed,        // takes what adds data, or refuses it
    sweep_tick,          // does a piece of the work in the background
    stop,                // records how far it has applied, and ends
    prepare_flush, data_flushed, joint_commit_asked, move_step, logs_told, log_move_ordered, drain> {
  KAHUNA_VARIANT(partition_message)
};

class raft_peer_message : public std::variant<
    partition_outputs,  // proposes, confirms reads, hears what is applied
    raft_inputs,        // hears of snapshots, and what of the log may go
    peer_input,         // takes messages of other replicas
    group_ordered,      // changes its group, if it leads; reports by a group_reported once that is sure
    log_persisted,      // releases what rests on that write
    links_changed, node_tick, drain> {
  KAHUNA_VARIANT(raft_peer_message)
};

class data_keeper_message : public std::variant<
    log_grown,   // has everybody prepare, and flushes
    flush_data,  // flushes, with whatever else waits; answers data_flushed
    hosted_partitions, stop, drain> {
  KAHUNA_VARIANT(data_keeper_message)
};

// A detached actor: what it does waits for the disk. make_room is a request, with an empty answer.
class compactor_message : public std::variant<
    compact_everything,  // answers everything_compacted to the cluster
    stop, drain> {
  KAHUNA_VARIANT(compactor_message)
};

class transaction_manager_message : public std::variant<
    manager_update,   // coordinates, and finds out for its partition what became of other transactions
    manager_answers,  // goes on with what waited for them
    node_tick,        // looks at deadlines, and asks again
    pause_ended,      // lets long scripts continue
    drain> {
  KAHUNA_VARIANT(transaction_manager_message)
};

class log_writer_message : public std::variant<
    append_to_log,     // has it written with everybody else's that waits; answers log_persisted
    log_batch_synced,  // tells whom it concerns
    remember_members,  // passes it on
    record_replica,    // passes it on, after what was to be written before
    node_tick, stop, drain> {
  KAHUNA_VARIANT(log_writer_message)
};

// A detached actor: it waits for the disk.
class log_disk_message : public std::variant<
    log_batch,         // writes and syncs it; answers log_batch_synced
    remember_members,  // answers members_remembered
    record_replica,    // answers replica_recorded
    stop> {
  KAHUNA_VARIANT(log_disk_message)
};

// A broker too.
class link_message : public std::variant<
    peer_output,                // sends them, or drops them where the peer can't be reached: Raft repeats
    raft::leadership_question,  // likewise; the answer goes to the confirmer
    forward_requests,           // sends them, or lets the gateway know at once that it can't
    forward_replies,            // sends them, or drops them: whoever asked has a deadline
    leaders_changed,            // tells the other node who leads here
    messages::map_news, messages::group_order, messages::group_report,  // sends them, or drops them: they are repeated
    messages::node_condition, messages::access_news, messages::relayed_order,  // likewise
    members_remembered, node_tick, stop, drain> {
  KAHUNA_VARIANT(link_message)
};

// On the network's thread.
class confirmer_message : public std::variant<
    reads_to_confirm,  // answers reads_judged
    node_tick,         // gives up on answers that do not come
    leadership_answered, link_askable, stop, drain> {
  KAHUNA_VARIANT(confirmer_message)
};

class cluster_message : public std::variant<
    cluster_wiring,                 // once; nothing is sent before it
    leaders_changed,                // from a raft_peer of this node
    leaders_heard,                  // from another node
    peer_unreached,                 // ends the node where a majority refuses it for good
    map_heard, access_heard,        // takes a newer map or record, and tells of it
    trouble_told, condition_heard,  // tells other nodes, and operators
    group_ordered,                  // has a replica of this node see to it
    membership_asked,               // answers membership_answered, once it is durable, if this node leads partition 0
    access_asked,                   // answers access_answered, once it is followed, if this node leads partition 0
    pace_seen,                      // has its replicas hand over, and take nothing, while the disk hangs
    peer_seen, zone_heard, disk_changed, compact_everything, everything_compacted, system_answer, group_reported, access_taken,
    log_rests, replicas_changed, hosting_settled, history_measured, hand_over_all, node_tick, stop> {
  KAHUNA_VARIANT(cluster_message)
};

// A detached actor: what it does waits for the disk.
class replica_host_message : public std::variant<
    map_changed,     // makes the replicas that this node is to hold, and drops those that it is not to hold any more
    access_changed,  // keeps it for the next start
    stop,            // stops all replicas, and ends when they have
    links_changed, replica_recorded> {
  KAHUNA_VARIANT(replica_host_message)
};

}  // namespace kahuna::actors

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(kahuna::actors::gateway_message)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(kahuna::actors::partition_message)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(kahuna::actors::raft_peer_message)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(kahuna::actors::data_keeper_message)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(kahuna::actors::compactor_message)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(kahuna::actors::transaction_manager_message)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(kahuna::actors::log_writer_message)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(kahuna::actors::log_disk_message)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(kahuna::actors::link_message)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(kahuna::actors::confirmer_message)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(kahuna::actors::cluster_message)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(kahuna::actors::replica_host_message)
// Requests and their answers.
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(kahuna::actors::get_status)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(kahuna::actors::get_status_of)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(kahuna::actors::make_room)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(kahuna::actors::node_status)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(kahuna::actors::partition_status)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(kahuna::actors::replica_status)
// For the gateway's own helpers, which have no typed handles.
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(kahuna::actors::drain)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(kahuna::actors::stop)
