// Judges what a Redis server says about itself during an import: how much it may be asked for at a time, and whether its keys
// are complete and current. Pure.
//
// Redis counts the replies that it has not sent yet toward its `maxmemory`, so a reader can make it evict keys.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cli/transfer/redis/redis_replies.hpp"

namespace kahuna::cli {

class redis_watch {
 public:
  // With `accepts_doubts`, only a change of the server ends the import, and the rest is left to doubts().
  explicit redis_watch(bool accepts_doubts) : accepts_doubts_(accepts_doubts) {}

  // Both return an error if the import must end.
  std::optional<error> on_overview(redis_overview now);
  std::optional<error> on_silent_primary(int seconds);

  // The following four require an overview.
  const redis_overview& latest() const { return *latest_; }
  // Whether the server is a replica that has received nothing since the first overview, although it calls its link intact.
  bool awaits_primary() const;
  // Returns how many bytes of replies may be asked for at a time. A larger value is asked for alone.
  std::uint64_t batch_bytes() const;
  std::optional<error> why_no_room(std::uint64_t reply_bytes) const;

  // Returns a sentence for each reason why the server's keys may be outdated or incomplete.
  std::vector<std::string> doubts() const;

 private:
  // nullopt: the server has no limit.
  std::optional<std::uint64_t> room_bytes() const;
  std::optional<error> why_doubtful() const;
  std::string evictions_in_words() const;

  bool accepts_doubts_;
  std::optional<redis_overview> latest_;
  bool has_heard_primary_ = false;
  std::string staleness_;  // why its keys were not current at some time; empty: they always were
  std::uint64_t evicted_ = 0;
};

// Returns the COUNT for the next SCAN, given that of the last one and the bytes of its reply. The first COUNT is 1.
std::uint64_t next_scan_count(std::uint64_t count, std::uint64_t page_bytes, std::uint64_t batch_bytes);

}  // namespace kahuna::cli
