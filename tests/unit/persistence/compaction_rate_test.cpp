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
