#include "tests/support/loads/recorded_load.hpp"

#include <chrono>
#include <utility>

#include "core/base/prng.hpp"
#include "tests/support/loads/load_pace.hpp"
#include "tests/support/loads/register_load.hpp"

namespace kahuna::testing {

namespace {

constexpr int writers = 2;
constexpr std::uint64_t keys = 40;
constexpr std::chrono::milliseconds pause_between_writes{2};
constexpr std::chrono::milliseconds tick{20};
constexpr int burst_steps = 25;
constexpr std::chrono::milliseconds timeout_of_watch{100};

std::string key_name(std::uint64_t number) { return "b" + std::to_string(number % 7) + "/k" + std::to_string(number); }

}  // namespace

recorded_load::recorded_load(const std::vector<std::string>& endpoints, const std::filesystem::path& certs, bool is_paced)
    : is_paced_(is_paced),
      clients_([&] {
        std::vector<client::client> all;
        for (int i = 0; i < writers + 2; ++i)
          all.push_back(connect_or_fail(endpoints, std::chrono::milliseconds(10'000), certs));
        return all;
      }()),
      watch_(clients_.back().watch({.prefix = "", .with_state = true, .order = client::watch_order::all})) {
  follower_ = std::thread([this] { follow(); });
  for (int i = 0; i < writers; ++i) writers_.emplace_back([this, i] { write(static_cast<std::uint64_t>(i) + 1); });
  writers_.emplace_back([this] { write_to_etcd(); });
}

void recorded_load::write(std::uint64_t seed) {
  prng draw(seed);
  auto& connection = clients_[seed - 1];
  load_pace pace(burst_steps, tick);
  for (std::uint64_t number = 1; !is_over_; ++number) {
    const auto key = key_name(draw.below(keys));
    const auto value = std::to_string(seed) + "." + std::to_string(number);
    // The watch reports the result.
    switch (draw.below(5)) {
      case 0:
        static_cast<void>(connection.erase({.key = key}));
        break;
      case 1:
        static_cast<void>(connection.run_transaction([&](client::transaction& open) -> std::optional<error> {
          for (const auto& name : {key, key_name(number)})
            if (auto done = open.set({.key = name, .value = value}); !done) return done.error();
          return std::nullopt;
        }));
        break;
      default:
        static_cast<void>(connection.set({.key = key, .value = value}));
    }
    std::this_thread::sleep_for(pause_between_writes);
    if (is_paced_) pace.rest();
  }
}

void recorded_load::write_to_etcd() {
  prng draw(99);
  auto& connection = clients_[writers];
  constexpr auto space = kv::durability::etcd;
  load_pace pace(burst_steps, tick);
  for (std::uint64_t number = 1; !is_over_; ++number) {
    const auto key = "e" + std::to_string(draw.below(keys));
    const auto value = std::to_string(number);
    if (draw.below(4) == 0) {
      const auto done = connection.erase({.key = key, .space = space});
      if (!done) unsure_.insert(key);
      if (done && done->is_deleted) of_etcd_[key][done->modified] = std::nullopt;
    } else {
      const auto done = connection.set({.key = key, .value = value, .space = space});
      if (!done) unsure_.insert(key);
      if (done) of_etcd_[key][done->modified] = value;
    }
    std::this_thread::sleep_for(pause_between_writes);
    if (is_paced_) pace.rest();
  }
}

void recorded_load::follow() {
  const auto take = [&](const result<client::watch_batch>& batch) {
    if (!batch) return false;
    for (const auto& change : batch->changes) {
      const bool is_there = change.kind == kv::change_kind::set || change.kind == kv::change_kind::present;
      own_[change.key][change.modified] = is_there ? std::optional(change.value.str()) : std::nullopt;
    }
    return true;
  };
  while (!is_written_)
    if (!take(watch_.next(timeout_of_watch))) return;
  take(watch_.sync());
}

void recorded_load::stop() {
  is_over_ = true;
  for (auto& writer : writers_) writer.join();
  writers_.clear();
  is_written_ = true;
  if (follower_.joinable()) follower_.join();
}

recorded_load::state recorded_load::at(timestamp moment, kv::durability space) const {
  state there;
  for (const auto& [key, versions] : space == kv::durability::etcd ? of_etcd_ : own_) {
    const auto later = versions.upper_bound(moment);
    if (later == versions.begin() || unsure_.contains(key)) continue;
    if (const auto& value = std::prev(later)->second) there[key] = *value;
  }
  return there;
}

std::size_t recorded_load::changes() const {
  std::size_t count = 0;
  for (const auto* all : {&own_, &of_etcd_})
    for (const auto& [key, versions] : *all) count += versions.size();
  return count;
}

}  // namespace kahuna::testing
