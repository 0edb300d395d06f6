// Reads the keys of a running Redis in batches, and tells which of them the Redis port cannot store.
//
// It asks for the server's state after each batch, and ends if redis_watch.hpp says so. If the connection is lost, it connects
// again and repeats the step. A cursor of SCAN stays valid as long as the server's process is the same.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "cli/transfer/redis/redis_keys.hpp"
#include "cli/transfer/redis/redis_watch.hpp"

namespace kahuna::cli {

class redis_server {
 public:
  // Once `is_stopped` returns true, nothing is waited for or repeated.
  redis_server(redis_login login, const kv::limits& bounds, bool accepts_doubts, std::function<bool()> is_stopped);

  // This must succeed before any other call.
  std::optional<error> inspect();
  const redis_watch& watch() const { return watch_; }

  // A replica takes a minute to notice that its primary is gone. This waits until it has received something since inspect().
  std::optional<error> await_primary();

  // Calls `take` with each batch, which may be empty, until that returns false. Every key that exists all the while comes at
  // least once. It comes again only if Redis shrinks its table meanwhile.
  using batch_taker = std::function<bool(std::vector<redis_entry>)>;
  std::optional<error> read(const redis_selection& wanted, const batch_taker& take);

 private:
  // Runs a step, and repeats it on a new connection if that is lost.
  std::optional<error> persist(const std::function<std::optional<error>()>& step);
  std::optional<error> connect();
  std::optional<error> read_overview();
  result<std::vector<redis_entry>> read_values(const redis_selection& wanted, std::span<const scanned_key> keys);

  const redis_login login_;
  const std::size_t reply_bytes_max_;
  const std::function<bool()> is_stopped_;
  redis_watch watch_;
  std::optional<redis_connection> connection_;
  std::optional<std::uint32_t> database_;
  std::string cursor_ = "0";
  bool has_answered_ = false;
};

}  // namespace kahuna::cli
