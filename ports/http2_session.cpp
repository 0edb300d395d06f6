#include "ports/http2_session.hpp"

#include <nghttp2/nghttp2.h>

#include <algorithm>
#include <array>
#include <list>
#include <optional>
#include <utility>
#include <vector>

#include "core/base/byte_order.hpp"
#include "core/base/check.hpp"
#include "core/base/empty_buffer.hpp"
#include "core/base/memory_claim.hpp"
#include "core/base/text/formatted.hpp"
#include "ports/target.hpp"

namespace kahuna::ports {

namespace {

constexpr std::size_t head_bytes_max = 32 * 1024;
constexpr std::size_t prefix_bytes = 5;  // of a message: whether it is compressed, and its length
constexpr std::size_t frame_bytes = 16 << 10;
constexpr std::int32_t connection_window = 4 << 20;
constexpr std::uint32_t stream_window = 1 << 20;
// What a call and a waiting message take of memory besides their bytes.
constexpr std::size_t call_bytes = 2048, message_bytes = 128;
// A caller that takes less within the time limit has stalled.
constexpr std::size_t progress_bytes = 16 << 10;
// A call with more unread answers is reset when the memory has no room for the next one.
constexpr std::size_t unread_bytes_tolerated = 4 << 20;
constexpr std::string_view too_many_requests = "etcdserver: too many requests";
constexpr int unknown_method = 12, internal = 13, exhausted = 8, unavailable = 14, deadline_exceeded = 4;

nghttp2_nv field_of(std::string_view name, std::string_view value) {
  const auto bytes = [](std::string_view text) { return reinterpret_cast<std::uint8_t*>(const_cast<char*>(text.data())); };
  return {bytes(name), bytes(value), name.size(), value.size(), NGHTTP2_NV_FLAG_NONE};
}

// Percent-encodes a text for a header field, as gRPC requires.
std::string encoded(std::string_view text) {
  std::string out;
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    if (byte >= 0x20 && byte < 0x7F && c != '%')
      out += c;
    else
      out += formatted("%{:02X}", byte);
  }
  return out;
}

std::string_view name_of_grpc_code(int code) {
  static constexpr std::string_view names[] = {
      "ok",        "cancelled",      "unknown",           "invalid_argument",   "deadline_exceeded",
      "not_found", "already_exists", "permission_denied", "resource_exhausted", "failed_precondition",
      "aborted",   "out_of_range",   "unimplemented",     "internal",           "unavailable",
      "data_loss", "unauthenticated"};
  return code >= 0 && code < std::ssize(names) ? names[code] : "unknown";
}

std::string prefix_of(std::size_t size) {
  std::string prefix(prefix_bytes, '\0');
  store_number<4>(&prefix[1], size);
  return prefix;
}

}  // namespace

// One call. Owned by the session until it is closed; the exchange refers to it until then.
class http2_stream : public std::enable_shared_from_this<http2_stream> {
 public:
  http2_stream(http2_session& session, std::int32_t id)
      : session_(&session), id_(id), input_claim_(session.memory_), output_claim_(session.memory_) {}

  // --- what the caller says

  void add_field(std::string name, std::string value) {
    head_bytes_ += name.size() + value.size();
    if (head_bytes_ > head_bytes_max) return reset(NGHTTP2_ENHANCE_YOUR_CALM);
    if (name == ":method") {
      asked_.method = std::move(value);
    } else if (name == ":path") {
      if (auto read = read_target(value)) asked_.asks_for = std::move(*read);
    } else if (name == ":authority") {
      asked_.head.add("Host", std::move(value));
    } else if (!name.starts_with(':')) {
      asked_.head.add(std::move(name), std::move(value));
    }
  }
  void on_head() { has_head_ = true; }
  void on_data(std::string_view bytes) {
    if (is_over_ || has_ended_) return;
    received_ += bytes;
    if (!hold(received_.size() + waiting_bytes_)) fail(exhausted, too_many_requests);
  }
  void on_end() { has_input_ended_ = true; }

  // Processes what was received. Doors may be called now.
  void look() {
    if (is_over_) return;
    if (has_head_ && !has_ended_ && !std::exchange(is_served_, true)) serve();
    std::string_view rest = received_;
    while (!is_over_ && !has_ended_ && take_message(rest)) {
    }
    if (has_ended_ || rest.empty())
      std::string().swap(received_);
    else
      drop_front(received_, received_.size() - rest.size());
    are_all_here_ = has_input_ended_;
    give();
  }

  // `is_connection_stalled`: the caller takes no answer of any call.
  void look_at_times(http2_session::clock::time_point now, const http2_times& times, bool is_connection_stalled) {
    if (is_over_) return;
    const auto waited = [now](http2_session::clock::time_point& since, bool is_waiting) {
      if (!is_waiting || since == http2_session::clock::time_point{})
        since = is_waiting ? now : http2_session::clock::time_point{};
      return is_waiting ? now - since : http2_session::clock::duration{};
    };
    const bool is_message_due = !has_ended_ && (!received_.empty() || (messages_count_ == 0 && !record_.is_lasting));
    if (waited(silent_since_, is_message_due) >= times.message_max) {
      leave(*carrier_);
      return fail(deadline_exceeded,
                  "the request did not arrive within " + std::to_string(times.message_max.count() / 1000) + " s");
    }
    // On a slow link a call may have to wait for its turn.
    const bool is_held_back =
        is_connection_stalled || nghttp2_session_get_stream_remote_window_size(session_->session_, id_) <= 0;
    const bool has_progress = taken_bytes_ >= progress_bytes;
    if (has_progress) taken_bytes_ = 0;
    const auto stalled = waited(stalled_since_, !outgoing_.empty() && !has_progress);
    if (is_held_back && stalled >= (record_.is_lasting ? times.stream_stalled_max : times.stalled_max)) drop();
  }

  void closed() {
    is_over_ = true;
    drop_outgoing();
    session_ = nullptr;
    hold(0);
    input_claim_.force(0);
    take_ = nullptr;
  }
  // The caller has left. Tells the door later, since a door may be calling.
  void leave(http2_carrier& carrier) {
    if (left_) carrier.post(std::exchange(left_, {}));
    if (take_) carrier.post([dropped = std::exchange(take_, {})] {});
  }
  bool has_head() const { return has_head_; }
  bool has_ended() const { return has_ended_; }
  bool has_input_ended() const { return has_input_ended_; }

  // --- the door's side

  call_record& record() { return record_; }
  std::size_t unread_bytes() const { return session_ != nullptr ? session_->unread_bytes_ : 0; }
  void ask_for_pause(std::chrono::milliseconds pause) { pause_ = std::to_string(pause.count()); }

  void listen(std::function<void(std::optional<std::string>)> take) {
    if (is_over_) return;
    take_ = std::move(take);
    give();
  }
  void when_left(std::function<void()> left) {
    if (!is_over_) left_ = std::move(left);
  }
  void when_draining(std::function<void()> finish) { finish_ = std::move(finish); }

  void begin() {
    if (is_over_ || has_ended_ || has_begun_) return;
    submit_head();
    session_->carrier_.wake();
  }

  void begin_message(std::size_t bytes) {
    if (!is_over_ && !has_ended_) queue(prefix_of(bytes), {});
  }

  void send(std::string message, std::function<void()> taken, bool is_part) {
    if (is_over_ || has_ended_) return;
    if (unread_bytes_ > unread_bytes_tolerated && !output_claim_.fits(unread_bytes_ + message.size())) {
      drop();
      return session_->carrier_.wake();
    }
    carrier_->report({door_, {}, 0, message.size()});
    is_part ? queue(std::move(message), std::move(taken)) : put(std::move(message), std::move(taken));
    if (!has_begun_) return begin();
    resume();
    session_->carrier_.wake();
  }

  void answer(std::string message) {
    if (is_over_ || has_ended_) return;
    const auto bytes = message.size();
    put(std::move(message), {});
    end_answer(bytes);
  }

  void answer_in_parts(std::vector<shared_bytes> parts) {
    if (is_over_ || has_ended_) return;
    std::size_t bytes = 0;
    for (const auto& part : parts) bytes += part.size();
    queue(prefix_of(bytes), {});
    for (auto& part : parts)
      if (!part.empty()) queue(std::move(part), {});
    end_answer(bytes);
  }

  void end(int code, std::string_view text) {
    if (is_over_ || std::exchange(has_ended_, true)) return;
    code_ = std::to_string(code);
    text_ = encoded(text);
    report_end(0, code);
    if (!std::exchange(has_begun_, true)) {
      std::vector head{field_of(":status", "200"), field_of("content-type", "application/grpc"),
                       field_of("grpc-accept-encoding", "identity")};
      add_status(head);
      nghttp2_submit_response(session_->session_, id_, head.data(), head.size(), nullptr);
    } else {
      resume();
    }
    drop_callbacks();
    session_->carrier_.wake();
  }

 private:
  struct piece {
    shared_bytes bytes;
    std::size_t sent = 0;
    std::function<void()> taken;
  };

  void serve();

  void end_answer(std::size_t bytes) {
    has_ended_ = true;
    code_ = "0";
    report_end(bytes, 0);
    has_begun_ ? resume() : submit_head();
    drop_callbacks();
    session_->carrier_.wake();
  }

  void put(std::string message, std::function<void()> taken) {
    auto prefix = prefix_of(message.size());
    // A long message is not moved to make room for its prefix.
    if (message.size() > small_bytes_max)
      queue(std::move(prefix), {});
    else
      message.insert(0, prefix);
    queue(std::move(message), std::move(taken));
  }

  void queue(shared_bytes bytes, std::function<void()> taken) {
    count_unread(unread_bytes_ + message_bytes + bytes.size());
    outgoing_.push_back({std::move(bytes), 0, std::move(taken)});
  }

  void count_unread(std::size_t bytes) {
    if (session_ != nullptr) session_->unread_bytes_ += bytes - unread_bytes_;
    output_claim_.force(unread_bytes_ = bytes);
  }

  void drop_outgoing() {
    outgoing_.clear();
    count_unread(0);
  }

  // The caller does not read. The status could only follow the answers, so the stream is reset.
  void drop() {
    leave(*carrier_);
    reset(NGHTTP2_CANCEL);
    // Later, since their callbacks may own the caller.
    carrier_->post([dropped = std::exchange(outgoing_, {})] {});
    count_unread(0);
  }

  void add_status(std::vector<nghttp2_nv>& head) const {
    head.push_back(field_of("grpc-status", code_));
    if (!text_.empty()) head.push_back(field_of("grpc-message", text_));
    if (!pause_.empty()) head.push_back(field_of("grpc-retry-pushback-ms", pause_));
  }

  void report_end(std::size_t answer_bytes, int code) {
    if (door_.empty()) door_ = carrier_->door_name();
    served_call call{door_, {}, messages_count_ == 0 ? 1u : 0u, answer_bytes, code == exhausted};
    if (!record_.is_lasting && messages_count_ != 0)
      call.answered = {"gRPC", path_, record_.user, begun_at_, received_at_, record_.identified_at};
    // A lasting call normally ends with its server or at its deadline.
    if (code != 0 && !(record_.is_lasting && (code == unavailable || code == deadline_exceeded)))
      call.failed = {door_.empty() ? "none" : door_, {}, path_, name_of_grpc_code(code), !record_.route};
    carrier_->report(call);
  }

  void submit_head() {
    has_begun_ = true;
    const std::array head{field_of(":status", "200"), field_of("content-type", "application/grpc")};
    nghttp2_data_provider source{{.ptr = this}, read_outgoing};
    nghttp2_submit_response(session_->session_, id_, head.data(), head.size(), &source);
  }

  // Later, since one of them may be the caller.
  void drop_callbacks() {
    if (left_ || take_) session_->carrier_.post([left = std::exchange(left_, {}), take = std::exchange(take_, {})] {});
  }

  void fail(int code, std::string_view text) {
    std::string().swap(received_);
    messages_.clear();
    hold(waiting_bytes_ = 0);
    end(code, text);
  }

  void reset(std::uint32_t code) {
    is_over_ = true;
    nghttp2_submit_rst_stream(session_->session_, NGHTTP2_FLAG_NONE, id_, code);
  }

  bool hold(std::size_t bytes) {
    const auto more = static_cast<std::ptrdiff_t>(bytes) - static_cast<std::ptrdiff_t>(std::exchange(held_bytes_, bytes));
    if (more == 0) return true;
    const bool is_within_bodies = carrier_->hold_bytes(more) || bytes <= small_bytes_max;
    return input_claim_.resize(call_bytes + head_bytes_ + bytes) && is_within_bodies;
  }

  // Takes it off the beginning of `rest`. False: no complete message has arrived.
  bool take_message(std::string_view& rest) {
    if (rest.size() < prefix_bytes) return false;
    const auto size = load_number<4>(&rest[1]);
    if (rest[0] != 0) {
      fail(unknown_method, "compressed messages are not supported; send grpc-encoding: identity");
      return false;
    }
    if (size > carrier_->message_bytes_max()) {
      fail(exhausted, "etcdserver: request is too large");
      return false;
    }
    if (rest.size() < prefix_bytes + size) return false;
    messages_.emplace_back(rest.substr(prefix_bytes, size));
    rest.remove_prefix(prefix_bytes + size);
    waiting_bytes_ += message_bytes + size;
    silent_since_ = {};
    if (messages_count_++ == 0) received_at_ = http2_session::clock::now();
    carrier_->report({door_, {}, 1, size});
    return true;
  }

  void give() {
    while (take_ && !is_over_ && !messages_.empty()) {
      auto message = std::move(messages_.front());
      messages_.pop_front();
      waiting_bytes_ -= message_bytes + message.size();
      // A copy, since the call may end within it.
      const auto take = take_;
      take(std::move(message));
    }
    if (!is_over_ && !hold(received_.size() + waiting_bytes_) && waiting_bytes_ != 0) fail(exhausted, too_many_requests);
    if (take_ && !is_over_ && are_all_here_ && !std::exchange(is_end_told_, true)) {
      const auto take = take_;
      take(std::nullopt);
    }
  }

  void resume() {
    if (std::exchange(is_deferred_, false)) nghttp2_session_resume_data(session_->session_, id_);
  }

  static ssize_t read_outgoing(nghttp2_session* session, std::int32_t id, std::uint8_t* to, std::size_t room,
                               std::uint32_t* flags, nghttp2_data_source* source, void*) {
    auto& self = *static_cast<http2_stream*>(source->ptr);
    if (self.is_over_) return NGHTTP2_ERR_DEFERRED;
    std::size_t count = 0;
    while (count < room && !self.outgoing_.empty()) {
      auto& next = self.outgoing_.front();
      const auto part = std::min(room - count, next.bytes.size() - next.sent);
      std::copy_n(next.bytes.view().begin() + next.sent, part, reinterpret_cast<char*>(to) + count);
      count += part;
      next.sent += part;
      if (next.sent < next.bytes.size()) break;
      if (next.taken) self.carrier_->post(std::move(next.taken));
      self.count_unread(self.unread_bytes_ - message_bytes - next.bytes.size());
      self.outgoing_.pop_front();
      self.stalled_since_ = {};
    }
    self.taken_bytes_ += count;
    self.session_->taken_bytes_ += count;
    self.session_->ping_pace_.note_sent(count);
    if (self.outgoing_.empty() && self.has_ended_) {
      *flags |= NGHTTP2_DATA_FLAG_EOF | NGHTTP2_DATA_FLAG_NO_END_STREAM;
      std::vector<nghttp2_nv> trailer;
      self.add_status(trailer);
      nghttp2_submit_trailer(session, id, trailer.data(), trailer.size());
    } else if (count == 0) {
      self.is_deferred_ = true;
      return NGHTTP2_ERR_DEFERRED;
    }
    return static_cast<ssize_t>(count);
  }

  friend class http2_session;
  http2_session* session_;  // nullptr: the stream is closed
  http2_carrier* carrier_ = &session_->carrier_;
  const std::int32_t id_;
  request asked_;
  std::size_t head_bytes_ = 0;
  std::string received_;
  // Lists, since empty ones need no allocation: most calls have one message and one answer.
  std::list<std::string> messages_;  // not yet taken
  std::size_t waiting_bytes_ = 0;
  std::size_t held_bytes_ = 0;
  std::function<void(std::optional<std::string>)> take_;
  std::function<void()> left_;
  std::function<void()> finish_;
  std::list<piece> outgoing_;
  std::size_t unread_bytes_ = 0;  // of them
  std::size_t taken_bytes_ = 0;   // since the last progress
  memory_claim input_claim_;      // also for the call itself
  memory_claim output_claim_;
  // Since when the caller is waited for, as look_at_times() has seen it; the epoch: it is not.
  http2_session::clock::time_point silent_since_{};
  http2_session::clock::time_point stalled_since_{};
  call_record record_;
  std::string_view door_;
  std::string path_;
  std::size_t messages_count_ = 0;
  http2_session::clock::time_point begun_at_{};
  http2_session::clock::time_point received_at_{};  // its first message
  std::string code_, text_, pause_;
  bool has_head_ = false;
  bool is_served_ = false;
  bool has_input_ended_ = false;
  bool are_all_here_ = false;  // the caller sends no more, and its last message is in messages_ or was passed on
  bool is_end_told_ = false;
  bool has_begun_ = false;
  bool has_ended_ = false;
  bool is_deferred_ = false;
  bool is_over_ = false;
};

namespace {

class stream_exchange final : public rpc_exchange {
 public:
  stream_exchange(request asked, std::shared_ptr<http2_stream> on) : rpc_exchange(std::move(asked)), on_(std::move(on)) {}
  stream_exchange(const stream_exchange&) = delete;
  stream_exchange& operator=(const stream_exchange&) = delete;
  ~stream_exchange() override { on_->end(internal, "this call failed; see the node's log"); }

  void listen(std::function<void(std::optional<std::string>)> take) override { on_->listen(std::move(take)); }
  call_record& record() override { return on_->record(); }
  std::size_t unread_bytes() const override { return on_->unread_bytes(); }
  void ask_for_pause(std::chrono::milliseconds pause) override { on_->ask_for_pause(pause); }
  void begin() override { on_->begin(); }
  void send(std::string message, std::function<void()> taken) override {
    on_->send(std::move(message), std::move(taken), false);
  }
  void begin_message(std::size_t bytes) override { on_->begin_message(bytes); }
  void send_part(std::string part, std::function<void()> taken) override { on_->send(std::move(part), std::move(taken), true); }
  void answer(std::string message) override { on_->answer(std::move(message)); }
  void answer_in_parts(std::vector<shared_bytes> parts) override { on_->answer_in_parts(std::move(parts)); }
  void end(int code, std::string_view text) override { on_->end(code, text); }
  void when_left(std::function<void()> left) override { on_->when_left(std::move(left)); }
  void when_draining(std::function<void()> finish) override { on_->when_draining(std::move(finish)); }

 private:
  std::shared_ptr<http2_stream> on_;
};

}  // namespace

void http2_stream::serve() {
  const auto type = asked_.head.find("Content-Type");
  if (!type || !type->starts_with("application/grpc")) return reset(NGHTTP2_HTTP_1_1_REQUIRED);
  asked_.from = carrier_->from();
  auto call = std::make_shared<stream_exchange>(std::move(asked_), shared_from_this());
  if (session_->is_draining_) return call->end(unavailable, "etcdserver: server stopped");
  if (!input_claim_.resize(call_bytes + head_bytes_ + held_bytes_)) return fail(exhausted, too_many_requests);
  begun_at_ = http2_session::clock::now();
  path_ = call->asked().path();
  if (!carrier_->serve(call)) call->end(unknown_method, "there is no " + path_ + " here");
  door_ = carrier_->door_name();
}

struct http2_session::callbacks {
  static http2_session& of(void* user) { return *static_cast<http2_session*>(user); }

  static int begin_headers(nghttp2_session*, const nghttp2_frame* frame, void* user) {
    auto& self = of(user);
    if (frame->hd.type == NGHTTP2_HEADERS && frame->headers.cat == NGHTTP2_HCAT_REQUEST)
      self.streams_.emplace(frame->hd.stream_id, std::make_shared<http2_stream>(self, frame->hd.stream_id));
    return 0;
  }

  static int header(nghttp2_session*, const nghttp2_frame* frame, const std::uint8_t* name, std::size_t name_size,
                    const std::uint8_t* value, std::size_t value_size, std::uint8_t, void* user) {
    const auto found = of(user).streams_.find(frame->hd.stream_id);
    if (found != of(user).streams_.end() && frame->headers.cat == NGHTTP2_HCAT_REQUEST)
      found->second->add_field({reinterpret_cast<const char*>(name), name_size},
                               {reinterpret_cast<const char*>(value), value_size});
    return 0;
  }

  static int frame_received(nghttp2_session*, const nghttp2_frame* frame, void* user) {
    auto& self = of(user);
    if (frame->hd.type == NGHTTP2_PING && (frame->hd.flags & NGHTTP2_FLAG_ACK) == 0) {
      if (!self.answer_ping()) return NGHTTP2_ERR_CALLBACK_FAILURE;
      self.unanswered_ping_ = std::to_array(frame->ping.opaque_data);
    }
    const auto found = self.streams_.find(frame->hd.stream_id);
    if (found == self.streams_.end()) return 0;
    if (frame->hd.type == NGHTTP2_HEADERS) found->second->on_head();
    if ((frame->hd.type == NGHTTP2_HEADERS || frame->hd.type == NGHTTP2_DATA) &&
        (frame->hd.flags & NGHTTP2_FLAG_END_STREAM) != 0)
      found->second->on_end();
    self.touched_.insert(*found);
    return 0;
  }

  static int data(nghttp2_session*, std::uint8_t, std::int32_t id, const std::uint8_t* bytes, std::size_t size, void* user) {
    const auto found = of(user).streams_.find(id);
    if (found != of(user).streams_.end()) found->second->on_data({reinterpret_cast<const char*>(bytes), size});
    return 0;
  }

  static int frame_sent(nghttp2_session* session, const nghttp2_frame* frame, void* user) {
    const auto found = of(user).streams_.find(frame->hd.stream_id);
    // The caller need not send the rest of its request.
    if (frame->hd.type == NGHTTP2_HEADERS && (frame->hd.flags & NGHTTP2_FLAG_END_STREAM) != 0 &&
        found != of(user).streams_.end() && !found->second->has_input_ended())
      nghttp2_submit_rst_stream(session, NGHTTP2_FLAG_NONE, frame->hd.stream_id, NGHTTP2_NO_ERROR);
    return 0;
  }

  static int stream_closed(nghttp2_session*, std::int32_t id, std::uint32_t, void* user) {
    auto& self = of(user);
    const auto found = self.streams_.find(id);
    if (found == self.streams_.end()) return 0;
    const auto stream = found->second;
    self.streams_.erase(found);
    self.touched_.erase(id);
    if (!stream->has_ended()) stream->leave(self.carrier_);
    stream->closed();
    return 0;
  }
};

http2_session::http2_session(http2_carrier& carrier) : carrier_(carrier) {
  nghttp2_session_callbacks* all = nullptr;
  KAHUNA_CHECK(nghttp2_session_callbacks_new(&all) == 0);
  nghttp2_session_callbacks_set_on_begin_headers_callback(all, callbacks::begin_headers);
  nghttp2_session_callbacks_set_on_header_callback(all, callbacks::header);
  nghttp2_session_callbacks_set_on_frame_recv_callback(all, callbacks::frame_received);
  nghttp2_session_callbacks_set_on_data_chunk_recv_callback(all, callbacks::data);
  nghttp2_session_callbacks_set_on_frame_send_callback(all, callbacks::frame_sent);
  nghttp2_session_callbacks_set_on_stream_close_callback(all, callbacks::stream_closed);
  nghttp2_option* option = nullptr;
  KAHUNA_CHECK(nghttp2_option_new(&option) == 0);
  // etcdctl names a whole URL as :authority, which nghttp2 would refuse. Calls are found by their path alone.
  nghttp2_option_set_no_http_messaging(option, 1);
  // Otherwise a connection keeps its last `streams_max` calls for their priorities, which gRPC does not use.
  nghttp2_option_set_no_closed_streams(option, 1);
  nghttp2_option_set_no_auto_ping_ack(option, 1);
  const auto made = nghttp2_session_server_new2(&session_, all, this, option);
  nghttp2_option_del(option);
  nghttp2_session_callbacks_del(all);
  KAHUNA_CHECK(made == 0);
  const std::array settings{nghttp2_settings_entry{NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, streams_max},
                            nghttp2_settings_entry{NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, stream_window},
                            nghttp2_settings_entry{NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE, head_bytes_max}};
  nghttp2_submit_settings(session_, NGHTTP2_FLAG_NONE, settings.data(), settings.size());
  nghttp2_session_set_local_window_size(session_, NGHTTP2_FLAG_NONE, 0, connection_window);
}

http2_session::~http2_session() {
  leave_all();
  nghttp2_session_del(session_);
}

bool http2_session::receive(std::string_view bytes) {
  const auto taken = nghttp2_session_mem_recv(session_, reinterpret_cast<const std::uint8_t*>(bytes.data()), bytes.size());
  dispatch();
  return taken == static_cast<ssize_t>(bytes.size());
}

void http2_session::dispatch() {
  for (const auto& [id, stream] : std::exchange(touched_, {})) stream->look();
}

bool http2_session::answer_ping() {
  if (!unanswered_ping_) return true;
  if (nghttp2_submit_ping(session_, NGHTTP2_FLAG_ACK, unanswered_ping_->data()) != 0) return false;
  unanswered_ping_.reset();
  ping_pace_.note_answer();
  return true;
}

std::string http2_session::take_output(std::size_t bytes) {
  if (ping_pace_.may_answer(unread_bytes_)) answer_ping();
  std::string out;
  const std::uint8_t* next = nullptr;
  while (out.size() < bytes) {
    const auto size = nghttp2_session_mem_send(session_, &next);
    if (size <= 0) break;
    // A full frame is seldom the last one.
    if (static_cast<std::size_t>(size) >= frame_bytes) out.reserve(bytes + static_cast<std::size_t>(size));
    out.append(reinterpret_cast<const char*>(next), static_cast<std::size_t>(size));
  }
  return out;
}

bool http2_session::is_over() const {
  return nghttp2_session_want_read(session_) == 0 && nghttp2_session_want_write(session_) == 0;
}

void http2_session::drain() {
  if (std::exchange(is_draining_, true)) return;
  nghttp2_submit_goaway(session_, NGHTTP2_FLAG_NONE, nghttp2_session_get_last_proc_stream_id(session_), NGHTTP2_NO_ERROR,
                        nullptr, 0);
  const auto all = streams_;
  for (const auto& [id, stream] : all) {
    // Other calls end by themselves within a moment, and their callers could not know whether to repeat them.
    if (!stream->record().is_lasting) continue;
    if (const auto finish = std::exchange(stream->finish_, {})) {
      finish();
      continue;
    }
    stream->leave(carrier_);
    // Also drops the messages that wait, which a door would otherwise get after its caller's login.
    stream->fail(unavailable, "etcdserver: server stopped");
  }
}

bool http2_session::has_only_unfinished_head() const { return streams_.size() == 1 && !streams_.begin()->second->has_head(); }

void http2_session::look(clock::time_point now, const http2_times& times) {
  ping_pace_.tick();
  if (unread_bytes_ == 0 || taken_bytes_ >= progress_bytes || progressed_at_ == clock::time_point{}) {
    progressed_at_ = now;
    taken_bytes_ = 0;
  }
  const bool is_stalled = now - progressed_at_ >= times.stalled_max;
  // A copy, since a call that ends may be erased.
  std::vector<std::shared_ptr<http2_stream>> all;
  all.reserve(streams_.size());
  for (const auto& [id, stream] : streams_) all.push_back(stream);
  for (const auto& stream : all) stream->look_at_times(now, times, is_stalled);
}

std::string http2_session::close() {
  leave_all();
  // After this frame nghttp2 sends nothing. It may have sent one of its own, about a violation of the protocol.
  if (nghttp2_session_want_read(session_) != 0) nghttp2_session_terminate_session(session_, NGHTTP2_NO_ERROR);
  return take_output(progress_bytes);
}

void http2_session::leave_all() {
  for (const auto& [id, stream] : std::exchange(streams_, {})) {
    if (!stream->has_ended()) stream->leave(carrier_);
    stream->closed();
    // nghttp2 refers to it until the session ends.
    left_.push_back(stream);
  }
  touched_.clear();
}

}  // namespace kahuna::ports
