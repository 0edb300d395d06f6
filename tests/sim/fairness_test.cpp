// Callers that all list and write the same buckets must go in turn. A call is overtaken by each call that begins after it and
// commits before it.
#define CAF_SUITE fairness
#include "caf/test/unit_test.hpp"

#include <algorithm>
#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "client/internal/transaction_attempts.hpp"
#include "core/api/answer_digest.hpp"
#include "core/base/test_hooks/planted_bug.hpp"
#include "tests/sim/transactions/transaction_simulation.hpp"

using namespace kahuna;
using namespace kahuna::testing;

namespace {

enum class style : std::uint8_t {
  script,
  two_buckets,
  write_first,
  list_first,
  mixed,
  neighbours,
  transfer_of_2,
  transfer_of_4
};

class contention {
 public:
  contention(std::uint64_t seed, style chosen, std::size_t callers, bool keeps_age = true)
      : simulation_({.seed = seed, .work = {.clients = 0}, .stale_percent = 0}),
        dice_(seed),
        callers_(callers),
        keeps_age_(keeps_age) {
    for (std::size_t i = 0; i < callers; ++i) {
      callers_[i].id = 100 + i;
      callers_[i].how = chosen == style::mixed ? static_cast<style>(i % 4) : chosen;
      if (chosen == style::neighbours && i < 2) callers_[i].how = i == 0 ? style::script : style::list_first;
      simulation_.time().at(100'000, [this, i] { begin_call(callers_[i]); });
    }
    simulation_.run(std::chrono::milliseconds(4'000));
  }

  std::size_t commits = 0;
  std::size_t aborts = 0;
  std::size_t overtaken_max = 0;
  std::int64_t pause_us_max = 0;  // between two commits

 private:
  struct caller {
    std::uint64_t id = 0;
    style how = style::script;
    std::uint64_t sequence = 0;
    hlc clock;
    std::int64_t began_us = 0;
    std::size_t overtaken = 0;
    std::optional<client::transaction_attempts> attempts;
    std::deque<kv::transaction_step> steps;
    kv::transaction_request last;
    std::vector<kv::wanted_lock> keys;  // of its call

    std::string seat() const { return "show/" + std::to_string(id); }
  };

  void begin_call(caller& c) {
    c.began_us = simulation_.time().now_us();
    c.overtaken = 0;
    c.keys = {{.key = c.seat()}};
    if (c.how >= style::transfer_of_2) {
      c.keys.clear();
      while (c.keys.size() < (c.how == style::transfer_of_2 ? 2u : 4u))
        if (const kv::wanted_lock account{.key = "account" + std::to_string(dice_.below(10))};
            std::ranges::count(c.keys, account) == 0)
          c.keys.push_back(account);
    }
    c.attempts.emplace(client::transaction_options{}, timestamp_at(simulation_.time().wall_now_ms()), prng(dice_.next()));
    begin_attempt(c);
  }

  void begin_attempt(caller& c) {
    const kv::set_request book{.key = c.seat(), .value = "taken"};
    const kv::get_by_bucket_request list{.bucket = "show"};
    const std::vector<kv::script_parameter> seat{{"seat", c.seat()}};
    if (c.how == style::script) c.steps = {kv::script_step{"SET @seat 1 GET BY BUCKET show", seat}};
    if (c.how == style::two_buckets)
      c.steps = {kv::script_step{"GET BY BUCKET show GET BY BUCKET hall SET @seat 1 SET 'hall/a' 1", seat}};
    if (c.how == style::write_first) c.steps = {book, list, kv::commit_step{}};
    if (c.how == style::list_first) c.steps = {list, book, kv::commit_step{}};
    if (c.how == style::neighbours) {
      const auto first = dice_.below(3);
      c.steps = {kv::get_request{.key = "show/" + std::to_string(first)},
                 kv::set_request{.key = "show/" + std::to_string(first + 1)}, kv::commit_step{}};
    }
    if (c.how >= style::transfer_of_2) {
      kv::several_step reads;
      kv::write_and_commit_step writes;
      for (const auto& account : c.keys) {
        reads.operations.insert(reads.operations.end(), {account, kv::get_request{.key = account.key}});
        writes.writes.emplace_back(kv::set_request{.key = account.key, .value = "1"});
      }
      c.steps = {reads, writes};
    }
    if (c.how != style::neighbours && c.steps.size() > 1 && !c.attempts->locks().empty())
      c.steps.emplace_front(kv::lock_step{c.attempts->locks()});
    const auto began_at = keeps_age_ ? c.attempts->options().began_at : timestamp_at(simulation_.time().wall_now_ms());
    c.last = {{{began_at, c.id, ++c.sequence}, routing::partition_of_bucket(routing::hash_slices{3}, "show")}, 0, 0, {}};
    ask_next(c);
  }

  void ask_next(caller& c) {
    ++c.last.number;
    c.last.step = c.steps.front();
    c.steps.pop_front();
    kv::partition_request request;
    request.client = c.id;
    request.sequence = request.floor = kv::is_commit(c.last.step) ? c.sequence : 0;
    request.issued_at = timestamp_at(simulation_.time().wall_now_ms());
    request.op = c.last;
    const auto take = [this, &c](const kv::operation_response& response) { take_answer(c, response); };
    simulation_.asker()(c.last.transaction.anchor, request, std::chrono::seconds(10), c.clock, take, 0);
  }

  void take_answer(caller& c, const kv::operation_response& response) {
    if (const auto* failure = std::get_if<error>(&response)) {
      if (failure->code != errc::aborted) CAF_FAIL(failure->message);
      ++aborts;
      return simulation_.time().at(c.attempts->lost(c.keys).count(), [this, &c] { begin_attempt(c); });
    }
    c.last.heard = kv::digest_of(c.last.heard, response);
    if (!c.steps.empty()) return ask_next(c);
    if (kv::is_refusal(response)) CAF_FAIL("the script has not committed");
    const auto now_us = simulation_.time().now_us();
    if (commits++ != 0) pause_us_max = std::max(pause_us_max, now_us - committed_us_);
    committed_us_ = now_us;
    for (auto& other : callers_)
      if (other.began_us < c.began_us) overtaken_max = std::max(overtaken_max, ++other.overtaken);
    begin_call(c);
  }

  transaction_simulation simulation_;
  prng dice_;
  std::vector<caller> callers_;
  bool keeps_age_;
  std::int64_t committed_us_ = 0;
};

constexpr std::size_t callers = 24;

// Calls that begin together may arrive in any order, and each caller can get ahead of a call once by that.
bool is_fair(style chosen, std::uint64_t seed) {
  const contention run(seed, chosen, callers);
  CAF_MESSAGE("style " << static_cast<int>(chosen) << ", seed " << seed << ": " << run.commits << " commits, " << run.aborts
                       << " aborts, overtaken at most " << run.overtaken_max << " times");
  const auto aborts_max = chosen == style::script ? 0 : 4 * callers;
  return run.commits > 5 * callers && run.overtaken_max <= callers && run.aborts <= aborts_max;
}

}  // namespace

CAF_TEST(no call is overtaken more often than there are callers) {
  for (const auto chosen : {style::script, style::two_buckets, style::write_first, style::list_first, style::mixed})
    for (std::uint64_t seed = 1; seed <= 4; ++seed) CAF_CHECK(is_fair(chosen, seed));
}

// A holder of a key asks for its bucket, whose holder or first waiter depends on that key.
CAF_TEST(no cycle through a bucket lasts until a wounded transaction is aborted) {
  for (std::uint64_t seed = 1; seed <= 8; ++seed) {
    const contention run(seed, style::neighbours, 8);
    CAF_MESSAGE(run.commits << " commits, " << run.aborts << " aborts, " << run.pause_us_max << " us without a commit");
    CAF_CHECK(run.commits > 100 && run.pause_us_max < 400'000);
  }
}

// The first attempt asks for all its keys at once, and may be aborted. Its retry locks them ahead.
CAF_TEST(transfers among ten keys are seldom aborted twice and never wait in a circle) {
  for (const auto chosen : {style::transfer_of_2, style::transfer_of_4})
    for (std::uint64_t seed = 1; seed <= 4; ++seed) {
      const contention run(seed, chosen, callers);
      CAF_MESSAGE(run.commits << " commits, " << run.aborts << " aborts, " << run.pause_us_max << " us without a commit");
      const bool is_of_2 = chosen == style::transfer_of_2;
      CAF_CHECK_GREATER(run.commits, is_of_2 ? 500u : 150u);
      CAF_CHECK_LESS(run.aborts, is_of_2 ? run.commits / 2 : run.commits * 5 / 4);
      CAF_CHECK_LESS(run.pause_us_max, 400'000);
    }
  plant_bug("transaction.tried_locks_kept");
  CAF_CHECK_GREATER(contention(1, style::transfer_of_4, callers).pause_us_max, 400'000);
  plant_bug("");
}

CAF_TEST(both rules for buckets are needed) {
  plant_bug("transaction.buckets_not_locked_ahead");
  CAF_CHECK(!is_fair(style::script, 1));
  plant_bug("transaction.upgrades_of_buckets_forgotten");
  CAF_CHECK(!is_fair(style::write_first, 1));
  CAF_CHECK(!is_fair(style::list_first, 1));
  plant_bug("");
}

CAF_TEST(calls starve if they abort each other and their retries lose their age) {
  plant_bug("transaction.upgrades_of_buckets_forgotten");
  CAF_CHECK(contention(1, style::write_first, callers, false).overtaken_max > 2 * callers);
  plant_bug("");
}
