// Which reads a client sends to followers.
#define CAF_SUITE replica_choice
#include "client/internal/replica_choice.hpp"

#include <algorithm>

#include "caf/test/unit_test.hpp"
#include "tests/unit/client/client_core_fixture.hpp"

using namespace kahuna;

namespace {

// The leader n1 is in the west, and the followers n2 and n3 are in the east.
struct fixture : tests::client_core_fixture {
  fixture() {
    for (auto& member : map.members) member.zone = member.id == node_id{1} ? "west" : "east";
  }

  // Returns the nodes of so many reads, a digit for each.
  std::string chosen(int reads, client::client_place place = {}, bool is_alone = false) {
    std::string nodes;
    for (int i = 0; i < reads; ++i) {
      choice.note_request(partition_id{1}, true);
      nodes += std::to_string(choice.choose(map, partition_id{1}, node_id{1}, place, is_alone).value);
    }
    return nodes;
  }

  // Only n2 stays in the east.
  void connect_in(const std::string& zone) {
    map.members.back().zone = "south";
    client::client_core_options options;
    options.endpoints = {"h:1"};
    options.zone = zone;
    core = std::make_unique<client::client_core>(options, prng(1), now);
    drain();
    open_all();
  }
  // The node of each attempt so far, with an f if it was asked as a follower.
  std::string sent() const {
    std::string nodes;
    for (const auto& one : requests) nodes += std::to_string(one.slot + 1) + (one.request.is_for_follower ? "f " : " ");
    return nodes;
  }

  client::replica_choice choice;
};

}  // namespace

CAF_TEST_FIXTURE_SCOPE(replica_choice_tests, fixture)

CAF_TEST(only concurrent reads of a hot partition go to all replicas in turn) {
  CAF_CHECK_EQUAL(chosen(7), "1111111");
  CAF_CHECK_EQUAL(chosen(129), std::string(64, '1') + std::string(64, '2') + '3');
  CAF_CHECK_EQUAL(chosen(3, {}, true), "111");
  CAF_CHECK_EQUAL(chosen(3, {.zone = "west"}), "111");
}

CAF_TEST(writes and reads of other partitions keep a partition from being hot) {
  for (int i = 0; i < 30; ++i) {
    CAF_CHECK_EQUAL(chosen(2), "11");
    choice.note_request(partition_id{1}, false);
    choice.note_request(partition_id{2}, true);
  }
}

CAF_TEST(reads stay in the zone of the client if it has a replica) {
  CAF_CHECK_EQUAL(chosen(129, {.zone = "east"}, true), std::string(64, '2') + std::string(64, '3') + '2');
  CAF_CHECK_EQUAL(chosen(2, {.zone = "west"}, true), "11");
  CAF_CHECK_EQUAL(chosen(2, {.zone = "north"}, true), "11");
  CAF_CHECK_EQUAL(chosen(2, {.host = node_id{3}}, true), "33");
}

CAF_TEST(sixteen reads go to the leader after a refusal) {
  choice.note_refusal();
  CAF_CHECK_EQUAL(chosen(17, {.zone = "east"}), std::string(16, '1') + '2');
}

CAF_TEST(a client spreads its reads of a hot partition) {
  connect_in("");
  for (int i = 0; i < 7 + 3 * 64; ++i) submit(get("k"));
  CAF_CHECK_EQUAL(std::ranges::count(sent(), '2'), 64);
  CAF_CHECK_EQUAL(std::ranges::count(sent(), '3'), 64);
  CAF_CHECK_EQUAL(std::ranges::count(sent(), 'f'), 128);
}

CAF_TEST(a client asks its zone only for the present state of persistent keys) {
  connect_in("east");
  submit(get("k"));
  submit(set("k"));
  submit(kv::get_request{.key = "k", .space = kv::durability::ephemeral});
  submit(kv::get_request{.key = "k", .at_revision = 3});
  CAF_CHECK_EQUAL(sent(), "2f 1 1 1 ");
}

CAF_TEST(a read that a follower refuses goes to the leader at once) {
  connect_in("east");
  const auto read = submit(get("k"));
  const auto sequence = requests.at(0).request.sequence;
  reply(1, sequence, fails(errc::not_leader));
  CAF_CHECK_EQUAL(sent(), "2f 1 ");
  reply(0, sequence, kv::get_response{});
  CAF_CHECK_EQUAL(answer(read), "answered");
  submit(get("k"));
  CAF_CHECK_EQUAL(sent(), "2f 1 1 ");
}

CAF_TEST_FIXTURE_SCOPE_END()
