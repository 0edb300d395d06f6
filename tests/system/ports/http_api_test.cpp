// The HTTP API of real nodes: calls in docs/reference/http.md are answered as shown there. Other calls follow.
#define CAF_SUITE system_http_api
#include "caf/test/unit_test.hpp"

#include <nlohmann/json.hpp>

#include <csignal>
#include <fstream>
#include <map>
#include <regex>
#include <string>
#include <vector>

#include "messages/json/bytes.hpp"
#include "ports/api/routes.hpp"
#include "ports/original/messages.hpp"
#include "tests/support/callers/curl.hpp"
#include "tests/support/callers/grpc_client.hpp"
#include "tests/support/callers/web_caller.hpp"
#include "tests/support/cluster/cluster_fixture.hpp"
#include "tests/support/cluster/secured_cluster.hpp"
#include "tests/support/eventually.hpp"
#include "tests/support/socket.hpp"
#include "tests/support/timing.hpp"

using namespace kahuna::testing;
using nlohmann::json;
using std::chrono::milliseconds;

namespace {

struct documented_call {
  std::string command;
  std::string answer;
};

// Lines of a page that begin with "$ curl", and the answers below.
std::vector<documented_call> documented_calls(const std::string& name) {
  std::ifstream page(KAHUNA_SOURCE_DIR "/docs/" + name);
  std::vector<documented_call> calls;
  bool is_answer = false;
  for (std::string line; std::getline(page, line);) {
    if (line.starts_with("$ curl ")) {
      calls.push_back({line.substr(7), ""});
      is_answer = true;
    } else if (line.starts_with("```")) {
      is_answer = false;
    } else if (is_answer) {
      calls.back().answer += line + '\n';
    }
  }
  return calls;
}

// Masks values that vary.
std::string timeless(std::string text) {
  text = std::regex_replace(text, std::regex("\"elapsed_ms\":[0-9.]+"), "\"elapsed_ms\":T");
  text = std::regex_replace(text, std::regex("\"session\":\"[0-9a-f]{16}"), "\"session\":\"S");
  text = std::regex_replace(text, std::regex("\"age_ms\":[0-9]+"), "\"age_ms\":T");
  text = std::regex_replace(text, std::regex("\"c\":[0-9]+"), "\"c\":C");
  return std::regex_replace(text, std::regex("[0-9]{13,}"), "N");
}

// On a busy machine, the state of a watch may come after the one second that the examples give it.
std::string with_room(const std::string& command) {
  return asserts_times() ? command : std::regex_replace(command, std::regex("&for=1s"), "&for=5s");
}

// Returns the one message of the answer.
std::string call_grpc(int port, const std::string& path, const std::string& message) {
  tcp_socket connection(port);
  grpc_client client;
  const auto id = client.call(path, framed(message));
  while (!client.answers[id].is_closed) {
    if (const auto said = client.output(); !said.empty()) CAF_REQUIRE(connection.send(said));
    const auto came = connection.receive_next(milliseconds(20'000));
    CAF_REQUIRE(came.has_value());
    nghttp2_session_mem_recv(client.session, reinterpret_cast<const std::uint8_t*>(came->data()), came->size());
  }
  CAF_CHECK_EQUAL(client.answers[id].fields["grpc-status"], "0");
  const auto& body = client.answers[id].body;
  return body.substr(std::min<std::size_t>(body.size(), 5));
}

struct one_node {
  // With the default election timeout, a sync of one second would make the status unhealthy.
  one_node() : nodes({.nodes = 1, .node_arguments = slow_elections}) {
    nodes.start_all_and_wait();
    caller = std::make_unique<web_caller>(nodes.endpoint(1));
    // A new cluster writes at the first format level until its leader has met all nodes. Until then watches, and so histories,
    // miss writes.
    CAF_REQUIRE(eventually(milliseconds(20'000), [&] {
      caller->curl("-X PUT -d 1 h/v1/keys/app/first");
      return caller->curl("h/v1/history/app/first?limit=1").body.contains("\"count\":1");
    }));
    caller->curl("-X DELETE h/v1/keys/app/first");
  }

  // Returns a field as text.
  std::string field(const std::string& arguments, const std::string& name) {
    const auto whole = object(arguments);
    const auto found = whole.find(name);
    if (found == whole.end()) return "nothing";
    return found->is_string() ? found->get<std::string>() : found->dump();
  }

  json object(const std::string& arguments) {
    const auto answer = caller->curl(arguments);
    CAF_MESSAGE(arguments << " -> " << answer.status << ' ' << answer.body);
    return json::parse(answer.body, nullptr, false);
  }

  cluster nodes;
  std::unique_ptr<web_caller> caller;
};

}  // namespace

CAF_TEST_FIXTURE_SCOPE(http_api_tests, one_node)

CAF_TEST(the examples in the pages about the API get the documented answers) {
  auto calls = documented_calls("reference/http.md");
  const auto of_original = documented_calls("migrate/original_kahuna.md");
  CAF_REQUIRE(calls.size() > 20 && of_original.size() > 3);
  calls.insert(calls.end(), of_original.begin(), of_original.end());
  for (const auto& call : calls) {
    const auto answer = curl(nodes.http_port(1), with_room(call.command));
    // A value comes as it is, and ends without a line end.
    const auto body = answer.body.ends_with('\n') ? answer.body : answer.body + '\n';
    CAF_CHECK_EQUAL(call.command + "\n" + timeless(body), call.command + "\n" + timeless(call.answer));
  }
}

CAF_TEST(clients of the original Kahuna share keys and locks with others) {
  namespace original = kahuna::ports::original;
  const auto port = nodes.http_port(1);
  // A stream as the C# client has it, with one item.
  const original::set_request set{{}, {"from/stream"}, "1", {}, 0, 0, 0, original::durability::persistent};
  const auto item = std::string("\x08\x01\x10\x07\x1a") + static_cast<char>(kahuna::protobuf::encode(set).size());
  const auto told = call_grpc(port, "/KeyValuer/BatchClientKeyValueRequests", item + kahuna::protobuf::encode(set));
  CAF_CHECK(told.starts_with("\x08\x01\x10\x07\x1a"));
  CAF_CHECK_EQUAL(curl(port, "h/v1/keys/from/stream").body, "1");
  const original::get_request get{{}, {"from/stream"}, original::newest_revision, original::durability::persistent, {}};
  const auto got = kahuna::protobuf::decode<original::get_answer>(
      call_grpc(port, "/KeyValuer/TryGetKeyValue", kahuna::protobuf::encode(get)));
  CAF_REQUIRE(got.has_value());
  CAF_CHECK_EQUAL(got->value.value_or(""), "1");
  curl(port, "-X PUT -d 2 h/v1/keys/from/api");
  CAF_CHECK_EQUAL(caller->curl("-X PUT h/v1/locks/by-api?ex=1h").status, 200);
  // Each call by REST, with its type.
  const std::pair<std::string, int> lines[] = {
      {R"({"key":"from/api","revision":-1,"durability":1}' h/v1/kv/try-get)", 3},
      {R"({"key":"from/api","value":"Mw==","compareValue":"Mg==","flags":16,"durability":1}' h/v1/kv/try-set)", 0},
      {R"({"key":"from/api","value":"NA==","compareRevision":0,"flags":32,"durability":1}' h/v1/kv/try-set)", 1},
      {R"({"key":"from/api","durability":1}' h/v1/kv/try-exists)", 10},
      {R"({"key":"from/api","expiresMs":3600000,"durability":1}' h/v1/kv/try-extend)", 2},
      {R"({"items":[{"key":"from/many","value":"NQ==","durability":1}]}' h/v1/kv/try-set-many)", 0},
      {R"({"items":[{"key":"from/many","durability":1}]}' h/v1/kv/try-get-many)", 3},
      {R"({"items":[{"key":"from/many","durability":1}]}' h/v1/kv/try-exists-many)", 3},
      {R"({"items":[{"key":"from/many","durability":1}]}' h/v1/kv/try-delete-many)", 4},
      {R"({"key":"from/stream","durability":1}' h/v1/kv/try-delete)", 4},
      {R"({"key":"memory","value":"MQ=="}' h/v1/kv/try-set)", 0},
      {R"({"key":"memory"}' h/v1/kv/try-get)", 3},
      {R"({"resource":"by-api","owner":"bWU=","expiresMs":3600000}' h/v1/locks/try-lock)", 1},
      {R"({"resource":"from","owner":"bWU=","expiresMs":3600000}' h/v1/locks/try-lock)", 0},
      {R"({"resource":"from","owner":"bWU=","expiresMs":3600000}' h/v1/locks/try-extend)", 2},
      {R"({"resource":"from"}' h/v1/locks/get-info)", 4},
      {R"({"resource":"from","owner":"eW91"}' h/v1/locks/try-unlock)", 103},
  };
  for (const auto& [line, type] : lines) {
    const auto answer = curl(port, "-d '" + line);
    CAF_CHECK_EQUAL(line + ' ' + std::to_string(json::parse(answer.body)["type"].get<int>()),
                    line + ' ' + std::to_string(type));
  }
  for (const auto* list : {"get-by-bucket", "scan-all-by-prefix"}) {
    const auto found = json::parse(curl(port, R"(-d '{"prefixKey":"from","durability":1}' h/v1/kv/)" + std::string(list)).body);
    CAF_REQUIRE_EQUAL(found["items"].size(), 1u);
    CAF_CHECK_EQUAL(found["items"][0]["value"], "Mw==");
  }
  CAF_CHECK_EQUAL(object("h/v1/locks/from")["holders"][0]["note"].get<std::string>(), "me");
  CAF_CHECK_EQUAL(caller->curl("-X PUT h/v1/locks/from?ex=1s").status, 423);
}

CAF_TEST(conditional requests and header fields work as in HTTP) {
  CAF_CHECK_EQUAL(caller->curl("-X PUT -d a -H 'If-Match: *' h/v1/keys/k").status, 412);
  const auto set = caller->curl("-X PUT -d a -H 'If-None-Match: *' h/v1/keys/k?ex=1h");
  CAF_CHECK_EQUAL(set.status, 200);
  CAF_CHECK(set.body.contains("\"remaining_ms\":3600000"));
  CAF_CHECK_EQUAL(set.head.find("ETag").value_or(""), "\"0\"");
  CAF_CHECK_EQUAL(caller->curl("-X PUT -d a -H 'If-None-Match: *' h/v1/keys/k").status, 412);
  CAF_CHECK_EQUAL(caller->curl("-H 'If-None-Match: \"7\", W/\"0\"' h/v1/keys/k").status, 304);
  const auto head = caller->curl("-X HEAD h/v1/keys/k");
  CAF_CHECK_EQUAL(head.status, 200);
  CAF_CHECK(head.head.find("Kahuna-Expires").has_value());
  CAF_CHECK_EQUAL(caller->curl("-X HEAD h/v1/keys/nothing").status, 404);
  CAF_CHECK_EQUAL(caller->curl("h/v1/keys/nothing").status, 404);
  CAF_CHECK_EQUAL(caller->curl("-X PUT -d a -H 'If-Match: \"x\"' h/v1/keys/k").status, 400);
  CAF_CHECK_EQUAL(caller->curl("-X PUT -d a h/v1/keys/k?cmpp=b").status, 400);
  for (const std::string value : {"False", "True", "no", "off", "null"}) {
    CAF_CHECK_EQUAL(caller->curl("-X PUT -d a h/v1/keys/flagged?ephemeral=" + value).status, 400);
    CAF_CHECK_EQUAL(caller->curl("-X PUT 'h/v1/locks/flagged?ex=1m&shared=" + value + "'").status, 400);
  }
  CAF_CHECK_EQUAL(caller->curl("-X PUT -d a h/v1/keys/flagged?ephemeral=false").status, 200);
  for (const std::string value : {"", "=", "=true", "=1", "=false", "=0"})
    CAF_CHECK_EQUAL(caller->curl("h/v1/keys/flagged?ephemeral" + value).status, value == "=false" || value == "=0" ? 200 : 404);
  CAF_CHECK_EQUAL(caller->curl("-X DELETE h/v1/keys/flagged").status, 200);
  CAF_CHECK_EQUAL(caller->curl("-X PUT -d a h/v1/keys/k?cmp=b").status, 412);
  CAF_CHECK_EQUAL(caller->curl("-X DELETE -H 'If-Match: \"5\"' h/v1/keys/k").status, 412);
  CAF_CHECK_EQUAL(caller->curl("-X DELETE h/v1/keys/k").status, 200);
  CAF_CHECK_EQUAL(caller->curl("-X DELETE h/v1/keys/k").status, 404);
  CAF_CHECK_EQUAL(caller->curl("-X PATCH h/v1/keys/k?ex=5s").status, 404);
  CAF_CHECK_EQUAL(caller->curl("-X POST h/v1/keys/k").status, 405);
  // Keys are taken literally.
  CAF_CHECK_EQUAL(caller->curl("-X PUT -d 1 h/v1/keys//a//%2e%2e/%ff").status, 200);
  CAF_CHECK_EQUAL(field("-H 'Accept: application/json' h/v1/keys//a//%2e%2e/%ff", "key_base64"), "L2EvLy4uL/8=");
}

CAF_TEST(a repeated write is applied once) {
  const std::string identity = "-H 'Kahuna-Request: client=00000000000000aa, number=5, floor=5, try=";
  CAF_CHECK_EQUAL(field("-X PATCH " + identity + "1' h/v1/keys/n?add=1", "value"), "1");
  CAF_CHECK_EQUAL(field("-X PATCH " + identity + "2' h/v1/keys/n?add=1", "value"), "1");
  CAF_CHECK_EQUAL(field("-X PATCH h/v1/keys/n?add=1", "value"), "2");
  const auto lock = "-X PUT " + identity + "1' 'h/v1/locks/l?ex=1h'";
  const auto token = field(lock, "token");
  CAF_CHECK_EQUAL(field(lock, "token"), token);
  CAF_CHECK_EQUAL(caller->curl("-X PUT h/v1/locks/l?ex=1h").status, 423);
  CAF_CHECK_EQUAL(field("-X DELETE h/v1/locks/l?token=" + token, "status"), "unlocked");
  CAF_CHECK_EQUAL(caller->curl("-X PUT -H 'Kahuna-Request: number=1' -d a h/v1/keys/k").status, 400);
}

CAF_TEST(lists can be read at once or in pages) {
  const std::string value(10'000, 'v');
  for (int i = 0; i < 300; ++i)
    CAF_REQUIRE_EQUAL(
        caller->ask("PUT", "/v1/keys/big/" + std::to_string(i % 7) + "/" + std::to_string(1000 + i), value).status, 200);
  const auto lines = caller->curl("-H 'Accept: application/x-ndjson' h/v1/keys?prefix=big/").body;
  CAF_CHECK_EQUAL(std::count(lines.begin(), lines.end(), '\n'), 301);
  CAF_CHECK(lines.ends_with("{\"status\":\"found\",\"count\":300}\n"));
  const auto some = object("'h/v1/keys?prefix=big/&names&limit=2&contains=10'");
  CAF_CHECK_EQUAL(some["count"], 2);
  CAF_CHECK(some.value("more", false));
  CAF_CHECK_EQUAL(field("'h/v1/keys?prefix=big/&folders&limit=7'", "count"), "7");
  const auto rest = object("'h/v1/keys?prefix=big/&folders&after=big/4/'");
  CAF_CHECK_EQUAL(rest["items"][0]["folder"], "big/5/");
  CAF_CHECK_EQUAL(field("'h/v1/keys?bucket=big/3&names&limit=5'", "count"), "5");
}

CAF_TEST(a session holds keys and locks until it ends) {
  const auto session = field("-X POST h/v1/sessions?ttl=1m", "session");
  CAF_CHECK_EQUAL(caller->curl("-X PUT h/v1/sessions/" + session).status, 410);
  const auto part = field("-X PUT -d v h/v1/keys/s/k?session=" + session, "part");
  CAF_CHECK_EQUAL(field("-X PUT h/v1/locks/s/l?session=" + session, "status"), "locked");
  CAF_CHECK_EQUAL(field("-X PUT h/v1/sessions/" + session, "parts"), "[\"" + part + "\"]");
  CAF_CHECK_EQUAL(field("-X PUT -d '{\"parts\":[\"" + part + "\"]}' h/v1/sessions/" + session, "status"), "open");
  CAF_CHECK_EQUAL(field("-X DELETE h/v1/sessions/" + session, "status"), "ended");
  CAF_CHECK_EQUAL(caller->curl("h/v1/keys/s/k").status, 404);
  CAF_CHECK_EQUAL(field("h/v1/locks/s/l", "status"), "free");
  CAF_CHECK_EQUAL(caller->curl("-X PUT -d '{\"parts\":[\"" + part + "\"]}' h/v1/sessions/" + session).status, 410);
}

CAF_TEST(a transaction can continue in the next request) {
  const auto ask = [&](const json& body) {
    const auto answer = caller->ask("POST", "/v1/transaction", body.dump());
    CAF_MESSAGE(answer.status << ' ' << answer.body);
    return json::parse(answer.body);
  };
  const auto set = [](const std::string& key, const std::string& value) {
    return json{{"op", "set"}, {"key", key}, {"value", value}};
  };
  const auto open = ask({{"operations", {{{"op", "get"}, {"key", "t/a"}}, set("t/a", "1")}}, {"commit", false}});
  CAF_CHECK_EQUAL(open["status"], "open");
  CAF_CHECK_EQUAL(caller->curl("h/v1/keys/t/a").status, 404);
  const auto done = ask({{"transaction", open["transaction"]}, {"operations", {set("t/b", "2")}}});
  CAF_CHECK_EQUAL(done["status"], "committed");
  CAF_CHECK_EQUAL(caller->curl("h/v1/keys/t/a").body, "1");
  auto refused = set("t/a", "3");
  refused["cmprev"] = 7;
  const auto not_done = ask({{"operations", {set("t/c", "3"), refused}}});
  CAF_CHECK_EQUAL(not_done["refused"], 1);
  CAF_CHECK_EQUAL(caller->curl("h/v1/keys/t/c").status, 404);
  const auto given_up = ask({{"operations", {set("t/d", "4")}}, {"commit", false}});
  const auto over = ask({{"transaction", given_up["transaction"]}, {"rollback", true}});
  CAF_CHECK_EQUAL(over["status"], "rolled back");
  CAF_CHECK_EQUAL(caller->curl("h/v1/keys/t/d").status, 404);
  const auto fenced = ask({{"operations", {set("t/e", "5"), {{"op", "require"}, {"lock", "l"}, {"token", "1"}}}}});
  CAF_CHECK_EQUAL(fenced["code"], "lost");
}

CAF_TEST(a watch continues from its position without a gap) {
  const auto stream = caller->begin(web_caller::request_of("'h/v1/watch?bucket=w&lock=w/l&state'"));
  const auto has = [&](const std::string& text) {
    return caller->run_until([&] { return stream->body.contains(text); }, *stream, milliseconds(15'000));
  };
  CAF_CHECK(has("\"current\""));
  caller->curl("-X PUT -d 1 h/v1/keys/w/a");
  CAF_CHECK(has("\"status\":\"set\",\"key\":\"w/a\",\"value\":\"1\""));
  // The next position comes when all is quiet.
  const auto change = stream->body.find("w/a");
  CAF_CHECK(caller->run_until([&] { return stream->body.find("\"position\"", change) != std::string::npos; }, *stream,
                              milliseconds(15'000)));
  const auto at = stream->body.rfind("\"position\":\"") + 12;
  const auto position = stream->body.substr(at, stream->body.find('"', at) - at);
  stream->hang_up();
  caller->curl("-X PUT -d 2 h/v1/keys/w/b");
  const auto more = caller->curl("'h/v1/watch?bucket=w&lock=w/l&limit=1&from=" + position + "'");
  CAF_MESSAGE(position << ' ' << more.body);
  CAF_CHECK(more.body.contains("\"key\":\"w/b\""));
  CAF_CHECK(more.body.ends_with("{\"status\":\"finished\",\"count\":1}\n"));
  CAF_CHECK_EQUAL(caller->curl("h/v1/watch").status, 400);
  // On a busy machine the state may come after the end of the first watch.
  CAF_CHECK(eventually(milliseconds(15'000), [&] {
    const auto events = caller->curl("-H 'Accept: text/event-stream' 'h/v1/watch?key=w/a&state&for=100ms'");
    return events.body.contains("data: {\"status\":\"is\",\"key\":\"w/a\"");
  }));
}

CAF_TEST(a lock is granted to the claim that came first) {
  const auto token = field("-X PUT h/v1/locks/q?ex=1h", "token");
  const auto claim_as = [&](int place) {
    auto claim = caller->begin(web_caller::request_of("-X PUT 'h/v1/locks/q?ex=1h&wait=40s'"));
    CAF_REQUIRE(
        eventually(milliseconds(20'000), [&] { return object("h/v1/locks?prefix=q")["items"][0]["waiting"] == place; }));
    return claim;
  };
  const auto first = claim_as(1);
  const auto left = claim_as(2);
  left->hang_up();
  CAF_CHECK_EQUAL(caller->curl("-X PUT 'h/v1/locks/q?ex=1h&wait=100ms'").status, 423);
  CAF_CHECK_EQUAL(field("-X DELETE h/v1/locks/q?token=" + token, "status"), "unlocked");
  CAF_CHECK(caller->run_until([&] { return first->is_ended; }, *first, milliseconds(30'000)));
  CAF_CHECK_EQUAL(first->status, 200);
}

CAF_TEST(locks and sessions are listed) {
  const auto port = nodes.http_port(1);
  const auto held = json::parse(curl(port, "-X PUT 'h/v1/locks/jobs/a?ex=1h&note=ann'").body);
  const auto session = json::parse(curl(port, "-X POST h/v1/sessions?ttl=1m").body)["session"].get<std::string>();
  curl(port, "-X PUT -d 1 h/v1/keys/services/a?session=" + session);
  curl(port, "-X PUT h/v1/locks/jobs/b?session=" + session);
  const auto waiting = caller->begin(web_caller::request_of("-X PUT 'h/v1/locks/jobs/a?ex=1h&wait=20s&note=bob'"));
  json first;
  CAF_CHECK(caller->run_until(
      [&] {
        first = json::parse(curl(port, "'h/v1/locks?prefix=jobs/'").body)["items"][0];
        return first["waiting"] == 1;
      },
      *waiting, milliseconds(30'000)));
  waiting->hang_up();
  CAF_CHECK_EQUAL(first["name"], "jobs/a");
  CAF_CHECK_EQUAL(first["holders"][0]["token"], held["token"]);
  CAF_CHECK_EQUAL(first["claims"][0]["note"], "bob");
  const auto page = json::parse(curl(port, "'h/v1/locks?prefix=jobs/&limit=1'").body);
  CAF_CHECK(page.value("more", false));
  const auto rest = json::parse(curl(port, "'h/v1/locks?prefix=jobs/&after=jobs/a'").body);
  CAF_REQUIRE_EQUAL(rest["count"], 1);
  const auto open = json::parse(curl(port, "'h/v1/sessions?prefix=services/'").body);
  CAF_REQUIRE_EQUAL(open["count"], 1);
  CAF_CHECK_EQUAL(open["items"][0]["keys"].dump(), R"([{"key":"services/a"}])");
  CAF_CHECK_EQUAL(open["items"][0]["id"], rest["items"][0]["holders"][0]["session"]);
  // Nothing there gives access to the session.
  CAF_CHECK_EQUAL(open.dump().find(session.substr(0, 16)), std::string::npos);
  const auto told = nodes.run_cli(1, {"locks", "jobs/"}).output;
  CAF_CHECK(told.find("jobs/a held " + held["token"].get<std::string>() + " ann\n") != std::string::npos);
  CAF_CHECK(nodes.run_cli(1, {"sessions", "services/"}).output.contains(" key services/a\n"));
  curl(port, "-X DELETE h/v1/sessions/" + session);
}

CAF_TEST(history is read page by page) {
  for (int i = 0; i < 12; ++i) caller->curl("-X PUT -d " + std::to_string(i) + " h/v1/keys/h/k");
  caller->curl("-X DELETE h/v1/keys/h/k");
  caller->curl("-X PUT -d last h/v1/keys/h/k");
  std::string told;
  std::string before;
  int pages = 0;
  for (bool is_more = true; is_more; ++pages) {
    const auto page = object("'h/v1/history/h/k?limit=5" + before + "'");
    for (const auto& change : page["items"])
      told += change["status"].get<std::string>().substr(0, 1) + std::to_string(change["revision"].get<int>()) + ' ';
    is_more = page.value("more", false);
    before = "&before=" + std::to_string(page["items"].back()["revision"].get<int>());
  }
  CAF_CHECK_EQUAL(told, "s12 d11 s11 s10 s9 s8 s7 s6 s5 s4 s3 s2 s1 s0 ");
  CAF_CHECK_EQUAL(pages, 3);
  CAF_CHECK_EQUAL(field("'h/v1/history/h/k?before=0'", "count"), "0");
  CAF_CHECK_EQUAL(field("'h/v1/history/h/k?before=99&limit=1'", "count"), "1");
  CAF_CHECK_EQUAL(field("'h/v1/history/h/none?before=3'", "count"), "0");
}

CAF_TEST(every example of the description gets the described answer) {
  std::map<std::string, std::string> known;  // what examples name, and what it is here
  const auto shape_of = [](const json& answer) {
    const auto shape = [](const auto& self, const json& part, const std::string& name) -> std::string {
      std::string text;
      if (part.is_object())
        for (const auto& [field, inner] : part.items()) text += field + '{' + self(self, inner, field) + '}';
      else if (part.is_array())
        for (const auto& inner : part) text += '[' + self(self, inner, "") + ']';
      else
        text = name == "status" ? part.get<std::string>() : part.type_name();
      return text;
    };
    return shape(shape, answer, "");
  };
  const auto port = nodes.http_port(1);
  for (const auto& example : kahuna::ports::api::examples()) {
    if (example.path == "/v1/login" || example.path == "/v1/logout") continue;  // they need a secured cluster
    auto command = with_room(std::string(example.command));
    for (const auto& [said, here] : known)
      if (const auto at = command.find(said); at != std::string::npos) command.replace(at, said.size(), here);
    // Nothing is attached to the example's session yet: there is nothing to renew.
    if (command.starts_with("-X PUT localhost:4871/v1/sessions/"))
      curl(port, "-X PUT -d 1 h/v1/keys/app/attached?session=" + known["5f2c9a0be1d7c344-30000"]);
    const auto answer = curl(port, command);
    CAF_MESSAGE("curl " << command << " -> " << answer.status << ' ' << answer.body.substr(0, 300));
    CAF_CHECK_EQUAL(answer.status, 200);
    const auto came = json::parse(answer.body, nullptr, false);
    if (came.is_object() && came.value("status", "") == "locked") known["117669005913030658"] = came["token"];
    if (came.is_object() && example.path == "/v1/sessions" && example.method == "POST")
      known["5f2c9a0be1d7c344-30000"] = came["session"];
    if (example.answer.empty()) continue;
    if (came.is_object())
      CAF_CHECK_EQUAL(command + ' ' + shape_of(came), command + ' ' + shape_of(json::parse(example.answer)));
    else
      CAF_CHECK_EQUAL(timeless(answer.body), timeless(std::string(example.answer)));
  }
}

CAF_TEST(a node that stops ends its watches and claims) {
  const auto port = nodes.http_port(1);
  curl(port, "-X PUT h/v1/locks/stop?ex=1h");
  const auto ask = [&](const std::string& line) {
    tcp_socket connection(port);
    CAF_REQUIRE(connection.send(line + " HTTP/1.1\r\nHost: localhost\r\nContent-Length: 0\r\n\r\n"));
    return connection;
  };
  auto watch = ask("GET /v1/watch?prefix=&state");
  std::string told;
  CAF_CHECK(eventually(milliseconds(20'000), [&] {
    told += watch.receive_next(milliseconds(100)).value_or("");
    return told.contains("\"current\"");
  }));
  auto claim = ask("PUT /v1/locks/stop?ex=1h&wait=40s");
  CAF_CHECK(eventually(milliseconds(30'000), [&] { return object("h/v1/locks?prefix=stop")["items"][0]["waiting"] == 1; }));
  const auto began = steady_clock::now();
  CAF_REQUIRE(nodes.stop(1, milliseconds(30'000)).has_value());
  // Each would go on for longer than 30 s.
  CAF_MESSAGE("stopped within " << elapsed_ms(began, steady_clock::now()) << " ms");
  CAF_CHECK_LESS(elapsed_ms(began, steady_clock::now()), time_limit_ms(15'000));
  told = watch.receive_all(milliseconds(1'000));
  CAF_CHECK(told.contains("\"position\""));
  CAF_CHECK(told.ends_with("0\r\n\r\n"));  // a whole answer
  CAF_CHECK(claim.receive_all(milliseconds(1'000)).starts_with("HTTP/1.1 503 "));
}

CAF_TEST(the console is served by kahuna-cli for one user) {
  const auto port = free_port();
  const auto said = nodes.directory() / "console";
  std::signal(SIGINT, SIG_DFL);  // it is ignored if a script has put this test into the background
  process serving({cli_program(), "--connect", nodes.endpoint(1), "console", std::to_string(port)}, {{}, said, {}});
  CAF_REQUIRE(eventually(milliseconds(20'000), [&] { return read_file(said).contains("Ctrl-C"); }));
  const auto text = read_file(said);
  const auto begin = "the console is at http://127.0.0.1:" + std::to_string(port) + "/#key=";
  CAF_REQUIRE(text.starts_with(begin));
  const auto key = text.substr(begin.size(), 32);
  CAF_CHECK(curl(port, "h/").body.contains("<title>Kahuna</title>"));
  CAF_CHECK_EQUAL(curl(port, "h/v1/keys").status, 401);
  CAF_CHECK_EQUAL(curl(port, "-H 'Authorization: Bearer " + std::string(32, '0') + "' h/v1/keys").status, 401);
  const auto with_key = "-H 'Authorization: Bearer " + key + "' ";
  CAF_CHECK_EQUAL(curl(port, with_key + "-X PUT -d 1 h/v1/keys/by/console").status, 200);
  CAF_CHECK_EQUAL(caller->curl("h/v1/keys/by/console").body, "1");
  serving.send(SIGINT);
  const auto ended = serving.wait(milliseconds(30'000));
  CAF_REQUIRE(ended.has_value());
  CAF_CHECK_EQUAL(ended->status, 0);
}

CAF_TEST(the state of the cluster and the description of the API) {
  const auto status = object("h/v1/status");
  CAF_CHECK_EQUAL(status["health"], "healthy");
  CAF_CHECK_EQUAL(status["cluster"]["members"][0]["id"], "n1");
  CAF_CHECK(status["cluster"]["members"][0].contains("reads"));
  const auto url = "http://127.0.0.1:" + std::to_string(nodes.http_port(1));
  CAF_CHECK_EQUAL(status["cluster"]["members"][0]["http"], url);
  const auto places = json::parse(curl(nodes.http_port(1), "h/v1/nodes").body);
  CAF_CHECK_EQUAL(places["items"].dump(), R"([{"node":"n1","url":")" + url + "\"}]");
  const auto description = object("h/v1/openapi.json");
  CAF_CHECK_EQUAL(description["openapi"], "3.0.3");
  CAF_CHECK(description["paths"]["/v1/keys/{key}"].contains("put"));
  CAF_CHECK_EQUAL(caller->curl("-d 'begin' h/v1/command").status, 400);
  CAF_CHECK(caller->curl("-H 'Accept: text/plain' -d 'get nothing' h/v1/command").body.starts_with("r-1 not found "));
}

CAF_TEST_FIXTURE_SCOPE_END()

CAF_TEST(on a secured cluster users can do only what was granted) {
  secured_cluster secured;
  auto& admin = secured.admin();
  const auto& examples = kahuna::ports::api::examples();
  const auto login_example =
      std::find_if(examples.begin(), examples.end(), [](const auto& example) { return example.path == "/v1/login"; });
  CAF_REQUIRE(login_example != examples.end());
  const std::string password = "correct horse battery";
  secured.note_secret(password);
  must(kahuna::client::add_user(admin, "ann", password));
  must(kahuna::client::grant(
      admin, {on_prefix(kahuna::access::right::read, "app/"), on_prefix(kahuna::access::right::write, "app/")}, "ann"));
  const auto ask = [&](int node, const std::string& arguments) {
    const auto answer = curl(secured.nodes.http_port(node), arguments);
    CAF_MESSAGE(arguments.substr(0, 60) << " -> " << answer.status << ' ' << answer.body.substr(0, 200));
    return answer;
  };
  CAF_CHECK_EQUAL(ask(1, "h/v1/keys/app/k").status, 401);
  CAF_CHECK_EQUAL(ask(1, "-d '{\"user\":\"ann\",\"password\":\"another password\"}' h/v1/login").status, 401);
  const auto login = ask(1, std::string(login_example->command));
  CAF_REQUIRE_EQUAL(login.status, 200);
  const auto fields_of = [](std::string_view answer) {
    std::string names;
    const auto object = json::parse(answer);
    for (const auto& [name, value] : object.items()) names += name + ':' + value.type_name() + ' ';
    return names;
  };
  CAF_CHECK_EQUAL(fields_of(login.body), fields_of(login_example->answer));
  const auto bearer = "-H 'Authorization: Bearer " + json::parse(login.body)["token"].get<std::string>() + "' ";
  CAF_CHECK_EQUAL(ask(1, bearer + "-X PUT -d 1 h/v1/keys/app/k").status, 200);
  // Every node accepts the token, and none stores it.
  CAF_CHECK_EQUAL(ask(2, bearer + "h/v1/keys/app/k").body, "1");
  CAF_CHECK_EQUAL(ask(2, bearer + "h/v1/keys/other/k").status, 403);
  CAF_CHECK_EQUAL(ask(3, bearer + "-X PUT -d 1 h/v1/keys/other/k").status, 403);
  CAF_CHECK_EQUAL(ask(3, bearer + "h/v1/status").status, 403);
  // etcd's clients repeat a request 100 times if their token is said to be invalid, so only one that was sent is.
  const std::string range = "-d '{\"key\":\"YQ==\"}' h/v3/kv/range";
  CAF_CHECK(ask(1, range).body.contains("\"etcdserver: user name is empty\",\"code\":3}"));
  CAF_CHECK(ask(1, "-H 'Authorization: xxx' " + range).body.find("\"etcdserver: invalid auth token\",\"code\":16}") !=
            std::string::npos);
  CAF_CHECK(ask(1, "-d '{\"name\":\"ann\",\"password\":\"another password\"}' h/v3/auth/authenticate")
                .body.find("\"etcdserver: authentication failed, invalid user ID or password\",\"code\":3}") !=
            std::string::npos);
  // The original's calls have the same logins and rights. The C# client's token is none.
  const std::string set = "-d '{\"key\":\"app/o\",\"value\":\"MQ==\",\"durability\":1}' h/v1/kv/try-set";
  const std::string other = "-d '{\"key\":\"other/o\",\"value\":\"MQ==\",\"durability\":1}' h/v1/kv/try-set";
  CAF_CHECK_EQUAL(ask(1, "-H 'Authorization: Bearer xxx' " + set).status, 401);
  CAF_CHECK(ask(1, bearer + set).body.contains("\"type\":0,"));
  CAF_CHECK(ask(1, bearer + other).body.contains("\"type\":99,"));
  CAF_CHECK_EQUAL(ask(3, bearer + "-d whoami h/v1/command").status, 200);
  const auto basic = "-H 'Authorization: Basic " + kahuna::json::to_base64("ann:" + password) + "' ";
  CAF_CHECK_EQUAL(ask(2, basic + "h/v1/keys/app/k").status, 200);
  const std::string newer = "another good password";
  secured.note_secret(newer);
  must(kahuna::client::set_password(admin, "ann", newer));
  CAF_CHECK(eventually(time_limit(milliseconds(10'000)), [&] { return ask(1, bearer + "h/v1/keys/app/k").status == 401; }));
  CAF_CHECK_EQUAL(ask(1, bearer + "-X POST h/v1/login").status, 401);
}
