#include "ports/api/routes.hpp"

#include <algorithm>
#include <array>

#include "ports/api/services.hpp"

namespace kahuna::ports::api {

namespace {

constexpr std::array<std::string_view, 5> flag_values{"", "true", "1", "false", "0"};

bool takes_rest(std::string_view path) { return path.ends_with('}'); }
std::string_view fixed_part(std::string_view path) { return path.substr(0, path.find('{')); }

}  // namespace

const std::vector<route>& routes() {
  using enum parameter_kind;
  static constexpr parameter ephemeral{"ephemeral", flag, "the ephemeral key with this name"};
  static constexpr parameter etcd{"etcd", flag, "the key with this name that etcd's clients use"};
  static constexpr parameter expiry{"ex", time, "expires after this time: 60s, or a number of milliseconds"};
  static constexpr parameter as_of{"as_of", moment, "the state at this moment"};
  static constexpr parameter compared{"cmp", text, "only if this is the present value"};
  static constexpr parameter token{"token", text, "the lock's token, from the answer to PUT"};
  static constexpr parameter name{"name", text, "in place of the rest of the path, for names that proxies would rewrite"};
  static const std::vector<route> all{
      {"GET",
       "/v1/keys/{key}",
       "Reads a key: its value, or with Accept: application/json an object",
       "read on the key",
       "200 304 404",
       body_kind::none,
       {name, ephemeral, etcd, as_of, {"at", number, "an older revision"}},
       serve_get},
      {"HEAD",
       "/v1/keys/{key}",
       "Whether a key exists, and when it expires",
       "read on the key",
       "200 304 404",
       body_kind::none,
       {name, ephemeral, etcd, as_of},
       serve_head},
      {"PUT",
       "/v1/keys/{key}",
       "Sets a key to the body",
       "write on the key, with cmp also read",
       "200 412",
       body_kind::value,
       {name, ephemeral, etcd, expiry, compared, {"session", text, "deleted with this session"}},
       serve_put},
      {"PATCH",
       "/v1/keys/{key}",
       "Changes when a key expires, or adds to a number",
       "write on the key, with add or cmp also read",
       "200 404 412",
       body_kind::none,
       {name,
        ephemeral,
        expiry,
        compared,
        {"add", number, "adds this"},
        {"min", number, "only if the sum is not below this"},
        {"max", number, "only if the sum does not exceed this"}},
       serve_patch},
      {"DELETE",
       "/v1/keys/{key}",
       "Deletes a key",
       "write on the key, with cmp also read",
       "200 404 412",
       body_kind::none,
       {name, ephemeral, etcd, compared},
       serve_delete},
      {"GET",
       "/v1/keys",
       "Lists keys in the order of their names",
       "read on the bucket or prefix",
       "200 413",
       body_kind::none,
       {ephemeral,
        etcd,
        as_of,
        {"prefix", text, "keys that begin with this"},
        {"bucket", text, "keys of this bucket"},
        {"limit", number, "the maximum number of items"},
        {"after", text, "only keys greater than this key or folder"},
        {"before", text, "only keys less than this key or folder"},
        {"reverse", flag, "the greatest key first"},
        {"names", flag, "without values"},
        {"contains", text, "keys with this text in their names"},
        {"folders", flag, "folders below the prefix as one item each"},
        {"colons", flag, "with folders: a colon also ends a folder in the keys of the Redis port"}},
       serve_list},
      {"GET",
       "/v1/history/{key}",
       "The last changes of a key, latest first",
       "read on the key",
       "200",
       body_kind::none,
       {name,
        etcd,
        {"limit", number, "the maximum number of changes, 20 by default"},
        {"before", number, "only changes before this revision"}},
       serve_history},
      {"GET",
       "/v1/watch",
       "Reports changes as they happen, one per line",
       "read on what is watched",
       "200 410",
       body_kind::none,
       {ephemeral,
        etcd,
        {"key", text, "a key"},
        {"bucket", text, "the keys of a bucket"},
        {"prefix", text, "keys that begin with this"},
        {"lock", text, "the holders of this lock"},
        {"from", text, "continues from this position or moment"},
        {"state", flag, "begins with the existing state"},
        {"previous", flag, "with the replaced values"},
        {"latest", flag, "leaves out overwritten changes"},
        {"limit", number, "ends after this number of changes"},
        {"heartbeat", time, "how often a line says current or waiting: 500ms to 10s, 10s by default"},
        {"for", time, "ends after this time"}},
       serve_watch},
      {"POST",
       "/v1/transaction",
       "Runs several operations as one transaction",
       "what its operations need",
       "200 412",
       body_kind::json,
       {},
       serve_transaction},
      {"POST",
       "/v1/script",
       "Runs a script as one transaction",
       "what the statements of all its branches need",
       "200 412",
       body_kind::json,
       {},
       serve_script},
      {"GET",
       "/v1/locks",
       "Lists locks that are held or claimed, in the order of their names",
       "read on the prefix",
       "200",
       body_kind::none,
       {{"prefix", text, "locks that begin with this"},
        {"limit", number, "the maximum number of locks"},
        {"after", text, "continues after this lock"}},
       serve_locks},
      {"GET",
       "/v1/locks/{name}",
       "The holders of a lock",
       "read on the key of that name",
       "200",
       body_kind::none,
       {name},
       serve_holders},
      {"PUT",
       "/v1/locks/{name}",
       "Takes a lock",
       "write and read on the key of that name",
       "200 423",
       body_kind::none,
       {name,
        expiry,
        {"session", text, "held as long as this session lives"},
        {"wait", time, "how long to wait for the lock; at most 50s"},
        {"note", text, "shown with the lock"},
        {"shared", flag, "together with other shared holders"},
        {"of", number, "a semaphore with this number of places"},
        {"delay", time, "how long the lock stays closed after it was lost"}},
       serve_lock},
      {"PATCH",
       "/v1/locks/{name}",
       "Changes when a lock expires",
       "write on the key of that name",
       "200 404",
       body_kind::none,
       {name, expiry, token},
       serve_relock},
      {"DELETE",
       "/v1/locks/{name}",
       "Unlocks a lock",
       "write on the key of that name",
       "200 404",
       body_kind::none,
       {name, token},
       serve_unlock},
      {"GET",
       "/v1/sessions",
       "Lists open sessions, oldest first, with their keys and locks",
       "read on the prefix",
       "200",
       body_kind::none,
       {{"prefix", text, "only sessions with keys or locks that begin with this, and only these keys and locks"}},
       serve_sessions},
      {"POST",
       "/v1/sessions",
       "Begins a session",
       "nothing",
       "200",
       body_kind::none,
       {{"ttl", time, "1s to 10m, 10s by default"}},
       serve_new_session},
      {"PUT", "/v1/sessions/{session}", "Renews a session", "nothing", "200 410", body_kind::json, {}, serve_renewal},
      {"DELETE",
       "/v1/sessions/{session}",
       "Ends a session, deletes its keys and releases its locks",
       "nothing",
       "200",
       body_kind::none,
       {},
       serve_session_end},
      {"POST",
       "/v1/command",
       "Runs a command of the shell",
       "what the command needs",
       "200",
       body_kind::text,
       {{"read_only", flag, "refuses a command that could change something"}},
       serve_command},
      {"GET",
       "/v1/status",
       "The state of the cluster, its members and partitions",
       "observe",
       "200",
       body_kind::none,
       {{"activity", flag, "with the reads, writes, errors and latency of the last hour"}},
       serve_status},
      {"GET", "/v1/nodes", "Where each node serves this API", "nothing", "200", body_kind::none, {}, nullptr},
      {"POST", "/v1/login", "Returns a token for a name and password", "nothing", "200", body_kind::json, {}, nullptr},
      {"POST", "/v1/logout", "Ends the token that it is sent with", "nothing", "200", body_kind::none, {}, nullptr},
      {"GET", "/v1/openapi.json", "This description", "nothing", "200", body_kind::none, {}, nullptr},
  };
  return all;
}

route_match find_route(std::string_view method, std::string_view path) {
  const auto is_for = [&](const route& one) {
    const auto fixed = fixed_part(one.path);
    return takes_rest(one.path) ? path.starts_with(fixed) : path == fixed;
  };
  for (const auto& one : routes())
    if (one.method == method && is_for(one)) return {&one, path.substr(fixed_part(one.path).size()), {}};
  route_match match;
  for (const auto& one : routes())
    if (is_for(one)) match.methods += (match.methods.empty() ? "" : ", ") + std::string(one.method);
  return match;
}

std::optional<error> check_parameters(const route& to, const target& asked) {
  for (const auto& given : asked.query) {
    const auto is_this = [&](const parameter& one) { return one.name == given.name; };
    const auto found = std::ranges::find_if(to.parameters, is_this);
    if (found != to.parameters.end() && found->kind == parameter_kind::flag && !std::ranges::contains(flag_values, given.value))
      return error{errc::invalid_argument, given.name + ": expected true, false, 1, 0 or no value, found " + given.value};
    if (is_this(timeout_of_all) || found != to.parameters.end()) continue;
    std::string known;
    for (const auto& one : to.parameters) known += std::string(one.name) + ", ";
    return error{errc::invalid_argument, "there is no parameter " + given.name + " here; it takes " + known + "timeout"};
  }
  return std::nullopt;
}

}  // namespace kahuna::ports::api
