// A client's connection to the node in whose process it runs. It has the same hello, login and pings as one over a socket.
#include <utility>

#include "messages/connection/outbound_connection.hpp"

namespace kahuna::messages {

void outbound_connection::pass(passed_frame frame) { settings_.gateway->push({&frame, 1}); }

void outbound_connection::open_in_memory() {
  passed_number_ = settings_.gateway->draw_number();
  unacknowledged_bytes_ = 0;
  deadline_ = now() + settings_.connect_timeout;
  last_failure_ = "no answer in time";
  stream_.emplace(*owner_, caf::io::connection_handle(), settings_.frame_bytes_max);
  stream_->divert([this](std::vector<char> frames) {
    const auto bytes = frames.size();
    pass({passed_number_, encoded_frames{std::move(frames)}, bytes});
  });
  pass({passed_number_, stream_opened{caf::actor(owner_), static_cast<bool>(settings_.certificates)}});
  greet();
}

void outbound_connection::send_requests(client_requests batch) {
  if (settings_.gateway == nullptr) {
    send(frame_kind::client_requests, batch);
    return flush();
  }
  std::size_t bytes = 0;
  for (const auto& request : batch.requests) bytes += sizeof request + kv::payload_bytes(request.op);
  // As at a full socket, the requests time out and are retried. All users share the inbox, so small batches still pass.
  if (bytes > passed_window_bytes && settings_.gateway->bytes() >= settings_.unsent_bytes_max) return;
  pass({passed_number_, std::move(batch), bytes});
}

bool outbound_connection::take(passed_frame& frame) {
  if (frame.connection != passed_number_) return false;
  heard_at_ = now();
  unacknowledged_bytes_ += frame.bytes;
  if (unacknowledged_bytes_ >= passed_window_bytes)
    pass({passed_number_, send_progress{std::exchange(unacknowledged_bytes_, 0)}});
  if (auto* replies = std::get_if<client_replies>(&frame.what)) {
    events_.replies_came(std::move(*replies));
  } else if (const auto* encoded = std::get_if<encoded_frames>(&frame.what)) {
    stream_->feed(encoded->bytes.data(), encoded->bytes.size());
    take_frames();
  } else {
    take_end();
  }
  return true;
}

}  // namespace kahuna::messages
