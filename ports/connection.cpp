#include "ports/connection.hpp"

#include <sys/epoll.h>

#include <exception>
#include <utility>

#include "core/base/check.hpp"
#include "core/base/empty_buffer.hpp"
#include "core/base/text/formatted.hpp"

namespace kahuna::ports {

namespace {

// The first byte of a TLS handshake; no request begins with it.
constexpr char tls_handshake = 22;

// How much to ignore from a caller that continues to send after its last answer.
constexpr std::size_t ignored_bytes_max = 256 * 1024;
// Many callers read a refusal only when they have sent the whole body, and closing earlier would reset the connection (RFC
// 9112, section 9.6).
constexpr std::size_t ignored_body_bytes_max = 64 << 20;

// Longer pieces are not copied into their chunk.
constexpr std::size_t copied_bytes_max = 16 * 1024;

constexpr int grpc_unavailable = 14;

const refusal too_many_bodies{503, "this node holds too many unanswered request bodies; retry"};

// An EventSource never connects again after a status other than 200.
bool is_from_event_source(const request& asked) {
  return asked.method == "GET" && asked.head.find("Accept").value_or("").starts_with("text/event-stream");
}

}  // namespace

// The door's access to the request being served.
class http_exchange final : public exchange {
 public:
  http_exchange(request asked, connection& on) : exchange(std::move(asked)), on_(&on) {}
  http_exchange(const http_exchange&) = delete;
  http_exchange& operator=(const http_exchange&) = delete;
  ~http_exchange() override {
    if (on_ != nullptr) on_->abandon();
  }

  void answer(int status, fields head, std::string body) override {
    if (on_ != nullptr) on_->answer(status, head, std::move(body));
  }
  void answer_in_parts(int status, fields head, std::vector<std::string> body) override {
    if (on_ != nullptr) on_->answer(status, head, {}, std::move(body));
  }
  bool is_gone() const override { return on_ == nullptr; }
  void begin(int status, fields head) override {
    if (on_ != nullptr) on_->begin(status, head);
  }
  void write(std::string piece, std::function<void()> taken) override {
    if (on_ != nullptr) on_->write(std::move(piece), std::move(taken));
  }
  void end() override {
    if (on_ != nullptr) on_->end();
  }
  void cut_off() override {
    if (on_ == nullptr) return;
    on_->note_hanging_up();
    on_->abandon();
  }
  void when_left(std::function<void()> left) override {
    if (on_ != nullptr) on_->hear_leaving(std::move(left));
  }

  // The answer or the connection has ended.
  void detach() { on_ = nullptr; }

 private:
  connection* on_;
};

// Doors answer during their call, or later. Only the outermost call starts the next request, so a thousand pipelined requests
// do not nest.
class connection::turn {
 public:
  explicit turn(connection& of, bool may_flush_later = true)
      : of_(of), is_outermost_(!std::exchange(of.is_in_turn_, true)), may_flush_later_(may_flush_later) {}
  turn(const turn&) = delete;
  turn& operator=(const turn&) = delete;
  ~turn() {
    if (!is_outermost_) return;
    of_.settle(may_flush_later_);
    of_.is_in_turn_ = false;
  }

 private:
  connection& of_;
  const bool is_outermost_;
  const bool may_flush_later_;
};

connection::connection(connection_keeper& keeper, std::uint64_t number, int socket, speech speaks, caller from,
                       const conversation_maker& converse)
    : keeper_(keeper),
      number_(number),
      stream_(socket),
      speaks_(speaks),
      from_(std::move(from)),
      unsent_claim_(keeper.memory()),
      backlog_claim_(keeper.memory()),
      body_claim_(keeper.memory()) {
  if (converse) {
    talk_ = converse(*this);
    phase_ = phase::talking;
    keeper_.count_conversations(1);
  }
  events_ = wanted_events();
  watch_time(true);
}

connection::~connection() { KAHUNA_CHECK(phase_ == phase::over); }

// Calls no door, since a door may be the caller.
void connection::close() {
  if (phase_ == phase::over) return;
  phase_ = phase::over;
  if (place_) keeper_.waiting().erase(*std::exchange(place_, std::nullopt));
  hold_body(0);
  hold_backlog(0);
  if (auto* exchange = std::exchange(serving_, nullptr)) exchange->detach();
  if (talk_ != nullptr) {
    talk_->detach();
    keeper_.count_conversations(-1);
  }
  if (http2_ != nullptr) {
    // Tells the caller which calls were not begun, if the socket takes that at once.
    auto last = http2_->close();
    if (!has_ended_) {
      stream_.send(std::move(last));
      stream_.flush();
    }
  }
  note_hanging_up();
  keeper_.bury(number_);
}

void connection::handle(std::uint32_t events) {
  if (phase_ == phase::over) return;
  const turn one(*this);
  if ((events & (EPOLLERR | EPOLLHUP)) != 0) on_broken();
  // One piece in each turn, so that a long backlog does not hold up the other connections.
  if (is_backlog_due()) {
    talk_->receive(backlog_.front());
    hold_backlog(backlog_claim_.bytes() - backlog_.front().size());
    backlog_.pop_front();
  }
  if (phase_ == phase::over || (events & (EPOLLIN | EPOLLRDHUP)) == 0) return;
  if (is_reading() || phase_ == phase::leaving) return receive();
  if ((events & EPOLLRDHUP) != 0) {
    has_hung_up_ = true;
    note_hanging_up();
  }
  is_next_waiting_ = true;
}

// Many clients of a conversation send a whole pipeline before they read. Both sides would wait for ever if the node stopped
// reading too, so it keeps such requests in the backlog. They are not served yet, because replies can be far longer.
bool connection::is_reading() const {
  if (phase_ != phase::talking) return (phase_ == phase::reading || phase_ == phase::calls) && !stream_.is_full();
  if (is_silent_) return false;
  return stream_.is_full() || !backlog_.empty() ? talk_->may_idle() && keeper_.has_memory_to_spare() : talk_->wants_bytes();
}

bool connection::is_backlog_due() const {
  return phase_ == phase::talking && !backlog_.empty() && !stream_.is_full() && talk_->wants_bytes();
}

void connection::hold_backlog(std::size_t bytes) {
  keeper_.hold_body_bytes(static_cast<std::ptrdiff_t>(bytes) - static_cast<std::ptrdiff_t>(backlog_claim_.bytes()));
  backlog_claim_.force(bytes);
}

// A caller that closes without reading its replies resets the connection, and its requests are still served. But a caller that
// has waited before the reset has given up, as a balancer does with a frozen node. It may have sent newer writes elsewhere.
void connection::on_broken() {
  const bool has_left_in_order = stream_.is_muted() || is_silent_ || has_hung_up_;
  if (phase_ == phase::talking && (has_left_in_order || !is_quiet()))
    stream_.mute();
  else
    close();
}

// Ends a connection that has been used, so that its caller connects again. A new one of HTTP may be a probe's.
void connection::on_stranded() {
  const turn one(*this);
  if (phase_ == phase::calls && !calls_door_.empty()) return http2_->drain();
  const bool is_idle = phase_ == phase::reading && waits_for_ == wait::request && requests_ != 0;
  if (is_idle || phase_ == phase::talking || (phase_ == phase::streaming && !admitted_.by->do_streams_fail_over())) close();
}

bool connection::has_unread() const { return is_reading() && !stream_.is_full() && !stream_.peek().value_or("").empty(); }

// Bytes that arrive at a closed socket reset the connection, and the caller may then lose the answers that it has not read.
bool connection::is_busy() const {
  if (phase_ == phase::over) return false;
  return waits_for_ == wait::none || waits_for_ == wait::room ||
         (waits_for_ == wait::farewell && (!is_quiet() || is_delivering(clock::now())));
}

// Such a reset also makes this kernel drop the answers that it still has.
bool connection::is_delivering(clock::time_point now) const {
  return dismissed_at_ && now - *dismissed_at_ < keeper_.times().dismissal_max && stream_.has_undelivered();
}

bool connection::may_stay() const {
  if (keeper_.is_draining() || (talk_ != nullptr && keeper_.is_leaving())) return false;
  return stream_.tls() == nullptr || !keeper_.is_outdated(*stream_.tls());
}

// Called at each look. A request of HTTP/1 that is under way gets the last answer of its connection, in put_head().
void connection::dismiss(clock::time_point now, bool is_idle) {
  if (phase_ == phase::reading && is_idle) return close();
  // Lasting calls end only with the server.
  if (phase_ == phase::calls && (is_idle || keeper_.is_draining())) return http2_->drain();
  if (phase_ != phase::talking) return;
  if (!dismissed_at_) dismissed_at_ = now;
  if (keeper_.is_draining() || now - *dismissed_at_ >= keeper_.times().dismissal_max) {
    talk_->end({});
  } else {
    // The conversation must first get all that has arrived, or it could end in the middle of a long pipeline.
    if (has_unread()) receive();
    if (phase_ == phase::talking && backlog_.empty() && stream_.peek().value_or("").empty()) talk_->dismiss();
  }
  // A connection that rests in its client's pool would not answer the farewell.
  if (is_idle && talk_->now() == conversation::state::over && is_quiet() && !is_delivering(now)) close();
}

void connection::look(clock::time_point now) {
  if (keeper_.is_stranded()) on_stranded();
  if (phase_ == phase::over || (waits_for_ == wait::none && http2_ == nullptr && talk_ == nullptr)) return;
  const turn one(*this);
  const bool is_idle = waits_for_ == wait::request && !stream_.has_unsent();
  if (!may_stay()) dismiss(now, is_idle);
  if (phase_ == phase::over) return;
  const auto& shown = (talk_ != nullptr ? from_ : calls_from_).certificate;
  const bool has_expired = shown && shown->expires_at <= std::chrono::system_clock::now();
  if (phase_ == phase::talking) {
    if (has_expired) talk_->end({});
    if (is_idle && talk_->may_idle()) return;
  }
  if (phase_ == phase::calls) {
    if (has_expired) http2_->drain();
    const auto& times = keeper_.times();
    http2_->look(now, {times.body_max, times.stalled_max, times.stream_stalled_max});
    // gRPC clients keep many connections for rare calls. Such a connection stays until a new one needs its place.
    if (is_idle && !calls_door_.empty()) return;
  }
  if (waits_for_ == wait::none || now < deadline_ || (waits_for_ == wait::farewell && is_delivering(now))) return;
  const bool has_asked = phase_ == phase::reading && reader_.has_begun() && !stream_.has_unsent();
  if (!has_asked) return close();
  refuse({408, "the request did not arrive in time; send it faster, or in several parts"});
}

void connection::send_away() {
  if (phase_ == phase::talking) return talk_->end({});
  const bool is_served = phase_ == phase::serving || phase_ == phase::streaming;
  if (phase_ == phase::calls || (is_served && admitted_.by != nullptr && !admitted_.by->serves_while_closed())) close();
}

// The first byte selects the protocol. False: nothing is to be read now.
bool connection::begin_speaking() {
  const auto first = stream_.peek();
  if (!first) return true;
  // Bytes that arrive just after this look would be read as clear text.
  if (first->empty()) return false;
  const auto speaks = std::exchange(speaks_, speech::plain);
  if (first->front() != tls_handshake) {
    if (speaks == speech::either) return true;
    if (talk_ != nullptr)
      talk_->end("this port accepts only TLS; connect with TLS");
    else
      refuse({400, "this port accepts only TLS; use https://"});
    return false;
  }
  auto tls = keeper_.make_channel();
  if (tls == nullptr) {
    close();
    return false;
  }
  stream_.protect(std::move(tls));
  from_.is_trusted = false;
  from_.is_private = from_.is_over_tls = true;
  return true;
}

void connection::receive() {
  is_next_waiting_ = false;
  if (speaks_ != speech::plain && !begin_speaking()) return;
  const auto said = stream_.receive();
  if (phase_ == phase::talking) return hear(said);
  if (!said && http2_ != nullptr) return close();
  if (!said) {
    is_silent_ = true;
    phase_ = phase::leaving;
    return;
  }
  if (phase_ == phase::calls) return receive_calls(*said);
  if (phase_ == phase::reading) {
    if (!reader_.has_begun()) begun_at_ = clock::now();
    if (!said->empty() && !on_preface(*said)) reader_.read(*said);
    return;
  }
  ignored_bytes_ += said->size();
  if (ignored_bytes_ > (is_body_refused_ || talk_ != nullptr ? ignored_body_bytes_max : ignored_bytes_max)) close();
}

// The requests that have arrived are still served after the caller has ended its sending half.
void connection::hear(std::optional<std::string_view> said) {
  // It sends no error, since clients connect again only when a connection ends.
  if (keeper_.is_stranded()) return close();
  if (!said) is_silent_ = true;
  if (!said || said->empty()) return;
  if (waits_for_ == wait::request && !keeper_.has_place())
    return talk_->end("this node serves its maximum number of connections; retry");
  if (backlog_.empty() && !stream_.is_full()) return talk_->receive(*said);
  if (backlog_.empty() || backlog_.back().size() >= small_bytes_max) backlog_.emplace_back();
  backlog_.back() += *said;
  hold_backlog(backlog_claim_.bytes() + said->size());
  // A caller that is still sending has not stalled.
  watch_time(true);
}

void connection::talk() {
  while (!stream_.is_full()) {
    auto bytes = talk_->take_output();
    stream_.set_buffering(!talk_->is_pushing());
    const bool has_output = !bytes.empty();
    if (has_output) {
      ++requests_;
      stream_.send(std::move(bytes));
    }
    const auto now = talk_->now();
    const bool is_all_served = is_silent_ && backlog_.empty() && !has_output && now != conversation::state::serving;
    if (now == conversation::state::over || is_all_served) phase_ = phase::leaving;
    if (!has_output || phase_ == phase::leaving) return;
  }
}

bool connection::on_preface(std::string_view said) {
  // No method of HTTP/1 begins with these bytes.
  constexpr auto mark = http2_session::preface.substr(0, 4);
  if (requests_ != 0 || reader_.has_begun()) return false;
  preface_ += said;
  if (!preface_.starts_with(mark.substr(0, preface_.size()))) {
    if (preface_.size() != said.size()) reader_.read(std::string_view(preface_).substr(0, preface_.size() - said.size()));
    empty_buffer(preface_);
    return false;
  }
  if (preface_.size() < mark.size()) return true;
  http2_carrier& carrier = *this;
  http2_ = std::make_unique<http2_session>(carrier);
  phase_ = phase::calls;
  calls_from_ = known_caller();
  receive_calls(std::exchange(preface_, {}));
  return true;
}

void connection::receive_calls(std::string_view said) {
  if (said.empty() || http2_->receive(said)) return;
  // Sends the reason if the socket takes it at once.
  stream_.send(http2_->take_output(socket_stream::full_bytes));
  stream_.flush();
  close();
}

bool connection::serve(std::shared_ptr<rpc_exchange> call) {
  auto* by = keeper_.find_for_rpc(call->asked());
  calls_door_ = by != nullptr ? by->name() : "none";
  if (by == nullptr) return false;
  if (waits_for_ != wait::none && waits_for_ != wait::room && !keeper_.has_place()) {
    keeper_.count(by, 503);
    call->end(grpc_unavailable, "this node serves its maximum number of connections; retry");
    return true;
  }
  keeper_.count(by, 200);
  try {
    by->serve_rpc(std::move(call));
  } catch (const std::exception& thrown) {
    keeper_.failed(*by, thrown.what());
  }
  return true;
}

void connection::report(served_call call) {
  call.address = from_.address;
  keeper_.report(call);
}

void connection::wake() { const turn one(*this); }

// False: more bytes are needed.
bool connection::step() {
  switch (reader_.now()) {
    case request_reader::state::head:
      return false;
    case request_reader::state::decided:
      admit();
      return true;
    case request_reader::state::body:
      if (hold_body(reader_.asked().body.size())) return false;
      refuse(too_many_bodies);
      return true;
    case request_reader::state::whole:
      serve();
      return true;
    case request_reader::state::refused:
      refuse(reader_.refused());
      return true;
  }
  return false;
}

bool connection::hold_body(std::size_t bytes) {
  const auto more = static_cast<std::ptrdiff_t>(bytes) - static_cast<std::ptrdiff_t>(std::exchange(body_bytes_, bytes));
  if (more == 0) return true;
  const bool is_within_bodies = keeper_.hold_body_bytes(more) || bytes <= small_bytes_max;
  return body_claim_.resize(bytes) && is_within_bodies;
}

void connection::admit() {
  admitted_ = keeper_.admit(reader_.asked(), stream_.tls() != nullptr);
  if (admitted_.refused) return refuse(*admitted_.refused);
  // Probes of load balancers often lack it, and are served all the same.
  const auto& head = reader_.asked();
  if (reader_.takes_chunks() && !head.head.find("Host") && admitted_.by != nullptr && !admitted_.by->is_for_any_site(head))
    return refuse({400, "Host is missing; HTTP/1.1 requires it in every request"});
  const bool is_awaited = reader_.is_awaiting_continue();
  if (reader_.allow_body(admitted_.body_bytes_max) == request_reader::state::body && is_awaited)
    stream_.send("HTTP/1.1 100 Continue\r\n\r\n");
}

caller connection::known_caller() {
  if (const auto* tls = stream_.tls(); tls != nullptr) {
    from_.certificate = tls->peer();
    from_.distrust = tls->distrust();
    if (from_.certificate && from_.certificate->expires_at <= std::chrono::system_clock::now()) {
      from_.certificate.reset();
      from_.distrust = "the certificate has expired; send a new one";
    }
  }
  return from_;
}

void connection::serve() {
  if (!hold_body(reader_.asked().body.size())) return refuse(too_many_bodies);
  // Before take(), which may read the next head.
  is_kept_alive_ = reader_.is_kept_alive();
  takes_chunks_ = reader_.takes_chunks();
  auto asked = reader_.take();
  ++requests_;
  received_at_ = clock::now();
  asked.from = known_caller();
  is_body_sent_ = asked.method != "HEAD";
  is_for_event_source_ = is_from_event_source(asked);
  phase_ = phase::serving;
  auto* by = admitted_.by;
  if (by == nullptr) return answer(204, {}, {});
  auto serving = std::make_shared<http_exchange>(std::move(asked), *this);
  serving_ = serving.get();
  try {
    by->serve(std::move(serving));
  } catch (const std::exception& thrown) {
    keeper_.failed(*by, thrown.what());
    abandon();
  }
}

// Also ends the connection: the next bytes may belong to the same request.
void connection::refuse(const refusal& why) {
  if (phase_ == phase::reading) {
    is_body_sent_ = reader_.asked().method != "HEAD";
    is_for_event_source_ = is_from_event_source(reader_.asked());
    is_body_refused_ = reader_.asked().method == "PUT" || reader_.asked().method == "POST";
    reader_.drop_body();
  }
  phase_ = phase::serving;
  is_kept_alive_ = false;
  fields head{{"Content-Type", "application/json"}};
  if (why.status == 503) head.add("Retry-After", "1");
  answer(why.status, head, to_json(why));
}

void connection::put_head(int status, const fields& head, answer_framing framing) {
  keeper_.count(admitted_.by, status);
  const auto wish = head.find("Connection");
  const bool is_to_close = (wish && is_same_name(*wish, "close")) || !may_stay() || keeper_.is_stranded() ||
                           framing.how == answer_framing::body::to_end;
  is_kept_alive_ = is_kept_alive_ && !is_to_close;
  framing.is_kept_alive = is_kept_alive_;
  framing.is_for_1_0 = !takes_chunks_;
  if (status == 204 || status == 304) {
    framing.how = answer_framing::body::none;
    is_body_sent_ = false;
  }
  stream_.send(answer_head(status, head, framing, keeper_.date(), admitted_.added));
}

void connection::report_request(int status, std::size_t answer_bytes, bool is_stream) {
  served_call call{admitted_.by != nullptr ? admitted_.by->name() : "none",
                   {},
                   1,
                   body_bytes_ + answer_bytes,
                   status == 429 || status == 503};
  if (serving_ != nullptr && !is_stream && !serving_->record().is_lasting) {
    const auto& record = serving_->record();
    call.answered = {serving_->asked().method, serving_->asked().path(), record.user, begun_at_, received_at_,
                     record.identified_at};
  }
  // The server itself has refused a request that no door is serving.
  const auto route = status < 400 ? std::nullopt : serving_ != nullptr ? serving_->record().route : served_route{};
  const auto reason = route ? std::to_string(status) : std::string();
  if (route && !route->outcomes.contains(reason))
    call.failed = {call.door, route->method, route->path, reason, route->is_callers_text};
  report(call);
}

// The body is `body`, followed by `rest`.
void connection::answer(int status, const fields& head, std::string body, std::vector<std::string> rest) {
  if (phase_ != phase::serving) return;
  const turn one(*this);
  if (is_for_event_source_ && (status == 429 || status == 503 || status == 504))
    return answer(200, {{"Content-Type", "text/event-stream"}, {"Cache-Control", "no-store"}},
                  "retry: 1000\ndata: " + body + '\n');
  // A door that answers HEAD without a body does not know the length that GET would have.
  auto size = body.size();
  for (const auto& part : rest) size += part.size();
  const bool is_length_known = is_body_sent_ || size != 0;
  report_request(status, size, false);
  put_head(status, head, {is_length_known ? answer_framing::body::sized : answer_framing::body::none, size});
  if (is_body_sent_) {
    stream_.send(std::move(body));
    for (auto& part : rest) stream_.send(std::move(part));
  }
  finish();
}

void connection::begin(int status, const fields& head) {
  if (phase_ != phase::serving) return;
  const turn one(*this);
  is_chunked_ = takes_chunks_;
  report_request(status, 0, true);
  put_head(status, head, {is_chunked_ ? answer_framing::body::chunked : answer_framing::body::to_end});
  phase_ = phase::streaming;
}

void connection::write(std::string piece, std::function<void()> taken) {
  if (phase_ != phase::streaming) return;
  const turn one(*this);
  if (!is_body_sent_) piece.clear();
  report({admitted_.by->name(), {}, 0, piece.size()});
  if (is_chunked_ && !piece.empty()) {
    auto size = formatted("{:x}\r\n", piece.size());
    if (piece.size() <= copied_bytes_max) {
      piece.insert(0, size);
      piece += "\r\n";
    } else {
      stream_.send(std::move(size));
      stream_.send(std::exchange(piece, "\r\n"));
    }
  }
  stream_.send(std::move(piece), std::move(taken));
}

void connection::end() {
  if (phase_ != phase::streaming) return;
  const turn one(*this);
  if (is_chunked_ && is_body_sent_) stream_.send("0\r\n\r\n");
  finish();
}

// The door dropped the exchange unanswered, or threw an exception.
void connection::abandon() {
  const turn one(*this);
  if (phase_ == phase::streaming) {
    // Sends no last chunk, so that the caller notices the missing rest.
    is_kept_alive_ = false;
    finish();
  } else if (phase_ == phase::serving) {
    if (has_hung_up_) return close();
    refuse({500, "this request failed; see the node's log"});
  }
}

void connection::hear_leaving(std::function<void()> left) {
  left_ = std::move(left);
  if (has_hung_up_) note_hanging_up();
}

void connection::note_hanging_up() {
  // Later, since the door may be calling.
  if (left_) keeper_.post(std::exchange(left_, {}));
}

void connection::finish() {
  phase_ = is_kept_alive_ ? phase::reading : phase::leaving;
  if (auto* exchange = std::exchange(serving_, nullptr)) exchange->detach();
  hold_body(0);
  admitted_ = {};
  // The next request may have arrived already.
  if (reader_.has_begun()) begun_at_ = clock::now();
  // Destroyed later, since it may own the caller.
  if (left_) keeper_.post([dropped = std::exchange(left_, {})] {});
}

void connection::on_flushed() {
  is_flush_due_ = false;
  const turn one(*this, false);
}

void connection::settle(bool may_flush_later) {
  bool has_progress = false;
  for (bool is_blocked = true; is_blocked && phase_ != phase::over;) {
    while (phase_ == phase::reading && !stream_.is_full() && step()) {
    }
    // Requests that arrived together wait until the caller has taken the earlier answers.
    while (http2_ != nullptr && phase_ == phase::calls && !stream_.is_full()) {
      auto bytes = http2_->take_output(socket_stream::full_bytes);
      if (bytes.empty()) break;
      stream_.send(std::move(bytes));
    }
    if (phase_ == phase::talking) talk();
    // A connection that is being served stays so until its answer is sent: no deadline runs, and it keeps its place.
    if (may_flush_later && waits_for_ == wait::none && stream_.has_unsent() && !stream_.is_full()) {
      unsent_claim_.force(stream_.held_bytes());
      if (!std::exchange(is_flush_due_, true)) keeper_.flush_soon(number_);
      return;
    }
    is_blocked = (phase_ == phase::reading || phase_ == phase::calls || phase_ == phase::talking) && stream_.is_full();
    has_progress = flush() || has_progress;
    if (stream_.is_full()) break;
  }
  // A call that crosses the GOAWAY is read and ignored, since closing at once would reset the connection.
  if (phase_ == phase::calls && http2_->is_over()) phase_ = phase::leaving;
  if (phase_ == phase::leaving && !stream_.has_unsent()) {
    if (!std::exchange(has_ended_, true)) stream_.end();
    if (is_silent_) close();
  }
  if (phase_ == phase::over) return;
  unsent_claim_.force(stream_.held_bytes());
  watch_time(has_progress);
  if (const auto events = wanted_events(); events != events_) keeper_.want(*this, events_ = events);
}

bool connection::flush() {
  if (phase_ == phase::over || !stream_.has_unsent()) return false;
  const auto progress = stream_.flush();
  if (progress == socket_stream::progress::broken) {
    on_broken();
    return false;
  }
  for (auto& taken : stream_.take_callbacks()) keeper_.post(std::move(taken));
  return progress != socket_stream::progress::none;
}

connection::wait connection::waits_for() const {
  if (stream_.has_unsent() || is_backlog_due()) return wait::room;
  if (phase_ == phase::leaving) return wait::farewell;
  if (phase_ == phase::calls && http2_->has_only_unfinished_head()) return wait::rest_of_head;
  if (phase_ == phase::calls) return http2_->has_calls() ? wait::none : wait::request;
  if (phase_ == phase::talking ? talk_->now() == conversation::state::serving : phase_ != phase::reading) return wait::none;
  if (talk_ != nullptr ? talk_->now() == conversation::state::receiving : reader_.now() == request_reader::state::body)
    return wait::rest_of_body;
  const bool is_shaking_hands = stream_.tls() != nullptr && !stream_.tls()->is_established();
  return reader_.has_begun() || is_shaking_hands ? wait::rest_of_head : wait::request;
}

void connection::watch_time(bool has_progress) {
  const auto next = waits_for();
  const bool is_same = next == waits_for_ && waits_since_request_ == requests_;
  if (is_same && !(has_progress && next == wait::room)) return;
  waits_for_ = next;
  waits_since_request_ = requests_;
  auto& waiting = keeper_.waiting();
  if (place_) waiting.erase(*std::exchange(place_, std::nullopt));
  if (next == wait::none) return;
  place_ = waiting.insert(waiting.end(), this);
  const auto& times = keeper_.times();
  const std::chrono::milliseconds most[] = {
      {}, times.idle_max, times.head_max, times.body_max, times.stalled_max, times.farewell_max};
  deadline_ = clock::now() + most[static_cast<std::size_t>(next)];
}

std::uint32_t connection::wanted_events() const {
  constexpr std::uint32_t none = 0, more = EPOLLIN, room = EPOLLOUT, end = EPOLLRDHUP;
  const auto events = stream_.has_unsent() || is_backlog_due() ? room : none;
  const bool is_listening = is_reading() || phase_ == phase::leaving;
  // A reset is reported whatever is asked for.
  if (stream_.is_muted() && !is_listening && events == none) return EPOLLONESHOT;
  // The same events as while a request is served, which saves two system calls for each.
  if (is_listening) return events | (is_silent_ ? none : more | end);
  // Stops watching events already noticed, which would be reported again and again.
  return events | (has_hung_up_ ? none : end | (is_next_waiting_ ? none : more));
}

}  // namespace kahuna::ports
