// Functions that the gateway's sources share (described in gateway.hpp).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include <caf/io/all.hpp>

#include "actors/gateway/gateway.hpp"
#include "actors/partition/raft_peer_actor.hpp"
#include "core/routing/next_hop.hpp"

namespace kahuna::actors {

// --- gateway_frames.cpp

void on_data(gateway_pointer self, caf::io::new_data_msg& message);
void on_passed(gateway_pointer self, messages::passed_frame& frame, instant now);
// A step of a handshake is done.
void on_handshake_result(gateway_pointer self, greeting& done);
// The node's report on the members is on disk.
void on_members_remembered(gateway_pointer self, const members_remembered& done);
// If the peer has an older one, or lacks rules that it may see by now.
void send_map(gateway_pointer self, gateway_connection& connection);
// Ends the connection.
void refuse_hello(gateway_pointer self, gateway_connection& connection, const connection_refusal& refusal);

// --- gateway_orders.cpp

// A client's order for this node. It is ignored if the client has too many unanswered ones.
void on_order(gateway_pointer self, gateway_connection& connection, messages::node_order order);
void on_relayed(gateway_pointer self, gateway_connection& connection, messages::relayed_order order);
void on_order_answered(gateway_pointer self, order_answered& answered);
void on_membership_answered(gateway_pointer self, const membership_answered& answered);
void tick_orders(gateway_pointer self);

// --- gateway_access.cpp

// Returns why the connection is refused, if it is.
std::optional<connection_refusal> admission_refusal(gateway_pointer self, const gateway_connection& connection);
// The client was let in.
void begin_client(gateway_pointer self, const gateway_connection& connection);
// Writes to the audit log, if the peer was judged.
void note_refusal(gateway_pointer self, const gateway_connection& connection, const connection_refusal& refusal);
// Handles a frame of a login by password. Requires TLS.
void on_login(gateway_pointer self, gateway_connection& connection, const messages::frame& received);
// A member acts for a user that it has authenticated. Returns why the connection must be closed, or nothing.
std::optional<std::string> begin_acting(gateway_pointer self, gateway_connection& connection, messages::act_for& asked);
// Whether the login was refused, and the refusal is not sent yet: further frames are ignored.
bool is_login_refused(const gateway_state& state, const gateway_connection& connection);
void tick_access(gateway_pointer self);
// Returns the client's rights by the newest record; nullptr: it may do everything. Valid until the next connection is let in.
const client_rights* rights_of(gateway_state& state, const gateway_connection& connection);
// The prefixes of the rules of history are names of keys, so a client gets them only with the right to observe. Every map that
// goes to a client must come from map_for.
bool may_see_rules(gateway_state& state, const gateway_connection& connection);
routing::partition_map map_for(gateway_state& state, const gateway_connection& connection, routing::partition_map map);
// Returns the Unix time at which the client last lost a right, for its transactions.
std::uint64_t lost_at_ms_of(const gateway_state& state, const client_rights& client);
// Returns why the client may not do this, and notes it.
std::optional<error> why_denied(gateway_pointer self, const gateway_connection& connection, const client_rights& client,
                                const kv::operation& op, const kv::request_summary& summary);
// Returns whether the order was refused, because the client lacks this right. `token`: of its request; 0: none.
bool refuse_order(gateway_pointer self, gateway_connection& connection, std::uint64_t token, access::right wanted);
// Writes an operator's order to the audit log, once it is followed or denied.
void note_order(gateway_pointer self, const gateway_connection& connection, audit_kind kind, std::string what,
                std::string detail);
// The writing client, for the audit log.
audit_event writer_of(gateway_pointer self, const gateway_connection& connection);
void note_writes(const gateway_state& state, const audited_write& asked, const kv::operation_response& response);
// Notes a request that may have been done, or may yet be, though its answer is an error.
void note_unknown(const gateway_state& state, std::uint64_t token);
// Returns what to audit once the change is made; nullopt: the client has been refused.
std::optional<audit_event> judge_change(gateway_pointer self, gateway_connection& connection,
                                        const messages::membership_request& asked);
std::optional<audit_event> judge_change(gateway_pointer self, gateway_connection& connection, messages::access_request& asked);
void on_access_answered(gateway_pointer self, const access_answered& answered);
void on_access_changed(gateway_pointer self, const access_changed& news);

// --- gateway_load.cpp

// Charges the request to its user. Returns true if it is beyond the user's limits: then it will be refused.
bool refuse_beyond_limits(gateway_pointer self, gateway_connection& connection, const client_rights& client,
                          const messages::client_request& request, const kv::request_summary& summary);
// Counts a client's request that was refused before it was routed.
void note_refused(gateway_pointer self, gateway_connection& connection, const messages::client_request& request,
                  const kv::request_summary& summary, const error& why);
// Counts a client's request with its answer. `connection`: nullptr if it has ended. `evaluated_at`: see kv::partition_reply.
void note_answered(gateway_state& state, gateway_connection* connection, const gateway_request& request,
                   const kv::operation_response& response, std::size_t answer_bytes, instant evaluated_at, instant now);
// Adds the connection's load since the last tick to its user and its address.
void count_load(gateway_state& state, const gateway_connection& connection, instant now);
void tick_load(gateway_pointer self);
// Includes the http port.
kv::load_report report_load(gateway_pointer self);

// --- gateway_reports.cpp

void tick_reports(gateway_pointer self);
// Another node has sent this report without being asked.
void on_report(gateway_pointer self, const messages::node_report& report);
std::optional<messages::node_report> report_node(const gateway_state& state, bool with_activity);

// --- gateway_requests.cpp

// Sends a request to its partition, and the answer back to `from`. `client`: the client that it is for; 0: none.
// `lost_at_ms`: see kv::partition_request. `summary`: of a client's request, and otherwise nullptr.
void route(gateway_pointer self, const requester& from, std::uint64_t client, messages::client_request&& request,
           routing::may_go way, instant now, std::uint64_t lost_at_ms = 0, const kv::request_summary* summary = nullptr);
// Does nothing if the request has ended.
void answer(gateway_pointer self, std::uint64_t token, kv::operation_response&& response);
void answer_all(gateway_pointer self, std::vector<kv::partition_reply>& replies);
void answer_client(gateway_pointer self, std::uint64_t connection, std::uint64_t sequence, std::uint32_t attempt,
                   kv::operation_response&& response);
// Answers requests whose deadlines have passed.
void answer_late(gateway_pointer self, instant now);
void on_manager_requests(gateway_pointer self, manager_requests& asked);
// Returns an error if the node is stopping, or has too many requests or bytes under way. Clients have further limits.
// `node`: this node's name in the message.
std::optional<error> refusal_now(const gateway_state& state, const kv::operation& op, std::string_view node);

// --- gateway_waiting.cpp

// The connection ends: drops its waiting requests.
void end_waiting_of(gateway_pointer self, const gateway_connection& connection);
// Refuses waiting requests that the newest record of users and rights does not allow.
void judge_waiting(gateway_pointer self);
void answer_reads_of_disabled(gateway_pointer self);

}  // namespace kahuna::actors
