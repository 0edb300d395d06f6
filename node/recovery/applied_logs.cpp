#include "node/recovery/applied_logs.hpp"

#include <algorithm>
#include <utility>

#include "core/base/test_hooks/planted_bug.hpp"
#include "core/kv/partition/partition_core.hpp"
#include "core/replica/logs/epoch.hpp"
#include "messages/codec/codec.hpp"

namespace kahuna::node {

namespace {

constexpr std::size_t entries_bytes = 4 << 20;  // how much is applied at a time

}  // namespace

void applied_logs::add(partition_id id, persistence::data_store& store) {
  stores_[id] = &store;
  replica::driver_settings settings;
  settings.log = id;
  settings.encode = [](const kv::write_batch& batch) { return messages::encode(batch); };
  drivers_[id] = std::make_unique<replica::log_driver>(std::move(settings));
}

std::optional<error> applied_logs::apply() {
  for (const auto& [id, store] : stores_) carry({carried(id), nullptr, std::nullopt});
  // A host comes after its guests: it waits for partitions that leave their own log, and others return from it.
  for (auto log = stores_.rbegin(); log != stores_.rend(); ++log)
    if (auto failure = apply(log->first)) return failure;
  for (const auto id : std::exchange(returned_, {}))
    if (auto failure = apply(id)) return failure;
  for (const auto& [id, driver] : drivers_) driver->checkpoint();
  return std::nullopt;
}

raft::log_position applied_logs::end_of(partition_id id) const {
  const auto& own = ends_.at(id);
  const auto applied = stores_.at(id)->applied_index();
  const auto epoch = replica::epoch_of(applied);
  // A guest of a new voter has no state before its first snapshot.
  if (const auto host = ends_.find(log_of(id));
      applied == replica::begin_of_epoch(1) && host != ends_.end() && host->second.index == log_index{})
    return {};
  if (const auto left = left_at_.find(id); left != left_at_.end() && applied == replica::begin_of_epoch(epoch))
    return left->second;
  // A snapshot's position is older than that of any other node in the same epoch.
  if (replica::is_shared_epoch(epoch) && log_of(id) == id) return {applied, replica::term_in_epoch(epoch, {})};
  if (!replica::is_shared_epoch(epoch)) return {std::max(own.index, applied), own.term};
  const auto shared = ends_.find(log_of(id));
  return {applied, replica::term_in_epoch(epoch, shared == ends_.end() ? term_id{} : shared->second.term)};
}

replica::carried_partition applied_logs::carried(partition_id id) {
  auto* store = stores_.at(id);
  return {id,
          [id, store] {
            return std::make_unique<kv::partition_core>(id, kv::partition_options{}, *store, [](std::string_view payload) {
              return messages::decode<kv::write_batch>(payload);
            });
          },
          store, [store](const raft::log_start& start) { store->continue_after(start); }};
}

// A partition whose log can't be told goes to the shared one, which reports the damage.
partition_id applied_logs::log_of(partition_id id) const {
  const auto applied = stores_.at(id)->applied_index();
  if (!replica::is_shared_epoch(replica::epoch_of(applied))) return id;
  const auto host = replica::host_in(stores_.at(id)->snapshot());
  const auto found = stores_.find(host);
  const auto place = replica::find_log(id, applied, found == stores_.end() ? nullptr : found->second, host);
  return place ? place->log : host;
}

void applied_logs::carry(replica::moving_partition moving) {
  const auto id = moving.what.partition;
  const auto to = log_of(id);
  if (moving.start) returned_.push_back(id);
  if (to != id) drivers_.at(id)->note_elsewhere(id, replica::epoch_of(stores_.at(id)->applied_index()), {});
  take(drivers_.at(to)->carry(std::move(moving), {}));
}

void applied_logs::take(replica::driver_outputs outputs) {
  for (auto& moving : outputs.moving) carry(std::move(moving));
}

// `before`: the positions of partitions before they left their logs.
void applied_logs::take(replica::driver_outputs outputs, const positions& before) {
  for (const auto& moving : outputs.moving) left_at_[moving.what.partition] = before.at(moving.what.partition);
  take(std::move(outputs));
}

// Moves the partitions for which the shared log waits. As on a running node, an entry of the shared log proves that they have
// left their own logs, whose last entry may be missing here. For other partitions this node has nothing newer.
void applied_logs::bring_awaited(partition_id log, positions& before) {
  auto& shared = *drivers_.at(log);
  for (auto awaited = shared.awaited(); !awaited.empty(); awaited = shared.awaited()) {
    const auto [id, epoch] = awaited.front();
    bool has_come = false;
    if (const auto home = drivers_.find(id); home != drivers_.end()) {
      before[id] = end_of(id);
      home->second->leave_as_proven(epoch, *logs_->reader(id), {}, log);
      auto outputs = home->second->take_ready();
      has_come = !outputs.moving.empty();
      take(std::move(outputs), before);
    }
    if (!has_come) shared.note_elsewhere(id, epoch + 1, {});
    take(shared.take_ready(), before);
  }
}

std::optional<error> applied_logs::apply(partition_id log) {
  auto& driver = *drivers_.at(log);
  if (auto fault = driver.fault()) return fault;
  const auto& store = *stores_.at(log);
  const bool is_home = driver.find(log) != nullptr && !replica::is_shared_epoch(replica::epoch_of(store.applied_index()));
  const auto found = is_home ? logs_->load(log, store.applied_index(), store.snapshot()) : logs_->load_without_partition(log);
  if (!found) return found.error();
  const auto reader = logs_->reader(log);
  const auto last = KAHUNA_PLANTED("rescue.tail_left_out") ? found->applied_index : found->last_index;
  for (auto next = found->applied_index + 1; is_home && next <= last;) {
    auto entries = reader->read(next, last + 1, entries_bytes);
    if (entries.empty())
      return error{errc::data_corrupted,
                   "the log of partition " + std::to_string(log.value) + " lacks entry " + std::to_string(next.value)};
    next = entries.back().index + 1;
    for (auto& entry : entries) {
      auto before = positions_in(entry.term);
      driver.take({.committed = {std::move(entry)}}, {});
      take(driver.take_ready(), before);
      bring_awaited(log, before);
      if (const auto fault = driver.fault()) return fault;
    }
  }
  ends_[log] = {found->last_index,
                found->last_index == found->start.index ? found->start.term : reader->term_at(found->last_index)};
  return std::nullopt;
}

// Returns the position of each partition, as if an entry of this term had led there.
applied_logs::positions applied_logs::positions_in(term_id term) const {
  positions all;
  for (const auto& [id, store] : stores_) {
    const auto applied = store->applied_index();
    const auto epoch = replica::epoch_of(applied);
    all[id] = {applied, replica::is_shared_epoch(epoch) ? replica::term_in_epoch(epoch, term) : term};
  }
  return all;
}

}  // namespace kahuna::node
