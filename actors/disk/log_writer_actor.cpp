#include "actors/disk/log_writer_actor.hpp"

#include <set>

#include "actors/fatal.hpp"
#include "actors/post.hpp"
#include "core/base/check.hpp"

namespace kahuna::actors {

namespace {

using self_pointer = network_pointer<log_writer_handle, log_writer_state>;

constexpr std::size_t batch_bytes_max = 1 << 20;
constexpr std::size_t small_bytes_max = 64 << 10;

enum class amount : std::uint8_t { a_batch, everything };

// Moves what goes next from what was collected to `batch`, which has so many bytes already. Returns how many it has then.
std::size_t fill(log_writer_state& state, amount how_much, log_batch& batch, std::size_t bytes, log_writer_state::waiting_peers& waiting) {
  std::vector<log_writer_state::waiting_write> kept;
  std::set<partition_id> held_up;
  for (auto& write : state.collected) {
    const auto partition = write.append.partition;
    const bool is_too_much = how_much == amount::a_batch && write.bytes > small_bytes_max && bytes + write.bytes > batch_bytes_max && bytes != 0;
    if (is_too_much || held_up.contains(partition)) {
      held_up.insert(partition);
      kept.push_back(std::move(write));
      continue;
    }
    bytes += write.bytes;
    waiting[caf::actor_cast<caf::actor_addr>(write.by)] = {write.by, write.append.write.number};
    batch.writes.push_back(std::move(write.append));
  }
  state.collected = std::move(kept);
  return bytes;
}

void send_to_disk(self_pointer self, log_disk_message message) {
  ++self->state.messages_sent;
  post(self, self->state.disk, std::move(message));
}

void send_collected(self_pointer self, amount how_much) {
  auto& state = self->state;
  if (state.collected.empty()) return;
  log_batch batch;
  log_writer_state::waiting_peers waiting;
  fill(state, how_much, batch, 0, waiting);
  send_to_disk(self, std::move(batch));
  state.on_the_way.push_back(std::move(waiting));
}

// While the disk is busy; what it can't take now waits for its answer.
void offer_collected(log_writer_state& state) {
  if (state.collected.empty()) return;
  state.next->offer(state.messages_sent, [&](log_batch& batch, std::size_t bytes) {
    if (batch.writes.empty()) state.on_the_way.emplace_back();
    const auto total = fill(state, amount::a_batch, batch, bytes, state.on_the_way.back());
    if (batch.writes.empty()) state.on_the_way.pop_back();
    return total;
  });
}

void pass_on_collected(self_pointer self) {
  if (self->state.on_the_way.empty()) return send_collected(self, amount::a_batch);
  offer_collected(self->state);
}

// After what is in the mailbox, so that it all goes together.
void want_sent(self_pointer self) { drain_after_mailbox<log_writer_message>(self, pass_on_collected); }

void take_synced(self_pointer self) {
  auto& state = self->state;
  KAHUNA_CHECK(!state.on_the_way.empty());
  for (auto& [address, done] : state.on_the_way.front()) post(self, done.first, log_persisted{done.second});
  state.on_the_way.pop_front();
  if (!state.collected.empty()) want_sent(self);
  if (state.bytes_written < state.bytes_to_flush) return;
  state.bytes_written = 0;
  post(self, state.data_keeper, log_grown{});
}

}  // namespace

log_writer_handle::behavior_type log_writer_actor(self_pointer self, log_disk_handle disk, node_metrics* metrics,
                                                  data_keeper_handle data_keeper, std::size_t bytes_to_flush,
                                                  std::shared_ptr<next_log_batch> next) {
  die_on_exceptions(self);
  self->state.disk = std::move(disk);
  self->state.metrics = metrics;
  self->state.data_keeper = std::move(data_keeper);
  self->state.bytes_to_flush = bytes_to_flush;
  self->state.next = std::move(next);
  return {on_each<log_writer_message>(
      [=](append_to_log& append) {
        auto& state = self->state;
        std::size_t bytes = 0;
        for (const auto& entry : append.write.entries) bytes += entry.size_bytes();
        state.bytes_written += bytes;
        state.collected.push_back({std::move(append), caf::actor_cast<raft_peer_handle>(self->current_sender()), bytes});
        want_sent(self);
      },
      [=](const log_batch_synced&) { take_synced(self); },
      [=](const drain&) {
        self->state.is_drain_sent = false;
        pass_on_collected(self);
      },
      // At once: so it is on disk before any entry that its sender took later.
      [=](remember_members& asked) { send_to_disk(self, std::move(asked)); },
      [=](const record_replica& record) {
        send_collected(self, amount::everything);
        send_to_disk(self, record);
      },
      [=](const node_tick&) { self->state.metrics->mailbox_seen(self->name(), self->mailbox().size()); },
      [=](const stop&) {
        send_collected(self, amount::everything);
        send_to_disk(self, stop{});
        self->quit();
      })};
}

}  // namespace kahuna::actors
