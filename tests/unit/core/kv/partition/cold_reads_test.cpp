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
  // Writes so many values of 300 KB, and starts again with none of them in memory.
  void restart_with_large_values(int count, partition_options with = {}) {
    // The index begins at a sweep.
    step(sweep{timestamp_at(wall), {}});
    for (int i = 0; i < count; ++i) {
      ask(set("b/" + std::to_string(1'000 + i), std::string(300'000, 'v')), 1, 0, next_sequence);
      commit();
    }
    restart_cold(std::move(with));
  }
  std::uint64_t ask_in_transaction(participant_body body) {
    return ask(participant_request{
        partition_id{0}, {timestamp_at(wall), 7, 1}, term, partition_id{1}, wall + 60'000, std::move(body)});
  }
  std::uint64_t read_keys(int count, std::uint32_t value_bytes_max) {
    participant_reserve all{.mode = reserve_mode::confirmed};
    for (int i = 0; i < count; ++i)
      all.reads.push_back({.key = "b/" + std::to_string(1'000 + i), .value_bytes_max = value_bytes_max});
    return ask_in_transaction(std::move(all));
  }
  const vote& vote_of(std::uint64_t asked) const { return std::get<vote>(std::get<participant_response>(replies.at(asked))); }
  // Whether no value has been read from the disk.
  bool are_values_cold(int count) const {
    for (int i = 0; i < count; ++i)
      if (const read_attempt attempt(*store); store->latest("b/" + std::to_string(1'000 + i))) return false;
    return true;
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
  restart_cold({.bounds = {}, .cache = std::make_shared<node_cache>(1'000), .history = {}});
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
  ask_in_transaction(participant_read{.key = "b/1000", .lock = lock_demand::exclusive});
  ask_in_transaction(participant_resolve{});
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
  CAF_REQUIRE(core->background().take_history_news());
  CAF_CHECK_EQUAL(core->background().census().usage().front().live_bytes, 300u * 7);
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

CAF_TEST(requests that need no values load none) {
  restart_with_large_values(20);
  const auto read = read_keys(10, 0);
  CAF_CHECK_EQUAL(fetch_all(), 1);
  CAF_REQUIRE_EQUAL(vote_of(read).found.size(), 10u);
  const auto& last = vote_of(read).found.back();
  CAF_CHECK_EQUAL(last.omitted_bytes, 300'000u);

  const auto validated = ask_in_transaction(participant_validate{{{{.key = "b/1010", .is_known = true, .modified = {}}}, {}}});
  const auto checked = ask(exists_request{.key = "b/1011"});
  const auto overwritten = ask(set("b/1012", "w"));
  const auto deleted = ask(delete_request{.key = "b/1013"});
  fetch_all();
  commit();
  CAF_CHECK(!vote_of(validated).is_yes);
  CAF_CHECK(std::get<exists_response>(replies.at(checked)).is_found);
  CAF_CHECK_EQUAL(answer(overwritten), "set r1");
  CAF_CHECK_EQUAL(answer(deleted), "deleted r0");
  CAF_CHECK(are_values_cold(12));
  CAF_CHECK_LESS(core->look().cache_bytes, 10'000u);

  const auto got = ask(get("b/1000"));
  fetch_all();
  CAF_CHECK_EQUAL(answer(got), std::string(300'000, 'v') + " r0");
}

CAF_TEST(a restore loads none of the values that it replaces) {
  restart_with_large_values(4);
  ask(mode_request{.mode = partition_mode::restoring});
  fetch_all();
  commit();
  const auto restored = ask(restore_request{{{.key = "b/1000", .value = "w", .revision = 7}, {.key = "b/1001"}}});
  fetch_all();
  commit();
  CAF_REQUIRE(std::holds_alternative<mode_response>(replies.at(restored)));
  for (const auto* key : {"b/1000", "b/1001"}) {
    const read_attempt attempt(*store);
    CAF_CHECK(!store->at_revision(key, 0).has_value());
  }
}

CAF_TEST(an expired key is found absent without its value) {
  step(sweep{timestamp_at(wall), {}});
  ask(set_request{.key = "b/1000", .value = std::string(300'000, 'v'), .expires = std::chrono::milliseconds(10)});
  commit();
  wall += 20;
  ask(set("other", "v"));
  commit();
  step(sweep{timestamp_at(wall), {}});
  restart_cold();
  const auto checked = ask(exists_request{.key = "b/1000"});
  fetch_all();
  commit();
  CAF_CHECK(!std::get<exists_response>(replies.at(checked)).is_found);
  CAF_CHECK(are_values_cold(1));
}

CAF_TEST(a read of many keys loads only the values of its vote) {
  restart_with_large_values(20);
  const auto read = read_keys(20, any_value_bytes);
  CAF_CHECK_EQUAL(fetch_all(), 2);
  CAF_CHECK_EQUAL(vote_of(read).found.size(), 3u);
  CAF_CHECK_LESS(core->look().cache_bytes, 1'000'000u);
}

CAF_TEST(fetched values count against the budget and are dropped if it is full) {
  const auto budget = std::make_shared<local_memory_budget>(700'000, 1);
  restart_with_large_values(4, {.bounds = {}, .request_budget = budget, .history = {}});
  std::vector<std::uint64_t> asked;
  for (const auto* key : {"b/1000", "b/1001", "b/1002", "b/1003"}) asked.push_back(ask(get(key)));
  for (auto& order : fetches)
    for (const auto& one : std::exchange(order.fetches, {})) one();
  CAF_CHECK_EQUAL(budget->used(), 600'000u);
  fetch_all();
  for (const auto one : asked) CAF_CHECK_EQUAL(answer(one).size(), 300'003u);
  CAF_CHECK_EQUAL(budget->used(), 0u);
}

CAF_TEST_FIXTURE_SCOPE_END()
