// Snapshots of a log (snapshot_pieces.hpp), and flushes.
#include <algorithm>
#include <utility>

#include "core/base/check.hpp"
#include "core/base/test_hooks/planted_bug.hpp"
#include "core/base/test_hooks/sometimes.hpp"
#include "core/replica/logs/log_driver.hpp"

namespace kahuna::replica {

driver_outputs log_driver::take(snapshot_work work, instant now) {
  // From the state that the snapshot may replace.
  auto outputs = take_ready();
  if (fault()) return outputs;
  for (const auto& order : work.orders) {
    if (order.wanted == raft::snapshot_order::what::open) open_for(order, outputs);
    if (order.wanted == raft::snapshot_order::what::read) read_for(order, outputs);
    if (order.wanted == raft::snapshot_order::what::close && outgoing_.is_open(order)) outgoing_.close(order.peer);
  }
  for (auto& piece : work.pieces) incoming_.add(std::move(piece));
  store_pieces(outputs, now);
  return outputs;
}

driver_outputs log_driver::go_on_storing(instant now) {
  maintain_handover_keys(now);
  note_gaps();
  go_on_leaving(now);
  auto outputs = incoming_.next() != nullptr ? take_ready() : driver_outputs{};
  store_pieces(outputs, now);
  if (const auto dropped = incoming_.take_dropped()) outputs.inputs.emplace_back(*dropped);
  return outputs;
}

// --- sending ------------------------------------------------------------------------------------------------------

void log_driver::open_for(const raft::snapshot_order& order, driver_outputs& outputs) {
  if (outgoing_.is_open(order)) return;
  outgoing_.close(order.peer);
  // Raft does not know yet that the partition has returned to this log.
  if (own() == nullptr || is_installing() || fault()) return;
  if (std::ranges::any_of(carried_, [](const auto& c) { return c.second.core->is_storing_ahead(); })) return;
  const auto members = settings_.raft_state().members;
  if (!has_all_guests_ && !members.voters.empty() && !members.is_voter(order.peer)) return;
  auto permit = settings_.take_permit();
  if (!permit) return;
  checkpoint();
  std::vector<outgoing_snapshots::part> parts;
  for (auto c = carried_.rbegin(); c != carried_.rend(); ++c)
    parts.push_back({c->first, c->second.core->applied_index(), c->second.settings.store->open_snapshot()});
  outputs.inputs.emplace_back(outgoing_.open(order, std::move(parts), std::move(permit)));
}

void log_driver::read_for(const raft::snapshot_order& order, driver_outputs& outputs) {
  if (auto reading = outgoing_.order(order, settings_.piece_bytes_max(order.number)))
    outputs.fetches.emplace_back(settings_.log, std::move(*reading));
}

void log_driver::on_piece(outgoing_snapshots::fetched_piece fetched) {
  if (fetched.next) pending_.fetches.emplace_back(settings_.log, std::move(*fetched.next));
  if (fetched.piece) return pending_.inputs.push_back(std::move(*fetched.piece));
  // Another replica may have an undamaged copy. If the source has left this log, the host must fail, or the transfer would
  // stall.
  if (auto* core = find(carried_.contains(fetched.source) ? fetched.source : settings_.log)) core->fail(fetched.piece.error());
}

// --- receiving ----------------------------------------------------------------------------------------------------

// Pieces wait while the store lags or its disk has no room, and until their partition comes to this log. They are dropped when
// compactions have made no room, so that the leader does not keep its view for ever.
void log_driver::store_pieces(driver_outputs& outputs, instant now) {
  while (incoming_.next() != nullptr && own() != nullptr && (!incoming_.has_room() || !own()->settings.store->is_held_up())) {
    // After a fault, an earlier piece may be missing.
    if (fault() || !incoming_.begin_to_store()) {
      incoming_.drop_next();
      continue;
    }
    if (const auto bytes = incoming_.next()->data.view(); is_of_guest(bytes)) {
      if (!store_of_guest(bytes, outputs, now)) return;
    } else if (const auto damage = own()->settings.store->stage(incoming_.begin_own(), bytes)) {
      own()->core->fail(*damage);
      incoming_.drop_next();
      continue;
    }
    // The piece is removed first: the entries that are applied after the last one may move the partition, and so drop all
    // pieces.
    const auto piece = incoming_.take_stored();
    outputs.inputs.emplace_back(raft::snapshot_stored{piece.term, piece.transfer, piece.number});
    if (piece.is_last) install_own(piece, outputs, now);
  }
}

// Returns false if the piece has to wait for its partition. Each guest is replaced on its own. One that is then newer than the
// log skips the log's entries.
bool log_driver::store_of_guest(std::string_view bytes, driver_outputs& outputs, instant now) {
  const auto piece = guest_piece_of(bytes);
  if (!piece) return true;
  const auto ready = readiness_for(piece->partition, piece->index);
  if (ready == readiness::absent) KAHUNA_SOMETIMES("logs.snapshot_waits_for_a_partition");
  if (ready != readiness::ready) return ready == readiness::past;
  auto& c = carried_.at(piece->partition);
  if (const auto damage = c.settings.store->stage(piece->is_first, piece->bytes)) {
    c.core->fail(*damage);
  } else if (piece->is_last) {
    c.core->checkpoint();
    if (install(c, {{piece->index, {}}, hosted_by(settings_.log)}, outputs, now)) c.lacks_entries = false;
  }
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

bool log_driver::install(carried& c, const raft::log_start& start, driver_outputs& outputs, instant now) {
  if (const auto damage = c.settings.store->install_staged(start)) {
    c.core->fail(*damage);
    return false;
  }
  // The old core refuses the reads that wait for the disk. It has refused all other requests when its leadership ended.
  c.core->leave_log();
  auto last = c.core->take_ready();
  collect(c.settings.partition, last);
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

void log_driver::on_room(const routing::partition_room& room, bool takes_snapshots, instant now) {
  for (auto& [partition, c] : carried_) c.core->step(room, now);
  if (incoming_.on_room(takes_snapshots))
    for (auto& [partition, c] : carried_) c.settings.store->drop_staged();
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
  return raft::flushed{c->core->applied_index(), carried_.size(), incoming_.has_room() && !room_.is_short_here};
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
