// The connections that the gateway has accepted, their peers, and the limits on their memory and time, each and together.
//
// Part of the gateway's broker, on its thread. A connection that exceeds a limit is closed, counted, and logged (rate limited).
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <absl/container/flat_hash_map.h>
#include <caf/io/all.hpp>

#include "actors/gateway/accepted_channel.hpp"
#include "actors/gateway/gateway_settings.hpp"
#include "actors/rate_limited_log.hpp"
#include "core/access/load_meter.hpp"
#include "core/base/ids.hpp"
#include "core/base/time.hpp"
#include "messages/client_protocol.hpp"
#include "messages/connection/broker_stream.hpp"
#include "messages/frame_table.hpp"

namespace kahuna::actors {

// An order to hand over a partition's leadership; clients repeat it until it is done.
struct transfer_order {
  node_id to;
  instant heard_at{};  // last
  bool is_noted = false;
};

// The end of a connection on another thread (messages/connection/passed_frames.hpp).
struct far_end {
  caf::actor actor;                   // none: the gateway has the socket
  std::optional<std::size_t> thread;  // which connection thread it is; nullopt: a client of the http port
  std::size_t unacknowledged_bytes = 0;
  std::size_t unsent_bytes = 0;  // as last reported
};

struct gateway_connection {
  gateway_connection(std::uint64_t connection_number, caf::io::abstract_broker& owner, caf::io::connection_handle handle,
                     instant now)
      : number(connection_number), stream(owner, handle, messages::handshake_frame_bytes_max), opened_at(now), heard_at(now) {}

  std::uint64_t number;
  messages::broker_stream stream;
  far_end far;
  std::string remote_address;
  // nullptr: this node has no certificates, or the connection is in memory. Once a connection thread has the socket, the
  // gateway only reads the results of the handshake, which never change.
  std::shared_ptr<accepted_channel> channel;
  bool is_of_this_member = false;  // in memory, with the rights of the node's certificate
  messages::frame_sender peer = messages::frame_sender::newcomer;
  messages::hello hello;     // the peer's claims
  bool is_welcomed = false;  // a node not let in yet must introduce itself
  // The peer's identity, set by let_in() alone.
  node_id node;                 // of a node
  std::uint64_t client_id = 0;  // of a client

  std::shared_ptr<const security::credentials> judged_by;  // used for the last check of the peer's certificate
  // A user that logged in by password, or for which a member acts. Set before the hello, over TLS.
  std::optional<peer_identity> logged_in;
  std::string acts_from;  // the user's address, if a member acts for it

  // Of a client, for `top` and for rate limits.
  std::string user;
  std::string address;
  bool is_relay = false;    // it passes on requests of the http port
  access::load_count load;  // since the last tick

  instant opened_at;
  instant read_at{};  // the last tick by which it had taken some of its unread bytes, or had few
  bool has_read = false;
  instant heard_at;
  instant frame_began_at{};          // while a frame is half received
  instant progress_told_at{};        // of a node: when it was last told that such a frame is arriving
  std::uint64_t large_frame = 0;     // its number if it comes in parts, else 0
  std::uint64_t map_version = 0;     // of the last partition map sent
  bool has_rules = false;            // that map had rules of history
  std::size_t unread_bytes = 0;      // as counted in the sum of all connections
  std::size_t reply_bytes = 0;       // of the large ones in `replies`
  std::size_t unfinished_bytes = 0;  // of a half received frame; likewise
  std::size_t requests = 0;          // under way, without those that wait for a change or a lock
  std::size_t cluster_requests = 0;  // likewise
  std::size_t access_requests = 0;   // those about users and rights
  bool is_leaving = false;           // logged out: only gets the answers to those
  bool is_renewed = false;           // a node replaced it within a second of its last bytes: most likely on purpose
  bool has_got_activity = false;     // of a node: it was sent the history, and now gets only new shares
  messages::client_replies replies;  // collected until the next drain
  // The last order for each partition.
  std::map<partition_id, transfer_order> transfers;

  bool has_socket() const { return !far.actor || far.thread; }
  std::size_t unsent_bytes() const {
    return stream.unsent_bytes() + far.unsent_bytes + far.unacknowledged_bytes -
           std::min(far.unacknowledged_bytes, messages::passed_window_bytes);
  }

  // Whether the connection is encrypted, or as safe. If not, this node has no certificates, or is being secured.
  bool is_secured() const { return is_of_this_member || (channel != nullptr && channel->tls() != nullptr); }
  // The peer's proven identity, and the proof; nullptr: it speaks clear text, or has neither shown a certificate nor logged in.
  const peer_identity* login() const {
    if (logged_in) return &*logged_in;
    return channel != nullptr ? channel->owner() : nullptr;
  }
  const security::identity* owner() const {
    const auto* known = login();
    return known != nullptr ? &known->identity : nullptr;
  }

  bool is_handshaking() const {
    return peer == messages::frame_sender::newcomer || peer == messages::frame_sender::judged_node;
  }
  bool is_client() const { return peer == messages::frame_sender::client; }
  bool is_node() const { return peer == messages::frame_sender::node; }
};

class gateway_connections {
 public:
  using connection_map = absl::flat_hash_map<std::uint64_t, std::unique_ptr<gateway_connection>>;  // by number

  // All outlive this.
  gateway_connections(caf::io::abstract_broker& owner, const gateway_settings& settings, rate_limited_log& log)
      : owner_(owner), settings_(settings), log_(log), thread_sockets_(settings.connection_threads.size()) {}

  // `ask` passes a step of a handshake to the handshaker; needed with certificates.
  void greet_by(std::function<void(greeting)> ask) { ask_handshaker_ = std::move(ask); }

  // `ended` is called with each connection that ends. It may answer requests, and must not end connections.
  void tell_ended(std::function<void(const gateway_connection&)> ended) { ended_ = std::move(ended); }

  const connection_map& all() const { return connections_; }
  // nullptr: it has ended.
  gateway_connection* find(std::uint64_t number);
  gateway_connection* find(caf::io::connection_handle handle);

  // Refuses the connection if there are too many.
  void open(caf::io::connection_handle handle, bool is_stopping, instant now);
  void tell_too_many(std::string detail, instant now);

  // The hello is accepted: the connection becomes a client's or a node's.
  void let_in(gateway_connection& connection);

  template <class Body>
  void send(gateway_connection& connection, messages::frame_kind kind, const Body& body) {
    connection.stream.append(kind, body);
    connection.stream.flush();
    count_unread(connection, connection.unsent_bytes());
  }
  void transferred(gateway_connection& connection, std::size_t bytes);
  std::size_t unread_bytes() const { return unread_bytes_; }

  // All complete frames are handled. May close connections.
  void settle_received(gateway_connection& connection, const messages::receive_progress& read, instant now);

  // Each of these ends the connection. Its waiting requests are dropped; answers to the others find no connection.
  void forget(gateway_connection& connection);                         // its connection is already closed
  void end(gateway_connection& connection);                            // the peer has announced it
  void drop(gateway_connection& connection, std::string_view reason);  // not logged: nothing to look into
  // `reason` is one of a few; `detail` says more.
  void close(gateway_connection& connection, std::string_view reason, const std::string& detail, instant now);

  void close_overdue(instant now);
  // Closes those for which `why_not` returns a reason to log.
  void close_those(const std::function<std::string(const gateway_connection&)>& why_not, std::string_view reason, instant now);
  // Closes connections with certificates that have expired, or are not trusted since the files changed. Checks a few at a time.
  void close_distrusted(instant now);
  // While a cluster is being secured: logs once a minute which addresses use clear text.
  void log_plain_peers(instant now);
  // Closes connections until the unread bytes of all are within twice their limit.
  void close_unread(instant now);

  // --- gateway_passing.cpp

  // A client of the http port takes no descriptor, so it is never one too many.
  void open(std::uint64_t number, const messages::stream_opened& opened, instant now);
  // Gives a client's socket to the connection thread that has the fewest, if that is possible now. See
  // broker_stream::release_socket().
  void hand_to_thread(gateway_connection& connection);
  // May take the replies. Those for other threads leave with the next send_passed(), in one message for each.
  void send_replies(gateway_connection& connection, messages::client_replies& batch);
  void send_passed();
  void transferred(gateway_connection& connection, const messages::send_progress& progress);
  // The gateway ends, and all connections with it.
  void leave();

 private:
  gateway_connection& add(std::uint64_t number, caf::io::connection_handle handle, std::string address, instant now);
  void divert(gateway_connection& connection, caf::actor to);
  void pass(gateway_connection& connection, messages::passed_frame frame);
  bool is_members_address(const std::string& address) const;
  void note_plain(const gateway_connection& connection);
  void count_unread(gateway_connection& connection, std::size_t bytes);
  void count_unfinished(gateway_connection& connection, std::size_t bytes);
  void count_connection(const gateway_connection& connection, int change);
  void close_fullest(std::size_t gateway_connection::* bytes, std::string_view reason, instant now);

  caf::io::abstract_broker& owner_;
  const gateway_settings& settings_;
  rate_limited_log& log_;
  std::function<void(greeting)> ask_handshaker_;
  std::function<void(const gateway_connection&)> ended_;
  connection_map connections_;
  absl::flat_hash_map<std::int64_t, gateway_connection*> by_handle_;  // those whose sockets the gateway has
  std::vector<std::size_t> thread_sockets_;                           // how many each connection thread has
  absl::flat_hash_map<const void*, std::pair<caf::actor, messages::passed_frames>> to_pass_;  // by the actor at the far end
  std::set<std::string, std::less<>> nodes_addresses_;  // of nodes let in by their certificates
  std::set<std::string> plain_addresses_;               // with clear text, since the last log entry
  instant plain_told_at_{};
  std::size_t handshaking_ = 0;  // not let in yet
  std::size_t clients_ = 0;
  std::size_t nodes_ = 0;
  std::size_t secured_clients_ = 0;  // of them
  std::size_t secured_nodes_ = 0;
  std::size_t unread_bytes_ = 0;
  std::size_t unfinished_bytes_ = 0;
};

}  // namespace kahuna::actors
