// Refused clients soon learn why, whatever else is wrong.
#define CAF_SUITE system_security_refusals
#include "caf/test/unit_test.hpp"

#include <algorithm>
#include <string>

#include "tests/support/cluster/secured_cluster.hpp"
#include "tests/support/terminal.hpp"
#include "tests/support/timing.hpp"

using namespace kahuna::testing;
using kahuna::errc;
using kahuna::access::right;
namespace client = kahuna::client;

namespace {

const double soon_ms = time_limit_ms(5000);

// A client that reports a refusal only at its deadline takes longer than `soon_ms` on any machine.
constexpr milliseconds timeout(60'000);

// Connects with ann's certificate, unless a password is given.
kahuna::result<client::client> connect_ann(const secured_cluster& all, const std::string& password = "") {
  client::client_options options;
  options.endpoints = all.nodes.endpoints();
  options.timeout = options.connect_timeout = timeout;
  options.certs = all.ours.folder() / (password.empty() ? "ann" : "authority");
  if (!password.empty()) options.user = "ann";
  options.password = password;
  return client::client::connect(std::move(options));
}

template <class Ask>
void check_refused(const char* who, Ask ask, std::string_view words) {
  const auto began = steady_clock::now();
  const auto answer = ask();
  const auto took = elapsed_ms(began, steady_clock::now());
  if (answer) CAF_FAIL(who << " is let in");
  CAF_MESSAGE(who << ", after " << took << " ms: " << answer.error().message);
  CAF_CHECK(answer.error().code == errc::unauthenticated);
  CAF_CHECK(answer.error().message.contains(words));
  CAF_CHECK_LESS(took, soon_ms);
}

}  // namespace

CAF_TEST(a refusal is reported also while a node is down) {
  const std::string password = "correct horse battery";
  secured_cluster all;
  must(client::add_user(all.admin(), "ann", password));
  must(client::grant(all.admin(), {on_prefix(right::read, "a/")}, "ann"));
  all.ours.user("ann");
  all.ours.authority_alone("authority");
  all.note_secret(password);
  auto by_certificate = must(connect_ann(all));
  auto by_password = must(connect_ann(all, password));
  must(by_certificate.get(get_of("a/k")));
  std::string lines;
  for (int i = 0; i < 200; ++i) lines += "{\"key\":\"a/" + std::to_string(i) + "\",\"value\":\"1\"}\n";
  const auto import =
      run({cli_program(), "-c", all.nodes.endpoint(1), "--certs", all.ours.folder() / "ann", "--timeout", "60000", "import"},
          lines);
  CAF_CHECK_EQUAL(import.status, 1);
  CAF_CHECK(import.error.starts_with("kahuna-cli: line 1: permission_denied: "));
  CAF_CHECK_LESS(static_cast<double>(import.elapsed.count()), soon_ms);
  all.nodes.stop(3);
  must(client::disable_user(all.admin(), "ann"));
  check_refused("a certificate while connected", [&] { return by_certificate.get(get_of("a/k")); }, "user ann is disabled");
  check_refused("a password while connected", [&] { return by_password.get(get_of("a/k")); }, "the login failed");
  check_refused("a certificate", [&] { return connect_ann(all); }, "user ann is disabled");
  check_refused("a password", [&] { return connect_ann(all, password); }, "the login failed");
}

CAF_TEST(without a leader of partition zero users can not be changed and the error says so) {
  secured_cluster all;
  all.nodes.stop(3);
  all.nodes.stop(2);
  CAF_REQUIRE(eventually(timeout, [&] {
    const auto seen = all.nodes.view(1);
    return seen && std::any_of(seen->partitions.begin(), seen->partitions.end(),
                               [](const partition_view& p) { return p.id == 0 && p.leader.empty(); });
  }));
  const auto change = client::add_user(all.admin(), "ann");
  CAF_REQUIRE(!change.has_value());
  CAF_MESSAGE(change.error().message);
  CAF_CHECK(change.error().code == errc::unavailable);
  const auto look = client::show_access(all.admin());
  CAF_REQUIRE(!look.has_value());
  CAF_CHECK(look.error().code == errc::unavailable);
}

CAF_TEST(an error names the leader that has no certificates yet) {
  const certificates ours;
  cluster nodes;
  nodes.start_all_and_wait();
  nodes.secure(1, ours, {"--also-plain"});
  nodes.stop(1);
  nodes.start_all_and_wait();
  // Balancing may move partition 0 again at any time.
  std::string told;
  const bool is_named = eventually(timeout, [&] {
    nodes.run_cli(2, {"cluster", "transfer-leader", "0", "n2"});
    told = nodes.run_cli(1, {"user", "list"}).error;
    return told.contains("partition 0 is led by n2, which has no certificates yet");
  });
  if (!is_named) CAF_ERROR("told last: " << told);
}

CAF_TEST(the load generator asks for a password as the shell does) {
  const std::string password = "correct horse battery";
  secured_cluster all;
  must(client::add_user(all.admin(), "ann", password));
  must(client::grant(all.admin(), {on_prefix(right::read, "")}, "ann"));
  terminal bench(
      {programs_folder() + "/kahuna-bench", "-c", all.nodes.endpoint(1), "--certs", all.ours.authority_alone("authority"),
       "--user", "ann", "--workload", "get", "--fill", "no", "--duration", "1", "--warmup", "0"},
      {});
  CAF_REQUIRE(bench.shows("password of ann: ", timeout));
  bench.type(password + "\r");
  const auto ended = bench.wait(timeout);
  if (!ended || ended->status != 0) CAF_ERROR(bench.output());
  CAF_CHECK(bench.shows_match("get +[1-9][0-9]* ops"));
  CAF_CHECK_EQUAL(bench.count(password), 0u);
}
