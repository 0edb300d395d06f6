#include "messages/connection/outbound_connection.hpp"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <utility>

#include "messages/connection/certificate_rules.hpp"
#include "messages/connection/connection_reset.hpp"
#include "messages/connection/handshake.hpp"
#include "messages/frame_table.hpp"
#include "messages/security/foreign_protocol.hpp"

namespace kahuna::messages {

namespace {

constexpr duration dial_check_interval = std::chrono::milliseconds(2);
constexpr duration lookup_check_interval_max = std::chrono::milliseconds(50);
constexpr duration login_check_interval = std::chrono::milliseconds(5);

}  // namespace

outbound_connection::outbound_connection(caf::io::broker* owner, std::uint64_t number, outbound_settings settings,
                                         outbound_events events)
    : owner_(owner), number_(number), settings_(std::move(settings)), events_(std::move(events)), dice_(settings_.seed + number),
      pauses_(settings_.retry_pause_min, settings_.retry_pause_max) {
  is_unsure_ = settings_.is_unsure;
}

outbound_connection::~outbound_connection() {
  if (settings_.renewal != nullptr) settings_.renewal->give_back(this);
}

instant outbound_connection::now() const {
  return instant(std::chrono::duration_cast<duration>(owner_->clock().now().time_since_epoch()));
}

void outbound_connection::start() {
  if (phase_ == phase::idle || phase_ == phase::stopped) dial();
}

void outbound_connection::stop() {
  drop_connection();
  phase_ = phase::stopped;
}

// What the kernel has taken goes its way.
void outbound_connection::drop_connection() {
  drop_successor();
  is_replaced_ = false;
  if (has_connection()) {
    static_cast<void>(stream_->take_large());
    stream_->say_farewell();
    cut_off(*owner_, stream_->handle());
  }
  if (passed_number_ != 0) pass({std::exchange(passed_number_, 0), stream_ended{}});
  race_ = address_race();
}

// --- connecting ---------------------------------------------------------------------------------------------------

void outbound_connection::dial() {
  ++attempt_;
  if (settings_.gateway != nullptr) return open_in_memory();
  phase_ = phase::resolving;
  const auto target = parse_endpoint(address());
  // It says nothing of the other side: a partition map may hold such an address, and must not end whoever reads it.
  if (!target) return lose(target.error(), false);
  // Where an earlier attempt has given up waiting, this one has its answer.
  if (lookup_ == nullptr) lookup_ = name_lookup::begin(target->host, std::to_string(target->port));
  began_at_ = now();
  deadline_ = began_at_ + settings_.lookup_timeout;
  last_failure_ = "the name servers do not answer";
  look_whether_found();
}

void outbound_connection::look_again_after(duration pause) { owner_->delayed_send(owner_, pause, dial_check{number_, attempt_}); }

void outbound_connection::look_whether_found() {
  auto found = lookup_->result();
  // Most names are found in a file of this machine.
  if (!found) return look_again_after(std::clamp(now() - began_at_, dial_check_interval, lookup_check_interval_max));
  lookup_.reset();
  if (found->addresses.empty()) return lose({errc::unavailable, found->failure}, false);
  // One that connects and then says nothing is not to be the first for ever.
  std::rotate(found->addresses.begin(), found->addresses.begin() + static_cast<std::ptrdiff_t>(first_address_ % found->addresses.size()),
              found->addresses.end());
  addresses_ = found->addresses.size();
  race_ = address_race(std::move(found->addresses));
  phase_ = phase::connecting;
  last_failure_ = "no answer in time";
  look_whether_connected();
}

void outbound_connection::look_whether_connected() {
  const int socket = race_.look(now());
  if (socket >= 0) return begin_talking(socket);
  if (race_.has_failed()) return lose({errc::unavailable, address() + ": " + race_.failure()}, false);
  deadline_ = race_.began_at() + settings_.connect_timeout;
  look_again_after(dial_check_interval);
}

bool outbound_connection::take(const dial_check& check) {
  if (successor_ != nullptr && successor_->take(check)) {
    look_at_successor();
    return true;
  }
  if (check.connection != number_) return false;
  if (check.attempt != attempt_) return true;
  if (phase_ == phase::resolving) look_whether_found();
  else if (phase_ == phase::connecting) look_whether_connected();
  else if (phase_ == phase::logging_in) go_on_logging_in();
  return true;
}

// A busy node has others to look at first: where connecting was a matter of the network, this is one of its time.
constexpr duration secured_greeting_timeout = std::chrono::seconds(5);
// For what is written to two disks.
constexpr duration introduction_timeout = std::chrono::seconds(5);

void outbound_connection::begin_talking(int socket) {
  const bool is_secured = settings_.certificates && !std::exchange(is_plain_next_, false);
  if (is_secured) {
    auto own = settings_.certificates();
    if (!own) {
      ::close(socket);
      return lose(own.error(), settings_.hello.role == connection_role::client);
    }
    shown_ = judged_by_ = std::move(*own);
  }
  greeting_deadline_ =
      now() + (is_secured ? std::max(settings_.connect_timeout, secured_greeting_timeout) : settings_.connect_timeout);
  // A frozen node must leave a client time for the other addresses of its name.
  const bool has_other_address = settings_.hello.role == connection_role::client && failed_handshakes_ + 1 < addresses_;
  deadline_ = has_other_address ? now() + settings_.connect_timeout : greeting_deadline_;
  // What is not sent yet is to wait here, where what is small may pass what is large.
  const int unsent_max = 256 * 1024;
  static_cast<void>(::setsockopt(socket, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &unsent_max, sizeof unsent_max));
  stream_.emplace(*owner_, owner_->add_scribe(socket), settings_.frame_bytes_max);
  stream_->start();
  tls_ = nullptr;
  if (!is_secured) return greet();
  auto tls = std::make_unique<security::tls_channel>(judged_by_, security::tls_side::dialing);
  tls_ = tls.get();
  stream_->protect(std::make_unique<secured_channel>(std::move(tls)));
  phase_ = phase::securing;
  flush();
}

const security::identity* outbound_connection::other_side() const {
  const auto* shown = tls_ != nullptr ? tls_->peer() : nullptr;
  return shown != nullptr ? &shown->owner : nullptr;
}

void outbound_connection::begin_login() {
  phase_ = phase::logging_in;
  login_.emplace(settings_.login, tls_->binding());
  go_on_logging_in();
}

void outbound_connection::go_on_logging_in() {
  if (login_->say(*stream_)) flush();
  if (login_->is_working()) look_again_after(login_check_interval);
}

void outbound_connection::greet() {
  phase_ = phase::greeting;
  auto said = settings_.hello;
  // A node that is another one than its address was for is only asked who it is.
  const bool is_other = other_side() != nullptr && !settings_.expected_name.empty() && other_side()->name != settings_.expected_name;
  said.is_probe |= is_unsure_ || is_other;
  is_probe_ = said.is_probe;
  is_let_in_ = false;
  welcomed_.reset();
  if (settings_.act_for && (tls_ != nullptr || passed_number_ != 0)) stream_->append(frame_kind::act_for, *settings_.act_for);
  send(frame_kind::hello, said);
  flush();
}

// --- connected ----------------------------------------------------------------------------------------------------

bool outbound_connection::is_connected_by(caf::io::connection_handle connection) const {
  return has_connection() && connection == stream_->handle();
}

bool outbound_connection::take(caf::io::new_data_msg& message) {
  if (successor_ != nullptr && successor_->take(message)) {
    look_at_successor();
    return true;
  }
  if (!is_connected_by(message.handle)) return false;
  heard_at_ = now();
  if (phase_ == phase::securing) deadline_ = std::max(deadline_, greeting_deadline_);
  if (phase_ == phase::greeting && tls_ == nullptr && !stream_->has_partial_frame() &&
      security::is_tls_alert({message.buf.data(), message.buf.size()})) {
    lose({errc::unavailable, address() + ": speaks TLS; give --certs a folder of certificates, and name the port for clients, 4870 unless set"},
         settings_.hello.role == connection_role::client);
    return true;
  }
  stream_->take(message);
  if (phase_ == phase::securing && tls_->is_established() && !is_successor_) settings_.login ? begin_login() : greet();
  take_frames();
  return true;
}

void outbound_connection::take_frames() {
  const auto attempt = attempt_;
  while (const auto received = stream_->next()) {
    const auto wrong = take_frame(*received);
    // The handler may have ended the connection.
    if (attempt != attempt_ || !has_connection()) return;
    if (wrong) return lose({errc::unavailable, address() + ": " + *wrong}, false);
  }
  if (stream_->has_ended() && phase_ != phase::securing)
    take_end();
  else if (const auto& wrong = stream_->failure())
    take_failure(*wrong);
  else
    stream_->adapt_reads();
}

void outbound_connection::take_failure(const error& wrong) {
  if (phase_ == phase::securing && settings_.is_plain_allowed) {
    is_plain_next_ = true;
    drop_connection();
    return dial();
  }
  // A client is told at once that its certificate is refused, or that no node answers there. Nodes go on trying: one whose certificate has
  // expired still belongs to its cluster.
  const bool is_early = phase_ != phase::open && settings_.hello.role == connection_role::client;
  const bool is_refused = is_early && wrong.code == errc::unauthenticated;
  const bool is_other = is_early && wrong.message == security::http_advice;
  lose({is_refused && !is_other ? errc::unauthenticated : errc::unavailable, address() + ": " + wrong.message}, is_refused || is_other);
}

std::optional<std::string> outbound_connection::take_frame(const frame& received) {
  const auto welcomed = settings_.hello.role == connection_role::client ? frame_sender::node_of_client : frame_sender::node_of_node;
  if (phase_ == phase::logging_in) {
    if (auto refused = login_->take(received))
      lose(std::move(refused->reason), refused->is_final);
    else if (login_->is_done())
      greet();
    else
      go_on_logging_in();
    return std::nullopt;
  }
  if (phase_ == phase::greeting) {
    if (!may_send(frame_sender::greeted_node, received.kind)) return "is no node of Kahuna";
    if (received.kind == frame_kind::refusal) {
      const auto said = decode<refusal>(received.body);
      if (!said) return said.error().message;
      lose(explained(*said, "the node at " + address()), said->is_final);
      return std::nullopt;
    }
    if (received.kind == frame_kind::introduction) {
      const auto told = decode<introduction>(received.body);
      if (!told) return told.error().message;
      if (!welcomed_ || is_let_in_ || !routing::is_well_formed(told->known)) return "sent an invalid introduction";
      is_let_in_ = true;
      meet(told->known);
      return std::nullopt;
    }
    auto said = decode<welcome>(received.body);
    if (!said) return said.error().message;
    if (welcomed_) return "said welcome twice";
    if (auto wrong = check_welcome(*said)) return wrong;
    if (const auto* shown = other_side())
      if (auto wrong = check_answering(*shown, *said, settings_.expected, settings_.expected_name)) return wrong;
    take_welcome(std::move(*said));
    return std::nullopt;
  }
  if (!may_send(welcomed, received.kind)) return "sent a frame of kind " + std::to_string(static_cast<int>(received.kind)) + ", which it may not send here";
  if (received.kind == frame_kind::pong) {
    const auto answer = decode<pong>(received.body);
    if (!answer) return answer.error().message;
    take_pong(*answer);
    return std::nullopt;
  }
  return events_.frame_came(received.kind, received.body);
}

void outbound_connection::take_welcome(welcome said) {
  if (!events_.met) return open_to(said);
  deadline_ = std::max(deadline_, now() + introduction_timeout);
  welcomed_ = std::move(said);
  meet(welcomed_->known);
}

void outbound_connection::meet(const std::vector<routing::acquaintance>& told) {
  const auto is_noted = events_.met(welcomed_->node, told, {number_, attempt_});
  if (is_noted) {
    if (*is_noted) continue_handshake();
    return;
  }
  // The other node may not have this one in its map, and would then never hear that it is contradicted.
  if (!is_let_in_ && !is_probe_) {
    stream_->speak(welcomed_->version);
    send(frame_kind::introduction, introduction{events_.known()});
    flush();
  }
  lose(is_noted.error(), true);
}

bool outbound_connection::take_noted(const dial_check& attempt) {
  if (successor_ != nullptr && successor_->take_noted(attempt)) {
    look_at_successor();
    return true;
  }
  if (attempt.connection != number_) return false;
  if (attempt.attempt == attempt_ && phase_ == phase::greeting && welcomed_) continue_handshake();
  return true;
}

// Both sides agree on the members as far as this one knows, and what it has learned is on disk. The other side has to find the
// same before anything is opened.
void outbound_connection::continue_handshake() {
  const bool is_other = settings_.expected != no_node && welcomed_->node != settings_.expected;
  if (is_let_in_ || is_probe_ || is_other) {
    const auto said = std::move(*std::exchange(welcomed_, std::nullopt));
    return open_to(said);
  }
  // The other side would count the introduction as this node's consent.
  if (events_.objection)
    if (auto objection = events_.objection(*welcomed_)) return lose(std::move(*objection), false);
  stream_->speak(welcomed_->version);
  send(frame_kind::introduction, introduction{events_.known()});
  flush();
}

void outbound_connection::open_to(const welcome& said) {
  if (settings_.expected != no_node && said.node != settings_.expected) {
    if (events_.other_met) events_.other_met(said);
    lose({errc::unavailable, address() + ": another member answers there"}, false);
    is_unsure_ = true;
    if (target_ == 0) deadline_ = std::max(deadline_, now() + settings_.refused_pause);
    return;
  }
  if (std::exchange(is_unsure_, false)) {
    drop_connection();
    return dial();
  }
  if (events_.objection)
    if (auto objection = events_.objection(said)) return lose(std::move(*objection), false);
  phase_ = phase::open;
  stream_->speak(said.version);
  pauses_.reset();
  failed_handshakes_ = 0;
  pinged_at_ = now();
  if (events_.clock_heard) send_ping();
  events_.opened(said);
}

bool outbound_connection::take(const caf::io::connection_closed_msg& message) {
  if (successor_ != nullptr && successor_->take(message)) {
    look_at_successor();
    return true;
  }
  if (!is_connected_by(message.handle)) return false;
  take_end();
  return true;
}

// The other side has closed the connection, or is about to and says so.
void outbound_connection::take_end() {
  // The node has heard of its successor, whose welcome is on the way.
  if (successor_ != nullptr && successor_->phase_ == phase::greeting) {
    is_replaced_ = true;
    return;
  }
  const bool was_open = phase_ == phase::open;
  // That is how a node without certificates answers what it does not understand.
  if (phase_ == phase::securing)
    take_failure({errc::unavailable, "closed the connection, perhaps because it does not speak TLS; a node needs --certs for that"});
  else
    lose({errc::unavailable, address() + (was_open ? ": the connection broke" : ": closed the connection")}, false);
}

bool outbound_connection::take(const caf::io::data_transferred_msg& message) {
  if (successor_ != nullptr && successor_->take(message)) return true;
  if (!is_connected_by(message.handle)) return false;
  stream_->transferred(message.written);
  return true;
}

void outbound_connection::tick() {
  const auto current = now();
  // A program that was held up itself has not read yet what came meanwhile. It has by the next tick.
  const auto pause = current - std::exchange(ticked_at_, current);
  was_held_up_ = pause > settings_.silence_timeout / 4 && !was_held_up_;
  switch (phase_) {
    case phase::resolving:
    case phase::connecting:
    case phase::securing:
    case phase::logging_in:
    case phase::greeting:
      if (current >= deadline_) lose({errc::unavailable, address() + ": " + last_failure_}, false);
      return;
    case phase::pausing:
      if (current >= deadline_) dial();
      return;
    case phase::open:
      if (successor_ != nullptr) {
        successor_->tick();
        look_at_successor();
        if (phase_ != phase::open) return;
      }
      if (stream_->is_held()) {
        if (current - switching_since_ > settings_.silence_timeout / 2)
          lose({errc::unavailable, address() + ": the connection could not be renewed"}, false);
        return;
      }
      if (current - heard_at_ > settings_.silence_timeout && !was_held_up_)
        return lose({errc::unavailable, address() + ": the connection is silent"}, false);
      if (current - pinged_at_ < settings_.ping_interval) return;
      send_ping();
      if (tls_ != nullptr) judge_again();
      return;
    case phase::idle:
    case phase::stopped:
      return;
  }
}

// Its token is when it went, so that the answer tells how long it took.
void outbound_connection::send_ping() {
  pinged_at_ = now();
  send(frame_kind::ping, ping{static_cast<std::uint64_t>(pinged_at_.time_since_epoch().count())});
  flush();
}

void outbound_connection::take_pong(const pong& answer) {
  if (successor_ != nullptr && stream_->is_held() && answer.token == last_ping_ && successor_->phase_ == phase::securing) successor_->greet();
  if (!events_.clock_heard) return;
  const auto round_trip = now() - instant(duration(static_cast<duration::rep>(answer.token)));
  if (round_trip >= duration{} && round_trip <= settings_.silence_timeout) events_.clock_heard(answer.now, round_trip);
}

void outbound_connection::lose(error reason, bool is_final) {
  if (has_connection() && phase_ != phase::open) {
    ++first_address_;
    ++failed_handshakes_;
  }
  if (phase_ != phase::open && !settings_.other_addresses.empty()) {
    target_ = (target_ + 1) % (settings_.other_addresses.size() + 1);
    is_unsure_ = true;
    lookup_.reset();
  }
  drop_connection();
  deadline_ = now() + (is_final ? settings_.refused_pause : pauses_.next(dice_));
  ++attempt_;
  phase_ = is_final && settings_.refused_pause == duration{} ? phase::stopped : phase::pausing;
  events_.lost({std::move(reason), is_final});
}

}  // namespace kahuna::messages
