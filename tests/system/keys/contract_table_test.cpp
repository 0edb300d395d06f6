// The table of operations of docs/reference/operations.md, cell by cell, through kahuna-cli and the HTTP API: in both durabilities, on one node,
// and through a node of three that leads next to nothing.
#define CAF_SUITE system_contract_table
#include "caf/test/unit_test.hpp"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <regex>
#include <sstream>
#include <vector>

#include "tests/support/cluster/cluster_fixture.hpp"
#include "tests/support/callers/curl.hpp"

using namespace kahuna::testing;
using nlohmann::json;

namespace {

// The states of a key that a row tells apart, and how each comes to be. `K` stands for the key, and every command gets an
// `e` before it for its ephemeral twin.
enum state : std::size_t { never, live_r0, live_r2, live_expiring, deleted, expired, set_after_delete, set_after_expiry, states };
constexpr const char* state_names[states] = {"never", "live-r0", "live-r2", "live-expiring", "deleted", "expired", "again-d", "again-e"};

std::vector<std::string> setup_of(std::size_t s) {
  const std::vector<std::string> three{"set K \"v0\"", "set K \"v1\"", "set K \"v2\""};
  switch (s) {
    case never: return {};
    case live_r0: return {"set K \"v0\""};
    case live_r2: return three;
    case live_expiring: return {three[0], three[1], "set K \"v2\" ex 3600000"};
    case deleted: return {three[0], three[1], three[2], "delete K"};
    case expired: return {three[0], three[1], "set K \"v2\" ex 1ms"};
    case set_after_delete: return {three[0], three[1], "delete K", "set K \"v2\""};
    default: return {three[0], "set K \"v1\" ex 1ms"};  // and set again after the expiry, below
  }
}

// Of a live key at r2 and an absent one that had r2 last the cells are the same whatever led there.
struct row {
  std::string command;
  std::string on_never;
  std::string on_r0;      // live r0, value v0
  std::string on_live;    // live r2, value v2
  std::string on_absent;  // had r2 last
  std::string then;       // what `get K` says afterwards where the command changed something: with R for the revision
};

std::string expected_of(const row& r, std::size_t s) {
  switch (s) {
    case never: return r.on_never;
    case live_r0: return r.on_r0;
    case deleted:
    case expired: return r.on_absent;
    default: return r.on_live;
  }
}

const std::string invalid = "error: invalid_argument:";

const std::vector<row>& table() {
  static const std::vector<row> rows{
      {"set K \"x\"", "r0 set", "r1 set", "r3 set", "r3 set", "rR x"},
      {"set K \"\"", "r0 set", "r1 set", "r3 set", "r3 set", "rR "},
      {"set K \"x\" nx", "r0 set", "r0 not set", "r2 not set", "r3 set", "rR x"},
      {"set K \"x\" xx", "r-1 not set", "r1 set", "r3 set", "r-1 not set", "rR x"},
      {"set K \"x\" cmp \"v2\"", "r-1 not set", "r0 not set", "r3 set", "r-1 not set", "rR x"},
      {"set K \"x\" cmp \"v0\"", "r-1 not set", "r1 set", "r2 not set", "r-1 not set", "rR x"},
      {"set K \"x\" cmp \"\"", "r-1 not set", "r0 not set", "r2 not set", "r-1 not set", ""},
      {"set K \"x\" cmprev -1", "r0 set", "r0 not set", "r2 not set", "r3 set", "rR x"},
      {"set K \"x\" cmprev 0", "r-1 not set", "r1 set", "r2 not set", "r-1 not set", "rR x"},
      {"set K \"x\" cmprev 2", "r-1 not set", "r0 not set", "r3 set", "r-1 not set", "rR x"},
      {"set K \"x\" cmprev 1", "r-1 not set", "r0 not set", "r2 not set", "r-1 not set", ""},
      {"set K \"x\" nx cmprev -1", "r0 set", "r0 not set", "r2 not set", "r3 set", "rR x"},
      {"set K \"x\" nx cmp \"v2\"", "r-1 not set", "r0 not set", "r2 not set", "r-1 not set", ""},
      {"set K \"x\" xx cmp \"v2\" cmprev 2", "r-1 not set", "r0 not set", "r3 set", "r-1 not set", "rR x"},
      {"set K \"x\" xx cmp \"v2\" cmprev 1", "r-1 not set", "r0 not set", "r2 not set", "r-1 not set", ""},
      {"set K \"x\" xx cmprev -1", "r-1 not set", "r0 not set", "r2 not set", "r-1 not set", ""},
      {"set K \"x\" nx xx", invalid, invalid, invalid, invalid, ""},
      {"set K \"x\" cmprev -2", invalid, invalid, invalid, invalid, ""},
      {"set K \"x\" ex -1", invalid, invalid, invalid, invalid, ""},
      {"set K \"x\" ex 3155760000001", invalid, invalid, invalid, invalid, ""},
      {"set K \"x\" ex 3155760000000", "r0 set", "r1 set", "r3 set", "r3 set", "rR x"},
      {"set K \"x\" ex 3600000 nx", "r0 set", "r0 not set", "r2 not set", "r3 set", "rR x"},
      {"set K \"x\" session", "r0 set", "r1 set", "r3 set", "r3 set", "rR x"},
      {"set K \"x\" nx session", "r0 set", "r0 not set", "r2 not set", "r3 set", "rR x"},
      {"set K \"x\" ex 1000 session", invalid, invalid, invalid, invalid, ""},
      {"get K", "r-1 not found", "r0 v0", "r2 v2", "r-1 not found", ""},
      {"get K at 0", "r-1 not found", "r0 v0", "r0 v0", "r0 v0", ""},
      {"get K at 1", "r-1 not found", "r-1 not found", "r1 v1", "r1 v1", ""},
      {"get K at 2", "r-1 not found", "r-1 not found", "r2 v2", "r2 v2", ""},
      {"get K at 3", "r-1 not found", "r-1 not found", "r-1 not found", "r-1 not found", ""},
      {"get K at -1", invalid, invalid, invalid, invalid, ""},
      {"exists K", "r-1 not found", "r0 exists", "r2 exists", "r-1 not found", ""},
      {"delete K", "r-1 not found", "r0 deleted", "r2 deleted", "r-1 not found", "r-1 not found"},
      {"extend K 3600000", "r-1 not found", "r0 extended", "r2 extended", "r-1 not found", "rR V"},
      {"extend K 0", "r-1 not found", "r0 extended", "r2 extended", "r-1 not found", "rR V"},
      {"delete K cmp \"v2\"", "r-1 not found", "r0 not deleted", "r2 deleted", "r-1 not found", "r-1 not found"},
      {"delete K cmprev 0", "r-1 not found", "r0 deleted", "r2 not deleted", "r-1 not found", "r-1 not found"},
      {"delete K cmprev -1", "r-1 not found", "r0 not deleted", "r2 not deleted", "r-1 not found", ""},
      {"delete K cmprev -2", invalid, invalid, invalid, invalid, ""},
      {"extend K 3600000 cmp \"v0\"", "r-1 not found", "r0 extended", "r2 not extended", "r-1 not found", "rR V"},
      {"extend K 3600000 cmprev 2 cmp \"v2\"", "r-1 not found", "r0 not extended", "r2 extended", "r-1 not found", "rR V"},
      {"add K 5", "r0 added 5", invalid, invalid, "r3 added 5", "rR 5"},
      {"add K 5 max 4", "r-1 not added 0", invalid, invalid, "r-1 not added 0", ""},
      {"extend K -1", invalid, invalid, invalid, invalid, ""},
      {"extend K 3155760000001", invalid, invalid, invalid, invalid, ""},
  };
  return rows;
}

// Only persistent keys hang on sessions.
bool has_ephemeral_twin(const row& r) { return !r.command.ends_with(" session"); }

std::string replaced(std::string text, const std::string& what, const std::string& with) {
  for (std::size_t at = 0; (at = text.find(what, at)) != std::string::npos; at += with.size()) text.replace(at, what.size(), with);
  return text;
}

std::string command_of(const std::string& pattern, const std::string& key, bool is_ephemeral) {
  const auto space = pattern.find(' ');
  return (is_ephemeral ? "e" : "") + pattern.substr(0, space) + replaced(pattern.substr(space), " K", " `" + key + "`");
}

// A bucket of its own for each cell, so that lists show it alone.
std::string bucket_of(std::size_t number, std::size_t s) { return "t/" + std::string(state_names[s]) + "/" + std::to_string(number); }

std::vector<std::string> lines_of(const std::string& output) {
  std::vector<std::string> lines;
  std::istringstream in(output);
  for (std::string line; std::getline(in, line);) lines.push_back(line);
  return lines;
}

// The line without the time at its end, which must be there.
std::string timeless(const std::string& line) {
  static const std::regex time(" ([0-9]\\.[0-9]|[1-9][0-9]+)ms( more)?$");
  if (line.starts_with("error: ")) return line.substr(0, line.find(':', line.find(':') + 1) + 1);
  CAF_CHECK(std::regex_search(line, time));
  return std::regex_replace(line, time, "$2");
}

// What a command changed must be there, what it did not change must not have moved.
std::string then_of(const row& r, std::size_t s, const std::string& answer) {
  static const std::regex done("r[0-9]+ (set|deleted|extended|added .*)");
  const bool is_done = std::regex_match(answer, done);
  const std::string value = s == live_r0 ? "v0" : "v2";
  if (!is_done) {
    if (s == never || s == deleted || s == expired) return "r-1 not found";
    return (s == live_r0 ? "r0 " : "r2 ") + value;
  }
  auto text = replaced(r.then, "V", value);
  return replaced(text, "R", answer.substr(1, answer.find(' ') - 1));
}

struct cell {
  std::size_t number = 0;
  std::size_t s = 0;
  std::string key;
  std::string expected;
};

// The table is checked in parts, because a node soon forgets the revisions of an ephemeral key that has ended.
constexpr std::size_t rows_at_once = 10;

// Brings a key of its own for each cell of the rows from `first` on into the cell's state.
std::vector<cell> prepare_cells(cluster& nodes, int through, bool is_ephemeral, const std::string& generation, std::size_t first) {
  std::string setup, again;
  std::vector<cell> cells;
  for (auto number = first; number < std::min(first + rows_at_once, table().size()); ++number)
    for (std::size_t s = 0; s < states; ++s) {
      if (is_ephemeral && !has_ephemeral_twin(table()[number])) continue;
      const auto key = generation + bucket_of(number, s) + "/k";
      cells.push_back({number, s, key, expected_of(table()[number], s)});
      for (const auto& step : setup_of(s)) setup += command_of(step, key, is_ephemeral) + "\n";
      if (s == set_after_expiry) again += command_of("set K \"v2\"", key, is_ephemeral) + "\n";
    }
  const auto prepared = nodes.run_cli(through, {}, setup);
  CAF_REQUIRE_EQUAL(prepared.status, 0);
  // After the last expiry of 1 ms by far: the session took that long, and this one is a process more.
  CAF_REQUIRE_EQUAL(nodes.run_cli(through, {}, again).status, 0);
  return cells;
}

void check_table(cluster& nodes, int through, bool is_ephemeral, const std::string& generation, std::size_t first) {
  const auto cells = prepare_cells(nodes, through, is_ephemeral, generation, first);
  std::string commands;
  for (const auto& c : cells) {
    commands += command_of(table()[c.number].command, c.key, is_ephemeral) + "\n";
    commands += command_of("get K", c.key, is_ephemeral) + "\n";
    const std::string e = is_ephemeral ? "e" : "";
    commands += e + "get by bucket `" + generation + bucket_of(c.number, c.s) + "`\n";
    commands += e + "scan by prefix `" + c.key + "`\n";
  }
  const auto answered = nodes.run_cli(through, {}, commands);
  const bool has_errors = std::ranges::any_of(cells, [](const cell& c) { return c.expected.starts_with("error: "); });
  const bool has_refusals = std::regex_search(answered.output, std::regex(" not (set|deleted|extended|added) "));
  CAF_CHECK_EQUAL(answered.status, has_errors ? 1 : has_refusals ? 4 : 0);
  const auto lines = lines_of(answered.output);
  std::size_t at = 0;
  for (const auto& c : cells) {
    const auto& r = table()[c.number];
    CAF_REQUIRE(at + 4 <= lines.size());
    const auto answer = timeless(lines[at++]);
    const auto seen = timeless(lines[at++]);
    const auto what = c.key + ": " + r.command + " -> ";
    CAF_CHECK_EQUAL(what + answer, what + c.expected);
    const auto then = then_of(r, c.s, answer);
    CAF_CHECK_EQUAL(what + "then " + seen, what + "then " + then);
    // Both lists show the key as `get` does.
    for (int list = 0; list < 2; ++list) {
      std::string listed;
      if (then != "r-1 not found") {
        listed = lines[at++];
        const auto space = then.find(' ');
        CAF_CHECK_EQUAL(what + listed, what + then.substr(0, space) + ' ' + c.key + then.substr(space));
      }
      CAF_REQUIRE(at < lines.size());
      CAF_CHECK_EQUAL(what + timeless(lines[at++]), what + (listed.empty() ? "0 keys" : "1 key"));
    }
  }
  CAF_CHECK_EQUAL(at, lines.size());
}

// --- the same by HTTP

std::string unquoted(const std::string& word) { return word.size() > 1 && word.front() == '"' ? word.substr(1, word.size() - 2) : word; }

// A command as a request about its key. Nothing: HTTP's conditions can't say it.
std::optional<curl_request> request_of(const std::string& command, const std::string& key, const std::string& session) {
  std::vector<std::string> words;
  std::istringstream in(command);
  for (std::string word; in >> word;) words.push_back(word);
  const auto& op = words[0];
  curl_request asked;
  std::string query;
  const auto add = [&](const std::string& name, const std::string& value) { query += '&' + name + '=' + url_encoded(value); };
  std::size_t next = 2;
  if (op == "get") {
    asked.head.emplace_back("Accept", "application/json");
  } else if (op == "exists") {
    asked.method = "HEAD";
  } else if (op == "delete") {
    asked.method = "DELETE";
  } else if (op == "set") {
    asked.method = "PUT";
    asked.body = unquoted(words[next++]);
  } else {
    asked.method = "PATCH";
    add(op == "add" ? "add" : "ex", words[next++]);
  }
  bool is_present = false;
  for (; next < words.size(); ++next) {
    const auto& word = words[next];
    if (word == "nx") {
      asked.head.emplace_back("If-None-Match", "*");
    } else if (word == "xx") {
      is_present = true;
    } else if (word == "session") {
      add("session", session);
    } else if (word == "cmprev" && words[next + 1] == "-1") {
      if (op != "set" || is_present) return std::nullopt;
      asked.head.emplace_back("If-None-Match", "*");
      ++next;
    } else if (word == "cmprev") {
      asked.head.emplace_back("If-Match", '"' + words[++next] + '"');
      is_present = false;  // a revision says it too
    } else {
      add(word, unquoted(words[next + 1]));
      ++next;
    }
  }
  if (is_present) asked.head.emplace_back("If-Match", "*");
  asked.target = "/v1/keys/" + url_encoded(key) + '?' + query.substr(query.empty() ? 0 : 1);
  return asked;
}

// As kahuna-cli says it.
std::string words_of(const curl_request& asked, const curl_answer& answer) {
  if (asked.method == "HEAD") {
    const auto tag = answer.field("ETag");
    return answer.status == 200 ? "r" + tag.substr(1, tag.size() - 2) + " exists" : answer.status == 404 ? "r-1 not found" : "other";
  }
  const auto object = json::parse(answer.body, nullptr, false);
  if (!object.is_object()) return "no JSON: " + answer.body;
  if (object.contains("code")) return "error: " + object["code"].get<std::string>() + ":";
  const auto status = object["status"].get<std::string>();
  const auto revision = "r" + std::to_string(object["revision"].get<std::int64_t>()) + " ";
  if (status == "found") return revision + object["value"].get<std::string>();
  return revision + status + (object.contains("value") ? " " + object["value"].get<std::string>() : "");
}

int status_of(const std::string& words) {
  if (words.starts_with("error")) return 400;
  if (words == "r-1 not found") return 404;
  return words.find(" not ") != std::string::npos ? 412 : 200;
}

// Returns how many cells HTTP's conditions could not express.
std::size_t check_http(cluster& nodes, int through, bool is_ephemeral, const std::string& generation, std::size_t first) {
  const auto port = nodes.http_port(through);
  const auto session = json::parse(curl(port, "-X POST /v1/sessions?ttl=10m").body)["session"].get<std::string>();
  std::size_t asked_by_line = 0;
  for (const auto& c : prepare_cells(nodes, through, is_ephemeral, generation, first)) {
    const auto& r = table()[c.number];
    auto asked = request_of(r.command, c.key, session);
    if (!asked) {
      ++asked_by_line;
      asked = curl_request{"POST", "/v1/command?", {}, command_of(r.command, c.key, is_ephemeral)};
    } else if (is_ephemeral) {
      asked->target += "&ephemeral";
    }
    const auto answer = ask_port(port, *asked);
    const auto words = words_of(*asked, answer);
    const auto what = c.key + ": " + asked->method + ' ' + asked->target + " -> ";
    CAF_CHECK_EQUAL(what + words, what + c.expected);
    if (asked->method != "POST") CAF_CHECK_EQUAL(what + std::to_string(answer.status), what + std::to_string(status_of(c.expected)));
    auto get = *request_of("get K", c.key, "");
    if (is_ephemeral) get.target += "ephemeral";
    const auto then = then_of(r, c.s, words);
    CAF_CHECK_EQUAL(what + "then " + words_of(get, ask_port(port, get)), what + "then " + then);
  }
  return asked_by_line;
}

// The same cells as JSON: fields, their order and their values.
void check_json(cluster& nodes, int through, bool is_ephemeral, const std::string& generation) {
  const std::string e = is_ephemeral ? "e" : "";
  const auto key = generation + "json/k";
  std::string commands;
  for (const std::string command : {"get K", "set K \"v\"", "set K \"v\" nx", "get K", "exists K", "extend K 60000", "get K", "delete K",
                                    "delete K", "exists K", "extend K 5ms", "get K at 0", "set K \"\\xff\"", "get K", "set K \"x\" nx xx"})
    commands += command_of(command, key, is_ephemeral) + "\n";
  commands += e + "get by bucket `" + generation + "json`\n" + e + "get by prefix `" + generation + "json` limit 1\n" + e +
              "scan by prefix `" + generation + "nothing`\n" + "set K\n";
  for (const std::string command : {"add N 42 max 50", "add N 42 max 50", "delete N cmprev 3", "extend N 5ms cmp \"x\""})
    commands += e + replaced(command, "N", "`" + generation + "n`") + "\n";
  const auto answered = nodes.run_cli(through, {"--format", "json"}, commands);
  CAF_CHECK_EQUAL(answered.status, 1);
  const auto quoted = "\"key\":\"" + key + "\"";
  const std::string T = ",\"elapsed_ms\":T}", M = ",\"modified\":\"N\"", E = ",\"expires\":N";
  const auto number = "\"key\":\"" + generation + "n\"";
  const std::vector<std::string> expected{
      "{\"op\":\"" + e + "get\"," + quoted + ",\"status\":\"not found\",\"revision\":-1" + T,
      "{\"op\":\"" + e + "set\"," + quoted + ",\"status\":\"set\",\"revision\":0" + M + T,
      "{\"op\":\"" + e + "set\"," + quoted + ",\"status\":\"not set\",\"revision\":0" + T,
      "{\"op\":\"" + e + "get\"," + quoted + ",\"status\":\"found\",\"value\":\"v\",\"revision\":0" + M + T,
      "{\"op\":\"" + e + "exists\"," + quoted + ",\"status\":\"exists\",\"revision\":0" + T,
      "{\"op\":\"" + e + "extend\"," + quoted + ",\"status\":\"extended\",\"revision\":0" + M + T,
      "{\"op\":\"" + e + "get\"," + quoted + ",\"status\":\"found\",\"value\":\"v\",\"revision\":0" + E + M + T,
      "{\"op\":\"" + e + "delete\"," + quoted + ",\"status\":\"deleted\",\"revision\":0" + M + T,
      "{\"op\":\"" + e + "delete\"," + quoted + ",\"status\":\"not found\",\"revision\":-1" + T,
      "{\"op\":\"" + e + "exists\"," + quoted + ",\"status\":\"not found\",\"revision\":-1" + T,
      "{\"op\":\"" + e + "extend\"," + quoted + ",\"status\":\"not found\",\"revision\":-1" + T,
      "{\"op\":\"" + e + "get\"," + quoted + ",\"status\":\"found\",\"value\":\"v\",\"revision\":0" + E + M + T,
      "{\"op\":\"" + e + "set\"," + quoted + ",\"status\":\"set\",\"revision\":1" + M + T,
      "{\"op\":\"" + e + "get\"," + quoted + ",\"status\":\"found\",\"value_base64\":\"/w==\",\"revision\":1" + M + T,
      "{\"op\":\"" + e + "set\"," + quoted + ",\"status\":\"error\",\"code\":\"invalid_argument\",\"applied\":\"no\",\"message\":\"…\"" + T,
      "{\"op\":\"" + e + "get by bucket\",\"status\":\"found\",\"count\":1,\"items\":[{" + quoted + ",\"value_base64\":\"/w==\",\"revision\":1" + M + "}]" + T,
      "{\"op\":\"" + e + "get by prefix\",\"status\":\"found\",\"count\":1,\"items\":[{" + quoted + ",\"value_base64\":\"/w==\",\"revision\":1" + M + "}]" + T,
      "{\"op\":\"" + e + "scan by prefix\",\"status\":\"found\",\"count\":0,\"items\":[]" + T,
      "{\"status\":\"error\",\"code\":\"invalid_argument\",\"applied\":\"no\",\"message\":\"…\"" + T,
      "{\"op\":\"" + e + "add\"," + number + ",\"status\":\"added\",\"value\":\"42\",\"revision\":0" + M + T,
      "{\"op\":\"" + e + "add\"," + number + ",\"status\":\"not added\",\"value\":\"42\",\"revision\":0" + T,
      "{\"op\":\"" + e + "delete\"," + number + ",\"status\":\"not deleted\",\"revision\":0" + T,
      "{\"op\":\"" + e + "extend\"," + number + ",\"status\":\"not extended\",\"revision\":0" + T,
  };
  const auto lines = lines_of(answered.output);
  CAF_REQUIRE_EQUAL(lines.size(), expected.size());
  for (std::size_t i = 0; i < lines.size(); ++i) {
    CAF_CHECK(json::accept(lines[i]));
    auto line = std::regex_replace(lines[i], std::regex("\"elapsed_ms\":[0-9]+(\\.[0-9])?\\}"), "\"elapsed_ms\":T}");
    line = std::regex_replace(line, std::regex("\"modified\":\"[0-9]+\""), "\"modified\":\"N\"");
    line = std::regex_replace(line, std::regex("\"expires\":[0-9]{13}"), "\"expires\":N");
    line = std::regex_replace(line, std::regex("\"message\":\"[^\"]+\""), "\"message\":\"…\"");
    CAF_CHECK_EQUAL(line, expected[i]);
  }
}

}  // namespace

CAF_TEST(every cell of the table through a follower of three) {
  // Patient elections: a leader that a busy machine holds up for 300 ms would rightly take its ephemeral keys along.
  cluster nodes({.nodes = 3, .node_arguments = slow_elections});
  nodes.start_all_and_wait();
  const auto through = nodes.least_leader();
  for (const bool is_ephemeral : {false, true}) {
    std::size_t asked_by_line = 0;
    for (std::size_t first = 0; first < table().size(); first += rows_at_once) {
      check_table(nodes, through, is_ephemeral, "three/", first);
      asked_by_line += check_http(nodes, through, is_ephemeral, "http/", first);
    }
    CAF_CHECK_EQUAL(asked_by_line, 2 * states);  // xx or delete, with cmprev -1
    check_json(nodes, through, is_ephemeral, "three/");
  }
}

CAF_TEST(the two durabilities are two spaces) {
  cluster nodes({.nodes = 1, .node_arguments = {}});
  nodes.start_all_and_wait();
  const auto session = nodes.run_cli(1, {},
                                     "set b/k \"p\"\neset b/k \"e0\"\neset b/k \"e1\"\nget b/k\neget b/k\nget by bucket b\neget by bucket b\n"
                                     "delete b/k\neget b/k\nescan by prefix b\nscan by prefix b\nedelete b/k\nget b/k at 0\neget b/k at 1\n");
  std::vector<std::string> seen;
  for (const auto& line : lines_of(session.output)) seen.push_back(std::regex_replace(line, std::regex(" [0-9.]+ms$"), ""));
  const std::vector<std::string> expected{"r0 set", "r0 set", "r1 set", "r0 p", "r1 e1", "r0 b/k p", "1 key", "r1 b/k e1", "1 key",
                                          "r0 deleted", "r1 e1", "r1 b/k e1", "1 key", "0 keys", "r1 deleted", "r0 p", "r1 e1"};
  CAF_CHECK(seen == expected);
  CAF_MESSAGE(session.output);
}

CAF_TEST(ephemeral keys keep sixteen revisions and are gone after a restart) {
  cluster nodes({.nodes = 1, .node_arguments = {}});
  nodes.start_all_and_wait();
  std::string sets;
  for (int i = 0; i < 20; ++i) sets += "eset k \"" + std::to_string(i) + "\"\n";
  CAF_CHECK_EQUAL(nodes.run_cli(1, {}, sets).status, 0);
  CAF_CHECK(nodes.run_cli(1, {"--get", "k", "--at", "4", "--ephemeral"}).output.starts_with("r4 4 "));
  CAF_CHECK(nodes.run_cli(1, {"--get", "k", "--at", "3", "--ephemeral"}).output.starts_with("r-1 not found "));
  CAF_REQUIRE(nodes.stop(1).has_value());
  nodes.start_all_and_wait();
  CAF_CHECK(nodes.run_cli(1, {"--get", "k", "--ephemeral"}).output.starts_with("r-1 not found "));
  CAF_CHECK(nodes.run_cli(1, {"--set", "k", "--value", "new", "--ephemeral"}).output.starts_with("r0 set "));
}
