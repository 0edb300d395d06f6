// Each read of a table file is slow. Cold requests wait for the disk together, and others do not wait at all.
#define CAF_SUITE system_slow_reads
#include <fstream>
#include <future>

#include "caf/test/unit_test.hpp"
#include "tests/support/cluster/cluster_fixture.hpp"
#include "tests/support/loads/register_load.hpp"
#include "tests/support/preload/preload.hpp"
#include "tests/support/timing.hpp"

using namespace kahuna;
using namespace kahuna::testing;

CAF_TEST(cached keys are served and the leaders stay while cold keys are read) {
  // All bounds below are multiples of the delay, so a longer one makes room for a busy machine.
  const milliseconds delay(asserts_times() ? 400 : 3'000);
  constexpr int cold_keys = 32;
  const temporary_directory directory;
  const auto delay_file = directory.path() / "delay";
  std::ofstream(delay_file) << "0      ";
  cluster nodes({.node_arguments = asserts_times() ? std::vector<std::string>() : slow_elections});
  const preload library(KAHUNA_SLOW_READS, {{"SLOW_READS", delay_file.string()}});
  nodes.start_all_and_wait();
  const auto key_of = [](int number) { return "cold/" + std::to_string(number); };
  const std::string value(8 << 10, 'v');
  {
    auto writer = connect_or_fail(nodes.endpoints(), milliseconds(20'000));
    for (int i = 0; i < 20 * cold_keys; ++i) CAF_REQUIRE(writer.set(set_of(key_of(i), value)).has_value());
  }
  for (int node = 1; node <= 3; ++node) CAF_REQUIRE(nodes.stop(node).has_value());
  nodes.start_all_and_wait();
  const auto terms = nodes.settled_terms();
  auto client = connect_or_fail(nodes.endpoints(), milliseconds(60'000));
  CAF_REQUIRE(client.set(set_of("cold/cached", "v")).has_value());

  std::fstream(delay_file, std::ios::in | std::ios::out) << delay.count() * 1'000;
  const auto began = steady_clock::now();
  auto cold = std::async(std::launch::async, [&] {
    std::vector<kv::get_request> gets;
    for (int i = 0; i < cold_keys; ++i) gets.push_back({.key = key_of(20 * i + 7)});
    return std::ranges::count_if(client.get_many(std::move(gets)),
                                 [&](const auto& found) { return found && found->value.view() == value; });
  });
  steady_clock::duration longest{};
  while (cold.wait_for(delay / 80) != std::future_status::ready) {
    const auto asked = steady_clock::now();
    CAF_REQUIRE(client.set(set_of("cold/cached", "v")).has_value());
    longest = std::max(longest, steady_clock::now() - asked);
  }
  const auto took = steady_clock::now() - began;
  std::fstream(delay_file, std::ios::in | std::ios::out) << "0      ";

  CAF_CHECK_EQUAL(cold.get(), cold_keys);
  CAF_CHECK(took > delay);
  CAF_CHECK(took < delay * cold_keys / 2);
  CAF_CHECK(longest < delay);
  CAF_CHECK(nodes.settled_terms() == terms);
}
