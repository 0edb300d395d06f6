#define CAF_SUITE mode_keeper
#define FAIL CAF_FAIL
#include "core/kv/partition/mode_keeper.hpp"

#include "caf/test/unit_test.hpp"
#include "core/kv/mvcc/key_without_history.hpp"
#include "tests/unit/core/kv/partition/store_fixture.hpp"

using namespace kahuna;
using namespace kahuna::kv;

namespace {

partition_request request_of(std::uint64_t client, operation op) {
  partition_request request;
  request.client = client;
  request.op = std::move(op);
  return request;
}

struct fixture : testing::store_fixture {
  // Stores the record by an entry with the stamp 100.
  write_batch store_record(const mode_record& record) const {
    version stored;
    stored.revision = 0;
    stored.created = stored.modified = timestamp{100};
    stored.value = encode_mode_record(record);
    write_batch batch;
    batch.stamp = stored.modified;
    batch.mutations.push_back({std::string(mode_key), stored});
    store_entry(batch);
    return batch;
  }

  static partition_figures figures_of(const mode_keeper& keeper, bool is_serving = false) {
    partition_figures figures;
    keeper.report(figures, is_serving, {});
    return figures;
  }

  mode_keeper modes{*store};
};

}  // namespace

CAF_TEST_FIXTURE_SCOPE(mode_keeper_tests, fixture)

CAF_TEST(a proposed mode holds until the leadership ends and the stored one from the next on) {
  modes.on_applied(store_record({.mode = partition_mode::read_only}));
  const auto set = request_of(1, set_request{.key = "k"});
  CAF_REQUIRE(!modes.begin());
  CAF_CHECK(modes.why_not_written(set).value_or(error{}).code == errc::read_only);
  CAF_CHECK(!modes.why_not_written(request_of(1, set_request{.key = "k", .space = durability::ephemeral})));
  modes.on_proposed({});
  CAF_CHECK(!modes.why_not_written(set));
  CAF_CHECK(figures_of(modes, true).mode == partition_mode::open);
  modes.end();
  CAF_CHECK(figures_of(modes).mode == partition_mode::read_only);
  CAF_REQUIRE(!modes.begin());
  CAF_CHECK(modes.why_not_written(set).has_value());
}

CAF_TEST(only the guest is served but a closed partition lets locks be released) {
  const get_request get{.key = "k"};
  modes.on_proposed({.mode = partition_mode::restoring, .guest = 7});
  CAF_CHECK(!modes.why_not_served(request_of(7, get)));
  CAF_CHECK(modes.why_not_served(request_of(8, get)).has_value());
  CAF_CHECK(modes.why_not_served(request_of(8, release_request{})).has_value());
  modes.on_proposed({.mode = partition_mode::closed, .guest = 7});
  CAF_CHECK(modes.why_not_served(request_of(8, get)).has_value());
  CAF_CHECK(!modes.why_not_served(request_of(8, release_request{})));
  CAF_CHECK(modes.why_not_written(request_of(7, set_request{.key = "k"})).has_value());
}

CAF_TEST(a replica that finds the record of a verification in its store makes no digest) {
  const auto asked = store_record({.verification = timestamp{100}});
  mode_keeper restarted(*store);
  for (auto* keeper : {&modes, &restarted}) {
    keeper->on_applied(asked);
    for (std::uint64_t number = 1; keeper->wants_step(); ++number) {
      keeper->order_step(number).fetches.front()();
      CAF_REQUIRE(!keeper->on_fetched(number));
    }
    CAF_CHECK(figures_of(*keeper).digest.asked == timestamp{100});
  }
  CAF_CHECK(figures_of(modes).digest.is_done);
  CAF_CHECK(!figures_of(restarted).digest.is_done);
}

CAF_TEST(a step of a verification counts only when its own order has ended) {
  modes.on_applied(store_record({.verification = timestamp{100}}));
  const auto order = modes.order_step(7);
  order.fetches.front()();
  CAF_REQUIRE(!modes.on_fetched(6));
  CAF_CHECK(!modes.wants_step() && figures_of(modes).digest.records == 0);
  CAF_REQUIRE(!modes.on_fetched(7));
  modes.stop_verifying();
  CAF_CHECK(figures_of(modes).digest.is_done && !modes.wants_step());
}

CAF_TEST(a verification that is stopped leaves no digest to wait for) {
  modes.on_applied(store_record({.verification = timestamp{100}}));
  const auto order = modes.order_step(7);
  modes.stop_verifying();
  order.fetches.front()();
  CAF_REQUIRE(!modes.on_fetched(7));
  const auto digest = figures_of(modes).digest;
  CAF_CHECK(digest.asked == timestamp{100} && digest.of == timestamp{} && !digest.is_done);
}

CAF_TEST_FIXTURE_SCOPE_END()
