#include "tests/sim/cluster/clients/expiry_client.hpp"

namespace kahuna::testing {

namespace {

constexpr std::int64_t expiry_patience_us = 500'000;
constexpr std::int64_t short_life_ms = 60;

}  // namespace

void expiry_client::begin_work() {
  is_idle_ = false;
  key_ = "expiring-" + std::to_string(id_) + '-' + std::to_string(++keys_made_);
  ask(kv::set_request{.key = key_, .value = "v", .expires = std::chrono::milliseconds(short_life_ms)}, expiry_patience_us,
      [this](const outcome& o) {
        if (!o.response || !std::holds_alternative<kv::set_response>(*o.response)) return rest();
        open_parts_ = 2;
        board_.w.at(board_.w.draw(0, short_life_ms * 1'000), [this] {
          ask(kv::extend_request{.key = key_, .expires = std::chrono::milliseconds(10 * short_life_ms)}, expiry_patience_us,
              [this](const outcome&) { end_part(); });
          read(6, false);
        });
      });
}

void expiry_client::read(int times, bool was_gone) {
  if (times == 0) return end_part();
  ask(kv::get_request{.key = key_}, expiry_patience_us, [this, times, was_gone](const outcome& o) {
    const auto* got = o.response ? std::get_if<kv::get_response>(&*o.response) : nullptr;
    if (got == nullptr) return end_part();
    if (got->is_found && was_gone) throw violation("expiry: key " + key_ + " is seen again after it has expired");
    read(times - 1, !got->is_found);
  });
}

void expiry_client::end_part() {
  if (--open_parts_ == 0) rest();
}

}  // namespace kahuna::testing
