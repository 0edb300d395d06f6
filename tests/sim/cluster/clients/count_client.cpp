#include "tests/sim/cluster/clients/count_client.hpp"

namespace kahuna::testing {

namespace {

constexpr std::int64_t timeout_of_count_us = 2'500'000;

}  // namespace

void count_client::begin_work() {
  is_idle_ = false;
  const auto key = "c" + std::to_string(board_.w.dice.below(2));
  ask(kv::add_request{.key = key}, timeout_of_count_us, [this, key, began = board_.w.now()](const outcome& o) {
    auto& history = seen_[key];
    const auto* added = o.response ? std::get_if<kv::add_response>(&*o.response) : nullptr;
    if (added != nullptr && !added->is_added) throw violation("counter " + key + " has no room for one more");
    if (added != nullptr)
      history.answered.push_back({added->number, began, board_.w.now()});
    else if (o.may_be_applied)
      ++history.unknown;
    rest();
  });
}

}  // namespace kahuna::testing
