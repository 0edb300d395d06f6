#include "tests/sim/cluster/clients/snapshot_reader.hpp"

#include <ranges>
#include <utility>
#include <vector>

#include "core/base/test_hooks/sometimes.hpp"

namespace kahuna::testing {

kahuna::client::client_channel snapshot_reader::channel() {
  const auto ask_within = [this](kv::operation op, std::chrono::milliseconds timeout, auto done) {
    ask(std::move(op), duration(timeout).count(), [done = std::move(done)](const outcome& o) {
      done(o.response.value_or(error{errc::unavailable, "no partition has answered"}));
    });
  };
  return {.ask_within = ask_within,
          .slices = {static_cast<std::uint32_t>(board_.w.options.partitions)},
          .timeout = std::chrono::seconds(2)};
}

void snapshot_reader::begin_work() {
  is_idle_ = false;
  auto& w = board_.w;
  work_ = {};
  work_.began = w.now();
  work_.is_snapshot = true;
  for (int bucket = 0; bucket < append_client::buckets; ++bucket)
    for (int key = 0; key < append_client::keys_per_bucket; ++key) work_.reads[append_client::key_name(bucket, key)] = {};
  if (w.dice.chance(1, 3)) {
    work_.note = "a get of several keys";
    // A few keys lack the partition that has decided a transaction.
    while (work_.reads.size() > 2 && !w.dice.chance(1, 10))
      work_.reads.erase(std::next(work_.reads.begin(), static_cast<std::ptrdiff_t>(w.dice.below(work_.reads.size()))));
    const auto keys = work_.reads | std::views::keys | std::ranges::to<std::vector>();
    return kahuna::client::read_clocks_of(channel(), keys, kv::durability::persistent,
                                          [this](const result<timestamp>& now) { now ? get_all(*now) : end_work(false); });
  }
  work_.note = "a scan";
  // Short pages make the scan outlast some transactions.
  const kahuna::client::list_options options{.limit = static_cast<std::uint32_t>(w.dice.below(3))};
  reading_ = std::make_shared<kahuna::client::prefix_reading>(
      channel(), kahuna::client::list_query{kahuna::client::list_kind::scan, "t", options});
  scan();
}

void snapshot_reader::scan() {
  reading_->next([this](const result<std::vector<kv::listed_key>>& batch) {
    if (!batch || batch->empty()) return end_work(batch.has_value());
    for (const auto& item : *batch)
      if (work_.reads.contains(item.key)) work_.reads[item.key] = append_client::parse(item.value.view());
    scan();
  });
}

void snapshot_reader::get_all(timestamp moment) {
  struct tally {
    std::size_t missing = 0;
    bool is_whole = true;
  };
  const auto answers = std::make_shared<tally>(work_.reads.size());
  for (const auto& key : work_.reads | std::views::keys)
    channel().ask(kv::get_request{.key = key, .as_of = moment}, [this, key, answers](const kv::operation_response& response) {
      const auto* got = std::get_if<kv::get_response>(&response);
      if (got != nullptr) work_.reads[key] = append_client::parse(got->value.view());
      answers->is_whole &= got != nullptr;
      if (--answers->missing == 0) end_work(answers->is_whole);
    });
}

void snapshot_reader::end_work(bool is_whole) {
  if (is_whole) {
    KAHUNA_SOMETIMES("client.snapshot_read");
    work_.ended = board_.w.now();
    work_.ended_as = append_transaction::outcome::committed;
    history_.add(work_);
  }
  rest();
}

}  // namespace kahuna::testing
