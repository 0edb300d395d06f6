// A log's partitions take Raft's events in order, lose no output when a snapshot replaces them, and move from log to log whole.
#define CAF_SUITE log_driver
#include "core/replica/logs/log_driver.hpp"

#include <memory>
#include <string>
#include <utility>

#include "caf/test/unit_test.hpp"
#include "core/replica/logs/joint_entry.hpp"
#include "messages/codec/codec.hpp"
#include "persistence/data_store.hpp"
#include "persistence/memory_store.hpp"
#include "tests/unit/core/replica/fetched_outputs.hpp"

using namespace kahuna;

namespace {

constexpr partition_id partition{3};
constexpr node_id n1{1}, n2{2};
constexpr instant now{std::chrono::seconds(100)};

struct side {
  std::shared_ptr<persistence::memory_store> disk = std::make_shared<persistence::memory_store>();
  std::unique_ptr<persistence::data_store> store =
      *persistence::data_store::open(disk, partition, [](const error& e) { CAF_FAIL(e.message); }, {300, 100});
  bool may_send = true;
  raft::replica_state raft_state;
  replica::log_driver driver{settings()};

  side() { driver.carry({own(), nullptr, std::nullopt}, now); }

  kv::partition_core& core() { return *driver.find(partition); }

  replica::carried_partition own() {
    replica::carried_partition carried;
    carried.partition = partition;
    carried.make_core = [this] {
      return std::make_unique<kv::partition_core>(
          partition, kv::partition_options{.bounds = {}, .history = {}, .slice_keys = 4}, *store,
          [](std::string_view payload) { return messages::decode<kv::write_batch>(payload); });
    };
    carried.store = store.get();
    carried.continue_after = [this](const raft::log_start& start) { store->continue_after(start); };
    return carried;
  }

  replica::driver_settings settings() {
    replica::driver_settings given;
    given.log = partition;
    given.encode = [](const kv::write_batch& batch) { return messages::encode(batch); };
    given.take_permit = [this] { return may_send ? std::make_shared<bool>() : nullptr; };
    given.piece_bytes_max = [](std::uint64_t) { return std::size_t{20}; };
    given.applied_bytes_max = 600;
    given.pressure = [this] { return disk->write_pressure(); };
    given.self = n1;
    given.raft_state = [this] { return raft_state; };
    return given;
  }

  replica::driver_outputs order(raft::snapshot_order::what wanted, std::uint64_t number = 0) {
    return driver.take({{{n2, 1, wanted, number}}, {}}, now);
  }
  std::string value(const std::string& key) {
    const auto newest = store->latest(key);
    CAF_REQUIRE(newest.has_value());
    return *newest ? (*newest)->value.str() : "";
  }
};

// A leader with keys, and an empty replica.
struct fixture {
  fixture() {
    leader.driver.take({.role = raft::role_change{raft::role_kind::leader, term, n1, log_index{1}}}, now);
    leader.driver.take({.lease = raft::lease_grant{term, now + std::chrono::hours(1)}}, now);
    log.push_back({term, log_index{1}, raft::entry_kind::no_op, {}});
    leader.driver.take({.committed = log}, now);
    for (const auto* key : {"a", "b", "c"}) set(key, std::string("value of ") + key);
    commit();
  }

  void set(const std::string& key, const std::string& value, kv::durability space = kv::durability::persistent) {
    kv::operations work{{}, timestamp_at(1'700'000'000'000)};
    auto& request = work.requests.emplace_back();
    request.origin = request.sequence = ++asked;
    request.client = 1;
    request.term = term;
    request.issued_at = work.stamp;
    request.op = kv::set_request{.key = key, .value = value, .space = space};
    leader.core().step(std::move(work), now);
  }

  // Commits and returns the leader's proposals.
  std::vector<raft::log_entry> commit() { return commit(leader.driver.take_ready()); }
  std::vector<raft::log_entry> commit(const replica::driver_outputs& outputs) {
    std::vector<raft::log_entry> entries;
    entries.reserve(outputs.raft.proposals.size());
    for (const auto& payload : outputs.raft.proposals)
      entries.push_back({term, log.back().index + 1 + entries.size(), raft::entry_kind::command, payload});
    log.insert(log.end(), entries.begin(), entries.end());
    leader.driver.take({.committed = entries}, now);
    return entries;
  }

  // Returns all pieces of a snapshot of the leader.
  std::vector<raft::snapshot_piece> pieces() {
    const auto opened = leader.order(raft::snapshot_order::what::open);
    CAF_REQUIRE_EQUAL(opened.inputs.size(), 1u);
    const auto index = std::get<raft::snapshot_opened>(opened.inputs.front()).index;
    std::vector<raft::snapshot_piece> all;
    while (all.empty() || !all.back().is_last) {
      const auto ordered = leader.order(raft::snapshot_order::what::read, all.size());
      CAF_REQUIRE(ordered.inputs.empty());
      const auto outputs = testing::after_fetches(leader.driver, ordered, now);
      CAF_REQUIRE_EQUAL(outputs.inputs.size(), 1u);
      const auto& read = std::get<raft::snapshot_read>(outputs.inputs.front());
      all.push_back({term, 1, {index, term}, read.number, read.is_last, read.data, {{n1, n2}, {}, {}, 0}});
    }
    CAF_CHECK(all.size() > 2);
    return all;
  }

  term_id term{4};
  side leader;
  side follower;
  std::vector<raft::log_entry> log;
  std::uint64_t asked = 0;
};

}  // namespace

CAF_TEST_FIXTURE_SCOPE(log_driver_tests, fixture)

CAF_TEST(a snapshot replaces the state) {
  const auto on_their_way = log;
  const auto at = log.back().index;
  auto outputs = follower.driver.take({{}, pieces()}, now);
  CAF_REQUIRE_EQUAL(outputs.installed.size(), 1u);
  CAF_CHECK(outputs.installed.front() == std::pair(partition, at));
  CAF_CHECK(follower.driver.is_installing());
  CAF_CHECK_EQUAL(follower.value("b"), "value of b");
  CAF_CHECK(follower.core().applied_index() == at);

  // The snapshot includes their effects.
  follower.driver.take({.committed = on_their_way}, now);
  CAF_CHECK(follower.core().applied_index() == at);
  set("d", "new");
  follower.driver.take({.committed = commit()}, now);
  CAF_CHECK_EQUAL(follower.value("d"), "new");

  outputs = follower.driver.take_flushed();
  CAF_REQUIRE_EQUAL(outputs.inputs.size(), 1u);
  CAF_CHECK(std::get<raft::snapshot_installed>(outputs.inputs.front()).start.at.index == at);
  CAF_CHECK(!follower.driver.is_installing());
}

CAF_TEST(an entry that has waited may move the partition as soon as a snapshot is installed) {
  const auto snapshot = pieces();
  const raft::log_entry last{term, log.back().index + 1, raft::entry_kind::command, shared_bytes(replica::leave_payload())};
  follower.disk->press(store_pressure::full);
  follower.driver.take({.committed = {log.back(), last}}, now);
  follower.disk->press(store_pressure::none);
  CAF_CHECK_EQUAL(follower.driver.take({{}, snapshot}, now).installed.size(), 1u);
  // No piece waits, so this returns nothing.
  CAF_CHECK(follower.driver.go_on_storing(now).is_empty());
  CAF_CHECK_EQUAL(follower.driver.take_ready().moving.size(), 1u);
}

CAF_TEST(pending outputs are sent before a snapshot replaces their state) {
  auto older = log;
  older.pop_back();
  follower.driver.take({.committed = older}, now);
  const auto outputs = follower.driver.take({{}, pieces()}, now);
  CAF_CHECK(outputs.raft.applied == older.back().index);
  CAF_CHECK_EQUAL(outputs.installed.size(), 1u);
}

CAF_TEST(watches that wait at a former leader are refused when a snapshot replaces its state) {
  auto& former = follower.driver;
  const term_id earlier{3};
  former.take({.role = raft::role_change{raft::role_kind::leader, earlier, n2, log_index{1}}}, now);
  former.take({.lease = raft::lease_grant{earlier, now + std::chrono::hours(1)}}, now);
  former.take({.committed = {{earlier, log_index{1}, raft::entry_kind::no_op, {}}}}, now);
  kv::operations work{{}, timestamp_at(1'700'000'000'000)};
  auto& watch = work.requests.emplace_back();
  watch.origin = 77;
  watch.client = 1;
  watch.op = kv::changes_request{.name = "a", .after = work.stamp, .wait_ms = 10'000};
  follower.core().step(std::move(work), now);
  CAF_REQUIRE(former.take_ready().replies.empty());
  CAF_REQUIRE_EQUAL(follower.core().look().waiting_watches, 1u);

  former.take({.role = raft::role_change{raft::role_kind::follower, term, n1, {}}}, now);
  const auto outputs = former.take({{}, pieces()}, now);
  CAF_CHECK_EQUAL(outputs.installed.size(), 1u);
  CAF_REQUIRE_EQUAL(outputs.replies.size(), 1u);
  CAF_CHECK_EQUAL(outputs.replies[0].origin, 77u);
  CAF_CHECK(std::get<error>(outputs.replies[0].response).code == errc::not_leader);
  CAF_CHECK_EQUAL(follower.core().look().waiting_watches, 0u);
}

CAF_TEST(a snapshot that is not newer than the state is ignored) {
  follower.driver.take({.committed = log}, now);
  CAF_CHECK(follower.driver.take({{}, pieces()}, now).installed.empty());
}

CAF_TEST(pieces are accepted only in their order) {
  auto all = pieces();
  const auto last = all.back();
  all.pop_back();
  CAF_CHECK_EQUAL(follower.driver.take({{}, all}, now).inputs.size(), all.size());
  CAF_CHECK(follower.driver.take({{}, {all.front(), last}}, now).installed.empty());
}

CAF_TEST(pieces wait in their order for a slow store) {
  auto all = pieces();
  follower.disk->press(store_pressure::lagging);
  const auto first = all.front();
  all.erase(all.begin());
  CAF_CHECK(follower.driver.take({{}, {first}}, now).inputs.empty());
  CAF_CHECK(follower.driver.take({{}, all}, now).installed.empty());
  CAF_CHECK(follower.driver.go_on_storing(now).inputs.empty());
  // Not written: the store has to catch up first.
  const auto written = follower.disk->cursor(persistence::family::main);
  written->seek({});
  CAF_CHECK(!written->is_valid());
  follower.disk->press(store_pressure::none);
  const auto outputs = follower.driver.go_on_storing(now);
  CAF_CHECK_EQUAL(outputs.inputs.size(), all.size() + 1);
  CAF_CHECK_EQUAL(outputs.installed.size(), 1u);
  CAF_CHECK(follower.driver.go_on_storing(now).inputs.empty());
  CAF_CHECK_EQUAL(follower.value("b"), "value of b");
}

CAF_TEST(waiting pieces are dropped when another transfer begins) {
  const auto old = pieces();
  set("b", "newer");
  commit();
  leader.order(raft::snapshot_order::what::close);
  const auto all = pieces();
  follower.disk->press(store_pressure::lagging);
  follower.driver.take({{}, {old[0], old[1]}}, now);
  follower.driver.take({{}, all}, now);
  follower.disk->press(store_pressure::none);
  CAF_CHECK_EQUAL(follower.driver.go_on_storing(now).inputs.size(), all.size());
  CAF_CHECK_EQUAL(follower.value("b"), "newer");
}

CAF_TEST(without disk space no snapshot is accepted) {
  const auto all = pieces();
  follower.driver.take({{}, {all.front()}}, now);
  follower.driver.on_room({}, false, now);
  CAF_CHECK(follower.driver.take({{}, {all[1]}}, now).inputs.empty());
  follower.driver.on_room({}, true, now);
  // Earlier pieces are dropped: the leader starts again.
  CAF_CHECK(follower.driver.take({{}, {all[1]}}, now).inputs.empty());
  CAF_CHECK_EQUAL(follower.driver.take({{}, all}, now).installed.size(), 1u);
}

CAF_TEST(pieces that wait for a disk without room are given up and raft is told) {
  follower.disk->press(store_pressure::lagging);
  follower.driver.take({{}, {pieces().front()}}, now);
  CAF_CHECK(follower.driver.go_on_storing(now).inputs.empty());
  follower.driver.on_room({}, false, now);
  const auto told = follower.driver.go_on_storing(now).inputs;
  CAF_CHECK(told.size() == 1 && std::holds_alternative<raft::snapshot_dropped>(told.front()));
}

CAF_TEST(a view is opened with a permit and ends with the leadership) {
  leader.may_send = false;
  CAF_CHECK(leader.order(raft::snapshot_order::what::open).inputs.empty());
  leader.may_send = true;
  CAF_CHECK_EQUAL(leader.order(raft::snapshot_order::what::open).inputs.size(), 1u);
  const auto ordered = leader.order(raft::snapshot_order::what::read);
  CAF_CHECK_EQUAL(ordered.fetches.size(), 1u);
  leader.driver.take({.role = raft::role_change{raft::role_kind::follower, term_id{5}, n2, {}}}, now);
  CAF_CHECK(testing::after_fetches(leader.driver, ordered, now).inputs.empty());
  CAF_CHECK(leader.order(raft::snapshot_order::what::read, 1).fetches.empty());
}

CAF_TEST(proposals are sent before the notice that a handover is prepared) {
  set("d", "new");
  const auto outputs = leader.driver.take({.handover = raft::handover{term, 1, true}}, now);
  CAF_REQUIRE(outputs.has_value());
  CAF_CHECK_EQUAL(outputs->raft.proposals.size(), 1u);
  CAF_REQUIRE_EQUAL(outputs->inputs.size(), 1u);
  CAF_CHECK(!std::get<raft::handover_prepared>(outputs->inputs.front()).is_declined);
  CAF_CHECK(!leader.core().is_serving());
}

CAF_TEST(an optional handover is declined where ephemeral keys would be lost) {
  set("e", "in memory", kv::durability::ephemeral);
  // For a while after a handover has failed, the keys are not copied again. This one has waited for a write.
  set("d", "new");
  CAF_REQUIRE(leader.driver.take({.handover = raft::handover{term, 1, true, raft::handover_kind::optional}}, now).has_value());
  CAF_REQUIRE(leader.driver.take({.handover = raft::handover{term, 1, false}}, now).has_value());
  const auto is_declined = [&](bool is_optional) {
    const auto outputs = leader.driver.take(
        {.handover = raft::handover{term, 1, true, is_optional ? raft::handover_kind::optional : raft::handover_kind::forced}},
        now);
    return std::get<raft::handover_prepared>(outputs->inputs.front()).is_declined;
  };
  CAF_CHECK(is_declined(true));
  CAF_CHECK(leader.core().is_serving());
  CAF_CHECK(!is_declined(false));
}

CAF_TEST(a flush covers what was applied when it was requested) {
  const auto applied = log.back().index;
  leader.driver.prepare_to_flush();
  set("d", "new");
  commit();
  const auto outputs = leader.driver.take_flushed();
  // Applied entries are reported first.
  CAF_CHECK(outputs.raft.applied == log.back().index);
  CAF_REQUIRE_EQUAL(outputs.inputs.size(), 1u);
  CAF_CHECK(std::get<raft::flushed>(outputs.inputs.front()).upto == applied);
}

CAF_TEST(a large entry is stored in slices while its partition serves nothing) {
  for (int i = 0; i < 10; ++i) set("k" + std::to_string(i), std::string(100, 'v'));
  commit();
  follower.driver.take({.committed = log}, now);
  CAF_CHECK(!leader.core().is_serving() && leader.order(raft::snapshot_order::what::open).inputs.empty());
  // A handover would still copy its ephemeral keys.
  CAF_CHECK(leader.driver.is_alone_at_home());
  for (auto* one : {&leader, &follower}) {
    int turns = 0;
    do {
      CAF_CHECK(one->core().applied_index() == log.back().index - 1);
      one->driver.finish_turn({}, {}, now);
      ++turns;
    } while (one->driver.next_turn() == duration{});
    CAF_CHECK_EQUAL(turns, 3);
    CAF_CHECK(one->core().applied_index() == log.back().index);
    for (int i = 0; i < 10; ++i) CAF_CHECK_EQUAL(one->value("k" + std::to_string(i)).size(), 100u);
  }
  CAF_CHECK(leader.core().is_serving());
}

CAF_TEST(a question of a follower confirms the leader only if the two are a majority in one term) {
  const auto answer_with = [&](std::uint32_t voters, term_id of_leader, term_id of_follower) -> std::string {
    const auto after_lease = now + std::chrono::hours(2);
    leader.raft_state = {of_leader, {}};
    for (std::uint32_t i = 1; i <= voters; ++i) leader.raft_state.members.voters.push_back(node_id{i});
    kv::partition_request question;
    question.op = kv::participant_request{partition, {}, {}, {}, 0, kv::read_point_request{n2, partition, of_follower}};
    leader.driver.admit(partition, {question}, nullptr, {}, after_lease);
    const auto outputs = leader.driver.take_ready();
    if (!outputs.raft.reads.empty()) return "asks a majority";
    return std::holds_alternative<error>(outputs.replies.back().response) ? "refuses" : "answers";
  };
  CAF_CHECK_EQUAL(answer_with(3, term, term), "answers");
  CAF_CHECK_EQUAL(answer_with(5, term, term), "asks a majority");
  CAF_CHECK_EQUAL(answer_with(3, term + 1, term), "asks a majority");
  CAF_CHECK_EQUAL(answer_with(3, term, term + 1), "refuses");
}

CAF_TEST(no entry is applied while the store is full) {
  follower.disk->press(store_pressure::full);
  follower.driver.take({.committed = log}, now);
  CAF_CHECK(!follower.driver.finish_turn({}, {}, now).raft.applied);
  CAF_CHECK(follower.driver.next_turn() > duration{});
  follower.disk->press(store_pressure::lagging);
  CAF_CHECK(follower.driver.finish_turn({}, {}, now).raft.applied == log.back().index);
  CAF_CHECK(!follower.driver.next_turn());
}

CAF_TEST_FIXTURE_SCOPE_END()
