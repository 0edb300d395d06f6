// The load of the last minute, and the rate limits of users.
#define CAF_SUITE load
#include "caf/test/unit_test.hpp"
#include "core/access/load_meter.hpp"
#include "core/access/rate_limiter.hpp"
#include "core/base/refusals.hpp"
#include "core/base/text/units.hpp"

using namespace kahuna;
using namespace kahuna::access;
using std::chrono::milliseconds;
using std::chrono::seconds;

namespace {

constexpr instant start{seconds(1000)};

std::string names_in(const std::vector<kv::load_row>& rows, std::size_t count) {
  std::string names;
  for (std::size_t i = 0; i < std::min(count, rows.size()); ++i) names += rows[i].name + ' ';
  return names;
}

// Asks every millisecond for ten seconds, and returns how often the user was served.
int served_in_ten_seconds(const rate_limits& limits, std::size_t bytes) {
  rate_limiter limiter;
  int served = 0;
  for (auto now = start; now < start + seconds(10); now += milliseconds(1)) {
    if (limiter.refusal("shop", limits, now)) continue;
    limiter.charge("shop", limits, 1, bytes, now);
    ++served;
  }
  return served;
}

}  // namespace

CAF_TEST(totals cover a minute and rates the last seconds) {
  load_meter meter(start);
  for (int second = 0; second < 100; ++second) meter.count(load_kind::user, "shop", "", {10, 1000, 1}, start + seconds(second));
  const auto report = meter.report(start + seconds(100) - milliseconds(1));
  CAF_REQUIRE_EQUAL(report.users.size(), 1u);
  CAF_CHECK(report.users[0] == (kv::load_row{"shop", "", 600, 60'000, 60, 10, 1000}));
  const auto later = meter.report(start + seconds(120));
  CAF_REQUIRE_EQUAL(later.users.size(), 1u);
  CAF_CHECK_EQUAL(later.users[0].requests_per_second, 0u);
  CAF_CHECK(meter.report(start + seconds(160)).users.empty());
}

CAF_TEST(the heaviest by requests and by bytes stand out among any number of names) {
  load_meter meter(start);
  for (int i = 0; i < 100'000; ++i) {
    meter.count(load_kind::bucket, "rare/" + std::to_string(i), "", {1, 100, 0}, start);
    if (i % 10 == 0) meter.count(load_kind::bucket, "many", "", {1, 10, 0}, start);
    if (i % 10'000 == 0) meter.count(load_kind::bucket, "large", "etcd", {1, 1 << 20, 0}, start);
  }
  const auto rows = meter.report(start + seconds(1)).buckets;
  CAF_CHECK_EQUAL(rows.size(), load_meter::rows_max);
  CAF_CHECK_EQUAL(names_in(rows, 2), "large many ");
  CAF_CHECK_EQUAL(rows.at(0).qualifier, "etcd");
  CAF_CHECK_EQUAL(rows.at(0).requests, 10u);
  CAF_CHECK_EQUAL(rows.at(1).requests, 10'000u);
}

CAF_TEST(a flood that has just begun comes before the steady users) {
  load_meter meter(start);
  for (int second = 0; second < 60; ++second) {
    for (const auto* steady : {"ann", "ben"}) meter.count(load_kind::user, steady, "", {100, 100, 0}, start + seconds(second));
    if (second >= 57) meter.count(load_kind::user, "shop", "", {1000, 1000, 0}, start + seconds(second));
  }
  CAF_CHECK_EQUAL(names_in(meter.report(start + seconds(59)).users, 3), "shop ann ben ");
}

CAF_TEST(the slowest requests stay for a minute and reports of nodes add up) {
  load_meter meter(start);
  for (std::uint64_t us = 1; us <= 1000; ++us)
    if (const auto took = us * 7 % 1001; meter.is_slow(duration(took), start)) meter.note_slow({.took_us = took}, start);
  meter.count(load_kind::address, "10.0.0.7", "api", {2, 3, 1}, start);
  const auto report = meter.report(start + seconds(30));
  CAF_REQUIRE_EQUAL(report.slowest.size(), load_meter::slowest_max);
  CAF_CHECK_EQUAL(report.slowest.front().took_us, 994u);
  CAF_CHECK_EQUAL(report.slowest.front().age_ms, 30'000u);
  CAF_CHECK(meter.report(start + seconds(61)).slowest.empty());
  const auto joined = kv::join_reports({report, report}, 5);
  CAF_CHECK_EQUAL(joined.slowest.size(), 5u);
  CAF_CHECK(joined.addresses == (std::vector<kv::load_row>{{"10.0.0.7", "api", 4, 6, 2, 0, 0}}));
}

CAF_TEST(a user gets its rate and the burst of one second) {
  const auto by_requests = served_in_ten_seconds({100, 0}, 1 << 20);
  CAF_CHECK(by_requests >= 1099 && by_requests <= 1101);
  const auto by_bytes = served_in_ten_seconds({100, 10'000}, 1000);
  CAF_CHECK(by_bytes >= 109 && by_bytes <= 111);
}

CAF_TEST(a request above the limit succeeds and the refusal of the next names the pause) {
  rate_limiter limiter;
  const rate_limits limits{500, 1 << 20};
  CAF_CHECK(!limiter.refusal("shop", limits, start));
  limiter.charge("shop", limits, 1, 3 << 20, start);
  const auto why = limiter.refusal("shop", limits, start).value_or(error{});
  CAF_CHECK_EQUAL(why.message, "user shop has exceeded its limit of 1MiB/s; retry after 2001 ms");
  CAF_CHECK(!limiter.refusal("ann", limits, start));
  CAF_CHECK(limiter.refusal("shop", limits, start + milliseconds(1999)));
  CAF_CHECK(!limiter.refusal("shop", limits, start + pause_in(why).value_or(milliseconds(0))));
  // A new limit forgives the debt.
  limiter.charge("shop", limits, 1, 30 << 20, start + seconds(3));
  CAF_CHECK(!limiter.refusal("shop", {500, 2 << 20}, start + seconds(3)));
}

CAF_TEST(renewals and the rest of a transaction are exempt) {
  const auto is_exempt = [](const kv::operation& op) { return is_exempt_from_limits(op, kv::request_summary(op)); };
  CAF_CHECK(is_exempt(kv::renew_request{}));
  CAF_CHECK(is_exempt(kv::etcd_read_request{kv::etcd_method::lease_keep_alive}));
  CAF_CHECK(is_exempt(kv::transaction_request{{}, 2, 0, kv::commit_step{}}));
  CAF_CHECK(!is_exempt(kv::transaction_request{{}, 1, 0, kv::get_request{}}));
  CAF_CHECK(!is_exempt(kv::etcd_read_request{kv::etcd_method::range}));
  CAF_CHECK(is_exempt(kv::etcd_write_request{kv::etcd_method::lease_revoke}));
  CAF_CHECK(!is_exempt(kv::etcd_write_request{kv::etcd_method::put}));
  const auto deletion = [](const std::string& key, const std::string& end = "") {
    const auto field = [](char tag, const std::string& text) {
      return std::string{tag, static_cast<char>(text.size())} + text;
    };
    return kv::etcd_write_request{kv::etcd_method::delete_range, field('\x0a', key) + field('\x12', end)};
  };
  CAF_CHECK(is_exempt(deletion("jobs/694d7a1c0b3e5f02")));
  CAF_CHECK(!is_exempt(deletion("jobs/694d7a1c0b3e5f02", "z")));
  CAF_CHECK(!is_exempt(deletion("jobs/123")));
  CAF_CHECK(!is_exempt(kv::get_request{}));
}
