// What requests add to the charts of reads, writes and errors.
#define CAF_SUITE counted_operations
#include "actors/gateway/counted_operations.hpp"

#include "caf/test/unit_test.hpp"

using namespace kahuna;
using namespace kahuna::actors;

namespace {

operation_counts asked_by(const kv::operation& op) { return operations_asked(op, kv::request_summary(op)); }

operation_counts asked_by_step(kv::transaction_step step) {
  kv::transaction_request request;
  request.step = std::move(step);
  return asked_by(request);
}

kv::redis_command command_on_key(const std::string& name) { return {0, {shared_bytes(name), shared_bytes(std::string("k"))}}; }

}  // namespace

CAF_TEST(each operation counts also inside a transaction) {
  CAF_CHECK(asked_by(kv::get_request{}) == operation_counts{.reads = 1});
  CAF_CHECK(asked_by(kv::set_request{}) == operation_counts{.writes = 1});
  CAF_CHECK(asked_by(kv::changes_request{}) == operation_counts{});
  CAF_CHECK(asked_by_step(kv::commit_step{}) == operation_counts{});
  const kv::run_and_commit_step whole{{kv::get_request{}, kv::set_request{}, kv::delete_request{}, kv::wanted_lock{}}};
  CAF_CHECK(asked_by_step(whole) == (operation_counts{1, 2, 0}));
}

CAF_TEST(each command of a pipeline counts once it has run) {
  kv::redis_step step;
  step.keys = {{.key = "redis0:k", .is_read = true, .is_written = true}};
  step.commands = {command_on_key("INCR"), command_on_key("get"), command_on_key("INCR"), command_on_key("GET")};
  const auto asked = asked_by_step(step);
  CAF_CHECK(asked == (operation_counts{2, 2, 0}));
  kv::redis_response response;
  response.replies.resize(2);
  CAF_CHECK(operations_answered(asked, response, 1) == (operation_counts{1, 1, 0}));
}

CAF_TEST(an error inside an answer is no read or write) {
  kv::redis_response response;
  response.replies = {shared_bytes("-WRONGTYPE\r\n"), shared_bytes("-ERR\r\n")};
  CAF_CHECK(operations_answered({.reads = 1, .writes = 1}, response, 1) == operation_counts{.errors = 2});
  CAF_CHECK(carries_only_errors(response));
  response.replies.emplace_back(":-1\r\n");
  CAF_CHECK(operations_answered({.writes = 3}, response, 1) == (operation_counts{.writes = 1, .errors = 2}));
  CAF_CHECK(!carries_only_errors(response));
  const kv::script_response failed{.outcome = kv::script_outcome::failed};
  CAF_CHECK(operations_answered({.writes = 2}, failed, 1) == operation_counts{.errors = 2});
}

CAF_TEST(a request that its client repeats counts as one retry) {
  for (const auto code : {errc::not_leader, errc::unavailable, errc::timeout}) {
    operation_counts sum;
    for (std::uint32_t attempt = 1; attempt < 20; ++attempt) sum += operations_answered({.reads = 1}, error{code, ""}, attempt);
    CAF_CHECK(sum == operation_counts{.retries = 1});
  }
  CAF_CHECK(operations_failed({.writes = 1}, errc::not_leader, 1) == operation_counts{});
  CAF_CHECK(operations_failed({.writes = 3}, errc::overloaded, 5) == operation_counts{.errors = 3});
}
