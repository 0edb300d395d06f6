#include "tests/sim/cluster/world.hpp"

#include <algorithm>
#include <utility>

namespace kahuna::testing {

void world::at(std::int64_t delay_us, event what, code_place where) {
  heap_.push_back({now_ + delay_us, ++last_order_, std::move(what), where});
  std::push_heap(heap_.begin(), heap_.end(), is_later);
}

void world::every(int interval_ms, event what, code_place where) {
  if (interval_ms == 0) return;
  at(draw(1, 2 * interval_ms) * 1'000, [this, interval_ms, what, where] {
    if (!is_faulty) return;
    what();
    every(interval_ms, what, where);
  }, where);
}

void world::run_until(std::int64_t until) {
  while (!heap_.empty() && heap_.front().at <= until) {
    std::pop_heap(heap_.begin(), heap_.end(), is_later);
    auto due = std::move(heap_.back());
    heap_.pop_back();
    now_ = due.at;
    due.what();
    note(static_cast<std::uint64_t>(now_));
    note(last_order_);
    note(prng(dice).next());
    if (trace != nullptr) trace->push_back({now_, due.where, digest_});
  }
  now_ = until;
}

}  // namespace kahuna::testing
