// The client's logic against hand-made nodes, in virtual time.
#define CAF_SUITE client_core
#include "caf/test/unit_test.hpp"

#include <map>

#include "core/api/operation_routing.hpp"
#include "core/base/refusals.hpp"
#include "tests/unit/client/client_core_fixture.hpp"

using namespace kahuna;
using namespace kahuna::client;
using std::chrono::milliseconds;

namespace {

using fixture = tests::client_core_fixture;

}  // namespace

CAF_TEST_FIXTURE_SCOPE(client_core_tests, fixture)

CAF_TEST(nothing is sent before a node has said welcome) {
  const auto t = submit(set("k"));
  CAF_CHECK(requests.empty());
  CAF_CHECK(!core->has_met_cluster());
  open(0, 1);
  CAF_CHECK(core->has_met_cluster());
  CAF_REQUIRE_EQUAL(requests.size(), 1u);
  CAF_CHECK(requests[0].request.issued_at != timestamp{});
  reply(0, requests[0].request.sequence, kv::set_response{true, 0, {}});
  CAF_CHECK_EQUAL(answer(t), "answered");
}

CAF_TEST(each member is dialed once) {
  fixture with_two({"localhost:1", "h:2"});
  CAF_CHECK_EQUAL(with_two.dialed.size(), 2u);
  with_two.open(0, 1);  // under another address than the map's
  CAF_REQUIRE_EQUAL(with_two.dialed.size(), 3u);
  CAF_CHECK_EQUAL(with_two.dialed[2].second, "h:3");
  with_two.open(1, 2);
  with_two.open(2, 3);
  CAF_CHECK_EQUAL(with_two.dialed.size(), 3u);
}

CAF_TEST(members that come are dialed and those that are gone are left) {
  open_all();
  auto newer = map;
  newer.version = 2;
  newer.members.push_back({newer.next_node, "n4", "h:4", {}, routing::member_state::active, {}});
  ++newer.next_node;
  core->map_came({2, newer}, now);
  auto ready = core->take_ready();
  CAF_REQUIRE_EQUAL(ready.connect.size(), 1u);
  CAF_CHECK_EQUAL(ready.connect[0].second, "h:4");
  // Older news, and what is none.
  core->map_came({1, map}, now);
  core->map_came({3, std::nullopt}, now);
  CAF_CHECK_EQUAL(core->map()->version, 2u);
  auto broken = newer;
  broken.version = 9;
  broken.placements.clear();
  core->map_came({9, broken}, now);
  CAF_CHECK_EQUAL(core->map()->version, 2u);

  lead(2, 1);
  const auto t = submit(set("k"));
  CAF_CHECK_EQUAL(requests.back().slot, 1u);
  const auto first = requests.back().request;
  newer.version = 3;
  newer.members.erase(newer.members.begin() + 1);
  for (auto& held : newer.placements) held.voters = {node_id{1}, node_id{3}};
  core->map_came({3, newer}, now);
  ready = core->take_ready();
  CAF_REQUIRE_EQUAL(ready.disconnect.size(), 1u);
  CAF_CHECK_EQUAL(ready.disconnect[0], 1u);
  // What was there goes elsewhere, under its identity.
  CAF_REQUIRE_EQUAL(ready.send.size(), 1u);
  CAF_CHECK(ready.send[0].first != 1u);
  CAF_CHECK_EQUAL(ready.send[0].second.requests[0].sequence, first.sequence);
  CAF_CHECK_EQUAL(answer(t), "none");
  core->check_invariants();
}

CAF_TEST(a member that has moved is dialed where it is) {
  open_all();
  auto newer = map;
  newer.version = 2;
  newer.members[1].address = "i:2";
  newer.members[2].address = "i:3";
  lose(2);
  dialed.clear();
  core->map_came({2, newer}, now);
  auto ready = core->take_ready();
  // One is dialed anew at once. The other one is served over the connection that is there, and then dialed where it is.
  CAF_REQUIRE_EQUAL(ready.connect.size(), 1u);
  CAF_CHECK_EQUAL(ready.connect[0].second, "i:3");
  CAF_CHECK((ready.disconnect == std::vector<node_slot>{2}));
  core->node_lost(1, {errc::unavailable, "broke"}, false, now);
  ready = core->take_ready();
  CAF_REQUIRE_EQUAL(ready.connect.size(), 1u);
  CAF_CHECK_EQUAL(ready.connect[0].second, "i:2");
  CAF_CHECK((ready.disconnect == std::vector<node_slot>{1}));
  core->check_invariants();
}

CAF_TEST(requests go to the leader and anywhere where none is known) {
  open(0, 1);
  static_cast<void>(submit(set("k")));
  CAF_CHECK_EQUAL(requests.back().slot, 0u);
  open_all();
  lead(3, 2);
  static_cast<void>(submit(set("k")));
  CAF_CHECK_EQUAL(requests.back().slot, 2u);
  lead(2, 1);  // old news
  static_cast<void>(submit(set("k")));
  CAF_CHECK_EQUAL(requests.back().slot, 2u);
}

CAF_TEST(a node that does not lead makes the request wait and try again under its identity) {
  open_all();
  const auto t = submit(set("k"));
  const auto first = requests.back().request;
  reply(0, first.sequence, fails(errc::not_leader));
  const auto count = requests.size();
  pass(milliseconds(200));
  CAF_REQUIRE(requests.size() > count);
  const auto again = requests.back().request;
  CAF_CHECK_EQUAL(again.sequence, first.sequence);
  CAF_CHECK(again.issued_at == first.issued_at);
  CAF_CHECK(std::get<kv::set_request>(again.op) == std::get<kv::set_request>(first.op));
  CAF_CHECK_EQUAL(answer(t), "none");
}

CAF_TEST(a request gets a new time only if it is refused as too far ahead and cannot have been applied) {
  const auto ahead = timestamp_at(1'700'003'600'000);
  auto said = welcome_of(1);
  said.now = ahead;
  core->node_opened(0, said, now);
  lead(1, 1);
  for (const auto* key : {"refused", "unknown", "other"}) static_cast<void>(submit(set(key)));
  const auto refused = requests.at(0).request.sequence;
  const auto unknown = requests.at(1).request.sequence;
  const auto other = requests.at(2).request.sequence;
  reply(0, unknown, fails(errc::leadership_lost));
  pass(milliseconds(200));
  for (const auto sequence : {refused, unknown}) reply(0, sequence, request_ahead());
  reply(0, other, fails(errc::unavailable));
  requests.clear();
  pass(milliseconds(200));
  CAF_REQUIRE_EQUAL(requests.size(), 3u);
  for (const auto& [slot, again] : requests)
    CAF_CHECK(again.sequence == refused ? unix_ms(again.issued_at) < 1'700'000'001'000 : again.issued_at == ahead);
}

CAF_TEST(an ephemeral write that may have been applied is not tried at another leader) {
  open_all();
  const auto ephemeral_set = [] {
    auto op = set("k");
    std::get<kv::set_request>(op).space = kv::durability::ephemeral;
    return op;
  };
  const auto unanswered = submit(ephemeral_set());
  CAF_CHECK_EQUAL(requests.back().request.term, term_id{1});
  const auto refused = submit(ephemeral_set());
  const auto refused_sequence = requests.back().request.sequence;
  reply(0, refused_sequence, fails(errc::not_leader));
  reply(0, requests.front().request.sequence, fails(errc::leadership_lost));
  CAF_CHECK_EQUAL(answer(unanswered), "none");
  lead(2, 5);
  // What was sent and not refused was maybe applied; what was refused was not, and is meant for the new leader now.
  CAF_CHECK_EQUAL(answer(unanswered), "timeout");
  CAF_CHECK_EQUAL(answer(refused), "none");
  CAF_CHECK_EQUAL(requests.back().request.sequence, refused_sequence);
  CAF_CHECK_EQUAL(requests.back().request.term, term_id{5});
  // A persistent one goes on.
  const auto persistent = submit(set("k"));
  CAF_CHECK_EQUAL(requests.back().request.term, term_id{});
  reply(1, requests.back().request.sequence, fails(errc::leadership_lost));
  lead(3, 6);
  CAF_CHECK_EQUAL(answer(persistent), "none");
}

// If it named no leader, the next one could take it again after the first one has applied it (docs/internals/partitions.md).
CAF_TEST(an ephemeral write waits until a leader is known that it can be meant for) {
  open(0, 1);
  auto op = set("k");
  std::get<kv::set_request>(op).space = kv::durability::ephemeral;
  const auto write = submit(op);
  const auto in_vain = submit(op, milliseconds(300));
  const auto before = requests.size();
  const auto read = submit(get("k"));
  CAF_CHECK_EQUAL(requests.size(), before + 1);
  reply(0, requests.back().request.sequence, kv::get_response{});
  CAF_CHECK_EQUAL(answer(read), "answered");
  pass(milliseconds(500));
  CAF_CHECK_EQUAL(requests.size(), before + 1);
  CAF_CHECK_EQUAL(answer(in_vain), "unavailable");
  lead(1, 4);
  CAF_REQUIRE_EQUAL(requests.size(), before + 2);
  CAF_CHECK_EQUAL(requests.back().request.term, term_id{4});
  CAF_CHECK_EQUAL(answer(write), "none");
}

CAF_TEST(news of a leader makes what waits try at once) {
  open_all();
  static_cast<void>(submit(set("k")));
  reply(0, requests.back().request.sequence, fails(errc::not_leader));
  const auto count = requests.size();
  lead(2, 2);
  CAF_CHECK_EQUAL(requests.size(), count + 1);
  CAF_CHECK_EQUAL(requests.back().slot, 1u);
}

CAF_TEST(a refusal that was on its way when news of a leader came is no reason to pause) {
  open_all();
  const auto t = submit(set("k"));
  const auto sequence = requests.back().request.sequence;
  reply(0, sequence, fails(errc::not_leader));
  pass(milliseconds(200));
  while (requests.back().slot != 1) {  // until it is asked who is elected just then
    reply(requests.back().slot, sequence, fails(errc::not_leader));
    pass(milliseconds(200));
  }
  lead(2, 2);
  const auto count = requests.size();
  reply(1, sequence, fails(errc::not_leader));
  CAF_REQUIRE_EQUAL(requests.size(), count + 1);
  CAF_CHECK_EQUAL(requests.back().slot, 1u);
  // The next refusal is of that leader.
  reply(1, sequence, fails(errc::not_leader));
  CAF_CHECK_EQUAL(requests.size(), count + 1);
  CAF_CHECK_EQUAL(answer(t), "none");
}

CAF_TEST(a write whose connection broke is tried elsewhere and ends unknown) {
  open_all();
  const auto t = submit(set("k"), milliseconds(500));
  const auto sequence = requests.back().request.sequence;
  lose(0);
  CAF_CHECK_EQUAL(requests.back().request.sequence, sequence);
  CAF_CHECK(requests.back().slot != 0u);
  lose(1);
  lose(2);
  CAF_CHECK_EQUAL(answer(t), "none");
  pass(milliseconds(600));
  CAF_CHECK_EQUAL(answer(t), "timeout");
}

CAF_TEST(what was never sent or only refused ends as not applied) {
  open_all();
  const auto refused = submit(set("k"), milliseconds(300));
  reply(0, requests.back().request.sequence, fails(errc::unavailable));
  lose(0);
  lose(1);
  lose(2);
  const auto unsent = submit(set("k"), milliseconds(300));
  pass(milliseconds(400));
  CAF_CHECK_EQUAL(answer(refused), "unavailable");
  CAF_CHECK_EQUAL(answer(unsent), "unavailable");
}

CAF_TEST(a read that nobody answers ends as not applied) {
  open_all();
  const auto t = submit(get("k"), milliseconds(300));
  pass(milliseconds(400));
  CAF_CHECK_EQUAL(answer(t), "unavailable");
}

CAF_TEST(an attempt that is not answered within a second is tried at another node) {
  open_all();
  static_cast<void>(submit(set("k")));
  CAF_CHECK_EQUAL(requests.back().slot, 0u);
  CAF_CHECK_EQUAL(requests.back().request.budget_ms, 1000u);
  pass(milliseconds(1100));
  CAF_CHECK(requests.back().slot != 0u);
  // It was silent; once it says something it is asked again.
  const auto t = submit(get("k"));
  CAF_CHECK(requests.back().slot != 0u);
  reply(0, 999'999, kv::get_response{});
  static_cast<void>(submit(get("k")));
  CAF_CHECK_EQUAL(requests.back().slot, 0u);
  CAF_CHECK_EQUAL(answer(t), "none");
}

CAF_TEST(news of a new leader ends the attempts at the silent one) {
  open_all();
  static_cast<void>(submit(set("k")));
  const auto ephemeral = submit(kv::set_request{.key = "e", .space = kv::durability::ephemeral});
  lead(1, 1);
  pass(milliseconds(300));
  CAF_CHECK_EQUAL(requests.size(), 2u);
  lead(2, 2);
  pass(milliseconds(100));
  CAF_REQUIRE_EQUAL(requests.size(), 3u);
  CAF_CHECK(requests.back().slot == 1u && requests.back().request.sequence == requests.front().request.sequence);
  CAF_CHECK_EQUAL(answer(ephemeral), "none");
}

CAF_TEST(a late answer of an earlier attempt is an answer and a late refusal is none) {
  open_all();
  const auto t = submit(set("k"));
  const auto sequence = requests.back().request.sequence;
  pass(milliseconds(1100));
  const auto elsewhere = requests.back().slot;
  CAF_REQUIRE(elsewhere != 0u);
  const auto count = requests.size();
  reply(0, sequence, fails(errc::not_leader));
  CAF_CHECK_EQUAL(requests.size(), count);  // the attempt elsewhere goes on
  CAF_CHECK_EQUAL(answer(t), "none");
  reply(0, sequence, kv::set_response{true, 0, {}});
  CAF_CHECK_EQUAL(answer(t), "answered");
  reply(elsewhere, sequence, kv::set_response{true, 0, {}});  // and once is enough
}

CAF_TEST(of a refused write only the last attempt counts) {
  open_all();
  const auto t = submit(set("k"));
  const auto sequence = requests.back().request.sequence;
  CAF_CHECK_EQUAL(requests.back().request.attempt, 1u);
  reply(0, sequence, fails(errc::leadership_lost));
  pass(milliseconds(150));
  CAF_REQUIRE_EQUAL(requests.back().request.attempt, 2u);
  const auto slot = requests.back().slot;
  reply_to(slot, sequence, 1, kv::set_response{});
  CAF_CHECK_EQUAL(answer(t), "none");
  reply_to(slot, sequence, 2, kv::set_response{});
  CAF_CHECK_EQUAL(answer(t), "answered");
}

// Found by simulation: the client said that nothing was deleted, and its second attempt deleted a key.
CAF_TEST(a late answer to the first attempt of an etcd write is ignored and that of a retry counts) {
  open_all();
  const auto t = submit(kv::etcd_write_request{kv::etcd_method::delete_range, "x"});
  const auto sent = requests.back();
  pass(milliseconds(2200));
  CAF_REQUIRE_EQUAL(requests.size(), 3u);
  reply_to(sent.slot, sent.request.sequence, 1, kv::etcd_response{.revision = 2});
  CAF_CHECK_EQUAL(answer(t), "none");
  reply_to(requests[1].slot, sent.request.sequence, 2, kv::etcd_response{.revision = 9});
  CAF_REQUIRE_EQUAL(answer(t), "answered");
  CAF_CHECK_EQUAL(std::get<kv::etcd_response>(answers.at(t)).revision, 9);
}

// Found by simulation: every backup failed while the times of two leaders were more than half a second apart.
CAF_TEST(a moment that a node has told is awaited at a node whose clock is behind) {
  open_all();
  const auto reply_last = [&](kv::operation_response response) {
    reply(requests.back().slot, requests.back().request.sequence, std::move(response));
  };
  const auto moment = timestamp_at(1'700'000'002'000);
  static_cast<void>(submit(kv::read_clock_request{}));
  reply_last(kv::clock_response{moment});

  const auto read = submit(kv::exists_request{.key = "k", .as_of = moment});
  reply_last(moment_in_future());
  pass(milliseconds(200));
  CAF_CHECK_EQUAL(requests.back().request.attempt, 2u);
  reply_last(kv::exists_response{});
  CAF_CHECK_EQUAL(answer(read), "answered");

  const auto too_early = submit(kv::exists_request{.key = "k", .as_of = moment + 1});
  reply_last(moment_in_future());
  CAF_CHECK_EQUAL(answer(too_early), "invalid_argument");
  const auto starts_too_late = submit(kv::changes_request{.name = "k", .after = moment + 1});
  reply_last(position_in_future());
  CAF_CHECK_EQUAL(answer(starts_too_late), "invalid_argument");

  const auto watch = submit(kv::changes_request{.name = "k", .after = moment}, milliseconds(500));
  reply_last(position_in_future());
  pass(milliseconds(600));
  CAF_REQUIRE_EQUAL(answer(watch), "unavailable");
  CAF_CHECK(std::get<error>(answers.at(watch)).message.ends_with(clocks_differ().message));
}

CAF_TEST(errors that mean something are answers) {
  open_all();
  for (const auto code : {errc::invalid_argument, errc::data_corrupted, errc::overloaded, errc::permission_denied, errc::internal}) {
    const auto t = submit(set("k"));
    reply(0, requests.back().request.sequence, fails(code));
    CAF_CHECK_EQUAL(answer(t), to_string(code));
  }
}

CAF_TEST(an outcome that was lost is asked for until the deadline) {
  open_all();
  const auto t = submit(set("k"), milliseconds(800));
  reply(0, requests.back().request.sequence, fails(errc::leadership_lost));
  pass(milliseconds(150));
  // Not applied, says one that is overloaded; but the first attempt may have been.
  reply(requests.back().slot, requests.back().request.sequence, fails(errc::overloaded));
  CAF_CHECK_EQUAL(answer(t), "none");
  pass(milliseconds(800));
  CAF_CHECK_EQUAL(answer(t), "timeout");
}

CAF_TEST(a write that may have been applied ends unknown where its user is refused after that) {
  open_all();
  for (const auto code : {errc::permission_denied, errc::unauthenticated, errc::data_corrupted}) {
    const auto written = submit(set("k"));
    const auto sequence = requests.back().request.sequence;
    reply(0, sequence, fails(errc::leadership_lost));
    pass(milliseconds(150));
    CAF_REQUIRE_EQUAL(requests.back().request.attempt, 2u);
    const auto slot = requests.back().slot;
    reply_to(slot, sequence, 1, fails(code));  // late, and of the attempt before
    CAF_CHECK_EQUAL(answer(written), "none");
    reply_to(slot, sequence, 2, fails(code));
    CAF_CHECK_EQUAL(answer(written), "timeout");

    const auto unapplied = submit(set("k"));
    const auto again = requests.back().request.sequence;
    reply(0, again, fails(errc::unavailable));
    pass(milliseconds(150));
    reply(requests.back().slot, again, fails(code));
    CAF_CHECK_EQUAL(answer(unapplied), to_string(code));
  }
}

CAF_TEST(the floor is the oldest open write of the partition) {
  open_all();
  std::string other;  // a key of another partition than "k"
  for (int i = 0; other.empty(); ++i)
    if (routing::partition_of_key(map, "o" + std::to_string(i)) != routing::partition_of_key(map, "k")) other = "o" + std::to_string(i);
  static_cast<void>(submit(set("k")));
  const auto first = requests.back().request.sequence;
  CAF_CHECK_EQUAL(requests.back().request.floor, first);
  static_cast<void>(submit(get("k")));
  static_cast<void>(submit(set(other)));
  CAF_CHECK_EQUAL(requests.back().request.floor, requests.back().request.sequence);
  static_cast<void>(submit(set("k")));
  const auto second = requests.back().request.sequence;
  CAF_CHECK_EQUAL(requests.back().request.floor, first);
  reply(0, first, kv::set_response{true, 0, {}});
  static_cast<void>(submit(set("k")));
  CAF_CHECK_EQUAL(requests.back().request.floor, second);
}

CAF_TEST(batches are bounded by bytes and count) {
  open_all();
  frames = 0;
  for (int i = 0; i < 10; ++i) core->submit(++token, set("k", 300'000), milliseconds(1000), now);
  drain();
  CAF_CHECK_EQUAL(requests.size(), 10u);
  CAF_CHECK_EQUAL(frames, 3u);
  frames = 0;
  for (int i = 0; i < 2500; ++i) core->submit(++token, get("k"), milliseconds(1000), now);
  drain();
  CAF_CHECK_EQUAL(frames, 3u);
}

CAF_TEST(a partition that is not there is a mistake of the caller) {
  open_all();
  kv::scan_by_prefix_request scan;
  scan.prefix = "a";
  scan.partition = partition_id{4};
  CAF_CHECK_EQUAL(answer(submit(scan)), "invalid_argument");
}

CAF_TEST(what no node would take is refused here) {
  open_all();
  CAF_CHECK_EQUAL(answer(submit(set("k", (1 << 20) + 1))), "invalid_argument");
  CAF_CHECK_EQUAL(answer(submit(set("", 1))), "invalid_argument");
  CAF_CHECK(requests.empty());
  CAF_CHECK_EQUAL(answer(submit(set("k", 1 << 20))), "none");
}

CAF_TEST(a node of another cluster is not listened to) {
  open(0, 1);
  auto said = welcome_of(2);
  CAF_CHECK(!core->objection_to(1, said));
  ++said.map.cluster_id;
  const auto objection = core->objection_to(1, said);
  CAF_REQUIRE(objection.has_value());
  CAF_CHECK_EQUAL(objection->message, "h:2 belongs to another cluster than the other endpoints");
}

CAF_TEST(a client follows its endpoint to another installation only once its own is gone) {
  open_all();
  const auto written = submit(set("k")), read = submit(get("k"));
  auto stranger = welcome_of(1);
  stranger.incarnation = 77;
  for (const node_slot slot : {0u, 1u, 2u, 1u, 2u}) {
    if (slot != 0) CAF_CHECK(core->node_answered(0, stranger, now).has_value());
    lose(slot);
  }
  CAF_CHECK(core->node_answered(1, stranger, now).has_value());  // this address was only learned
  CAF_REQUIRE(!core->node_answered(0, stranger, now));
  requests.clear();
  core->node_opened(0, stranger, now);
  drain();
  CAF_CHECK_EQUAL(answer(written), "timeout");
  CAF_CHECK_EQUAL(answer(read), "none");
  CAF_CHECK_EQUAL(requests.size(), 1u);
  CAF_CHECK(core->objection_to(0, welcome_of(1)).has_value());
}

CAF_TEST(a client leaves a standby once its endpoint leads elsewhere) {
  open_all();
  submit(get("k"));
  reply(0, requests.back().request.sequence, closed_as_standby());
  const auto [scout, address] = dialed.back();
  CAF_REQUIRE_EQUAL(address, "h:1");
  auto said = welcome_of(1);
  CAF_CHECK(core->node_answered(scout, said, now).has_value());
  said.incarnation = 77;
  CAF_REQUIRE(!core->node_answered(scout, said, now));
  core->node_opened(scout, said, now);
  const auto ready = core->take_ready();
  CAF_CHECK(ready.followed.has_value());
  CAF_CHECK(ready.send.size() == 1 && ready.send.front().first == scout);
}

CAF_TEST(a standby that refuses and answers in turn needs only one scout) {
  open_all();
  for (int round = 0; round < 3; ++round) {
    submit(get("refused"));
    dialed.clear();
    reply(0, requests.back().request.sequence, closed_as_standby());
    CAF_REQUIRE_EQUAL(dialed.size(), 1u);
    CAF_CHECK_EQUAL(dialed.back().first, 3u);
    submit(get("answered"));
    reply(0, requests.back().request.sequence, kv::get_response{});
  }
}

CAF_TEST(the address of a balancer is dialed again after its node was removed) {
  fixture f({"balancer:1"});
  f.open(0, 2);
  f.map.version = 2;
  f.map.members.erase(f.map.members.begin() + 1);
  for (auto& held : f.map.placements) held.voters = {node_id{1}, node_id{3}};
  f.core->map_came({2, f.map}, f.now);
  f.drain();
  CAF_CHECK_EQUAL(f.dialed.back().second, "balancer:1");
}

// Its key may be in others' hands, and the map that comes from there is theirs.
CAF_TEST(a node that was removed is not listened to where nodes have certificates) {
  for (const bool is_certified : {false, true}) {
    fixture f({"h:1", "x:2"}, is_certified);
    const auto said = f.welcome_of(2);
    CAF_CHECK(!f.core->objection_to(1, said));  // there is nothing to judge it by yet
    auto& newer = f.map;
    newer.version = 2;
    newer.members.erase(newer.members.begin() + 1);
    newer.former.push_back({node_id{2}, "n2"});
    for (auto& held : newer.placements) held.voters = {node_id{1}, node_id{3}};
    f.open(0, 1);
    const auto objection = f.core->objection_to(1, said);
    CAF_REQUIRE_EQUAL(objection.has_value(), is_certified);
    if (!objection) continue;
    CAF_CHECK(objection->code == errc::unavailable);
    CAF_CHECK(objection->message.find("x:2: n2 answers there, which was removed from this cluster") == 0);
    // It was added again, as another member tells.
    newer.version = 3;
    newer.members.push_back({newer.next_node, "n2", "x:2", {}, routing::member_state::active, {}});
    ++newer.next_node;
    newer.former.clear();
    f.core->map_came({3, newer}, f.now);
    CAF_CHECK(!f.core->objection_to(1, f.welcome_of(4)));
  }
}

CAF_TEST(a connection to a removed node is left also where another member has its address) {
  for (const std::size_t open : {0u, 1u}) {
    fixture f;
    f.open_all();
    if (open == 0) f.lose(1);  // then whoever is there now answers next
    auto newer = f.map;
    newer.version = 2;
    newer.members.erase(newer.members.begin() + 1);
    newer.members.push_back({newer.next_node, "n4", "h:2", {}, routing::member_state::active, {}});
    ++newer.next_node;
    for (auto& held : newer.placements) held.voters = {node_id{1}, node_id{3}};
    f.core->map_came({2, newer}, f.now);
    const auto ready = f.core->take_ready();
    CAF_REQUIRE_EQUAL(ready.disconnect.size(), open);
    CAF_REQUIRE_EQUAL(ready.connect.size(), open);
    if (open == 0) continue;
    CAF_CHECK_EQUAL(ready.disconnect[0], 1u);
    CAF_CHECK_EQUAL(ready.connect[0].first, 3u);
    CAF_CHECK_EQUAL(ready.connect[0].second, "h:2");
  }
}

CAF_TEST(a node whose welcome tells of new members is asked like any other) {
  open(0, 1);
  map = routing::form_cluster({{"n1", "h:1"}, {"n2", "h:2"}, {"n3", "h:3"}, {"n4", "h:4"}, {"n5", "h:5"}, {"n6", "h:6"}}, 4, 3);
  map.cluster_id = core->map()->cluster_id;
  map.version = core->map()->version + 1;
  open(1, 2);
  CAF_CHECK_EQUAL(dialed.size(), 6u);
  lead(2, 1);
  submit(get("k"));
  CAF_REQUIRE_EQUAL(requests.size(), 1u);
  CAF_CHECK_EQUAL(requests.front().slot, 1u);
}

CAF_TEST(who is refused by all nodes hears so at once and by one alone nobody is) {
  open_all();
  const auto refuse = [&](node_slot slot) {
    core->node_lost(slot, {errc::unauthenticated, "user ann is disabled"}, true, now);
    drain();
  };
  const auto under_way = submit(set("k"));
  for (node_slot slot = 0; slot < 3; ++slot) lose(slot);
  const auto waiting = submit(get("k")), writing = submit(set("l"));
  refuse(0);
  refuse(1);
  lose(2);
  CAF_CHECK(core->refusal_of_all() == nullptr);
  CAF_CHECK(answers.empty());
  refuse(2);
  CAF_CHECK_EQUAL(answer(under_way), "timeout");  // it was sent
  CAF_CHECK_EQUAL(answer(waiting), "unauthenticated");
  CAF_CHECK_EQUAL(answer(writing), "unauthenticated");
  CAF_CHECK_EQUAL(answer(submit(get("k"))), "unauthenticated");
  // Let in again by one.
  open(1, 2);
  const auto later = submit(get("k"));
  CAF_CHECK_EQUAL(requests.back().slot, 1u);
  reply(1, requests.back().request.sequence, kv::get_response{});
  CAF_CHECK_EQUAL(answer(later), "answered");
}

CAF_TEST(a node that is down does not hide that all others refuse) {
  fixture known({"h:1", "h:2", "h:3"});
  auto& asked = *known.core;
  const error refusal{errc::unauthenticated, "user ann is disabled"};
  const auto waiting = known.submit(get("k"));
  asked.node_lost(0, refusal, true, known.now);
  known.lose(1);
  CAF_CHECK(asked.refusal_of_all() == nullptr);  // the others may let her in
  const auto told = asked.last_failure();
  CAF_REQUIRE(told.has_value());
  CAF_CHECK_EQUAL(told->message, refusal.message);
  asked.node_lost(2, refusal, true, known.now);
  known.pass(milliseconds(900));
  known.lose(1);  // it is dialed in vain again and again
  CAF_CHECK_EQUAL(known.answer(waiting), "none");
  known.pass(milliseconds(200));
  CAF_CHECK_EQUAL(known.answer(waiting), "unauthenticated");
  CAF_REQUIRE(asked.refusal_of_all() != nullptr);
  CAF_CHECK_EQUAL(asked.refusal_of_all()->message, refusal.message);
  known.lose(1);
  CAF_CHECK_EQUAL(known.answer(known.submit(get("k"))), "unauthenticated");
  // Back again, it lets her in: then it counts alone.
  known.open(1, 2);
  CAF_CHECK(asked.refusal_of_all() == nullptr);
  CAF_CHECK_EQUAL(known.answer(known.submit(get("k"))), "none");
}

CAF_TEST(who is refused while connected hears so at once where another node has long been down) {
  open_all();
  for (int i = 0; i < 2; ++i) lose(2);  // and dialed in vain
  pass(milliseconds(1500));
  for (const node_slot slot : {0u, 1u}) lose(slot);
  const auto waiting = submit(get("k"));
  for (const node_slot slot : {0u, 1u}) {
    CAF_CHECK_EQUAL(answer(waiting), "none");
    core->node_lost(slot, {errc::unauthenticated, "user ann is disabled"}, true, now);
    drain();
  }
  CAF_CHECK_EQUAL(answer(waiting), "unauthenticated");
}

CAF_TEST(one node alone that refuses keeps nobody out while another one takes its time) {
  fixture known({"h:1", "h:2"});
  known.core->node_lost(0, {errc::unauthenticated, "there is no user ann"}, true, known.now);
  const auto waiting = known.submit(get("k"));
  known.pass(milliseconds(2000));  // of a handshake
  CAF_CHECK_EQUAL(known.answer(waiting), "none");
  known.pass(milliseconds(1100));
  CAF_CHECK_EQUAL(known.answer(waiting), "unauthenticated");
}

CAF_TEST(one node alone that refuses keeps nobody out while another one is only away for a moment) {
  open_all();
  for (int i = 0; i < 2; ++i) lose(2);
  core->node_lost(0, {errc::unauthenticated, "there is no user ann"}, true, now);
  pass(milliseconds(1500));
  for (int i = 0; i < 2; ++i) lose(1);
  const auto waiting = submit(get("k"));
  pass(milliseconds(900));
  CAF_CHECK_EQUAL(answer(waiting), "none");
  open(1, 2);
  CAF_CHECK_EQUAL(requests.back().slot, 1u);
  reply(1, requests.back().request.sequence, kv::get_response{});
  CAF_CHECK_EQUAL(answer(waiting), "answered");
}

CAF_TEST(a node that refuses ends nothing while those that let the user in are away) {
  const auto refuse = [&](node_slot slot) {
    core->node_lost(slot, {errc::unauthenticated, "the certificate has expired"}, true, now);
    drain();
  };
  // Long before the others were lost, and again after it was away itself.
  open_all();
  refuse(0);
  pass(milliseconds(1000));
  for (const node_slot slot : {1u, 2u, 1u, 2u, 0u}) lose(slot);
  const auto waiting = submit(get("k"), milliseconds(20'000));
  pass(milliseconds(4000));
  refuse(0);
  pass(milliseconds(4000));
  CAF_CHECK(core->refusal_of_all() == nullptr);
  CAF_CHECK_EQUAL(answer(waiting), "none");
  open(2, 3);
  CAF_REQUIRE(!requests.empty());
  CAF_CHECK_EQUAL(requests.back().slot, 2u);
  reply(2, requests.back().request.sequence, kv::get_response{});
  CAF_CHECK_EQUAL(answer(waiting), "answered");
  // All are lost, and the first that is back refuses.
  open_all();
  for (const node_slot slot : {0u, 1u, 2u, 1u, 2u}) lose(slot);
  const auto again = submit(get("k"), milliseconds(20'000));
  pass(milliseconds(4000));
  refuse(0);
  pass(milliseconds(4000));
  CAF_CHECK_EQUAL(answer(again), "none");
  // Most of them: this user is out.
  refuse(1);
  CAF_CHECK_EQUAL(answer(again), "unauthenticated");
}

CAF_TEST(a closed client answers everything) {
  const auto unsent = submit(set("k"));
  open_all();
  const auto write = submit(set("k"));
  const auto read = submit(get("k"));
  core->close("over");
  drain();
  CAF_CHECK_EQUAL(answer(unsent), "timeout");  // it went out when the node opened
  CAF_CHECK_EQUAL(answer(write), "timeout");
  CAF_CHECK_EQUAL(answer(read), "unavailable");
}

CAF_TEST(a page of a list that is wrong is refused before anything is sent) {
  open_all();
  CAF_CHECK_EQUAL(answer(submit(kv::scan_by_prefix_request{.prefix = "__kahuna:x"})), "invalid_argument");
  CAF_CHECK_EQUAL(answer(submit(kv::get_by_bucket_request{.bucket = "__kahuna:x"})), "invalid_argument");
  CAF_CHECK(requests.empty());
}

// --- steps of transactions ----------------------------------------------------------------------------------------

namespace {

kv::operation step_of(std::uint32_t number, kv::transaction_step step) {
  kv::transaction_request request;
  request.transaction.id = {timestamp{9}, 7, 1};
  request.transaction.anchor = partition_id{2};
  request.number = number;
  request.step = std::move(step);
  return request;
}

}  // namespace

CAF_TEST(a step goes to the leader of the anchor and is repeated as it was) {
  open_all();
  core->leaders_came(0, {{{partition_id{2}, term_id{2}, node_id{2}}}}, now);
  const auto t = submit(step_of(3, kv::set_request{.key = "k", .value = "v"}));
  CAF_REQUIRE_EQUAL(requests.size(), 1u);
  CAF_CHECK_EQUAL(requests[0].slot, 1u);
  lose(1);
  CAF_REQUIRE_EQUAL(requests.size(), 2u);
  CAF_CHECK(requests[1].request.op == requests[0].request.op);
  CAF_CHECK_EQUAL(requests[1].request.sequence, requests[0].request.sequence);
  reply(requests[1].slot, requests[1].request.sequence, kv::set_response{});
  CAF_CHECK_EQUAL(answer(t), "answered");
}

CAF_TEST(a step that is no commit is never applied) {
  open_all();
  const auto write = submit(step_of(1, kv::set_request{.key = "k", .value = "v"}), milliseconds(2500));
  const auto rollback = submit(step_of(2, kv::rollback_step{}), milliseconds(2500));
  const auto several = submit(step_of(3, kv::several_step{{kv::set_request{.key = "k", .value = "v"}}}), milliseconds(2500));
  const auto commit = submit(step_of(3, kv::commit_step{}), milliseconds(2500));
  const auto last = submit(step_of(3, kv::write_and_commit_step{{kv::set_request{.key = "k", .value = "v"}}}), milliseconds(2500));
  pass(milliseconds(2600));
  CAF_CHECK_EQUAL(answer(write), "unavailable");
  CAF_CHECK_EQUAL(answer(rollback), "unavailable");
  CAF_CHECK_EQUAL(answer(several), "unavailable");
  CAF_CHECK_EQUAL(answer(commit), "timeout");
  CAF_CHECK_EQUAL(answer(last), "timeout");
}

CAF_TEST(a commit that no node has got was not applied) {
  const auto commit = submit(step_of(3, kv::commit_step{}), milliseconds(500));
  pass(milliseconds(600));
  CAF_CHECK_EQUAL(answer(commit), "unavailable");
}

CAF_TEST(a commit holds the floor of its anchor and other steps do not) {
  open_all();
  submit(step_of(1, kv::set_request{.key = "k", .value = "v"}));
  submit(step_of(2, kv::commit_step{}));
  const auto t = submit(step_of(3, kv::get_request{.key = "k"}));
  CAF_REQUIRE_EQUAL(requests.size(), 3u);
  const auto commit = requests[1].request.sequence;
  CAF_CHECK_EQUAL(requests[0].request.floor, requests[0].request.sequence + 1);
  CAF_CHECK_EQUAL(requests[2].request.floor, commit);
  reply(0, commit, kv::commit_response{timestamp{5}});
  submit(step_of(4, kv::get_request{.key = "k"}));
  CAF_CHECK(requests[3].request.floor > commit);
  CAF_CHECK_EQUAL(answer(t), "none");
}

CAF_TEST(a refusal of an earlier attempt of a commit is not its outcome) {
  open_all();
  const auto t = submit(step_of(1, kv::write_and_commit_step{{kv::set_request{.key = "k", .value = "v", .if_absent = true}}}));
  const auto sequence = requests[0].request.sequence;
  pass(milliseconds(1100));  // the first attempt was not answered, and there is a second one
  CAF_REQUIRE(requests.size() >= 2);
  reply_to(0, sequence, 1, kv::commit_refusal{0, kv::set_response{}});
  CAF_CHECK_EQUAL(answer(t), "none");
  reply(requests.back().slot, sequence, kv::commit_refusal{0, kv::set_response{}});
  CAF_CHECK_EQUAL(answer(t), "answered");
}

CAF_TEST(a step that can not fit into a frame is refused before it is sent) {
  open_all();
  kv::several_step step;
  for (int i = 0; i < 5; ++i) step.operations.push_back(kv::set_request{.key = "k", .value = std::string(1 << 20, 'v')});
  const auto t = submit(step_of(1, step));
  CAF_CHECK(requests.empty());
  CAF_CHECK_EQUAL(answer(t), "invalid_argument");
  step.operations.resize(3);
  submit(step_of(1, step));
  CAF_CHECK_EQUAL(requests.size(), 1u);
}

CAF_TEST(what an earlier attempt of a commit was refused with is not its outcome) {
  open_all();
  const auto t = submit(step_of(2, kv::commit_step{}));
  const auto sequence = requests[0].request.sequence;
  pass(milliseconds(1100));  // the first attempt was not answered, and there is a second one
  CAF_REQUIRE(requests.size() >= 2);
  reply_to(0, sequence, 1, fails(errc::aborted));
  CAF_CHECK_EQUAL(answer(t), "none");
  reply(requests.back().slot, sequence, kv::commit_response{timestamp{5}});
  CAF_CHECK_EQUAL(answer(t), "answered");
}

CAF_TEST(a page that is refused as overloaded is asked for again after the pause) {
  open_all();
  const auto t = submit(kv::scan_by_prefix_request{.prefix = "a"});
  const auto refuse = [&](const std::string& pause) {
    reply(requests.back().slot, requests.back().request.sequence, error{errc::overloaded, "too much; retry after " + pause + " ms"});
  };
  refuse("700");
  pass(milliseconds(600));
  CAF_CHECK_EQUAL(requests.size(), 1u);
  pass(milliseconds(200));
  CAF_CHECK_EQUAL(requests.size(), 2u);
  // This pause would end after the deadline.
  refuse("4500");
  CAF_CHECK_EQUAL(answer(t), "overloaded");
}

CAF_TEST(each attempt of a page has twice the time of the one that was not answered) {
  open_all();
  static_cast<void>(submit(kv::scan_by_prefix_request{.prefix = "a"}, milliseconds(30'000)));
  for (int i = 0; i < 100; ++i) pass(milliseconds(100));
  std::vector<std::uint32_t> budgets;
  for (const auto& sent : requests) budgets.push_back(sent.request.budget_ms);
  CAF_CHECK(budgets == (std::vector<std::uint32_t>{1000, 2000, 4000, 8000}));
}

CAF_TEST_FIXTURE_SCOPE_END()

CAF_TEST(whatever happens every request is answered once and by its deadline) {
  for (std::uint64_t seed = 1; seed <= 30; ++seed) {
    CAF_MESSAGE("seed " << seed);
    fixture f;
    prng dice(seed);
    std::vector<bool> is_open(3, false);
    std::map<std::uint64_t, instant> deadlines;
    for (int i = 0; i < 3000; ++i) {
      const auto slot = static_cast<node_slot>(dice.below(3));
      switch (dice.below(6)) {
        case 0:
          if (slot < f.dialed.size() && !is_open[slot]) {
            f.open(slot, slot + 1);
            is_open[slot] = true;
          }
          break;
        case 1:
          if (is_open[slot] && dice.chance(1, 8)) {
            f.lose(slot);
            is_open[slot] = false;
          }
          break;
        case 2:
          if (dice.chance(1, 10)) f.lead(static_cast<std::uint32_t>(dice.between(1, 3)), static_cast<std::uint64_t>(i));
          break;
        case 3:
          if (!f.requests.empty()) {
            const auto s = f.requests[dice.below(f.requests.size())];
            constexpr errc codes[] = {errc::not_leader, errc::leadership_lost, errc::unavailable, errc::overloaded, errc::timeout, errc::invalid_argument};
            if (!is_open[s.slot]) break;
            if (dice.chance(1, 2))
              f.reply(s.slot, s.request.sequence, kv::set_response{true, 0, {}});
            else
              f.reply(s.slot, s.request.sequence, fixture::fails(codes[dice.below(6)]));
          }
          break;
        default: {
          const auto timeout = milliseconds(dice.between(10, 3000));
          deadlines[f.submit(dice.chance(1, 2) ? fixture::set("k" + std::to_string(dice.below(20))) : fixture::get("k"), timeout)] = f.now + timeout;
          f.pass(milliseconds(10 * dice.below(4)));
        }
      }
      // The wheel's slot and a tick later than the deadline at most.
      for (auto it = deadlines.begin(); it != deadlines.end();) {
        if (f.answers.contains(it->first)) {
          it = deadlines.erase(it);
          continue;
        }
        if (f.now >= it->second + milliseconds(60)) CAF_FAIL("request " << it->first << " is not answered by its deadline");
        ++it;
      }
    }
    f.pass(milliseconds(3100));
    CAF_CHECK_EQUAL(f.answers.size(), f.token);
  }
}
