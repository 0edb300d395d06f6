#include "core/api/request_summary.hpp"

#include <algorithm>
#include <type_traits>
#include <utility>
#include <variant>

#include "core/base/memory_claim.hpp"
#include "core/routing/hash_slices.hpp"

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

template <class Request>
std::vector<named_range> ranges_in(const Request& request) {
  return ranges_of(request.method, request.message.view()).value_or(std::vector<named_range>());
}

// A malformed message names nothing, and its partition refuses it.
std::vector<named_range> ranges_in(const operation& op) {
  if (const auto* read = std::get_if<etcd_read_request>(&op)) return ranges_in(*read);
  const auto* write = std::get_if<etcd_write_request>(&op);
  return write != nullptr ? ranges_in(*write) : std::vector<named_range>();
}

std::vector<script_name> script_names_in(const operation& op) {
  const auto* asked = std::get_if<transaction_request>(&op);
  const auto* script = asked != nullptr ? std::get_if<script_step>(&asked->step) : nullptr;
  return script != nullptr ? names_in(*script).names : std::vector<script_name>();
}

bool is_about_keys(etcd_method method) {
  using enum etcd_method;
  return method == range || method == put || method == delete_range || method == txn;
}

template <class Request>
request_cost cost_of_message(const Request& request, const std::vector<named_range>& ranges) {
  using enum etcd_method;
  const auto method = request.method;
  if (method == lease_revoke || method == lease_time_to_live || method == lease_leases || method == state)
    return {cost_class::scan};
  if (!is_about_keys(method)) return {};
  const auto kept = static_cast<std::size_t>(std::ranges::count_if(ranges, &named_range::keeps_value));
  const auto bytes = request.message.size() + std::min(kept, kept_values_max) * kept_value_bytes;
  if (Request::row.is_write && bytes > small_bytes_max) return {cost_class::bulk, bytes};
  const auto has_end = [](const named_range& one) { return !one.range_end.empty(); };
  if (ranges.size() > few_keys || std::ranges::any_of(ranges, has_end)) return {cost_class::scan};
  return {std::ranges::any_of(ranges, &named_range::is_read) ? cost_class::read : cost_class::small};
}

// A step may fetch values by many requests in a row. If these never waited, they would use up the time of all other reads.
cost_class class_of(const participant_request& asked) {
  if (std::holds_alternative<participant_list>(asked.body)) return cost_class::scan;
  const auto* several = std::get_if<participant_reserve>(&asked.body);
  const auto wants_value = [](const participant_read& read) { return read.value_bytes_max == any_value_bytes; };
  return several != nullptr && std::ranges::count_if(several->reads, wants_value) > 1 ? cost_class::read : cost_class::small;
}

request_cost cost_with(const operation& op, const std::vector<named_range>& ranges) {
  if (std::holds_alternative<get_request>(op)) return {cost_class::read};
  if (const auto* read = std::get_if<etcd_read_request>(&op)) return cost_of_message(*read, ranges);
  if (const auto* write = std::get_if<etcd_write_request>(&op)) return cost_of_message(*write, ranges);
  if (const auto* asked = std::get_if<participant_request>(&op)) return {class_of(*asked)};
  if (is_any_of<get_by_bucket_request, scan_by_prefix_request, changes_request, etcd_watch_request, locks_request,
                sessions_request>(op))
    return {cost_class::scan};
  // An open transaction holds locks, and a restore has the partition to itself. So neither waits.
  const bool may_wait = is_whole(op) || (is_write(op) && !is_any_of<transaction_request, restore_request>(op));
  const auto bytes = may_wait && space_of(op) != durability::ephemeral ? payload_bytes(op) : 0;
  return bytes > small_bytes_max ? request_cost{cost_class::bulk, bytes} : request_cost{};
}

template <class Request>
std::size_t count_operations(const Request& request, const request_summary& parsed) {
  if constexpr (std::is_same_v<Request, transaction_request>) {
    auto count = parsed.names.size();
    for_each_keyed(request.step, [&](const auto&) { ++count; });
    const auto* redis = std::get_if<redis_step>(&request.step);
    return redis != nullptr ? std::max(count, redis->commands.size()) : count;
  } else if constexpr (std::is_same_v<Request, restore_request>) {
    return request.keys.size();
  } else if constexpr (requires { request.method; }) {
    if (request.method != etcd_method::txn) return 1;
    std::vector<std::pair<std::string_view, std::string_view>> named;
    for (const auto& range : parsed.ranges) named.emplace_back(range.first, range.range_end);
    std::ranges::sort(named);
    return static_cast<std::size_t>(std::unique(named.begin(), named.end()) - named.begin());
  } else {
    return 1;
  }
}

request_subject subject_named(std::string_view name, bool is_bucket = false) {
  if (!is_bucket && is_lock_key(name)) name = lock_name(name);
  return {name, is_bucket ? name : routing::bucket_of(name)};
}

// A long list or a watch keeps its history by asking each partition for a key "PREFIXm1/" as of a moment
// (client/history_pin.hpp).
std::string_view without_partition_mark(std::string_view key) {
  if (!key.ends_with('/')) return key;
  const auto name = key.substr(0, key.size() - 1);
  const auto mark = name.find_last_not_of("0123456789");
  return mark != std::string_view::npos && mark + 1 < name.size() && name[mark] == 'm' ? name.substr(0, mark) : key;
}

template <class Request>
request_subject subject_in(const Request& request, const request_summary& parsed) {
  if constexpr (std::is_same_v<Request, transaction_request>) {
    if (const auto* list = std::get_if<get_by_bucket_request>(&request.step)) return subject_in(*list, parsed);
    if (!parsed.names.empty()) return subject_named(parsed.names[0].name, parsed.names[0].kind == script_name_kind::bucket);
    std::string_view first;
    for_each_keyed(request.step, [&](const auto& keyed) { first = first.empty() ? std::string_view(keyed.key) : first; });
    return subject_named(first);
  } else if constexpr (std::is_same_v<Request, changes_request>) {
    return subject_named(request.name, request.kind == watched_kind::bucket);
  } else if constexpr (std::is_same_v<Request, exists_request>) {
    return subject_named(request.as_of == timestamp{} ? std::string_view(request.key) : without_partition_mark(request.key));
  } else if constexpr (requires { request.key; }) {
    return subject_named(request.key);
  } else if constexpr (requires { request.bucket; }) {
    return subject_named(request.bucket, true);
  } else if constexpr (requires { request.prefix; }) {
    return subject_named(request.prefix);
  } else if constexpr (requires { request.first; }) {
    return subject_named(request.first);
  } else if constexpr (requires { request.method; }) {
    return subject_named(is_about_keys(request.method) && !parsed.ranges.empty() ? parsed.ranges[0].first : std::string_view());
  } else {
    return {};
  }
}

request_subject subject_with(const operation& op, const request_summary& parsed) {
  return std::visit([&](const auto& request) { return subject_in(request, parsed); }, op);
}

copied_subject copy_of(request_subject whole) {
  copied_subject made;
  made.size = static_cast<std::uint8_t>(whole.name.copy(made.bytes.data(), made.bytes.size()));
  made.bucket_size = static_cast<std::uint8_t>(std::min(whole.bucket.size(), made.name().size()));
  return made;
}

}  // namespace

request_summary::request_summary(const operation& op)
    : names(script_names_in(op)),
      ranges(ranges_in(op)),
      operations(
          std::max<std::size_t>(std::visit([&](const auto& request) { return count_operations(request, *this); }, op), 1)),
      cost(cost_with(op, ranges)),
      subject(copy_of(subject_with(op, *this))),
      may_answer_much(std::holds_alternative<transaction_request>(op) || cost.kind == cost_class::scan ||
                      (cost.kind == cost_class::read && is_write(op))) {}

request_cost cost_of(const operation& op) { return cost_with(op, ranges_in(op)); }

// The installed header operation.hpp declares the following two.
std::size_t operations_in(const operation& op) { return request_summary(op).operations; }

// The summary owns the names of a script, so the view needs another place. A name that the text has only with escapes is left
// out.
request_subject subject_of(const operation& op) {
  const request_summary parsed(op);
  const auto found = subject_with(op, parsed);
  if (parsed.names.empty()) return found;
  const auto& script = std::get<script_step>(std::get<transaction_request>(op).step);
  auto place = script.text.view();
  for (const auto& parameter : script.parameters)
    if (parameter.value.view() == parsed.names[0].name) place = parameter.value.view();
  const auto at = place.find(found.name);
  if (at == std::string_view::npos) return {};
  return {place.substr(at, found.name.size()), place.substr(at, found.bucket.size())};
}

}  // namespace kahuna::kv
