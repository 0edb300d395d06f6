// The connections that the gateway has accepted, their peers, and the limits on their memory and time, each and together.
//
// Part of the gateway's broker, on its thread. A connection that exceeds a limit is closed, counted, and logged (rate limited).
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>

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

struct gateway_connection {
  gateway_connection(std::uint64_t connection_number, caf::io::abstract_broker& owner, caf::io::connection_handle handle,
                     instant now)
      : number(connection_number), stream(owner, handle, messages::handshake_frame_bytes_max), opened_at(now), heard_at(now) {}

  std::uint64_t number;
  messages::broker_stream stream;
  accepted_channel* channel = nullptr;  // nullptr: this node has no certificates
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
  std::uint64_t large_frame = 0;     // its number if it comes in parts, else 0
  std::uint64_t map_version = 0;     // of the last partition map sent
  std::size_t unread_bytes = 0;      // as counted in the sum of all connections
  std::size_t reply_bytes = 0;       // of the large ones in `replies`
  std::size_t unfinished_bytes = 0;  // of a half received frame; likewise
  std::size_t requests = 0;          // under way, without those that wait for a change or a lock
  std::size_t cluster_requests = 0;  // likewise
  std::size_t access_requests = 0;   // those about users and rights
  bool is_leaving = false;           // logged out: only gets the answers to those
  bool is_renewed = false;           // a node replaced it within a second of its last bytes: most likely on purpose
  messages::client_replies replies;  // collected until the next drain
  // The last order for each partition.
  std::map<partition_id, transfer_order> transfers;

  // Whether the connection is encrypted. If not, this node has no certificates, or is being secured.
  bool is_secured() const { return channel != nullptr && channel->tls() != nullptr; }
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
  using connection_map = std::map<caf::io::connection_handle, std::unique_ptr<gateway_connection>>;

  // All outlive this.
  gateway_connections(caf::io::abstract_broker& owner, const gateway_settings& settings, rate_limited_log& log)
      : owner_(owner), settings_(settings), log_(log) {}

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
    count_unread(connection, connection.stream.unsent_bytes());
  }
  void transferred(gateway_connection& connection, std::size_t bytes);
  std::size_t unread_bytes() const { return unread_bytes_; }

  // All complete frames are handled. May close connections.
  void settle_received(gateway_connection& connection, std::size_t received_bytes, bool had_frames, instant now);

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

 private:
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
  absl::flat_hash_map<std::uint64_t, gateway_connection*> by_number_;
  std::uint64_t next_number_ = 1;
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
