// Reads all table files of a node again and again, slowly and on a thread of its own, so that damage is found while the other
// replicas are still whole (docs/operate/failures.md).
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "persistence/fatal_handler.hpp"
#include "persistence/ordered_store.hpp"

namespace kahuna::node {

class file_checker {
 public:
  static constexpr std::uint64_t bytes_per_second = 4 << 20;
  // A node that restarts often must get to its first round all the same.
  static constexpr std::chrono::milliseconds first_pause_max = std::chrono::minutes(1);

  // Other threads may read its figures before it begins.
  file_checker() = default;
  ~file_checker();
  file_checker(const file_checker&) = delete;
  file_checker& operator=(const file_checker&) = delete;

  // `pause`: between two rounds. `damaged` is called on the checker's thread, for the first damaged file of a round.
  void begin(std::vector<std::shared_ptr<persistence::ordered_store>> stores, std::chrono::milliseconds pause,
             persistence::damage_handler damaged);
  // Ends the thread soon, without waiting for it.
  void stop();

  std::uint64_t bytes_read() const { return bytes_read_; }
  // The Unix time at which the last round ended that found every file whole; 0: there was none since the start.
  std::uint64_t finished_ms() const { return finished_ms_; }

 private:
  // Returns false once the checker is stopped.
  bool wait(std::chrono::microseconds time);
  void check_all();
  std::optional<error> why_damaged(const persistence::ordered_store& store, const std::string& path);

  std::vector<std::shared_ptr<persistence::ordered_store>> stores_;
  persistence::damage_handler damaged_;
  std::atomic<std::uint64_t> bytes_read_{0};
  std::atomic<std::uint64_t> finished_ms_{0};
  std::mutex mutex_;
  std::condition_variable stopped_;
  bool is_stopping_ = false;
  std::thread thread_;
};

}  // namespace kahuna::node
