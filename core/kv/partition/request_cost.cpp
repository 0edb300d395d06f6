#include "core/kv/partition/request_cost.hpp"

#include <algorithm>
#include <variant>

#include "core/api/etcd_ranges.hpp"
#include "core/base/memory_claim.hpp"

namespace kahuna::kv {

namespace {

constexpr std::size_t few_keys = 8;
// The size of a value that a put keeps is not known before the put is evaluated, so it counts as a large one. A txn is refused
// if it keeps more than four of those.
constexpr std::size_t kept_value_bytes = 1 << 20, kept_values_max = 4;

template <class... Requests>
bool is_any_of(const operation& op) {
  return (std::holds_alternative<Requests>(op) || ...);
}

request_cost cost_of(etcd_method method, std::string_view message, bool is_write) {
  using enum etcd_method;
  if (method == lease_revoke || method == lease_time_to_live || method == lease_leases || method == state)
    return {cost_class::scan};
  const auto ranges =
      method == range || method == put || method == delete_range || method == txn ? ranges_of(method, message) : std::nullopt;
  if (!ranges) return {};
  const auto kept = static_cast<std::size_t>(std::ranges::count_if(*ranges, &named_range::keeps_value));
  const auto bytes = message.size() + std::min(kept, kept_values_max) * kept_value_bytes;
  if (is_write && bytes > small_bytes_max) return {cost_class::bulk, bytes};
  const auto has_end = [](const named_range& one) { return !one.range_end.empty(); };
  if (ranges->size() > few_keys || std::ranges::any_of(*ranges, has_end)) return {cost_class::scan};
  return {std::ranges::any_of(*ranges, &named_range::is_read) ? cost_class::read : cost_class::small};
}

}  // namespace

request_cost cost_of(const operation& op) {
  if (std::holds_alternative<get_request>(op)) return {cost_class::read};
  if (const auto* read = std::get_if<etcd_read_request>(&op)) return cost_of(read->method, read->message.view(), false);
  if (const auto* write = std::get_if<etcd_write_request>(&op)) return cost_of(write->method, write->message.view(), true);
  if (const auto* asked = std::get_if<participant_request>(&op))
    return {std::holds_alternative<participant_list>(asked->body) ? cost_class::scan : cost_class::small};
  if (is_any_of<get_by_bucket_request, scan_by_prefix_request, changes_request, etcd_watch_request, locks_request,
                sessions_request>(op))
    return {cost_class::scan};
  // An open transaction holds locks, and a restore has the partition to itself. So neither waits.
  const bool may_wait = is_whole(op) || (is_write(op) && !is_any_of<transaction_request, restore_request>(op));
  const auto bytes = may_wait && space_of(op) != durability::ephemeral ? payload_bytes(op) : 0;
  return bytes > small_bytes_max ? request_cost{cost_class::bulk, bytes} : request_cost{};
}

}  // namespace kahuna::kv
