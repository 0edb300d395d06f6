// Lines of a watch that waits for a leader.
#define CAF_SUITE leader_check
#include "client/shell/leader_check.hpp"

#include "caf/test/unit_test.hpp"

using namespace kahuna;
using namespace kahuna::shell;
using namespace std::chrono_literals;

CAF_TEST(a leader that responds is not reported) {
  leader_check check({partition_id{3}});
  for (auto now = 0ms; now < 10s; now += 100ms) {
    for (const auto partition : check.take_due(now)) check.answered(partition, true, now + 50ms);
    CAF_CHECK_EQUAL(check.take_news(now), "");
  }
}

CAF_TEST(a partition that has answered is asked again after a pause) {
  leader_check check({partition_id{3}, partition_id{5}});
  CAF_CHECK_EQUAL(check.take_due(0ms).size(), 2u);
  CAF_CHECK(check.take_due(5s).empty());  // both are under way
  check.answered(partition_id{5}, true, 5s);
  CAF_CHECK(check.take_due(5999ms).empty());
  CAF_CHECK((check.take_due(6s) == std::vector{partition_id{5}}));
}

CAF_TEST(a missing leader and its return are reported once each) {
  leader_check check({partition_id{3}});
  check.take_due(0ms);
  CAF_CHECK_EQUAL(check.take_news(1999ms), "");
  CAF_CHECK_EQUAL(check.take_news(2s), "-- partition 3 has no leader that answers; the watch continues as soon as it has one");
  CAF_CHECK_EQUAL(check.take_news(3s), "");
  check.answered(partition_id{3}, false, 5s);
  check.take_due(6s);
  CAF_CHECK_EQUAL(check.take_news(9s), "");
  check.answered(partition_id{3}, true, 9s);
  CAF_CHECK_EQUAL(check.take_news(9s), "-- the watch continues");
  CAF_CHECK_EQUAL(check.take_news(9s), "");
  // Likewise the next time.
  check.take_due(10s);
  CAF_CHECK_EQUAL(check.take_news(11s), "");
  CAF_CHECK(!check.take_news(12s).empty());
}

// A user with a changed password is refused after some 2 s, and the watch says why.
CAF_TEST(a missing leader is reported later if there is no connection) {
  leader_check check({partition_id{3}});
  check.take_due(900ms);
  CAF_CHECK_EQUAL(check.take_news(1s, false), "");
  CAF_CHECK_EQUAL(check.take_news(6900ms, false), "");
  CAF_CHECK_NOT_EQUAL(check.take_news(7s, false), "");
  // A connection is no answer yet.
  CAF_CHECK_EQUAL(check.take_news(8s, true), "");
  check.answered(partition_id{3}, true, 9s);
  CAF_CHECK_EQUAL(check.take_news(9s, true), "-- the watch continues");
  // After a login the client first has to ask.
  check.take_due(10s);
  CAF_CHECK_EQUAL(check.take_news(10s, false), "");
  CAF_CHECK_EQUAL(check.take_news(13s, true), "");
  CAF_CHECK_EQUAL(check.take_news(14999ms, true), "");
  CAF_CHECK_NOT_EQUAL(check.take_news(15s, true), "");
}

CAF_TEST(several partitions without leaders are reported in one line) {
  leader_check check({partition_id{0}, partition_id{1}, partition_id{2}});
  check.take_due(0ms);
  check.answered(partition_id{1}, true, 1ms);
  CAF_CHECK_EQUAL(check.take_news(2s),
                  "-- 2 of 3 partitions have no leader that answers; the watch continues as soon as they have one");
  check.answered(partition_id{0}, true, 3s);
  CAF_CHECK_EQUAL(check.take_news(3s), "");
  check.answered(partition_id{2}, true, 4s);
  CAF_CHECK_EQUAL(check.take_news(4s), "-- the watch continues");
}
