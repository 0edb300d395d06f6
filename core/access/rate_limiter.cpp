#include "core/access/rate_limiter.hpp"

#include <algorithm>
#include <cmath>
#include <variant>

#include "core/base/refusals.hpp"

namespace kahuna::access {

namespace {

// etcd's locks and elections name a key after its lease, whose ID is random: "jobs/694d7a1c0b3e5f02".
bool gives_up_turn(const kv::etcd_write_request& write, const std::vector<kv::named_range>& ranges) {
  constexpr std::size_t digits_min = 12;
  if (write.method != kv::etcd_method::delete_range || ranges.size() != 1 || !ranges.front().range_end.empty()) return false;
  const auto key = ranges.front().first;
  const auto slash = key.find_last_not_of("0123456789abcdef");
  return slash != std::string_view::npos && key[slash] == '/' && key.size() - slash > digits_min && key.size() - slash <= 17;
}

bool is_renewal(const kv::operation& op) {
  const auto* read = std::get_if<kv::etcd_read_request>(&op);
  return read != nullptr ? read->method == kv::etcd_method::lease_keep_alive : std::holds_alternative<kv::renew_request>(op);
}

}  // namespace

bool is_exempt_from_limits(const kv::operation& op, const kv::request_summary& summary) {
  if (is_renewal(op)) return true;
  if (const auto* step = std::get_if<kv::transaction_request>(&op))
    return step->number > 1 || std::holds_alternative<kv::rollback_step>(step->step);
  if (const auto* write = std::get_if<kv::etcd_write_request>(&op))
    return write->method == kv::etcd_method::lease_revoke || gives_up_turn(*write, summary.ranges);
  // These reads begin a revocation, the original's calls that extend or release a lock, and lists and watches.
  if (const auto* read = std::get_if<kv::etcd_read_request>(&op)) return read->method == kv::etcd_method::lease_time_to_live;
  if (std::holds_alternative<kv::holders_request>(op) || std::holds_alternative<kv::read_clock_request>(op)) return true;
  return std::holds_alternative<kv::end_session_request>(op) || std::holds_alternative<kv::release_request>(op) ||
         std::holds_alternative<kv::relock_request>(op);
}

rate_limiter::buckets& rate_limiter::filled(std::string_view user, const rate_limits& limits, instant now) {
  auto known = users_.find(user);
  if (known == users_.end()) known = users_.emplace(user, buckets{}).first;
  auto& own = known->second;
  if (own.limits != limits) own = {limits, now};
  const auto seconds = std::chrono::duration<double>(std::max(now - own.filled_at, duration{})).count();
  own.filled_at = std::max(own.filled_at, now);
  own.request_seconds = std::min(own.request_seconds + seconds, 1.0);
  own.byte_seconds = std::min(own.byte_seconds + seconds, 1.0);
  return own;
}

// Clients recognize the refusal by this text, so it must not change.
constexpr std::string_view over_limit_text = " has exceeded its limit of ";

std::optional<error> rate_limiter::refusal(std::string_view user, const rate_limits& limits, instant now) {
  const auto& own = filled(user, limits, now);
  const auto debt = -std::min(own.request_seconds, own.byte_seconds);
  if (debt < 0) return std::nullopt;
  const auto exceeded = own.request_seconds <= own.byte_seconds ? rate_limits{limits.requests_per_second, 0}
                                                                : rate_limits{0, limits.bytes_per_second};
  return overloaded_for(std::chrono::milliseconds(std::llround(debt * 1000) + 1),
                        "user " + std::string(user) + std::string(over_limit_text) + text_of(exceeded));
}

bool is_over_limit(const kv::operation_response& response) {
  const auto* refusal = std::get_if<error>(&response);
  return refusal != nullptr && refusal->code == errc::overloaded && refusal->message.contains(over_limit_text);
}

void rate_limiter::charge(std::string_view user, const rate_limits& limits, std::size_t requests, std::size_t bytes,
                          instant now) {
  auto& own = filled(user, limits, now);
  const auto take = [](double& seconds, std::size_t count, std::uint64_t per_second) {
    if (per_second == 0) return;
    seconds = std::max(seconds - static_cast<double>(count) / static_cast<double>(per_second),
                       -static_cast<double>(debt_max.count()));
  };
  take(own.request_seconds, requests, limits.requests_per_second);
  take(own.byte_seconds, bytes, limits.bytes_per_second);
}

void rate_limiter::forget_idle(instant now) {
  std::erase_if(users_, [&](const auto& entry) { return now - entry.second.filled_at > debt_max + std::chrono::seconds(1); });
}

}  // namespace kahuna::access
