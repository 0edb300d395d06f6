#include "messages/connection/broker_stream.hpp"

#include <fcntl.h>
#include <sys/socket.h>

#include <algorithm>
#include <utility>

#include "messages/connection/connection_reset.hpp"

namespace kahuna::messages {

namespace {

constexpr std::size_t piece_bytes_max = 64 << 10;
constexpr std::size_t caf_bytes_max = 2 << 10;
// A reader that keeps pace must not keep the thread from its other work.
constexpr std::size_t pieces_at_once_max = 64;

}  // namespace

broker_stream::broker_stream(caf::io::abstract_broker& owner, caf::io::connection_handle connection,
                             std::uint32_t frame_bytes_max)
    : framed_stream(frame_bytes_max), owner_(&owner), connection_(connection) {}

broker_stream::broker_stream(caf::io::abstract_broker& owner, caf::io::connection_handle connection, framed_stream begun)
    : framed_stream(std::move(begun)), owner_(&owner), connection_(connection) {}

// CAF closes its own descriptor with the scribe. Its close() would also shut the connection down.
int broker_stream::release_socket() {
  const int socket = ::fcntl(static_cast<int>(connection_.id()), F_DUPFD_CLOEXEC, 0);
  if (socket >= 0) owner_->take(connection_)->halt();
  return socket;
}

void broker_stream::start() {
  owner_->ack_writes(connection_, true);
  owner_->configure_read(connection_, caf::io::receive_policy::at_most(read_size_));
}

void broker_stream::take(caf::io::new_data_msg& message) {
  short_reads_ = message.buf.size() < short_read_bytes_max ? short_reads_ + 1 : 0;
  feed(message.buf.data(), message.buf.size());
  // The message has borrowed the connection's buffer for reads, which CAF enlarges when needed, but never shrinks.
  if (message.buf.capacity() >= large_read_bytes_max) empty_buffer(message.buf);
  // The channel may have output.
  if (is_protected()) flush();
}

void broker_stream::adapt_reads() {
  constexpr std::size_t few = 16;
  const auto usual = short_reads_ < few ? read_bytes_max : short_read_bytes_max;
  const auto wanted = is_large_missing() ? large_read_bytes_max : usual;
  if (std::exchange(read_size_, wanted) != wanted)
    owner_->configure_read(connection_, caf::io::receive_policy::at_most(wanted));
}

void broker_stream::flush() {
  if (is_held_) return;
  if (diverted_) return diverted_(take_collected());
  write_outgoing([this](std::string_view bytes) {
    queue(with_caf_ == 0 ? give_to_kernel(bytes) : bytes);
    send_queued();
  });
  send_parts();
}

std::string_view broker_stream::give_to_kernel(std::string_view bytes) {
  if (!owner_->valid(connection_)) return bytes;
  // CAF's multiplexer numbers connections by their sockets.
  const auto count = ::send(static_cast<int>(connection_.id()), bytes.data(), bytes.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
  return bytes.substr(count > 0 ? static_cast<std::size_t>(count) : 0);
}

void broker_stream::give_to_caf(std::string_view bytes) {
  with_caf_ += bytes.size();
  owner_->write(connection_, bytes.size(), bytes.data());
  owner_->flush(connection_);
}

void broker_stream::queue(std::string_view bytes) {
  queued_bytes_ += bytes.size();
  while (!bytes.empty()) {
    if (queued_.empty() || queued_.back().size() == piece_bytes_max) queued_.emplace_back();
    const auto piece = bytes.substr(0, piece_bytes_max - queued_.back().size());
    queued_.back() += piece;
    bytes.remove_prefix(piece.size());
  }
}

// Afterwards the queue is empty, or CAF has some bytes.
void broker_stream::send_queued() {
  for (std::size_t pieces = 1; with_caf_ == 0 && !queued_.empty(); ++pieces) {
    auto& piece = queued_.front();
    const auto rest = pieces < pieces_at_once_max ? give_to_kernel(piece) : piece;
    const auto for_caf = rest.substr(0, caf_bytes_max);
    if (!for_caf.empty()) give_to_caf(for_caf);
    const auto given = piece.size() - rest.size() + for_caf.size();
    queued_bytes_ -= given;
    if (piece.erase(0, given).empty()) queued_.pop_front();
  }
}

void broker_stream::send_parts() {
  while (has_large() && !is_held_ && queued_.empty() && with_caf_ < large_frame::part_bytes_max && owner_->valid(connection_)) {
    append_part();
    write_outgoing([this](std::string_view bytes) { give_to_caf(bytes); });
  }
}

void broker_stream::say_farewell() {
  // Unsent bytes are lost with the connection, and nothing after them could be read.
  if (with_caf_ != 0 || !owner_->valid(connection_)) return;
  const auto& bytes = farewell();
  if (!bytes.empty()) give_to_kernel({bytes.data(), bytes.size()});
}

void broker_stream::leave() {
  say_farewell();
  if (unsent_bytes() != 0) cut_off(*owner_, connection_);
}

void broker_stream::transferred(std::size_t bytes) {
  with_caf_ -= std::min(with_caf_, bytes);
  send_queued();
  send_parts();
}

}  // namespace kahuna::messages
