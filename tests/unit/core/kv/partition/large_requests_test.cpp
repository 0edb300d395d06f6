// What large requests may take of a partition's memory.
#define CAF_SUITE large_requests
#include "caf/test/unit_test.hpp"
#include "tests/unit/core/kv/partition/partition_fixture.hpp"

using namespace kahuna;
using namespace kahuna::kv;

namespace {

constexpr std::size_t mib = 1 << 20;

struct fixture : testing::partition_fixture {
  // Reads wait for a confirmation, and hold their answers meanwhile.
  fixture() {
    partition_options options;
    options.request_budget = budget;
    open(options);
    lead(1, false);
    commit();
    static_cast<void>(ask(set("large", std::string(mib, 'v'))));
    static_cast<void>(ask(set("small", "v")));
    commit();
  }

  // Returns how many of these requests were not refused.
  int admitted_of(int count, const operation& op) {
    int admitted = 0;
    for (int i = 0; i < count; ++i) admitted += answer(ask(op)) != "overloaded" ? 1 : 0;
    return admitted;
  }

  std::shared_ptr<memory_budget> budget = std::make_shared<local_memory_budget>(4 * mib + mib / 2, 1);
};

}  // namespace

CAF_TEST_FIXTURE_SCOPE(large_requests_tests, fixture)

CAF_TEST(large answers stop at the budget of the node and small requests go on) {
  CAF_CHECK_EQUAL(admitted_of(20, get("large")), 4);
  CAF_CHECK_EQUAL(admitted_of(1, set("other", std::string(mib, 'v'))), 0);
  CAF_CHECK_EQUAL(admitted_of(20, get("small")), 20);
  CAF_CHECK_EQUAL(admitted_of(20, set("small", "w")), 20);
  follow(2);
  CAF_CHECK_EQUAL(budget->used(), 0u);
}

CAF_TEST(what other partitions hold counts too) {
  memory_claim of_others(budget);
  of_others.force(3 * mib);
  CAF_CHECK_EQUAL(admitted_of(5, set("other", std::string(mib, 'v'))), 1);
  commit();
  CAF_CHECK_EQUAL(budget->used(), 3 * mib);
}

CAF_TEST(small requests with large effects are bounded) {
  const auto admitted = admitted_of(100, extend_request{.key = "large", .expires = std::chrono::milliseconds(60'000)});
  CAF_CHECK(admitted >= 4 && admitted <= 8);
}

CAF_TEST_FIXTURE_SCOPE_END()
