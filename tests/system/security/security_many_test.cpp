// Silent and slow strangers, and thousands of clients, lock out no other client, change no leader, and leave nothing in a
// node's memory.
#define CAF_SUITE system_security_many
#include "caf/test/unit_test.hpp"

#include <algorithm>
#include <atomic>
#include <cstdlib>
#include <thread>

#include "messages/connection/open_files.hpp"
#include "tests/support/callers/wire_client.hpp"
#include "tests/support/cluster/certificates.hpp"
#include "tests/support/cluster/cluster_fixture.hpp"
#include "tests/support/loads/register_load.hpp"
#include "tests/support/timing.hpp"

using namespace kahuna::testing;

namespace {

constexpr int strangers = 1024;

// KAHUNA_HANDSHAKES=N sets the number; KAHUNA_FULL: as many as the design promises.
int handshakes() {
  const char* given = std::getenv("KAHUNA_HANDSHAKES");
  return given != nullptr ? std::atoi(given) : is_full() ? 10'000 : is_sanitized ? 500 : 2000;
}

}  // namespace

CAF_TEST(a client connects while a thousand others are silent or slow) {
  kahuna::messages::raise_open_files_max();
  const certificates ours;
  cluster nodes;
  nodes.secure_all(ours);
  nodes.start_all_and_wait();
  const auto resident = resident_bytes(nodes.process_id(1));
  std::vector<tcp_socket> silent;
  silent.reserve(strangers);
  for (int i = 0; i < strangers; ++i) {
    silent.emplace_back(nodes.port(1));
    CAF_REQUIRE(silent.back().is_open());
    // Some have begun a record.
    if (i % 2 == 0) silent.back().send("\x16\x03\x01");
  }
  // Some others begin a correct handshake, at a byte a second.
  const auto own = kahuna::security::credentials::load(ours.folder() / "admin");
  CAF_REQUIRE(own.has_value());
  std::vector<char> greeting;
  kahuna::security::tls_channel(*own, kahuna::security::tls_side::dialing).seal({}, greeting);
  std::atomic<bool> has_ended{false};
  std::thread crawling([&] {
    for (const char& byte : greeting) {
      for (std::size_t i = 1; i < silent.size(); i += 8) silent[i].send({&byte, 1});
      if (eventually(milliseconds(1000), [&] { return has_ended.load(); })) return;
    }
  });
  const auto began = steady_clock::now();
  const auto good = run({cli_program(), "--certs", ours.folder() / "admin", "-c", nodes.endpoint(1), "--timeout", "40000",
                         "--set", "k", "--value", "v"},
                        "", milliseconds(60'000));
  const auto took = elapsed_ms(began, steady_clock::now());
  CAF_MESSAGE("in after " << took << " ms: " << good.output << good.error);
  CAF_CHECK_EQUAL(good.status, 0);
  CAF_CHECK_LESS(took, time_limit_ms(8000));
  int closed = 0;
  const auto deadline = began + time_limit(milliseconds(20'000));
  for (auto& connection : silent) {
    const auto left = std::chrono::duration_cast<milliseconds>(deadline - steady_clock::now());
    closed += connection.is_closed_within(std::max(left, milliseconds(0)));
  }
  has_ended = true;
  crawling.join();
  CAF_CHECK_EQUAL(closed, strangers);
  // The limit on a handshake has closed them all, and not one of the limits of 30 s.
  const auto has_logged = [&](const char* words) { return nodes.log(1).contains(words); };
  CAF_CHECK(eventually(milliseconds(30'000), [&] { return has_logged("no hello in time"); }));
  CAF_CHECK(!has_logged("reason=silence") && !has_logged("a frame took too long"));
  if (!is_sanitized) CAF_CHECK_LESS(resident_bytes(nodes.process_id(1)), resident + 100'000'000);
}

CAF_TEST(thousands of handshakes under load change no leader) {
  const certificates ours;
  const std::string admin = ours.user("admin");
  // Other work on this machine must change no leader.
  cluster nodes({.node_arguments = slow_elections});
  nodes.secure_all(ours);
  nodes.start_all_and_wait();
  register_load load(nodes.endpoints(), {.clients = 4, .timeout = milliseconds(30'000), .certs = admin});
  load.start();
  CAF_REQUIRE(load.wait_for_answers(200, milliseconds(15'000)));
  const auto terms = nodes.settled_terms();
  const auto own = kahuna::security::credentials::load(admin);
  CAF_REQUIRE(own.has_value());
  const auto began = steady_clock::now();
  std::atomic<int> done{0};
  std::atomic<std::uint64_t> last_id{0};
  const auto arrive = [&](int count) {
    std::atomic<int> left{count};
    std::vector<std::thread> arriving;
    for (int i = 0; i < 8; ++i)
      arriving.emplace_back([&] {
        while (left-- > 0) {
          wire_client client(nodes.port(1), *own);
          done += client.shake_hands(++last_id, milliseconds(30'000)).has_value();
        }
      });
    for (auto& thread : arriving) thread.join();
  };
  // The first ones allocate memory that is kept.
  const int first = handshakes() / 4;
  arrive(first);
  const auto resident = resident_bytes(nodes.process_id(1));
  arrive(handshakes() - first);
  const auto more = static_cast<std::int64_t>(resident_bytes(nodes.process_id(1))) - static_cast<std::int64_t>(resident);
  CAF_MESSAGE(done << " handshakes in " << elapsed_ms(began, steady_clock::now()) << " ms, " << more / 1024
                   << " KiB more in use after the last " << handshakes() - first);
  CAF_CHECK_EQUAL(done.load(), handshakes());
  if (!is_sanitized) CAF_CHECK_LESS(more, 16'000'000);
  CAF_CHECK(nodes.settled_terms() == terms);
  CAF_CHECK_EQUAL(load.end_undisturbed(nodes.endpoints()), "");
}
