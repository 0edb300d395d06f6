// The division of a node's memory.
#define CAF_SUITE memory_plan
#include "config/memory_plan.hpp"

#include "caf/test/unit_test.hpp"

using namespace kahuna;
using namespace kahuna::config;

namespace {

constexpr std::size_t mib = 1 << 20;

std::size_t sum_of(const memory_plan& plan) {
  return plan.block_cache + plan.version_cache + plan.log_cache + 9 * plan.memtable + plan.ephemeral_keys + plan.partitions +
         plan.transactions + plan.native_requests + plan.native_unfinished + plan.native_answers + plan.http;
}

}  // namespace

CAF_TEST(the parts fit into the budget beside the program itself) {
  for (const auto total : {256 * mib, 512 * mib, 4096 * mib}) {
    node_options options;
    options.memory_bytes = total;
    const auto plan = plan_memory(options, 100 * mib);
    CAF_REQUIRE(plan.has_value());
    CAF_CHECK_EQUAL(plan->total, total);
    CAF_CHECK_LESS_OR_EQUAL(sum_of(*plan), total - 48 * mib);
    CAF_CHECK(plan->ephemeral_keys == std::min(total / 8, 256 * mib));
  }
}

CAF_TEST(shares are taken from the memory for ephemeral keys) {
  node_options options;
  options.ephemeral_shares = {{"a", 60 * mib}, {"b", 4 * mib}};
  CAF_CHECK_EQUAL(plan_memory(options, std::nullopt)->unshared_ephemeral_keys, 192 * mib);
  options.memory_bytes = 512 * mib;
  const auto refused = plan_memory(options, std::nullopt);
  CAF_REQUIRE(!refused.has_value());
  CAF_CHECK(refused.error().message.starts_with("--ephemeral-shares leaves nothing of the 64MiB"));
}

CAF_TEST(an option for a part keeps its meaning) {
  node_options options;
  options.ephemeral_max_bytes = 300 * mib;
  options.is_ephemeral_max_given = true;
  options.memory_bytes = 512 * mib;
  const auto plan = plan_memory(options, std::nullopt);
  CAF_REQUIRE(plan.has_value());
  CAF_CHECK_EQUAL(plan->ephemeral_keys, 300 * mib);
  CAF_CHECK_LESS_OR_EQUAL(sum_of(*plan), (512 - 48) * mib);
  options.memory_bytes = 400 * mib;
  const auto refused = plan_memory(options, std::nullopt);
  CAF_REQUIRE(!refused.has_value());
  CAF_CHECK(refused.error().message.starts_with("--memory is 400MiB, but the node needs 476MiB"));
}

CAF_TEST(without the option the container decides and a small one only gets a warning) {
  CAF_CHECK(plan_memory({}, std::nullopt).value().total == 0);
  CAF_CHECK(plan_memory({}, 640 * mib).value().total == 512 * mib);
  const auto small = plan_memory({}, 128 * mib);
  CAF_REQUIRE(small.has_value());
  CAF_CHECK(small->warning.ends_with("needs a limit of 220MiB; raise it"));
}

CAF_TEST(a budget above the limit of the container gets a warning) {
  node_options options;
  options.memory_bytes = 1024 * mib;
  CAF_CHECK(plan_memory(options, std::nullopt).value().warning == "");
  CAF_CHECK(plan_memory(options, 1024 * mib).value().warning == "");
  const auto plan = plan_memory(options, 640 * mib).value();
  CAF_CHECK_EQUAL(plan.total, 1024 * mib);
  CAF_CHECK_EQUAL(plan.warning,
                  "the container's limit is 640MiB, but --memory is 1GiB; lower --memory, or raise the limit to 1280MiB");
}
