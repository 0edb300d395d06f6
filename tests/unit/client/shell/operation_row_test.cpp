// Every operation on one key has a name, a shell command, a row in the help, and answers in both formats.
#define CAF_SUITE operation_row
#include "core/api/operation.hpp"

#include "caf/test/unit_test.hpp"

#include <algorithm>
#include <set>

#include "client/shell/language/command_help.hpp"
#include "client/shell/language/command_language.hpp"
#include "client/shell/language/command_table.hpp"
#include "client/shell/output/output.hpp"

using namespace kahuna;
using namespace kahuna::kv;

namespace {

// Builds a statement from the row's words.
std::string line_of(const shell::command_row& row, const std::string& prefix) {
  auto line = prefix + row.name;
  for (const auto& argument : row.arguments) line += argument.label == "KEY" ? " k" : argument.label == "TIME" ? " 1s" : " 1";
  return line;
}

template <class Request>
void check_row() {
  const std::string name(Request::row.name);
  const auto& rows = shell::command_table();
  const auto row = std::find_if(rows.begin(), rows.end(), [&](const auto& r) { return r.name == name; });
  CAF_REQUIRE(row != rows.end());
  CAF_CHECK(!row->summary.empty());
  CAF_CHECK(row->has_ephemeral_twin);
  for (const std::string prefix : {"", "e"}) {
    const auto parsed = parse_line(line_of(*row, prefix));
    const auto* said = std::get_if<statement>(&parsed);
    CAF_REQUIRE(said != nullptr);
    const auto* request = std::get_if<Request>(&said->what);
    CAF_REQUIRE(request != nullptr);
    CAF_CHECK(request->space == (prefix.empty() ? durability::persistent : durability::ephemeral));
  }

  const typename Request::response_type response{};
  const shell::answer told{name, "k", response, {}};
  CAF_CHECK(shell::format_answer(told, {}).starts_with("r-1 not "));
  shell::output_style as_json;
  as_json.format = shell::output_format::json;
  const auto json = shell::format_answer(told, as_json);
  CAF_CHECK(json.starts_with("{\"op\":\"" + name + "\",\"key\":\"k\",\"status\":\"not "));
  CAF_CHECK_EQUAL(is_refusal(response), Request::row.is_write);
}

std::string as_json(const shell::answer& told) {
  shell::output_style style;
  style.format = shell::output_format::json;
  return shell::format_answer(told, style);
}

template <class Response>
shell::outcome empty_answer(const Response& response) {
  return response;
}
shell::outcome empty_answer(const claim_response&) { return shell::busy_answer{}; }
shell::outcome empty_answer(const holders_response&) { return shell::holders_answer{}; }

// For locks, whose key in the shell is their name.
template <class Request>
void check_lock_row() {
  const std::string name(Request::row.name);
  const auto& rows = shell::command_table();
  const auto row = std::find_if(rows.begin(), rows.end(), [&](const auto& r) { return r.name == name; });
  CAF_REQUIRE(row != rows.end());
  CAF_CHECK(!row->summary.empty());
  CAF_CHECK(!row->has_ephemeral_twin);
  const auto parsed = parse_line(line_of(*row, ""));
  const auto* said = std::get_if<statement>(&parsed);
  CAF_REQUIRE(said != nullptr);
  CAF_CHECK(lock_of(said->what) == "1");
  const shell::answer told{said->op_name, said->key, empty_answer(typename Request::response_type{}), {}, lock_of(said->what)};
  CAF_CHECK(!shell::format_answer(told, {}).empty());
  CAF_CHECK(as_json(told).starts_with("{\"op\":\"" + name + "\",\"name\":\"1\",\"status\":\""));
}

// A set with an additional word.
void check_attach_row() {
  const auto parsed = parse_line("set k 1 session");
  const auto* said = std::get_if<statement>(&parsed);
  CAF_REQUIRE(said != nullptr);
  CAF_CHECK(std::holds_alternative<attach_request>(said->what));
  const auto help = shell::help_on("set");
  CAF_CHECK(help.contains("[session]"));
  const shell::answer told{said->op_name, said->key, attach_response{}, {}};
  CAF_CHECK(shell::format_answer(told, {}).starts_with("r-1 not set"));
  CAF_CHECK(as_json(told).starts_with(R"({"op":"set","key":"k","status":"not set","revision":-1)"));
  CAF_CHECK_EQUAL(is_refusal(attach_response{}), attach_request::row.is_write);
}

template <class... Requests>
void check_rows(const std::variant<Requests...>*) {
  const auto check = [](auto* request) {
    using request_type = std::remove_pointer_t<decltype(request)>;
    if constexpr (std::is_same_v<request_type, attach_request>)
      check_attach_row();
    else if constexpr (requires {
                         request->key;
                         request->space;
                       })
      check_row<request_type>();
    else if constexpr (requires { request->key; })
      check_lock_row<request_type>();
  };
  (check(static_cast<Requests*>(nullptr)), ...);
}

}  // namespace

CAF_TEST(every operation on a key is in the shell with all of its answers) {
  check_rows(static_cast<const operation*>(nullptr));
}

CAF_TEST(the shell has the lock condition of transactions) { check_lock_row<require_request>(); }

CAF_TEST(every operation has a name of its own for metrics) {
  std::set<std::string_view> names;
  for (const auto& row : operation_rows) {
    CAF_CHECK(!row.name.empty());
    CAF_CHECK(names.insert(row.name).second);
    CAF_CHECK(row.is_write || !row.adds_data);
  }
  CAF_CHECK_EQUAL(operation_rows[0].name, "set");
  CAF_CHECK_EQUAL(operation_rows[8].name, "transaction");
}
