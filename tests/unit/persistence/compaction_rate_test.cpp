// Which writes of RocksDB wait for the pace of compactions.
#define CAF_SUITE compaction_rate
#include "persistence/rocksdb/compaction_rate.hpp"

#include "caf/test/unit_test.hpp"

using namespace kahuna::persistence;
using rocksdb::WriteStallCondition;

namespace {

struct paced_store {
  bool delays(rocksdb::Env::IOPriority priority = rocksdb::Env::IO_LOW) const {
    kahuna::duration slept{};
    compaction_rate rate({.path = "", .kept = journal::none, .room = room}, [&](kahuna::duration pause) { slept += pause; });
    for (const auto& change : stalls) rate.stall_listener()->OnStallConditionsChanged(change);
    rate.Request(4 * compaction_pace::limit_min, priority, nullptr);
    return slept > kahuna::duration{};
  }

  void report(const std::string& family, WriteStallCondition now) { stalls.push_back({family, {now, now}}); }

  std::shared_ptr<compaction_room> room = std::make_shared<compaction_room>();
  std::vector<rocksdb::WriteStallInfo> stalls;
};

}  // namespace

CAF_TEST(compactions are not paced until the writes of every family have stopped stalling) {
  paced_store store;
  store.report("default", WriteStallCondition::kDelayed);
  store.report("change", WriteStallCondition::kStopped);
  store.report("default", WriteStallCondition::kNormal);
  CAF_CHECK(!store.delays());
  store.report("change", WriteStallCondition::kNormal);
  CAF_CHECK(store.delays());
}

CAF_TEST(flushes are not paced) { CAF_CHECK(!paced_store{}.delays(rocksdb::Env::IO_HIGH)); }

CAF_TEST(compactions are not paced while space is short) {
  const paced_store store;
  store.room->allow(100 << 20, 0);
  CAF_CHECK(!store.delays());
}

CAF_TEST(compactions of the data make way for flushes and for compactions of the log) {
  const auto room = std::make_shared<compaction_room>();
  const auto no_sleep = [](kahuna::duration) {};
  compaction_rate data({.path = "", .kept = journal::none, .room = room}, no_sleep);
  compaction_rate log({.path = "", .kept = journal::own, .room = room}, no_sleep);
  data.Request(200, rocksdb::Env::IO_HIGH, nullptr);
  log.Request(20, rocksdb::Env::IO_LOW, nullptr);
  CAF_CHECK_EQUAL(room->take_urgent(), 110);
  log.Request(20, rocksdb::Env::IO_HIGH, nullptr);
  data.Request(2, rocksdb::Env::IO_LOW, nullptr);
  CAF_CHECK_EQUAL(room->take_urgent(), 0);
}

CAF_TEST(work that cannot wait does not yield) {
  const auto yields_after = [](const auto& event) {
    const auto room = std::make_shared<compaction_room>();
    compaction_rate rate({.path = "", .kept = journal::none, .room = room});
    event(*room, rate);
    return rate.may_yield();
  };
  CAF_CHECK(yields_after([](auto&, auto& rate) { rate.note_stored(1 << 20); }));
  CAF_CHECK(!yields_after([](auto&, auto& rate) { rate.note_stored(32 << 20); }));
  CAF_CHECK(!yields_after([](auto& room, auto&) { room.allow(100 << 20, 0); }));
  CAF_CHECK(!yields_after([](auto&, auto& rate) {
    rate.stall_listener()->OnStallConditionsChanged({"default", {WriteStallCondition::kDelayed, WriteStallCondition::kNormal}});
  }));
  compaction_room room;
  const auto awaited = room.await();
  CAF_CHECK(!room.may_yield(32 << 20));
}
