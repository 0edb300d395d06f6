// What proxies, caches, browsers and generated clients rely on.
#define CAF_SUITE system_http_rules
#include "caf/test/unit_test.hpp"

#include <nlohmann/json.hpp>

#include <sstream>
#include <string>
#include <vector>

#include "tests/support/callers/curl.hpp"
#include "tests/support/cluster/cluster_fixture.hpp"
#include "tests/support/socket.hpp"

using namespace kahuna::testing;
using nlohmann::json;
using std::chrono::milliseconds;

namespace {

// The lines of a watch as they come.
class line_stream {
 public:
  line_stream(int port, const std::string& query) : connection_(port) {
    CAF_REQUIRE(connection_.send("GET /v1/watch?" + query + " HTTP/1.0\r\n\r\n"));
  }

  json next() {
    for (;;) {
      if (const auto end = text_.find('\n'); end != std::string::npos) {
        const auto line = text_.substr(0, end);
        text_.erase(0, end + 1);
        if (line.starts_with('{')) return json::parse(line);
        continue;
      }
      const auto more = connection_.receive_next(milliseconds(20'000));
      CAF_REQUIRE(more.has_value());
      text_ += *more;
    }
  }

  json next_saying(const std::string& status) {
    for (int i = 0; i < 100; ++i)
      if (auto line = next(); line["status"] == status) return line;
    CAF_FAIL("no line says " << status);
  }

 private:
  tcp_socket connection_;
  std::string text_;
};

struct single_node {
  single_node() : nodes({.nodes = 1, .node_arguments = {}}) { nodes.start_all_and_wait(); }

  curl_answer ask(const std::string& arguments) const { return curl(nodes.http_port(1), arguments); }
  json object(const std::string& arguments) const { return json::parse(ask(arguments).body); }

  // Returns the head of the answer.
  std::string exchange(const std::string& request) const {
    tcp_socket connection(nodes.http_port(1));
    CAF_CHECK(connection.send(request));
    const auto answer = connection.receive_next(milliseconds(20'000)).value_or("");
    return answer.substr(0, answer.find("\r\n\r\n"));
  }

  cluster nodes;
};

// Returns the first field of `answer` that the schema lacks, or describes with another type.
std::string undescribed_in(const json& answer, const json& schema, const json& schemas) {
  if (schema.contains("$ref")) {
    const auto path = schema["$ref"].get<std::string>();
    return undescribed_in(answer, schemas.at(path.substr(path.rfind('/') + 1)), schemas);
  }
  if (!schema.contains("type")) return {};  // any value
  const std::string type = answer.is_number_integer() ? "integer" : answer.type_name();
  if (schema.at("type") != type) return " is " + type;
  if (!answer.is_structured()) return {};
  for (const auto& [name, field] : answer.items()) {
    if (answer.is_object() && !schema.at("properties").contains(name)) return name + " is not described";
    const auto wrong = undescribed_in(field, answer.is_array() ? schema.at("items") : schema["properties"][name], schemas);
    if (!wrong.empty()) return name + ':' + wrong;
  }
  for (const auto& name : schema.value("required", json::array()))
    if (!answer.contains(name)) return name.get<std::string>() + " is missing";
  return {};
}

}  // namespace

CAF_TEST_FIXTURE_SCOPE(http_rules_tests, single_node)

CAF_TEST(the rules of HTTP are kept) {
  ask("-X PUT -d hello h/v1/keys/a");
  const auto head = exchange("HEAD /v1/keys/a HTTP/1.1\r\nHost: localhost\r\n\r\n");
  CAF_CHECK(head.starts_with("HTTP/1.1 200") && !head.contains("Content-Length"));
  CAF_CHECK(exchange("GET http://localhost/v1/keys/a HTTP/1.1\r\nHost: other.example\r\n\r\n").starts_with("HTTP/1.1 200"));
  CAF_CHECK(exchange("GET http://other.example/v1/keys/a HTTP/1.1\r\nHost: localhost\r\n\r\n").starts_with("HTTP/1.1 421"));
  CAF_CHECK(exchange("GET /v1/keys/a HTTP/1.1\r\n\r\n").starts_with("HTTP/1.1 400"));
  CAF_CHECK(exchange("GET /health HTTP/1.1\r\n\r\n").starts_with("HTTP/1.1 200"));
  CAF_CHECK(exchange("GET /v1/keys/a HTTP/1.0\r\nConnection: keep-alive\r\n\r\n").ends_with("Connection: keep-alive"));
  // This caller reads only when it has sent everything.
  const std::string body(20 << 20, 'x');
  CAF_CHECK_EQUAL(ask_port(nodes.http_port(1), {"PUT", "/v1/keys/large", {}, body}).status, 413);
}

CAF_TEST(a cache does not keep a value whose revision has come back) {
  ask("-X PUT -d old h/v1/keys/k?ephemeral");
  CAF_CHECK_EQUAL(ask("-H 'If-None-Match: \"0\"' h/v1/keys/k?ephemeral").status, 200);
  ask("-X PUT -d old h/v1/keys/k");
  const auto known = [&](const std::string& date) {
    return ask("-H 'If-None-Match: \"0\"' -H 'If-Modified-Since: " + date + "' h/v1/keys/k").status;
  };
  const auto answer = ask("h/v1/keys/k");
  CAF_CHECK_EQUAL(answer.field("Cache-Control"), "no-cache");
  CAF_CHECK_EQUAL(known(answer.field("Last-Modified")), 304);
  CAF_CHECK_EQUAL(known("Tue, 22 Dec 2020 08:00:00 GMT"), 200);
}

CAF_TEST(names can be given in the query and commands can be kept from changing anything) {
  CAF_CHECK_EQUAL(ask("-X PUT -d 1 h/v1/keys/?name=a//..").status, 200);
  CAF_CHECK_EQUAL(ask("h/v1/keys/a//%2e%2e").body, "1");
  CAF_CHECK_EQUAL(object("h/v1/history/?name=a//..").value("count", 0), 1);
  CAF_CHECK_EQUAL(object("-X PUT 'h/v1/locks/?name=..&ex=1m'").value("name", ""), "..");
  CAF_CHECK_EQUAL(ask("h/v1/keys/a?name=b").status, 400);
  for (const std::string command :
       {"set k 1", "delete a b", "delete by prefix a/ yes", "add n 1", "lock l ex 1m", "extend k 5s",
        "undo by prefix a/ as of -1s yes", "cluster set mode read-only", "user add ann"})
    CAF_CHECK_EQUAL(command + std::to_string(ask("-d '" + command + "' h/v1/command?read_only").status), command + "403");
  for (const std::string command : {"get k", "get a b", "count a/", "locks", "status", "cluster", "history k", "help"})
    CAF_CHECK_EQUAL(command + std::to_string(ask("-d '" + command + "' h/v1/command?read_only").status), command + "200");
  CAF_CHECK_EQUAL(object("h/v1/keys").value("count", 0), 1);
}

CAF_TEST(a cluster that is formed anew with the same options has another identity) {
  const auto identity = ask("h/v1/keys/absent").field("Kahuna-Cluster");
  CAF_CHECK_EQUAL(object("h/v1/nodes").value("cluster", ""), identity);
  const auto write = "-X PUT -d 1 -H 'Kahuna-Cluster: " + identity + "' h/v1/keys/k";
  CAF_CHECK_EQUAL(ask(write).status, 200);
  nodes.kill(1);
  nodes.start_all_and_wait();
  CAF_CHECK_EQUAL(ask(write).status, 200);
  nodes.kill(1);
  std::filesystem::remove_all(nodes.data_directory(1));
  nodes.start_all_and_wait();
  CAF_CHECK_EQUAL(ask(write).status, 421);
  CAF_CHECK_EQUAL(ask("h/v1/keys/k").status, 404);
}

CAF_TEST(a list can be continued in the state in which it began) {
  for (const std::string key : {"l/1", "l/2", "l/3"}) ask("-X PUT -d old h/v1/keys/" + key);
  for (const std::string what : {"bucket=l", "prefix=l/"}) {
    const auto moment = ask("'h/v1/keys?limit=1&as_of=now&" + what + "'").field("Kahuna-As-Of");
    const auto before = ask("h/v1/keys/l/3").body;
    ask("-X PUT -d " + before + "er h/v1/keys/l/3");
    const auto rest = object("'h/v1/keys?after=l/1&as_of=" + moment + '&' + what + "'");
    CAF_REQUIRE_EQUAL(rest["count"], 2);
    CAF_CHECK_EQUAL(rest["items"][1]["value"], before);
  }
}

CAF_TEST(the writes of a committed request have the commit timestamp) {
  const auto committed =
      object(R"(-d '{"operations":[{"op":"set","key":"a","value":"1"},{"op":"add","key":"b","value":1}]}' h/v1/transaction)");
  for (const auto& result : committed.at("results")) CAF_CHECK_EQUAL(result.at("modified"), committed.at("modified"));
  CAF_CHECK_EQUAL(ask("h/v1/keys/a").field("Kahuna-Modified"), committed.at("modified").get<std::string>());
}

CAF_TEST(a Unix time in seconds is refused as a moment) {
  for (const std::string target : {"keys/a?as_of=", "keys?as_of=", "watch?key=a&for=1s&from="})
    CAF_CHECK_EQUAL(ask("'h/v1/" + target + "1798273000'").status, 400);
}

CAF_TEST(a watch has a position at its beginning and after each batch) {
  line_stream stream(nodes.http_port(1), "prefix=w/");
  const auto first = stream.next();
  CAF_CHECK_EQUAL(first["status"], "current");
  ask(R"(-d '{"operations":[{"op":"set","key":"w/a/1","value":"1"},{"op":"set","key":"w/b/1","value":"1"}]}' h/v1/transaction)");
  CAF_CHECK(!stream.next_saying("set").contains("position"));
  const auto second = stream.next();
  ask("-X PUT -d 1 h/v1/keys/w/c/1");
  const auto keys_after = [&](const json& line, int limit) {
    line_stream again(nodes.http_port(1), "prefix=w/&from=" + line.at("position").get<std::string>());
    std::string keys;
    for (int i = 0; i < limit; ++i) keys += again.next_saying("set")["key"].get<std::string>()[2];
    return keys;
  };
  CAF_CHECK(keys_after(first, 3).back() == 'c');
  CAF_CHECK_EQUAL(keys_after(second, 1), "c");
  // A position after half of a transaction would skip the other half.
  line_stream cut(nodes.http_port(1), "prefix=w/&limit=1&from=" + first["position"].get<std::string>());
  CAF_CHECK(!cut.next_saying("set").contains("position"));
}

CAF_TEST(a watch of ephemeral keys continues from its first position) {
  const auto position = line_stream(nodes.http_port(1), "prefix=e/&ephemeral").next().at("position").get<std::string>();
  ask("-X PUT -d 1 h/v1/keys/e/1?ephemeral");
  line_stream again(nodes.http_port(1), "prefix=e/&ephemeral&from=" + position);
  CAF_CHECK_EQUAL(again.next_saying("set").value("key", ""), "e/1");
}

CAF_TEST(the description has every field of the answers and no token is a number) {
  const auto description = object("h/v1/openapi.json");
  const auto check = [&](const std::string& method, const std::string& path, const json& answer) {
    const auto& content = description["paths"].at(path).at(method)["responses"]["200"]["content"];
    const auto& schema = content.at(path == "/v1/watch" ? "application/x-ndjson" : "application/json")["schema"];
    CAF_CHECK_EQUAL(path + undescribed_in(answer, schema, description["components"]["schemas"]), path);
  };
  const auto opened = object("-X POST h/v1/sessions?ttl=1m");
  const auto session = opened["session"].get<std::string>();
  check("post", "/v1/sessions", opened);
  check("put", "/v1/keys/{key}", object("-X PUT -d 1 h/v1/keys/d/%ff?session=" + session));
  check("put", "/v1/keys/{key}", object("-X PUT -d 1 h/v1/keys/d/a?ex=1h"));
  const auto attached = object("-H 'Accept: application/json' h/v1/keys/d/%ff");
  CAF_CHECK_EQUAL(attached["session"], true);
  check("get", "/v1/keys/{key}", attached);
  check("get", "/v1/keys", object("h/v1/keys?limit=1"));
  check("get", "/v1/history/{key}", object("h/v1/history/d/a"));
  check("put", "/v1/locks/{name}", object("-X PUT 'h/v1/locks/l?note=n&session=" + session + "'"));
  check("put", "/v1/locks/{name}", object("-X PUT h/v1/locks/l?ex=1s"));
  check("get", "/v1/locks", object("h/v1/locks"));
  check("get", "/v1/sessions", object("h/v1/sessions"));
  check("put", "/v1/sessions/{session}", object("-X PUT h/v1/sessions/" + session));
  check("get", "/v1/nodes", object("h/v1/nodes"));
  check(
      "post", "/v1/transaction",
      object(
          R"(-d '{"operations":[{"op":"get by bucket","bucket":"d","limit":1},{"op":"get","key":"d/a"}]}' h/v1/transaction)"));
  for (const std::string script : {"GET `d/a`", "THROW 1"})
    check("post", "/v1/script", object(R"(-d '{"script":")" + script + R"("}' h/v1/script)"));
  line_stream stream(nodes.http_port(1), "bucket=d&lock=l&state");
  for (int i = 0; i < 4; ++i) check("get", "/v1/watch", stream.next());
  for (const auto& parameter : description["paths"]["/v1/locks/{name}"]["delete"]["parameters"])
    CAF_CHECK_EQUAL(parameter["schema"]["type"], "string");
}

CAF_TEST_FIXTURE_SCOPE_END()

CAF_TEST(a watch says when its node has no majority and an event source is told to try again) {
  cluster nodes({3, {"--partitions", "2"}});
  nodes.start_all_and_wait();
  line_stream stream(nodes.http_port(1), "prefix=w/&heartbeat=500ms");
  const auto position = stream.next_saying("current").at("position").get<std::string>();
  for (int i = 0; i < 4; ++i) CAF_CHECK_LESS_OR_EQUAL(stream.next_saying("current").at("age_ms").get<int>(), 2'000);
  nodes.kill(2);
  nodes.kill(3);
  CAF_CHECK_GREATER_OR_EQUAL(stream.next_saying("waiting").at("age_ms").get<int>(), 2'000);
  line_stream continued(nodes.http_port(1), "prefix=w/&heartbeat=500ms&from=" + position);
  for (int i = 0; i < 4; ++i) CAF_CHECK_EQUAL(continued.next().value("status", ""), "waiting");
  const auto refused = curl(nodes.http_port(1), "-H 'Accept: text/event-stream' h/v1/keys/k?timeout=100ms");
  CAF_CHECK_EQUAL(refused.status, 200);
  CAF_CHECK(refused.body.starts_with("retry: 1000\ndata: {\"status\":\"error\",\"code\":\"unavailable\""));
  nodes.start_all_and_wait();
  stream.next_saying("current");
}
