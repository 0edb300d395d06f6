// What large requests may take of a partition's memory, and long ones of its time.
#define CAF_SUITE large_requests
#include "caf/test/unit_test.hpp"
#include "core/etcd/messages.hpp"
#include "core/kv/partition/work_share.hpp"
#include "tests/unit/core/kv/partition/partition_fixture.hpp"

using namespace kahuna;
using namespace kahuna::kv;
using std::chrono::milliseconds;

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
  const auto admitted = admitted_of(100, extend_request{.key = "large", .expires_ms = 60'000});
  CAF_CHECK(admitted >= 4 && admitted <= 8);
}

CAF_TEST_FIXTURE_SCOPE_END()

CAF_TEST(long requests get three quarters of the time in bursts) {
  work_share share;
  const instant start{std::chrono::seconds(5)};
  auto now = start;
  duration worked{}, burst{}, longest{};
  while (now < start + std::chrono::seconds(1)) {
    if (const auto pause = share.pause_at(now); pause != duration{}) {
      now += pause;
      burst = {};
    }
    share.note(now, now + milliseconds(1));
    now += milliseconds(1);
    worked += milliseconds(1);
    longest = std::max(longest, burst += milliseconds(1));
  }
  CAF_CHECK(worked >= milliseconds(740) && worked <= milliseconds(760));
  CAF_CHECK(longest <= milliseconds(11));
  // Half of the time needs no pause.
  now += std::chrono::seconds(1);
  for (int i = 0; i < 1000; ++i, now += milliseconds(2)) {
    CAF_REQUIRE(share.pause_at(now) == duration{});
    share.note(now, now + milliseconds(1));
  }
}

CAF_TEST(other requests get as much time as a very long one has taken) {
  work_share share;
  const instant start{std::chrono::seconds(5)};
  share.note(start, start + milliseconds(400));
  CAF_CHECK(share.pause_at(start + milliseconds(400)) == milliseconds(400));
}

CAF_TEST(a request for single keys of etcd does not wait behind ranges) {
  const operation one = etcd_read_request{etcd_method::range, protobuf::encode(etcd::range_request{.key = "a/b"})};
  const operation many =
      etcd_read_request{etcd_method::range, protobuf::encode(etcd::range_request{.key = "a", .range_end = "b"})};
  CAF_CHECK(may_take_long(one) && is_surely_short(one));
  CAF_CHECK(may_take_long(many) && !is_surely_short(many));
  CAF_CHECK(!may_take_long(get_request{}));
  CAF_CHECK_EQUAL(subject_of(one).bucket, "a");
}
