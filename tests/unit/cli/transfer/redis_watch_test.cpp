#define CAF_SUITE redis_watch
#include "cli/transfer/redis/redis_watch.hpp"

#include <string>
#include <vector>

#include "caf/test/unit_test.hpp"

using namespace kahuna;

namespace {

cli::redis_overview info_with(const std::string& lines) { return cli::overview_in("# Server\r\n" + lines + "\r\n"); }

const std::string full_cache = "used_memory:99000000\r\nmaxmemory:99000000\r\nmaxmemory_policy:allkeys-lru";

}  // namespace

CAF_TEST(a full cache is read only by consent and in small batches) {
  CAF_CHECK(cli::redis_watch(false).on_overview(info_with(full_cache)));
  cli::redis_watch watch(true);
  CAF_CHECK(!watch.on_overview(info_with(full_cache)));
  CAF_CHECK_EQUAL(watch.batch_bytes(), 16u << 10);
}

CAF_TEST(memory that causes no eviction leaves room) {
  for (const auto* line : {"\r\nrole:slave", "\r\nmem_not_counted_for_evict:9000000"}) {
    cli::redis_watch watch(false);
    CAF_CHECK(!watch.on_overview(info_with(full_cache + line)));
    CAF_CHECK_EQUAL(watch.batch_bytes(), 1u << 20);
  }
}

CAF_TEST(only evictions during the import count and a reset hides none) {
  cli::redis_watch watch(true);
  for (const auto* count : {"500", "502", "0", "3", "1"})
    CAF_CHECK(!watch.on_overview(info_with(std::string("evicted_keys:") + count)));
  CAF_CHECK(watch.doubts() == std::vector<std::string>{"Redis has evicted 6 keys since this command began"});
}

CAF_TEST(a link that was down remains a doubt) {
  cli::redis_watch watch(true);
  for (const auto* status : {"up", "down", "up"})
    CAF_CHECK(!watch.on_overview(info_with(std::string("master_link_status:") + status)));
  CAF_CHECK_EQUAL(watch.doubts().size(), 1u);
}
