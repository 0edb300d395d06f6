// The transactions that a node keeps for the original's clients: their order of steps, their endings, and their bounds.
#define CAF_SUITE open_transactions
#include "caf/test/unit_test.hpp"

#include <chrono>
#include <deque>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "ports/original/open_transactions.hpp"
#include "tests/support/callers/web_exchange.hpp"

using namespace kahuna;
using namespace kahuna::ports::original;
using std::chrono::milliseconds;

namespace {

struct sent_step {
  kv::transaction_step step;
  step_done done;
};

struct fixture {
  testing::manual_executor thread;
  std::shared_ptr<memory_budget> memory = std::make_shared<local_memory_budget>(80 << 20, 1);
  std::shared_ptr<open_transactions> all = std::make_shared<open_transactions>(thread, memory);
  std::deque<sent_step> sent;
  std::string heard;                                    // the answers, in words
  std::shared_ptr<int> life = std::make_shared<int>();  // shared with each transaction that is not rolled back
  transaction_name name{"ann", {1, 2, 3}};

  std::string add(const transaction_name& as, timestamp as_of = {}) {
    const auto send = [this, held = life](kv::transaction_step step, step_done done) {
      sent.push_back({std::move(step), std::move(done)});
    };
    const auto why = all->add(as, send, milliseconds(5'000), as_of);
    return why ? std::string(to_string(why->code)) : "added";
  }

  void submit(kv::transaction_step step, operation_id operation = {}) {
    all->submit(name, std::move(step), operation, [this](const kv::operation_response& response) {
      const auto* failure = std::get_if<error>(&response);
      const auto* set = std::get_if<kv::set_response>(&response);
      heard += failure != nullptr ? std::string(to_string(failure->code))
               : set != nullptr   ? 'r' + std::to_string(set->revision)
                                  : "ok";
      heard += ' ';
    });
    thread.run();
  }

  void answer(kv::operation_response response) {
    CAF_REQUIRE(!sent.empty());
    const auto done = std::move(sent.front().done);
    sent.pop_front();
    done(std::move(response));
    thread.run();
  }

  std::string answers() { return std::exchange(heard, {}); }
};

const kv::set_request set_k{.key = "k", .value = "v"};

}  // namespace

CAF_TEST_FIXTURE_SCOPE(open_transactions_tests, fixture)

CAF_TEST(steps are sent one at a time and a repeated write gets its first answer) {
  add(name);
  submit(set_k, {0, 1});
  submit(set_k, {0, 1});
  submit(kv::set_request{.key = "other"}, {0, 1});
  submit(set_k, {1, 1});
  submit(set_k);
  submit(set_k);
  for (std::int64_t revision = 0; revision < 5; ++revision) {
    CAF_CHECK_EQUAL(sent.size(), 1u);
    answer(kv::set_response{true, revision, {}});
  }
  CAF_CHECK_EQUAL(answers(), "r0 r0 r1 r2 r3 r4 ");
}

CAF_TEST(a repeated commit is told what became of the first) {
  // The commit and the rollback that have waited are answered before the first commit.
  const std::pair<kv::operation_response, std::string> cases[] = {
      {kv::commit_response{}, "ok invalid_argument ok ok invalid_argument invalid_argument "},
      {error{errc::timeout, ""}, "timeout timeout timeout timeout timeout timeout "},
      {error{errc::aborted, ""}, "aborted ok aborted aborted ok aborted "},
      {error{errc::unavailable, ""}, "aborted ok aborted aborted ok aborted "}};
  for (const auto& [outcome, wanted] : cases) {
    ++name.id.ms;
    add(name);
    submit(kv::commit_step{});
    submit(kv::commit_step{});
    submit(kv::rollback_step{});
    // Its time does not decide a commit that is under way.
    thread.pass(milliseconds(6'000));
    CAF_CHECK_EQUAL(heard, "");
    answer(outcome);
    submit(kv::commit_step{});
    submit(kv::rollback_step{});
    submit(set_k);
    CAF_CHECK_EQUAL(answers(), wanted);
    CAF_CHECK(sent.empty());
  }
}

CAF_TEST(a transaction is unknown to other users) {
  add(name);
  name.user = "bob";
  submit(set_k);
  submit(kv::rollback_step{});
  submit(kv::commit_step{});
  CAF_CHECK_EQUAL(answers(), "aborted aborted timeout ");
  CAF_CHECK(sent.empty() && all->why_not_open(name) && !all->why_not_open({"ann", name.id}));
}

CAF_TEST(a rollback overtakes a step that waits for a lock) {
  add(name);
  submit(kv::lock_step{});
  submit(set_k);
  submit(kv::rollback_step{});
  CAF_CHECK_EQUAL(answers(), "aborted aborted ");
  CAF_REQUIRE(std::holds_alternative<kv::rollback_step>(sent.back().step));
  answer(kv::lock_response{});
  answer(error{errc::timeout, ""});
  CAF_CHECK_EQUAL(answers(), "ok ");
}

CAF_TEST(only an invalid step leaves its transaction open) {
  add(name);
  submit(set_k);
  answer(error{errc::invalid_argument, ""});
  submit(set_k);
  submit(kv::commit_step{});
  answer(error{errc::timeout, ""});
  CAF_CHECK_EQUAL(answers(), "invalid_argument aborted aborted ");
  CAF_CHECK(sent.empty() && life.use_count() == 1);
}

CAF_TEST(a transaction ends with its time or with the server) {
  add(name);
  submit(kv::lock_step{});
  thread.pass(milliseconds(4'999));
  CAF_CHECK_EQUAL(life.use_count(), 2);
  thread.pass(milliseconds(1));
  CAF_CHECK_EQUAL(life.use_count(), 1);
  submit(kv::commit_step{});
  submit(kv::rollback_step{});
  CAF_CHECK_EQUAL(answers(), "aborted aborted ok ");
  ++name.id.ms;
  add(name);
  submit(kv::lock_step{});
  all->close();
  CAF_CHECK_EQUAL(answers(), "aborted ");
  CAF_CHECK_EQUAL(add({"ann", {9, 9, 9}}), "unavailable");
  CAF_CHECK_EQUAL(memory->used(), 0u);
}

CAF_TEST(reads are as of the moment of their transaction unless they name another) {
  add(name, timestamp{77});
  submit(kv::get_request{.key = "k"});
  CAF_CHECK(std::get<kv::get_request>(sent.front().step).as_of == timestamp{77});
  answer(kv::get_response{});
  submit(kv::get_request{.key = "k", .at_revision = 0});
  CAF_CHECK(std::get<kv::get_request>(sent.front().step).as_of == timestamp{});
}

CAF_TEST(the number of transactions is bounded for a user and for the node) {
  for (const auto* user : {"a", "b", "c", "d"}) {
    for (std::int64_t i = 0; i < 4'096; ++i) CAF_REQUIRE(add({user, {1, i, 0}}) == "added");
    CAF_CHECK_EQUAL(add({user, {2, 0, 0}}), "overloaded");
  }
  CAF_CHECK_EQUAL(add(name), "overloaded");
  thread.pass(milliseconds(5'000));
  CAF_CHECK_EQUAL(add({"a", {2, 0, 0}}), "added");
  // One more ending displaces the oldest.
  thread.pass(milliseconds(5'000));
  for (const std::int64_t i : {0, 1}) {
    name = {"a", {1, i, 0}};
    submit(kv::commit_step{});
  }
  CAF_CHECK_EQUAL(answers(), "timeout aborted ");
}

CAF_TEST(waiting steps and kept answers are bounded and count toward the memory) {
  add(name);
  for (int i = 0; i <= 1'024; ++i) submit(set_k);
  CAF_CHECK_EQUAL(answers(), "overloaded ");
  while (!sent.empty()) answer(kv::set_response{});
  std::size_t used_at_bound = 0;
  for (std::uint64_t i = 1; i <= 10'100; ++i) {
    submit(set_k, {0, i});
    answer(kv::set_response{});
    if (i == 10'000) used_at_bound = memory->used();
  }
  CAF_CHECK_GREATER(used_at_bound, 1u << 20);
  CAF_CHECK_EQUAL(memory->used(), used_at_bound);
  answers();
  memory_claim others(memory);
  others.force(100 << 20);
  std::deque<memory_claim> small;
  while (small.emplace_back(memory).resize(1'024)) {
  }
  submit(set_k);
  CAF_CHECK_EQUAL(add({"bob", {1, 1, 1}}), "overloaded");
  submit(kv::commit_step{});
  answer(kv::commit_response{});
  CAF_CHECK_EQUAL(answers(), "overloaded ok ");
  small.clear();
  CAF_CHECK_EQUAL(memory->used(), others.bytes());
}

CAF_TEST(transactions leave half of the memory to other calls) {
  const kv::set_request large{.key = "k", .value = std::string(1 << 20, 'v')};
  for (int round = 0; round < 2; ++round) {
    ++name.id.ms;
    add(name);
    for (int i = 0; i < 39; ++i) submit(large);
    CAF_CHECK_EQUAL(answers(), "");
    submit(large);
    CAF_CHECK_EQUAL(answers(), "overloaded ");
    submit(kv::rollback_step{});
    answers();
  }
}

CAF_TEST(large steps leave room for small transactions) {
  add(name);
  for (const std::size_t bytes : {1 << 20, 20 << 10}) do
      submit(kv::set_request{.key = "k", .value = std::string(bytes, 'v')});
    while (answers().empty());
  for (std::int64_t i = 0; i < 100; ++i) CAF_REQUIRE_EQUAL(add({"bob", {1, i, 0}}), "added");
}

CAF_TEST_FIXTURE_SCOPE_END()
