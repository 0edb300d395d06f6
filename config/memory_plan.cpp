#include "config/memory_plan.hpp"

#include <algorithm>
#include <utility>

#include "core/base/text/units.hpp"

namespace kahuna::config {

namespace {

constexpr std::size_t mib = 1 << 20;
// The program itself, its threads and its connections.
constexpr std::size_t fixed_bytes = 48 * mib;
// Two passwords are checked at a time, with 32 MiB each.
constexpr std::size_t password_bytes = 64 * mib;
// The smallest part has room for a request with two values, and for its answer.
constexpr std::size_t shared_bytes_min = 128 * mib, shared_values_min = 48;

std::string in_mib(std::size_t bytes) { return format_exact_bytes((bytes + mib - 1) / mib * mib); }

result<memory_plan> take_ephemeral_shares(memory_plan plan, const node_options& options) {
  auto& rest = plan.unshared_ephemeral_keys = plan.ephemeral_keys;
  for (const auto& [prefix, bytes] : options.ephemeral_shares) rest -= std::min(rest, bytes);
  if (rest != 0) return plan;
  return error{errc::invalid_argument, "--ephemeral-shares leaves nothing of the " + format_exact_bytes(plan.ephemeral_keys) +
                                           " for ephemeral keys; lower the shares, or raise --ephemeral-max-bytes"};
}

}  // namespace

result<memory_plan> plan_memory(const node_options& options, std::optional<std::size_t> container_limit) {
  memory_plan plan;
  plan.ephemeral_keys = options.ephemeral_max_bytes;
  plan.total = options.memory_bytes != 0 ? options.memory_bytes : container_limit.value_or(0) / 5 * 4;
  if (plan.total == 0) return take_ephemeral_shares(plan, options);

  const auto set_aside =
      fixed_bytes + (options.certs.empty() ? 0 : password_bytes) + (options.is_ephemeral_max_given ? plan.ephemeral_keys : 0);
  const auto needed = set_aside + std::max(shared_bytes_min, shared_values_min * options.max_value_size);
  if (plan.total < needed) {
    const auto or_lower = needed > set_aside + shared_bytes_min ? ", or lower --max-value-size"
                          : options.is_ephemeral_max_given      ? ", or lower --ephemeral-max-bytes"
                                                                : "";
    if (options.memory_bytes != 0)
      return error{errc::invalid_argument,
                   "--memory is " + in_mib(plan.total) + ", but the node needs " + in_mib(needed) + "; raise it" + or_lower};
    plan.warning = "the container's limit is " + in_mib(*container_limit) + ", but the node needs a limit of " +
                   in_mib(needed / 4 * 5) + "; raise it" + or_lower;
    plan.total = needed;
  } else if (container_limit && plan.total > *container_limit) {
    plan.warning = "the container's limit is " + in_mib(*container_limit) + ", but --memory is " + in_mib(plan.total) +
                   "; lower --memory, or raise the limit to " + in_mib(plan.total / 4 * 5);
  }

  const auto percent = [shared = plan.total - set_aside](std::size_t share) { return shared / 100 * share; };
  // These gain nothing beyond their usual sizes.
  const auto at_most = [](std::size_t& part, std::size_t bytes) { part = std::min(part, bytes); };
  if (!options.is_ephemeral_max_given) at_most(plan.ephemeral_keys, plan.total / 8);
  at_most(plan.memtable, percent(2));  // up to nine are in use
  at_most(plan.log_cache, percent(2));
  plan.block_cache = percent(7);
  plan.version_cache = percent(4);
  plan.partitions = percent(7);
  plan.transactions = percent(6);
  plan.native_requests = percent(5);
  plan.native_unfinished = percent(6);
  plan.native_answers = percent(7);
  plan.http = percent(20);
  // While a thread reads a value, it has two copies of it.
  at_most(plan.reading_threads, plan.total / 4 / (2 * options.max_value_size));
  return take_ephemeral_shares(plan, options);
}

}  // namespace kahuna::config
