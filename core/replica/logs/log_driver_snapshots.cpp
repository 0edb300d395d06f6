// Snapshots of a log, and flushes.
//
//   piece := a piece of the own partition's view
//          | '#' partition:be32 index:be64 place:u8 a piece of another partition's view      place: 1 first, 2 last, 3 both
//
// Other partitions come first, so that the own one, from whose index the log is replayed, is never ahead of them.
#include <algorithm>
#include <utility>

#include "core/base/big_endian.hpp"
#include "core/base/check.hpp"
#include "core/base/test_hooks/planted_bug.hpp"
#include "core/base/test_hooks/sometimes.hpp"
#include "core/replica/logs/log_driver.hpp"

namespace kahuna::replica {

namespace {

constexpr std::uint64_t no_piece = ~std::uint64_t{0};

constexpr char part_tag = '#';
constexpr std::size_t part_header_bytes = 1 + 4 + 8 + 1;
constexpr unsigned first_piece = 1, last_piece = 2;

}  // namespace

driver_outputs log_driver::take(snapshot_work work, instant now) {
  // From the state that the snapshot may replace.
  auto outputs = take_ready();
  if (fault()) return outputs;
  for (const auto& order : work.orders) on_order(order, outputs);
  for (auto& piece : work.pieces) {
    // A new transfer replaces this one.
    if (piece.number == 0) pieces_.clear();
    pieces_.push_back(std::move(piece));
  }
  store_pieces(outputs, now);
  return outputs;
}

driver_outputs log_driver::go_on_storing(instant now) {
  maintain_handover_keys(now);
  note_gaps();
  go_on_leaving(now);
  if (pieces_.empty()) return {};
  auto outputs = take_ready();
  store_pieces(outputs, now);
  return outputs;
}

// --- sending ------------------------------------------------------------------------------------------------------

void log_driver::on_order(const raft::snapshot_order& order, driver_outputs& outputs) {
  switch (order.wanted) {
    case raft::snapshot_order::what::open:
      return open_for(order, outputs);
    case raft::snapshot_order::what::read:
      return read_for(order, outputs);
    case raft::snapshot_order::what::close:
      return close_for(order);
  }
}

void log_driver::open_for(const raft::snapshot_order& order, driver_outputs& outputs) {
  const auto found = views_.find(order.peer);
  if (found != views_.end() && found->second.transfer == order.transfer) return;
  views_.erase(order.peer);
  // Raft does not know yet that the partition has returned to this log.
  if (own() == nullptr || is_installing() || fault()) return;
  if (std::ranges::any_of(carried_, [](const auto& c) { return c.second.core->is_storing_ahead(); })) return;
  auto permit = settings_.take_permit();
  if (!permit) return;
  checkpoint();
  open_view opened;
  opened.transfer = order.transfer;
  opened.permit = std::move(permit);
  for (auto c = carried_.rbegin(); c != carried_.rend(); ++c) {
    opened.parts.push_back({c->first, c->second.core->applied_index(), c->second.settings.store->open_snapshot()});
  }
  outputs.inputs.emplace_back(raft::snapshot_opened{order.peer, order.transfer, opened.parts.back().index});
  views_[order.peer] = std::move(opened);
}

void log_driver::read_for(const raft::snapshot_order& order, driver_outputs& outputs) {
  const auto found = views_.find(order.peer);
  if (found == views_.end()) return;
  auto& open = found->second;
  if (open.transfer != order.transfer || open.next_piece != order.number) return;
  auto& part = open.parts[open.at];
  auto piece = part.view->next(settings_.piece_bytes_max(order.number));
  if (!piece) {
    // Another replica may have an undamaged copy.
    if (auto* core = find(part.partition)) core->take_out_of_service(piece.error());
    return;
  }
  const bool is_own = part.partition == settings_.log;
  if (!is_own) {
    std::string wrapped(1, part_tag);
    wrapped.reserve(part_header_bytes + piece->bytes.size());
    append_number(wrapped, part.partition.value, 4);
    append_number(wrapped, part.index.value, 8);
    append_number(wrapped, (open.is_first_of_part ? first_piece : 0) | (piece->is_last ? last_piece : 0), 1);
    wrapped += piece->bytes;
    piece->bytes = std::move(wrapped);
  }
  open.is_first_of_part = piece->is_last;
  if (piece->is_last) ++open.at;
  const bool is_last = is_own && piece->is_last;
  open.next_piece = is_last ? no_piece : order.number + 1;
  outputs.inputs.emplace_back(
      raft::snapshot_read{order.peer, order.transfer, order.number, is_last, shared_bytes(std::move(piece->bytes))});
}

void log_driver::close_for(const raft::snapshot_order& order) {
  const auto found = views_.find(order.peer);
  if (found != views_.end() && found->second.transfer == order.transfer) views_.erase(found);
}

// --- receiving ----------------------------------------------------------------------------------------------------

// Pieces wait here while the store lags, or its disk has no room. Likewise until their
// partition comes to this log. They are few, since the leader waits for their acknowledgement.
void log_driver::store_pieces(driver_outputs& outputs, instant now) {
  while (!pieces_.empty() && own() != nullptr && !own()->settings.store->is_held_up()) {
    if (!store(pieces_.front(), outputs, now)) return;
    pieces_.pop_front();
  }
}

// The own partition goes to the shared log, which may overwrite the pieces that are stored. The rest of that snapshot must not
// be taken for all of it.
void log_driver::forget_pieces() {
  pieces_.clear();
  staged_pieces_ = 0;
}

// Returns false if the piece has to wait for its partition.
bool log_driver::store(const raft::snapshot_piece& piece, driver_outputs& outputs, instant now) {
  // The leader repeats the snapshot until there is room.
  if (!takes_snapshots_) return true;
  // An earlier piece could not be stored.
  if (fault()) return true;
  // Raft returns the pieces in order, and starts again from the first.
  if (piece.number != 0 && piece.number != staged_pieces_) {
    if (staged_pieces_ == 0) KAHUNA_SOMETIMES("logs.rest_of_a_forgotten_snapshot");
    return true;
  }
  if (piece.number == 0) is_own_begun_ = false;
  const auto data = piece.data.view();
  if (!data.empty() && data.front() == part_tag) {
    if (!store_part(data, outputs, now)) return false;
  } else if (const auto damage = own()->settings.store->stage(!std::exchange(is_own_begun_, true), data)) {
    own()->core->take_out_of_service(*damage);
    return true;
  }
  staged_pieces_ = piece.number + 1;
  outputs.inputs.emplace_back(raft::snapshot_stored{piece.term, piece.transfer, piece.number});
  if (piece.is_last) install_own(piece, outputs, now);
  return true;
}

// nullopt: the piece belongs to the log's own partition.
std::optional<std::pair<partition_id, log_index>> log_driver::part_of_piece(std::string_view piece) {
  if (piece.size() < part_header_bytes || piece.front() != part_tag) return std::nullopt;
  piece.remove_prefix(1);
  const partition_id partition{static_cast<std::uint32_t>(take_number(piece, 4))};
  return std::pair(partition, log_index{take_number(piece, 8)});
}

// Replaces each partition on its own. One that is then newer than the log skips the log's entries.
bool log_driver::store_part(std::string_view piece, driver_outputs& outputs, instant now) {
  const auto part = part_of_piece(piece);
  if (!part) return true;
  const auto [partition, index] = *part;
  const auto place = static_cast<unsigned char>(piece[part_header_bytes - 1]);
  piece.remove_prefix(part_header_bytes);
  const auto ready = readiness_for(partition, index);
  if (ready == readiness::absent) KAHUNA_SOMETIMES("logs.snapshot_waits_for_a_partition");
  if (ready != readiness::ready) return ready == readiness::past;
  auto& c = carried_.at(partition);
  if (const auto damage = c.settings.store->stage((place & first_piece) != 0, piece)) {
    c.core->take_out_of_service(*damage);
    return true;
  }
  if ((place & last_piece) == 0) return true;
  c.core->checkpoint();
  if (install(c, {{index, {}}, hosted_by(settings_.log)}, outputs, now)) c.lacks_entries = false;
  return true;
}

void log_driver::install_own(const raft::snapshot_piece& last, driver_outputs& outputs, instant now) {
  auto& c = *own();
  // The entries arrived after all; or this replica was elected, and so has them.
  if (c.core->applied_index() >= last.at.index || role_.role == raft::role_kind::leader) return;
  checkpoint();
  const raft::log_start start{last.at, last.members};
  if (!install(c, start, outputs, now)) return;
  flushing_.emplace_back(raft::snapshot_installed{start});
  send_astray_home();
  apply_committed(now);
}

// The old core has no open requests: it refused them when its leadership ended, and its outputs were taken first.
bool log_driver::install(carried& c, const raft::log_start& start, driver_outputs& outputs, instant now) {
  if (const auto damage = c.settings.store->install_staged(start)) {
    c.core->take_out_of_service(*damage);
    return false;
  }
  c.core = c.settings.make_core();
  c.core->step(room_, now);
  tell_role(c, now);
  outputs.installed.emplace_back(c.settings.partition, start.at.index);
  return true;
}

// Moves partitions back to their own logs, which have newer states: the snapshot has replaced the entries by which they left.
void log_driver::send_astray_home() {
  if (!is_shared()) return;
  for (const auto partition : partitions()) {
    const auto place = place_of(carried_.at(partition));
    if (!place || fault()) return;
    if (place->log == settings_.log) continue;
    KAHUNA_SOMETIMES("logs.partition_astray");
    find(partition)->checkpoint();
    pending_.moving.push_back(std::move(*release(partition)));
    elsewhere_[partition] = place->epoch;
  }
}

void log_driver::take_room(const routing::partition_room& room, bool takes_snapshots, instant now) {
  for (auto& [partition, c] : carried_) c.core->step(room, now);
  if (takes_snapshots_ && !takes_snapshots && std::exchange(staged_pieces_, 0) != 0)
    for (auto& [partition, c] : carried_) c.settings.store->drop_staged();
  takes_snapshots_ = takes_snapshots;
  room_ = room;
}

// --- flushes ------------------------------------------------------------------------------------------------------

// A damaged partition may lack entries that others have already applied. Without a later checkpoint the next start finds them
// in the log again.
void log_driver::checkpoint() {
  if (fault()) return;
  if (KAHUNA_PLANTED("logs.checkpoint_of_one_partition") && own() != nullptr) return own()->core->checkpoint();
  for (auto c = carried_.rbegin(); c != carried_.rend(); ++c) c->second.core->checkpoint();
}

void log_driver::prepare_to_flush() {
  checkpoint();
  flushing_.push_back(flushable());
}

// Returns what a flush makes durable for Raft. A log that its partition has left keeps only the entry by which it left, and
// those after it: each voter had all earlier ones on disk by then (log_exit.hpp).
std::optional<raft::raft_input> log_driver::flushable() {
  const auto* c = own();
  const bool is_away = c == nullptr || is_shared_epoch(epoch_of(c->core->applied_index()));
  if (is_away && left_at_) return raft::flushed{*left_at_ - 1, 0};
  if (is_away || fault()) return std::nullopt;
  return raft::flushed{c->core->applied_index(), carried_.size()};
}

// Entries are reported as applied before they are reported as flushed.
driver_outputs log_driver::take_flushed() {
  KAHUNA_CHECK(!flushing_.empty());
  auto outputs = take_ready();
  if (auto& input = flushing_.front()) outputs.inputs.push_back(std::move(*input));
  flushing_.pop_front();
  return outputs;
}

bool log_driver::is_installing() const {
  return std::ranges::any_of(
      flushing_, [](const auto& input) { return input && std::holds_alternative<raft::snapshot_installed>(*input); });
}

}  // namespace kahuna::replica
