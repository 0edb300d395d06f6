// Signals that end a process, and its status.
#define CAF_SUITE system_signals
#include "caf/test/unit_test.hpp"

#include <csignal>

#include "tests/support/cluster/cluster_fixture.hpp"
#include "tests/support/environment_setting.hpp"
#include "tests/support/terminal.hpp"

using namespace kahuna::testing;

namespace {

constexpr milliseconds timeout(60'000);

cluster_options one_node() {
  cluster_options options;
  options.nodes = 1;
  return options;
}

}  // namespace

CAF_TEST(a signal that was ignored at the start does not stop a node) {
  cluster nodes(one_node());
  ::signal(SIGHUP, SIG_IGN);  // like nohup
  ::signal(SIGINT, SIG_IGN);  // like a script's background processes
  nodes.start_all();
  ::signal(SIGHUP, SIG_DFL);
  ::signal(SIGINT, SIG_DFL);
  nodes.start_all_and_wait();
  for (const int signal : {SIGHUP, SIGINT}) {
    CAF_REQUIRE_EQUAL(::kill(nodes.process_id(1), signal), 0);
    CAF_CHECK(!nodes.wait_for_end(1, milliseconds(500)));
  }
  CAF_CHECK(nodes.is_ready(1));
  const auto ended = nodes.stop(1);
  CAF_REQUIRE(ended.has_value());
  CAF_CHECK_EQUAL(ended->status, 0);
}

CAF_TEST(a failed internal check ends a node with status 3) {
  // The fault point below is in a commit over several logs.
  cluster nodes({.nodes = 1, .node_arguments = {"--logs", "own"}});
  nodes.start_all_and_wait();
  CAF_REQUIRE_EQUAL(::kill(nodes.process_id(1), SIGABRT), 0);  // like a library's failed check
  const auto ended = nodes.wait_for_end(1, timeout);
  CAF_REQUIRE(ended.has_value());
  CAF_CHECK_EQUAL(ended->status, 3);
  const auto hooks = test_hooks_or_skip();
  if (!hooks) return;
  // Our own failed check, on a thread of CAF's.
  {
    const environment_setting failing("KAHUNA_FAULT_POINT", "check:transaction.votes_asked");
    nodes.start_all();
  }
  nodes.start_all_and_wait();
  const auto answer =
      nodes.run_cli(1, {"--timeout", "5000"}, "begin\nset a/1 \"1\"\nset b/1 \"1\"\nset c/1 \"1\"\nset d/1 \"1\"\ncommit\n");
  CAF_MESSAGE(answer.output);
  const auto broken = nodes.wait_for_end(1, timeout);
  CAF_REQUIRE(broken.has_value());
  CAF_CHECK_EQUAL(broken->status, 3);
  CAF_CHECK(nodes.log(1).contains("check failed"));
  CAF_CHECK(nodes.log(1).contains("stack trace:"));
  CAF_CHECK(nodes.log(1).contains("ask_for_votes"));
}

#ifndef KAHUNA_SANITIZED
CAF_TEST(a crash prints a stack trace) {
  for (const int signal : {SIGSEGV, SIGABRT}) {
    cluster nodes(one_node());
    nodes.start_all_and_wait();
    ::kill(nodes.process_id(1), signal);
    const auto ended = nodes.wait_for_end(1, timeout);
    CAF_REQUIRE(ended.has_value());
    CAF_CHECK_NOT_EQUAL(ended->status, 0);
    const auto log = nodes.log(1);
    const auto trace = log.find("stack trace:");
    CAF_REQUIRE(trace != std::string::npos);
    // The signal goes to the first thread.
    CAF_CHECK(log.find(" main ", trace) != std::string::npos);
  }
}
#endif

CAF_TEST(Ctrl Z suspends a shell only if another shell can resume it) {
  cluster nodes(one_node());
  nodes.start_all_and_wait();
  const std::map<std::string, std::string> environment{{"TERM", "xterm"}, {"PATH", "/usr/bin:/bin"}, {"PS1", "sh> "}};
  {
    // Alone in its session, as with ssh -t.
    terminal alone({cli_program(), "-c", nodes.endpoint(1)}, environment);
    CAF_REQUIRE(alone.shows("kahuna> "));
    alone.type("\x1a");
    alone.type("get nothing\r");
    CAF_CHECK(alone.shows("not found", timeout));
  }
  terminal shell({"/bin/bash", "--norc", "--noprofile", "--noediting", "-i"}, environment);
  CAF_REQUIRE(shell.shows("sh> "));
  shell.type(cli_program() + " -c " + nodes.endpoint(1) + "\r");
  CAF_REQUIRE(shell.shows("kahuna> "));
  shell.type("\x1a");
  CAF_REQUIRE(shell.shows("Stopped"));
  shell.type("fg\r");
  CAF_REQUIRE(shell.shows("kahuna> "));
  shell.type("get nothing\r");
  CAF_CHECK(shell.shows("not found"));
}
