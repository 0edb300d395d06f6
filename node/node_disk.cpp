#include <signal.h>
#include <sys/stat.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <cstdio>

#include "actors/disk/log_disk_actor.hpp"
#include "actors/disk/monitored_log_device.hpp"
#include "actors/post.hpp"
#include "node/node_parts.hpp"
#include "persistence/disk_space.hpp"

namespace kahuna::node {

namespace {

// The usual limit of the log's wait for merges; less than an election timeout, since votes wait too.
constexpr std::chrono::milliseconds room_wait_max{250};
// A node that might otherwise have to stop waits this many times as long.
constexpr int pressed_wait_factor = 4;

// A message for operators; empty: there is enough space.
std::string trouble_of(const actors::disk_reading& disk) {
  const auto free = std::to_string(disk.space.free_bytes >> 20) + " MiB are free; free some space";
  switch (disk.room) {
    case routing::disk_room::enough:
      return {};
    case routing::disk_room::tight:
      return "the disk is tight, so history may be removed early: " + free;
    case routing::disk_room::full:
      return "the disk is full: " + free;
    case routing::disk_room::out:
      return "the disk is full, so the node stops: " + free;
  }
  return {};
}

// Global, since the process may be told to end before a running_node exists.
std::atomic<int> process_status{0};

}  // namespace

// Reports that the data directory was deleted or replaced: the node continues with open files, whose data is lost when it ends.
void running_node::implementation::watch_directory() {
  struct stat found{};
  const bool is_there = ::stat(options.data_dir.c_str(), &found) == 0;
  if (directory_inode == 0 && is_there) directory_inode = found.st_ino;
  const bool is_gone = !is_there || found.st_ino != directory_inode;
  if (is_directory_gone.exchange(is_gone) == is_gone) return;
  events->write(is_gone ? severity::warn : severity::info, "data directory",
                {{"state", is_gone ? "deleted" : "there"}, {"data_dir", options.data_dir}});
  actors::post(
      cluster,
      actors::trouble_told{"data directory",
                           !is_gone ? ""
                                    : "the data directory " + options.data_dir +
                                          " was deleted while the node runs, so its data will be lost when it stops; while the "
                                          "other nodes are healthy, stop it and start it with --rejoin"});
}

void running_node::implementation::watch_disk() {
  disk = std::make_unique<actors::disk_monitor>(
      [this] {
        if (directory) watch_directory();
        const auto space = persistence::space_of(options.data_dir);
        if (space && directory) {
          const auto kept = routing::marks_of(space->total_bytes, options.disk_reserve_bytes).left_by_merges();
          directory->room()->allow(space->free_bytes, kept);
        }
        return space;
      },
      [this] { return directory && (directory->data()->is_merging() || directory->log_files()->is_merging()); },
      options.disk_reserve_bytes);
  disk->tell([this](const actors::disk_reading& now) { on_room(now); });
}

void running_node::implementation::spawn_disk_actors() {
  data_keeper = system.spawn<caf::detached>(actors::data_keeper_actor, directory->data());
  compactor = system.spawn<caf::detached>(
      actors::compactor_actor,
      std::make_shared<actors::compactor_settings>(actors::compactor_settings{
          directory->data(), directory->log_files(), persistence::spare_file(options.data_dir), disk.get(), events.get()}));
  const auto await_room = [this] {
    const caf::scoped_actor asking(system);
    const auto now = disk->last();
    const auto wait = now.space.free_bytes < now.marks.reserve / 4 * 3 ? pressed_wait_factor * room_wait_max : room_wait_max;
    asking->request(compactor, wait, actors::make_room{std::chrono::steady_clock::now() + wait})
        .receive([] {}, [](const caf::error&) {});
  };
  const auto device = std::make_shared<actors::monitored_log_device>(directory->log(), disk.get(), await_room);
  const auto next = std::make_shared<actors::next_log_batch>();
  const auto log_disk = system.spawn<caf::detached>(actors::log_disk_actor, device, &metrics, next);
  log_writer = system.spawn(actors::log_writer_actor, log_disk, &metrics, data_keeper, budget.log_bytes_to_flush, next);
}

// Called from any thread.
void running_node::implementation::on_room(const actors::disk_reading& now) {
  const auto mib = [](std::uint64_t bytes) { return std::to_string(bytes >> 20); };
  const bool is_fine = now.room == routing::disk_room::enough;
  events->write(is_fine ? severity::info : severity::warn, "disk room",
                {{"state", routing::to_string(now.room)},
                 {"free_mib", mib(now.space.free_bytes)},
                 {"reserve_mib", mib(now.marks.reserve)}});
  actors::post(cluster, actors::trouble_told{"disk", trouble_of(now)});
  actors::post(cluster, actors::disk_changed{});
  // Makes the log release space.
  if (!is_fine && data_keeper) actors::post(data_keeper, actors::log_grown{});
  if (now.room != routing::disk_room::out || process_status.exchange(out_of_room) == out_of_room) return;
  std::fprintf(
      stderr,
      "kahuna-node: %s: No space left on device: %s MiB are free; the node stops while it still can; free some space, then "
      "start it again\n",
      options.data_dir.c_str(), mib(now.space.free_bytes).c_str());
  ::kill(::getpid(), SIGTERM);
}

int running_node::exit_status() { return process_status; }

}  // namespace kahuna::node
