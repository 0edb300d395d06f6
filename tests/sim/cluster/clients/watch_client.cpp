#include "tests/sim/cluster/clients/watch_client.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include "core/api/operation_routing.hpp"

namespace kahuna::testing {

namespace {

constexpr std::int64_t timeout_of_watch_us = 2'500'000;

// Written by these and other clients.
struct watched_range {
  kv::watched_kind kind;
  const char* name;
};
constexpr watched_range ranges[] = {
    {kv::watched_kind::prefix, ""},   {kv::watched_kind::prefix, "t"}, {kv::watched_kind::prefix, "w"},
    {kv::watched_kind::bucket, "t0"}, {kv::watched_kind::bucket, "w"}, {kv::watched_kind::key, "w/k0"},
    {kv::watched_kind::key, "t1/k0"}, {kv::watched_kind::key, "r0"},
};

}  // namespace

watch_client::watch_client(exchange& board, std::uint64_t id, coordination_history& told) : client(board, id), told_(told) {
  const auto& drawn = ranges[board.w.dice.below(std::size(ranges))];
  range_.kind = drawn.kind;
  range_.name = drawn.name;
  range_.watch = id;
}

// Mostly the last position. 1 is the beginning, 0 is now.
timestamp watch_client::draw_position(partition_id partition) {
  auto& w = board_.w;
  const auto& known = positions_[partition];
  if (known.empty() || w.dice.chance(1, 15)) return timestamp{w.dice.below(2)};
  return w.dice.chance(1, 8) ? known[w.dice.below(known.size())] : known.back();
}

void watch_client::begin_work() {
  is_idle_ = false;
  auto& w = board_.w;
  if (w.dice.chance(1, 3)) return write();
  auto asked = range_;
  if (asked.kind == kv::watched_kind::prefix)
    asked.partition = partition_id{static_cast<std::uint32_t>(w.draw(0, w.options.partitions - 1))};
  const auto partition =
      *kv::partition_of(routing::partition_map{0, static_cast<std::uint32_t>(w.options.partitions), 1, {}}, asked);
  asked.after = draw_position(partition);
  // A watch never goes back. If this one did, it would hold its old positions, and no history would ever be removed.
  if (const auto& known = positions_[partition]; asked.after != timestamp{} && (known.empty() || asked.after != known.back()))
    asked.watch = 0;
  asked.wait_ms = w.dice.chance(1, 4) ? 0 : static_cast<std::uint32_t>(w.draw(1, 1'200));
  asked.with_previous = w.dice.chance(1, 4);
  asked.latest = w.dice.chance(1, 6);
  asked.with_state = asked.kind == kv::watched_kind::key && asked.after == timestamp{} && w.dice.chance(1, 2);
  if (w.dice.chance(1, 8)) asked.until = clock_.last();
  const auto written_before = told_.acknowledged(partition);
  ask(asked, timeout_of_watch_us, [this, asked, partition, written_before](const outcome& o) {
    const auto* got = o.response ? std::get_if<kv::changes_response>(&*o.response) : nullptr;
    if (got != nullptr) {
      told_.watches.take_answer({"client " + std::to_string(id_), partition, asked, *got, written_before});
      positions_[partition].push_back(std::max(got->upto, got->oldest));
      board_.w.note(got->upto.value);
    }
    rest();
  });
}

void watch_client::write() {
  auto& w = board_.w;
  // Keys that are written only at first grow old enough to be forgotten.
  const bool is_early = w.options.rule_interval_ms != 0 && w.now() < 4'000'000;
  const auto number = std::to_string(w.dice.below(is_early ? 6 : 3));
  const auto key = (w.dice.chance(1, 4) ? "w/lower/k" : "w/k") + number;
  const auto length_ms = w.draw(1, 1'500);
  const auto kind = w.dice.below(10);
  kv::operation op;
  if (kind < 2)
    op = kv::delete_request{.key = key};
  else if (kind < 4)
    op = kv::extend_request{.key = key, .expires = std::chrono::milliseconds(length_ms)};
  else
    op = kv::set_request{
        .key = key, .value = std::to_string(w.now()), .expires = std::chrono::milliseconds(kind < 8 ? length_ms : 0)};
  ask(std::move(op), timeout_of_watch_us, [this](const outcome&) { rest(); });
}

}  // namespace kahuna::testing
