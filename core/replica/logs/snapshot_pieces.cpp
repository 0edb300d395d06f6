#include "core/replica/logs/snapshot_pieces.hpp"

#include <algorithm>

#include "core/base/byte_order.hpp"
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
  const partition_id partition{static_cast<std::uint32_t>(take_number<4>(piece))};
  const log_index index{take_number<8>(piece)};
  const auto place = take_number<1>(piece);
  return guest_piece{partition, index, (place & first_piece) != 0, (place & last_piece) != 0, piece};
}

bool outgoing_snapshots::is_open(const raft::snapshot_order& order) const {
  const auto found = transfers_.find(order.peer);
  return found != transfers_.end() && found->second.number == order.transfer;
}

struct outgoing_snapshots::reader {
  void read(std::size_t bytes_max) {
    const auto& from = parts.at(at);
    source = from.partition;
    last = from.view->next(bytes_max);
    if (!last) return;
    if (&from != &parts.back()) {
      std::string header(1, guest_tag);
      append_number<4>(header, from.partition.value);
      append_number<8>(header, from.index.value);
      append_number<1>(header, (is_first_of_part ? first_piece : 0) | (last->is_last ? last_piece : 0));
      last->bytes = std::move(header += last->bytes);
    }
    is_first_of_part = last->is_last;
    if (last->is_last) ++at;
  }

  std::vector<part> parts;
  std::size_t at = 0;  // of the parts
  bool is_first_of_part = true;
  partition_id source{};
  result<kv::snapshot_view::piece> last = kv::snapshot_view::piece{};
};

raft::snapshot_opened outgoing_snapshots::open(const raft::snapshot_order& order, std::vector<part> parts,
                                               std::shared_ptr<void> permit) {
  const auto index = parts.back().index;
  transfers_[order.peer] = {order.transfer, std::make_shared<reader>(reader{std::move(parts)}), std::move(permit)};
  return {order.peer, order.transfer, index};
}

fetch_order outgoing_snapshots::fetch_next(transfer& sent) {
  sent.fetch_number = ++last_fetch_;
  const fetch read = [views = sent.views, bytes_max = sent.ordered.front()] { views->read(bytes_max); };
  return {sent.fetch_number, {read}, fetch_order::purpose::background};
}

std::optional<fetch_order> outgoing_snapshots::order(const raft::snapshot_order& order, std::size_t bytes_max) {
  if (!is_open(order)) return std::nullopt;
  auto& sent = transfers_.at(order.peer);
  if (sent.has_ended || order.number != sent.next_piece + sent.ordered.size()) return std::nullopt;
  sent.ordered.push_back(bytes_max);
  return sent.ordered.size() == 1 ? std::optional(fetch_next(sent)) : std::nullopt;
}

std::optional<outgoing_snapshots::fetched_piece> outgoing_snapshots::take_fetched(std::uint64_t number) {
  const auto found = std::ranges::find_if(
      transfers_, [&](const auto& one) { return !one.second.ordered.empty() && one.second.fetch_number == number; });
  if (found == transfers_.end()) return std::nullopt;
  auto& [peer, sent] = *found;
  auto& views = *sent.views;
  sent.ordered.pop_front();
  sent.has_ended = !views.last || views.at == views.parts.size();
  if (sent.has_ended) sent.ordered.clear();
  if (!views.last) return fetched_piece{views.source, views.last.error()};
  fetched_piece ended{views.source, raft::snapshot_read{peer, sent.number, sent.next_piece++, sent.has_ended,
                                                        shared_bytes(std::move(views.last->bytes))}};
  if (!sent.ordered.empty()) ended.next = fetch_next(sent);
  return ended;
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

void incoming_snapshot::drop_next() {
  dropped_ = {waiting_.front().term, waiting_.front().transfer};
  waiting_.pop_front();
}

void incoming_snapshot::forget() {
  while (!waiting_.empty()) drop_next();
  stored_ = 0;
}

}  // namespace kahuna::replica
