#include "actors/disk/log_disk_actor.hpp"

#include <chrono>
#include <utility>

#include "actors/fatal.hpp"
#include "actors/post.hpp"
#include "messages/connection/caf_logger.hpp"

namespace kahuna::actors {

namespace {

using self_pointer = log_disk_handle::stateful_pointer<log_disk_state>;

//   - dies before the sync: nothing of the batch was promised to anybody.
//   - dies between the sync and its note: the note lags, which makes one check of the next start weaker.
//   - dies between the sync and log_batch_synced: the entries are there after a restart, promised or not, which Raft allows.
void write(self_pointer self, const log_batch& batch) {
  auto& state = self->state;
  const auto began = std::chrono::steady_clock::now();
  for (const auto& [partition, written] : batch.writes) state.device->add(partition, written);
  if (const auto failure = state.device->commit())
    die(status_of(*failure), "the log could not be written, so the node stops: " + failure->message);
  state.metrics->synced(batch.writes.size(), std::chrono::duration_cast<duration>(std::chrono::steady_clock::now() - began));
}

void write_and_tell(self_pointer self, const log_batch& batch) {
  write(self, batch);
  post(self, caf::actor_cast<log_writer_handle>(self->current_sender()), log_batch_synced{});
  self->state.device->note_commit();
}

// Ends each message. All of them come from the log_writer.
void write_what_came_meanwhile(self_pointer self) {
  while (const auto batch = self->state.next->take()) write_and_tell(self, *batch);
}

}  // namespace

log_disk_handle::behavior_type log_disk_actor(self_pointer self, std::shared_ptr<persistence::log_device> device, node_metrics* metrics,
                                              std::shared_ptr<next_log_batch> next) {
  die_on_exceptions(self);
  messages::turn_off_logger_of_this_thread();
  self->state.device = std::move(device);
  self->state.metrics = metrics;
  self->state.next = std::move(next);
  return {on_each<log_disk_message>(
      [=](const log_batch& batch) {
        self->state.next->begin();
        write_and_tell(self, batch);
        write_what_came_meanwhile(self);
      },
      [=](const remember_members& asked) {
        self->state.next->begin();
        if (!asked.met.empty())
          if (const auto failure = self->state.device->remember_members(asked.met))
            die(status_of(*failure), "the members could not be recorded, so the node stops: " + failure->message);
        std::visit([&](const auto& by) { post(by, members_remembered{asked.connection, asked.attempt}); }, asked.by);
        self->state.device->note_commit();
        write_what_came_meanwhile(self);
      },
      [=](const record_replica& record) {
        self->state.next->begin();
        if (const auto failure = self->state.device->record_replica(record.partition, record.is_hosted))
          die(status_of(*failure), "a replica could not be recorded, so the node stops: " + failure->message);
        post(self, record.by, replica_recorded{record.partition, record.is_hosted});
        self->state.device->note_commit();
        write_what_came_meanwhile(self);
      },
      [=](const stop&) { self->quit(); })};
}

}  // namespace kahuna::actors
