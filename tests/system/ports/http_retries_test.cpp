// Requests by HTTP that are repeated, at any node, or that only look like repetitions.
#define CAF_SUITE system_http_retries
#include "caf/test/unit_test.hpp"

#include <nlohmann/json.hpp>

#include <future>
#include <string>
#include <vector>

#include "tests/support/callers/curl.hpp"
#include "tests/support/cluster/cluster_fixture.hpp"

using namespace kahuna::testing;
using nlohmann::json;

namespace {

json set_op(const std::string& key, const std::string& value) { return {{"op", "set"}, {"key", key}, {"value", value}}; }
json add_op(const std::string& key) { return {{"op", "add"}, {"key", key}, {"value", 1}}; }
json get_op(const std::string& key) { return {{"op", "get"}, {"key", key}}; }
json order_of(const std::vector<json>& operations) { return {{"operations", operations}}; }
json step_of(const json& open, const std::vector<json>& operations, bool is_commit = false) {
  json order{{"operations", operations}, {"commit", is_commit}};
  if (open.is_null())
    order["timeout"] = "60s";
  else
    order["transaction"] = open.at("transaction");
  return order;
}

// Kahuna-Request; the same number is the same request.
std::string numbered(int number, int tries = 1) {
  return "client=00000000000000aa, number=" + std::to_string(number) + ", try=" + std::to_string(tries);
}

// Elections are slow, because an open transaction ends with its leader.
struct three_nodes {
  three_nodes() : nodes({3, {"--partitions", "4", "--election-timeout", "3000"}}) { nodes.start_all_and_wait(); }

  // Returns the answer, with its HTTP status in "http".
  json post(int node, const json& order, const std::string& identity = {}) const {
    curl_request asked{"POST", "/v1/transaction?timeout=30s", {}, order.dump()};
    if (!identity.empty()) asked.head.emplace_back("Kahuna-Request", identity);
    const auto answer = ask_port(nodes.http_port(node), asked, milliseconds(40'000));
    auto object = json::parse(answer.body);
    object["http"] = answer.status;
    return object;
  }
  curl_answer ask(const std::string& arguments, int node = 1) const { return curl(nodes.http_port(node), arguments); }
  std::string value_of(const std::string& key, int node = 1) const {
    const auto answer = ask("h/v1/keys/" + key, node);
    return answer.status == 200 ? answer.body : "absent";
  }

  cluster nodes;
};

}  // namespace

CAF_TEST_FIXTURE_SCOPE(http_retries_tests, three_nodes)

CAF_TEST(a different request is never taken for a retry) {
  const auto as = [](int number) { return "-H 'Kahuna-Request: " + numbered(number) + "' "; };
  CAF_CHECK_EQUAL(ask(as(1) + "-X PUT -d 1 h/v1/keys/b/a").status, 200);
  CAF_CHECK_EQUAL(ask(as(1) + "-X PUT -d 1 h/v1/keys/b/b", 2).status, 400);
  CAF_CHECK_EQUAL(value_of("b/b"), "absent");
  CAF_CHECK_EQUAL(ask(as(2) + "-X PUT -d 1 h/v1/keys/e?etcd").status, 200);
  CAF_CHECK_EQUAL(ask(as(2) + "-X PUT -d 2 h/v1/keys/e?etcd").status, 400);
  CAF_CHECK_EQUAL(post(1, order_of({set_op("b/c", "1")}), numbered(3)).value("http", 0), 200);
  CAF_CHECK_EQUAL(post(2, order_of({set_op("b/d", "1")}), numbered(3)).value("http", 0), 400);
  CAF_CHECK_EQUAL(value_of("b/d"), "absent");

  const auto open = post(1, step_of({}, {get_op("account/ann")}));
  CAF_CHECK_EQUAL(post(1, step_of(open, {set_op("account/ann", "93")})).value("http", 0), 200);
  CAF_CHECK_EQUAL(post(2, step_of(open, {get_op("account/ben")})).value("http", 0), 400);
  CAF_CHECK_EQUAL(post(3, step_of(open, {set_op("account/ben", "107")}, true)).value("http", 0), 400);
  CAF_CHECK_EQUAL(value_of("account/ann") + ' ' + value_of("account/ben"), "absent absent");

  CAF_MESSAGE("a late copy of a first try is not applied after the refusal of another copy");
  const auto create = as(4) + "-X PUT -d late -H 'If-None-Match: *' h/v1/keys/b/a";
  CAF_CHECK_EQUAL(ask(create).status, 412);
  CAF_CHECK_EQUAL(ask("-X DELETE h/v1/keys/b/a").status, 200);
  CAF_CHECK_EQUAL(ask(create).status, 412);

  CAF_MESSAGE("a write may be too old to be recognized, but a claim never is");
  const auto old = "-H 'Kahuna-Request: " + numbered(6, 9) + ", age=600000' ";
  // On a busy machine the timeout may pass before the write is sent, and the status is then 503.
  int status = 0;
  eventually(milliseconds(30'000),
             [&] { return (status = ask(old + "-X PUT -d 1 h/v1/keys/old?timeout=200ms").status) != 503; });
  CAF_CHECK_EQUAL(status, 504);
  CAF_CHECK_EQUAL(ask(old + "-X PUT 'h/v1/locks/standby?ex=1h&wait=1s'").status, 200);

  CAF_CHECK_EQUAL(ask("-H 'Kahuna-Request: " + numbered(5, 2) + "' -d 'add twice 1' h/v1/command").status, 400);
}

CAF_TEST(a transaction in one request is applied once and always gets the first answer) {
  auto create = set_op("seats/1", "ann");
  create["nx"] = true;
  const auto booking = order_of({add_op("count/a"), add_op("paid/a"), create, get_op("seats/1")});
  std::vector<std::future<json>> copies;
  copies.reserve(6);
  for (int i = 0; i < 6; ++i)
    copies.push_back(std::async(std::launch::async, [&, i] { return post(1 + i % 3, booking, numbered(1)); }));
  const auto first = copies.front().get();
  for (std::size_t i = 1; i < copies.size(); ++i) CAF_CHECK_EQUAL(copies[i].get(), first);
  // Copies that meet may abort each other, but then all say so.
  CAF_CHECK_EQUAL(value_of("count/a"), first["http"] == 200 ? "1" : "absent");

  create["key"] = "seats/2";
  const auto order = order_of({add_op("count/b"), add_op("paid/b"), create});
  const auto committed = post(1, order, numbered(2));
  CAF_CHECK_EQUAL(committed["status"], "committed");
  const auto refused = post(1, order, numbered(3));
  CAF_CHECK_EQUAL(refused["http"], 412);
  CAF_CHECK_EQUAL(post(2, order, numbered(2, 2)), committed);
  ask("-X DELETE h/v1/keys/seats/2");
  ask("-X PUT -d " + std::string(20'000, 'x') + " h/v1/keys/large");
  const auto large = order_of({add_op("count/c"), get_op("large")});
  CAF_CHECK_EQUAL(post(1, large, numbered(4))["results"].size(), 2u);

  const int leader = nodes.busiest_leader(), other = leader % 3 + 1;
  nodes.kill(leader);
  CAF_CHECK_EQUAL(post(other, order, numbered(2, 3)), committed);
  CAF_CHECK_EQUAL(post(other, order, numbered(3, 2)), refused);
  const auto again = post(other, large, numbered(4, 2));
  CAF_CHECK_EQUAL(again["status"], "committed");
  CAF_CHECK_EQUAL(again["results_omitted"], true);
  CAF_CHECK_EQUAL(value_of("count/b", other) + value_of("paid/b", other) + value_of("count/c", other), "111");
}

CAF_TEST(each request of a longer transaction can be repeated at another node) {
  const auto begin = step_of({}, {add_op("n/a")});
  const auto identity = numbered(1) + ", since=1700000000000";
  const auto open = post(1, begin, identity);
  CAF_CHECK_EQUAL(post(2, begin, identity), open);
  const auto next = post(1, step_of(open, {add_op("m/a")}));
  CAF_CHECK_EQUAL(post(3, step_of(open, {add_op("m/a")})), next);
  CAF_MESSAGE("a late copy of the first request does not end the transaction");
  CAF_CHECK_EQUAL(post(3, begin, identity).value("http", 0), 400);
  const auto last = step_of(next, {add_op("o/a")}, true);
  const auto committed = post(1, last, numbered(2));
  CAF_CHECK_EQUAL(committed["status"], "committed");
  CAF_CHECK_EQUAL(post(2, last, numbered(2, 2)), committed);
  CAF_CHECK_EQUAL(post(2, {{"transaction", next["transaction"]}, {"rollback", true}}).value("http", 0), 400);

  const auto commit = step_of(post(1, step_of({}, {add_op("n/a")})), {}, true);
  const auto second = post(1, commit);
  const int leader = nodes.busiest_leader(), other = leader % 3 + 1;
  nodes.kill(leader);
  CAF_CHECK_EQUAL(post(other, commit), second);
  CAF_CHECK_EQUAL(value_of("n/a", other) + value_of("m/a", other) + value_of("o/a", other), "211");
}

CAF_TEST(a transaction reads buckets and large values) {
  const std::string value(900'000, 'x');
  for (const auto* key : {"big/1", "big/2", "big/3", "big/sub/4"})
    CAF_REQUIRE_EQUAL(ask_port(nodes.http_port(1), {"PUT", std::string("/v1/keys/") + key, {}, value}).status, 200);
  const auto read = post(1, step_of({}, {get_op("big/1"), add_op("n"), get_op("big/2"), get_op("big/3")}, true));
  CAF_REQUIRE_EQUAL(read["http"], 200);
  CAF_CHECK_EQUAL(read["results"][3]["key"], "big/3");
  CAF_CHECK(read["results"][3]["value"] == value);
  CAF_CHECK_EQUAL(value_of("n"), "1");

  const auto names_in = [](const json& result) {
    std::string names;
    for (const auto& item : result.at("items")) names += item["key"].get<std::string>() + ' ';
    return names + result.value("continue_after", "end");
  };
  json list{{"op", "get by bucket"}, {"bucket", "big"}};
  const auto open = post(1, step_of({}, {set_op("big/0", "new"), {{"op", "delete"}, {"key", "big/2"}}, list}));
  CAF_CHECK_EQUAL(names_in(open.at("results")[2]), "big/0 big/1 big/3 end");
  CAF_CHECK_EQUAL(post(1, step_of(open, {}, true)).value("http", 0), 200);
  auto page = list, limited = list;
  page["page"] = true;
  limited.update({{"after", "big/0"}, {"limit", 1}});
  const auto parts = post(1, step_of({}, {page, limited}, true));
  CAF_CHECK_EQUAL(names_in(parts.at("results")[0]), "big/0 big/1 big/1");
  CAF_CHECK_EQUAL(names_in(parts.at("results")[1]), "big/1 big/1");

  CAF_MESSAGE("a key that another program adds to the bucket is a conflict");
  auto optimistic = step_of({}, {{{"op", "get by bucket"}, {"bucket", "seats"}}});
  optimistic["locking"] = "optimistic";
  const auto listed = post(1, optimistic);
  ask("-X PUT -d ben h/v1/keys/seats/1");
  CAF_CHECK_EQUAL(post(1, step_of(listed, {set_op("seats/2", "ann")}, true)).value("http", 0), 409);
}

CAF_TEST_FIXTURE_SCOPE_END()
