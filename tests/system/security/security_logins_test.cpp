// Logins by password and secret: how they end, and that neither is written anywhere.
#define CAF_SUITE system_security_logins
#include "caf/test/unit_test.hpp"

#include <atomic>
#include <filesystem>
#include <sstream>
#include <thread>

#include "tests/support/cluster/secured_cluster.hpp"
#include "tests/support/terminal.hpp"
#include "tests/support/timing.hpp"

using namespace kahuna::testing;
using kahuna::errc;
using kahuna::access::right;
namespace client = kahuna::client;

namespace {

constexpr milliseconds timeout(60'000);

void check_in_no_log(const cluster& nodes, const std::string& text) {
  for (int node = 1; node <= nodes.size(); ++node)
    if (nodes.log(node).contains(text)) CAF_ERROR("the log of " << nodes.node_name(node) << " has " << text);
}

bool is_refusal_audited(const cluster& nodes, const std::string& who) {
  for (int node = 1; node <= nodes.size(); ++node) {
    std::istringstream lines(nodes.log(node));
    for (std::string line; std::getline(lines, line);)
      if (line.contains("audit refusal") && line.contains(who)) return true;
  }
  return false;
}

}  // namespace

CAF_TEST(users log in by password or secret until these are revoked and no file contains them) {
  const std::string password = "correct horse battery", later = "another long password", value = "value-that-is-nobodys";
  secured_cluster all;
  auto& admin = all.admin();
  must(client::add_role(admin, "web"));
  must(client::grant(admin, {on_prefix(right::read, "t/"), on_prefix(right::write, "t/")}, "web"));
  CAF_CHECK(client::add_user(admin, "ann", "short").error().code == errc::invalid_argument);
  must(client::add_user(admin, "ann", password));
  const auto secret = must(client::add_user_with_secret(admin, "shop")).secret;
  for (const std::string name : {"ann", "shop"}) must(client::grant_role(admin, "web", name));

  auto ann = must(all.log_in("ann", password));
  auto shop = must(all.log_in("shop", secret));
  must(ann.set(set_of("t/k", value)));
  CAF_CHECK_EQUAL(must(shop.get(get_of("t/k"))).value.str(), value);
  const auto denied = shop.set(set_of("u/k", value));
  CAF_REQUIRE(!denied.has_value());
  CAF_MESSAGE(denied.error().message);
  CAF_CHECK(denied.error().code == errc::permission_denied);
  for (const std::string word : {"shop", "u/k", "grant write on"}) CAF_CHECK(denied.error().message.contains(word));

  // The answer hides whether the user exists.
  const auto wrong = all.log_in("ann", "correct horse batterx"), unknown = all.log_in("noone", password);
  CAF_REQUIRE(!wrong.has_value() && !unknown.has_value());
  CAF_CHECK(wrong.error().code == errc::unauthenticated);
  CAF_CHECK_EQUAL(wrong.error().message, unknown.error().message);
  // The audit log names the user.
  for (const std::string name : {"ann", "noone"})
    CAF_CHECK(eventually(timeout, [&] { return is_refusal_audited(all.nodes, "user " + name); }));

  // Disabling, removal or a new password logs users out, even on open connections.
  const auto is_out = [](client::client& who) {
    return eventually(time_limit(milliseconds(5000)), [&] { return !who.get(get_of("t/k")).has_value(); });
  };
  must(client::disable_user(admin, "shop"));
  CAF_CHECK(!shop.get(get_of("t/k")).has_value());
  CAF_CHECK(!all.log_in("shop", secret).has_value());
  must(client::enable_user(admin, "shop"));
  CAF_CHECK(must(all.log_in("shop", secret)).get(get_of("t/k")).has_value());
  must(client::set_password(admin, "ann", later));
  CAF_CHECK(is_out(ann));
  CAF_CHECK(!all.log_in("ann", password).has_value());
  CAF_CHECK(all.log_in("ann", later).has_value());
  must(client::remove_user(admin, "shop"));
  CAF_CHECK(!all.log_in("shop", secret).has_value());

  // After ten failures only recently used addresses may log in.
  must(client::add_user(admin, "bob", password));
  const std::vector<std::string> one_node{all.nodes.endpoint(1)};
  CAF_CHECK(all.log_in("ann", later, one_node).has_value());
  // Only guesses that were checked count.
  const auto is_refused = [&](const std::string& name) {
    const auto guessed = all.log_in(name, "a guess that is wrong", one_node);
    return !guessed && guessed.error().code == errc::unauthenticated;
  };
  // Failures count for a minute, and each guess is expensive, so each user is checked right after the guesses for that user.
  const auto guess_ten_times = [&](const std::string& name) {
    std::atomic<int> left{10}, refused{0};
    // Concurrent guesses must all count. On a busy machine, ten at once would exceed the node's 5 s for a handshake.
    std::vector<std::jthread> guessing(asserts_times() ? 10 : 2);
    for (auto& thread : guessing)
      thread = std::jthread([&] {
        while (left-- > 0) refused += eventually(timeout, [&] { return is_refused(name); });
      });
    guessing.clear();
    CAF_REQUIRE_EQUAL(refused.load(), 10);
  };
  guess_ten_times("bob");
  CAF_CHECK(!all.log_in("bob", password, one_node).has_value());
  guess_ten_times("ann");
  CAF_CHECK(all.log_in("ann", later, one_node).has_value());

  // Values are on disk, but in no log. The cluster's end checks that passwords and secrets are nowhere.
  check_in_no_log(all.nodes, value);
  all.nodes.kill_all();
  CAF_CHECK(!files_with(all.nodes.directory(), {value}).empty());
}

// The cluster's end checks its folder, with the shell's history.
CAF_TEST(the shell keeps commands in its history and neither passwords nor secrets) {
  const std::string password = "correct horse battery", misplaced = "typed-into-the-line";
  secured_cluster all;
  const auto history = (all.nodes.directory() / "history").string();
  const auto open = [&](std::vector<std::string> options) {
    options.insert(options.begin(), {cli_program(), "-c", all.nodes.endpoint(1)});
    return terminal(options, {{"TERM", "xterm"}, {"INPUTRC", "/dev/null"}, {"KAHUNA_HISTORY", history}, {"NO_COLOR", "1"}});
  };
  const auto answer = [](terminal& shell, const std::string& question, const std::string& typed) {
    if (!shell.shows(question, timeout)) CAF_FAIL("no [" << question << "] in " << shell.output());
    shell.type(typed + "\r");
  };
  for (const auto& text : {password, misplaced}) all.note_secret(text);

  auto admin = open({"--certs", all.ours.folder() / "admin"});
  answer(admin, "kahuna> ", "user add ann with password");
  answer(admin, "new password of ann: ", password);
  answer(admin, "the same again: ", password);
  for (const std::string wrong : {"user add bob with password ", "user password ann ", "get k; user password ann "})
    answer(admin, "kahuna> ", wrong + misplaced);
  answer(admin, "kahuna> ", "grant read on key k to ann");
  answer(admin, "kahuna> ", "user add shop with secret");
  CAF_REQUIRE(admin.shows("shop added", timeout));
  const auto secret = admin.output().substr(admin.output().rfind("kahuna_"), 71);
  CAF_REQUIRE(all.log_in("shop", secret).has_value());

  auto ann = open({"--certs", all.ours.folder() / "authority", "--user", "ann"});
  answer(ann, "password of ann: ", password);
  answer(ann, "kahuna> ", "get k");
  CAF_REQUIRE(ann.shows("not found", timeout));
  for (auto* shell : {&admin, &ann}) {
    shell->type("\x04");
    CAF_REQUIRE(shell->wait(timeout).has_value());
  }
  CAF_CHECK_EQUAL(read_file(history),
                  "user add ann with password\ngrant read on key k to ann\nuser add shop with secret\nget k\n");
}

CAF_TEST(a connected user who is disabled is soon refused with the reason) {
  secured_cluster all;
  must(client::add_user(all.admin(), "ann"));
  must(client::grant(all.admin(), {on_prefix(right::read, "a/")}, "ann"));
  auto ann = connect_or_fail(all.nodes.endpoints(), timeout, all.ours.user("ann"));
  must(ann.get(get_of("a/k")));
  must(client::disable_user(all.admin(), "ann"));
  const auto began = steady_clock::now();
  const auto refused = ann.get(get_of("a/k"));
  CAF_CHECK_LESS(elapsed_ms(began, steady_clock::now()), time_limit_ms(5000));  // not at its deadline
  CAF_REQUIRE(!refused.has_value());
  CAF_CHECK(refused.error().code == errc::unauthenticated);
  CAF_CHECK(refused.error().message.contains("user ann is disabled"));
}

// The change ends the connection that requested it.
CAF_TEST(a change of the own password is answered before the connection ends) {
  const std::string password = "correct horse battery", later = "another long password";
  secured_cluster all;
  must(client::add_user(all.admin(), "ann", password));
  auto ann = must(all.log_in("ann", password));
  must(client::set_password(ann, "ann", later));
  CAF_CHECK(!all.log_in("ann", password).has_value());
  CAF_CHECK(all.log_in("ann", later).has_value());
  // A certificate cannot create a login that outlives it.
  must(client::add_user(all.admin(), "bob"));
  auto bob = all.connect_as("bob");
  const auto refused = client::set_password(bob, "bob", password);
  CAF_REQUIRE(!refused.has_value());
  CAF_CHECK(refused.error().code == errc::permission_denied);
  CAF_CHECK(refused.error().message.contains("an administrator has to set the first password"));
}

CAF_TEST(a watch ends when its password changes and names only that reason) {
  const std::string password = "correct horse battery", later = "another long password";
  secured_cluster all;
  must(client::add_user(all.admin(), "ann", password));
  must(client::grant(all.admin(), {on_prefix(right::read, "a/"), on_prefix(right::write, "a/")}, "ann"));
  must(must(all.log_in("ann", password)).set(set_of("a/k", "v")));
  const temporary_directory files;
  const auto said = files.path() / "said";
  process watching({"/usr/bin/env", "KAHUNA_PASSWORD=" + password, cli_program(), "--certs", all.ours.folder() / "authority",
                    "--user", "ann", "-c", all.nodes.endpoint(1), "-e", "watch by prefix a/ state"},
                   {{}, said, said});
  CAF_REQUIRE(eventually(timeout, [&] { return read_file(said).contains("a/k"); }));
  must(client::set_password(all.admin(), "ann", later));
  CAF_REQUIRE(watching.wait(time_limit(milliseconds(15'000))).has_value());
  const auto text = read_file(said);
  CAF_MESSAGE(text);
  CAF_CHECK(text.contains("the name or the password is wrong"));
  CAF_CHECK(!text.contains("leader"));
}
