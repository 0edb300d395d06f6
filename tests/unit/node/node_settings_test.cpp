#define CAF_SUITE node_settings
#include "node/node_settings.hpp"

#include "caf/test/unit_test.hpp"

using namespace kahuna;

CAF_TEST(the log that all partitions share has the memory of all logs) {
  const routing::disk_budget budget{.log_bytes_kept = 64 << 20, .log_bytes_max = 256 << 20};
  config::node_options options;
  options.shares_log = false;
  const auto of = [&](std::uint32_t partition) {
    return node::raft_options_of(options, partition_id{partition}, 16, budget, 16 << 20);
  };
  CAF_CHECK_EQUAL(of(0).cached_log_bytes_max, std::size_t{1} << 20);
  options.shares_log = true;
  CAF_CHECK_EQUAL(of(0).cached_log_bytes_max, std::size_t{16} << 20);
  // While a partition has its own log.
  CAF_CHECK_EQUAL(of(1).cached_log_bytes_max, std::size_t{1} << 20);
  // On disk a log keeps as much for each partition that it carries.
  CAF_CHECK_EQUAL(of(0).log_bytes_max, std::size_t{16} << 20);
}
