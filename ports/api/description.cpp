// The description of the API for tools: /v1/openapi.json.
#include <absl/strings/ascii.h>

#include <algorithm>
#include <initializer_list>
#include <string>
#include <utility>

#include "core/base/text/ascii.hpp"
#include "ports/api/routes.hpp"
#include "ports/api/schemas.hpp"

namespace kahuna::ports::api {

// A system test runs each of them in this order, on a new cluster.
const std::vector<route_example>& examples() {
  static const std::vector<route_example> all{
      {"PUT", "/v1/keys/{key}", "-X PUT -d 10 localhost:4871/v1/keys/app/limit",
       R"({"key":"app/limit","status":"set","revision":0,"modified":"117669005913030658"})"},
      {"GET", "/v1/keys/{key}", "-H 'Accept: application/json' localhost:4871/v1/keys/app/limit",
       R"({"key":"app/limit","status":"found","value":"10","revision":0,"modified":"117669005913030658"})"},
      {"HEAD", "/v1/keys/{key}", "-I localhost:4871/v1/keys/app/limit", ""},
      {"PATCH", "/v1/keys/{key}", "-X PATCH 'localhost:4871/v1/keys/orders/next?add=1'",
       R"({"key":"orders/next","status":"added","value":"1","revision":0,"modified":"117669005913030658"})"},
      {"DELETE", "/v1/keys/{key}", "-X DELETE localhost:4871/v1/keys/orders/next",
       R"({"key":"orders/next","status":"deleted","revision":0,"modified":"117669005913030658"})"},
      {"GET", "/v1/keys", "'localhost:4871/v1/keys?bucket=app'",
       R"({"status":"found","count":1,"items":[{"key":"app/limit","value":"10","revision":0,"modified":"117669005913030658"}]})"},
      {"GET", "/v1/history/{key}", "localhost:4871/v1/history/orders/next",
       R"({"key":"orders/next","status":"found","count":2,"items":[{"status":"deleted","key":"orders/next","revision":0,)"
       R"("modified":"117669005913030658"},{"status":"set","key":"orders/next","value":"1","revision":0,)"
       R"("modified":"117669005913030658"}]})"},
      {"GET", "/v1/watch", "-N 'localhost:4871/v1/watch?key=app/limit&state&for=1s'",
       R"({"status":"is","key":"app/limit","value":"10","revision":0,"modified":"117669005913030658"})"
       "\n"
       R"({"status":"current","modified":"117669005913030658","position":"117669005913030658","age_ms":0})"
       "\n"
       R"({"status":"finished","count":0})"
       "\n"},
      {"POST", "/v1/transaction",
       R"(-d '{"operations":[{"op":"get","key":"app/limit"},{"op":"set","key":"app/old","value":"10"}]}' )"
       "localhost:4871/v1/transaction",
       R"({"status":"committed","modified":"117669005913030658","results":[{"key":"app/limit","status":"found","value":"10",)"
       R"("revision":0,"modified":"117669005913030658"},{"key":"app/old","status":"set","revision":0,)"
       R"("modified":"117669005913030658"}]})"},
      {"POST", "/v1/script",
       R"(-d '{"script":"LET limit = GET @key RETURN limit * @factor","parameters":{"key":"app/limit","factor":2}}' )"
       "localhost:4871/v1/script",
       R"({"status":"committed","modified":"117669005913030658","result":20})"},
      {"PUT", "/v1/locks/{name}", "-X PUT 'localhost:4871/v1/locks/migration?ex=10m&wait=30s&note=ann'",
       R"({"name":"migration","status":"locked","token":"117669005913030658"})"},
      {"GET", "/v1/locks/{name}", "localhost:4871/v1/locks/migration",
       R"({"name":"migration","status":"held","holders":[{"token":"117669005913030658","note":"ann","shared":false,)"
       R"("expires":1763860000123}]})"},
      {"GET", "/v1/locks", "localhost:4871/v1/locks",
       R"({"status":"found","count":1,"items":[{"name":"migration","status":"held","holders":[{"token":"117669005913030658",)"
       R"("note":"ann","shared":false,"expires":1763860000123,"since":1763859400123,"session":"9f3c27b1e0d4a655"}],)"
       R"("waiting":0,"claims":[]}]})"},
      {"PATCH", "/v1/locks/{name}", "-X PATCH 'localhost:4871/v1/locks/migration?token=117669005913030658&ex=10m'",
       R"({"name":"migration","status":"relocked","expires":1763860000123})"},
      {"DELETE", "/v1/locks/{name}", "-X DELETE 'localhost:4871/v1/locks/migration?token=117669005913030658'",
       R"({"name":"migration","status":"unlocked"})"},
      {"POST", "/v1/sessions", "-X POST 'localhost:4871/v1/sessions?ttl=30s'",
       R"({"status":"open","session":"5f2c9a0be1d7c344-30000","ttl_ms":30000})"},
      {"GET", "/v1/sessions", "localhost:4871/v1/sessions", R"({"status":"found","count":0,"items":[]})"},
      {"PUT", "/v1/sessions/{session}", "-X PUT localhost:4871/v1/sessions/5f2c9a0be1d7c344-30000",
       R"({"status":"open","session":"5f2c9a0be1d7c344-30000","ttl_ms":30000,"parts":["3-117669005913030658"]})"},
      {"DELETE", "/v1/sessions/{session}", "-X DELETE localhost:4871/v1/sessions/5f2c9a0be1d7c344-30000",
       R"({"status":"ended"})"},
      {"POST", "/v1/command", "-d 'count app/' localhost:4871/v1/command",
       R"({"op":"count","status":"found","count":2,"elapsed_ms":0.4})"},
      {"GET", "/v1/status", "localhost:4871/v1/status", ""},
      {"GET", "/v1/nodes", "localhost:4871/v1/nodes",
       R"({"status":"found","cluster":"bf6148a4265d54c6-068832c4f1","count":1,"items":[{"node":"n1","url":"http://127.0.0.1:4871"}]})"},
      {"POST", "/v1/login", R"(-d '{"user":"ann","password":"correct horse battery"}' https://n1.example:4871/v1/login)",
       R"({"token":"…","until":1763860000123})"},
      {"POST", "/v1/logout", "-X POST -H \"Authorization: Bearer $TOKEN\" https://n1.example:4871/v1/logout",
       R"({"status":"logged out"})"},
      {"GET", "/v1/openapi.json", "localhost:4871/v1/openapi.json", ""},
      {"GET", "/health", "localhost:4871/health", ""},
      {"GET", "/ready", "localhost:4871/ready", ""},
      {"GET", "/metrics", "localhost:4871/metrics", ""},
      {"GET", "/v1/cluster", "localhost:4871/v1/cluster", ""},
  };
  return all;
}

namespace {

constexpr std::string_view key_path = "/v1/keys/{key}";
constexpr std::string_view list_path = "/v1/keys";
constexpr std::string_view watch_path = "/v1/watch";
constexpr std::string_view text_type = "text/plain";
constexpr std::string_view json_type = "application/json";
constexpr std::string_view lines_type = "application/x-ndjson";

// Other paths of a node (node/monitoring/node_door.cpp). They answer only GET, and take no parameters.
const std::vector<route>& node_routes() {
  static const std::vector<route> all{
      {"GET", "/health", "Whether the node's process answers", "nothing", "200"},
      {"GET", "/ready", "Whether the node can serve, else why not", "nothing", "200 503"},
      {"GET", "/metrics", "The node's metrics, for Prometheus", "observe", "200"},
      {"GET", "/v1/cluster", "Members and partitions, as this node knows them", "observe", "200 503"},
  };
  return all;
}

json::value schema_of(parameter_kind kind) {
  using enum parameter_kind;
  json::value schema;
  schema["type"] = kind == number ? "integer" : kind == flag ? "boolean" : "string";
  if (kind == number) schema["format"] = "int64";
  if (kind == time) schema["example"] = "30s";
  if (kind == moment) schema["example"] = "now";
  return schema;
}

json::value object_with(std::initializer_list<std::pair<std::string, json::value>> fields) {
  json::value object = json::value::object();
  for (const auto& [name, what] : fields) object[name] = what;
  return object;
}

json::value content_of(std::string_view media_type, json::value schema) {
  return object_with({{std::string(media_type), object_with({{"schema", std::move(schema)}})}});
}

// The header fields of a request, besides those of the login.
std::vector<parameter> fields_of_head(const route& of) {
  using enum parameter_kind;
  std::vector<parameter> fields;
  const bool is_read = of.method == "GET" || of.method == "HEAD";
  const bool is_key = of.path == key_path;
  if (is_key && is_read) fields.push_back({"If-None-Match", text, "304 while the key has this revision: \"3\""});
  if (is_key && !is_read) fields.push_back({"If-Match", text, "only if the key has this revision: \"3\"; or *: if it exists"});
  if (is_key && of.method == "PUT") fields.push_back({"If-None-Match", text, "*: only if the key does not exist"});
  if (!is_read && (is_key || of.path == "/v1/locks/{name}" || of.path == "/v1/transaction" || of.path == "/v1/script"))
    fields.push_back(
        {"Kahuna-Request", text, "identifies the request, so that repetitions are applied once: client=…, number=…"});
  return fields;
}

// The first one is the example's.
std::vector<std::string_view> types_of_answer(const route& of) {
  if (of.path == key_path && of.method == "GET") return {json_type, "application/octet-stream"};
  if (of.path == list_path) return {json_type, lines_type};
  if (of.path == watch_path) return {lines_type, "text/event-stream"};
  if (of.path == "/v1/command") return {json_type, text_type};
  return {of.path.starts_with("/v1/") ? json_type : text_type};
}

json::value body_of(const route& of) {
  if (of.body == body_kind::value)
    return content_of("application/octet-stream", object_with({{"type", "string"}, {"format", "binary"}}));
  if (of.body == body_kind::text) return content_of(text_type, object_with({{"type", "string"}}));
  return content_of(json_type, schema_named(body_schema_of(of.path)));
}

json::value parameters_of(const route& of) {
  auto all = json::value::array();
  if (const auto brace = of.path.find('{'); brace != std::string_view::npos) {
    const auto name = of.path.substr(brace + 1);
    all.push_back(object_with({{"name", name.substr(0, name.size() - 1)},
                               {"in", "path"},
                               {"required", true},
                               {"schema", schema_of(parameter_kind::text)}}));
  }
  const auto add = [&](const parameter& one, std::string_view where) {
    all.push_back(
        object_with({{"name", one.name}, {"in", where}, {"description", one.about}, {"schema", schema_of(one.kind)}}));
  };
  for (const auto& one : of.parameters) add(one, "query");
  if (find_route(of.method, of.path).found != nullptr) add(timeout_of_all, "query");
  for (const auto& one : fields_of_head(of)) add(one, "header");
  return all;
}

const route_example* example_of(const route& of) {
  const auto& all = examples();
  const auto found = std::find_if(all.begin(), all.end(),
                                  [&](const auto& example) { return example.method == of.method && example.path == of.path; });
  return found == all.end() ? nullptr : &*found;
}

// For a stream, the example is its text.
json::value value_of(std::string_view answer) {
  auto parsed = json::value::parse(answer, nullptr, false);
  return parsed.is_discarded() ? json::value(answer) : parsed;
}

json::value headers_of_key() {
  const auto field = [](std::string_view about) {
    return object_with({{"description", about}, {"schema", object_with({{"type", "string"}})}});
  };
  return object_with({{"ETag", field("its revision, in quotes")},
                      {"Kahuna-Modified", field("the commit timestamp of its last change")},
                      {"Kahuna-Expires", field("when it expires, in Unix ms; missing: never")}});
}

json::value answer_of(const route& of, std::string_view status) {
  const bool is_done = status == "200";
  auto answer = object_with({{"description", is_done           ? "done"
                                             : status == "304" ? "unchanged since a revision in If-None-Match"
                                             : status == "404" ? "not found"
                                             : status == "503" ? "currently impossible; the answer says why"
                                                               : "not done; the answer says why"}});
  if (is_done && of.path == key_path) answer["headers"] = headers_of_key();
  if (status == "304" || of.method == "HEAD") return answer;
  const auto types = types_of_answer(of);
  for (const auto type : types) {
    auto schema = object_with({{"type", type == json_type ? "object" : "string"}});
    const auto name = answer_schema_of(of.method, of.path);
    // Each line of a watch is a Change.
    if (!name.empty() && type == types.front()) schema = schema_named(name);
    if (is_done || type == types.front()) answer["content"][std::string(type)] = object_with({{"schema", std::move(schema)}});
  }
  if (const auto* example = example_of(of); is_done && example != nullptr && !example->answer.empty())
    answer["content"][std::string(types.front())]["example"] = value_of(example->answer);
  return answer;
}

json::value answers_of(const route& of) {
  auto all = json::value::object();
  for (auto rest = of.statuses; !rest.empty();) {
    const auto end = std::min(rest.find(' '), rest.size());
    all[std::string(rest.substr(0, end))] = answer_of(of, rest.substr(0, end));
    rest.remove_prefix(std::min(end + 1, rest.size()));
  }
  all["default"] = object_with({{"description", "an error"}, {"content", content_of(json_type, schema_named("Error"))}});
  return all;
}

std::string name_of(const route& of) {
  auto name = to_lower(of.method);
  bool is_first = true;
  for (const char c : of.path.substr(of.path.starts_with("/v1/") ? 3 : 0)) {
    const bool is_letter = c >= 'a' && c <= 'z';
    if (is_letter) name += is_first ? absl::ascii_toupper(c) : c;
    is_first = !is_letter;
  }
  return name;
}

}  // namespace

json::value describe_routes() {
  auto paths = json::value::object();
  auto all = routes();
  all.insert(all.end(), node_routes().begin(), node_routes().end());
  for (const auto& one : all) {
    const auto method = to_lower(one.method);
    auto operation = object_with({{"operationId", name_of(one)},
                                  {"summary", one.about},
                                  {"description", "Needs the right: " + std::string(one.right)},
                                  {"parameters", parameters_of(one)}});
    if (one.body != body_kind::none) operation["requestBody"] = object_with({{"content", body_of(one)}});
    operation["responses"] = answers_of(one);
    // Tools for documentation show these beside the operation.
    if (const auto* example = example_of(one)) {
      auto samples = json::value::array();
      samples.push_back(object_with({{"lang", "Shell"}, {"source", "curl " + std::string(example->command)}}));
      operation["x-codeSamples"] = std::move(samples);
    }
    paths[std::string(one.path)][method] = std::move(operation);
  }
  const auto schemes = object_with({{"token", object_with({{"type", "http"}, {"scheme", "bearer"}})},
                                    {"password", object_with({{"type", "http"}, {"scheme", "basic"}})}});
  auto who = json::value::array();
  who.push_back(json::value::object());
  who.push_back(object_with({{"token", json::value::array()}}));
  who.push_back(object_with({{"password", json::value::array()}}));
  return object_with(
      {{"openapi", "3.0.3"},
       {"info", object_with({{"title", "Kahuna"}, {"version", "1"}, {"description", "A distributed key/value store"}})},
       {"security", std::move(who)},
       {"paths", std::move(paths)},
       {"components", object_with({{"schemas", describe_schemas()}, {"securitySchemes", schemes}})}});
}

}  // namespace kahuna::ports::api
