// Scripts, and transactions in one request, by HTTP.
#define CAF_SUITE system_http_scripts
#include "caf/test/unit_test.hpp"

#include <nlohmann/json.hpp>

#include <fstream>
#include <string>
#include <utility>
#include <vector>

#include "messages/json/bytes.hpp"
#include "tests/support/callers/curl.hpp"
#include "tests/support/cluster/cluster_fixture.hpp"
#include "tests/support/cluster/secured_cluster.hpp"

using namespace kahuna::testing;
using nlohmann::json;

namespace {

using head_fields = std::vector<std::pair<std::string, std::string>>;

head_fields numbered(int number, int tries = 1) {
  return {{"Kahuna-Request", "client=00000000000000bb, number=" + std::to_string(number) + ", try=" + std::to_string(tries)}};
}

// Returns the answer, with its HTTP status in "http".
json post_to(int port, const std::string& path, const json& body, head_fields head = {}) {
  const auto answer = ask_port(port, {"POST", path + "?timeout=30s", std::move(head), body.dump()}, milliseconds(40'000));
  auto object = json::parse(answer.body);
  object["http"] = answer.status;
  return object;
}

// Elections are slow, because a new leader may abort a transaction.
struct three_nodes {
  three_nodes() : nodes({3, {"--partitions", "4", "--election-timeout", "3000"}}) {
    nodes.start_all_and_wait();
    // Waits for the format level.
    for (int node = 1; node <= 3; ++node) CAF_REQUIRE_EQUAL(run("RETURN 1", {}, node).value("http", 0), 200);
  }

  json post(const std::string& path, const json& body, head_fields head = {}, int node = 1) const {
    return post_to(nodes.http_port(node), path, body, std::move(head));
  }
  json run(const std::string& script, head_fields head = {}, int node = 1) const {
    return post("/v1/script", {{"script", script}}, std::move(head), node);
  }
  json transact(const std::string& operations, head_fields head = {}, int node = 1) const {
    return post("/v1/transaction", {{"operations", json::parse(operations)}}, std::move(head), node);
  }
  curl_answer ask(const std::string& arguments, int node = 1) const { return curl(nodes.http_port(node), arguments); }
  void put(const std::string& key, const std::string& value) const {
    CAF_REQUIRE_EQUAL(ask_port(nodes.http_port(1), {"PUT", "/v1/keys/" + key, {}, value}).status, 200);
  }
  std::string value_of(const std::string& key, int node = 1) const {
    const auto answer = ask("h/v1/keys/" + key + "?timeout=15s", node);
    return answer.status == 200 ? answer.body : "absent";
  }

  cluster nodes;
};

json without_stamps(json answer) {
  answer.erase("modified");
  if (answer.contains("results"))
    for (auto& result : answer["results"]) result.erase("modified");
  return answer;
}

}  // namespace

CAF_TEST_FIXTURE_SCOPE(http_scripts_tests, three_nodes)

CAF_TEST(each outcome of a script has its status) {
  const auto committed = post("/v1/script", {{"script", "SET @k @n + 1 RETURN [@yes, @bytes, 4 / 2.0, null]"},
                                             {"parameters", {{"@k", "a"}, {"n", 9}, {"yes", true}}},
                                             {"parameters_base64", {{"bytes", "/w=="}}}});
  CAF_CHECK_EQUAL(without_stamps(committed).dump(),
                  R"({"http":200,"result":["true",{"base64":"/w=="},2.0,null],"status":"committed"})");
  CAF_CHECK_EQUAL(ask("h/v1/keys/a").field("Kahuna-Modified"), committed.value("modified", ""));
  CAF_CHECK_EQUAL(without_stamps(run("GET a")).dump(),
                  R"({"http":200,"key":"a","result":"10","result_status":"found","revision":0,"status":"committed"})");
  CAF_CHECK_EQUAL(run("BEGIN SET a 0 RETURN 1 END").dump(), R"({"http":412,"result":1,"status":"rolled back"})");
  CAF_CHECK_EQUAL(run("SET a 0\n  THROW 'no'").dump(), R"({"column":3,"http":412,"line":2,"message":"no","status":"thrown"})");
  for (const auto& [script, kind] : {std::pair("SET a 0\nRETURN 1 / 0", "failed"), std::pair("SET a 0\nEND", "invalid")}) {
    const auto wrong = run(script);
    CAF_CHECK_EQUAL(wrong.value("http", 0), 400);
    CAF_CHECK_EQUAL(wrong.value("script", ""), std::string(kind));
    CAF_CHECK_EQUAL(wrong.value("applied", ""), "no");
    CAF_CHECK(wrong.value("message", "").starts_with("line 2, column " + wrong.at("column").dump() + ": "));
  }
  CAF_CHECK_EQUAL(run(std::string(70'000, ' ') + "SET a 0").value("http", 0), 400);
  CAF_CHECK_EQUAL(value_of("a"), "10");

  CAF_MESSAGE("workers read a long body, and write a long result");
  const std::string large(200'000, '\1');
  CAF_CHECK(post("/v1/script", {{"script", "RETURN @v"}, {"parameters", {{"v", large}}}}).value("result", "") == large);
}

CAF_TEST(a repeated script is applied once and gets the first answer) {
  put("n", "0");
  put("large", std::string(20'000, 'x'));
  const std::string count = "LET n = GET n SET n n + 1 RETURN to_int(n)";
  const std::string guarded = "LET g = GET gate IF NOT FOUND THEN THROW 'shut' END SET n 99";
  const auto first = run(count, numbered(1)), thrown = run(guarded, numbered(2));
  CAF_CHECK_EQUAL(first.value("result", -1), 0);
  CAF_CHECK_EQUAL(thrown.value("status", ""), "thrown");
  CAF_CHECK_EQUAL(run("SET b 1 GET large", numbered(3)).value("result", "").size(), 20'000u);
  CAF_CHECK_EQUAL(run(count, numbered(1, 2), 2), first);
  CAF_CHECK_EQUAL(run("SET n 99", numbered(1, 2)).value("http", 0), 400);
  put("gate", "open");

  const int leader = nodes.busiest_leader(), other = leader % 3 + 1;
  nodes.kill(leader);
  CAF_CHECK_EQUAL(run(count, numbered(1, 3), other), first);
  CAF_CHECK_EQUAL(run(guarded, numbered(2, 2), other), thrown);
  CAF_CHECK_EQUAL(without_stamps(run("SET b 1 GET large", numbered(3, 2), other)).dump(),
                  R"({"http":200,"result_omitted":true,"status":"committed"})");
  CAF_CHECK_EQUAL(value_of("n", other), "1");
}

CAF_TEST(a transaction gets the same answer in one step as in several) {
  put("t/a", "7");
  for (const std::string operations :
       {R"([{"op":"add","key":"t/a","value":-5,"min":0},{"op":"add","key":"t/b","value":5},{"op":"get","key":"t/b"}])",
        R"([{"op":"set","key":"t/b","value":"0"},{"op":"add","key":"t/a","value":-5,"min":0},{"op":"exists","key":"t/b"}])",
        R"([{"op":"delete","key":"t/none"},{"op":"delete","key":"t/none","cmprev":-1},{"op":"extend","key":"t/a","ex":0}])",
        R"([{"op":"set","key":"t/b","value":"0"},{"op":"delete","key":"t/none","cmprev":0}])",
        R"([{"op":"set","key":"t/b","value":"0"},{"op":"delete","key":"t/none","cmp":""}])"}) {
    // An open transaction takes steps. Its rollback leaves the same state for the whole one.
    const auto open = post("/v1/transaction", {{"operations", json::parse(operations)}, {"commit", false}});
    post("/v1/transaction", {{"transaction", open.at("transaction")}, {"rollback", true}});
    const auto whole = transact(operations);
    CAF_CHECK_EQUAL(without_stamps(whole).at("results").dump(), without_stamps(open).at("results").dump());
    const bool is_refused = operations.contains("\"set\"");
    CAF_CHECK_EQUAL(whole.value("http", 0), is_refused ? 412 : 200);
    if (!is_refused) continue;
    CAF_CHECK_EQUAL(whole.value("refused", 0), 1);
    auto in_steps = json::parse(operations);
    in_steps.push_back({{"op", "get by bucket"}, {"bucket", "other"}});
    CAF_CHECK_EQUAL(transact(in_steps.dump()).value("refused", 0), 1);
  }
  CAF_CHECK_EQUAL(value_of("t/a") + value_of("t/b"), "25");
  CAF_CHECK_EQUAL(ask("-X PATCH 'h/v1/keys/t/a?add=-3&min=0'").status, 412);
  CAF_CHECK_EQUAL(ask("-X PATCH 'h/v1/keys/t/a?add=-2&min=0'").status, 200);
}

CAF_TEST(a transaction that reads too much for one step is applied once) {
  for (const auto* key : {"big/1", "big/2", "big/3", "big/4"}) put(key, std::string(900'000, 'x'));
  const std::string operations = R"([{"op":"add","key":"n","value":1},{"op":"get","key":"big/1"},{"op":"get","key":"big/2"},)"
                                 R"({"op":"get","key":"big/3"},{"op":"get","key":"big/4"}])";
  const auto first = transact(operations, numbered(1));
  CAF_REQUIRE_EQUAL(first.value("http", 0), 200);
  CAF_CHECK_EQUAL(first.at("results")[4].value("value", "").size(), 900'000u);
  // One step would be enough for the retry now.
  for (const auto* key : {"big/1", "big/2", "big/3", "big/4"}) put(key, "small");
  const auto again = transact(operations, numbered(1, 2), 2);
  CAF_CHECK_EQUAL(again.value("modified", ""), first.value("modified", "none"));
  CAF_CHECK(again.value("results_omitted", false));
  CAF_CHECK_EQUAL(value_of("n"), "1");
}

CAF_TEST(commands run scripts but read no files) {
  const auto command = [&](const std::vector<std::string>& words, const std::string& query = "") {
    return ask_port(nodes.http_port(1), {"POST", "/v1/command" + query, {}, json{{"command", words}}.dump()});
  };
  const auto file = nodes.directory() / "script";
  std::ofstream(file) << "SET k 'from the file'";
  const auto refused = command({"run", file});
  CAF_CHECK_EQUAL(refused.status, 400);
  CAF_CHECK(refused.body.contains("only kahuna-cli reads files"));
  CAF_CHECK_EQUAL(command({"eval", "IF false THEN SET k 1 END"}, "?read_only").status, 403);
  CAF_CHECK_EQUAL(command({"atomic", "get k", "set k 1"}, "?read_only").status, 403);
  CAF_CHECK_EQUAL(command({"atomic", "get k", "exists k"}, "?read_only").status, 200);
  CAF_CHECK_EQUAL(json::parse(command({"eval", "GET @k", "k=k"}, "?read_only").body).value("result_status", ""), "not found");
  const auto invalid = command({"eval", "GET k\nEND", "n=1"});
  CAF_CHECK_EQUAL(invalid.status, 400);
  CAF_CHECK_EQUAL(json::parse(invalid.body).value("line", 0), 2);
}

CAF_TEST_FIXTURE_SCOPE_END()

CAF_TEST(a script needs the rights of all its branches) {
  using kahuna::access::right;
  secured_cluster secured({.nodes = 1, .node_arguments = {}});
  const std::string password = "correct horse battery";
  must(kahuna::client::add_user(secured.admin(), "ann", password));
  must(kahuna::client::grant(secured.admin(), {on_prefix(right::read, "app/"), on_prefix(right::write, "app/")}, "ann"));
  const head_fields ann{{"Authorization", "Basic " + kahuna::json::to_base64("ann:" + password)}};
  const auto status_of = [&](const std::string& script, const std::string& key, const head_fields& head) {
    return post_to(secured.nodes.http_port(1), "/v1/script", {{"script", script}, {"parameters", {{"k", key}}}}, head)
        .value("http", 0);
  };
  const std::string script = "SET 'app/a' 1 IF false THEN GET @k END";
  CAF_CHECK_EQUAL(status_of(script, "app/b", {}), 401);
  CAF_CHECK_EQUAL(status_of(script, "other/b", ann), 403);
  CAF_CHECK_EQUAL(status_of("SCAN BY PREFIX @k", "other/", ann), 403);
  CAF_CHECK(!must(secured.admin().get({.key = "app/a"})).is_found);
  CAF_CHECK_EQUAL(status_of(script, "app/b", ann), 200);
  CAF_CHECK(must(secured.admin().get({.key = "app/a"})).is_found);
}
