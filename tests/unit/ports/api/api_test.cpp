// The HTTP API's reading of heads, queries and bodies, and the strings it returns.
#define CAF_SUITE web_api
#include "caf/test/unit_test.hpp"

#include <map>
#include <set>
#include <string>
#include <vector>

#include "core/base/prng.hpp"
#include "ports/api/api_door.hpp"
#include "ports/api/conditions.hpp"
#include "ports/api/list_rows.hpp"
#include "ports/api/routes.hpp"
#include "ports/api/script_request.hpp"
#include "ports/api/tickets.hpp"
#include "ports/api/transaction_request.hpp"
#include "ports/common/callers.hpp"
#include "ports/common/login_guard.hpp"
#include "ports/common/tokens.hpp"
#include "tests/support/callers/web_exchange.hpp"

using namespace kahuna;
using namespace kahuna::ports;
using namespace kahuna::ports::api;
using ports::common::login_token;
using ports::common::read_token;
using ports::common::sign_token;

CAF_TEST(valid conditions are read and others refused) {
  const auto read = [](const fields& head) { return write_conditions_of(head); };
  CAF_CHECK(read({}).value() == write_conditions{});
  CAF_CHECK(read({{"if-match", "\"3\""}}).value().if_revision == 3);
  CAF_CHECK(read({{"If-Match", " W/\"3\" "}}).value().if_revision == 3);
  CAF_CHECK(read({{"If-Match", "*"}}).value().if_present);
  CAF_CHECK(read({{"If-None-Match", "*"}}).value().if_absent);
  for (const fields& head : {fields{{"If-Match", "3"}}, fields{{"If-Match", "\"3\", \"4\""}}, fields{{"If-Match", "\"x\""}},
                             fields{{"If-Match", ""}}, fields{{"If-None-Match", "\"3\""}}})
    CAF_CHECK(!read(head));
  const auto known = known_revisions_of({{"If-None-Match", "\"1\", W/\"12\" ,\"other\""}});
  CAF_CHECK(known.contains(1) && known.contains(12) && !known.contains(2));
  CAF_CHECK(known_revisions_of({{"If-None-Match", "*"}}).contains(5));
  CAF_CHECK(!known_revisions_of({}).contains(5));
}

CAF_TEST(tickets are read back and malformed ones are refused) {
  const kv::session_reference session{0x5f2c9a0be1d7c344, 30'000, {}};
  CAF_CHECK_EQUAL(to_ticket(session), "5f2c9a0be1d7c344-30000");
  CAF_CHECK(session_in(to_ticket(session)).value() == session);
  for (const auto* text : {"", "-", "5f2c9a0be1d7c344", "5f2c9a0be1d7c344-1", "0000000000000000-30000", "5f2c-30000"})
    CAF_CHECK(!session_in(text));
  const session_part part{partition_id{3}, timestamp{300}};
  CAF_CHECK(part_in(to_ticket(part)).value() == part);
  CAF_CHECK(!part_in("3"));

  client::watch_position of_parts;
  of_parts.stamps = {timestamp{117'669'005'913'030'658}, timestamp{117'669'005'913'030'700}};
  of_parts.terms = {term_id{3}, term_id{300}};
  const std::vector<client::watch_position> positions{client::watch_position(timestamp{117'669'005'913'030'658}), of_parts};
  CAF_CHECK(positions_in(to_ticket(positions), 2).value() == positions);
  CAF_CHECK(!positions_in(to_ticket(positions), 3));
  CAF_CHECK_EQUAL(positions_in("117669005913030658", 3).value().size(), 3u);
  CAF_CHECK(!positions_in("yesterday", 1));

  open_transaction open;
  open.header.id = {timestamp{300}, 5, 1};
  open.steps = 2;
  open.heard = 77;
  open.is_begun = true;
  const auto ticket = to_ticket(open);
  CAF_CHECK(transaction_in(ticket).value() == open);
  CAF_CHECK_EQUAL(ticket.find_first_not_of("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"),
                  std::string::npos);
  CAF_CHECK(!transaction_in(ticket.substr(1)));
}

CAF_TEST(a token is signed for its cluster and expires) {
  const login_token token{"ann", 300, 1'000};
  const auto text = sign_token(token, "key");
  CAF_CHECK(read_token(text, "key", 999) == token);
  CAF_CHECK(!read_token(text, "key", 1'000));
  CAF_CHECK(!read_token(text, "another key", 0));
  CAF_CHECK(!read_token(text, "", 0));
  prng dice(7);
  for (int i = 0; i < 200; ++i) {
    auto changed = text;
    auto& c = changed[dice.below(changed.size() - 1)];
    c = c == 'A' ? 'B' : 'A';
    CAF_CHECK(!read_token(changed, "key", 0));
  }
}

CAF_TEST(a node that lacks the key of the tokens does not call a token invalid) {
  ports::common::known_users users{std::make_shared<access::access_record>(), false};
  testing::manual_executor thread;
  ports::common::callers callers([&] { return users; }, thread, nullptr, std::make_shared<ports::common::password_checks>());
  ports::request asked;
  asked.head.add("Authorization", "Bearer token");
  std::vector<errc> refusals;
  for (const bool is_compared : {false, true}) {
    users.is_compared = is_compared;
    callers.identify(asked, [&](const result<messages::act_for>& who) { refusals.push_back(who.error().code); });
  }
  CAF_CHECK(refusals == (std::vector{errc::unavailable, errc::unauthenticated}));
}

CAF_TEST(the login of an idle connection is in use until the connection ends) {
  std::set<std::uint64_t> used;
  const ports::common::known_users users{std::make_shared<access::access_record>(), true,
                                         [&](const messages::act_for& who) { used.insert(who.since_ms); }};
  testing::manual_executor thread;
  ports::common::login_guard guard([&] { return users; }, [](const auto&, const auto&) { return true; }, thread);
  std::vector<ports::common::login_guard::ticket> open;
  for (const std::uint64_t secret : {1u, 2u}) open.push_back(guard.add({"shop", messages::shown_by::password, secret}, [] {}));
  for (const auto& expected : {std::set<std::uint64_t>{1, 2}, std::set<std::uint64_t>{1}}) {
    thread.pass(ports::common::login_guard::look_interval);
    CAF_CHECK(std::exchange(used, {}) == expected);
    open.pop_back();
  }
}

CAF_TEST(a list tells keys or folders once each) {
  const std::vector<std::string> names{"a/1", "a/2", "a/b/1", "a/b/2", "a/c", "a/d/e/1", "a/z"};
  std::vector<kv::listed_key> keys;
  for (const auto& name : names) keys.push_back({.key = name, .value = "v", .revision = 0});
  const auto told = [&](const list_form& form) {
    list_rows rows(form);
    std::string all;
    for (const auto& key : keys)
      for (const auto& row : rows.take({key})) {
        const auto object = json::value::parse(row);
        all += (object.contains("folder") ? object["folder"] : object["key"]).get<std::string>() + ' ';
      }
    return all + (rows.has_more() ? "…" : "");
  };
  CAF_CHECK_EQUAL(told({.prefix = "a/"}), "a/1 a/2 a/b/1 a/b/2 a/c a/d/e/1 a/z ");
  CAF_CHECK_EQUAL(told({.prefix = "a/", .with_folders = true}), "a/1 a/2 a/b/ a/c a/d/ a/z ");
  CAF_CHECK_EQUAL(told({.prefix = "a/", .with_folders = true, .limit = 3}), "a/1 a/2 a/b/ …");
  CAF_CHECK_EQUAL(told({.prefix = "a/", .contains = "1"}), "a/1 a/b/1 a/d/e/1 ");
  CAF_CHECK_EQUAL(told({.prefix = "", .with_folders = true}), "a/ ");
}

CAF_TEST(a transaction is read whole or not at all) {
  const auto order = read_transaction_order(
      R"({"operations":[{"op":"set","key":"a","value":"1","cmprev":-1,"ex":"30s"},{"op":"require","lock":"l","token":"300"},)"
      R"({"op":"add","key_base64":"/w==","value":5,"min":-1,"max":9,"ephemeral":true}],"timeout":"10s","locking":"optimistic"})");
  CAF_REQUIRE(order.has_value());
  CAF_CHECK_EQUAL(order->operations.size(), 3u);
  CAF_CHECK(order->locking == kv::locking_mode::optimistic);
  const auto steps = steps_of(order->operations);
  CAF_REQUIRE_EQUAL(steps.size(), 3u);
  const auto& set = std::get<kv::set_request>(std::get<kv::several_step>(steps[0]).operations[0]);
  CAF_CHECK(
      (set == kv::set_request{.key = "a", .value = "1", .if_revision = -1, .expires = std::chrono::milliseconds(30'000)}));
  CAF_CHECK((std::get<kv::require_request>(steps[1]) == kv::require_request{kv::lock_key("l"), timestamp{300}}));
  const auto& add = std::get<kv::add_request>(std::get<kv::several_step>(steps[2]).operations[0]);
  CAF_CHECK((add == kv::add_request{.key = "\xFF", .space = kv::durability::ephemeral, .amount = 5, .max = 9, .min = -1}));
  for (const auto* wrong :
       {"", "[]", "{}", R"({"operations":[]})", R"({"operations":{}})", R"({"operations":[{"op":"set","key":"a"}]})",
        R"({"operations":[{"op":"set","key":"a","value":"1","cmprv":3}]})", R"({"operations":[{"op":"drop","key":"a"}]})",
        R"({"operations":[{"op":"get"}]})", R"({"operations":[{"op":"get","key":"a"}],"timeout":"1h"})",
        R"({"transaction":"none","operations":[]})", R"({"operations":[{"op":"add","key":"a","value":"many"}]})"}) {
    const auto refused = read_transaction_order(wrong);
    CAF_CHECK(!refused.has_value());
    if (!refused) CAF_CHECK(refused.error().code == errc::invalid_argument);
  }
  const auto with_value = [](const std::string& written) {
    return read_transaction_order(R"({"operations":[{"op":"set","key":"a",)" + written + "}]}");
  };
  const auto nothing = with_value(R"("value":null)");
  CAF_REQUIRE(!nothing.has_value());
  CAF_CHECK_EQUAL(nothing.error().message, "operation 0: value is null; write text, or leave the field out");
  CAF_CHECK(!with_value(R"("value":"1","cmp":null)"));
  for (const auto* written : {R"("value":"null")", R"("value":5)", R"("value":true)", R"("value":null,"value_base64":"MQ==")"})
    CAF_CHECK(with_value(written).has_value());
  CAF_CHECK(is_refused(kv::set_request{}, kv::set_response{false, 3}));
  CAF_CHECK(!is_refused(kv::delete_request{}, kv::delete_response{}));
  CAF_CHECK(!is_refused(kv::delete_request{.if_revision = -1}, kv::delete_response{}));
  CAF_CHECK(is_refused(kv::delete_request{.if_revision = 0}, kv::delete_response{}));
  CAF_CHECK(is_refused(kv::delete_request{.if_revision = 0}, kv::delete_response{false, 3}));
}

CAF_TEST(only a whole transaction on keys within the bounds of a step becomes one step) {
  const auto is_whole = [](const std::string& operations, const std::string& more = "") {
    return whole_step_of(read_transaction_order(R"({"operations":[)" + operations + ']' + more + '}').value()).has_value();
  };
  const std::string get = R"({"op":"get","key":"a"})";
  CAF_CHECK(is_whole(get, R"(,"locking":"optimistic")"));
  CAF_CHECK(!is_whole(get, R"(,"commit":false)"));
  CAF_CHECK(!is_whole(get, R"(,"rollback":true)"));
  CAF_CHECK(!is_whole(get, R"(,"transaction":")" + to_ticket(open_transaction{}) + '"'));
  CAF_CHECK(!is_whole(get + R"(,{"op":"require","lock":"l","token":"3"})"));
  CAF_CHECK(!is_whole(R"({"op":"get by bucket","bucket":"b"})"));
  std::string many = get;
  for (int i = 1; i < 512; ++i) many += ',' + get;
  CAF_CHECK(is_whole(many));
  CAF_CHECK(!is_whole(many + ',' + get));
  const auto set = R"({"op":"set","key":"a","value":")" + std::string(1 << 20, 'x') + "\"}";
  CAF_CHECK(is_whole(set));
  CAF_CHECK(!is_whole(set + ',' + set));
}

CAF_TEST(the parameters of a script are text and each is given once) {
  const auto read =
      read_script_request(R"({"script":"GET @k","parameters":{"@k":"a","n":1.50,"b":false},"parameters_base64":{"x":"/w=="}})");
  CAF_CHECK((read.value() == kv::script_step{"GET @k", {{"k", "a"}, {"n", "1.50"}, {"b", "false"}, {"x", "\xff"}}}));
  const auto mistake_in = [](const std::string& fields) {
    const auto refused = read_script_request(R"({"script":"",)" + fields + '}');
    return refused ? "none" : refused.error().message;
  };
  CAF_CHECK_EQUAL(mistake_in(R"("parameters":{"n":1},"parameters_base64":{"@n":""})"),
                  "request: parameters_base64: n is given twice; give each parameter once");
  for (const std::string value : {"null", "[1]", "{}"})
    CAF_CHECK_EQUAL(mistake_in(R"("parameters":{"n":)" + value + '}'),
                    "request: parameters: n: expected a string, a number or a boolean");
  CAF_CHECK_EQUAL(mistake_in(R"("parameters_base64":{"n":"?"})"), "request: parameters_base64: n: expected base64");
  CAF_CHECK_EQUAL(mistake_in(R"("parameters":["a"])"), "request: parameters: expected an object");
  CAF_CHECK_EQUAL(mistake_in(R"("params":{})"),
                  "request: unknown field params; it takes script, parameters, parameters_base64");
  std::string many = R"("parameters":{"p":1)";
  for (int i = 1; i < 256; ++i) many += ",\"p" + std::to_string(i) + "\":1";
  CAF_CHECK_EQUAL(mistake_in(many + '}'), "none");
  CAF_CHECK_EQUAL(mistake_in(many + R"(,"last":1})"), "request: parameters: a script has at most 256 parameters");
  for (const auto* wrong : {"", "GET a", "{}", R"({"script":1})"}) CAF_CHECK(!read_script_request(wrong));
}

CAF_TEST(a wrong method is answered by the methods of the path also with a body) {
  testing::manual_executor thread;
  api_door served(std::make_shared<ports::common::front>(ports::common::front_settings{}, thread));
  const request wrong{"POST", {"/v1/keys/a", {}}, {}, "10", {}};
  CAF_CHECK(served.body_bytes_max(wrong) >= wrong.body.size());
  CAF_CHECK_EQUAL(served.body_bytes_max({"GET", {"/v1/keys/a", {}}, {}, {}, {}}), 0u);
  const auto refused = testing::ask(served, wrong);
  CAF_CHECK_EQUAL(refused->status, 405);
  CAF_CHECK(refused->head.find("Allow") == "GET, HEAD, PUT, PATCH, DELETE");
}

CAF_TEST(the table routes every path and describes it) {
  CAF_CHECK_EQUAL(find_route("GET", "/v1/keys/a//b").rest, "a//b");
  CAF_CHECK_EQUAL(find_route("GET", "/v1/keys").found->path, "/v1/keys");
  CAF_CHECK(find_route("GET", "/v1/key").methods.empty() && find_route("GET", "/v1/key").found == nullptr);
  CAF_CHECK_EQUAL(find_route("POST", "/v1/keys/a").methods, "GET, HEAD, PUT, PATCH, DELETE");
  const auto& keys = *find_route("GET", "/v1/keys").found;
  CAF_CHECK(!check_parameters(keys, {"/v1/keys", {{"prefix", "a"}, {"timeout", "5s"}}}));
  CAF_CHECK(check_parameters(keys, {"/v1/keys", {{"prefx", "a"}}}).has_value());
  const auto description = describe_routes();
  std::set<std::string> names;
  for (const auto& one : routes()) {
    std::string method;
    for (const char c : one.method) method += static_cast<char>(c - 'A' + 'a');
    const auto& operation = description["paths"][std::string(one.path)][method];
    CAF_CHECK(names.insert(operation["operationId"].get<std::string>()).second);
    std::size_t of_url = 0;
    for (const auto& parameter : operation["parameters"]) of_url += parameter["in"] != "header";
    CAF_CHECK_EQUAL(of_url, one.parameters.size() + (one.path.ends_with('}') ? 2 : 1));
  }
  CAF_CHECK(description["paths"]["/ready"]["get"]["responses"].contains("503"));
  CAF_CHECK(description["paths"]["/v1/login"]["post"]["requestBody"].dump().contains("schemas/LoginRequest"));
  CAF_CHECK(description["components"]["schemas"]["LoginRequest"]["properties"].contains("password"));
  for (const auto& example : examples()) {
    const auto path = description["paths"].find(std::string(example.path));
    CAF_CHECK(path != description["paths"].end());
  }
}
