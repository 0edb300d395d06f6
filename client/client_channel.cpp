#include "client/client_channel.hpp"

#include <algorithm>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <variant>

#include "client/internal/answers.hpp"
#include "core/base/memory_claim.hpp"
#include "core/routing/partition_map.hpp"

namespace kahuna::client {

namespace {

struct clock_round {
  std::mutex mutex;
  std::size_t missing = 0;
  timestamp highest;
  std::optional<error> failure;
  std::function<void(result<timestamp>)> done;

  void take(kv::operation_response response) {
    const auto clock = answer_as<kv::clock_response>(std::move(response));
    {
      const std::lock_guard guard(mutex);
      if (clock)
        highest = std::max(highest, clock->now);
      else if (!failure)
        failure = clock.error();
      if (--missing != 0) return;
    }
    done(failure ? result<timestamp>(*failure) : result<timestamp>(highest));
  }
};

void ask_clocks(const client_channel& channel, const std::set<partition_id>& partitions,
                std::function<void(result<timestamp>)> done, const std::optional<key_range>& held) {
  if (partitions.empty()) return done(timestamp{});
  const auto round = std::make_shared<clock_round>();
  round->missing = partitions.size();
  round->done = std::move(done);
  for (const auto partition : partitions)
    channel.ask(kv::read_clock_request{partition, held},
                [round](kv::operation_response response) { round->take(std::move(response)); });
}

}  // namespace

void read_clocks(const client_channel& channel, std::function<void(result<timestamp>)> done,
                 const std::optional<key_range>& held) {
  std::set<partition_id> all;
  for (std::uint32_t p = 0; p < channel.slices.partitions; ++p) all.insert(partition_id{p});
  ask_clocks(channel, all, std::move(done), held);
}

void read_clocks_of(const client_channel& channel, std::span<const std::string> keys, kv::durability space,
                    std::function<void(result<timestamp>)> done) {
  if (space == kv::durability::etcd)
    return ask_clocks(channel, {routing::partition_of_bucket(channel.slices, routing::etcd_prefix)}, std::move(done),
                      std::nullopt);
  if (keys.empty() || keys.size() >= channel.slices.partitions) return read_clocks(channel, std::move(done), std::nullopt);
  // A transaction is acknowledged before all its partitions know its timestamp. A read of each key waits until they do.
  std::set<partition_id> partitions;
  for (const auto& key : keys) partitions.insert(channel.partition_of(key));
  const auto round = std::make_shared<clock_round>();
  round->missing = keys.size();
  round->done = [channel, partitions, done = std::move(done)](const result<timestamp>& waited) mutable {
    waited ? ask_clocks(channel, partitions, std::move(done), std::nullopt) : done(waited);
  };
  for (const auto& key : keys)
    channel.ask(kv::exists_request{.key = key}, [round](kv::operation_response response) {
      const auto* failure = std::get_if<error>(&response);
      // The read of that key will fail in the same way.
      const bool is_of_key =
          failure == nullptr || failure->code == errc::permission_denied || failure->code == errc::invalid_argument;
      round->take(is_of_key ? kv::clock_response{} : std::move(response));
    });
}

namespace {

// Used only by answers, which come on one thread.
struct held_pages {
  // A reader holds the page that it works on, and the one that it has read ahead.
  static constexpr std::size_t copies = 2;

  explicit held_pages(std::shared_ptr<memory_budget> budget) : claim(std::move(budget)) {}

  bool replace(partition_id partition, std::size_t bytes) {
    const auto weight = bytes > small_bytes_max ? copies * bytes : 0;
    auto& before = by_partition[partition];
    if (!claim.resize(claim.bytes() - before + weight)) return false;
    before = weight;
    return true;
  }

  memory_claim claim;
  std::map<partition_id, std::size_t> by_partition;
};

// nullopt: the request does not read a page.
std::optional<partition_id> partition_paged_by(const kv::operation& op) {
  if (const auto* scan = std::get_if<kv::scan_by_prefix_request>(&op)) return scan->partition;
  if (const auto* changes = std::get_if<kv::changes_request>(&op)) return changes->partition;
  return std::holds_alternative<kv::get_by_bucket_request>(op) ? std::optional(partition_id{}) : std::nullopt;
}

}  // namespace

client_channel counting_pages(client_channel channel, std::shared_ptr<memory_budget> budget) {
  channel.ask_within = [ask = std::move(channel.ask_within), held = std::make_shared<held_pages>(std::move(budget))](
                           kv::operation op, std::chrono::milliseconds timeout, client_channel::answered done) {
    const auto partition = partition_paged_by(op);
    if (!partition) return ask(std::move(op), timeout, std::move(done));
    // A request may wait for long after its watch has ended.
    ask(std::move(op), timeout, [weak = std::weak_ptr(held), partition, done = std::move(done)](kv::operation_response page) {
      const auto pages = std::holds_alternative<error>(page) ? nullptr : weak.lock();
      if (pages != nullptr && !pages->replace(*partition, kv::payload_bytes(page))) page = no_memory_left();
      done(std::move(page));
    });
  };
  return channel;
}

}  // namespace kahuna::client
