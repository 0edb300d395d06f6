#include "node/monitoring/disk_latency_monitor.hpp"

#include <chrono>
#include <utility>

namespace kahuna::node {

namespace {

constexpr std::chrono::milliseconds look_interval{100};
constexpr int looks_between_news = 10;

std::string milliseconds_of(duration d) {
  return std::to_string(std::chrono::duration_cast<std::chrono::milliseconds>(d).count());
}

}  // namespace

std::string hanging_text(const pace_reading& now) {
  return "the disk hangs: it has not answered for " +
         std::to_string(std::chrono::duration_cast<std::chrono::seconds>(now.waited).count()) + " s";
}

disk_latency_monitor::disk_latency_monitor(std::string data_dir, disk_pace_options options, event_log& events)
    : data_dir_(std::move(data_dir)), events_(events), pace_(options), thread_([this] { run(); }) {}

disk_latency_monitor::~disk_latency_monitor() {
  {
    const std::lock_guard lock(mutex_);
    is_stopping_ = true;
  }
  stopped_.notify_all();
  thread_.join();
}

pace_reading disk_latency_monitor::reading() const {
  const std::lock_guard lock(mutex_);
  return pace_.reading();
}

void disk_latency_monitor::tell(listener told) {
  const std::lock_guard lock(mutex_);
  told_ = std::move(told);
  if (told_) told_(pace_.reading());
}

void disk_latency_monitor::run() {
  std::unique_lock lock(mutex_);
  auto last = std::chrono::steady_clock::now();
  for (int looks = 1; !stopped_.wait_for(lock, look_interval, [this] { return is_stopping_; }); ++looks) {
    const auto now = std::chrono::steady_clock::now();
    const auto before = pace_.reading();
    pace_.look(calls_.look(), calls_.syncs(), std::chrono::duration_cast<duration>(now - std::exchange(last, now)));
    const auto reading = pace_.reading();
    if (told_ && (!reading.has_state_of(before) || looks % looks_between_news == 0)) told_(reading);
    // Logs last and without the lock, since the log may have to wait for the same disk.
    if (reading.is_hanging == before.is_hanging) {
      if (reading.is_hanging) hung_for_ = reading.waited;
      continue;
    }
    lock.unlock();
    say(reading);
    lock.lock();
  }
}

void disk_latency_monitor::say(const pace_reading& now) {
  if (!now.is_hanging)
    return events_.write(severity::info, "disk answers again",
                         {{"data_dir", data_dir_}, {"after_ms", milliseconds_of(hung_for_)}});
  hung_for_ = now.waited;
  events_.write(severity::error, "disk hangs",
                {{"data_dir", data_dir_},
                 {"for_ms", milliseconds_of(now.waited)},
                 {"what_to_do",
                  "check the disk and its connection; meanwhile the node leads no partition in which a majority of the "
                  "disks is healthy, and takes "
                  "part again automatically when this one answers"}});
}

}  // namespace kahuna::node
