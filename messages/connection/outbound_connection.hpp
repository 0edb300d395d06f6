// The dialing side of a connection to a node, inside the broker that owns it: dials without ever blocking, says hello,
// keeps the connection alive, and dials again by itself, for as long as it is not stopped.
//
// A part of a broker, on the multiplexer's thread: the broker hands it the messages named below and a tick now and then.
//   idle → resolving → connecting → (securing → (logging_in)) → greeting → open, and from any of them, after a pause, to resolving
//   again.
// Bounds: connecting and greeting in time; silence (we ping within it); bytes that the other side does not take.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <caf/all.hpp>
#include <caf/io/all.hpp>

#include "core/base/errc.hpp"
#include "core/base/backoff.hpp"
#include "core/base/prng.hpp"
#include "core/base/time.hpp"
#include "core/routing/addressing.hpp"
#include "messages/connection/address_race.hpp"
#include "messages/connection/broker_stream.hpp"
#include "messages/connection/gateway_inbox.hpp"
#include "messages/connection/login_exchange.hpp"
#include "messages/connection/name_lookup.hpp"
#include "messages/connection/renewal_queue.hpp"
#include "messages/connection/secured_channel.hpp"
#include "messages/security/credentials.hpp"
#include "messages/security/login_secret.hpp"

namespace kahuna::messages {

using routing::endpoint;
using routing::parse_endpoint;

// Time to look whether a name was found, a connect has come through, or a password is stretched; from the broker to itself.
// Also names the attempt that waits for its broker (outbound_events::met).
struct dial_check {
  std::uint64_t connection = 0;  // outbound_connection's number
  std::uint64_t attempt = 0;
};

struct outbound_settings {
  std::string address;  // HOST:PORT
  std::shared_ptr<gateway_inbox> gateway{};  // of the node at that address, if it is reached in memory
  std::vector<std::string> other_addresses{};  // tried in turn with it, where nobody is reached there
  // Who is to answer; no_node: anybody. A node takes one connection from another node at a time, and closes the earlier one: so where it is not
  // sure who answers, that is asked by a hello that is only a probe, and then dialed again.
  node_id expected{};
  bool is_unsure = false;  // from the start
  messages::hello hello;
  // Where it is set only TLS is spoken, with what it gives. Empty: clear text.
  std::function<result<std::shared_ptr<const security::credentials>>()> certificates{};
  std::shared_ptr<const security::login_secret> login{};  // who logs in by a password, over TLS alone; nothing: nobody
  std::optional<messages::act_for> act_for{};  // on whose behalf a member connects as a client, over TLS alone
  std::string expected_name{};  // likewise of a node, as its certificate names it; empty: anybody
  // Of a node: where its certificate was renewed, one connection after the other takes it up. Nothing: the next one that is dialed.
  std::shared_ptr<renewal_queue> renewal{};
  bool is_plain_allowed = false;  // a node that does not speak TLS yet is dialed again in clear text
  std::uint32_t frame_bytes_max = messages::frame_bytes_max(16u << 20);  // of frames that we take
  duration lookup_timeout = std::chrono::seconds(15);  // of a name: resolvers ask the next server after 5 s
  duration connect_timeout = std::chrono::seconds(1);  // of each of its addresses; and from there to the welcome
  duration retry_pause_min = std::chrono::milliseconds(20);
  duration retry_pause_max = std::chrono::milliseconds(500);
  duration ping_interval = std::chrono::milliseconds(500);
  duration silence_timeout = std::chrono::milliseconds(2000);
  // After a refusal for good, or where another node than the expected one answers: when it is asked again, which may be another one by then;
  // zero: after a refusal never.
  duration refused_pause{};
  std::size_t unsent_bytes_max = 64 << 20;
  std::uint64_t seed = 0;
};

// Why a connection ended, or did not come about.
struct connection_loss {
  error reason;
  bool is_final = false;  // the other side says that it will never take us
};

struct outbound_events {
  std::function<void(const welcome&)> opened;
  // Why the node that answered is not to be talked to, or nothing. It is asked again after a pause: another one may be there by then.
  std::function<std::optional<error>(const welcome&)> objection{};
  // Of nodes, which tell each other by which data directories they know the members. `known` is what this side says. `met`
  // compares it with what the node that answered has said. An error is final: nothing is opened. False: something was learned,
  // and take_noted() comes once that is on disk.
  std::function<std::vector<routing::acquaintance>()> known{};
  std::function<result<bool>(node_id teller, const std::vector<routing::acquaintance>& told, const dial_check& attempt)> met{};
  // Another node than the expected one answered: nothing is opened.
  std::function<void(const welcome&)> other_met{};
  // Why the connection is to be closed, or nothing. Only frames that the other side may send come here (messages/frame_table.hpp), and no
  // pongs.
  std::function<std::optional<std::string>(frame_kind, std::string_view body)> frame_came{};
  // Takes the place of frame_came for the replies that are passed in memory.
  std::function<void(client_replies)> replies_came{};
  // What the other side's clock shows, and how long it took to hear that. Where this is wanted, the first ping goes out at once.
  std::function<void(timestamp, duration round_trip)> clock_heard{};
  // Also after a failed attempt to connect.
  std::function<void(const connection_loss&)> lost;
};

class outbound_connection {
 public:
  // `number` is unique among the connections of the broker, which must outlive this.
  outbound_connection(caf::io::broker* owner, std::uint64_t number, outbound_settings settings, outbound_events events);
  outbound_connection(const outbound_connection&) = delete;
  outbound_connection& operator=(const outbound_connection&) = delete;
  ~outbound_connection();

  // Begins, and goes on until stop(). No-op while it runs.
  void start();
  // Ends until the next start(); tells nobody.
  void stop();
  // Comes now and then, at least every quarter of a second: pings, patience, pauses.
  void tick();

  bool is_open() const { return phase_ == phase::open; }
  // The format level that both sides speak. Requires is_open().
  format_level level() const { return stream_->level(); }
  // Which says nothing yet about the other side.
  bool is_looking_up() const { return phase_ == phase::resolving; }
  // Whether more may be written: the other side takes what it is sent.
  bool has_room() const { return is_open() && stream_->unsent_bytes() < settings_.unsent_bytes_max; }
  std::size_t unsent_bytes() const { return stream_ ? stream_->unsent_bytes() : 0; }
  const outbound_settings& settings() const { return settings_; }

  // Requires is_open(). Several frames may be sent before one flush.
  template <class Body>
  void send(frame_kind kind, const Body& body) {
    stream_->append(kind, body);
  }
  void flush() { stream_->flush(); }
  // Sends and flushes. Requires is_open().
  void send_requests(client_requests batch);

  // Whether the other side puts frames together that come in parts. Requires is_open().
  // Sends a large frame in parts, between which others pass. Requires that no other one is being sent.
  template <class Body>
  void send_in_parts(frame_kind kind, Body body) {
    stream_->begin_large(kind, std::make_shared<const Body>(std::move(body)));
    stream_->flush();
  }
  bool is_sending_parts() const { return stream_ && stream_->has_large(); }

  // The broker's messages; each false where it is not this connection's.
  bool take(const dial_check& check);
  bool take_noted(const dial_check& attempt);
  bool take(caf::io::new_data_msg& message);
  bool take(passed_frame& frame);
  bool take(const caf::io::connection_closed_msg& message);
  bool take(const caf::io::data_transferred_msg& message);

 private:
  enum class phase : std::uint8_t { idle, resolving, connecting, securing, logging_in, greeting, open, pausing, stopped };

  instant now() const;
  void dial();
  void look_again_after(duration pause);
  void look_whether_found();
  void look_whether_connected();
  void begin_talking(int socket);
  void begin_login();
  void go_on_logging_in();
  void greet();
  // What its certificate says of the other side; nullptr: the connection is in clear text.
  const security::identity* other_side() const;
  bool has_connection() const { return phase_ >= phase::securing && phase_ <= phase::open; }
  // Whether there is a connection, and it is this one.
  bool is_connected_by(caf::io::connection_handle connection) const;

  // --- outbound_renewal.cpp
  static constexpr std::uint64_t successor_bit = std::uint64_t{1} << 63;  // in its number
  void judge_again();
  void begin_renewal();
  void look_at_successor();
  void take_place();
  void end_renewal();
  void drop_successor();

  // --- outbound_in_memory.cpp
  void open_in_memory();
  void pass(passed_frame frame);

  void take_frames();
  std::optional<std::string> take_frame(const frame& received);
  void take_failure(const error& wrong);
  void take_end();
  void send_ping();
  void take_pong(const pong& answer);
  void lose(error reason, bool is_final);
  void drop_connection();
  void take_welcome(welcome said);
  void meet(const std::vector<routing::acquaintance>& told);
  void continue_handshake();
  void open_to(const welcome& said);
  const std::string& address() const { return target_ == 0 ? settings_.address : settings_.other_addresses[target_ - 1]; }

  caf::io::broker* owner_;
  const std::uint64_t number_;
  outbound_settings settings_;
  outbound_events events_;
  prng dice_;

  phase phase_ = phase::idle;
  std::size_t target_ = 0;   // which of its addresses is dialed
  bool is_unsure_ = false;   // who answers there
  std::uint64_t attempt_ = 0;
  instant began_at_{};     // of this attempt
  instant deadline_{};     // of looking up, connecting and greeting; the end of a pause
  backoff pauses_;  // between two dials
  std::shared_ptr<const name_lookup> lookup_;  // one at a time
  address_race race_;                          // while connecting
  std::size_t first_address_ = 0;              // of those that a name has
  std::size_t addresses_ = 0;                  // that the name had at its last lookup
  std::size_t failed_handshakes_ = 0;          // since the connection was last open
  instant greeting_deadline_{};                // of a node that has begun to answer
  std::string last_failure_;
  std::optional<broker_stream> stream_;        // of the last connection that came about
  const security::tls_channel* tls_ = nullptr;  // of stream_, which owns it
  std::shared_ptr<const security::credentials> judged_by_;  // the other side, last
  std::shared_ptr<const security::credentials> shown_;      // whose certificate the other side has seen
  std::optional<login_exchange> login_;
  std::optional<welcome> welcomed_;  // while what the two sides know of the members is compared
  bool is_probe_ = false;            // the hello only asked
  bool is_let_in_ = false;           // the other side has taken the introduction
  std::unique_ptr<outbound_connection> successor_;  // with a renewed certificate; it is about to take the place of this connection
  bool is_successor_ = false;                       // says no hello before it is told to
  bool has_successor_failed_ = false;
  bool is_replaced_ = false;      // the other side has closed this connection for its successor
  instant switching_since_{};     // since when frames are held back
  instant renew_from_{};          // no other attempt before
  std::uint64_t last_ping_ = 0;   // that goes over this connection
  bool is_plain_next_ = false;                  // the other side did not understand TLS
  std::uint64_t passed_number_ = 0;  // the gateway's number of the connection in memory; 0: there is none
  std::size_t unacknowledged_bytes_ = 0;
  instant heard_at_{};
  instant ticked_at_{};
  bool was_held_up_ = false;  // as of the last tick
  instant pinged_at_{};
};

}  // namespace kahuna::messages

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(kahuna::messages::dial_check)
