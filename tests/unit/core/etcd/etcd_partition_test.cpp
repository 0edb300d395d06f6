// etcd's key space at a partition's leader: revisions, repeated writes, leases, watches and compaction, through failovers.
#define CAF_SUITE etcd_partition
#include "caf/test/unit_test.hpp"

#include <algorithm>
#include <cstdlib>

#include "core/base/prng.hpp"
#include "core/etcd/errors.hpp"
#include "core/etcd/messages.hpp"
#include "core/etcd/records.hpp"
#include "tests/unit/core/kv/partition/partition_fixture.hpp"

using namespace kahuna;
using namespace kahuna::kv;
using namespace kahuna::testing;
using std::chrono::milliseconds;

namespace {

const std::string nul(1, '\0');

std::string words_of(const etcd::key_value& found) {
  return found.key + "=" + found.value + " c" + std::to_string(found.create_revision) + " m" +
         std::to_string(found.mod_revision) + " v" + std::to_string(found.version);
}

struct fixture : partition_fixture {
  fixture() {
    lead(1);
    commit();
  }

  template <class Message>
  static operation write(etcd_method method, const Message& message) {
    return etcd_write_request{method, protobuf::encode(message)};
  }
  template <class Message>
  static operation read(etcd_method method, const Message& message) {
    return etcd_read_request{method, protobuf::encode(message), 0, {}};
  }
  static operation put(const std::string& key, const std::string& value, std::int64_t lease = 0) {
    return write(etcd_method::put, etcd::put_request{.key = key, .value = value, .lease = lease, .prev_kv = true});
  }
  static operation erase(const std::string& key, const std::string& end = {}) {
    return write(etcd_method::delete_range, etcd::delete_range_request{key, end, false});
  }
  static operation grant(std::int64_t id, std::int64_t ttl) {
    return write(etcd_method::lease_grant, etcd::lease_grant_request{ttl, id});
  }
  static operation compaction(std::int64_t revision) {
    return write(etcd_method::compact, etcd::compaction_request{revision, false});
  }
  static etcd_watch_request watch(std::int64_t from, std::uint32_t wait_ms = 10'000) {
    return {.first = "a", .range_end = nul, .from = from, .wait_ms = wait_ms, .watch = 5, .with_previous = true};
  }

  std::uint64_t done(operation op) {
    const auto asked = ask(std::move(op));
    commit();
    return asked;
  }

  const etcd_response& response(std::uint64_t asked) {
    CAF_REQUIRE(is_answered(asked));
    const auto* told = std::get_if<etcd_response>(&replies.at(asked));
    if (told == nullptr) CAF_FAIL(said(asked));
    return *told;
  }
  template <class Message>
  Message message(std::uint64_t asked) {
    auto read = protobuf::decode<Message>(response(asked).message.view());
    CAF_REQUIRE(read.has_value());
    return std::move(read).value();
  }
  std::int64_t revision(std::uint64_t asked) { return response(asked).revision; }
  // The text of an error, "none", or "ok" and the revision.
  std::string said(std::uint64_t asked) {
    if (!is_answered(asked)) return "none";
    if (const auto* why = std::get_if<error>(&replies.at(asked))) return why->message;
    return "ok r" + std::to_string(response(asked).revision);
  }

  std::string range(const std::string& key, const std::string& end = {}, std::int64_t at = 0) {
    const auto asked = ask(read(etcd_method::range, etcd::range_request{.key = key, .range_end = end, .revision = at}));
    if (const auto* why = std::get_if<error>(&replies.at(asked))) return why->message;
    const auto answer = message<etcd::range_response>(asked);
    std::string words;
    for (const auto& one : answer.kvs) words += (words.empty() ? "" : ", ") + words_of(one);
    return words;
  }
  std::string everything(std::int64_t at = 0) { return range(nul, nul, at); }

  std::string events(std::uint64_t asked) {
    if (!is_answered(asked)) return "none";
    const auto told = message<etcd::watch_response>(asked);
    std::string words;
    for (const auto& one : told.events) {
      words += (words.empty() ? "" : ", ") + (one.type == etcd::event_type::put
                                                  ? words_of(*one.kv)
                                                  : one.kv->key + " deleted m" + std::to_string(one.kv->mod_revision));
      if (one.prev_kv) words += " was " + one.prev_kv->value;
    }
    return words;
  }

  void pass(milliseconds time) {
    for (; time > milliseconds(0); time -= milliseconds(200)) {
      now += milliseconds(200);
      wall += 200;
      step(sweep{timestamp_at(wall), {}});
      commit();
    }
  }

  // Stores ten keys with a lease at revisions 2 to 11. From then on the test takes the slices, of three keys each.
  void prepare_slices() {
    open({.bounds = {}, .history = {}, .slice_keys = 3});
    lead(2);
    commit();
    done(grant(1, 5));
    for (int i = 0; i < 10; ++i) done(put("k" + std::to_string(i), "v", 1));
    takes_slices = false;
  }
  int take_slices() {
    int count = 0;
    for (; core->has_slice(); ++count) take_slice();
    return count;
  }

  std::size_t stored(std::string_view prefix) const {
    std::size_t count = 0;
    static_cast<void>(store->walk_versions(std::nullopt, [&](std::string_view name, const version&) {
      count += name.starts_with(prefix);
      return true;
    }));
    return count;
  }
};

}  // namespace

CAF_TEST_FIXTURE_SCOPE(etcd_partition_tests, fixture)

CAF_TEST(every change is a revision of the whole space) {
  CAF_CHECK_EQUAL(everything(), "");
  CAF_CHECK_EQUAL(revision(done(put("a", "1"))), 2);
  CAF_CHECK_EQUAL(revision(done(put("b", "1"))), 3);
  CAF_CHECK_EQUAL(revision(done(put("a", "2"))), 4);
  CAF_CHECK_EQUAL(revision(done(erase("x"))), 4);  // nothing was there
  CAF_CHECK_EQUAL(everything(), "a=2 c2 m4 v2, b=1 c3 m3 v1");
  CAF_CHECK_EQUAL(everything(3), "a=1 c2 m2 v1, b=1 c3 m3 v1");
  CAF_CHECK_EQUAL(everything(1), "");
  CAF_CHECK_EQUAL(everything(5), "etcdserver: mvcc: required revision is a future revision");
  CAF_CHECK_EQUAL(revision(done(erase("a", "c"))), 5);
  CAF_CHECK_EQUAL(everything(), "");
  CAF_CHECK_EQUAL(revision(done(put("a", "3"))), 6);
  CAF_CHECK_EQUAL(everything(), "a=3 c6 m6 v1");
}

CAF_TEST(only writes see uncommitted writes) {
  const auto first = ask(put("a", "1")), second = ask(put("a", "2")), third = ask(erase("a"));
  CAF_CHECK_EQUAL(everything(), "");
  CAF_CHECK_EQUAL(said(first), "none");
  commit();
  CAF_CHECK_EQUAL(revision(first), 2);
  const auto previous = message<etcd::put_response>(second);
  CAF_CHECK_EQUAL(words_of(*previous.prev_kv), "a=1 c2 m2 v1");
  CAF_CHECK_EQUAL(message<etcd::delete_range_response>(third).deleted, 1);
  CAF_CHECK_EQUAL(revision(third), 4);
}

CAF_TEST(a txn compares with the state before it) {
  etcd::txn_request asked;
  asked.compare.push_back({.target = etcd::compare_target::create, .key = "a", .create_revision = 0});
  asked.success.emplace_back().request_put = etcd::put_request{.key = "a", .value = "1"};
  asked.success.emplace_back().request_range = etcd::range_request{.key = "a"};
  asked.failure.emplace_back().request_range = etcd::range_request{.key = "a"};
  const auto run = [&] {
    const auto told = done(write(etcd_method::txn, asked));
    const auto answer = message<etcd::txn_response>(told);
    return std::string(answer.succeeded ? "yes " : "no ") + words_of(answer.responses.back().response_range->kvs.front()) +
           " " + said(told);
  };
  CAF_CHECK_EQUAL(run(), "yes a=1 c2 m2 v1 ok r2");
  CAF_CHECK_EQUAL(run(), "no a=1 c2 m2 v1 ok r2");
}

CAF_TEST(a repeated write is applied once and answered alike) {
  const auto first = ask(put("a", "1"), 7, 50);
  const auto again = ask(put("a", "1"), 7, 50, 0, 2);
  commit();
  CAF_CHECK_EQUAL(revision(first), 2);
  CAF_CHECK_EQUAL(revision(again), 2);
  done(put("a", "2"));
  const auto third = ask(put("a", "3"), 7, 51);
  follow(2);
  CAF_CHECK_EQUAL(answer(third), "leadership_lost");
  commit();  // the next leader has it
  lead(3);
  commit();
  done(put("a", "4"));
  const auto repeated = ask(put("a", "3"), 7, 51, 0, 2);
  CAF_CHECK_EQUAL(revision(repeated), 4);
  const auto answer = message<etcd::put_response>(repeated);
  CAF_CHECK_EQUAL(words_of(*answer.prev_kv), "a=2 c2 m3 v2");
  CAF_CHECK_EQUAL(everything(), "a=4 c2 m5 v4");
}

// Its first attempt may still be on its way.
CAF_TEST(the refusal of a repeated write stays) {
  const auto refused = ask(put("a", "1", 77), 7, 50, 0, 2);
  commit();
  CAF_CHECK_EQUAL(said(refused), "etcdserver: requested lease not found");
  done(grant(77, 10));
  CAF_CHECK_EQUAL(said(ask(put("a", "1", 77), 7, 50, 0, 1)), "etcdserver: requested lease not found");
  CAF_CHECK_EQUAL(everything(), "");
}

CAF_TEST(a lease ends with its keys in one revision) {
  CAF_CHECK_EQUAL(said(done(put("a", "1", 77))), "etcdserver: requested lease not found");
  CAF_CHECK_EQUAL(revision(done(grant(77, 5))), 1);
  CAF_CHECK_EQUAL(said(done(grant(77, 5))), "etcdserver: lease already exists");
  done(put("a", "1", 77));
  done(put("b", "1", 77));
  done(put("c", "1", 77));
  done(put("c", "2"));  // detached from it
  pass(milliseconds(4'000));
  const auto renewed = ask(read(etcd_method::lease_keep_alive, etcd::lease_request{77, false}));
  CAF_CHECK_EQUAL(message<etcd::lease_keep_alive_response>(renewed).ttl, 5);
  pass(milliseconds(4'000));
  CAF_CHECK_EQUAL(everything(), "a=1 c2 m2 v1, b=1 c3 m3 v1, c=2 c4 m5 v2");
  const auto looked = ask(read(etcd_method::lease_time_to_live, etcd::lease_request{77, true}));
  const auto left = message<etcd::lease_time_to_live_response>(looked);
  CAF_CHECK_EQUAL(left.granted_ttl, 5);
  CAF_CHECK(left.ttl >= 0 && left.ttl <= 1);
  CAF_CHECK(left.keys == std::vector<std::string>({"a", "b"}));
  pass(milliseconds(2'000));
  CAF_CHECK_EQUAL(everything(), "c=2 c4 m5 v2");
  CAF_CHECK_EQUAL(events(ask(watch(6))), "a deleted m6 was 1, b deleted m6 was 1");
  CAF_CHECK_EQUAL(stored("__kahuna:etcd-lease"), 0u);
  const auto gone = ask(read(etcd_method::lease_keep_alive, etcd::lease_request{77, false}));
  CAF_CHECK_EQUAL(message<etcd::lease_keep_alive_response>(gone).ttl, 0);
}

CAF_TEST(a lease with many keys ends with exactly those that are attached) {
  done(grant(77, 5));
  done(grant(78, 50));
  std::vector<std::string> attached;
  // The first and the last key differ by one in their last byte.
  for (const auto& key :
       {std::string("k1"), std::string("k1\0", 3), std::string("k1\1"), std::string("k1/a"), std::string("k1/c"),
        std::string("k1/e"), std::string("k1/g"), std::string("k1/i"), std::string("k1/k"), std::string("k2")}) {
    done(put(key, "1", 77));
    if (key != "k1/c") attached.push_back(key);
  }
  done(put("k1/b", "1"));
  done(put("k1/c", "2", 78));
  const auto looked = done(read(etcd_method::lease_time_to_live, etcd::lease_request{77, true}));
  CAF_CHECK(message<etcd::lease_time_to_live_response>(looked).keys == attached);
  // This write is still under way when the lease is revoked.
  ask(put("k1/e", "2"));
  done(write(etcd_method::lease_revoke, etcd::lease_revoke_request{77, attached}));
  CAF_CHECK_EQUAL(everything(), "k1/b=1 c12 m12 v1, k1/c=2 c6 m13 v2, k1/e=2 c7 m14 v2");
}

CAF_TEST(a new leader gives leases their whole time) {
  done(grant(77, 5));
  done(put("a", "1", 77));
  pass(milliseconds(4'000));
  follow(2);
  lead(3);
  commit();
  pass(milliseconds(4'000));
  CAF_CHECK_EQUAL(everything(), "a=1 c2 m2 v1");
  pass(milliseconds(2'000));
  CAF_CHECK_EQUAL(everything(), "");
}

CAF_TEST(revoking a lease needs the right to write all of its keys) {
  done(grant(77, 5));
  done(put("a", "1", 77));
  done(put("b", "1", 77));
  const auto revoke = [](std::vector<std::string> keys) {
    return write(etcd_method::lease_revoke, etcd::lease_revoke_request{77, std::move(keys)});
  };
  CAF_CHECK_EQUAL(said(done(revoke({"a"}))), etcd::error_of(etcd::failure::not_all_keys_named).message);
  CAF_CHECK_EQUAL(everything(), "a=1 c2 m2 v1, b=1 c3 m3 v1");
  CAF_CHECK_EQUAL(revision(done(revoke({"b", "a"}))), 4);
  CAF_CHECK_EQUAL(everything(), "");
  CAF_CHECK_EQUAL(said(done(revoke({}))), "etcdserver: requested lease not found");
}

CAF_TEST(a large lease is named by the range of its keys) {
  done(grant(77, 5));
  for (const auto* key : {"a/1", "a/2", "a/3"}) done(put(key, "1", 77));
  const auto keys = [&](std::uint64_t most) {
    const auto told = message<etcd::lease_time_to_live_response>(
        done(read(etcd_method::lease_time_to_live, etcd::lease_request{77, true, most})));
    return std::to_string(told.keys.size()) + (told.is_abridged ? " up to " : " with ") + told.keys.back();
  };
  CAF_CHECK_EQUAL(keys(3), "3 with a/3");
  CAF_CHECK_EQUAL(keys(2), "2 up to a/3");
  const auto revoke = [](const std::string& end) {
    return write(etcd_method::lease_revoke, etcd::lease_revoke_request{77, {}, etcd::delete_range_request{"a/", end}});
  };
  CAF_CHECK_EQUAL(said(done(revoke("a/3"))), etcd::error_of(etcd::failure::not_all_keys_named).message);
  CAF_CHECK_EQUAL(revision(done(revoke("a0"))), 5);
  CAF_CHECK_EQUAL(stored(etcd::leased_prefix), 0u);
}

CAF_TEST(leases are listed in the order of their expiry) {
  for (const std::int64_t id : {1, 2, 3}) done(grant(id, 100 - id));
  const auto told = message<etcd::lease_leases_response>(done(read(etcd_method::lease_leases, etcd::empty_response{})));
  CAF_REQUIRE_EQUAL(told.leases.size(), 3u);
  CAF_CHECK(told.leases[0].id == 3 && told.leases[2].id == 1);
}

CAF_TEST(a watch from a future revision is told the present one) {
  done(put("a", "1"));
  CAF_CHECK_EQUAL(revision(ask(watch(1000, 0))), 2);
}

// Found by simulation: a deposed leader told a watch of a revision before the one that its successor had told.
CAF_TEST(a watch that is ahead is told the present revision only by a confirmed leader) {
  follow(2);
  lead(3, false);
  commit();
  const auto ahead = [&](std::uint64_t number, std::uint32_t wait_ms, std::int64_t until = 0) {
    auto asked = watch(5, wait_ms);
    asked.watch = number;
    asked.until = until;
    return ask(asked);
  };
  const auto at_once = ahead(1, 0);
  const auto replaced = ahead(2, 10'000);
  const auto timed_out = ahead(2, 100);
  const auto satisfied = ahead(3, 10'000, 2);
  done(put("Z", "1"));
  pass(milliseconds(400));
  CAF_CHECK_EQUAL(revision(ask(watch(3, 0))), 2);
  for (const auto asked : {at_once, replaced, timed_out, satisfied}) CAF_CHECK_EQUAL(said(asked), "none");
  follow(4);
  for (const auto asked : {at_once, replaced, timed_out, satisfied})
    CAF_CHECK(is_answered(asked) && std::holds_alternative<error>(replies.at(asked)));
}

CAF_TEST(a large revision is told in pages that have all previous values) {
  const std::string value(400'000, 'v');
  for (char key = 'b'; key < 'j'; ++key) done(put(std::string(1, key), value));
  auto asked = watch(revision(done(put("a", "1"))), 0);
  const auto last = revision(done(erase("b", nul)));
  asked.position = 1;
  std::string pages;
  while (asked.from <= last) {
    const auto told = ask(asked);
    for (const auto& one : message<etcd::watch_response>(told).events) pages += one.kv->key + (one.prev_kv ? "" : "!");
    pages += ' ';
    asked.from = revision(told) + 1;
    asked.position = static_cast<std::uint32_t>(std::max(std::strtol(response(told).next.c_str(), nullptr, 10), 1L));
  }
  CAF_CHECK_EQUAL(pages, "a! bcd efg hi ");
}

CAF_TEST(a large revision is swept in steps that outlast a leader) {
  for (int i = 0; i < 1000; ++i) done(put("k" + std::to_string(i), "1"));
  done(erase("k", "l"));
  done(put("a", "1"));
  pass(milliseconds(302'000));
  done(compaction(1003));
  pass(milliseconds(200));
  // Up to the middle of the deletion.
  for (int turn = 0; turn < 100 && stored(etcd::key_prefix) == 2001; ++turn) commit(1);
  const auto left = stored(etcd::key_prefix);
  CAF_CHECK(left > 1000 && left < 2001);
  uncommitted.clear();
  follow(2);
  lead(3);
  commit();
  // A new leader removes nothing for three minutes.
  pass(milliseconds(179'000));
  CAF_CHECK_EQUAL(stored(etcd::key_prefix), left);
  pass(milliseconds(4000));
  CAF_CHECK_EQUAL(stored(etcd::key_prefix), 1u);
  CAF_CHECK_EQUAL(everything(), "a=1 c1003 m1003 v1");
}

CAF_TEST(a cold history is compacted by fetches) {
  for (int round = 0; round < 3; ++round)
    for (int i = 0; i < 100; ++i) done(put("k" + std::to_string(i), std::to_string(round)));
  done(erase("k1", "k2"));
  pass(milliseconds(302'000));
  done(compaction(302));
  const auto expected = everything();
  core->checkpoint();
  disk->cool(1);
  static_cast<void>(disk->flush());
  pass(milliseconds(1000));
  CAF_CHECK_EQUAL(core->look().versions_collected, 0u);
  for (int turn = 0; turn < 2'000 && !(fetches.empty() && uncommitted.empty()); ++turn) {
    if (!fetches.empty()) fetch_next();
    commit();
  }
  CAF_CHECK(!core->fault());
  CAF_CHECK_EQUAL(stored(etcd::key_prefix), 89u);
  CAF_CHECK_EQUAL(everything(), expected);
}

CAF_TEST(remembered counts follow random changes) {
  prng dice(7);
  const auto key = [&] { return std::string(1, static_cast<char>('a' + dice.below(3))) + std::to_string(dice.below(200)); };
  for (int i = 0; i < 900; ++i) done(put(key(), "1"));
  for (int round = 0; round < 300; ++round) {
    // The write is still under way while the keys are counted.
    const auto first = key();
    const etcd::delete_range_request gone{first, dice.below(10) == 0 ? first + "9" : ""};
    ask(dice.below(2) == 0 ? put(first, "2") : write(etcd_method::delete_range, gone));
    etcd::range_request range{.key = dice.below(2) == 0 ? "a" : "b", .range_end = dice.below(2) == 0 ? "c" : nul};
    const auto whole = ask(read(etcd_method::range, range));
    dice.below(2) == 0 ? void(range.count_only = true) : void(range.limit = 3);
    const auto counted = done(read(etcd_method::range, range));
    const auto count = message<etcd::range_response>(counted).count;
    CAF_REQUIRE_EQUAL(static_cast<std::size_t>(count), message<etcd::range_response>(whole).kvs.size());
  }
}

// Both in one log entry, which removes before it writes.
CAF_TEST(a lease that was granted a moment ago is revoked) {
  operations work;
  work.stamp = timestamp_at(wall);
  for (auto op : {grant(77, 5), write(etcd_method::lease_revoke, etcd::lease_revoke_request{77, {}})}) {
    partition_request request;
    request.origin = ++origin;
    request.client = 1;
    request.sequence = ++next_sequence;
    request.issued_at = timestamp_at(wall);
    request.op = std::move(op);
    work.requests.push_back(std::move(request));
  }
  step(std::move(work));
  commit();
  commit();
  CAF_CHECK_EQUAL(said(origin), "ok r1");
  CAF_CHECK_EQUAL(stored("__kahuna:etcd-lease"), 0u);
}

CAF_TEST(a watch is told all changes from its revision on) {
  done(put("a", "1"));
  done(put("a", "2"));
  done(erase("a"));
  CAF_CHECK_EQUAL(events(ask(watch(1))), "a=1 c2 m2 v1, a=2 c2 m3 v2 was 1, a deleted m4 was 2");
  CAF_CHECK_EQUAL(events(ask(watch(4))), "a deleted m4 was 2");
  CAF_CHECK_EQUAL(revision(ask(watch(0))), 4);

  const auto waiting = ask(watch(5));
  CAF_CHECK_EQUAL(events(waiting), "none");
  done(put("Z", "1"));  // before the range
  CAF_CHECK_EQUAL(events(waiting), "none");
  done(put("b", "1"));
  CAF_CHECK_EQUAL(events(waiting), "b=1 c6 m6 v1");
  CAF_CHECK_EQUAL(revision(waiting), 6);

  // Its time ends with nothing, and says up to where that is.
  const auto patient = ask(watch(7, 1'000));
  done(put("Z", "2"));
  pass(milliseconds(1'200));
  CAF_CHECK_EQUAL(events(patient), "");
  CAF_CHECK_EQUAL(revision(patient), 7);
  // A later request takes the place of an earlier one.
  const auto replaced = ask(watch(8)), later = ask(watch(8));
  CAF_CHECK_EQUAL(revision(replaced), 7);
  follow(2);
  CAF_CHECK_EQUAL(answer(later), "not_leader");
}

CAF_TEST(a change answers exactly the waiting watches whose range has its key) {
  const std::pair<std::string, std::string> ranges[] = {{"a", ""},      {"a/b", ""},  {"a/", "a0"}, {"a/b", "a/d"},
                                                        {"a/c", "a/f"}, {"a/c", "c"}, {"b", nul},   {nul, nul}};
  // Keys that Kahuna reserves in its own key spaces are ordinary keys here.
  const std::pair<std::string, std::string> answered_by_key[] = {{"a", "x......x"},
                                                                 {"a/b", ".xxx...x"},
                                                                 {"a/c", "..xxxx.x"},
                                                                 {"a/d", "..x.xx.x"},
                                                                 {"a/f", "..x..x.x"},
                                                                 {"c", "......xx"},
                                                                 {"__kahuna:lock:a", ".......x"}};
  std::int64_t next = 2;
  for (const auto& [key, expected] : answered_by_key) {
    std::vector<std::uint64_t> waiting;
    for (const auto& [first, end] : ranges)
      waiting.push_back(ask(
          etcd_watch_request{.first = first, .range_end = end, .from = next, .wait_ms = 10'000, .watch = waiting.size() + 1}));
    next = revision(done(put(key, "1"))) + 1;
    std::string answered;
    for (const auto origin : waiting) answered += is_answered(origin) ? 'x' : '.';
    CAF_CHECK_EQUAL(answered, expected);
    CAF_CHECK_EQUAL(core->look().waiting_watches, static_cast<std::size_t>(std::count(expected.begin(), expected.end(), '.')));
  }
}

CAF_TEST(a waiting watch is not told changes before its revision) {
  const auto waiting = ask(watch(3));
  done(put("a", "1"));
  CAF_CHECK_EQUAL(events(waiting), "none");
  done(put("a", "2"));
  CAF_CHECK_EQUAL(events(waiting), "a=2 c2 m3 v2 was 1");
}

CAF_TEST(a due watch whose client has gone is not answered) {
  auto other = watch(2);
  other.watch = 6;
  const auto gone = ask(watch(2)), staying = ask(other);
  ask(put("a", "1"));
  step(raft::handover{.term = term, .number = 1, .is_under_way = true});
  commit();
  step(gone_requesters{{gone}});
  step(raft::handover{.term = term, .number = 1});
  pass(milliseconds(200));
  CAF_CHECK_EQUAL(events(gone), "none");
  CAF_CHECK_EQUAL(events(staying), "a=1 c2 m2 v1");
  CAF_CHECK_EQUAL(core->look().waiting_watches, 0u);
}

CAF_TEST(watches share a page of events only if they ask for the same events) {
  done(put("a", "1"));
  auto other = watch(3, 5'000);
  other.watch = 6;
  const auto first = ask(watch(3)), second = ask(other);
  done(put("a", "2"));
  CAF_CHECK_EQUAL(events(second), "a=2 c2 m3 v2 was 1");
  CAF_CHECK(response(first).message.view().data() == response(second).message.view().data());

  done(put("b", "1"));
  const auto after_the_usual = [&](auto etcd_watch_request::* field, auto value) {
    auto asked = watch(3, 0);
    CAF_CHECK_EQUAL(events(ask(asked)), "a=2 c2 m3 v2 was 1, b=1 c4 m4 v1");
    asked.*field = value;
    return events(ask(asked));
  };
  CAF_CHECK_EQUAL(after_the_usual(&etcd_watch_request::with_previous, false), "a=2 c2 m3 v2, b=1 c4 m4 v1");
  CAF_CHECK_EQUAL(after_the_usual(&etcd_watch_request::without_puts, true), "");
  CAF_CHECK_EQUAL(after_the_usual(&etcd_watch_request::range_end, "b"), "a=2 c2 m3 v2 was 1");
  CAF_CHECK_EQUAL(after_the_usual(&etcd_watch_request::first, "b"), "b=1 c4 m4 v1");
  CAF_CHECK_EQUAL(after_the_usual(&etcd_watch_request::from, 4), "b=1 c4 m4 v1");
  CAF_CHECK_EQUAL(after_the_usual(&etcd_watch_request::position, 2U), "b=1 c4 m4 v1");
}

// Found by simulation: the wait ended with nothing, up to the revision that it should have heard.
CAF_TEST(a watch is told what was written during a cancelled handover) {
  const auto waiting = ask(watch(2, 1'000));
  ask(put("a", "1"));
  step(raft::handover{.term = term, .number = 1, .is_under_way = true});
  commit();
  pass(milliseconds(1'200));
  step(raft::handover{.term = term, .number = 1});
  pass(milliseconds(200));
  CAF_CHECK_EQUAL(events(waiting), "a=1 c2 m2 v1");
}

CAF_TEST(a watch up to a revision is answered when all events up to it are told) {
  done(put("Z", "1"));
  auto asked = watch(3);
  asked.until = 3;
  const auto waiting = ask(asked);
  CAF_CHECK_EQUAL(events(waiting), "none");
  done(put("Z", "2"));
  CAF_CHECK_EQUAL(revision(waiting), 3);
  auto only_deletes = watch(4);
  only_deletes.without_puts = true;
  const auto filtered = ask(only_deletes);
  done(put("b", "1"));
  CAF_CHECK_EQUAL(events(filtered), "none");
  done(erase("b"));
  CAF_CHECK_EQUAL(events(filtered), "b deleted m5 was 1");
}

CAF_TEST(compaction removes what no revision above it shows) {
  done(put("a", "1"));
  done(put("a", "2"));
  done(put("b", "1"));
  done(erase("b"));
  done(put("a", "3"));
  CAF_CHECK_EQUAL(said(done(compaction(9))), "etcdserver: mvcc: required revision is a future revision");
  CAF_CHECK_EQUAL(revision(done(compaction(5))), 6);
  CAF_CHECK_EQUAL(said(done(compaction(5))), "etcdserver: mvcc: required revision has been compacted");
  CAF_CHECK_EQUAL(everything(4), "etcdserver: mvcc: required revision has been compacted");
  CAF_CHECK_EQUAL(everything(5), "a=2 c2 m3 v2");
  CAF_CHECK_EQUAL(response(ask(watch(2, 0))).compacted, 5);
  CAF_CHECK_EQUAL(events(ask(watch(5))), "b deleted m5 was 1, a=3 c2 m6 v3 was 2");
  CAF_CHECK_EQUAL(stored(etcd::key_prefix), 5u);
  // Repeated writes may need it for five minutes.
  pass(milliseconds(299'000));
  CAF_CHECK_EQUAL(stored(etcd::key_prefix), 5u);
  pass(milliseconds(3'000));
  CAF_CHECK_EQUAL(stored(etcd::key_prefix), 2u);
  CAF_CHECK_EQUAL(everything(5), "a=2 c2 m3 v2");
  CAF_CHECK_EQUAL(everything(), "a=3 c2 m6 v3");
  CAF_CHECK_EQUAL(events(ask(watch(6))), "a=3 c2 m6 v3 was 2");
}

CAF_TEST(a step of the sweep reads only one large value) {
  for (int i = 0; i < 5; ++i) done(put("a", std::string(300'000, 'x')));
  pass(milliseconds(302'000));
  done(compaction(6));
  pass(milliseconds(200));
  CAF_CHECK_EQUAL(stored(etcd::key_prefix), 4u);
  for (int steps = 0; steps < 3; ++steps) commit(1);
  CAF_CHECK_EQUAL(stored(etcd::key_prefix), 1u);
}

CAF_TEST(a long history is removed in short steps that do not wait for the timer) {
  for (int i = 0; i < 1000; ++i) done(put("a", std::to_string(i)));
  pass(milliseconds(302'000));
  done(compaction(1001));
  pass(milliseconds(200));
  CAF_CHECK_GREATER(stored(etcd::key_prefix), 800u);
  for (int steps = 0; steps < 10; ++steps) commit();
  CAF_CHECK_EQUAL(stored(etcd::key_prefix), 1u);
  CAF_CHECK_EQUAL(stored(etcd::log_name), 1u);
}

// etcd refuses a txn that writes a key twice, but for one that deletes all keys from some key on.
CAF_TEST(a key that a txn deletes and puts again is there) {
  done(put("a", "1"));
  done(put("b", "1"));
  etcd::txn_request asked;
  asked.success.emplace_back().request_delete_range = etcd::delete_range_request{nul, nul, false};
  asked.success.emplace_back().request_put = etcd::put_request{.key = "a", .value = "2"};
  done(write(etcd_method::txn, asked));
  CAF_CHECK_EQUAL(everything(), "a=2 c4 m4 v1");
  CAF_CHECK_EQUAL(events(ask(watch(4))), "a deleted m4 was 1, b deleted m4 was 1, a=2 c4 m4 v1");
  std::reverse(asked.success.begin(), asked.success.end());
  done(write(etcd_method::txn, asked));
  CAF_CHECK_EQUAL(everything(), "");
  CAF_CHECK_EQUAL(everything(4), "a=2 c4 m4 v1");
  done(compaction(5));
  pass(milliseconds(302'000));
  CAF_CHECK_EQUAL(stored(etcd::key_prefix), 0u);
}

CAF_TEST(old history is compacted by itself where operators limit it) {
  partition_options limited;
  limited.history.age_ms_max = 60'000;
  open(limited);
  lead(2);
  commit();
  for (int i = 0; i < 10; ++i) done(put("a", std::to_string(i)));
  pass(milliseconds(30'000));
  done(put("a", "last"));
  pass(milliseconds(300'000));
  CAF_CHECK_EQUAL(everything(3), "etcdserver: mvcc: required revision has been compacted");
  CAF_CHECK_EQUAL(stored(etcd::key_prefix), 1u);
  CAF_CHECK_EQUAL(everything(), "a=last c2 m12 v11");
}

CAF_TEST(a read only partition takes no writes) {
  done(put("a", "1"));
  const auto switched = done(mode_request{.mode = partition_mode::read_only});
  CAF_REQUIRE(std::holds_alternative<mode_response>(replies.at(switched)));
  for (const auto& op : {put("a", "2"), erase("a"), grant(1, 60), compaction(2)})
    CAF_CHECK(said(done(op)).starts_with("the cluster is read-only"));
  CAF_CHECK_EQUAL(everything(), "a=1 c2 m2 v1");
}

CAF_TEST(operations on keys see the same space) {
  const auto in_etcd = [](operation op) {
    std::visit(
        [](auto& request) {
          if constexpr (requires { request.space; }) request.space = durability::etcd;
        },
        op);
    return op;
  };
  done(put("a/1", "x"));
  CAF_CHECK_EQUAL(answer(ask(in_etcd(get("a/1")))), "x r2");
  CAF_CHECK_EQUAL(answer(ask(get("a/1"))), "not found");
  CAF_CHECK_EQUAL(answer(done(in_etcd(set("a/1", "y")))), "set r3");
  CAF_CHECK_EQUAL(answer(done(in_etcd(set("a/1", "z", true)))), "not set r3");
  CAF_CHECK_EQUAL(answer(done(in_etcd(set("a/2", "z", true)))), "set r4");
  CAF_CHECK_EQUAL(everything(), "a/1=y c2 m3 v2, a/2=z c4 m4 v1");
  const auto listed = ask(get_by_bucket_request{.bucket = "a", .space = durability::etcd});
  const auto& page = std::get<list_response>(replies.at(listed));
  CAF_REQUIRE_EQUAL(page.items.size(), 2u);
  CAF_CHECK_EQUAL(page.items[1].key + page.items[1].value.str() + std::to_string(page.items[1].revision), "a/2z4");
  CAF_CHECK_EQUAL(answer(done(in_etcd(delete_request{.key = "a/1"}))), "deleted r3");
  CAF_CHECK_EQUAL(everything(), "a/2=z c4 m4 v1");
  CAF_CHECK_EQUAL(answer(ask(in_etcd(expiring("a/1", "y", 300)))), "invalid_argument");
  // None of it is listed among persistent keys.
  const auto scanned = ask(scan_by_prefix_request{});
  CAF_CHECK_EQUAL(std::get<list_response>(replies.at(scanned)).items.size(), 0u);
}

CAF_TEST(the past of a key is read by moment and by revision) {
  const auto in_etcd = [&](const std::string& key, timestamp as_of, std::optional<std::int64_t> at = {}) {
    const auto asked = ask(get_request{.key = key, .space = durability::etcd, .at_revision = at, .as_of = as_of});
    commit();
    return answer(asked);
  };
  const auto now_in_store = [&] { return store->applied_stamp(); };
  done(put("b", "1"));
  done(put("a", "1"));
  const auto first = now_in_store();
  done(put("a", "2"));
  done(erase("a"));
  const auto deleted = now_in_store();
  done(put("a", "3"));
  CAF_CHECK_EQUAL(in_etcd("a", first), "1 r3");
  CAF_CHECK_EQUAL(in_etcd("a", deleted), "not found");
  CAF_CHECK_EQUAL(in_etcd("a", now_in_store()), "3 r6");
  // Not only at the revisions at which the key was changed.
  CAF_CHECK_EQUAL(in_etcd("b", {}, 5), "1 r2");
  CAF_CHECK_EQUAL(in_etcd("a", {}, 4), "2 r4");
  CAF_CHECK_EQUAL(in_etcd("a", {}, 5), "not found");
  CAF_CHECK_EQUAL(in_etcd("a", {}, 2), "not found");
  CAF_CHECK_EQUAL(in_etcd("a", {}, 1'000), "3 r6");

  const auto listed = ask(scan_by_prefix_request{.space = durability::etcd, .view = {first, unix_ms(first)}});
  const auto& page = std::get<list_response>(replies.at(listed));
  CAF_REQUIRE_EQUAL(page.items.size(), 2u);
  CAF_CHECK_EQUAL(page.items[0].value.str(), "1");

  // Compaction takes it away after a while.
  done(compaction(6));
  pass(milliseconds(302'000));
  CAF_CHECK_EQUAL(in_etcd("a", first), "history_collected");
  CAF_CHECK_EQUAL(answer(ask(scan_by_prefix_request{.space = durability::etcd, .view = {first, unix_ms(first)}})), "view_lost");
  CAF_CHECK_EQUAL(in_etcd("a", {}, 4), "not found");
  CAF_CHECK_EQUAL(in_etcd("a", now_in_store()), "3 r6");
}

CAF_TEST(a watch by time is told the same changes) {
  const auto changes_after = [](timestamp after, std::uint32_t wait_ms = 0) {
    return changes_request{.kind = watched_kind::prefix,
                           .space = durability::etcd,
                           .after = after,
                           .wait_ms = wait_ms,
                           .watch = 9,
                           .with_previous = true};
  };
  const auto told = [&](std::uint64_t asked) {
    if (!is_answered(asked)) return std::string("none");
    const auto* response = std::get_if<changes_response>(&replies.at(asked));
    if (response == nullptr) return answer(asked);
    std::string words;
    for (const auto& change : response->changes) {
      words += (words.empty() ? "" : ", ") + change.key +
               (change.kind == change_kind::deleted ? " deleted" : "=" + change.value.str());
      words += " r" + std::to_string(change.revision);
      if (change.previous && change.previous->value) words += " was " + change.previous->value->str();
    }
    return words;
  };
  const auto upto = [&](std::uint64_t asked) { return std::get<changes_response>(replies.at(asked)).upto; };

  const auto began = done(changes_after({}));
  CAF_CHECK_EQUAL(told(began), "");
  done(put("a", "1"));
  const auto middle = store->applied_stamp();
  done(put("a/b", "1"));
  done(set("a", "not here"));
  done(erase("a"));
  const auto deleted = store->applied_stamp();
  CAF_CHECK_EQUAL(told(ask(changes_after(upto(began)))), "a=1 r2, a/b=1 r3, a deleted r4 was 1");
  CAF_CHECK_EQUAL(told(ask(changes_after(middle))), "a/b=1 r3, a deleted r4 was 1");
  CAF_CHECK_EQUAL(told(ask(changes_after(timestamp{1}))), "a=1 r2, a/b=1 r3, a deleted r4 was 1");
  auto of_bucket = changes_after(timestamp{1});
  of_bucket.kind = watched_kind::bucket;
  of_bucket.name = "a";
  CAF_CHECK_EQUAL(told(ask(of_bucket)), "a/b=1 r3");

  const auto current = ask(changes_after(store->applied_stamp()));
  CAF_CHECK_EQUAL(told(current), "");
  const auto waiting = ask(changes_after(upto(current), 10'000));
  CAF_CHECK_EQUAL(told(waiting), "none");
  done(put("b", "1"));
  CAF_CHECK_EQUAL(told(waiting), "b=1 r5");
  CAF_CHECK_EQUAL(told(ask(changes_after(upto(waiting)))), "");
  // A later request takes the place of an earlier one.
  const auto replaced = ask(changes_after(upto(waiting), 10'000)), later = ask(changes_after(upto(waiting), 1'000));
  CAF_CHECK_EQUAL(told(replaced), "");
  pass(milliseconds(1'200));
  CAF_CHECK_EQUAL(told(later), "");

  // The next leader goes on from any position.
  follow(2);
  lead(3);
  commit();
  CAF_CHECK_EQUAL(told(ask(changes_after(middle))), "a/b=1 r3, a deleted r4 was 1, b=1 r5");

  auto key_with_state = changes_after({});
  key_with_state.kind = watched_kind::key;
  key_with_state.name = "b";
  key_with_state.with_state = true;
  CAF_CHECK_EQUAL(told(ask(key_with_state)), "b=1 r5");

  done(compaction(4));
  CAF_CHECK_EQUAL(told(ask(changes_after(middle))), "a/b=1 r3, a deleted r4 was 1, b=1 r5");
  pass(milliseconds(302'000));
  CAF_CHECK_EQUAL(told(ask(changes_after(middle))), "history_collected");
  CAF_CHECK_EQUAL(told(ask(changes_after(deleted))), "b=1 r5");
}

// Several writes in one entry have stamps of their own.
CAF_TEST(a watch by time continues between two revisions of an entry) {
  std::vector<std::uint64_t> writes;
  for (int i = 0; i < 3; ++i) writes.push_back(ask(put("k", std::to_string(i))));
  commit();
  std::string seen;
  changes_request asked{.name = "k", .space = durability::etcd, .after = timestamp{1}};
  const auto all = std::get<changes_response>(replies.at(ask(asked))).changes;
  CAF_REQUIRE_EQUAL(all.size(), 3u);
  for (const auto& change : all) {
    asked.after = change.modified;
    seen += std::to_string(std::get<changes_response>(replies.at(ask(asked))).changes.size());
  }
  CAF_CHECK_EQUAL(seen, "210");
}

CAF_TEST(a watch by time is not told a change before its position that is applied later) {
  done(put("j", "1"));
  ask(put("k", "before"));
  const auto position = timestamp_at(wall + 100);
  const auto waiting = ask(changes_request{.name = "k", .space = durability::etcd, .after = position, .wait_ms = 10'000});
  commit();
  CAF_CHECK(!is_answered(waiting));
  pass(milliseconds(200));
  done(put("k", "after"));
  const auto& told = std::get<changes_response>(replies.at(waiting));
  CAF_REQUIRE_EQUAL(told.changes.size(), 1U);
  CAF_CHECK_EQUAL(told.changes.front().value.view(), "after");
  CAF_CHECK(told.upto > position);
}

// One client that repeats what is not answered, leaders that change at any time, and a model that does everything once.
CAF_TEST(random requests are applied once while leaders change) {
  struct model {
    std::map<std::string, etcd::key_value> keys{};
    std::int64_t revision = 1;
    std::string events{};
    std::vector<std::string> states{"", ""};  // by revision

    std::string words() const {
      std::string all;
      for (const auto& [key, found] : keys) all += (all.empty() ? "" : ", ") + words_of(found);
      return all;
    }
    void note(const std::string& event) { events += (events.empty() ? "" : ", ") + event; }
    std::int64_t put(const std::string& key, const std::string& value) {
      ++revision;
      auto& found = keys[key];
      const auto was = found.version != 0 ? " was " + found.value : "";
      found = {key, found.version != 0 ? found.create_revision : revision, revision, found.version + 1, value, 0};
      note(words_of(found) + was);
      states.push_back(words());
      return revision;
    }
    std::int64_t erase(const std::string& first, const std::string& end) {
      const auto begin = keys.lower_bound(first), stop = keys.lower_bound(end);
      if (begin == stop) return revision;
      ++revision;
      for (auto i = begin; i != stop; ++i) note(i->first + " deleted m" + std::to_string(revision) + " was " + i->second.value);
      keys.erase(begin, stop);
      states.push_back(words());
      return revision;
    }
  };
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    if (seed != 1) {
      log.clear();
      uncommitted.clear();
      last = {};
      disk = std::make_shared<persistence::memory_store>();
      open();
      lead(1);
      commit();
    }
    prng dice(seed);
    model expected;
    std::uint64_t term_number = 1;
    for (std::uint64_t number = 1; number <= 150; ++number) {
      const auto key = std::string(1, static_cast<char>('a' + dice.below(5)));
      const auto end = std::string(1, static_cast<char>('a' + dice.below(6)));
      const bool is_put = dice.chance(2, 3);
      const auto op = is_put ? put(key, std::to_string(number)) : erase(key, end);
      const auto wanted = is_put      ? expected.put(key, std::to_string(number))
                          : key < end ? expected.erase(key, end)
                                      : expected.revision;
      for (std::uint32_t attempt = 1;; ++attempt) {
        const auto asked = ask(op, 9, number, number, attempt);
        if (dice.chance(1, 6)) {
          // The leadership ends, with the entry or without it.
          if (dice.chance(1, 2)) uncommitted.clear();
          follow(++term_number);
          commit();
          lead(++term_number);
          commit();
        }
        commit();
        const auto* told = is_answered(asked) ? std::get_if<etcd_response>(&replies.at(asked)) : nullptr;
        if (told == nullptr) continue;
        CAF_CHECK_EQUAL(told->revision, wanted);
        break;
      }
    }
    CAF_CHECK_EQUAL(everything(), expected.words());
    for (std::int64_t at = 1; at <= expected.revision; at += 7)
      CAF_CHECK_EQUAL(everything(at), expected.states[static_cast<std::size_t>(at)]);
    CAF_CHECK_EQUAL(events(ask(watch(1))), expected.events);
  }
}

CAF_TEST(a large deletion or revocation is evaluated in slices and takes effect at once) {
  prepare_slices();
  for (const auto& op :
       {erase("k", "l"), write(etcd_method::lease_revoke, etcd::lease_revoke_request{.id = 1, .range = {{"k", "l"}}})}) {
    const auto before = core->look().etcd_revision;
    const auto large = ask(op);
    const auto later = ask(put("k5", "later")), native = ask(set("other", "v"));
    CAF_CHECK_EQUAL(take_slices(), 3);
    CAF_CHECK_EQUAL(uncommitted.size(), 1u);
    CAF_CHECK(!is_answered(large) && !core->is_serving());
    commit();
    CAF_CHECK_EQUAL(revision(large), before + 1);
    commit();
    CAF_CHECK(revision(later) == before + 2 && answer(native).starts_with("set"));
    CAF_CHECK_EQUAL(everything(before + 1), "");
    for (int i = 0; i < 10; ++i) done(put("k" + std::to_string(i), "v", 1));
  }
}

CAF_TEST(a large lease that falls silent ends in slices) {
  prepare_slices();
  pass(milliseconds(6'000));
  CAF_CHECK_EQUAL(take_slices(), 3);
  commit();
  CAF_CHECK_EQUAL(everything(), "");
  CAF_CHECK_EQUAL(core->look().etcd_revision, 12);
}

CAF_TEST(slices end with the leadership and pause during a handover) {
  prepare_slices();
  const auto lost = ask(erase("k", "l"));
  take_slice();
  lead(3);
  commit();
  CAF_CHECK_EQUAL(answer(lost), "not_leader");
  const auto paused = ask(erase("k2", "l"));
  step(raft::handover{.term = term, .number = 1, .is_under_way = true});
  CAF_CHECK_EQUAL(take_slices(), 0);
  step(raft::handover{.term = term, .number = 1});
  CAF_CHECK_EQUAL(take_slices(), 2);
  commit();
  CAF_CHECK_EQUAL(message<etcd::delete_range_response>(paused).deleted, 8);
}

CAF_TEST(a txn that reads in slices sees one revision) {
  prepare_slices();
  ask(put("k0", "new"));
  ask(put("k9", "new"));
  etcd::txn_request txn;
  txn.success.emplace_back().request_range = etcd::range_request{.key = "k", .range_end = "l"};
  const auto asked = ask(read(etcd_method::txn, txn));
  commit();
  take_slices();
  const auto keys = message<etcd::txn_response>(asked).responses.at(0).response_range.value().kvs;
  CAF_CHECK(keys.size() == 10 && keys.front().value == "new" && keys.back().value == "new");
}

CAF_TEST_FIXTURE_SCOPE_END()
