// The last hour of a cluster's activity, while its nodes die, start, and lose messages.
#define CAF_SUITE activity_history
#include "core/access/activity_history.hpp"

#include <cmath>

#include "caf/test/unit_test.hpp"

using namespace kahuna;
using namespace kahuna::access;
using std::chrono::microseconds;

namespace {

constexpr std::uint64_t first_interval = 180'000'000;

constexpr std::uint64_t at_second(std::uint64_t second) { return first_interval * activity_interval_ms + second * 1000; }

activity_history started(std::uint64_t process, std::uint64_t second) {
  activity_history history(process);
  history.advance(at_second(second));
  return history;
}

void serve(activity_history& history, std::uint64_t second, std::uint64_t writes) {
  history.count({.writes = writes}, microseconds(1000));
  history.advance(at_second(second));
}

void pass_on(const std::vector<activity_share>& shares, activity_history& to) {
  for (const auto& share : shares) to.on_share(share);
}

std::vector<std::uint64_t> writes_in(const activity_series& series) {
  std::vector<std::uint64_t> writes(series.end - series.first);
  for (const auto& sample : series.samples) writes.at(sample.interval - series.first) = sample.counts.writes;
  return writes;
}

using counts = std::vector<std::uint64_t>;

}  // namespace

CAF_TEST(an interval appears once the last shares have had time to come) {
  auto history = started(1, 0);
  serve(history, 9, 5);
  serve(history, 11, 7);
  CAF_CHECK_EQUAL(writes_in(history.series()), counts{});
  history.advance(at_second(12));
  CAF_CHECK_EQUAL(writes_in(history.series()), counts{5});
  history.advance(at_second(45));
  CAF_CHECK_EQUAL(writes_in(history.series()), (counts{5, 7, 0, 0}));
}

CAF_TEST(shares that are doubled or reordered count once) {
  auto one = started(1, 0), other = started(2, 0);
  serve(one, 1, 100);
  serve(other, 1, 3);
  const auto earlier = other.take_changed();
  CAF_CHECK(other.take_changed().empty());
  serve(other, 2, 4);
  const auto later = other.take_changed();
  for (const auto& shares : {later, later, earlier}) pass_on(shares, one);
  one.advance(at_second(12));
  CAF_CHECK_EQUAL(writes_in(one.series()), counts{107});
  one.advance(at_second(32));
  pass_on(later, one);
  CAF_CHECK_EQUAL(writes_in(one.series()), (counts{107, 0, 0}));
}

CAF_TEST(a new node gets the time before its start) {
  auto old = started(1, 0);
  serve(old, 5, 10);
  serve(old, 25, 30);
  activity_history fresh(2);
  fresh.on_series(old.series());
  fresh.advance(at_second(26));
  pass_on(old.own_shares(), fresh);
  serve(fresh, 27, 1);
  fresh.advance(at_second(32));
  CAF_CHECK_EQUAL(writes_in(fresh.series()), (counts{10, 0, 31}));
}

CAF_TEST(the sum that lacks the fewest shares is shown) {
  auto cut_off = started(1, 0), other = started(2, 10);
  serve(cut_off, 1, 4);
  serve(cut_off, 11, 1);
  serve(other, 11, 50);
  for (auto* history : {&cut_off, &other}) history->advance(at_second(22));
  CAF_CHECK_EQUAL(writes_in(join_series({other.series(), {}, cut_off.series()})), (counts{4, 50}));
  CAF_CHECK_EQUAL(writes_in(join_series({})), counts{});
}

CAF_TEST(only the last hour is kept whatever other nodes send) {
  auto history = started(1, 0);
  for (std::uint64_t second = 5; second < 7200; second += 10) serve(history, second, 1);
  CAF_CHECK_EQUAL(writes_in(history.series()), counts(activity_intervals_max, 1));

  const auto present = at_second(7195) / activity_interval_ms;
  for (std::uint64_t process = 2; process < 5000; ++process) history.on_share({process, present, {.writes = 1}});
  history.on_share({2, present + 2, {.writes = 1}});
  history.on_share({2, present + 1, {.writes = 1}, counts(100'000)});
  history.on_series({0, UINT64_MAX, {{0, {.writes = 1}}, {present + 2, {.writes = 1}}, {UINT64_MAX, {.writes = 1}}}});
  history.advance(at_second(7225));
  const auto writes = writes_in(history.series());
  CAF_REQUIRE_EQUAL(writes.size(), activity_intervals_max);
  CAF_CHECK_EQUAL(counts(writes.end() - 3, writes.end()), (counts{activity_history::shares_max, 0, 0}));
  CAF_CHECK_EQUAL(writes_in(join_series({{0, UINT64_MAX, {}}, {9, 3, {}}})).size(), activity_intervals_max);
}

CAF_TEST(the percentiles of all nodes are within a tenth) {
  for (std::uint64_t us = 10; us < 1'000'000; us += us / 7) {
    auto one = started(1, 0), slow = started(2, 0);
    for (int i = 0; i < 98; ++i) one.count({.reads = 1}, microseconds(us));
    for (int i = 0; i < 2; ++i) slow.count({.reads = 1}, microseconds(50 * us));
    slow.advance(at_second(1));
    one.advance(at_second(1));
    pass_on(slow.take_changed(), one);
    one.advance(at_second(12));
    const auto sample = one.series().samples.at(0);
    const auto deviation = [](std::uint64_t shown, std::uint64_t real) {
      return std::abs(static_cast<double>(shown) / static_cast<double>(real) - 1);
    };
    CAF_CHECK_LESS(deviation(sample.median_us, us), 0.1);
    CAF_CHECK_LESS(deviation(sample.p99_us, 50 * us), 0.1);
  }
}
