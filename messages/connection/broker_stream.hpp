// A framed stream over a broker's connection: collects frames, and writes them straight to the kernel if it has room.
//
// Before each write CAF waits for the socket: two calls of epoll_ctl and a turn of its loop for every flush. Nearly always the
// kernel has room. The bytes that it does not take wait here, and CAF gets a few of them at a time, in order to report when
// there is room again. CAF's own buffers never shrink, so each connection would keep the memory of its longest queue.
//
// Parts of a large frame always go through CAF, a few at a time, so that it handles other events between them, and other frames
// wait only for these few.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <caf/io/all.hpp>

#include "messages/connection/framed_stream.hpp"

namespace kahuna::messages {

// Use it only on the thread of the broker that owns the connection at the time.
class broker_stream : public framed_stream {
 public:
  // `owner` must outlive this.
  broker_stream(caf::io::abstract_broker& owner, caf::io::connection_handle connection, std::uint32_t frame_bytes_max);
  // Continues a stream that another broker has begun.
  broker_stream(caf::io::abstract_broker& owner, caf::io::connection_handle connection, framed_stream begun);

  // Takes the socket from the broker, and returns it; -1: no descriptor is free, so nothing has changed. Requires that nothing
  // is unsent. Call it only while the socket's own new_data_msg is handled: at other times CAF may be about to read it.
  int release_socket();
  // For a stream without a socket: flush() gives the frames to `to`.
  void divert(std::function<void(std::vector<char>)> to) { diverted_ = std::move(to); }

  caf::io::connection_handle handle() const { return connection_; }

  // From here on the broker gets messages about received and written bytes. Do not start a connection that is refused at once:
  // CAF would keep its descriptor until the peer closes its end, and many of them would exhaust the node.
  void start();

  // Feeds the received bytes, and may remove them from the message. Get the frames by next(), then call adapt_reads().
  void take(caf::io::new_data_msg& message);
  // Adapts the size of reads to the recent ones.
  void adapt_reads();

  // Does not notice a broken connection; reading does.
  void flush();
  // Tells the other side, if possible at once, that the connection is about to be closed. Send nothing afterwards.
  void say_farewell();
  // The same before the broker ends. A connection with unsent bytes is cut off, because CAF would wait for its reader.
  void leave();
  // Takes a data_transferred_msg of the connection.
  void transferred(std::size_t bytes);

  // Collects frames, and sends no parts, until release() or until another stream takes them.
  void hold() { is_held_ = true; }
  void release() { is_held_ = false; }
  bool is_held() const { return is_held_; }

  // Bytes not yet taken by the kernel.
  std::size_t unsent_bytes() const { return collected_bytes() + queued_bytes_ + with_caf_; }

 private:
  // Returns the bytes that the kernel has not taken.
  std::string_view give_to_kernel(std::string_view bytes);
  void give_to_caf(std::string_view bytes);
  void queue(std::string_view bytes);
  void send_queued();
  void send_parts();

  caf::io::abstract_broker* owner_;
  caf::io::connection_handle connection_;
  std::function<void(std::vector<char>)> diverted_;
  std::size_t with_caf_ = 0;
  std::deque<std::string> queued_;  // pieces that follow the bytes with CAF
  std::size_t queued_bytes_ = 0;
  std::size_t read_size_ = read_bytes_max;
  std::size_t short_reads_ = 0;  // in a row
  bool is_held_ = false;
};

}  // namespace kahuna::messages
