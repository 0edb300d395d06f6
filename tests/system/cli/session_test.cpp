// kahuna-cli against a cluster, and scripts/run as a newcomer meets it.
#define CAF_SUITE system_session
#include "caf/test/unit_test.hpp"

#include <cstdlib>
#include <filesystem>
#include <nlohmann/json.hpp>
#include <sstream>

#include "tests/support/cluster/cluster_fixture.hpp"
#include "tests/support/timing.hpp"

using namespace kahuna::testing;
using nlohmann::json;

namespace {

// The answers of a JSON session, with what no test can know (times, stamps) checked for its form and taken out.
std::vector<json> answers(const std::string& output) {
  std::vector<json> found;
  std::istringstream lines(output);
  for (std::string line; std::getline(lines, line);) {
    auto answer = json::parse(line, nullptr, false);
    CAF_REQUIRE(answer.is_object());
    CAF_CHECK(answer.contains("elapsed_ms") && answer["elapsed_ms"].is_number());
    answer.erase("elapsed_ms");
    if (answer.contains("modified")) {
      CAF_CHECK(answer["modified"].is_string());
      answer.erase("modified");
    }
    found.push_back(std::move(answer));
  }
  return found;
}

// The first of six beside each other, for three nodes of scripts/run.
int free_ports() {
  for (;;) {
    const int first = free_port();
    int next = first + 1;
    while (next < first + 6 && free_port() == next) ++next;
    if (next == first + 6) return first;
  }
}

// Runs scripts/run, and copies the logs of its nodes to the folder that a failed test keeps.
run_result run_script(const std::vector<std::string>& command, const temporary_directory& directory) {
  auto ran = run(command, "", milliseconds(120'000));
  const char* kept = std::getenv("KAHUNA_TEST_LOGS");
  if (kept == nullptr) return ran;
  for (const std::string log : {"n1.log", "n2.log", "n3.log"}) {
    std::error_code missing;
    std::filesystem::copy_file(directory.path() / "data" / log, kept / (directory.path().filename() += '-' + log),
                               std::filesystem::copy_options::overwrite_existing, missing);
  }
  return ran;
}

}  // namespace

CAF_TEST(the same session gives the same answers on every node) {
  cluster nodes;
  nodes.start_all_and_wait();
  for (int node = 1; node <= nodes.size(); ++node) {
    // A key of its own for each node: the cluster remembers the others' revisions.
    const std::string key(1, static_cast<char>('a' + node - 1));
    const std::string k = "`" + key + "`";
    const auto session = nodes.run_cli(node, {"--format", "json"},
                                       "set " + k + " \"1\"\nset " + k + " \"2\" cmprev 0\nget " + k + "\nget " + k +
                                           " at 0\nset " + k + " \"9\" nx\n");
    CAF_CHECK_EQUAL(session.status, 4);
    CAF_CHECK_EQUAL(session.error, "");
    const auto found = answers(session.output);
    const std::vector<json> expected{
        {{"op", "set"}, {"key", key}, {"status", "set"}, {"revision", 0}},
        {{"op", "set"}, {"key", key}, {"status", "set"}, {"revision", 1}},
        {{"op", "get"}, {"key", key}, {"status", "found"}, {"value", "2"}, {"revision", 1}},
        {{"op", "get"}, {"key", key}, {"status", "found"}, {"value", "1"}, {"revision", 0}},
        {{"op", "set"}, {"key", key}, {"status", "not set"}, {"revision", 1}},
    };
    CAF_REQUIRE_EQUAL(found.size(), expected.size());
    for (std::size_t i = 0; i < expected.size(); ++i) CAF_CHECK_EQUAL(found[i].dump(), expected[i].dump());
  }
}

CAF_TEST(what one node was told all nodes know) {
  cluster nodes;
  nodes.start_all_and_wait();
  const auto told = nodes.run_cli(1, {}, "set services/auth/i1 \"node1\"\nset services/auth/i2 \"node2\"\nset other \"x\"\n");
  CAF_CHECK_EQUAL(told.status, 0);
  for (int node = 1; node <= nodes.size(); ++node) {
    const auto list = nodes.run_cli(node, {"--get-by-bucket", "services/auth"});
    CAF_CHECK_EQUAL(list.status, 0);
    CAF_CHECK_EQUAL(list.output, "r0 services/auth/i1 node1\nr0 services/auth/i2 node2\n");
    const auto scan = nodes.run_cli(node, {"--format", "json"}, "scan by prefix \"\"\nscan by prefix services/\nget nothing\n");
    const auto found = answers(scan.output);
    CAF_REQUIRE_EQUAL(found.size(), 3u);
    CAF_CHECK_EQUAL(found[0].value("count", -1), 3);
    CAF_CHECK_EQUAL(found[1].value("count", -1), 2);
    CAF_CHECK_EQUAL(found[2].value("status", ""), "not found");
    CAF_CHECK_EQUAL(found[2].value("revision", 0), -1);
    CAF_CHECK_EQUAL(scan.status, 0);
  }
}

CAF_TEST(no node within reach is exit status 3) {
  const auto nobody = run({cli_program(), "--connect", "127.0.0.1:" + std::to_string(free_port()), "--timeout", "500ms", "--get", "a"});
  CAF_CHECK_EQUAL(nobody.status, 3);
  CAF_CHECK(nobody.elapsed < time_limit(milliseconds(5000)));  // the default timeout
}

CAF_TEST(the run script shows a session and goes on with its data) {
  const temporary_directory directory;
  const int port = free_ports();
  const std::vector<std::string> command{"/bin/bash", KAHUNA_SOURCE_DIR "/scripts/run", "--bin", programs_folder(), "--data-dir",
                                         (directory.path() / "data").string(), "--port", std::to_string(port)};
  const auto first = run_script(command, directory);
  CAF_MESSAGE(first.output);
  CAF_CHECK_EQUAL(first.status, 0);
  CAF_CHECK(first.output.find("\nr0 10.0.0.7:8080 ") != std::string::npos);
  CAF_CHECK(first.output.find("kahuna> lock migration ex 5s wait 10s note worker-1\nlocked ") != std::string::npos);
  CAF_CHECK(first.output.find(" worker-1\nkahuna> eset ") != std::string::npos);
  const auto second = run_script(command, directory);
  CAF_CHECK_EQUAL(second.status, 0);
  CAF_CHECK(second.output.find("\nr1 10.0.0.7:8080 ") != std::string::npos);
  // The folder knows its ports.
  const auto third = run_script({command.begin(), command.end() - 2}, directory);
  CAF_CHECK_EQUAL(third.status, 0);
}

CAF_TEST(the run script shows what a user of a secured cluster may not do) {
  const temporary_directory directory;
  const int port = free_ports();
  const std::vector<std::string> command{"/bin/bash", KAHUNA_SOURCE_DIR "/scripts/run", "--secure", "--bin", programs_folder(), "--data-dir",
                                         (directory.path() / "data").string(), "--port", std::to_string(port)};
  // As if an earlier run had been interrupted before it added the user of this certificate.
  const auto made = run({"/bin/bash", "-c", R"(mkdir "$1" && cd "$1" && "$0" certs node n1=127.0.0.1 && "$0" certs user reader)",
                         programs_folder() + "/kahuna-cli", (directory.path() / "data").string()}, "", milliseconds(60'000));
  CAF_REQUIRE_EQUAL(made.status, 0);
  for (const std::string revision : {"r0", "r1"}) {
    const auto shown = run_script(command, directory);
    CAF_MESSAGE(shown.output << shown.error);
    CAF_CHECK_EQUAL(shown.status, 0);
    CAF_CHECK(shown.output.find("\n" + revision + " blue ") != std::string::npos);
    CAF_CHECK((shown.output + shown.error).find("permission_denied: reader may not write config/colour") != std::string::npos);
  }
}

CAF_TEST(the run script leaves other nodes on its ports alone) {
  cluster nodes{{.nodes = 1, .node_arguments = {}}};
  nodes.start_all_and_wait();
  const temporary_directory directory;
  const auto folder = directory.path() / "data";
  const auto refused = run({"/bin/bash", KAHUNA_SOURCE_DIR "/scripts/run", "--bin", programs_folder(), "--nodes", "1", "--data-dir", folder.string(),
                            "--port", std::to_string(nodes.port(1))});
  CAF_CHECK_EQUAL(refused.status, 1);
  CAF_CHECK(refused.error.find("port " + std::to_string(nodes.port(1)) + " of 127.0.0.1 is in use") != std::string::npos);
  CAF_CHECK(std::filesystem::is_empty(folder));
  CAF_CHECK(nodes.run_cli(1, {"--get", "services/auth/instance-1"}).output.starts_with("r-1 not found "));
}
