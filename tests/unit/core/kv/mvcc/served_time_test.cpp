#define CAF_SUITE served_time
#include "caf/test/unit_test.hpp"

#include <algorithm>
#include <vector>

#include "core/base/prng.hpp"
#include "core/kv/mvcc/served_time.hpp"

using namespace kahuna;
using namespace kahuna::kv;

CAF_TEST(only the end of an outage counts as service) {
  served_time served(10'000);
  for (std::uint64_t now_ms = 100'000; now_ms <= 120'000; now_ms += 200) served.note(now_ms);
  CAF_CHECK_EQUAL(served.unserved_ms(120'000), 0u);
  CAF_CHECK_EQUAL(served.unserved_ms(720'000), 600'000u);
  served.note(720'000);
  CAF_CHECK_EQUAL(served.unserved_ms(720'000), 600'000u - served_time::step_ms_max);
  for (std::uint64_t now_ms = 720'000; now_ms <= 728'000; now_ms += 200) served.note(now_ms);
  CAF_CHECK_EQUAL(served.unserved_ms(728'000), 0u);
}

CAF_TEST(the span begins where a list of all served milliseconds says) {
  constexpr std::uint64_t span_ms = 10'000;
  prng dice(1);
  served_time served(span_ms);
  std::vector<std::uint64_t> all;
  std::uint64_t now_ms = 1'000'000;
  served.note(now_ms);
  for (int i = 0; i < 500; ++i) {
    const auto step_ms = dice.below(dice.chance(1, 8) ? 50'000 : 600);
    now_ms += step_ms;
    for (auto ms = now_ms - std::min(step_ms, served_time::step_ms_max); ms < now_ms; ++ms) all.push_back(ms);
    served.note(now_ms);
    served.note(now_ms - dice.below(100));
    const auto began_ms = all.size() < span_ms ? 0 : all[all.size() - span_ms];
    CAF_CHECK_EQUAL(served.unserved_ms(now_ms), now_ms - span_ms - began_ms);
  }
}
