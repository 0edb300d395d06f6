#define CAF_SUITE import_tracker
#include "cli/transfer/import_tracker.hpp"

#include "caf/test/unit_test.hpp"

using namespace kahuna;
using namespace kahuna::cli;
using namespace std::chrono_literals;

namespace {

const import_tracker::time_point start{1h};

line_set make_line(std::uint64_t line, std::string key, std::string value = "v") {
  return {.line = line, .request = {.key = std::move(key), .value = std::move(value)}};
}

const kv::operation_response done = kv::set_response{.is_set = true, .revision = 0};

kv::operation_response refused(errc code) { return error{code, "no"}; }

struct fixture {
  line_set add(std::uint64_t line, std::string key) {
    auto next = make_line(line, std::move(key));
    CAF_REQUIRE(ledger.has_room_for(next));
    ledger.add(next, start);
    return next;
  }

  import_tracker ledger;
};

}  // namespace

CAF_TEST_FIXTURE_SCOPE(import_ledger_tests, fixture)

CAF_TEST(an import goes on from the first line that is not done) {
  CAF_CHECK_EQUAL(ledger.go_on_line(1), 1u);
  const auto a = add(1, "a");
  const auto b = add(2, "b");
  const auto c = add(5, "c");
  ledger.take(c, done, start);
  CAF_CHECK_EQUAL(ledger.go_on_line(6), 1u);
  ledger.take(a, done, start);
  CAF_CHECK_EQUAL(ledger.go_on_line(6), 2u);
  ledger.take(b, kv::set_response{}, start);
  CAF_CHECK_EQUAL(ledger.go_on_line(6), 6u);
  CAF_CHECK_EQUAL(ledger.set_count(), 2u);
  CAF_CHECK_EQUAL(ledger.kept_count(), 1u);
  CAF_CHECK(!ledger.is_at_work());
  CAF_CHECK(!ledger.has_stopped());
}

CAF_TEST(a permanent error stops an import and the first failed line is reported) {
  const auto a = add(1, "a");
  const auto b = add(2, "b");
  const auto c = add(3, "c");
  const auto d = add(4, "d");
  ledger.take(a, refused(errc::unavailable), start);
  ledger.take(d, refused(errc::permission_denied), start);
  CAF_CHECK(ledger.has_stopped());
  CAF_CHECK_EQUAL(ledger.failure()->line, 4u);
  ledger.take(c, refused(errc::permission_denied), start);
  CAF_CHECK_EQUAL(ledger.failure()->line, 3u);
  CAF_CHECK(ledger.is_at_work());
  ledger.take(b, done, start);
  CAF_CHECK(!ledger.is_at_work());
  CAF_CHECK(!ledger.take_due(start + 1h));
  CAF_CHECK_EQUAL(ledger.go_on_line(5), 1u);
}

CAF_TEST(only temporary errors are retried) {
  for (const auto code : {errc::unavailable, errc::overloaded, errc::aborted, errc::timeout}) CAF_CHECK(may_pass(code));
  for (const auto code : {errc::invalid_argument, errc::permission_denied, errc::unauthenticated, errc::data_corrupted,
                          errc::internal, errc::read_only, errc::lost, errc::history_collected, errc{99}})
    CAF_CHECK(!may_pass(code));
}

CAF_TEST(a line is retried after a pause and for a minute) {
  auto a = add(1, "a");
  auto now = start;
  int attempts = 0;
  for (;; ++attempts) {
    ledger.take(a, refused(errc::unavailable), now);
    if (ledger.failure()) break;
    CAF_CHECK(!ledger.take_due(now + import_tracker::pause - 1ms));
    now += import_tracker::pause;
    auto again = ledger.take_due(now);
    CAF_REQUIRE(again);
    a = std::move(*again);
    now += 5s;  // a client's timeout
  }
  CAF_CHECK_EQUAL(attempts, 12);
  CAF_CHECK_EQUAL(ledger.failure()->line, 1u);
}

CAF_TEST(a long series of retries is reported once) {
  const auto told_line = [this](auto at) {
    const auto delay = ledger.take_delay(at);
    return delay ? delay->line : 0;
  };
  ledger.take(add(1, "a"), refused(errc::unavailable), start + 100ms);
  ledger.take(add(2, "b"), refused(errc::unavailable), start + 100ms);
  CAF_CHECK(!ledger.take_delay(start + 1s));
  CAF_CHECK_EQUAL(told_line(start + 2s), 1u);
  CAF_CHECK(!ledger.take_delay(start + 9s));
  // After a success failures are reported again.
  for (int i = 0; i < 2; ++i) ledger.take(ledger.take_due(start + 9s).value(), done, start + 9s);
  CAF_CHECK_EQUAL(ledger.set_count(), 2u);
  ledger.take(add(3, "a"), refused(errc::timeout), start + 20s);
  CAF_CHECK_EQUAL(told_line(start + 20s), 3u);
}

CAF_TEST(two lines with one key are done in their order) {
  const auto first = add(1, "same");
  CAF_CHECK(!ledger.has_room_for(make_line(2, "same")));
  CAF_CHECK(ledger.has_room_for(make_line(2, "other")));
  ledger.take(first, refused(errc::unavailable), start);
  CAF_CHECK(!ledger.has_room_for(make_line(2, "same")));
  ledger.take(ledger.take_due(start + 1s).value(), done, start + 1s);
  CAF_CHECK(ledger.has_room_for(make_line(2, "same")));
}

CAF_TEST(lines in progress are limited in number and bytes) {
  const auto large = make_line(1, "large", std::string(import_tracker::bytes_max + 1, 'x'));
  CAF_CHECK(ledger.has_room_for(large));  // alone
  auto copy = large;
  ledger.add(copy, start);
  CAF_CHECK(!ledger.has_room_for(make_line(2, "b")));
  ledger.take(copy, done, start);
  for (std::uint64_t line = 2; line < 2 + import_tracker::lines_max; ++line) add(line, std::to_string(line));
  CAF_CHECK(!ledger.has_room_for(make_line(9999, "b")));
}

CAF_TEST(a line that has expired before it is sent counts as done) {
  const auto a = add(1, "a");
  ledger.note_expired(a);
  CAF_CHECK_EQUAL(ledger.expired_count(), 1u);
  CAF_CHECK_EQUAL(ledger.go_on_line(2), 2u);
  CAF_CHECK(!ledger.is_at_work());
}

CAF_TEST(a value that is too large for the cluster comes with advice) {
  const auto advice = [](std::size_t bytes, errc code = errc::invalid_argument, std::string key = "k") {
    return with_advice({.key = std::move(key), .value = std::string(bytes, 'x')}, {code, "no"}).message;
  };
  CAF_CHECK_EQUAL(advice(1'200'000), "no: start every node with --max-value-size 2MiB");
  CAF_CHECK_EQUAL(advice(16 << 20), "no: start every node with --max-value-size 16MiB");
  CAF_CHECK_EQUAL(advice((16 << 20) + 1), "no, but --max-value-size is at most 16MiB: store the value in several keys");
  CAF_CHECK_EQUAL(advice(1'200'000, errc::permission_denied), "no");
  CAF_CHECK_EQUAL(advice(10, errc::invalid_argument, ""), "no");
}

CAF_TEST_FIXTURE_SCOPE_END()
