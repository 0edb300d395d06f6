#include "tests/sim/cluster/clients/lock_client.hpp"

#include <algorithm>

namespace kahuna::testing {

namespace {

constexpr std::int64_t ms = 1'000;
constexpr std::int64_t patience_us = 2'500 * ms;

}  // namespace

void lock_client::begin_work() {
  is_idle_ = false;
  key_ = "lock" + std::to_string(id_) + '-' + std::to_string(next_lock_++);
  length_us_ = board_.w.draw(300, 4'000) * ms;
  asked_at_ = board_.w.now();
  ask(kv::set_request{.key = key_, .value = "held", .if_absent = true, .expires = std::chrono::milliseconds(length_us_ / ms)},
      patience_us, [this, asked_ms = static_cast<std::int64_t>(wall_ms())](const outcome& o) {
        const auto* set = o.response ? std::get_if<kv::set_response>(&*o.response) : nullptr;
        if (set == nullptr) return rest();
        if (!set->is_set) throw violation("lock " + key_ + " is held, although only its client asks for it");
        granted_at_ = board_.w.now();
        // A library that has only heard from a node whose machine stood still believes that it is earlier.
        asked_at_ -= std::max<std::int64_t>(0, asked_ms - static_cast<std::int64_t>(unix_ms(o.issued_at))) * ms;
        look();
      });
}

void lock_client::look() {
  if (!is_working_) return rest();
  board_.w.at(board_.w.draw(1 * ms, length_us_ / 3), [this] {
    ask(kv::exists_request{.key = key_}, patience_us, [this, asked_at = board_.w.now()](const outcome& o) {
      const auto* seen = o.response ? std::get_if<kv::exists_response>(&*o.response) : nullptr;
      if (seen == nullptr) return look();
      judge(seen->is_found, asked_at);
      seen->is_found ? look() : rest();
    });
  });
}

void lock_client::judge(bool is_there, std::int64_t asked_at) const {
  if (!watch_.had_majority_for_time()) return;
  const auto& options = board_.w.options;
  const auto ended = board_.w.now();
  const auto told = [&](const char* what, std::int64_t since, std::int64_t then) {
    return violation("lock " + key_ + ", taken for " + std::to_string(length_us_ / ms) + " ms, " + what + " after " +
                     std::to_string((then - since) / ms) + " ms; the times of two nodes are at most " +
                     std::to_string(times_apart_us() / ms) + " ms apart");
  };
  // Cluster time may run a thousandth fast.
  if (!is_there && ended < asked_at_ + length_us_ - length_us_ / 1'000 - times_apart_us())
    throw told("is gone", asked_at_, ended);
  const auto slowest_percent = 90 * (100 - options.drift_percent) / 100;
  // A machine that stood still takes up the time of the others within two seconds, and may stand still again before.
  const auto stood_still = watch_.stood_still_us(granted_at_ - 2'000 * ms);
  // Stamps may be half a second ahead of time, which then stands still until it reaches them.
  if (is_there && asked_at > granted_at_ + length_us_ * 100 / slowest_percent + times_apart_us() + 500 * ms + stood_still)
    throw told("is still there", granted_at_, asked_at);
}

// Nodes' times stay within correct wall clocks, but for errors of reading. Slow steady clocks lose their drift, as time hardly
// ever runs faster; fast ones gain until clocks are read again.
std::int64_t lock_client::times_apart_us() const {
  const auto& options = board_.w.options;
  return 2 * options.skew_ms_max * ms + 4 * options.delay_ms_max * ms + board_.w.now() * options.drift_percent / 100 + 100 * ms;
}

}  // namespace kahuna::testing
