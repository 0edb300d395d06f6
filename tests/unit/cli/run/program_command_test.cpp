// Programs that run under a lock: their requests and their ends.
#define CAF_SUITE program_command
#include "cli/run/program_command.hpp"

#include "caf/test/unit_test.hpp"
#include "cli/run/process_tree.hpp"
#include "cli/run/program_lease.hpp"

using namespace kahuna;
using namespace kahuna::cli;
using std::chrono::milliseconds;

namespace {

using words = std::vector<std::string>;

program_command order_of(const words& given) {
  auto read = read_program(given, {"true"});
  if (!read) CAF_FAIL(read.error());
  return std::move(*read);
}

kv::lock_command lock_of(const words& given) {
  return std::get<kv::lock_command>(std::get<kv::statement>(order_of(given).asked).what);
}

}  // namespace

CAF_TEST(a lock for a program has defaults and options) {
  const auto usual = order_of({"lock", "a"});
  CAF_CHECK_EQUAL(usual.grace.count(), 5000);
  CAF_CHECK_EQUAL(usual.ttl.count(), 10'000);
  // Other clients wait while the program is being ended.
  CAF_CHECK_EQUAL(lock_of({"lock", "a"}).delay_ms, 7000);
  CAF_CHECK_EQUAL(lock_of({"lock", "a", "grace", "30s"}).delay_ms, 32'000);
  CAF_CHECK_EQUAL(lock_of({"lock", "a", "grace", "10m"}).delay_ms, 600'000);
  CAF_CHECK_EQUAL(lock_of({"lock", "a", "delay", "0s", "grace", "30s"}).delay_ms, 0);
  const auto full = order_of({"LOCK", "grace", "note", "ttl", "TTL", "1m", "of", "3", "wait", "1h"});
  CAF_CHECK_EQUAL(full.ttl.count(), 60'000);
  const auto lock = std::get<kv::lock_command>(std::get<kv::statement>(full.asked).what);
  CAF_CHECK_EQUAL(lock.name + " " + lock.note, "grace ttl");
  CAF_CHECK_EQUAL(lock.places, 3u);
  CAF_CHECK_EQUAL(lock.wait_ms, 3'600'000);
  CAF_CHECK(lock_of({"elect", "a"}).wait_ms > std::int64_t{300} * 86'400'000);
  CAF_CHECK_EQUAL(lock_of({"elect", "a", "wait", "1s"}).wait_ms, 1000);
  CAF_CHECK(order_of({"watch", "by", "bucket", "b", "state"}).when == program_command::occasion::change);
}

CAF_TEST(options that do not fit a program are refused) {
  const std::vector<std::pair<words, std::string>> table{
      {{"lock", "a", "ex", "1m"},
       "ex cannot be combined with a command, which holds the lock as long as it runs; leave out ex"},
      {{"lock", "a", "grace"}, "expected a time after grace, such as 30s, at most 10m"},
      {{"lock", "a", "ttl", "5ms"}, "expected a time after ttl, from 1s to 10m"},
      {{"lock", "a", "ttl", "5"}, "the time 5 has no unit, and may mean seconds or milliseconds; write 5s or 5ms"},
      {{"lock", "a", "now"}, "expected shared, of, wait, ex, delay, note or end of line, found now"},
      {{"elect", "a", "of", "3"}, "an election has a single leader; for several holders: lock NAME of N -- COMMAND"},
      {{"watch", "a", "now"}, "expected from, state, previous, latest, limit, for or end of line, found now"},
  };
  for (const auto& [given, message] : table) {
    const auto read = read_program(given, {"true"});
    CAF_CHECK_EQUAL(read ? "no error" : read.error(), message);
  }
  CAF_CHECK(!read_program({"lock", "a"}, {}));
  CAF_CHECK(takes_program({"Watch", "a"}));
  CAF_CHECK(!takes_program({"lock"}));
  CAF_CHECK(!takes_program({"set", "a"}));
}

CAF_TEST(a program is told to end and then killed) {
  using act = program_lease::act;
  const auto step = program_lease::step;
  program_lease lost(milliseconds(1000), milliseconds(5000));
  CAF_CHECK(lost.pass(step) == act::none);
  lost.end();
  CAF_CHECK(lost.pass(step) == act::terminate);
  for (int i = 0; i < 4; ++i) CAF_CHECK(lost.pass(step) == act::none);
  // It may have started other programs meanwhile.
  for (int i = 0; i < 3; ++i) CAF_CHECK(lost.pass(step) == act::kill);
  program_lease hasty(milliseconds(0), milliseconds(0));
  hasty.end();
  CAF_CHECK(hasty.pass(step) == act::terminate);
  CAF_CHECK(hasty.pass(step) == act::kill);
}

CAF_TEST(a holder that is silent for too long has lost its lock) {
  using act = program_lease::act;
  const auto step = program_lease::step;
  program_lease lease(milliseconds(1000), milliseconds(1000));
  for (int i = 0; i < 20; ++i) {
    CAF_CHECK(lease.pass(step) == act::none);
    lease.renew();
  }
  // A stop of everything, by Ctrl-Z or a sleeping machine, is no silence.
  CAF_CHECK(lease.pass(std::chrono::hours(1)) == act::none);
  CAF_CHECK(!lease.is_ending());
  CAF_CHECK(lease.pass(step) == act::none);
  CAF_CHECK(lease.pass(step) == act::none);
  CAF_CHECK(lease.pass(step) == act::terminate);
  program_lease patient(milliseconds(1000), milliseconds(0));
  for (int i = 0; i < 1000; ++i) CAF_CHECK(patient.pass(step) == act::none);
}

CAF_TEST(descendants are found by their parents) {
  const std::vector<std::pair<pid_t, pid_t>> processes{{1, 0}, {7, 1}, {8, 7}, {9, 8}, {10, 7}, {11, 1}, {12, 10}, {2, 0}};
  CAF_CHECK((descendants_among(processes, 7) == std::vector<pid_t>{8, 10, 9, 12}));
  CAF_CHECK(descendants_among(processes, 11).empty());
  // Read while processes came and went.
  CAF_CHECK((descendants_among({{3, 4}, {4, 3}}, 3) == std::vector<pid_t>{4}));
}
