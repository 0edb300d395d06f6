#define CAF_SUITE kept_answers
#define FAIL CAF_FAIL
#include "core/kv/partition/kept_answers.hpp"

#include "caf/test/unit_test.hpp"
#include "tests/unit/core/kv/partition/store_fixture.hpp"

using namespace kahuna;
using namespace kahuna::kv;

namespace {

partition_request write_of(std::uint64_t client, std::uint64_t sequence, std::uint64_t floor = 1) {
  partition_request request;
  request.client = client;
  request.sequence = sequence;
  request.floor = floor;
  return request;
}

struct fixture : testing::store_fixture {
  write_batch propose(const partition_request& request) {
    write_batch batch;
    batch.stamp = now;
    kept.propose(request, {request.sequence, true, 7, now}, batch, ++proposals);
    return batch;
  }

  void apply(const write_batch& batch) {
    CAF_REQUIRE(kept.apply(batch, now));
    store_entry(batch);
    kept.on_entry_stored();
    kept.on_proposal_applied(batch);
  }

  bool has_room(const partition_request& request) const { return kept.has_room(kept.window(), request, now); }

  bool is_known_after_restart(std::uint64_t client) const {
    kept_answers again(options, *store);
    CAF_REQUIRE(!again.load());
    return again.window().has_client(client);
  }

  const timestamp now = timestamp_at(1'700'000'000'000);
  partition_options options;
  kept_answers kept{options, *store};
  proposal_number proposals = 0;
};

}  // namespace

CAF_TEST_FIXTURE_SCOPE(kept_answers_tests, fixture)

CAF_TEST(a result moves from the overlay to the window when its entry is applied) {
  const auto first = propose(write_of(5, 1));
  propose(write_of(5, 2));
  CAF_REQUIRE(kept.find_proposed(write_of(5, 1)) != nullptr);
  CAF_CHECK(kept.window().lookup(5, 1).what == request_window::verdict::fresh);
  apply(first);
  CAF_CHECK(kept.find_proposed(write_of(5, 1)) == nullptr);
  CAF_CHECK_EQUAL(kept.window().lookup(5, 1).result.revision, 7);
  CAF_REQUIRE(kept.find_proposed(write_of(5, 2)) != nullptr);
  CAF_CHECK_EQUAL(kept.find_proposed(write_of(5, 2))->proposal, 2U);
  kept.drop_overlay();
  CAF_CHECK(!kept.has_proposed());
  CAF_CHECK(!kept.apply(first, now));
}

CAF_TEST(a client counts from its first proposal until that is lost) {
  options.window_clients_max = 1;
  propose(write_of(5, 1));
  CAF_CHECK(has_room(write_of(5, 2)));
  CAF_CHECK(!has_room(write_of(6, 1)));
  kept.drop_overlay();
  CAF_CHECK(has_room(write_of(6, 1)));
}

CAF_TEST(the oldest open write of a client always has room) {
  options.window_results_per_client_max = 2;
  apply(propose(write_of(5, 2)));
  apply(propose(write_of(5, 3)));
  CAF_CHECK(!has_room(write_of(5, 4)));
  CAF_CHECK(has_room(write_of(5, 1)));
}

CAF_TEST(a checkpoint stores the window when it is due and not deferred) {
  options.checkpoint_entries = 2;
  apply(propose(write_of(5, 1)));
  store->write_out();
  CAF_CHECK(!is_known_after_restart(5));
  apply(propose(write_of(5, 2)));
  store->write_out();
  CAF_CHECK(is_known_after_restart(5));
  kept.defer_checkpoints(true);
  apply(propose(write_of(6, 1)));
  apply(propose(write_of(6, 2)));
  store->write_out();
  CAF_CHECK(!is_known_after_restart(6));
  kept.checkpoint();
  store->write_out();
  CAF_CHECK(is_known_after_restart(6));
}

CAF_TEST_FIXTURE_SCOPE_END()
