// Users run scripts, and transactions in one request, with kahuna-cli.
#define CAF_SUITE system_shell_scripts
#include "caf/test/unit_test.hpp"

#include <nlohmann/json.hpp>

#include <fstream>
#include <regex>
#include <string>
#include <utility>
#include <vector>

#include "tests/support/cluster/cluster_fixture.hpp"

using namespace kahuna::testing;
using nlohmann::json;

namespace {

struct one_node {
  one_node() { nodes.start_all_and_wait(); }

  // Returns the exit status, the output and standard error, without times.
  std::string said(std::vector<std::string> arguments, const std::string& input = "") {
    const auto ran = nodes.run_cli(1, std::move(arguments), input);
    return std::regex_replace(std::to_string(ran.status) + '|' + ran.output + '|' + ran.error, std::regex(" [0-9.]+ms"), "");
  }

  std::string file_with(const std::string& text) const {
    const auto path = nodes.directory() / "a script";
    std::ofstream(path) << text;
    return path;
  }

  cluster nodes{{.nodes = 1, .node_arguments = {"--partitions", "4"}}};
};

}  // namespace

CAF_TEST_FIXTURE_SCOPE(shell_scripts_tests, one_node)

CAF_TEST(the exit status is 0 only after a commit) {
  CAF_CHECK_EQUAL(said({"eval", "SET @k @v", "k=a b", "v="}), "0|committed r0 set\n|");
  CAF_CHECK_EQUAL(said({"eval", "RETURN [1, '1', 3 / 2.0]"}), "0|committed [1, \"1\", 1.5]\n|");
  CAF_CHECK_EQUAL(said({"eval", "RETURN concat(@v, '!')", "v=a\n", "--raw"}), "0|a\n!|");
  CAF_CHECK_EQUAL(said({"eval", "GET none"}), "0|committed r-1 not found\n|");
  CAF_CHECK_EQUAL(said({"--check", "eval", "GET none"}), "4|committed r-1 not found\n|");
  CAF_CHECK_EQUAL(said({"eval", "SET k 1 THROW 'no'"}), "4|thrown in line 1, column 9: no\n|");
  CAF_CHECK_EQUAL(said({"--check", "eval", "BEGIN SET k 1 RETURN 2 END"}), "4|rolled back 2\n|");
  CAF_CHECK_EQUAL(said({"eval", "BEGIN SET k 1 END"}), "4|rolled back\n|");
  CAF_CHECK_EQUAL(said({"--raw", "eval", "THROW 'no'"}), "4||kahuna-cli: thrown in line 1, column 1: no\n");
  CAF_CHECK(
      said({"--format", "json", "eval", "THROW 'no'"}).starts_with(R"(4|{"op":"eval","status":"thrown","message":"no",)"));
  const auto invalid = said({"--check", "eval", "SET k 1\nGET k END"});
  CAF_CHECK(invalid.starts_with("1||error: invalid_argument: line 2, column 7: "));
  CAF_CHECK(invalid.ends_with("\n  GET k END\n        ^\n"));
  CAF_CHECK_EQUAL(said({"--on-error", "stop"}, "eval \"THROW 'no'\"\nset k 1\n"), "4|thrown in line 1, column 1: no\n|");
  CAF_CHECK_EQUAL(said({"exists", "k"}), "0|r-1 not found\n|");
}

// Reading a folder fails, as reading a terminal that has hung up does.
CAF_TEST(standard input that cannot be read is an error) {
  const auto ran = kahuna::testing::run({"/bin/sh", "-c", R"(exec "$0" -c "$1" </)", cli_program(), nodes.endpoint(1)});
  CAF_CHECK_EQUAL(ran.status, 1);
  CAF_CHECK(ran.error.contains("cannot read standard input"));
}

CAF_TEST(run reads a file or standard input) {
  const std::string script = "\xef\xbb\xbf# doubles\r\nRETURN @n * 2\r\n";
  const auto path = file_with(script);
  CAF_CHECK_EQUAL(said({"run", path, "n=4"}), "0|committed 8\n|");
  CAF_CHECK_EQUAL(said({"run", "-", "n=5", "--raw"}, script), "0|10|");
  CAF_CHECK_EQUAL(said({"-e", "run - n=6"}, script), "0|committed 12\n|");
  CAF_CHECK_EQUAL(
      said({}, "run -\nrun '" + path + "' n=7\n"),
      "1|error: invalid_argument: the commands come from standard input, so the script can't; name a file, or use eval\n"
      "committed 14\n|");
  CAF_CHECK_EQUAL(said({"run", "/no/file"}), "1||error: invalid_argument: can't read /no/file: No such file or directory\n");
  CAF_CHECK_EQUAL(said({"run", "/", "--raw"}), "1||error: invalid_argument: can't read /: Is a directory\n");
  CAF_CHECK_EQUAL(said({"run", file_with(std::string(65'528, ' ') + "RETURN 1")}), "0|committed 1\n|");
  CAF_CHECK(said({"run", file_with(std::string(65'529, ' ') + "RETURN 1")}).find(" has more than 65536 bytes") !=
            std::string::npos);
}

CAF_TEST(the lines of a script never run as commands) {
  for (const std::string at_once : {"1", "256"}) {
    const auto continued =
        said({"--at-once", at_once}, "eval \"IF @on == 1 THEN\r\nSET k 0\r\nEND RETURN 2\" on=0\nnonsense\n");
    CAF_CHECK(continued.starts_with("1|committed 2\nerror: invalid_argument: line 4, column 1: "));
    for (const std::string broken : {"eval \"IF false THEN\nSET k 0\n", "eval \"IF @on == \"yes\" THEN\nSET k 0\nEND\"\n"})
      CAF_CHECK(said({"--at-once", at_once}, broken).ends_with("was not run, since it may belong to this script\n"));
  }
  CAF_CHECK_EQUAL(said({"exists", "k"}), "0|r-1 not found\n|");
}

CAF_TEST(atomic changes all keys or none) {
  CAF_CHECK(said({"atomic", "set brief 1 ex 60"}).starts_with("2||"));
  said({"set", "ann", "7"});
  const std::vector<std::string> transfer{"atomic", "add ben 5", "add ann -5 min 0"};
  CAF_CHECK_EQUAL(said(transfer), "0|r0 ben added 5\nr1 ann added 2\ncommitted\n|");
  CAF_CHECK_EQUAL(said(transfer), "4|r1 ann not added 2\nnot committed\n|");
  CAF_CHECK_EQUAL(said({"add", "ann", "-3", "min", "0", "--raw"}),
                  "4||kahuna-cli: ann stays 2, since the sum would be out of range\n");
  const auto asked = nodes.run_cli(1, {"--format", "json"}, R"({"id":7,"command":["atomic","get ann","get ben"]})");
  const auto answer = json::parse(asked.output);
  CAF_CHECK_EQUAL(answer.value("id", 0), 7);
  CAF_CHECK_EQUAL(answer.at("results")[1].value("value", ""), "5");
}

CAF_TEST(an open transaction refuses them) {
  for (const std::string command : {"eval 'SET k 1'", "atomic 'set k 1'"})
    CAF_CHECK_EQUAL(said({"--on-error", "continue"}, "begin\n" + command + "\ncommit\nget k\n"),
                    "1|begun\nerror: invalid_argument: " + command.substr(0, command.find(' ')) +
                        " can't be a step of a transaction; commit it or roll it back first\ncommitted\nr-1 not found\n|");
}

CAF_TEST_FIXTURE_SCOPE_END()
