// The commands eval, run and atomic: their arguments, and how their answers look.
#define CAF_SUITE cli_script_commands
#include "caf/test/unit_test.hpp"

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "client/shell/language/command_arguments.hpp"
#include "client/shell/output/conditions.hpp"
#include "client/shell/output/script_report.hpp"
#include "client/shell/whole_transaction.hpp"

using namespace kahuna;
using namespace kahuna::shell;
using kv::script_outcome;
using kv::script_status;
using kv::script_type;

namespace {

kv::statement statement_in(const parsed_input& parsed) {
  if (const auto* wrong = std::get_if<kv::syntax_error>(&parsed)) CAF_FAIL(wrong->message);
  return std::get<kv::statement>(std::get<request>(parsed));
}

std::string mistake_in(const std::string& line) {
  const auto parsed = parse_input(line);
  const auto* wrong = std::get_if<kv::syntax_error>(&parsed);
  return wrong != nullptr ? std::to_string(wrong->column) + ": " + wrong->message : "none";
}

std::string printed(outcome what, const output_style& style = {}) { return format_answer({"", {}, std::move(what)}, style); }

script_answer result_is(std::vector<kv::script_value> result, script_status status = script_status::value) {
  return {{.status = status, .result = std::move(result)}, {}};
}

}  // namespace

CAF_TEST(parameters are the same in a line and in words) {
  const kv::command wanted = kv::script_command{{"RETURN\n'x'", {{"n", "-5"}, {"key", "a=b c"}, {"none", ""}}}};
  const std::vector<std::string> words{"eval", "RETURN\n'x'", "n=-5", "@key=a=b c", "none="};
  CAF_CHECK(statement_in(parse_input(R"(EVAL "RETURN\n'x'" n=-5 @key="a=b c" none='' # comment)")).what == wanted);
  CAF_CHECK(statement_in(parse_input(line_of(words))).what == wanted);
  CAF_CHECK(statement_in(parse_words(words)).what == wanted);
  CAF_CHECK((statement_in(parse_input("run - n=1")).what == kv::command(kv::script_command{{{}, {{"n", "1"}}}, "-"})));
}

CAF_TEST(wrong arguments of a script are refused with their place) {
  CAF_CHECK_EQUAL(mistake_in("eval"), "5: expected a script in quotes, found end of line");
  CAF_CHECK_EQUAL(mistake_in("eval GET a"),
                  "10: expected a parameter as NAME=VALUE, found a; put a script or a value of several words in quotes");
  CAF_CHECK_EQUAL(mistake_in("run f n="), "9: expected a value, or \"\" for an empty one, found end of line");
  CAF_CHECK_EQUAL(mistake_in("run f n=1 @n=2"), "11: the parameter n is given twice");
  for (const std::string wrong : {"'=1'", "--key=a"})
    CAF_CHECK_EQUAL(mistake_in("run f " + wrong), "7: expected the name of a parameter before =, of letters, digits and _");
  std::string line = "run f";
  for (int i = 0; i < 256; ++i) line += " p" + std::to_string(i) + "=1";
  CAF_CHECK_EQUAL(mistake_in(line), "none");
  CAF_CHECK(mistake_in(line + " last=1").ends_with("at most 256 parameters"));
}

CAF_TEST(atomic takes operations on single keys) {
  const auto said = statement_in(parse_words({"atomic", "add a -5 min 0", "eset b 'x y' ex 3600"}));
  const kv::set_request set{
      .key = "b", .value = "x y", .space = kv::durability::ephemeral, .expires = std::chrono::milliseconds(3600)};
  CAF_CHECK((said.what == kv::command(kv::atomic_command{{kv::add_request{.key = "a", .amount = -5, .min = 0}, set}})));
  CAF_CHECK_EQUAL(mistake_in("atomic get a"), "8: expected a command in quotes, such as \"add a 1\", found get");
  CAF_CHECK_EQUAL(mistake_in("atomic 'get a' 'set b'"), "16: command 2: expected a value, found end of line");
  CAF_CHECK_EQUAL(mistake_in("atomic 'get a at 1'"), "8: command 1: atomic can't read the history; leave out at and as of");
  for (const std::string other : {"", "get a b", "keys", "commit", "status", "exit", "ATOMIC `get a`", "eval x"})
    CAF_CHECK(mistake_in("atomic '" + other + "'").starts_with("8: command 1: atomic takes only get, "));
  CAF_CHECK(mistake_in("atomic 'set a 1 session'").ends_with("write ex TIME instead of session"));
  std::string line = "atomic";
  for (int i = 0; i < 512; ++i) line += " 'get a'";
  CAF_CHECK_EQUAL(mistake_in(line), "none");
  CAF_CHECK(mistake_in(line + " 'get a'").contains("command 513: atomic takes at most 512"));
}

CAF_TEST(a result is one line that shows types and moves no cursor) {
  const auto nested = result_is({{script_type::array, 4},
                                 {script_type::array, 1},
                                 {script_type::array, 0},
                                 {script_type::integer, 1},
                                 {script_type::string, 0, "\"1\"\n\x1b[2J\xff"},
                                 {script_type::array, 1},
                                 {script_type::null}});
  CAF_CHECK_EQUAL(printed(nested), R"(committed [[[]], 1, "\"1\"\n\x1b[2J\xff", [null]] 0.0ms)" + std::string("\n"));
  CAF_CHECK_EQUAL(printed(result_is({})), "committed null 0.0ms\n");
  const kv::script_value read{.type = script_type::string, .text = "a\tb", .key = "k", .revision = 2};
  CAF_CHECK_EQUAL(printed(result_is({read}, script_status::found)), "committed r2 \"a\\tb\" 0.0ms\n");
  CAF_CHECK_EQUAL(printed(result_is({read}, script_status::not_set)), "committed r2 not set 0.0ms\n");
  CAF_CHECK_EQUAL(printed(result_is({read}, script_status::found), {.is_raw = true}), "a\tb");
  CAF_CHECK_EQUAL(printed(result_is({{script_type::array, 1}, read}), {.is_raw = true}), R"(["a\tb"])");
}

CAF_TEST(a script that fails is an error and one that throws is a no) {
  script_answer given{{.outcome = script_outcome::thrown, .message = "no\x1b", .line = 2, .column = 4},
                      "GET a\r\n\tx \x1b\r\nGET b"};
  CAF_CHECK_EQUAL(printed(given), "thrown in line 2, column 4: no\\x1b 0.0ms\n");
  CAF_CHECK((is_no(given) && is_uncommitted(given) && !answer{"", {}, given}.is_error()));
  given.response.outcome = script_outcome::failed;
  CAF_CHECK_EQUAL(printed(given), "error: invalid_argument: line 2, column 4: no\\x1b\n");
  CAF_CHECK_EQUAL(script_caret(given), "  \\tx \\x1b\n      ^\n");
  CAF_CHECK((!is_no(given) && !is_uncommitted(given) && answer{"", {}, given}.is_error()));
  given.response.line = 9;
  CAF_CHECK_EQUAL(script_caret(given), "");
  const auto absent = result_is({{}}, script_status::not_found);
  CAF_CHECK(is_no(absent) && !is_uncommitted(absent));
}

CAF_TEST(atomic shows all answers or only the refusal) {
  atomic_answer given{{kv::set_request{.key = "a\n"}, kv::add_request{.key = "b"}}, {}};
  given.response.answers = {kv::set_response{true, 0}, kv::add_response{true, 4, {}, 9}};
  CAF_CHECK_EQUAL(printed(given), "r0 a\\n set\nr4 b added 9\ncommitted 0.0ms\n");
  given.response.answers[1] = kv::add_response{false, 3, {}, 8};
  given.response.refused = 1;
  CAF_CHECK_EQUAL(printed(given), "r3 b not added 8\nnot committed 0.0ms\n");
  CAF_CHECK(is_uncommitted(given));
}

CAF_TEST(a full memory never turns a commit of writes into an error) {
  const auto budget = std::make_shared<local_memory_budget>(1 << 20, 1);
  memory_claim others(budget);
  others.force(2 << 20);
  result_meter meter(budget, 4);
  const shared_bytes large(std::string(20'000, 'x'));
  auto response = result_is({{script_type::string, 0, "small"}}).response;
  CAF_CHECK(!count_results(meter, {"GET a"}, response));
  response.result.front().text = large;
  CAF_CHECK(count_results(meter, {"GET a"}, response) == no_memory_left());
  CAF_CHECK(!count_results(meter, {"SET b 1 GET a"}, response));
  CAF_CHECK(response.is_result_omitted && response.result.empty());

  kv::run_and_commit_response answers{.answers = {kv::get_response{.is_found = true, .value = large}}};
  CAF_CHECK(count_results(meter, {kv::get_request{}}, answers) == no_memory_left());
  CAF_CHECK(!count_results(meter, {kv::get_request{}, kv::add_request{}}, answers));
  CAF_CHECK(answers.are_answers_omitted && answers.answers.empty());
}
