#include "actors/gateway/connection_thread.hpp"

#include <pthread.h>

#include <optional>
#include <utility>
#include <vector>

#include <absl/container/flat_hash_map.h>

#include "actors/fatal.hpp"
#include "actors/interfaces.hpp"
#include "messages/connection/broker_stream.hpp"
#include "messages/connection/caf_logger.hpp"
#include "messages/connection/connection_reset.hpp"
#include "messages/connection/network_turns.hpp"

namespace kahuna::actors {

namespace {

struct client_socket {
  std::uint64_t number = 0;
  messages::broker_stream stream;
  std::size_t unacknowledged_bytes = 0;
  std::size_t reported_unsent_bytes = 0;
};

class client_sockets {
 public:
  client_sockets(messages::turn_taking_broker& owner, std::shared_ptr<messages::gateway_inbox> gateway)
      : owner_(owner), gateway_(std::move(gateway)) {}

  void add(const handed_socket& handed) {
    const auto handle = owner_.add_scribe(handed.socket);
    auto socket =
        std::make_unique<client_socket>(client_socket{handed.connection, {owner_, handle, std::move(*handed.stream)}});
    socket->stream.start();
    by_handle_[handle.id()] = socket.get();
    by_number_[handed.connection] = std::move(socket);
  }

  void receive(caf::io::new_data_msg& message) {
    auto* socket = find(message.handle);
    if (socket == nullptr) return;
    auto& stream = socket->stream;
    const auto bytes = message.buf.size();
    const bool was_partial = stream.has_partial_frame();
    stream.take(message);
    bool had_frames = false;
    while (const auto frame = stream.next()) {
      had_frames = true;
      if (auto wrong = pass_frame(socket->number, *frame)) return lose(*socket, std::move(wrong));
    }
    if (stream.failure()) return lose(*socket, stream.has_ended() ? std::nullopt : stream.failure());
    stream.adapt_reads();
    if (was_partial || stream.has_partial_frame()) pass({socket->number, stream.progress(bytes, had_frames), bytes});
    report_sending(*socket, false);  // TLS may have answered
  }

  void send(const messages::passed_frame& frame) {
    const auto found = by_number_.find(frame.connection);
    if (found == by_number_.end()) return;
    auto& socket = *found->second;
    if (const auto* replies = std::get_if<messages::client_replies>(&frame.what))
      socket.stream.append(messages::frame_kind::client_replies, *replies);
    else if (const auto* encoded = std::get_if<messages::encoded_frames>(&frame.what))
      socket.stream.put_collected(encoded->bytes);
    else
      return close(socket);
    socket.stream.flush();
    socket.unacknowledged_bytes += frame.bytes;
    report_sending(socket, socket.stream.unsent_bytes() == 0);
  }

  void on_transferred(const caf::io::data_transferred_msg& message) {
    auto* socket = find(message.handle);
    if (socket == nullptr) return;
    socket->stream.transferred(message.written);
    report_sending(*socket, true);
  }

  void on_closed(caf::io::connection_handle handle) {
    if (auto* socket = find(handle)) lose(*socket, std::nullopt);
  }

  void drain() {
    gateway_->push_and_keep_pace(batch_);
    batch_.clear();
    batch_bytes_ = 0;
  }

  void leave() {
    for (const auto& [number, socket] : by_number_) socket->stream.leave();
    owner_.quit();
  }

 private:
  client_socket* find(caf::io::connection_handle handle) const {
    const auto found = by_handle_.find(handle.id());
    return found == by_handle_.end() ? nullptr : found->second;
  }

  // The batch has what one round over the ready sockets has read.
  void pass(messages::passed_frame frame) {
    if (batch_.empty()) owner_.send(&owner_, actors::drain{});
    batch_bytes_ += frame.bytes;
    batch_.push_back(std::move(frame));
    if (batch_bytes_ >= messages::gateway_inbox::full_bytes) drain();
  }

  std::optional<error> pass_frame(std::uint64_t number, const messages::frame& frame) {
    const auto bytes = sizeof(messages::passed_frame) + frame.body.size();
    if (frame.kind != messages::frame_kind::client_requests) {
      pass({number, messages::encoded_frames{messages::bytes_of(frame)}, bytes});
      return std::nullopt;
    }
    auto asked = messages::decode<messages::client_requests>(frame.body);
    if (!asked) return asked.error();
    const auto decoded_bytes = bytes + asked->requests.size() * sizeof(messages::client_request);
    pass({number, std::move(*asked), decoded_bytes});
    return std::nullopt;
  }

  void report_sending(client_socket& socket, bool has_read) {
    const auto unsent = socket.stream.unsent_bytes();
    if (std::exchange(socket.reported_unsent_bytes, unsent) != unsent ||
        socket.unacknowledged_bytes >= messages::passed_window_bytes)
      pass({socket.number, messages::send_progress{std::exchange(socket.unacknowledged_bytes, 0), unsent, has_read}});
  }

  void lose(client_socket& socket, std::optional<error> failure) {
    pass({socket.number, messages::stream_ended{std::move(failure)}});
    close(socket);
  }

  void close(client_socket& socket) {
    const auto number = socket.number;
    socket.stream.say_farewell();
    messages::cut_off(owner_, socket.stream.handle());
    by_handle_.erase(socket.stream.handle().id());
    by_number_.erase(number);
  }

  messages::turn_taking_broker& owner_;
  const std::shared_ptr<messages::gateway_inbox> gateway_;
  absl::flat_hash_map<std::uint64_t, std::unique_ptr<client_socket>> by_number_;
  absl::flat_hash_map<std::int64_t, client_socket*> by_handle_;
  std::vector<messages::passed_frame> batch_;
  std::size_t batch_bytes_ = 0;
};

caf::behavior connection_thread(messages::turn_taking_broker* self, std::shared_ptr<messages::gateway_inbox> gateway) {
  die_on_exceptions(self);
  messages::turn_off_logger_of_this_thread();
  ::pthread_setname_np(::pthread_self(), "connections");
  const auto sockets = std::make_shared<client_sockets>(*self, std::move(gateway));
  return {
      [=](caf::io::new_data_msg& message) { sockets->receive(message); },
      [=](const drain&) { sockets->drain(); },
      [=](const messages::passed_frames& passed) {
        for (const auto& frame : passed.frames) sockets->send(frame);
      },
      [=](const caf::io::data_transferred_msg& message) { sockets->on_transferred(message); },
      [=](const caf::io::connection_closed_msg& message) { sockets->on_closed(message.handle); },
      [=](const handed_socket& handed) { sockets->add(handed); },
      [=](const stop&) { sockets->leave(); },
  };
}

}  // namespace

caf::actor spawn_connection_thread(caf::actor_system& system, std::shared_ptr<messages::gateway_inbox> gateway) {
  return system.middleman().spawn_broker(connection_thread, std::move(gateway));
}

}  // namespace kahuna::actors
