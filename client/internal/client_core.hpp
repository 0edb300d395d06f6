// The logic of a client, without its connections: identities, routing to leaders, retries within the deadline.
//
// Owned by a client actor (or a test). Inputs are what applications ask, what nodes say, and the time; outputs are what to
// send where, and answers.
//
// Invariants:
//   1. every request is answered exactly once, by its deadline at the first tick after it.
//   2. all attempts of a request carry the same sequence, issued_at and operation, so that a write is applied once. Only a request
//      that is refused as too far ahead, and cannot have been applied, gets a new issued_at.
//   3. of a write that was judged and not done, only the last attempt's answer is passed on: an attempt before it may be
//      judged otherwise later, and then the partition has the last one's answer.
//   4. `unavailable`, `unauthenticated` and `permission_denied` are answered only where no attempt can have been applied.
//   5. an ephemeral write is sent to a leader of a known term, and where it may have been applied to none of another term: it
//      would be applied twice.
//   6. a request that waits for a change or a lock is left at the node that leads for as long as that takes: the connection says whether
//      that node is alive. Another node passes it on, and may lose the answer without hearing of it: there it is soon asked again.
//
// A request's ways: waiting (for a node, a leader, or a pause to pass) → at a node → answered, or waiting again when
//   the node does not lead, went away, or said nothing within the time of an attempt.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "client/internal/replica_choice.hpp"
#include "client/submit_options.hpp"
#include "core/base/clocks/deadline_wheel.hpp"
#include "core/base/prng.hpp"
#include "core/base/time.hpp"
#include "core/base/clocks/time_estimate.hpp"
#include "messages/client_protocol.hpp"

namespace kahuna::client {

// A node as the client reaches it: one connection. Numbers are given in the order in which nodes become known.
using node_slot = std::uint32_t;

struct client_core_options {
  std::vector<std::string> endpoints;  // slots 0 … n-1 from the start
  duration attempt_timeout = std::chrono::milliseconds(1000);
  duration backoff_min = std::chrono::milliseconds(10);
  duration backoff_max = std::chrono::milliseconds(100);
  std::size_t batch_requests_max = 1024;   // of one frame
  std::size_t batch_bytes_max = 1 << 20;   // of one frame, unless one request alone is larger
  std::size_t pending_requests_max = 131'072;  // and as many more that wait for a change or a lock
  bool are_nodes_certified = false;  // each has shown a certificate of the name that its welcome gives it
  bool is_pinned = false;            // never follows its endpoints to another cluster
  bool dials_members = true;         // otherwise the endpoints forward its requests
  std::string zone{};
  bool is_hosted = false;  // it runs within the node of its first endpoint
};

// What is owed, in no particular order.
struct client_ready {
  // Slots to connect, by rising number from the last one named, or a former one with its address: slot and HOST:PORT.
  std::vector<std::pair<node_slot, std::string>> connect;
  std::vector<node_slot> disconnect;  // of nodes that are no members any more, and of scouts; to be done after `connect`
  std::vector<std::pair<node_slot, messages::client_requests>> send;
  std::vector<std::pair<std::uint64_t, kv::operation_response>> answers;   // by token
  std::optional<error> followed;  // the client has changed its cluster: why what was meant for the former one ends
};

class client_core {
 public:
  client_core(client_core_options options, prng dice, instant now);

  // --- what applications ask. Tokens are the caller's; answers carry them.
  // `timeout`: besides the time that the operation itself asks a node to wait. `is_view_told`: whoever asks begins again by itself where a
  // read view was lost, and hears `view_lost` for that.
  void submit(std::uint64_t token, kv::operation op, duration timeout, instant now, bool is_view_told = false,
              const std::optional<request_origin>& origin = {});

  // --- what nodes say.
  // Why the node that says this is not to be listened to: it is of another cluster, and its leaders are none of ours; or it was removed.
  // Nothing: as far as is known here it is a member. Requires check_welcome().
  std::optional<error> objection_to(node_slot slot, const messages::welcome& said) const;
  // The same, after the client has followed its endpoints to the cluster of that node if that is due (client_identity.cpp).
  std::optional<error> node_answered(node_slot slot, const messages::welcome& said, instant now);
  // Requires that there is no objection.
  void node_opened(node_slot slot, const messages::welcome& said, instant now);
  // `is_final`: it refuses this client, and will not think otherwise soon.
  void node_lost(node_slot slot, const error& reason, bool is_final, instant now);
  void replies_came(node_slot slot, messages::client_replies replies, instant now);
  void leaders_came(node_slot slot, const messages::leaders& news, instant now);
  void map_came(const messages::map_news& news, instant now);

  void tick(instant now);

  // Answers everything with `unavailable` or, where a write may have been applied, `timeout`.
  void close(const std::string& why);

  client_ready take_ready();

  // Whether anything is to be sent soon that can't be sent now.
  bool has_waiting() const { return !waiting_.empty(); }

  // Whether some node has ever answered, or why none has.
  bool has_met_cluster() const { return map_.has_value(); }
  const std::optional<routing::partition_map>& map() const { return map_; }
  // Why a node that was to be reached is not; nothing: none has failed. One that refuses says more than one that is silent.
  std::optional<error> last_failure() const;
  // The slot of the node that leads partition 0, or of any that is open where that is not known or not reached.
  std::optional<node_slot> system_slot() const;
  // no_node: the slot is not open.
  node_id node_at(node_slot slot) const { return slots_[slot].is_open ? slots_[slot].node : no_node; }
  // Whether the node of this open slot is to pass changes on to the leader of partition 0.
  bool relays_changes(node_slot slot) const;
  // The members that this client is not connected to, if the others can relay orders to them.
  std::vector<node_id> members_to_relay_to() const;
  // The endpoints at which a node of another cluster has answered.
  std::vector<std::string> foreign_endpoints() const;
  // Whether an endpoint was dialed a moment ago, and has neither answered nor failed yet.
  bool awaits_endpoint(instant now) const;
  // Why no node lets this user in; nullptr where one does, or might. Nothing waits for that to change.
  const error* refusal_of_all() const;
  // Why one of them does not; nullptr: none says so.
  const error* refusal_of_any() const;
  void check_invariants() const;

 private:
  struct slot_state {
    std::string address;
    node_id node;  // no_node until it said who it is
    format_level level = format_level_min;  // of the connection
    bool is_open = false;
    std::optional<error> refusal;  // for good, by its last word
    // Only while it is not open, and has not refused: since when nobody knows whether it lets this user in, and whether it was dialed in vain since.
    instant undecided_since{};
    bool is_unreached = false;
    instant let_in_until{};   // its last connection that was open broke then; instant{}: none has
    instant refused_since{};  // its first refusal after it last let this user in, also while it is away; instant{}: none
    bool is_left = false;  // its node is no member any more, or has moved
    bool is_endpoint = false;  // the program has given the address
    bool is_scout = false;     // a further connection to an endpoint, which only waits for another cluster to answer there
    bool is_stranger = false;  // a node of another cluster has answered last
    bool has_moved = false;  // the map has another address of its node than this one, since it was opened
    instant silent_since{};  // the last attempt that it did not answer in time; what it says later clears it
    std::vector<std::uint64_t> outbox;  // sequences to send
    std::size_t under_way = 0;          // requests that are at it
  };

  struct pending_request {
    std::uint64_t sequence = 0;
    std::uint64_t token = 0;  // the application's
    kv::operation op;
    std::optional<partition_id> partition;
    timestamp issued_at;
    term_id term;  // of an ephemeral write: of the leader that it was first sent to
    instant deadline;
    instant waits_until{};  // of one that waits at its node: when that is over, wherever it is by then
    bool is_view_told = false;
    std::optional<node_slot> at;
    term_id sent_in;  // the newest term of its partition that was known then
    instant attempt_ends{};
    instant retry_at{};       // while waiting
    std::uint32_t attempts = 0;
    std::uint32_t silent_attempts = 0;  // of them those that were not answered in time
    bool may_be_applied = false;
    bool is_at_follower = false;  // by choice, which only the first attempt of a read can be
    std::optional<request_origin> origin{};

    std::optional<error> last_error;
    bool is_explained = false;  // a node has refused it, which tells more than a connection that breaks later
  };

  void dispatch(pending_request& request, instant now);
  std::optional<node_slot> choose_slot(const pending_request& request) const;
  std::optional<node_slot> choose_follower(const pending_request& request);
  const slot_state* find_too_old(const pending_request& request) const;
  void wait(pending_request& request, instant now, duration at_least = {});
  void retry(pending_request& request, instant now);
  void assign_partition(pending_request& request);
  std::uint64_t floor_of(partition_id partition) const;
  void leave_slot(pending_request& request);
  void take_reply(node_slot slot, messages::client_reply& reply, instant now);
  void on_due(std::uint64_t sequence, instant now);
  // Destroys the request.
  void answer(pending_request& request, kv::operation_response&& response);
  error deadline_error(const pending_request& request) const;
  bool may_let_in(const slot_state& slot) const;
  std::vector<pending_request*> waiting_requests();
  void retry_waiting(instant now);
  void hurry_waits_elsewhere(instant now);
  void take_map(const routing::partition_map& map, instant now);
  void learn_members(instant now);
  void leave_moved(node_slot number);
  slot_state& add_slot(std::string address, instant now);
  void give_up_slot(node_slot number, const error& reason, instant now);

  // --- client_identity.cpp
  bool is_stranger(const messages::welcome& said) const;
  bool is_cluster_gone() const;
  void follow(node_slot number, const messages::welcome& said, instant now);
  bool is_cluster_closed() const { return map_->move.is_decided || is_standby_; }
  void update_scouts(instant now);
  std::optional<error> final_error() const;

  messages::client_requests make_batch(slot_state& slot, std::size_t& taken, instant now);

  client_core_options options_;
  prng dice_;
  instant now_;
  std::vector<slot_state> slots_;
  std::optional<routing::partition_map> map_;
  std::set<std::pair<node_id, std::uint64_t>> incarnations_;  // of the cluster's members
  bool is_standby_ = false;                                   // by the last answer
  std::optional<error> unfollowed_;                           // why the cluster that the endpoints lead to cannot be used
  std::uint32_t value_bytes_max_ = 0;
  std::vector<messages::partition_leader> leaders_;
  std::map<std::uint64_t, pending_request> requests_;  // by sequence
  std::size_t long_requests_ = 0;                      // of them those that wait at their nodes
  std::set<std::uint64_t> waiting_;                    // sequences at no node
  std::vector<std::set<std::uint64_t>> open_writes_;   // by partition
  std::uint64_t next_sequence_ = 1;
  deadline_wheel due_;
  timestamp observed_;  // the highest stamp in an answer
  time_estimate time_;
  std::optional<error> last_failure_;
  mutable std::uint32_t next_slot_ = 0;
  replica_choice replicas_;
  client_ready ready_;
};

}  // namespace kahuna::client
