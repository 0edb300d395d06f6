#include "tests/sim/cluster/clients/mode_client.hpp"

#include <variant>

#include "core/api/operation_routing.hpp"
#include "core/base/test_hooks/sometimes.hpp"

namespace kahuna::testing {

namespace {

constexpr std::int64_t timeout_of_operator_us = 1'000'000;
constexpr std::int64_t pause_between_writes_us = 300'000;
constexpr int writes_max = 6;

bool is_done(const outcome& o) { return o.response && std::holds_alternative<kv::mode_response>(*o.response); }

}  // namespace

void mode_client::begin_work() {
  is_idle_ = false;
  auto& w = board_.w;
  const routing::partition_map map{0, static_cast<std::uint32_t>(w.options.partitions), 1, {}};
  key_ = "mode" + std::to_string(w.dice.below(100));
  order_.partition = routing::partition_of_key(map, key_);
  // The observer compares the digests.
  if (w.options.verifies)
    return ask(kv::mode_request{.partition = order_.partition, .begins_verification = true}, timeout_of_operator_us,
               [this](const outcome&) { board_.w.at(board_.w.draw(0, pause_between_writes_us), [this] { rest(); }); });
  order_.mode = kv::partition_mode::read_only;
  ask(order_, timeout_of_operator_us, [this](const outcome& o) {
    writes_left_ = is_done(o) ? 1 + static_cast<int>(board_.w.dice.below(writes_max)) : 0;
    write();
  });
}

void mode_client::write() {
  if (writes_left_-- <= 0) return reopen();
  ask(kv::set_request{.key = key_, .value = "v"}, timeout_of_operator_us, [this](const outcome& o) {
    const auto* written = o.response ? std::get_if<kv::set_response>(&*o.response) : nullptr;
    if (written != nullptr && written->is_set)
      throw violation("mode: partition " + std::to_string(order_.partition.value) +
                      " had answered that it is read-only, and took " + key_);
    KAHUNA_SOMETIMES("mode.writes_met_a_closed_partition");
    board_.w.at(board_.w.draw(0, pause_between_writes_us), [this] { write(); });
  });
}

// Repeated until it is done, since other clients need the partition.
void mode_client::reopen() {
  order_.mode = kv::partition_mode::open;
  ask(order_, timeout_of_operator_us, [this](const outcome& o) { is_done(o) ? rest() : reopen(); });
}

}  // namespace kahuna::testing
