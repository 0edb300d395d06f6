// The messages by which a partition moves between its own log and the shared one. shared_log_test.cpp tests the drivers, and
// the simulations test both under faults.
#define CAF_SUITE log_moves
#include "core/replica/logs/log_moves.hpp"

#include <deque>
#include <map>
#include <memory>
#include <string>

#include "caf/test/unit_test.hpp"
#include "core/base/overloaded.hpp"
#include "core/replica/logs/joint_entry.hpp"
#include "messages/codec/codec.hpp"
#include "persistence/data_store.hpp"
#include "persistence/memory_store.hpp"
#include "tests/support/raft_replica.hpp"

using namespace kahuna;

namespace {

constexpr partition_id p0{0}, p1{1}, p2{2};
constexpr instant now{std::chrono::seconds(100)};

// One replica of a log, on a follower.
struct log_replica {
  log_replica(partition_id id, const std::shared_ptr<persistence::memory_store>& disk)
      : store(*persistence::data_store::open(disk, id, [](const error& e) { CAF_FAIL(e.message); })),
        driver({.log = id,
                .encode = [](const kv::write_batch& batch) { return messages::encode(batch); },
                .take_permit = {},
                .piece_bytes_max = {}}),
        moves(id, driver, *store, entries) {
    const auto make_core = [this, id] {
      return std::make_unique<kv::partition_core>(
          id, kv::partition_options{}, *store, [](std::string_view bytes) { return messages::decode<kv::write_batch>(bytes); });
    };
    const auto continue_after = [this](const raft::log_start& start) { store->continue_after(start); };
    driver.carry({{id, make_core, store.get(), continue_after}, nullptr, std::nullopt}, now);
  }

  std::unique_ptr<persistence::data_store> store;
  testing::simulated_disk entries;
  replica::log_driver driver;
  replica::log_moves moves;
};

struct fixture {
  log_replica& log(partition_id id) { return id == p0 ? shared : id == p1 ? own : guest; }

  // Collects the outputs of a log, and describes its messages.
  std::string collect(partition_id id) {
    auto& from = log(id);
    auto outputs = from.driver.take_ready();
    from.moves.on_outputs(outputs, now);
    from.moves.check_invariants();
    std::string said;
    for (auto& output : from.moves.take_ready())
      std::visit(
          overloaded{
              [&](const replica::addressed_message& sent) {
                const char* const names[] = {"moved", "reported", "proven", "damage"};
                said += names[sent.message.body.index()] + (" to " + std::to_string(sent.to.value)) + "; ";
                under_way.push_back(sent);
              },
              [&](const replica::carrier_change& change) { said += "carrier " + std::to_string(change.log.value) + "; "; },
              [](const replica::driver_outputs&) {},
          },
          output);
    return said;
  }

  // Delivers the oldest message, and describes what its receiver says.
  std::string deliver() {
    CAF_REQUIRE(!under_way.empty());
    const auto sent = std::move(under_way.front());
    under_way.pop_front();
    log(sent.to).moves.take(sent.message, now);
    return collect(sent.to);
  }

  void commit(partition_id id, std::string payload) {
    log(id).driver.take({.committed = {{term_id{1}, log_index{1}, raft::entry_kind::command, std::move(payload)}}}, now);
  }

  // The shared log gets an entry of partition 1 before that has come.
  void await_partition() {
    own.entries.entries.push_back({term_id{1}, log_index{1}, raft::entry_kind::no_op, {}});
    std::string entry;
    replica::append_part(entry, {p1, replica::begin_of_epoch(1) + 1, messages::encode(kv::write_batch{})});
    commit(p0, entry);
    own.moves.take_hosted({true, true}, now);
    CAF_CHECK_EQUAL(collect(p1), "reported to 0; ");
    CAF_CHECK_EQUAL(deliver(), "");
    shared.moves.tick(now);
    CAF_CHECK_EQUAL(collect(p0), "proven to 1; ");
  }

  void settle() {
    for (int round = 0; round < 4; ++round) {
      for (const auto id : {p0, p1, p2}) {
        log(id).moves.tick(now);
        collect(id);
      }
      while (!under_way.empty()) deliver();
    }
  }

  void hold_all() {
    for (const auto id : {p0, p1, p2}) log(id).moves.take_hosted({true, true, true}, now);
  }

  // The first entry of a partition in its host's log.
  static std::string entry_of(partition_id partition, const std::string& part = messages::encode(kv::write_batch{})) {
    std::string entry;
    replica::append_part(entry, {partition, replica::begin_of_epoch(1) + 1, part});
    return entry;
  }

  void leave() {
    own.moves.take_hosted({true, true}, now);
    commit(p1, replica::leave_payload());
    CAF_CHECK_EQUAL(collect(p1), "reported to 0; moved to 0; ");
    CAF_CHECK_EQUAL(deliver(), "");
  }

  std::shared_ptr<persistence::memory_store> disk = std::make_shared<persistence::memory_store>();
  log_replica shared{p0, disk};
  log_replica own{p1, disk};
  log_replica guest{p2, disk};  // of partition 1
  std::deque<replica::addressed_message> under_way;
};

}  // namespace

CAF_TEST_FIXTURE_SCOPE(log_moves_tests, fixture)

CAF_TEST(a partition goes to the shared log after its last entry) {
  leave();
  CAF_CHECK_EQUAL(deliver(), "carrier 0; ");
  CAF_CHECK(shared.driver.find(p1) != nullptr && own.driver.find(p1) == nullptr);
}

CAF_TEST(a partition waits at home until the node has the shared log) {
  commit(p1, replica::leave_payload());
  CAF_CHECK_EQUAL(collect(p1), "");
  CAF_CHECK(own.driver.find(p1) != nullptr);
  own.moves.take_hosted({true, true}, now);
  CAF_CHECK_EQUAL(collect(p1), "moved to 0; ");
}

CAF_TEST(a partition that is given up on its way is not carried) {
  leave();
  CAF_CHECK(shared.moves.take_hosted({true, false}, now).empty());
  CAF_CHECK_EQUAL(deliver(), "");
  CAF_CHECK(shared.driver.find(p1) == nullptr);
}

CAF_TEST(a shared log that ends sends its partitions home) {
  leave();
  deliver();
  shared.moves.stop(now);
  CAF_CHECK_EQUAL(collect(p0), "carrier 1; moved to 1; ");
  deliver();
  CAF_CHECK(own.driver.find(p1) != nullptr);
}

CAF_TEST(the shared log fetches a partition that it waits for) {
  await_partition();
  CAF_CHECK_EQUAL(deliver(), "moved to 0; ");
  CAF_CHECK_EQUAL(deliver(), "carrier 0; ");
  CAF_CHECK(shared.driver.find(p1)->applied_index() == replica::begin_of_epoch(1) + 1);
}

CAF_TEST(a damaged partition takes the shared log that waits for it out of service) {
  await_partition();
  own.driver.find(p1)->fail({errc::data_corrupted, "a record is damaged"});
  CAF_CHECK_EQUAL(deliver(), "damage to 0; ");
  CAF_CHECK(!shared.driver.fault());
  deliver();
  const auto fault = shared.driver.fault();
  CAF_REQUIRE(fault);
  CAF_CHECK_EQUAL(fault->message, "a record is damaged");
}

CAF_TEST(a guest remembers its host over a restart) {
  commit(p2, replica::join_payload(p1));
  log_replica restarted(p2, disk);
  restarted.moves.take_hosted({true, true, true}, now);
  CAF_CHECK(std::get<replica::addressed_message>(restarted.moves.take_ready().back()).to == p1);
}

CAF_TEST(a guest waits at home until its host has returned) {
  hold_all();
  commit(p1, replica::leave_payload());
  commit(p2, replica::join_payload(p1));
  settle();
  CAF_CHECK(guest.driver.find(p2) != nullptr);
  commit(p0, entry_of(p1, replica::leave_payload({{node_id{1}}, {}, {}})));
  settle();
  CAF_CHECK(own.driver.partitions() == (std::vector{p1, p2}));
}

CAF_TEST(a former host applies the entries of its guest before it leaves as proven) {
  hold_all();
  guest.entries.entries.push_back({term_id{1}, log_index{1}, raft::entry_kind::no_op, {}});
  own.entries.entries.push_back(
      {term_id{1}, log_index{1}, raft::entry_kind::command, entry_of(p2, replica::leave_payload({{node_id{1}}, {}, {}}))});
  commit(p0, entry_of(p1));
  settle();
  CAF_CHECK(shared.driver.partitions() == (std::vector{p0, p1}));
  CAF_CHECK(guest.driver.find(p2) != nullptr && guest.driver.own_epoch() == 2);
}

CAF_TEST(a host skips the entries of a partition that the node does not hold) {
  own.moves.take_hosted({false, true, false}, now);
  commit(p1, entry_of(p2));
  settle();
  CAF_CHECK(own.store->applied_index() == log_index{1});
}

CAF_TEST(a host writes no checkpoint without its guests) {
  const auto due = kv::partition_options{}.checkpoint_entries;
  log_index last{};
  const auto checkpoint_after_more_entries = [&] {
    for (std::uint32_t i = 0; i < due; ++i)
      own.driver.take({.committed = {{term_id{1}, ++last, raft::entry_kind::no_op, {}}}}, now);
    own.store->write_out();
    return log_replica(p1, disk).store->applied_index().value;
  };
  CAF_CHECK(checkpoint_after_more_entries() == due);
  hold_all();
  commit(p2, replica::join_payload(p1));
  settle();
  CAF_CHECK(checkpoint_after_more_entries() == due);
}

CAF_TEST(the term of a guest rises with the epoch of its host) {
  const auto later = replica::term_in_epoch(3, replica::term_in_epoch(2, term_id{1}));
  CAF_CHECK(replica::term_in_epoch(3, term_id{900}) < later && replica::epoch_of(later) == 3);
}

CAF_TEST_FIXTURE_SCOPE_END()
