// Partitions go from their own logs to that of partition 0, and back, with all that they hold.
#define CAF_SUITE shared_log
#include "tests/unit/core/replica/shared_log_fixture.hpp"

using namespace kahuna;
using namespace kahuna::testing::two_logs;

namespace {

const auto first_home_term = replica::term_in_epoch(2, term_id{1});

// Returns the first half of a payload, which can't be decoded.
shared_bytes damaged(std::string_view payload) { return shared_bytes(std::string(payload.substr(0, payload.size() / 2))); }

// Returns an entry of several partitions with a damaged part of one of them.
shared_bytes damaged_for(partition_id partition, const shared_bytes& payload) {
  CAF_REQUIRE(replica::is_joint(payload.view()));
  const auto parts = replica::parts_of(payload.view());
  CAF_REQUIRE(parts.has_value());
  std::string entry;
  for (const auto& part : *parts) {
    const auto half = damaged(part.payload);
    replica::append_part(entry, {part.partition, part.index, part.partition == partition ? half.view() : part.payload});
  }
  return shared_bytes(std::move(entry));
}

// The durable log of a voter.
class kept_log final : public raft::log_reader {
 public:
  explicit kept_log(std::vector<raft::log_entry> entries) : entries_(std::move(entries)) {}

  std::vector<raft::log_entry> read(log_index from, log_index, std::size_t) const override {
    std::vector<raft::log_entry> found;
    for (const auto& entry : entries_)
      if (entry.index >= from) found.push_back(entry);
    return found;
  }
  term_id term_at(log_index) const override { return {}; }

 private:
  const std::vector<raft::log_entry> entries_;
};

}  // namespace

CAF_TEST_FIXTURE_SCOPE(shared_log_tests, fixture)

CAF_TEST(writes of partitions that share a log are one entry) {
  set(p1, {{p1, "a"}});
  join();
  CAF_CHECK(leader.logs[p1]->find(p1) == nullptr);
  CAF_REQUIRE(leader.logs[p0]->find(p1) != nullptr);
  CAF_CHECK(leader.logs[p0]->find(p1)->is_serving());
  CAF_CHECK_EQUAL(set(p0, {{p0, "b"}, {p1, "c"}}), 1u);
  CAF_CHECK_EQUAL(leader.value(p0, "b"), "value of b");
  CAF_CHECK_EQUAL(leader.value(p1, "a") + leader.value(p1, "c"), "value of avalue of c");
  CAF_CHECK(replica::epoch_of(leader.logs[p0]->role_of(p1).term) == 1);
}

CAF_TEST(an entry waits for a partition that has not left its own log yet) {
  set(p1, {{p1, "a"}});
  join();
  set(p0, {{p0, "b"}, {p1, "c"}});
  node other;
  other.take(p0, {.committed = entries[p0]});
  CAF_CHECK_EQUAL(other.value(p0, "b"), "");
  other.take(p1, {.committed = entries[p1]});
  CAF_CHECK_EQUAL(other.value(p0, "b"), "value of b");
  CAF_CHECK_EQUAL(other.value(p1, "a") + other.value(p1, "c"), "value of avalue of c");
}

CAF_TEST(an entry of the shared log proves that a partition has left its own) {
  set(p1, {{p1, "a"}});
  join();
  set(p0, {{p0, "b"}, {p1, "c"}});
  for (const bool has_last_entry : {true, false}) {
    auto log = entries[p1];
    if (!has_last_entry) log.pop_back();
    node other;
    CAF_CHECK(other.logs[p0]->awaited().empty());
    other.take(p0, {.committed = entries[p0]});
    const auto awaited = other.logs[p0]->awaited();
    CAF_REQUIRE_EQUAL(awaited.size(), 1u);
    CAF_CHECK(awaited.front() == std::pair(p1, std::uint64_t{1}));
    // Of another epoch it proves nothing.
    other.logs[p1]->leave_as_proven(3, kept_log(log), now);
    CAF_CHECK(other.logs[p1]->find(p1) != nullptr);
    other.logs[p1]->leave_as_proven(1, kept_log(log), now);
    other.take(p1, {});
    CAF_CHECK_EQUAL(other.value(p0, "b"), "value of b");
    CAF_CHECK_EQUAL(other.value(p1, "a") + other.value(p1, "c"), "value of avalue of c");
    // A leader of the own log tells all of it later.
    other.take(p1, {.committed = entries[p1]});
    CAF_CHECK(other.logs[p0]->find(p1) != nullptr);
  }
}

CAF_TEST(a replica that was made after its partition had left gets no earlier entries from the shared log) {
  set(p1, {{p1, "a"}});
  join();
  set(p0, {{p0, "b"}, {p1, "c"}});
  node other;
  other.take(p0, {.committed = entries[p0]});
  CAF_REQUIRE_EQUAL(other.logs[p0]->awaited().size(), 1u);
  // It would lack "a" for ever.
  CAF_CHECK(!other.logs[p1]->leave_as_proven(1, kept_log(std::vector<raft::log_entry>{}), now));
  CAF_CHECK(other.logs[p1]->find(p1) != nullptr);
  other.logs[p0]->note_elsewhere(p1, std::uint64_t{2}, now);
  other.take(p0, {});
  CAF_CHECK(other.logs[p0]->awaited().empty());
  CAF_CHECK_EQUAL(other.value(p0, "b"), "value of b");
  CAF_CHECK_EQUAL(other.value(p1, "c"), "");
}

CAF_TEST(the rest of a snapshot does not count after the partition was away) {
  set(p1, {{p1, "a"}});
  set(p1, {{p1, "d"}});
  const auto pieces = snapshot_of(leader, p1);
  CAF_REQUIRE(pieces.size() > 1);
  join();
  set(p0, {{p1, "c"}});
  commit(p0, leader.logs[p0]->begin_to_return(p1, {{n1, n2}, {}, {}, 9}, timestamp_at(1'700'000'000'001), now));
  for (const bool has_last_entry : {false, true}) {
    node other;
    const auto begun = other.logs[p1]->take(replica::snapshot_work{{}, {pieces.front()}}, now);
    CAF_CHECK_EQUAL(begun.inputs.size(), 1u);
    other.take(p0, {.committed = entries[p0]});
    if (has_last_entry) {
      other.take(p1, {.committed = entries[p1]});
    } else {
      CAF_CHECK(other.logs[p1]->leave_as_proven(1, kept_log(entries[p1]), now));
      other.take(p1, {});
    }
    other.take(p0, {});
    CAF_REQUIRE(other.logs[p1]->find(p1) != nullptr);
    CAF_CHECK(other.logs[p1]->find(p1)->applied_index() == replica::begin_of_epoch(2));
    const auto rest = other.logs[p1]->take(replica::snapshot_work{{}, {pieces[1]}}, now);
    CAF_CHECK(rest.inputs.empty());
    CAF_CHECK_EQUAL(other.value(p1, "a") + other.value(p1, "c"), "value of avalue of c");
  }
}

CAF_TEST(a damaged partition does not change its log) {
  node other;
  other.logs[p1]->find(p1)->fail({errc::data_corrupted, "a record is damaged"});
  set(p1, {{p1, "a"}});
  join();
  other.take(p1, {.committed = entries[p1]});
  CAF_REQUIRE(other.logs[p1]->find(p1) != nullptr);
  CAF_CHECK(other.logs[p1]->fault().has_value());
}

CAF_TEST(a partition whose last entries are damaged stays in its own log) {
  set(p1, {{p1, "a"}});
  join();
  auto log = entries[p1];
  CAF_REQUIRE_EQUAL(log.size(), 3u);
  log[1].payload = damaged(log[1].payload.view());
  node other;
  other.take(p1, {.committed = log});
  CAF_CHECK(other.logs[p1]->fault().has_value());
  CAF_CHECK(other.logs[p1]->find(p1) != nullptr);
}

CAF_TEST(a partition whose last entries are damaged stays in the shared log) {
  join();
  set(p0, {{p1, "c"}});
  const raft::configuration members{{n1, n2}, {}, {}, 9};
  commit(p0, leader.logs[p0]->begin_to_return(p1, members, timestamp_at(1'700'000'000'001), now));
  auto log = entries[p0];
  CAF_REQUIRE_EQUAL(log.size(), 3u);
  log[1].payload = damaged_for(p1, log[1].payload);
  node other;
  other.take(p1, {.committed = entries[p1]});
  other.take(p0, {.committed = log});
  CAF_CHECK(other.logs[p0]->fault().has_value());
  CAF_CHECK(other.logs[p0]->find(p1) != nullptr);
}

CAF_TEST(damage of one partition ends the shared log for all) {
  join();
  set(p0, {{p1, "c"}});
  auto log = entries[p0];
  CAF_REQUIRE_EQUAL(log.size(), 2u);
  log[1].payload = damaged_for(p1, log[1].payload);
  node other;
  other.take(p1, {.committed = entries[p1]});
  other.take(p0, {.committed = log});
  set(p0, {{p0, "b"}});
  CAF_CHECK_EQUAL(leader.value(p0, "b"), "value of b");
  other.take(p0, {.committed = {entries[p0].back()}});
  CAF_CHECK_EQUAL(other.value(p0, "b"), "");
}

CAF_TEST(damage ends the shared log if a partition may have left it) {
  join();
  node other;
  // Partition 0's note of that.
  std::string note(persistence::partition_bytes, '\0');
  note.append("__kahuna:left:1").append(9, '\0').push_back('\1');
  const auto batch = other.disk->make_batch();
  batch->put(persistence::family::main, note, "damaged");
  CAF_REQUIRE(!other.disk->write(*batch, persistence::sync::no));
  CAF_CHECK(!replica::find_log(p1, replica::begin_of_epoch(1), other.stores[p0].get()));
  other.take(p1, {.committed = entries[p1]});
  CAF_CHECK(other.logs[p0]->fault().has_value());
}

CAF_TEST(a damaged partition gets the entries that it lacks after the next start) {
  join();
  set(p0, {{p1, "c"}});
  set(p0, {{p0, "b"}});
  auto log = entries[p0];
  CAF_REQUIRE_EQUAL(log.size(), 3u);
  log[1].payload = damaged_for(p1, log[1].payload);
  node other;
  other.take(p1, {.committed = entries[p1]});
  other.take(p0, {.committed = log});
  CAF_REQUIRE(other.logs[p0]->fault().has_value());
  other.logs[p0]->prepare_to_flush();
  CAF_REQUIRE(!other.disk->flush());
  CAF_CHECK(other.logs[p0]->take_flushed().inputs.empty());
  other.start();
  other.take(p0, {.committed = entries[p0]});
  CAF_CHECK_EQUAL(other.value(p0, "b") + other.value(p1, "c"), "value of bvalue of c");
}

CAF_TEST(a damaged entry of the shared log does not count as applied) {
  join();
  set(p0, {{p1, "c"}});
  auto log = entries[p0];
  log.back().payload = shared_bytes(log.back().payload.str().substr(0, 5));
  node other;
  other.take(p1, {.committed = entries[p1]});
  other.logs[p0]->take(replica::raft_events{.committed = log}, now);
  const auto outputs = other.logs[p0]->take_ready();
  CAF_CHECK(other.logs[p0]->fault().has_value());
  CAF_CHECK(outputs.raft.applied == log.front().index);
}

CAF_TEST(a partition returns to its own log which begins anew) {
  join();
  set(p0, {{p1, "c"}});
  const raft::configuration members{{n1, n2}, {}, {}, 9};
  auto outputs = leader.logs[p0]->begin_to_return(p1, members, timestamp_at(1'700'000'000'001), now);
  CAF_CHECK_EQUAL(outputs.raft.proposals.size(), 1u);
  CAF_CHECK(!leader.logs[p0]->find(p1)->is_serving());
  commit(p0, std::move(outputs));
  CAF_CHECK(leader.logs[p0]->find(p1) == nullptr);
  const auto* core = leader.logs[p1]->find(p1);
  CAF_REQUIRE(core != nullptr);
  // The former life of its log gives it no leader.
  CAF_CHECK(!core->is_serving());
  CAF_CHECK(core->applied_index() == replica::begin_of_epoch(2));
  // Raft hears of it once it is on disk. Until then it could not tell where a snapshot belongs.
  const replica::snapshot_work opening{{{n2, 1, raft::snapshot_order::what::open, 0}}, {}};
  CAF_CHECK(leader.logs[p1]->take(opening, now).inputs.empty());
  const auto told = leader.logs[p1]->take_flushed();
  CAF_REQUIRE_EQUAL(told.inputs.size(), 1u);
  CAF_CHECK_EQUAL(leader.logs[p1]->take(opening, now).inputs.size(), 1u);
  const auto& start = std::get<raft::snapshot_installed>(told.inputs.front()).start;
  CAF_CHECK(start.members == members);
  entries[p1] = {{start.at.term, start.at.index, raft::entry_kind::no_op, {}}};
  elect(p1, start.at.term + 1);
  set(p1, {{p1, "d"}});
  CAF_CHECK_EQUAL(leader.value(p1, "c") + leader.value(p1, "d"), "value of cvalue of d");
}

CAF_TEST(the answer to a read of an earlier epoch confirms no later read) {
  join();
  elect(p0, term_id{5}, false);
  const auto read = [&] {
    kv::operations work{{}, timestamp_at(1'700'000'000'000)};
    auto& request = work.requests.emplace_back();
    request.origin = ++asked;
    kv::get_request get;
    get.key = "a";
    request.op = std::move(get);
    leader.logs[p0]->find(p1)->step(std::move(work), now);
    const auto outputs = leader.logs[p0]->take_ready();
    CAF_REQUIRE_EQUAL(outputs.raft.reads.size(), 1u);
    return outputs.raft.reads.front().read_id;
  };
  const auto count_answered = [&](std::uint64_t read_id) {
    leader.logs[p0]->take(replica::raft_events{.reads = {{read_id, true, {}}}}, now);
    return leader.logs[p0]->take_ready().replies.size();
  };
  const auto earlier = read();
  const raft::configuration members{{n1, n2}, {}, {}, 9};
  commit(p0, leader.logs[p0]->begin_to_return(p1, members, timestamp_at(1'700'000'000'001), now));
  entries[p1] = {{replica::term_in_epoch(2, {}), replica::begin_of_epoch(2), raft::entry_kind::no_op, {}}};
  elect(p1, replica::term_in_epoch(2, term_id{1}));
  join();
  const auto later = read();
  CAF_CHECK_EQUAL(count_answered(earlier), 0u);
  CAF_CHECK_EQUAL(count_answered(later), 1u);
}

CAF_TEST(one read confirms all partitions except one that was released) {
  join();
  elect(p0, term_id{5}, false);
  auto& log = *leader.logs[p0];
  for (const auto p : {p0, p1}) {
    kv::partition_request request;
    request.origin = p.value + 1;
    request.op = kv::get_request{.key = "a"};
    log.admit(p, {request}, nullptr, timestamp_at(1'700'000'000'000), now);
  }
  const auto reads = log.take_ready().raft.reads;
  CAF_REQUIRE_EQUAL(reads.size(), 1u);
  const auto refused = log.release(p1)->core->take_ready().replies;
  CAF_REQUIRE_EQUAL(refused.size(), 1u);
  CAF_CHECK(refused.front().origin == 2 && std::get<error>(refused.front().response).code == errc::not_leader);
  log.on_confirmed({{p0, term_id{5}}, reads});
  const auto answered = log.take_ready().replies;
  CAF_REQUIRE_EQUAL(answered.size(), 1u);
  CAF_CHECK(answered.front().origin == 1 && std::holds_alternative<kv::get_response>(answered.front().response));
  log.check_invariants();
}

CAF_TEST(ephemeral keys move with their partition) {
  set_ephemeral("e", "a");
  join();
  CAF_CHECK_EQUAL(get_ephemeral("e"), "0 a");
  set_ephemeral("e", "b");
  return_home();
  // Nothing is served in between.
  CAF_CHECK(!leader.logs[p1]->find(p1)->is_serving());
  elect(p1, first_home_term);
  CAF_CHECK_EQUAL(get_ephemeral("e"), "1 b");
  set_ephemeral("e", "c");
  join();
  CAF_CHECK_EQUAL(get_ephemeral("e"), "2 c");
}

CAF_TEST(an ephemeral write that waits for its confirmation is acknowledged before a planned move) {
  for (const auto move : {&fixture::join, &fixture::return_home, &fixture::begin_handover}) {
    fixture one;
    const bool is_shared = move == &fixture::return_home;
    if (is_shared) one.join();
    one.elect(is_shared ? p0 : p1, term_id{5}, false);
    CAF_REQUIRE(!one.ask(kv::set_request{.key = "e", .value = "a", .space = kv::durability::ephemeral}).has_value());
    (one.*move)();
    const auto reply = std::ranges::find(one.leader.replies, one.asked, &kv::partition_reply::origin);
    CAF_REQUIRE(reply != one.leader.replies.end());
    const auto* set = std::get_if<kv::set_response>(&reply->response);
    CAF_CHECK(set != nullptr && set->is_set);
  }
}

CAF_TEST(an ephemeral write is acknowledged once if its confirmation comes before the entry of a move) {
  elect(p1, term_id{5}, false);
  CAF_REQUIRE(!ask(kv::set_request{.key = "e", .value = "a", .space = kv::durability::ephemeral}).has_value());
  auto outputs = leader.logs[p1]->begin_to_leave({7, terms[p0]}, now);
  leader.take(p1, {.reads = {{1, true, {}}}});
  const auto count_replies = [&] { return std::ranges::count(leader.replies, asked, &kv::partition_reply::origin); };
  CAF_CHECK_EQUAL(count_replies(), 1);
  commit(p1, std::move(outputs));
  CAF_CHECK_EQUAL(count_replies(), 1);
}

CAF_TEST(a late write for the log that a partition has left is refused) {
  set_ephemeral("e", "a");
  const auto left = leader.logs[p1]->role_of(p1).term;
  join();
  kv::operations late{{}, timestamp_at(1'700'000'000'000)};
  auto& request = late.requests.emplace_back();
  request.origin = 99;
  request.client = request.sequence = 1;
  request.attempt = 2;
  request.issued_at = late.stamp;
  request.term = left;
  request.op = kv::set_request{.key = "e", .value = "a", .space = kv::durability::ephemeral};
  leader.logs[p0]->find(p1)->step(std::move(late), now);
  const auto outputs = leader.logs[p0]->take_ready();
  CAF_REQUIRE_EQUAL(outputs.replies.size(), 1u);
  const auto* failure = std::get_if<error>(&outputs.replies.front().response);
  CAF_CHECK(failure != nullptr && failure->code == errc::not_leader);
  CAF_CHECK_EQUAL(get_ephemeral("e"), "0 a");
}

CAF_TEST(a partition with ephemeral keys stays in its own log while another node leads the shared one) {
  set_ephemeral("e", "a");
  CAF_CHECK(!leader.logs[p1]->begin_to_leave({7}, now).raft.leaves);
  CAF_CHECK(leader.logs[p1]->find(p1)->is_serving());
  CAF_CHECK_EQUAL(get_ephemeral("e"), "0 a");
}

CAF_TEST(ephemeral keys end if another node may have led the shared log meanwhile) {
  set_ephemeral("e", "a");
  begin_to_join(terms[p0]);
  elect(p0, term_id{6});
  leave();
  CAF_CHECK_EQUAL(get_ephemeral("e"), "-");
  CAF_CHECK_EQUAL(leader.budget->used(), 0u);
}

CAF_TEST(ephemeral keys end if another node may have led the own log first) {
  for (const bool is_other_heard_of : {true, false}) {
    fixture one;
    one.join();
    one.set_ephemeral("e", "a");
    one.return_home();
    CAF_CHECK_GREATER(one.leader.budget->used(), 0u);
    if (is_other_heard_of)
      one.leader.take(p1, {.role = raft::role_change{raft::role_kind::follower, first_home_term, n2, {}}});
    else
      one.commit(p1, {{first_home_term, one.next(p1), raft::entry_kind::no_op, {}}});
    CAF_CHECK_EQUAL(one.leader.budget->used(), 0u);
    one.elect(p1, first_home_term + 1);
    CAF_CHECK_EQUAL(one.get_ephemeral("e"), "-");
    CAF_CHECK_EQUAL(one.leader.budget->used(), 0u);
  }
}

CAF_TEST(ephemeral keys survive elections without a result) {
  join();
  set_ephemeral("e", "a");
  return_home();
  leader.take(p1, {.role = raft::role_change{raft::role_kind::candidate, first_home_term, no_node, {}}});
  leader.take(p1, {.role = raft::role_change{raft::role_kind::follower, first_home_term + 1, no_node, {}}});
  elect(p1, first_home_term + 2);
  CAF_CHECK_EQUAL(get_ephemeral("e"), "0 a");
}

CAF_TEST(a leader copies its ephemeral keys into the log for the next one) {
  for (const bool is_with_writes : {true, false}) {
    fixture one;
    one.set_ephemeral("e", "a");
    one.set_ephemeral("e", "b");
    one.set_ephemeral("f", "c");
    if (is_with_writes) one.propose(p1, "p");
    one.begin_handover();
    CAF_CHECK(!one.leader.logs[p1]->find(p1)->is_serving());
    node other;
    one.elect_other(other);
    CAF_CHECK_EQUAL(one.get_ephemeral_at(other, "e"), "1 b");
    CAF_CHECK_EQUAL(one.get_ephemeral_at(other, "f"), "0 c");
    if (is_with_writes) CAF_CHECK_EQUAL(other.value(p1, "p"), "value of p");
  }
}

CAF_TEST(copied ephemeral keys end once another leadership has begun) {
  set_ephemeral("e", "a");
  begin_handover();
  commit(p1, {{terms[p1] + 1, next(p1), raft::entry_kind::no_op, {}}});
  terms[p1] = terms[p1] + 1;
  node other;
  elect_other(other);
  CAF_CHECK_EQUAL(get_ephemeral_at(other, "e"), "-");
}

CAF_TEST(a leader withdraws its copy before it serves again) {
  set_ephemeral("e", "a");
  begin_handover();
  auto outputs = leader.logs[p1]->take({.handover = raft::handover{terms[p1], 1, false}}, now);
  CAF_REQUIRE(outputs.has_value());
  CAF_CHECK_EQUAL(outputs->raft.proposals.size(), 1u);
  CAF_CHECK(!leader.logs[p1]->find(p1)->is_serving());
  commit(p1, std::move(*outputs));
  leader.take(p1, {.lease = raft::lease_grant{terms[p1], now + std::chrono::hours(1)}});
  CAF_CHECK_EQUAL(get_ephemeral("e"), "0 a");
  node other;
  elect_other(other);
  CAF_CHECK_EQUAL(get_ephemeral_at(other, "e"), "-");
  // It does not try again at once.
  const auto again =
      leader.logs[p1]->take({.handover = raft::handover{terms[p1], 2, true, raft::handover_kind::optional}}, now);
  CAF_CHECK(std::get<raft::handover_prepared>(again->inputs.front()).is_declined);
}

CAF_TEST(a handover with too many ephemeral keys is declined) {
  for (int i = 0; i < 5; ++i) set_ephemeral("e" + std::to_string(i), std::string(1 << 20, 'a'));
  const auto outputs =
      leader.logs[p1]->take({.handover = raft::handover{terms[p1], 1, true, raft::handover_kind::optional}}, now);
  CAF_REQUIRE_EQUAL(outputs->inputs.size(), 1u);
  CAF_CHECK(std::get<raft::handover_prepared>(outputs->inputs.front()).is_declined);
  CAF_CHECK(leader.logs[p1]->find(p1)->is_serving());
}

CAF_TEST(a planned handover goes on without ephemeral keys that are too many) {
  for (int i = 0; i < 5; ++i) set_ephemeral("e" + std::to_string(i), std::string(1 << 20, 'a'));
  begin_handover_of(p1, false);
  node other;
  elect_other(other);
  CAF_CHECK_EQUAL(get_ephemeral_at(other, "e0"), "-");
}

CAF_TEST(a planned handover goes on without ephemeral keys after one that has waited in vain for the disk) {
  join();
  set_ephemeral("e", "a");
  propose(p0, "p");
  auto& log = *leader.logs[p0];
  CAF_CHECK(log.take({.handover = raft::handover{terms[p0], 1, true, raft::handover_kind::planned}}, now)->inputs.empty());
  log.take({.handover = raft::handover{terms[p0], 1, false}}, now);
  const auto again = log.take({.handover = raft::handover{terms[p0], 2, true, raft::handover_kind::planned}}, now);
  CAF_REQUIRE_EQUAL(again->inputs.size(), 1u);
  CAF_CHECK(!std::get<raft::handover_prepared>(again->inputs.front()).is_declined);
}

CAF_TEST(the leader of the shared log copies the ephemeral keys of its partitions) {
  for (const bool is_optional : {true, false})
    for (const bool is_late : {true, false}) {
      fixture one;
      one.join();
      one.set_ephemeral("e", "a");
      one.set_ephemeral("e", "b");
      one.propose(p0, "p");
      one.begin_handover_of(p0, is_optional);
      CAF_CHECK(!one.leader.logs[p0]->find(p1)->is_serving());
      node other;
      one.elect_other(other, p0, is_late);
      CAF_CHECK_EQUAL(one.get_ephemeral_at(other, "e"), "1 b");
      CAF_CHECK_EQUAL(other.value(p0, "p"), "value of p");
    }
}

CAF_TEST(keys that were copied into the shared log end if its leader goes on or another has led) {
  for (const bool is_withdrawn : {true, false}) {
    fixture one;
    one.join();
    one.set_ephemeral("e", "a");
    one.begin_handover_of(p0);
    if (is_withdrawn) {
      auto outputs = one.leader.logs[p0]->take({.handover = raft::handover{one.terms[p0], 1, false}}, now);
      CAF_CHECK(!one.leader.logs[p0]->find(p1)->is_serving());
      one.commit(p0, std::move(*outputs));
      one.leader.take(p0, {.lease = raft::lease_grant{one.terms[p0], now + std::chrono::hours(1)}});
      CAF_CHECK_EQUAL(one.get_ephemeral("e"), "0 a");
    } else {
      one.entries[p0].push_back({++one.terms[p0], one.next(p0), raft::entry_kind::no_op, {}});
    }
    node other;
    one.elect_other(other, p0);
    CAF_CHECK_EQUAL(one.get_ephemeral_at(other, "e"), "-");
  }
}

CAF_TEST(ephemeral keys are dropped if no leader is elected in time) {
  set_ephemeral("e", "a");
  join();
  return_home();
  const auto end = now + replica::handover_keys::timeout;
  static_cast<void>(leader.logs[p1]->go_on_storing(end - duration(1)));
  CAF_CHECK_GREATER(leader.budget->used(), 0u);
  static_cast<void>(leader.logs[p1]->go_on_storing(end));
  CAF_CHECK_EQUAL(leader.budget->used(), 0u);
  elect(p1, first_home_term);
  CAF_CHECK_EQUAL(get_ephemeral("e"), "-");
}

CAF_TEST(prepared transactions of ephemeral keys move with their partition) {
  const txn::transaction_id id{timestamp_at(1'700'000'000'000), 7, 1};
  const auto participant = [&](kv::participant_body body) {
    return kv::participant_request{p1, id, term_id{4}, p0, 1'700'000'009'000, std::move(body)};
  };
  set_ephemeral("read", "a");
  set_ephemeral("written", "a");
  const auto seen = ask(participant(kv::participant_read{kv::durability::ephemeral, "read"}));
  CAF_REQUIRE(seen.has_value());
  const auto& newest = std::get<kv::read_answer>(std::get<kv::participant_response>(*seen)).newest;
  CAF_REQUIRE(newest.has_value());
  kv::participant_prepare prepare;
  prepare.seen.keys.push_back({kv::durability::ephemeral, "read", true, newest->revision, false, newest->modified, true});
  kv::intended_write write{kv::durability::ephemeral, "written", {}};
  write.version.revision = 1;
  write.version.value = "b";
  prepare.writes.push_back(write);
  ask(participant(std::move(prepare)));
  CAF_REQUIRE_EQUAL(leader.logs[p1]->find(p1)->look().promises, 1u);
  join();
  // Neither can be changed, nor can the second be read, before the outcome is known.
  CAF_CHECK(!ask(kv::set_request{.key = "read", .value = "c", .space = kv::durability::ephemeral}));
  CAF_CHECK(!ask(kv::get_request{.key = "written", .space = kv::durability::ephemeral}));
  ask(participant(kv::participant_resolve{timestamp_at(1'700'000'000'500)}));
  CAF_CHECK_EQUAL(get_ephemeral("written"), "1 b");
  CAF_CHECK_EQUAL(get_ephemeral("read"), "1 c");
}

CAF_TEST(a partition changes its leader or log when its transactions have ended) {
  constexpr auto timeout = std::chrono::seconds(3);
  enum class end : std::uint8_t { commit, timeout };
  for (const auto how : {end::commit, end::timeout}) {
    fixture one(timeout);
    const auto participant = [&](kv::participant_body body) {
      const txn::transaction_id id{timestamp_at(1'700'000'000'000), 7, 1};
      return kv::participant_request{p1, id, term_id{4}, p0, 1'700'000'009'000, std::move(body)};
    };
    kv::participant_prepare prepare;
    prepare.writes.push_back({kv::durability::persistent, "a", {}});
    one.ask(participant(std::move(prepare)));
    auto& log = *one.leader.logs[p1];
    const auto declined = log.take({.handover = raft::handover{one.terms[p1], 1, true, raft::handover_kind::optional}}, now);
    CAF_CHECK(std::get<raft::handover_prepared>(declined->inputs.front()).is_declined);
    CAF_CHECK(!log.begin_to_leave({7, one.terms[p0]}, now).raft.leaves);
    CAF_CHECK(log.find(p1)->is_serving());
    if (how == end::commit) {
      one.ask(participant(kv::participant_resolve{timestamp_at(1'700'000'000'500)}));
      static_cast<void>(log.go_on_storing(now));
    } else {
      static_cast<void>(log.go_on_storing(now + timeout - duration(1)));
      CAF_CHECK(log.find(p1)->is_serving());
      static_cast<void>(log.go_on_storing(now + timeout));
    }
    CAF_CHECK(!log.find(p1)->is_serving());
    CAF_CHECK(log.take_ready().raft.leaves.has_value() || how == end::commit);
  }
}

CAF_TEST(a return to the own log and a planned handover wait for transactions) {
  constexpr auto timeout = std::chrono::seconds(3);
  fixture one(timeout);
  one.join();
  auto& log = *one.leader.logs[p0];
  kv::participant_prepare prepare;
  prepare.writes.push_back({kv::durability::persistent, "a", {}});
  const txn::transaction_id id{timestamp_at(1'700'000'000'000), 7, 1};
  one.ask(kv::participant_request{p1, id, log.role_of(p1).term, p0, 1'700'000'009'000, std::move(prepare)});
  const auto declined = log.take({.handover = raft::handover{one.terms[p0], 1, true, raft::handover_kind::planned}}, now);
  CAF_CHECK(std::get<raft::handover_prepared>(declined->inputs.front()).is_declined);
  const auto returns_at = [&](instant at) {
    return !log.begin_to_return(p1, {{n1, n2}, {}, {}, 9}, timestamp_at(1'700'000'000'001), at).raft.proposals.empty();
  };
  CAF_CHECK(!returns_at(now));
  CAF_CHECK(!returns_at(now + timeout - duration(1)));
  CAF_CHECK(log.find(p1)->is_serving());
  CAF_CHECK(returns_at(now + timeout));
}

CAF_TEST(a return does not abort a transaction because an earlier one was open) {
  constexpr auto timeout = std::chrono::seconds(3);
  fixture one(timeout);
  one.join();
  auto& log = *one.leader.logs[p0];
  // Each attempt meets a new transaction, which then commits.
  for (std::uint64_t attempt = 0; attempt <= 4; ++attempt) {
    const auto at = now + std::chrono::seconds(4 * attempt);
    const auto participant = [&](kv::participant_body body) {
      const txn::transaction_id id{timestamp_at(1'700'000'000'000), 7, attempt + 1};
      return kv::participant_request{p1, id, log.role_of(p1).term, p0, 1'700'000'009'000, std::move(body)};
    };
    kv::participant_prepare prepare;
    prepare.writes.push_back({kv::durability::persistent, "a" + std::to_string(attempt), {}});
    one.ask(participant(std::move(prepare)));
    const auto outputs = log.begin_to_return(p1, {{n1, n2}, {}, {}, 9}, timestamp_at(1'700'000'000'001), at);
    CAF_CHECK_EQUAL(outputs.raft.proposals.empty(), attempt < 4);
    if (attempt == 4) break;
    one.ask(participant(kv::participant_resolve{timestamp_at(1'700'000'000'500 + attempt)}));
    static_cast<void>(log.go_on_storing(at + std::chrono::seconds(1)));
  }
}

CAF_TEST(a restart continues from the last flush) {
  set(p1, {{p1, "a"}});
  join();
  set(p0, {{p0, "b"}, {p1, "c"}});
  leader.logs[p0]->prepare_to_flush();
  CAF_REQUIRE(!leader.disk->flush());
  set(p0, {{p1, "d"}});
  leader.disk->lose_unsynced();
  leader.start();
  CAF_CHECK_EQUAL(leader.value(p1, "c") + leader.value(p1, "d"), "value of c");
  // All of it again: what was applied is skipped.
  leader.take(p0, {.committed = entries[p0]});
  CAF_CHECK_EQUAL(leader.value(p1, "c") + leader.value(p1, "d"), "value of cvalue of d");
}

CAF_TEST(a log that its partition has left keeps only the last entry) {
  const auto flush = [&](partition_id log) {
    leader.logs[log]->prepare_to_flush();
    CAF_REQUIRE(!leader.disk->flush());
    const auto outputs = leader.logs[log]->take_flushed();
    return outputs.inputs.empty() ? raft::flushed{} : std::get<raft::flushed>(outputs.inputs.front());
  };
  set(p1, {{p1, "a"}});
  CAF_CHECK_EQUAL(flush(p1).partitions, 1u);
  join();
  const auto last = entries[p1].back();
  const auto check_left = [&] {
    const auto left = flush(p1);
    CAF_CHECK_EQUAL(left.upto, last.index - 1);
    CAF_CHECK_EQUAL(left.partitions, 0u);
  };
  check_left();
  CAF_CHECK_EQUAL(flush(p0).partitions, 2u);
  // After a restart it is known once Raft has handed out that entry again.
  leader.disk->lose_unsynced();
  leader.start();
  CAF_CHECK_EQUAL(flush(p1).upto, log_index{});
  leader.take(p1, {.committed = {last}});
  check_left();
}

CAF_TEST(a snapshot of the shared log has all that it carries) {
  set(p1, {{p1, "a"}});
  join();
  set(p0, {{p0, "b"}, {p1, "c"}});
  const auto pieces = snapshot_of(leader);
  node other;
  // Its own log has not brought the partition here yet.
  auto outputs = other.logs[p0]->take(replica::snapshot_work{{}, pieces}, now);
  CAF_CHECK(outputs.installed.empty());
  other.take(p1, {.committed = entries[p1]});
  CAF_CHECK_EQUAL(other.value(p0, "b"), "value of b");
  CAF_CHECK_EQUAL(other.value(p1, "a") + other.value(p1, "c"), "value of avalue of c");
  CAF_CHECK(other.logs[p0]->is_installing());
}

CAF_TEST(a partition that lacks entries after a snapshot returns to its own log without later ones) {
  node other;
  leave_behind(other);
  const raft::configuration members{{n1, n2}, {}, {}, 9};
  commit(p0, leader.logs[p0]->begin_to_return(p1, members, timestamp_at(1'700'000'000'001), now));
  other.take(p0, {.committed = entries[p0]});
  CAF_CHECK_EQUAL(other.value(p0, "b"), "value of b");
  CAF_CHECK_EQUAL(other.value(p1, "c") + other.value(p1, "d"), "");
  // Its own log has a leader with the newer state.
  CAF_CHECK(other.logs[p0]->find(p1) == nullptr);
  CAF_CHECK(other.logs[p1]->find(p1) != nullptr);
}

CAF_TEST(a partition that lacks entries is complete after a snapshot that includes it) {
  node other;
  leave_behind(other);
  set(p0, {{p0, "e"}, {p1, "f"}});
  auto outputs = other.logs[p0]->take(replica::snapshot_work{{}, snapshot_of(leader)}, now);
  CAF_CHECK_EQUAL(outputs.installed.size(), 2u);
  other.pass_on(outputs);
  CAF_CHECK_EQUAL(other.value(p1, "c") + other.value(p1, "d") + other.value(p1, "f"), "value of cvalue of dvalue of f");
  // It may lead.
  const auto index = next(p0);
  const auto term = terms[p0] + 1;
  other.take(p0, {.role = raft::role_change{raft::role_kind::leader, term, n2, index}});
  other.take(p0, {.committed = {{term, index, raft::entry_kind::no_op, {}}}});
  CAF_CHECK(other.logs[p0]->find(p1)->is_serving());
}

CAF_TEST(a new voter gets a snapshot only when every guest has an entry in the log) {
  constexpr node_id added{3};
  leader.raft_state.members = {{n1, n2}, {}, {added}, 0};
  auto& log = *leader.logs[p0];
  const auto opens = [&](std::uint64_t transfer) {
    return !log.take(replica::snapshot_work{{{added, transfer, raft::snapshot_order::what::open, 0}}, {}}, now).inputs.empty();
  };
  CAF_CHECK(!opens(1));
  CAF_CHECK(!log.prepare_to_change_voters({n1, added}, {p1}));
  // The change can be taken back without the guest.
  CAF_CHECK(log.prepare_to_change_voters({n1, n2}, {p1}));
  CAF_CHECK(!opens(2));
  join();
  CAF_CHECK(!log.prepare_to_change_voters({n1, added}, {p1}));
  commit(p0, log.take_ready());
  CAF_CHECK_EQUAL(log.find(p1)->applied_index(), replica::begin_of_epoch(1) + 1);
  CAF_CHECK(log.prepare_to_change_voters({n1, added}, {p1}));
  CAF_CHECK(opens(3));
  elect(p0, term_id{5});
  CAF_CHECK(!opens(4));
}

CAF_TEST_FIXTURE_SCOPE_END()
