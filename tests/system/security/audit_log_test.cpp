// With --audit-writes the audit log has every write that was done, or may have been.
#define CAF_SUITE system_audit_log
#include "caf/test/unit_test.hpp"

#include "tests/support/callers/wire_client.hpp"
#include "tests/support/cluster/cluster_fixture.hpp"
#include "tests/support/loads/register_load.hpp"

using namespace kahuna::testing;
namespace kv = kahuna::kv;

CAF_TEST(the audit log has writes whose client disconnected before they were done) {
  cluster nodes({.node_arguments = {"--audit-writes"}});
  nodes.start_all_and_wait();
  constexpr std::uint64_t writers = 20;
  const auto key_of = [](std::uint64_t writer) { return "hasty/" + std::to_string(writer) + "/k"; };
  for (std::uint64_t writer = 1; writer <= writers; ++writer) {
    wire_client hasty(nodes.port(1));
    CAF_REQUIRE(hasty.shake_hands(writer).has_value());
    CAF_REQUIRE(hasty.send(1, kv::set_request{.key = key_of(writer), .value = "v"}, milliseconds(5000)));
  }
  auto reader = connect_or_fail(nodes.endpoints(), milliseconds(5000));
  for (std::uint64_t writer = 1; writer <= writers; ++writer) {
    const auto key = key_of(writer);
    const auto is_noted = [&] { return nodes.log(1).contains(key); };
    const auto is_there = [&] {
      const auto found = reader.get(get_of(key));
      return found && found->is_found;
    };
    if (eventually(milliseconds(2000), is_there) && !eventually(milliseconds(30'000), is_noted))
      CAF_ERROR("not noted: " << key);
  }
}

// The node either leads the partition and steps down, or waits for the leader.
CAF_TEST(the audit log marks a write whose outcome is unknown) {
  // The write must arrive before the node notices that it has no majority.
  cluster nodes({.node_arguments = {"--audit-writes", "--election-timeout", "3000"}});
  nodes.start_all_and_wait();
  wire_client writer(nodes.port(1));
  CAF_REQUIRE(writer.shake_hands(1).has_value());
  nodes.pause(2);
  nodes.pause(3);
  CAF_REQUIRE(writer.send(1, kv::set_request{.key = "late/k", .value = "v"}, milliseconds(5000)));
  const auto line = [&] {
    const auto log = nodes.log(1);
    const auto at = log.find("late/k");
    if (at == std::string::npos) return std::string();
    const auto begin = log.rfind('\n', at) + 1;
    return log.substr(begin, log.find('\n', at) - begin);
  };
  CAF_CHECK(eventually(milliseconds(30'000), [&] { return !line().empty(); }));
  CAF_CHECK(line().contains("outcome unknown"));
  nodes.resume(2);
  nodes.resume(3);
}
