// The read_attempt of the calling thread, and the fetches for what the ordered stores miss in it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "core/base/read_attempt.hpp"
#include "persistence/ordered_store.hpp"

namespace kahuna::persistence {

// nullptr: reads wait for the disk.
read_attempt* current_attempt();
// Returns the former one.
read_attempt* exchange_attempt(read_attempt* attempt);

// While this exists, reads wait even within an attempt. It is for reads whose errors are not reported.
class waiting_reads {
 public:
  waiting_reads() : former_(exchange_attempt(nullptr)) {}
  waiting_reads(const waiting_reads&) = delete;
  waiting_reads& operator=(const waiting_reads&) = delete;
  ~waiting_reads() { exchange_attempt(former_); }

 private:
  read_attempt* const former_;
};

// The message of a read that has missed.
inline constexpr std::string_view not_in_memory = "the record is not in memory";

// Requires a current attempt.
void note_missed_get(const ordered_store& store, family f, std::string_view key);

// Follows a cursor's moves, so that a fetch can repeat them and go further.
class cursor_trail {
 public:
  cursor_trail(const ordered_store& store, family f, stepping steps) : store_(store), family_(f), steps_(steps) {}

  void note_seek(std::string_view key, bool is_backward);
  void note_next() {
    ++nexts_;
    ++moves_;
  }
  // Requires a current attempt. `wants_one`: the cursor looks for one version of a key, so its first miss fetches no further
  // ones.
  void note_miss(const key_range& range, bool wants_one) const;

 private:
  const ordered_store& store_;
  const family family_;
  const stepping steps_;
  std::string sought_;
  bool is_backward_ = false;
  std::size_t nexts_ = 0;  // since the last seek
  std::size_t moves_ = 0;
};

}  // namespace kahuna::persistence
