// A partition whose store has nothing in memory: requests wait for fetches, and the partition does not.
#define CAF_SUITE cold_reads
#include "caf/test/unit_test.hpp"
#include "core/etcd/messages.hpp"
#include "tests/unit/core/kv/partition/partition_fixture.hpp"

using namespace kahuna;
using namespace kahuna::testing;

namespace {

struct fixture : partition_fixture {
  fixture() {
    lead(1);
    commit();
  }

  void write_keys(int count, int versions = 1) {
    for (int version = 0; version < versions; ++version) {
      for (int i = 0; i < count; ++i) ask(set("b/" + std::to_string(1'000 + i), "v"), 1, 0, next_sequence);
      commit();
    }
  }
  void restart_cold(partition_options with = {}) {
    core->checkpoint();
    open(std::move(with));
    lead(term.value + 1);
    commit();
    disk->cool(1);
    static_cast<void>(disk->flush());
  }
  // Returns how many orders there were.
  int fetch_all() {
    int orders = 0;
    for (; !fetches.empty(); ++orders) fetch_next();
    return orders;
  }
};

}  // namespace

CAF_TEST_FIXTURE_SCOPE(cold_reads_tests, fixture)

CAF_TEST(a cached key is served while another one is fetched) {
  write_keys(2);
  restart_cold();
  const auto first = ask(get("b/1000"));
  CAF_CHECK_EQUAL(answer(first), "none");
  CAF_CHECK_EQUAL(fetch_all(), 1);
  CAF_CHECK_EQUAL(answer(first), "v r0");

  const auto cold = ask(get("b/1001"));
  const auto written = ask(set("b/1000", "w"));
  commit();
  CAF_CHECK_EQUAL(answer(written), "set r1");
  CAF_CHECK_EQUAL(answer(cold), "none");
  fetch_all();
  CAF_CHECK_EQUAL(answer(cold), "v r0");
  CAF_CHECK_EQUAL(core->look().cache_misses, 2u);
  CAF_CHECK_EQUAL(core->look().cache_hits, 1u);
}

CAF_TEST(writes of one cold key share a fetch and keep their order) {
  write_keys(1);
  restart_cold();
  const auto first = ask(set("b/1000", "first"));
  // The key reaches memory before its order is reported.
  for (const auto& one : fetches.front().fetches) one();
  const auto second = ask(set("b/1000", "second"));
  CAF_CHECK(uncommitted.empty());
  CAF_CHECK_EQUAL(fetch_all(), 1);
  commit();
  CAF_CHECK_EQUAL(answer(first), "set r1");
  CAF_CHECK_EQUAL(answer(second), "set r2");
}

CAF_TEST(a fetched version is not cached if an entry has changed its key) {
  write_keys(1);
  // The cache is too small for the new version, so only the fetch could fill it.
  restart_cold({.bounds = {}, .cache_bytes_max = 1'000, .history = {}});
  const auto asked = ask(get("b/1000"));
  for (const auto& one : std::exchange(fetches.front().fetches, {})) one();
  const std::string large(2'000, 'w');
  partition_request own;
  own.is_internal = true;
  own.issued_at = timestamp_at(wall);
  own.op = set("b/1000", large);
  step(operations{{own}, timestamp_at(wall)});
  commit();
  fetch_all();
  CAF_CHECK_EQUAL(answer(asked), large + " r1");
}

CAF_TEST(a request that waits for the disk is refused when the leadership ends) {
  write_keys(1);
  restart_cold();
  const auto asked = ask(set("b/1000", "late"));
  follow(term.value + 1);
  CAF_CHECK_EQUAL(answer(asked), "not_leader");
  CAF_CHECK_EQUAL(core->look().pending_requests, 0u);
  lead(term.value + 1);
  commit();
  fetch_all();
  CAF_CHECK(uncommitted.empty());
}

CAF_TEST(the abort of a transaction does not overtake its read) {
  write_keys(1);
  restart_cold();
  const auto of_transaction = [&](participant_body body) {
    return ask(participant_request{
        partition_id{0}, {timestamp_at(wall), 7, 1}, term, partition_id{1}, wall + 60'000, std::move(body)});
  };
  of_transaction(participant_read{.key = "b/1000", .lock = lock_demand::exclusive});
  of_transaction(participant_resolve{});
  CAF_CHECK_EQUAL(fetch_all(), 1);
  CAF_CHECK(!core->holds_transactions());
}

CAF_TEST(a claim whose client has gone during the fetch is not granted) {
  const auto claim = [&](std::uint64_t session) {
    return ask(
        claim_request{.key = lock_key("a"), .session = {.number = session, .ttl_ms = 10'000}, .number = 1, .wait_ms = 1'000});
  };
  claim(1);
  commit();
  restart_cold();
  step(gone_requesters{{claim(2)}});
  CAF_CHECK_EQUAL(fetch_all(), 1);
  CAF_CHECK_EQUAL(core->look().waiting_claims, 0u);
  CAF_CHECK_EQUAL(core->look().pending_requests, 0u);
}

CAF_TEST(a long list and a long page of changes need few rounds) {
  const auto before = timestamp_at(wall - 1);
  write_keys(500);
  restart_cold();
  const auto list = ask(get_by_bucket_request{.bucket = "b"});
  CAF_CHECK_EQUAL(answer(list), "none");
  CAF_CHECK_LESS(fetch_all(), 20);
  CAF_CHECK_EQUAL(std::get<list_response>(replies.at(list)).items.size(), 500u);

  static_cast<void>(disk->flush());
  const auto changes = ask(changes_request{.kind = watched_kind::bucket, .name = "b", .after = before});
  CAF_CHECK_EQUAL(answer(changes), "none");
  CAF_CHECK_LESS(fetch_all(), 25);
  CAF_CHECK_EQUAL(std::get<changes_response>(replies.at(changes)).changes.size(), 500u);
}

CAF_TEST(an abandoned write of etcd is applied once) {
  const auto put = [&] { return ask(etcd_write_request{etcd_method::put, protobuf::encode(etcd::put_request{.key = "k"})}); };
  put();
  commit();
  restart_cold();
  const auto asked = put();
  CAF_CHECK(uncommitted.empty());
  CAF_CHECK_GREATER(fetch_all(), 0);
  commit();
  CAF_CHECK_EQUAL(std::get<etcd_response>(replies.at(asked)).revision, 3);
}

CAF_TEST(a request whose data never stays in memory is answered too) {
  write_keys(1);
  restart_cold();
  const auto asked = ask(get("b/1000"));
  for (int round = 0; round < 100 && !fetches.empty(); ++round) {
    fetches.front().fetches.clear();
    fetch_next();
  }
  CAF_CHECK_EQUAL(answer(asked), "v r0");
}

CAF_TEST(cold history is removed and counted in the background) {
  write_keys(300, 3);
  restart_cold({.bounds = {}, .history = {.revisions_max = 1}});
  int orders = 0;
  for (int sweeps = 0; sweeps < 30; ++sweeps) {
    now += std::chrono::seconds(60);
    wall += 60'000;
    step(sweep{timestamp_at(wall), {}});
    commit();
    orders += fetch_all();
  }
  CAF_CHECK_GREATER(orders, 0);
  CAF_CHECK(!core->fault());
  CAF_CHECK_EQUAL(core->look().versions_collected, 600u);
  CAF_REQUIRE(core->take_history_news());
  CAF_CHECK_EQUAL(core->census().usage().front().live_bytes, 300u * 7);
}

CAF_TEST(a follower keeps its cache current for when it leads) {
  write_keys(1, 2);
  // A new replica applies the whole log as a follower.
  disk = std::make_shared<persistence::memory_store>();
  open();
  lead(term.value + 1);
  commit();
  CAF_CHECK_EQUAL(answer(ask(get("b/1000"))), "v r1");
  CAF_CHECK_EQUAL(core->look().cache_misses, 0u);
}

CAF_TEST_FIXTURE_SCOPE_END()
