// The pace of compactions, by a simulated clock.
#define CAF_SUITE compaction_pace
#include "persistence/rocksdb/compaction_pace.hpp"

#include "caf/test/unit_test.hpp"

using namespace kahuna;
using persistence::compaction_pace;
using std::chrono::seconds;

CAF_TEST(the rate begins low after a pause and rises while all of it is used) {
  compaction_pace pace;
  instant now{seconds(10)};
  CAF_CHECK(pace.take(4096, now) == duration{});
  const auto written_within = [&](duration time) {
    std::int64_t bytes = 0;
    for (const auto until = now + time; now < until; bytes += 64 << 10) now += pace.take(64 << 10, now);
    return bytes;
  };
  now += seconds(60);
  const auto at_first = written_within(seconds(1));
  CAF_CHECK(at_first > compaction_pace::rate_min && at_first < compaction_pace::rate_min / 10 * 11);
  written_within(seconds(40));
  CAF_CHECK_EQUAL(pace.rate(), compaction_pace::rate_max);
  // A tenth of the rate is used.
  for (const auto until = now + seconds(60); now < until; now += std::chrono::milliseconds(10)) pace.take(1 << 20, now);
  CAF_CHECK(pace.rate() > 100 << 20 && pace.rate() < 220 << 20);
}
