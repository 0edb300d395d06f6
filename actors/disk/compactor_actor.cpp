#include "actors/disk/compactor_actor.hpp"

#include <chrono>
#include <thread>
#include <utility>

#include "actors/fatal.hpp"
#include "actors/post.hpp"

namespace kahuna::actors {

namespace {

using self_pointer = compactor_handle::stateful_pointer<compactor_state>;
using persistence::merging;

constexpr std::chrono::seconds interval{1};
constexpr std::chrono::milliseconds merge_poll_interval{2};

// Makes the spare file, if the disk then stays well above its reserve.
void keep_spare(compactor_state& state, const disk_reading& disk) {
  auto& spare = state.settings->spare;
  const auto& marks = disk.marks;
  if (state.is_spare_impossible || marks.spare == 0 || disk.space.free_bytes < marks.spare + 2 * marks.reserve ||
      spare.exists())
    return;
  state.is_spare_impossible = !spare.make(marks.spare);
}

void merge(compactor_state& state, persistence::ordered_store& store, merging what) {
  const auto before = store.file_bytes();
  // The merge stays due if there is no room for it now.
  if (const auto failure = store.merge(what))
    return state.settings->events->write(severity::debug, "files not merged", {{"reason", failure->message}});
  const auto after = store.file_bytes();
  state.settings->events->write(severity::info, "files merged",
                                {{"bytes_before", std::to_string(before)}, {"bytes_after", std::to_string(after)}});
}

void on_tick(self_pointer self) {
  auto& state = self->state;
  const auto disk = state.settings->disk->last();
  keep_spare(state, disk);
  for (const auto& store : {state.settings->data, state.settings->log}) store->compact_what_fits();
  // The log merges as fast as it is written; merging what remains at rest pays only when space is short.
  const bool is_pressed = disk.room != routing::disk_room::enough;
  const auto what = is_pressed ? merging::where_due_when_pressed : merging::where_due;
  if (state.settings->data->is_compaction_due(what)) merge(state, *state.settings->data, what);
  if (is_pressed && state.settings->log->is_compaction_due(what)) merge(state, *state.settings->log, what);
  state.settings->disk->note_merged();
}

// Frees what a burst of writes takes only for a while: shortened logs, and data that is not yet merged and packed.
void free_space(compactor_state& state, std::chrono::steady_clock::time_point until) {
  // A failure leaves the merge due, and on_tick() reports it.
  static_cast<void>(state.settings->log->merge(merging::at_once));
  for (const auto& store : {state.settings->data, state.settings->log}) {
    store->compact_what_fits();
    while (store->is_merging() && std::chrono::steady_clock::now() < until) std::this_thread::sleep_for(merge_poll_interval);
  }
}

}  // namespace

compactor_handle::behavior_type compactor_actor(self_pointer self, std::shared_ptr<compactor_settings> settings) {
  die_on_exceptions(self);
  self->state.settings = std::move(settings);
  // Immediately: the disk may fill up within a second.
  post_to_self<compactor_message>(self, drain{});
  return {on_each<compactor_message>(
              [=](const compact_everything&) {
                auto& settings = *self->state.settings;
                // Data in memory must not count as growth.
                for (const auto& store : {settings.data, settings.log})
                  if (const auto failure = store->flush())
                    die(status_of(*failure), "the files could not be written out, so the node stops: " + failure->message);
                everything_compacted report{settings.data->file_bytes() + settings.log->file_bytes(), 0};
                for (const auto& store : {settings.data, settings.log}) merge(self->state, *store, merging::everything);
                report.bytes_after = settings.data->file_bytes() + settings.log->file_bytes();
                post(self, caf::actor_cast<cluster_handle>(self->current_sender()), report);
              },
              [=](const stop&) { self->quit(); },
              [=](const drain&) {
                on_tick(self);
                post_to_self<compactor_message>(self, drain{}, interval);
              }),
          [=](const make_room& asked) { free_space(self->state, asked.until); }};
}

}  // namespace kahuna::actors
