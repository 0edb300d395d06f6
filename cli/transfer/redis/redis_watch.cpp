#include "cli/transfer/redis/redis_watch.hpp"

#include <algorithm>
#include <utility>

#include "cli/transfer/backup_commands.hpp"
#include "core/base/text/units.hpp"

namespace kahuna::cli {

namespace {

constexpr std::uint64_t redis_batch_bytes_min = 16 << 10, redis_batch_bytes_max = 1 << 20;

// Redis's allocator rounds its buffers up, and the connection itself takes memory too.
constexpr std::uint64_t redis_memory_for(std::uint64_t reply_bytes) { return 2 * reply_bytes + (128 << 10); }

}  // namespace

std::optional<error> redis_watch::on_overview(redis_overview now) {
  if (latest_) {
    if (now.run_id != latest_->run_id)
      return error{errc::aborted,
                   "Redis has restarted, or its address now leads to another server; check that it has its keys"};
    // CONFIG RESETSTAT sets the count back to 0.
    evicted_ += now.evicted_keys - (now.evicted_keys >= latest_->evicted_keys ? latest_->evicted_keys : 0);
    has_heard_primary_ = has_heard_primary_ || now.replica_offset != latest_->replica_offset;
  }
  if (now.is_link_down) staleness_ = "this Redis is a replica that has lost the link to its primary";
  latest_ = std::move(now);
  if (auto doubt = why_doubtful()) return doubt;
  return why_no_room(redis_batch_bytes_min);
}

std::optional<error> redis_watch::on_silent_primary(int seconds) {
  staleness_ = "this Redis is a replica that has received nothing from its primary for " + std::to_string(seconds) + " s";
  return why_doubtful();
}

bool redis_watch::awaits_primary() const { return latest_->replica_offset && !has_heard_primary_ && staleness_.empty(); }

// By default, a replica ignores its `maxmemory`.
std::optional<std::uint64_t> redis_watch::room_bytes() const {
  if (latest_->memory_bytes_max == 0 || latest_->is_replica) return std::nullopt;
  return latest_->memory_bytes_max - std::min(latest_->memory_bytes, latest_->memory_bytes_max);
}

// A server that evicts nothing gets small batches too, because it refuses writes while it is above its limit.
std::uint64_t redis_watch::batch_bytes() const {
  const auto room = room_bytes();
  return room ? std::clamp(*room / 8, redis_batch_bytes_min, redis_batch_bytes_max) : redis_batch_bytes_max;
}

std::optional<error> redis_watch::why_no_room(std::uint64_t reply_bytes) const {
  const auto room = room_bytes();
  if (accepts_doubts_ || !latest_->evicts || !room || *room >= redis_memory_for(reply_bytes)) return std::nullopt;
  return error{errc::aborted, "Redis has " + format_bytes(*room) + " left below its maxmemory, and might evict keys to make " +
                                  format_bytes(redis_memory_for(reply_bytes)) +
                                  " of room for its replies; raise its maxmemory, or accept evictions by adding: anyway"};
}

std::optional<error> redis_watch::why_doubtful() const {
  if (accepts_doubts_) return std::nullopt;
  if (!staleness_.empty())
    return error{errc::aborted, staleness_ + "; import from the primary, or accept outdated keys by adding: anyway"};
  if (evicted_ != 0)
    return error{errc::aborted, evictions_in_words() + "; raise its maxmemory, or accept evictions by adding: anyway"};
  return std::nullopt;
}

std::vector<std::string> redis_watch::doubts() const {
  std::vector<std::string> all;
  if (!staleness_.empty()) all.push_back(staleness_ + ", so its keys may be outdated");
  if (evicted_ != 0) all.push_back(evictions_in_words());
  return all;
}

std::string redis_watch::evictions_in_words() const {
  return "Redis has evicted " + number_of(evicted_, "key") + " since this command began";
}

// SCAN returns the keys in a random order, so one page tells how long the names of the next will be.
std::uint64_t next_scan_count(std::uint64_t count, std::uint64_t page_bytes, std::uint64_t batch_bytes) {
  constexpr std::uint64_t count_max = 1000;
  return std::clamp<std::uint64_t>(count * (batch_bytes / 2) / (page_bytes + 1), 1, std::min(2 * count, count_max));
}

}  // namespace kahuna::cli
