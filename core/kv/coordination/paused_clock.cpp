#include "core/kv/coordination/paused_clock.hpp"

#include <variant>

#include "core/base/test_hooks/sometimes.hpp"

namespace kahuna::kv {

namespace {

template <class Request>
void lengthen(Request& request, std::int64_t lag_ms) {
  if constexpr (requires { request.lifetime_ms(); }) {
    if (request.lifetime_ms() > 0) {
      KAHUNA_SOMETIMES("partition.clock_is_late_for_an_expiry");
      request.expires += std::chrono::milliseconds(lag_ms);
    }
  } else if constexpr (requires { request.expires_ms; }) {
    if (request.expires_ms > 0) request.expires_ms += lag_ms;
  } else if constexpr (requires { request.operations; }) {
    for (auto& operation : request.operations) std::visit([&](auto& one) { lengthen(one, lag_ms); }, operation);
  } else if constexpr (requires { request.writes; }) {
    for (auto& write : request.writes) std::visit([&](auto& one) { lengthen(one, lag_ms); }, write);
  } else if constexpr (requires { request.step; }) {
    std::visit([&](auto& step) { lengthen(step, lag_ms); }, request.step);
  }
}

}  // namespace

std::int64_t clock_lag_ms(timestamp issued_at, timestamp now) {
  const auto issued_ms = unix_ms(issued_at);
  const auto now_ms = unix_ms(now);
  return issued_ms <= now_ms || issued_ms - now_ms > clock_lag_ms_max ? 0 : static_cast<std::int64_t>(issued_ms - now_ms);
}

void allow_for_paused_clock(operation& op, timestamp issued_at, timestamp now) {
  const auto lag_ms = clock_lag_ms(issued_at, now);
  if (lag_ms != 0 && !std::holds_alternative<claim_request>(op))
    std::visit([&](auto& request) { lengthen(request, lag_ms); }, op);
}

}  // namespace kahuna::kv
