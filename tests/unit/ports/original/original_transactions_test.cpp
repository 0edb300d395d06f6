// The original Kahuna's calls about scripts, transactions, ranges and sequences.
#define CAF_SUITE original_transactions
#include "caf/test/unit_test.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <limits>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "core/base/prng.hpp"
#include "messages/json/bytes.hpp"
#include "ports/original/calls.hpp"
#include "tests/support/memory_backend.hpp"

using namespace kahuna;
using namespace kahuna::ports::original;
using namespace std::string_literals;

namespace {

struct fixture {
  const std::shared_ptr<testing::memory_backend> cluster = std::make_shared<testing::memory_backend>();

  std::string ask(const call* what, form how, std::string message) const {
    CAF_REQUIRE(what != nullptr);
    std::vector<std::string> answers;
    what->serve(cluster, how, std::move(message), [&](const result<std::string>& answer) { answers.push_back(*answer); });
    cluster->thread.run();
    CAF_REQUIRE_EQUAL(answers.size(), 1u);
    return answers.front();
  }

  std::string rpc(const std::string& path, std::string message) const {
    return ask(find_grpc(path), form::protobuf, std::move(message));
  }

  json::value post(const std::string& path, json::value body) const {
    if (!body.contains("durability")) body["durability"] = 1;
    return json::value::parse(ask(find_rest("/v1/" + path), form::json, body.dump()));
  }
  int type_of(const std::string& path, json::value body) const { return post(path, std::move(body))["type"].get<int>(); }

  // The type, and then the reason or each value as KEY=VALUE@REVISION.
  std::string run(const std::string& script, const json::value& parameters = json::value::array()) const {
    const auto told = post("kv/try-execute-tx-script", {{"script", json::to_base64(script)}, {"parameters", parameters}});
    auto words = told["type"].dump();
    for (const auto& one : told["values"])
      words += ' ' + one.value("key", "") + '=' + *json::from_base64(one.value("value", "")) + '@' + one["revision"].dump();
    return told.contains("reason") ? words + ' ' + told["reason"].get<std::string>() : words;
  }

  // The type, and then the first and the last value.
  std::string reserve(const std::string& name, std::int64_t count, const std::string& id = "") const {
    const auto told = post("sequences/reserve", {{"name", name}, {"count", count}, {"idempotencyKey", id}});
    if (!told.contains("allocation")) return told["type"].dump();
    return told["type"].dump() + ' ' + told["allocation"]["start"].dump() + ".." + told["allocation"]["end"].dump();
  }
};

std::string keys_in(const json::value& answer) {
  std::string keys;
  for (const auto& item : answer["items"]) keys += item["key"].get<std::string>() + ' ';
  return keys;
}

// Returns the field with this number of a message, if it has bytes.
std::string field_of(const std::string& message, int number) {
  for (protobuf::field_reader fields(message); fields.next();)
    if (fields.number() == number) return std::string(fields.bytes());
  return "absent";
}

}  // namespace

CAF_TEST_FIXTURE_SCOPE(original_transactions_tests, fixture)

CAF_TEST(a script is answered with the type of its last statement) {
  CAF_CHECK_EQUAL(run("GET a"), "103 a=@-1");
  CAF_CHECK_EQUAL(run("SET @k @v", {{{"key", "@k"}, {"value", "a"}}, {{"key", "v"}, {"value", "one"}}}), "0 a=@0");
  CAF_CHECK_EQUAL(run("SET a 2 NX"), "1 a=@0");
  CAF_CHECK_EQUAL(run("GET a"), "3 a=one@0");
  CAF_CHECK_EQUAL(run("EXISTS a"), "10 a=@0");
  CAF_CHECK_EQUAL(run("EXTEND a 5000"), "2 a=@0");
  CAF_CHECK_EQUAL(run("DELETE a"), "4 a=@0");
  CAF_CHECK_EQUAL(run("SET 'b/1' 'x' SET 'b/2' 'y' GET BY BUCKET b"), "3 b/1=x@0 b/2=y@0");
  CAF_CHECK_EQUAL(run("RETURN [1, [true, null], 2.5, 100000.0]"), "3 =1@-1 =true@-1 =@-1 =2.5@-1 =100000@-1");
}

CAF_TEST(a script that does not commit has a reason) {
  CAF_CHECK_EQUAL(run("SET a 1\nTHROW 'no'"), "99 no at line 2");
  CAF_CHECK_EQUAL(run("THROW '\\xFF'"), "99 ? at line 1");
  CAF_CHECK_EQUAL(run("BEGIN SET a 1 ROLLBACK END"), "102 Transaction aborted");
  CAF_CHECK(run("SET a").starts_with("99 Syntax error: ") && run("SET a").ends_with(" at line 1, column 6"));
  CAF_CHECK(run("SET a @v", {{{"key", "@v"}, {"value", nullptr}}}).starts_with("99 "));
  // Script 2; Type 2, Reason 3.
  CAF_CHECK_EQUAL(rpc("/KeyValuer/TryExecuteTransactionScript", "\x12\x09THROW 'x'"), "\x10\x63\x1a\x0bx at line 1");
  // Clients repeat after 101.
  cluster->failure = error{errc::timeout, "x"};
  CAF_CHECK_EQUAL(run("SET a 1"), "99 x");
  cluster->failure = error{errc::unavailable, "x"};
  CAF_CHECK_EQUAL(run("SET a 1"), "101 x");
}

CAF_TEST(calls with the id of a transaction are its steps) {
  run("SET 't/a' 'old' SET 't/b' 'old' SET 't/c' 'old'");
  const auto id = post("kv/start-tx-session", {{"lockingType", 1}, {"timeout", 2'000'000'000}})["transactionId"];
  CAF_CHECK(cluster->begun.back().locking == kv::locking_mode::optimistic);
  CAF_CHECK(cluster->begun.back().timeout == std::chrono::minutes(10));
  const json::value own{{"transactionId", id}};
  const auto in = [&](json::value body) {
    body["transactionId"] = id;
    return body;
  };
  CAF_CHECK_EQUAL(type_of("kv/try-acquire-exclusive-lock", in({{"key", "t/d"}})), 5);
  CAF_CHECK_EQUAL(type_of("kv/try-acquire-prefix-lock", in({{"key", "t"}})), 5);
  CAF_CHECK_EQUAL(type_of("kv/try-release-range-lock", own), 6);
  for (int repeated = 0; repeated < 2; ++repeated) {
    CAF_CHECK_EQUAL(type_of("kv/try-set", in({{"key", "t/d"}, {"flags", 8}, {"operationIdHigh", UINT64_MAX}})), 0);
    const json::value items{in({{"key", "t/a"}, {"durability", 1}}), in({{"key", "t/x"}, {"durability", 1}})};
    const auto erased = post("kv/try-delete-many", {{"items", items}, {"operationIdLow", 2}})["items"];
    CAF_CHECK_EQUAL(erased[0]["type"].dump() + ' ' + erased[1]["type"].dump(), "4 103");
  }
  CAF_CHECK_EQUAL(type_of("kv/try-exists", in({{"key", "t/d"}})), 10);
  CAF_CHECK_EQUAL(keys_in(post("kv/get-by-bucket", in({{"prefixKey", "t"}}))), "t/b t/c t/d ");
  CAF_CHECK_EQUAL(keys_in(post("kv/get-by-range", in({{"prefix", "t"}, {"startKey", "t/b"}, {"limit", 1}}))), "t/c ");
  CAF_CHECK_EQUAL(keys_in(post("kv/get-by-bucket", {{"prefixKey", "t"}})), "t/a t/b t/c ");
  cluster->user = "bob";
  CAF_CHECK_EQUAL(type_of("kv/try-get", in({{"key", "t/d"}})), 102);
  CAF_CHECK_EQUAL(type_of("kv/try-acquire-range-lock", own), 102);
  CAF_CHECK_EQUAL(type_of("kv/commit-tx-session", own), 99);
  cluster->user = "";
  CAF_CHECK_EQUAL(type_of("kv/commit-tx-session", own), 8);
  CAF_CHECK_EQUAL(keys_in(post("kv/get-by-bucket", {{"prefixKey", "t"}})), "t/b t/c t/d ");
  CAF_CHECK_EQUAL(type_of("kv/start-tx-session", {{"lockingType", 2}}), 100);
}

CAF_TEST(transactions have the fields of the original by gRPC) {
  // LockingType 2, Timeout 3; the id is in 3 to 5.
  const auto begun = rpc("/KeyValuer/StartTransaction", "\x10\x01\x18\x64");
  CAF_CHECK(cluster->begun.back().timeout == std::chrono::milliseconds(100));
  const auto id_from = [&](int first) {
    std::string bytes;
    protobuf::writer to(bytes);
    for (protobuf::field_reader fields(begun); fields.next();) to(fields.number() - 3 + first, "", fields.value());
    return bytes;
  };
  CAF_CHECK_EQUAL(rpc("/KeyValuer/TryAcquireExclusiveLock", id_from(1) + "\x22\x01k\x30\x01"), "\x10\x05");
  // Flags 8, OperationIdLow 14 of a set; OperationIdLow 8 of a deletion.
  const auto set = id_from(1) + "\x22\x01k\x40\x08\x50\x01\x70\x01", erase = id_from(1) + "\x22\x01k\x28\x01\x40\x02";
  for (const auto& [path, message] : {std::pair{"/KeyValuer/TrySetKeyValue", set}, {"/KeyValuer/TryDeleteKeyValue", erase}}) {
    const auto first = rpc(path, message);
    CAF_CHECK_EQUAL(rpc(path, message), first);
  }
  CAF_CHECK_EQUAL(rpc("/KeyValuer/RollbackTransaction", id_from(2)), "\x10\x09");
  CAF_CHECK_EQUAL(rpc("/KeyValuer/CommitTransaction", id_from(2)), "\x10\x66");
}

CAF_TEST(the pages of random ranges have the keys between their bounds at one moment) {
  prng dice(20'261'226);
  const auto draw_key = [&](std::string_view letters) {
    std::string key = "r";
    for (auto length = dice.below(4); length > 0; --length) key += letters[dice.below(letters.size())];
    return key;
  };
  std::set<std::string> keys;
  const auto write = [&](const std::string& key) {
    keys.insert(key);
    post("kv/try-set", {{"key", key}});
  };
  for (int i = 0; i < 150; ++i) {
    const auto start = draw_key("\0\1\2ab/"s), end = draw_key("\0\1\2ab/"s);
    const bool has_start = dice.chance(3, 4), has_end = dice.chance(3, 4), with_start = dice.chance(1, 2),
               with_end = dice.chance(1, 2);
    json::value asked{{"prefix", "r"}, {"startInclusive", with_start}, {"endInclusive", with_end}, {"limit", dice.below(6)}};
    if (has_start) asked["startKey"] = start;
    if (has_end) asked["endKey"] = end;
    std::string wanted, told;
    for (const auto& key : keys)
      if ((!has_start || key > start || (with_start && key == start)) && (!has_end || key < end || (with_end && key == end)))
        wanted += key + ' ';
    for (bool has_more = true; has_more;) {
      const auto page = post("kv/get-by-range", asked);
      CAF_REQUIRE_EQUAL(page["type"].get<int>(), 3);
      has_more = page["hasMore"].get<bool>();
      CAF_REQUIRE(!has_more || page["items"].size() == asked["limit"].get<std::size_t>());
      if (has_more) asked["cursor"] = page["nextCursor"];
      told += keys_in(page);
      if (dice.chance(1, 4)) write(draw_key("\1\2ab/"));
    }
    CAF_REQUIRE_EQUAL(told, wanted);
  }
  CAF_CHECK_EQUAL(type_of("kv/get-by-range", {{"prefix", "r"}, {"cursor", "x.y"}}), 100);
  CAF_CHECK_EQUAL(type_of("kv/get-by-range", {{"prefix", ""}}), 100);
}

CAF_TEST(a sequence gives each value once up to its maximum) {
  CAF_CHECK_EQUAL(reserve("s", 1), "1");
  CAF_CHECK_EQUAL(type_of("sequences/create", {{"name", " s "}, {"initialValue", 10}, {"increment", 5}, {"maxValue", 37}}), 0);
  CAF_CHECK_EQUAL(type_of("sequences/create", {{"name", "s"}}), 2);
  CAF_CHECK_EQUAL(post("sequences/next", {{"name", "s"}})["allocation"].dump(),
                  json::value({{"name", "s"}, {"start", 15}, {"end", 15}, {"count", 1}, {"revision", 1}}).dump());
  CAF_CHECK_EQUAL(reserve("s", 5), "4");
  CAF_CHECK_EQUAL(reserve("s", 4), "0 20..35");
  CAF_CHECK_EQUAL(reserve("s", 1), "4");
  const auto sequence = post("sequences/get", {{"name", "s"}})["sequence"];
  CAF_CHECK_EQUAL(sequence["currentValue"].dump() + ' ' + sequence["maxValue"].dump() + ' ' + sequence["revision"].dump(),
                  "35 37 2");
  CAF_CHECK_EQUAL(type_of("sequences/delete", {{"name", "s"}}), 0);
  CAF_CHECK_EQUAL(type_of("sequences/delete", {{"name", "s"}}), 1);
  CAF_CHECK_EQUAL(type_of("sequences/get", {{"name", "s"}}), 1);
  // It may span all 64 bits.
  post("sequences/create", {{"name", "wide"}, {"initialValue", INT64_MIN}, {"increment", INT64_MAX}});
  CAF_CHECK_EQUAL(reserve("wide", 3), "4");
  CAF_CHECK_EQUAL(reserve("wide", 2), "0 -1..9223372036854775806");
}

CAF_TEST(an idempotency key repeats its allocation for ten minutes) {
  post("sequences/create", {{"name", "s"}});
  CAF_CHECK_EQUAL(reserve("s", 3, "order/1"), "0 1..3");
  CAF_CHECK_EQUAL(reserve("s", 3, "order/2"), "0 4..6");
  cluster->now_ms += 599'000;
  CAF_CHECK_EQUAL(reserve("s", 3, "order/1"), "0 1..3");
  CAF_CHECK_EQUAL(reserve("s", 2, "order/1"), "3");
  cluster->now_ms += 2'000;
  CAF_CHECK_EQUAL(reserve("s", 3, "order/1"), "0 7..9");
  // A new sequence of that name knows no keys.
  post("sequences/delete", {{"name", "s"}});
  post("sequences/create", {{"name", "s"}});
  CAF_CHECK_EQUAL(reserve("s", 3, "order/1"), "0 1..3");
}

CAF_TEST(wrong requests about sequences are refused) {
  CAF_CHECK_EQUAL(type_of("sequences/create", {{"name", " "}}), 3);
  CAF_CHECK_EQUAL(type_of("sequences/create", {{"name", "s"}, {"increment", 0}}), 3);
  CAF_CHECK_EQUAL(type_of("sequences/create", {{"name", "s"}, {"maxValue", -1}}), 3);
  CAF_CHECK_EQUAL(reserve("s", 0), "3");
  run("SET '__sequences/s/state' 'other data'");
  CAF_CHECK_EQUAL(reserve("s", 1), "99");
  CAF_CHECK_EQUAL(type_of("sequences/get", {{"name", "s"}}), 99);
  cluster->failure = error{errc::timeout, "x"};
  CAF_CHECK_EQUAL(reserve("s", 1), "99");
  cluster->failure = error{errc::aborted, "x"};
  CAF_CHECK_EQUAL(reserve("s", 1), "5");
}

CAF_TEST(sequences have the fields of the original by gRPC) {
  // Name 1, InitialValue 2, Increment 3, MaxValue 4; then Count 2.
  CAF_CHECK_EQUAL(rpc("/Sequencer/CreateSequence", "\x0a\x01s\x10\x05\x18\x02\x20\x63"), "");
  CAF_CHECK_EQUAL(field_of(rpc("/Sequencer/ReserveSequenceRange", "\x0a\x01s\x10\x03"), 3),
                  "\x0a\x01s\x10\x07\x18\x0b\x20\x03\x28\x01");
  CAF_CHECK(field_of(rpc("/Sequencer/GetSequence", "\x0a\x01s"), 3)
                .starts_with("\x0a\x01s\x10\x0b\x18\x05\x20\x02\x28\x63\x30\x01\x38\x01"));
}

CAF_TEST_FIXTURE_SCOPE_END()
