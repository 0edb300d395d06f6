// The coordinator's side of a reservation (docs/internals/transactions.md).
//
// The anchor's keys come first, because they cost no message and no log entry. All other partitions are then asked at once. If
// anything fails, the transaction releases what it has reserved, and begins again under locks.
#include <algorithm>
#include <iterator>
#include <utility>

#include "core/base/test_hooks/sometimes.hpp"
#include "core/kv/txn/transaction_manager_core.hpp"

namespace kahuna::kv {

void transaction_manager_core::begin_reserving(transaction& t) {
  // The id keeps the transaction's age. No client has the number 0.
  reservations_[t.reservation.emplace(txn::transaction_id{t.header.id.began_at, 0, next_token_++})] = t.header.id;
  if (!ask_to_reserve(t, true)) ask_to_reserve(t, false);
}

// Returns false if there is no such key.
bool transaction_manager_core::ask_to_reserve(transaction& t, bool is_at_anchor) {
  std::map<partition_id, participant_reserve> parts;
  for (const auto& [name, lock] : t.whole->wanted()) {
    const auto partition = routing::partition_of_key(options_.slices, name.second);
    if ((partition == options_.self) == is_at_anchor) parts[partition].keys.push_back({name.first, name.second, lock});
  }
  for (auto& [partition, part] : parts) {
    call c(purpose::reserve, t.header.id, partition, t.deadline);
    c.op = about(t, partition, std::move(part));
    t.touched.insert(partition);
    t.awaited.insert(partition);
    send(std::move(c));
  }
  return !parts.empty();
}

void transaction_manager_core::took_reservation(transaction& t, const call& asked, const vote* verdict) {
  const auto& keys = std::get<participant_reserve>(std::get<participant_request>(asked.op).body).keys;
  if (verdict != nullptr && !verdict->is_yes) t.touched.erase(asked.partition);
  if (verdict == nullptr || verdict->reserved.size() != keys.size()) return give_up_reserving(t);
  for (std::size_t i = 0; i < keys.size(); ++i) {
    const auto& newest = verdict->reserved[i];
    if (!keep_read(t, sizeof(working_key) + keys[i].key.size() + (newest ? newest->value.size() : 0))) return;
    t.keys[{keys[i].space, keys[i].key}] = {asked.partition, newest, newest && newest->is_live(unix_ms(verdict->prepared)),
                                            keys[i].lock};
  }
  t.voted = std::max(t.voted, verdict->prepared);
  lower_expiry(t.valid_until_ms, verdict->valid_until_ms);
  t.awaited.erase(asked.partition);
  if (asked.partition == options_.self) ask_to_reserve(t, false);
  if (t.awaited.empty()) run(t);
}

// Promises block readers, so they are not kept for long while another partition is silent or a script runs.
bool transaction_manager_core::hear_of_reservation(const txn::transaction_id& id) {
  const auto found = reservations_.find(id);
  if (found == reservations_.end()) return false;
  auto& t = transactions_.at(found->second);
  if (t.in == phase::committing || std::chrono::milliseconds(unix_ms(stamp_) - t.begun_ms) < grace) return true;
  locks_until_ = now_ + 10 * grace;
  give_up_reserving(t);
  return false;
}

void transaction_manager_core::give_up_reserving(transaction& t) {
  KAHUNA_SOMETIMES("transaction.reservation_given_up");
  release(t);
  reservations_.erase(t.holder());
  t.reservation.reset();
  for (const auto token : std::exchange(t.calls, {})) calls_.erase(token);
  kept_bytes_ -= std::exchange(t.read_bytes, 0) + std::exchange(t.written_bytes, 0);
  t.keys.clear();
  t.touched.clear();
  t.awaited.clear();
  t.valid_until_ms = 0;
  if (!std::exchange(t.is_runnable, false) || begin_whole(t)) read_keys(t);
}

std::vector<intended_write> transaction_manager_core::writes_at(partition_id partition,
                                                                const std::vector<intended_write>& all) const {
  std::vector<intended_write> own;
  const auto is_there = [&](const intended_write& write) {
    return routing::partition_of_key(options_.slices, write.key) == partition;
  };
  std::ranges::copy_if(all, std::back_inserter(own), is_there);
  return own;
}

}  // namespace kahuna::kv
