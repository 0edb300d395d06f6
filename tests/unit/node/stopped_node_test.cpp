// How far the replicas of a stopped node are, for which other nodes may have newer ones.
#define CAF_SUITE stopped_node
#include "node/recovery/stopped_node.hpp"

#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "caf/test/unit_test.hpp"
#include "core/replica/logs/epoch.hpp"
#include "core/replica/logs/joint_entry.hpp"
#include "messages/codec/codec.hpp"
#include "tests/support/process.hpp"

using namespace kahuna;

namespace {

constexpr partition_id p0{0}, p1{1};
constexpr log_index joined = replica::begin_of_epoch(1);
const shared_bytes no_op;

kv::write_batch batch_of(const std::string& key, const std::string& value) {
  kv::write_batch batch;
  batch.stamp = timestamp{5};
  batch.mutations.push_back({key, kv::version{0, false, timestamp{5}, timestamp{5}, 0, value}});
  return batch;
}

void apply(persistence::data_store& store, const std::string& key, const std::string& value) {
  const auto batch = batch_of(key, value);
  kv::applied_effects effects;
  effects.index = store.applied_index() + 1;
  effects.stamp = batch.stamp;
  effects.mutations = &batch.mutations;
  store.apply(effects);
  store.checkpoint({});
  store.write_out();
}

struct fixture {
  fixture() {
    persistence::identity id;
    id.node = node_id{1};
    id.incarnation = 42;
    id.map = routing::form_cluster({{"n1", "h:1"}, {"n2", "h:2"}}, 2, 2);
    id.newest = id.map;
    auto opened = persistence::data_directory::open(path(), id, fail);
    if (!opened) CAF_FAIL(opened.error().message);
    directory = std::move(opened.value());
    // Partition 1 has an entry in its own log, and has left that.
    write(p1, term_id{4}, {no_op, messages::encode(batch_of("a", "1")), replica::leave_payload()});
  }

  static void fail(const error& e) { CAF_FAIL(e.message); }
  std::string path() const { return (folder.path() / "data").string(); }

  // Replaces a log by one of entries with these payloads.
  void write(partition_id log, term_id term, const std::vector<shared_bytes>& payloads) {
    raft::log_write written;
    written.number = 1;
    written.state = raft::hard_state{term, node_id{1}};
    written.truncate_from = log_index{1};
    for (const auto& payload : payloads)
      written.entries.push_back({term, log_index{written.entries.size() + 1},
                                 payload.empty() ? raft::entry_kind::no_op : raft::entry_kind::command, payload});
    directory->log()->add(log, written);
    CAF_REQUIRE(!directory->log()->commit());
  }

  // Stops the node, and returns how far partition 1 is.
  raft::log_position end() {
    directory.reset();
    auto opened = node::stopped_node::open(path());
    if (!opened) CAF_FAIL(opened.error().message);
    const auto& stopped = opened.value();
    CAF_REQUIRE_EQUAL(stopped->partitions().size(), 2u);
    return stopped->partitions()[1].end;
  }

  testing::temporary_directory folder;
  std::unique_ptr<persistence::data_directory> directory;
};

}  // namespace

CAF_TEST_FIXTURE_SCOPE(stopped_node_tests, fixture)

// The last entry may never have been committed, and other nodes have gone on in the partition's own log.
CAF_TEST(a partition that has just left its log keeps its position) {
  write(p0, term_id{3}, {no_op});
  CAF_CHECK((end() == raft::log_position{log_index{2}, term_id{4}}));
}

CAF_TEST(a partition that was written in the shared log has its position there) {
  std::string entry;
  const auto part = messages::encode(batch_of("a", "2"));
  replica::append_part(entry, {p1, joined + 1, part});
  write(p0, term_id{3}, {no_op, entry});
  CAF_CHECK((end() == raft::log_position{joined + 1, replica::term_in_epoch(1, term_id{3})}));
}

CAF_TEST(a partition whose last entry is missing has left its log if the shared one has later entries) {
  write(p1, term_id{4}, {no_op, messages::encode(batch_of("a", "1"))});
  std::string entry;
  const auto part = messages::encode(batch_of("a", "2"));
  replica::append_part(entry, {p1, joined + 1, part});
  write(p0, term_id{3}, {no_op, entry});
  CAF_CHECK((end() == raft::log_position{joined + 1, replica::term_in_epoch(1, term_id{3})}));
}

CAF_TEST(entries of a partition that the node no longer has do not block others) {
  std::string entry;
  const auto part = messages::encode(batch_of("a", "2"));
  replica::append_part(entry, {p1, joined + 1, part});
  write(p0, term_id{3}, {no_op, entry, messages::encode(batch_of("b", "1"))});
  CAF_REQUIRE(!directory->log()->record_replica(p1, false));
  directory.reset();
  const auto opened = node::stopped_node::open(path());
  if (!opened) CAF_FAIL(opened.error().message);
  std::string keys;
  const auto& stopped = opened.value();
  CAF_CHECK(!stopped->read([&](std::string_view key, const kv::version&) {
    keys += key;
    return true;
  }));
  CAF_CHECK_EQUAL(keys, "b");
}

// Partition 0 knows by a snapshot that partition 1 has its own log again. That has not told this node of its new state.
CAF_TEST(a partition that a snapshot left behind is older than all others of its epoch) {
  write(p0, term_id{3}, {no_op});
  {
    const auto system = persistence::data_store::open(directory->data(), p0, fail);
    CAF_REQUIRE(system.has_value());
    apply(**system, "__kahuna:left:1", "2");
    const auto store = persistence::data_store::open(directory->data(), p1, fail);
    CAF_REQUIRE(store.has_value());
    apply(**store, "a", "1");
    (*store)->continue_after({{joined, replica::term_in_epoch(1, {})}, {}});
    apply(**store, "a", "2");
  }
  CAF_REQUIRE(!directory->data()->flush());
  CAF_CHECK((end() == raft::log_position{joined + 1, replica::term_in_epoch(1, {})}));
}

CAF_TEST(a damaged note of where a partition is counts even if no entry is left to apply) {
  {
    const auto store = persistence::data_store::open(directory->data(), p1, fail);
    CAF_REQUIRE(store.has_value());
    (*store)->continue_after({{joined, replica::term_in_epoch(1, {})}, {}});
  }
  std::string note(persistence::partition_bytes, '\0');
  note.append("__kahuna:left:1").append(9, '\0').push_back('\1');
  const auto batch = directory->data()->make_batch();
  batch->put(persistence::family::main, note, "damaged");
  CAF_REQUIRE(!directory->data()->write(*batch, persistence::sync::no) && !directory->data()->flush());
  directory.reset();
  const auto opened = node::stopped_node::open(path());
  const auto* failure = opened ? nullptr : &opened.error();
  CAF_CHECK(failure != nullptr && failure->message.contains("__kahuna:left:1"));
}

CAF_TEST_FIXTURE_SCOPE_END()
