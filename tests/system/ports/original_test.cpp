// Scripts, transactions, ranges and sequences by the original Kahuna's protocol, against real nodes.
#define CAF_SUITE system_original
#include "caf/test/unit_test.hpp"

#include <atomic>
#include <future>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/base/prng.hpp"
#include "messages/json/bytes.hpp"
#include "tests/support/callers/curl.hpp"
#include "tests/support/cluster/cluster_fixture.hpp"
#include "tests/support/eventually.hpp"

using namespace kahuna;
using namespace kahuna::testing;

namespace {

constexpr int got = 3, locked = 5, committed = 8, failed = 99, aborted = 102;

// A caller of one node, by REST.
struct original_caller {
  int port = 0;
  std::optional<json::value> transaction{};

  // Without an answer, the type is that of an unknown outcome.
  json::value post(const std::string& path, json::value body) const {
    body["durability"] = 1;
    if (transaction) body["transactionId"] = *transaction;
    const auto answer = ask_port(port, {"POST", "/v1/" + path, {}, body.dump()});
    return answer.status == 200 ? json::value::parse(answer.body) : json::value{{"type", failed}};
  }
  int type_of(const std::string& path, json::value body = {}) const { return post(path, std::move(body))["type"].get<int>(); }

  json::value run(const std::string& script) const {
    return post("kv/try-execute-tx-script", {{"script", json::to_base64(script)}});
  }

  bool begin(int timeout_ms) {
    const auto begun = post("kv/start-tx-session", {{"timeout", timeout_ms}});
    if (begun["type"] == 0) transaction = begun["transactionId"];
    return transaction.has_value();
  }

  // As the C# client does it in a pessimistic transaction.
  bool add(const std::string& key, int amount) const {
    if (type_of("kv/try-acquire-exclusive-lock", {{"key", key}}) != locked) return false;
    const auto old = post("kv/try-get", {{"key", key}});
    if (old["type"] != got) return false;
    return type_of("kv/try-set", {{"key", key}, {"value", json::to_base64(std::to_string(number_in(old) + amount))}}) == 0;
  }

  static int number_in(const json::value& item) { return std::stoi(*json::from_base64(item["value"].get<std::string>())); }
};

// What one thread has been told.
struct tally {
  int certain = 0;  // transfers that have committed
  int doubtful = 0;
  std::vector<std::int64_t> values{};  // of the sequence
};

// Moves 1 from one account to the other, and counts that. Returns the outcome as that of a commit.
int transfer(original_caller caller, bool is_script) {
  if (is_script) {
    const auto type = caller
                          .run(
                              "LET a = GET 'bank/a/x' LET b = GET 'bank/b/x' LET n = GET 'bank/n' "
                              "SET 'bank/a/x' a - 1 SET 'bank/b/x' b + 1 SET 'bank/n' n + 1")["type"]
                          .get<int>();
    return type == 0 ? committed : type;
  }
  if (!caller.begin(2'000)) return aborted;
  if (caller.add("bank/a/x", -1) && caller.add("bank/b/x", 1) && caller.add("bank/n", 1))
    return caller.type_of("kv/commit-tx-session");
  caller.post("kv/rollback-tx-session", {});
  return aborted;
}

}  // namespace

CAF_TEST(a transaction holds its locks until it commits or its time is up) {
  cluster nodes({.nodes = 1, .node_arguments = {}});
  nodes.start_all_and_wait();
  const original_caller outside{nodes.http_port(1)};
  CAF_REQUIRE(eventually(milliseconds(20'000), [&] { return outside.run("SET 'b/k' 1")["type"] == 0; }));
  auto first = outside, second = outside, third = outside;
  CAF_REQUIRE(first.begin(60'000) && second.begin(60'000) && first.add("b/k", 1));
  CAF_CHECK_EQUAL(original_caller::number_in(first.post("kv/get-by-range", {{"prefix", "b"}})["items"].at(0)), 2);
  auto waiting = std::async(std::launch::async, [&] { return second.add("b/k", 10); });
  CAF_CHECK(waiting.wait_for(milliseconds(200)) == std::future_status::timeout);
  CAF_CHECK_EQUAL(original_caller::number_in(outside.post("kv/get-by-range", {{"prefix", "b"}})["items"].at(0)), 1);
  CAF_CHECK_EQUAL(first.type_of("kv/commit-tx-session"), committed);
  CAF_CHECK(waiting.get());
  CAF_CHECK_EQUAL(second.type_of("kv/commit-tx-session"), committed);
  CAF_REQUIRE(third.begin(5'000) && third.add("b/k", 100));
  const auto is_aborted = [&] { return third.type_of("kv/try-acquire-range-lock") == aborted; };
  CAF_REQUIRE(eventually(milliseconds(40'000), is_aborted, milliseconds(50)));
  CAF_CHECK_EQUAL(third.type_of("kv/commit-tx-session"), aborted);
  CAF_CHECK_EQUAL(original_caller::number_in(outside.run("LET k = GET 'b/k' SET 'b/k' k + 1 GET 'b/k'")["values"].at(0)), 13);
}

CAF_TEST(transfers and sequences stay right while leaders are killed) {
  cluster nodes({3, {"--partitions", "4"}});
  nodes.start_all_and_wait();
  const original_caller first{nodes.http_port(1)};
  CAF_REQUIRE(eventually(milliseconds(20'000),
                         [&] { return first.run("SET 'bank/a/x' 0 SET 'bank/b/x' 0 SET 'bank/n' 0")["type"] == 0; }));
  CAF_REQUIRE_EQUAL(first.type_of("sequences/create", {{"name", "s"}}), 0);
  std::atomic<bool> is_over = false;
  std::atomic<int> progress[2] = {0, 0};  // of transactions, and of scripts
  const auto work = [&](int worker) {
    tally told;
    prng dice(static_cast<std::uint64_t>(worker));
    const auto any_node = [&] { return original_caller{nodes.http_port(1 + static_cast<int>(dice.below(3)))}; };
    for (int round = 0; !is_over; ++round) {
      const auto outcome = transfer(any_node(), worker % 2 == 1);
      told.certain += outcome == committed ? 1 : 0;
      told.doubtful += outcome == failed ? 1 : 0;
      progress[worker % 2] += outcome == committed ? 1 : 0;
      // With its idempotency key, an allocation is repeated at any node until it is answered.
      const json::value next{{"name", "s"}, {"idempotencyKey", std::to_string(worker) + '-' + std::to_string(round)}};
      eventually(milliseconds(60'000), [&] {
        const auto answer = any_node().post("sequences/next", next);
        if (answer["type"] == 0) told.values.push_back(answer["allocation"]["start"].get<std::int64_t>());
        return answer["type"] == 0;
      });
    }
    return told;
  };
  std::vector<std::future<tally>> workers;
  for (int worker = 0; worker < 4; ++worker) workers.push_back(std::async(std::launch::async, work, worker));
  const auto goes_on = [&] {
    const int wanted[2] = {progress[0] + 20, progress[1] + 20};
    return eventually(milliseconds(60'000), [&] { return progress[0] >= wanted[0] && progress[1] >= wanted[1]; });
  };
  for (int kills = 0; kills < 2; ++kills) {
    CAF_CHECK(goes_on());
    const auto leader = nodes.busiest_leader();
    original_caller lost{nodes.http_port(leader)};
    CAF_CHECK(lost.begin(60'000));
    nodes.kill(leader);
    CAF_CHECK(goes_on());
    nodes.start_all_and_wait();
    // The node has forgotten the transaction, and can't tell whether it has committed.
    CAF_CHECK_EQUAL(lost.type_of("kv/try-get", {{"key", "bank/n"}}), aborted);
    CAF_CHECK_EQUAL(lost.type_of("kv/commit-tx-session"), failed);
  }
  is_over = true;
  tally all;
  for (auto& worker : workers) {
    const auto told = worker.get();
    all.certain += told.certain;
    all.doubtful += told.doubtful;
    all.values.insert(all.values.end(), told.values.begin(), told.values.end());
  }
  const auto bank = first.post("kv/get-by-range", {{"prefix", "bank/"}})["items"];
  CAF_REQUIRE_EQUAL(bank.size(), 3u);
  const auto transfers = original_caller::number_in(bank[2]);
  CAF_MESSAGE(transfers << " transfers; " << all.certain << " certain, " << all.doubtful << " doubtful");
  CAF_CHECK_EQUAL(original_caller::number_in(bank[0]), -transfers);
  CAF_CHECK_EQUAL(original_caller::number_in(bank[1]), transfers);
  CAF_CHECK(transfers >= all.certain && transfers <= all.certain + all.doubtful);
  // No value was given twice, and none was lost.
  const std::set<std::int64_t> values(all.values.begin(), all.values.end());
  CAF_CHECK_EQUAL(values.size(), all.values.size());
  CAF_CHECK_EQUAL(*values.rbegin(), std::ssize(values));
}
