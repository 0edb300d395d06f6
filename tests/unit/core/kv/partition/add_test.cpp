// `add` at a partition's leader: additions do not wait for each other; repetitions count once.
#define CAF_SUITE add
#include "tests/unit/core/kv/partition/partition_fixture.hpp"

using namespace kahuna;
using namespace kahuna::testing;

namespace {

struct fixture : partition_fixture {
  fixture() {
    lead(1);
    commit();
  }

  static operation add(const std::string& key, std::int64_t amount, std::optional<std::int64_t> max = std::nullopt) {
    return add_request{.key = key, .amount = amount, .max = max};
  }
  std::string counted(std::uint64_t o) {
    const auto found = replies.find(o);
    const auto* added = found != replies.end() ? std::get_if<add_response>(&found->second) : nullptr;
    if (added == nullptr) return answer(o);
    return std::string(added->status()) + " " + std::to_string(added->number) + " r" + std::to_string(added->revision);
  }
};

}  // namespace

CAF_TEST_FIXTURE_SCOPE(add_tests, fixture)

CAF_TEST(many adds to one key are processed together and get rising numbers) {
  std::vector<std::uint64_t> asked;
  for (int i = 0; i < 50; ++i) asked.push_back(ask(add("k", 2)));
  for (const auto o : asked) CAF_CHECK_EQUAL(counted(o), "none");
  commit();
  for (std::size_t i = 0; i < asked.size(); ++i)
    CAF_CHECK_EQUAL(counted(asked[i]), "added " + std::to_string(2 * (i + 1)) + " r" + std::to_string(i));
}

CAF_TEST(a repeated add counts once and is answered with its own number by every later leader) {
  const auto first = ask(add("k", 5), 7, 1);
  const auto repeated = ask(add("k", 5), 7, 1, 0, 2);
  commit();
  CAF_CHECK_EQUAL(counted(first), "added 5 r0");
  CAF_CHECK_EQUAL(counted(repeated), "added 5 r0");
  ask(add("k", 10), 7, 2);
  commit();
  CAF_CHECK_EQUAL(counted(ask(add("k", 5), 7, 1, 0, 3)), "added 5 r0");
  follow(2);
  CAF_REQUIRE(!disk->flush());
  open();
  lead(3);
  commit();
  CAF_CHECK_EQUAL(counted(ask(add("k", 5), 7, 1, 0, 4)), "added 5 r0");
  CAF_CHECK_EQUAL(answer(ask(get("k"))), "15 r1");
}

CAF_TEST(a repeated add that was refused gets the same refusal) {
  ask(add("k", 5));
  commit();
  const auto refused = ask(add("k", 6, 10), 7, 1, 0, 2);
  ask(set("text", "v"));
  const auto wrong = ask(add("text", 1), 7, 2, 0, 2);
  commit();
  CAF_CHECK_EQUAL(counted(refused), "not added 5 r0");
  CAF_CHECK_EQUAL(counted(wrong), "invalid_argument");
  ask(add("k", -5));
  ask(set("text", "1"));
  commit();
  CAF_CHECK_EQUAL(counted(ask(add("k", 6, 10), 7, 1)), "not added 5 r0");
  CAF_CHECK_EQUAL(counted(ask(add("text", 1), 7, 2)), "invalid_argument");
  CAF_CHECK_EQUAL(answer(ask(get("k"))), "0 r1");
}

CAF_TEST(ephemeral keys count too and a repetition counts once) {
  CAF_CHECK_EQUAL(counted(ask(ephemeral(add("k", 5)), 7, 1)), "added 5 r0");
  CAF_CHECK_EQUAL(counted(ask(ephemeral(add("k", 5)), 7, 1, 0, 2)), "added 5 r0");
  CAF_CHECK_EQUAL(answer(ask(ephemeral(get("k")))), "5 r0");
}

CAF_TEST(only the current revision of a lock key extends or deletes it) {
  ask(expiring("lock", "a", 1000));
  commit();
  ask(delete_request{.key = "lock"});
  ask(expiring("lock", "b", 1000));  // the next holder: r1
  commit();
  for (const auto space : {durability::persistent, durability::ephemeral}) {
    if (space == durability::ephemeral) {
      ask(ephemeral(set("lock", "a")));
      ask(ephemeral(set("lock", "b")));
    }
    const auto renewed =
        ask(extend_request{.key = "lock", .space = space, .if_revision = 0, .expires = std::chrono::milliseconds(5000)});
    const auto released = ask(delete_request{.key = "lock", .space = space, .if_revision = 0});
    CAF_CHECK_EQUAL(std::get<extend_response>(replies.at(renewed)).status(), "not extended");
    CAF_CHECK_EQUAL(std::get<delete_response>(replies.at(released)).status(), "not deleted");
    CAF_CHECK_EQUAL(std::get<delete_response>(replies.at(released)).revision, 1);
    const auto own = ask(delete_request{.key = "lock", .space = space, .if_revision = 1});
    commit();
    CAF_CHECK_EQUAL(answer(own), "deleted r1");
  }
}

CAF_TEST_FIXTURE_SCOPE_END()
