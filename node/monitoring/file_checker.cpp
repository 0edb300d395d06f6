#include "node/monitoring/file_checker.hpp"

#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <utility>

#include "messages/wall_clock.hpp"
#include "persistence/rocksdb/table_check.hpp"

namespace kahuna::node {

file_checker::~file_checker() {
  stop();
  if (thread_.joinable()) thread_.join();
}

void file_checker::begin(std::vector<std::shared_ptr<persistence::ordered_store>> stores, std::chrono::milliseconds pause,
                         persistence::damage_handler damaged) {
  stores_ = std::move(stores);
  damaged_ = std::move(damaged);
  thread_ = std::thread([this, pause] {
    for (auto next = std::min(pause, first_pause_max); wait(next); next = pause) check_all();
  });
}

void file_checker::stop() {
  const std::lock_guard lock(mutex_);
  is_stopping_ = true;
  stopped_.notify_all();
}

bool file_checker::wait(std::chrono::microseconds time) {
  std::unique_lock lock(mutex_);
  return !stopped_.wait_for(lock, time, [this] { return is_stopping_; });
}

// Files that are written during a round belong to the next one.
void file_checker::check_all() {
  bool is_complete = true;
  for (const auto& store : stores_)
    for (const auto& path : store->table_files()) {
      if (!wait({})) return;
      const auto failure = why_damaged(*store, path);
      if (failure && failure->code == errc::data_corrupted) return damaged_(*failure);
      is_complete &= !failure;
    }
  if (is_complete) finished_ms_ = unix_now_ms();
}

std::optional<error> file_checker::why_damaged(const persistence::ordered_store& store, const std::string& path) {
  // An open file keeps its space after a merge has deleted it.
  const auto go_on = [&](std::size_t bytes) {
    bytes_read_ += bytes;
    return wait(std::chrono::microseconds(bytes * 1'000'000 / bytes_per_second)) && ::access(path.c_str(), F_OK) == 0;
  };
  auto failure = persistence::check_table(path, go_on);
  if (!failure || std::ranges::count(store.table_files(), path) == 0) return std::nullopt;
  // The node reports a data directory that was deleted as a whole in its own words.
  if (::access(std::filesystem::path(path).parent_path().c_str(), F_OK) != 0) failure->code = errc::unavailable;
  return failure;
}

}  // namespace kahuna::node
