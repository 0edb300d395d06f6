#include "ports/api/schemas.hpp"

#include <algorithm>
#include <string>

#include "core/base/check.hpp"

namespace kahuna::ports::api {

namespace {

// A type is one of JSON's, the name of a schema, or either with "[]" for a list; or "any". Numbers that exceed 2^53 are
// strings.
struct schema_field {
  std::string_view name;
  std::string_view type;
  std::string_view about;
};
constexpr schema_field schema_fields[] = {
    {"status", "string", "the result, such as found, set or busy"},
    {"code", "string", "the kind of error"},
    {"applied", "string", "whether a write may have taken effect: no or unknown"},
    {"message", "string", "what is wrong, and what to do"},
    {"oldest", "string", "the oldest moment that history has"},
    {"key", "string", "the key"},
    {"value", "string", "the value; of add the sum, or the number to add"},
    {"bucket", "string", "the bucket"},
    {"folder", "string", "the common beginning of several keys"},
    {"name", "string", "the lock"},
    {"note", "string", "what the holder says of itself"},
    {"cmp", "string", "only if this is the present value"},
    {"after", "string", "only keys greater than this"},
    {"before", "string", "only keys less than this"},
    {"reverse", "boolean", "the greatest key first"},
    {"continue_after", "string", "the value of after for the next page, or of before in a reversed list"},
    {"revision", "integer", "how often the key was set, from 0; -1 if it is absent"},
    {"modified", "string", "the commit timestamp, a decimal number"},
    {"expires", "integer", "when it expires, in Unix ms"},
    {"remaining_ms", "integer", "the time until it expires"},
    {"part", "string", "the part of the session that has to be renewed"},
    {"parts", "string[]", "the part of each answer for its keys and locks, to notice a partial loss"},
    {"count", "integer", "the number of items or changes"},
    {"more", "boolean", "further items follow"},
    {"token", "string", "the fencing token, a decimal number"},
    {"shared", "boolean", "the lock is held together with others"},
    {"since", "integer", "in Unix ms"},
    {"holders", "Holder[]", "the holders of the lock"},
    {"claims", "Holder[]", "the first claims that wait"},
    {"waiting", "integer", "the number of claims that wait"},
    {"free_from", "integer", "until when a delay keeps the lock closed, in Unix ms"},
    {"previous", "Key", "the value that the change replaced"},
    {"position", "string", "the value of from that continues the watch after this line"},
    {"age_ms", "integer", "how long ago the watch was last known to be complete"},
    {"of", "integer", "the place in the query of what the line is about; of a claim, the number of places"},
    {"transaction", "string", "continues the transaction; each answer has the one for the next request"},
    {"refused", "integer", "the place of the write whose condition does not hold, from 0"},
    {"results", "Result[]", "one for each operation"},
    {"results_omitted", "boolean", "the results were too long to be kept for a retry, or for the node's memory"},
    {"operations", "Operation[]", "done in this order"},
    {"commit", "boolean", "false: the transaction continues with the next request"},
    {"rollback", "boolean", "ends the transaction without changes"},
    {"timeout", "string", "how long it may last: at most 10m, 5s by default"},
    {"locking", "string", "pessimistic or optimistic"},
    {"op", "string", "the operation: get, get by bucket, exists, set, delete, extend, add or require; or the command"},
    {"lock", "string", "the lock that is required"},
    {"ephemeral", "boolean", "the ephemeral key with this name"},
    {"nx", "boolean", "only if the key does not exist"},
    {"xx", "boolean", "only if the key exists"},
    {"cmprev", "integer", "only if this is the present revision"},
    {"ex", "string", "expires after this time, such as 60s"},
    {"min", "integer", "only if the sum is not below this"},
    {"max", "integer", "only if the sum does not exceed this"},
    {"limit", "integer", "the maximum number of items"},
    {"page", "boolean", "reads only one page of the bucket"},
    {"script", "string", "the text of the script; in an error: invalid if it was not run, or failed"},
    {"parameters", "object", "the values of the script's parameters by their names: strings, numbers or booleans"},
    {"parameters_base64", "object", "the values that are not UTF-8, in base64"},
    {"result", "any", "null, a boolean, a number, a string or an array; bytes that are not UTF-8 are an object with base64"},
    {"result_status", "string", "the answer of the statement that gave the result, such as found or not set"},
    {"result_omitted", "boolean", "the result was too long to be kept for a retry, or for the node's memory"},
    {"line", "integer", "the place in the script, from 1"},
    {"column", "integer", "the place in that line, in bytes from 1"},
    {"session", "string", "the session"},
    {"id", "string", "names the session in lists, but gives no access to it"},
    {"ttl_ms", "integer", "how long the session lives without a renewal"},
    {"silent_ms", "integer", "the time since its last renewal"},
    {"keys", "Key[]", "the keys of the session"},
    {"locks", "Lock[]", "the locks of the session"},
    {"node", "string", "the name of the node"},
    {"url", "string", "where it serves this API"},
    {"cluster", "string", "the identity of the cluster, as in Kahuna-Cluster"},
    {"user", "string", "the name of the user"},
    {"password", "string", "the user's password"},
    {"until", "integer", "when the token expires, in Unix ms"},
    {"items", "", "in order"},
};

// "NAME" is a field of the table above, "NAME:TYPE" gives it another type, and "NAME*" adds NAME_base64 for bytes that are not
// UTF-8. The first `required` fields are always there.
struct schema_row {
  std::string_view name;
  std::size_t required;
  std::string_view fields;
};
constexpr schema_row schema_rows[] = {
    {"Answer", 1, "status"},
    {"Error", 4, "status code applied message oldest script line column"},
    {"Key", 0, "status key* folder* value* revision modified expires remaining_ms session:boolean part"},
    {"Keys", 3, "status count items:Key[] key* more"},
    {"Holder", 0, "token note* shared of expires since session"},
    {"Lock", 0, "status name* token part expires holders waiting claims free_from"},
    {"Locks", 3, "status count items:Lock[] more"},
    {"Change", 1,
     "status key* value* revision modified expires previous name* holders position age_ms of count code applied message"},
    {"Operation", 1,
     "op key* value* ephemeral nx xx cmp* cmprev ex min max bucket* after* before* reverse limit page lock* token"},
    {"TransactionRequest", 0, "operations commit rollback transaction timeout locking"},
    {"Result", 1, "status key* value* revision modified expires name* bucket* count items:Key[] more continue_after*"},
    {"Transaction", 1, "status modified transaction refused results results_omitted"},
    {"ScriptRequest", 1, "script parameters parameters_base64"},
    {"Script", 1, "status modified result result_status key* revision result_omitted message line column"},
    {"Renewal", 0, "parts"},
    {"Session", 1, "status session ttl_ms parts"},
    {"ListedSession", 6, "id since ttl_ms silent_ms keys locks"},
    {"Sessions", 3, "status count items:ListedSession[]"},
    {"Node", 2, "node url"},
    {"Nodes", 3, "status count items:Node[] cluster"},
    {"LoginRequest", 0, "user password"},
    {"Login", 2, "token until"},
};

json::value schema_of_type(std::string_view type) {
  if (type.ends_with("[]")) return {{"type", "array"}, {"items", schema_of_type(type.substr(0, type.size() - 2))}};
  if (type.front() < 'a') return schema_named(type);
  if (type == "any") return json::value::object();
  if (type == "integer") return {{"type", type}, {"format", "int64"}};
  return {{"type", type}};
}

void put_field(json::value& schema, std::string_view written, bool is_required) {
  const std::string name(written.substr(0, written.find_first_of(":*")));
  const auto* field = std::ranges::find(schema_fields, name, &schema_field::name);
  KAHUNA_CHECK(field != std::end(schema_fields), name);
  const auto colon = written.find(':');
  auto described = schema_of_type(colon != written.npos ? written.substr(colon + 1) : field->type);
  // OpenAPI 3.0 allows nothing next to a reference.
  if (!described.contains("$ref")) described["description"] = field->about;
  schema["properties"][name] = std::move(described);
  if (written.ends_with('*')) schema["properties"][name + "_base64"] = {{"type", "string"}, {"format", "byte"}};
  if (is_required) schema["required"].push_back(name);
}

}  // namespace

json::value describe_schemas() {
  json::value all;
  for (const auto& row : schema_rows) {
    json::value schema{{"type", "object"}};
    std::size_t place = 0;
    for (auto rest = row.fields; !rest.empty(); ++place) {
      const auto written = rest.substr(0, rest.find(' '));
      put_field(schema, written, place < row.required);
      rest.remove_prefix(std::min(written.size() + 1, rest.size()));
    }
    all[std::string(row.name)] = std::move(schema);
  }
  return all;
}

json::value schema_named(std::string_view name) { return {{"$ref", "#/components/schemas/" + std::string(name)}}; }

std::string_view answer_schema_of(std::string_view method, std::string_view path) {
  if (path == "/v1/keys/{key}") return "Key";
  if (path == "/v1/keys" || path == "/v1/history/{key}") return "Keys";
  if (path == "/v1/watch") return "Change";
  if (path == "/v1/transaction") return "Transaction";
  if (path == "/v1/script") return "Script";
  if (path == "/v1/locks") return "Locks";
  if (path == "/v1/locks/{name}") return "Lock";
  if (path.starts_with("/v1/sessions")) return method == "GET" ? "Sessions" : "Session";
  if (path == "/v1/nodes") return "Nodes";
  if (path == "/v1/login") return "Login";
  // The fields of these depend on the command, as docs/reference/json.md lists them.
  return path == "/v1/command" || path == "/v1/status" || path == "/v1/logout" ? "Answer" : "";
}

std::string_view body_schema_of(std::string_view path) {
  if (path == "/v1/script") return "ScriptRequest";
  return path == "/v1/transaction" ? "TransactionRequest" : path == "/v1/login" ? "LoginRequest" : "Renewal";
}

}  // namespace kahuna::ports::api
