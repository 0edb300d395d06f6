#include "core/replica/logs/snapshot_pieces.hpp"

#include "core/base/big_endian.hpp"
#include "core/base/test_hooks/sometimes.hpp"

namespace kahuna::replica {

namespace {

constexpr char guest_tag = '#';
constexpr std::size_t guest_header_bytes = 1 + 4 + 8 + 1;
constexpr unsigned first_piece = 1, last_piece = 2;

}  // namespace

bool is_of_guest(std::string_view piece) { return piece.starts_with(guest_tag); }

std::optional<guest_piece> guest_piece_of(std::string_view piece) {
  if (piece.size() < guest_header_bytes || !is_of_guest(piece)) return std::nullopt;
  piece.remove_prefix(1);
  const partition_id partition{static_cast<std::uint32_t>(take_number(piece, 4))};
  const log_index index{take_number(piece, 8)};
  const auto place = take_number(piece, 1);
  return guest_piece{partition, index, (place & first_piece) != 0, (place & last_piece) != 0, piece};
}

bool outgoing_snapshots::is_open(const raft::snapshot_order& order) const {
  const auto found = transfers_.find(order.peer);
  return found != transfers_.end() && found->second.number == order.transfer;
}

raft::snapshot_opened outgoing_snapshots::open(const raft::snapshot_order& order, std::vector<part> parts,
                                               std::shared_ptr<void> permit) {
  const auto& opened = transfers_[order.peer] = {order.transfer, std::move(parts), std::move(permit)};
  return {order.peer, order.transfer, opened.parts.back().index};
}

std::optional<partition_id> outgoing_snapshots::source_of(const raft::snapshot_order& order) const {
  if (!is_open(order)) return std::nullopt;
  const auto& sent = transfers_.at(order.peer);
  if (sent.next_piece != order.number || sent.at == sent.parts.size()) return std::nullopt;
  return sent.parts[sent.at].partition;
}

result<raft::snapshot_read> outgoing_snapshots::read(const raft::snapshot_order& order, std::size_t bytes_max) {
  auto& sent = transfers_.at(order.peer);
  const auto& source = sent.parts.at(sent.at);
  auto piece = source.view->next(bytes_max);
  if (!piece) return piece.error();
  if (&source != &sent.parts.back()) {
    std::string header(1, guest_tag);
    append_number(header, source.partition.value, 4);
    append_number(header, source.index.value, 8);
    append_number(header, (sent.is_first_of_part ? first_piece : 0) | (piece->is_last ? last_piece : 0), 1);
    piece->bytes = std::move(header += piece->bytes);
  }
  sent.is_first_of_part = piece->is_last;
  if (piece->is_last) ++sent.at;
  ++sent.next_piece;
  const bool is_last = sent.at == sent.parts.size();
  return raft::snapshot_read{order.peer, order.transfer, order.number, is_last, shared_bytes(std::move(piece->bytes))};
}

void incoming_snapshot::add(raft::snapshot_piece piece) {
  if (piece.number == 0) waiting_.clear();
  waiting_.push_back(std::move(piece));
}

// Raft hands out the pieces in order, and starts again from the first.
bool incoming_snapshot::begin_to_store() {
  if (!has_room_) return false;
  const auto number = waiting_.front().number;
  if (number == 0) is_own_begun_ = false;
  if (number != 0 && stored_ == 0) KAHUNA_SOMETIMES("logs.rest_of_a_forgotten_snapshot");
  return number == 0 || number == stored_;
}

raft::snapshot_piece incoming_snapshot::take_stored() {
  auto piece = std::move(waiting_.front());
  waiting_.pop_front();
  stored_ = piece.number + 1;
  return piece;
}

void incoming_snapshot::forget() {
  waiting_.clear();
  stored_ = 0;
}

}  // namespace kahuna::replica
