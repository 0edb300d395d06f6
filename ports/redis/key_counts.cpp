#include "ports/redis/key_counts.hpp"

#include <algorithm>
#include <cmath>
#include <utility>

#include "core/redis/storage.hpp"
#include "core/routing/partition_map.hpp"
#include "messages/wall_clock.hpp"

namespace kahuna::ports::redis {

namespace {

constexpr std::uint32_t page_keys = 128;  // of each partition
constexpr std::chrono::seconds count_pause_min{5};
constexpr int pause_per_count = 50;

}  // namespace

std::string hidden_prefix(std::uint8_t database) { return kahuna::redis::stored_key(database, routing::reserved_prefix); }

client::list_options walk_options(std::uint8_t database) {
  return {.space = kahuna::redis::space_of(database), .limit = page_keys, .omits_values = true, .resumes = true};
}

// Counts one database after the other.
struct key_counts::round : std::enable_shared_from_this<round> {
  std::shared_ptr<key_counts> counts;
  std::shared_ptr<common::principal> by;
  std::function<void()> done;
  databases left;
  std::shared_ptr<client::prefix_reading> reading;
  figures counted;
  clock::time_point began;

  void begin() {
    if (left.empty()) return done();
    counted = {};
    began = clock::now();
    reading = by->cluster.read_prefix(kahuna::redis::stored_key(left.back(), ""), walk_options(left.back()));
    read();
  }

  void read() {
    reading->next([self = shared_from_this()](const result<std::vector<kv::listed_key>>& batch) {
      if (batch && !batch->empty()) return self->add(*batch);
      self->counts->note(self->left.back(), batch ? std::optional(self->counted) : std::nullopt, clock::now() - self->began);
      self->left.pop_back();
      self->begin();
    });
  }

  void add(const std::vector<kv::listed_key>& batch) {
    const auto hidden = hidden_prefix(left.back());
    const std::uint64_t now_ms = unix_now_ms();
    for (const auto& item : batch) {
      if (item.key.starts_with(hidden)) continue;
      ++counted.keys;
      counted.expiring += item.expires_at_ms != 0;
      counted.lifetimes_ms += static_cast<double>(std::max(item.expires_at_ms, now_ms) - now_ms);
    }
    read();
  }
};

void key_counts::renew(const databases& wanted, std::shared_ptr<common::principal> by, std::function<void()> done) {
  const auto next = std::make_shared<round>();
  next->counts = shared_from_this();
  next->by = std::move(by);
  next->done = std::move(done);
  {
    const std::lock_guard guard(mutex_);
    for (const auto database : wanted) {
      auto& due = entries_[database].due;
      if (due > clock::now()) continue;
      due = clock::time_point::max();
      next->left.push_back(database);
    }
  }
  // Most applications use the first databases.
  std::ranges::reverse(next->left);
  next->begin();
}

// A count that has failed leaves the former one.
void key_counts::note(std::uint8_t database, const std::optional<figures>& counted, clock::duration taken) {
  const std::lock_guard guard(mutex_);
  auto& known = entries_[database];
  known.due = clock::now() + std::max<clock::duration>(count_pause_min, counted ? pause_per_count * taken : taken);
  if (counted) known.counted = *counted;
}

std::string key_counts::lines(const databases& wanted) const {
  const std::lock_guard guard(mutex_);
  std::string text;
  for (const auto& [database, known] : entries_) {
    const auto& [keys, expiring, lifetimes_ms] = known.counted;
    if (keys == 0 || std::ranges::count(wanted, database) == 0) continue;
    const auto mean_ms = expiring == 0 ? 0 : std::llround(lifetimes_ms / static_cast<double>(expiring));
    text += "db" + std::to_string(database) + ":keys=" + std::to_string(keys) + ",expires=" + std::to_string(expiring) +
            ",avg_ttl=" + std::to_string(mean_ms) + "\r\n";
  }
  return text;
}

}  // namespace kahuna::ports::redis
