// Shell features for people at a terminal, not for programs: pages, hints, and a prompt that names the cluster.
#define CAF_SUITE system_shell_terminal
#include "caf/test/unit_test.hpp"
#include "tests/support/cluster/cluster_fixture.hpp"
#include "tests/support/terminal.hpp"

using namespace kahuna::testing;

namespace {

using environment = std::map<std::string, std::string>;

struct fixture {
  fixture() { nodes.start_all_and_wait(); }

  terminal open(environment more = {}, const std::vector<std::string>& options = {}) const {
    return open_at(nodes.endpoint(1), std::move(more), options);
  }

  static terminal open_at(const std::string& endpoint, environment more, std::vector<std::string> options = {}) {
    more.merge(environment{
        {"TERM", "xterm-256color"}, {"INPUTRC", "/dev/null"}, {"KAHUNA_HISTORY", ""}, {"LANG", "C.UTF-8"}, {"NO_COLOR", "1"}});
    options.insert(options.begin(), {cli_program(), "--connect", endpoint});
    return {options, more};
  }

  // More than the terminal has rows.
  void set_keys() {
    std::string commands;
    for (int i = 10; i < 50; ++i) commands += "set k" + std::to_string(i) + " 1\n";
    CAF_REQUIRE_EQUAL(nodes.run_cli(1, {}, commands).status, 0);
  }

  cluster nodes{{.nodes = 1, .node_arguments = {"--partitions", "4"}}};
};

#define CHECK_SHOWS(shell, text) \
  if (!(shell).shows(text)) CAF_ERROR("no [" << (text) << "] in\n" << (shell).output())

// Like a person: Enter comes after the shell has shown the rest, and sleeps until there is more.
void type_by_hand(terminal& shell, const std::string& command) {
  CHECK_SHOWS(shell, "kahuna> ");
  shell.type(command);
  CHECK_SHOWS(shell, command);
  const auto state = "/proc/" + std::to_string(shell.id()) + "/stat";
  CAF_CHECK(eventually(milliseconds(30'000), [&] { return read_file(state).contains(") S "); }));
  shell.type("\r");
}

const environment marking{{"KAHUNA_PAGER", "echo '[pages'; cat; echo 'end]'"}};

}  // namespace

CAF_TEST_FIXTURE_SCOPE(system_shell_terminal_tests, fixture)

CAF_TEST(a long answer is paged for a person and not for a program) {
  set_keys();
  auto shell = open(marking);
  type_by_hand(shell, "keys");
  CHECK_SHOWS(shell, "[pages\r\nk10\r\n");
  CHECK_SHOWS(shell, "k49\r\n40 keys ");
  CHECK_SHOWS(shell, "end]\r\n");
  type_by_hand(shell, "get k10");
  CHECK_SHOWS(shell, "\nr0 1 ");
  // A program, which sends lines at once, gets no pager.
  CHECK_SHOWS(shell, "kahuna> ");
  shell.type("keys\r");
  CHECK_SHOWS(shell, "\n40 keys ");
  CHECK_SHOWS(shell, "kahuna> ");
  CAF_CHECK_EQUAL(shell.count("[pages"), 1u);
}

CAF_TEST(the pager can be turned off) {
  set_keys();
  const auto check_not_paged = [&](const environment& more, const std::vector<std::string>& options) {
    auto shell = open(more, options);
    type_by_hand(shell, "keys");
    CHECK_SHOWS(shell, "40 keys ");
    CHECK_SHOWS(shell, "kahuna> ");
    CAF_CHECK_EQUAL(shell.count("[pages"), 0u);
  };
  auto paged = marking.at("KAHUNA_PAGER");
  check_not_paged({{"KAHUNA_PAGER", ""}, {"PAGER", paged}}, {});
  check_not_paged({{"KAHUNA_PAGER", paged}, {"TERM", "dumb"}}, {});
  check_not_paged({{"KAHUNA_PAGER", paged}}, {"--no-pager"});
  // Without the pager the answer is still printed.
  check_not_paged({{"KAHUNA_PAGER", "/no/such/pager"}}, {});
}

CAF_TEST(ctrl c ends a pager and not the shell) {
  set_keys();
  auto shell = open({{"KAHUNA_PAGER", "echo waiting; exec sleep 1000"}});
  type_by_hand(shell, "keys");
  CHECK_SHOWS(shell, "waiting\r\n");
  shell.type("\x03");
  type_by_hand(shell, "get k10");
  CHECK_SHOWS(shell, "\nr0 1 ");
}

CAF_TEST(the arguments of a command are shown while it is typed) {
  {
    auto shell = open({{"NO_COLOR", ""}});
    CHECK_SHOWS(shell, "kahuna> ");
    shell.type("ttl ");
    CHECK_SHOWS(shell, "\x1b[2mKEY\x1b[0m\x1b[3D");
    shell.type("k");
    CHECK_SHOWS(shell, "\x1b[K");
    shell.type("\r");
    CHECK_SHOWS(shell, "not found");
    // Not for a line that arrives at once.
    CHECK_SHOWS(shell, "kahuna> ");
    shell.type("ttl k\r");
    CHECK_SHOWS(shell, "not found");
    CAF_CHECK_EQUAL(shell.count("KEY"), 1u);
  }
  auto plain = open();
  CHECK_SHOWS(plain, "kahuna> ");
  plain.type("ttl ");
  CHECK_SHOWS(plain, "ttl ");
  plain.type("\t");
  CHECK_SHOWS(plain, "\r\nKEY\r\n");
  CHECK_SHOWS(plain, "kahuna> ttl ");
  plain.type("k\r");
  CHECK_SHOWS(plain, "not found");
  CAF_CHECK_EQUAL(plain.count("KEY"), 1u);
}

CAF_TEST(the prompt names a cluster on another machine) {
  const auto port = nodes.endpoint(1).substr(nodes.endpoint(1).rfind(':'));
  // Leads to this machine without naming it.
  auto elsewhere = open_at("0.0.0.0" + port, {});
  CHECK_SHOWS(elsewhere, "0.0.0.0" + port + " kahuna> ");
  elsewhere.type("begin\r");
  CHECK_SHOWS(elsewhere, "0.0.0.0" + port + " kahuna*> ");
  auto here = open();
  CHECK_SHOWS(here, "\nkahuna> ");
}

CAF_TEST(a transaction as of the future is refused at once) {
  const auto begun = nodes.run_cli(1, {}, "begin as of now\nrollback\nbegin as of 4102444800000\n");
  CAF_CHECK_EQUAL(begun.status, 1);
  CAF_CHECK(begun.output.contains("error: invalid_argument: that moment is in the future"));
  CAF_CHECK_EQUAL(begun.output.find("aborted"), std::string::npos);
}

CAF_TEST_FIXTURE_SCOPE_END()
