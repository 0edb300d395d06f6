#define CAF_SUITE change_feed
#include "caf/test/unit_test.hpp"

#include <algorithm>
#include <chrono>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/base/check.hpp"
#include "core/base/clocks/hlc.hpp"
#include "core/base/prng.hpp"
#include "core/kv/coordination/change_feed.hpp"
#include "core/kv/mvcc/ephemeral_space.hpp"
#include "core/kv/mvcc/lock_record.hpp"
#include "core/kv/txn/participant.hpp"
#include "persistence/data_store.hpp"
#include "persistence/memory_store.hpp"
#include "tests/support/index_checks.hpp"

using namespace kahuna;
using namespace kahuna::kv;

namespace {

constexpr std::uint64_t start_ms = 1'700'000'000'000;

// The feed over a real store. The test replaces the partition core.
struct feed_fixture : participant_host {
  explicit feed_fixture(const changes_limits& limits = {}) : bounds(limits) {
    clock.tick(start_ms);
    open_store();
  }

  void open_store() {
    feed.reset();
    store = *persistence::data_store::open(disk, partition_id{3}, [](const error& e) { CAF_FAIL(e.message); });
    feed = std::make_unique<change_feed>(*this, *store, transactions, ephemeral, participants, held, bounds);
  }
  // Begins again with the data as a release without the list of changes has left it.
  void migrate() {
    store->checkpoint({});
    store->write_out();
    testing::erase_changes(*disk);
    open_store();
  }

  // --- services for the feed
  key_space& keys_of(durability) override { check_failed(__FILE__, __LINE__, "the feed reads the store", ""); }
  timestamp stamp() const override { return clock.last(); }
  timestamp last_stamp() const override { return clock.last(); }
  timestamp next_stamp(timestamp above) override {
    clock.observe(above);
    return clock.next();
  }
  void note_expiry(std::uint64_t) override {}
  std::optional<error> why_not_written(const partition_request&) const override { return std::nullopt; }
  std::optional<error> why_window_is_full(const partition_request&) const override { return std::nullopt; }
  void make_room(std::size_t) override {}
  open_proposal open_entry(std::size_t) override {
    if (!open) open = std::make_shared<write_batch>();
    open->stamp = clock.last();
    return {open, 1};
  }
  void write(const std::string&, version, bool) override {}
  void remember(const partition_request&, const write_result&) override {}
  void reply_now(std::uint64_t to, operation_response response) override {
    CAF_REQUIRE(replies.emplace(to, std::move(response)).second);
  }
  void answer_when_certain(proposal_number, std::uint64_t to, operation_response response, instant) override {
    ++confirmed;
    reply_now(to, std::move(response));
  }
  void answer_when_applied(proposal_number, std::uint64_t to, operation_response response, bool) override {
    reply_now(to, std::move(response));
  }
  void ask(manager_news::question) override {}

  // --- keys
  // Applies everything open as one entry.
  void apply() {
    if (!open) return;
    const auto batch = std::exchange(open, nullptr);
    const auto stamp = std::max(store->applied_stamp(), batch->stamp);
    transactions.apply(batch->transactions);
    store->apply({store->applied_index() + 1, stamp, &batch->mutations, &batch->removals,
                  std::max(store->collected_below_ms(), batch->collected_below_ms), &batch->transactions});
    for (const auto& m : batch->mutations) note(m);
    feed->on_applied(*batch);
    feed->answer_due(now);
    feed->check_invariants();
  }

  void pass(std::uint64_t ms) {
    now += std::chrono::milliseconds(ms);
    wall += ms;
    clock.tick(wall);
  }
  void sweep() {
    feed->sweep(unix_ms(clock.last()), now);
    feed->check_invariants();
  }

  std::optional<version> newest(const std::string& key) const {
    const auto found = versions.find(key);
    if (found == versions.end()) return std::nullopt;
    return found->second.back();
  }

  // Adds to the open entry.
  timestamp put(const std::string& key, const std::string& value, std::uint64_t lives_ms = 0, bool is_deletion = false) {
    apply();  // the next write is judged by this one
    const auto stamp = next_stamp({});
    version v;
    v.created = v.modified = stamp;
    v.value = value;
    v.is_tombstone = is_deletion;
    v.expires_at_ms = lives_ms == 0 ? 0 : unix_ms(stamp) + lives_ms;
    const auto before = newest(key);
    v.revision = before ? before->revision + (is_deletion ? 0 : 1) : 0;
    open_entry(0).batch->mutations.push_back({key, v});
    return stamp;
  }

  std::uint64_t ask_for(changes_request asked, std::uint64_t client = 1) {
    partition_request request;
    request.origin = ++origin;
    request.client = client;
    request.op = std::move(asked);
    feed->evaluate(request, now);
    feed->check_invariants();
    return origin;
  }

  bool is_answered(std::uint64_t of) const { return replies.contains(of); }
  const changes_response& answer(std::uint64_t of) const {
    CAF_REQUIRE(is_answered(of));
    if (const auto* e = std::get_if<error>(&replies.at(of))) CAF_FAIL(e->message);
    return std::get<changes_response>(replies.at(of));
  }
  std::string told(std::uint64_t of) const {
    std::string all;
    for (const auto& change : answer(of).changes) {
      constexpr const char* kinds[] = {"set ", "deleted ", "expired ", "present "};
      all += (all.empty() ? "" : ", ") + std::string(kinds[static_cast<std::size_t>(change.kind)]) + change.key;
      if (!change.value.empty()) all += "=" + change.value.str();
      if (change.previous) all += " was " + (change.previous->value ? change.previous->value->str() : "?");
      for (const auto& holder : change.holders) all += " by " + holder.note;
    }
    return all;
  }

  // --- the true history
  void note(const mutation& m) {
    auto& history = versions[m.key];
    if (!history.empty() && history.back().created == m.version.created)
      history.back() = m.version;
    else
      history.push_back(m.version);
  }

  struct fact {
    timestamp stamp;
    std::string key;
    change_kind kind;
    std::int64_t revision;

    friend auto operator<=>(const fact&, const fact&) = default;
  };
  // Returns everything up to this stamp, in order.
  std::vector<fact> facts(timestamp upto) const {
    std::vector<fact> all;
    for (const auto& [key, history] : versions) {
      for (std::size_t i = 0; i < history.size(); ++i) {
        const auto& v = history[i];
        const bool is_live = v.is_live(unix_ms(v.created));
        const auto kind = v.is_tombstone ? change_kind::deleted : is_live ? change_kind::set : change_kind::expired;
        all.push_back({v.created, key, kind, v.revision});
        const auto end = timestamp_at(v.expires_at_ms);
        const bool is_replaced = i + 1 < history.size() && history[i + 1].created <= end;
        if (is_live && v.expires_at_ms != 0 && !is_replaced) all.push_back({end, key, change_kind::expired, v.revision});
      }
    }
    std::erase_if(all, [&](const fact& f) { return f.stamp > upto; });
    std::sort(all.begin(), all.end());
    return all;
  }

  changes_limits bounds;
  const std::shared_ptr<persistence::memory_store> disk = std::make_shared<persistence::memory_store>();
  std::unique_ptr<persistence::data_store> store;
  replicated_transactions transactions;
  hlc clock;
  ephemeral_space ephemeral{partition_id{3}, clock, std::make_shared<local_memory_budget>(1 << 20, 1)};
  participant participants{*this, transactions};
  history_hold held;
  std::unique_ptr<change_feed> feed;
  std::shared_ptr<write_batch> open;
  instant now{std::chrono::seconds(100)};
  std::uint64_t wall = start_ms;
  std::map<std::uint64_t, operation_response> replies;
  std::map<std::string, std::vector<version>> versions;
  std::uint64_t origin = 0;
  int confirmed = 0;
};

changes_request range_of(watched_kind kind, std::string name, timestamp after = {}, std::uint32_t wait_ms = 25'000) {
  changes_request asked;
  asked.kind = kind;
  asked.name = std::move(name);
  asked.after = after;
  asked.wait_ms = wait_ms;
  return asked;
}

prepared_transaction promise_of(std::uint64_t number, timestamp prepared, std::vector<intended_write> writes) {
  prepared_transaction promise;
  promise.id = {timestamp{1}, 7, number};
  promise.prepared = prepared;
  promise.writes = std::move(writes);
  return promise;
}

}  // namespace

CAF_TEST_FIXTURE_SCOPE(change_feed_tests, feed_fixture)

CAF_TEST(a watch begins after all acknowledged writes and is told of later ones) {
  put("a/k", "1");
  apply();
  const auto first = ask_for(range_of(watched_kind::key, "a/k"));
  CAF_CHECK_EQUAL(told(first), "");
  CAF_CHECK(answer(first).upto == store->applied_stamp());
  CAF_CHECK_EQUAL(confirmed, 1);

  const auto key = ask_for(range_of(watched_kind::key, "a/k", answer(first).upto));
  const auto bucket = ask_for(range_of(watched_kind::bucket, "a", answer(first).upto));
  const auto prefix = ask_for(range_of(watched_kind::prefix, "", answer(first).upto));
  put("a/b/k", "below");
  apply();
  CAF_CHECK(!is_answered(key) && !is_answered(bucket));
  CAF_CHECK_EQUAL(told(prefix), "set a/b/k=below");
  put("a/k", "2");
  apply();
  CAF_CHECK_EQUAL(told(key), "set a/k=2");
  CAF_CHECK_EQUAL(told(bucket), "set a/k=2");
  CAF_CHECK_EQUAL(feed->waiting(), 0u);
  CAF_CHECK_EQUAL(feed->told(), 3u);
}

CAF_TEST(a waiting watch that leaves out keys hides their changes from no other watch) {
  const auto before = put("config", "1");
  put("s:1", "2");
  apply();
  changes_request all{.kind = watched_kind::prefix, .after = before, .wait_ms = 5'000};
  auto some = all;
  some.except = {range_of_prefix("s:")};
  const auto waiting = ask_for(some);
  CAF_CHECK_EQUAL(told(ask_for(all)), "set s:1=2");
  all.after = store->applied_stamp();
  const auto also_waiting = ask_for(all);
  put("s:2", "3");
  apply();
  CAF_CHECK_EQUAL(told(also_waiting), "set s:2=3");
  CAF_CHECK(!is_answered(waiting));
}

CAF_TEST(a watch with the state is told the state first) {
  put("k", "1");
  apply();
  auto asked = range_of(watched_kind::key, "k");
  asked.with_state = true;
  CAF_CHECK_EQUAL(told(ask_for(asked)), "present k=1");
  asked.name = "other";
  CAF_CHECK_EQUAL(told(ask_for(asked)), "");
}

CAF_TEST(watches that have waited for their start get large states in slices) {
  put("k", std::string(page_bytes_max / 2, 'x'));
  apply();
  pass(60'000);
  auto asked = range_of(watched_kind::key, "k");
  asked.with_state = true;
  for (asked.watch = 1; asked.watch <= 5; ++asked.watch) ask_for(asked);
  CAF_CHECK_EQUAL(feed->waiting(), 5u);
  apply();
  for (const std::size_t left : {3u, 1u, 0u}) {
    CAF_CHECK_EQUAL(feed->waiting(), left);
    CAF_CHECK_EQUAL(feed->has_slice(), left != 0);
    feed->answer_due(now);
  }
  CAF_CHECK_EQUAL(confirmed, 5);
}

CAF_TEST(an expiry is told though nothing is written) {
  const auto stamp = put("k", "1", 5'000);
  apply();
  auto asked = range_of(watched_kind::bucket, "b", stamp);
  const auto other = ask_for(asked);
  asked = range_of(watched_kind::key, "k", stamp);
  asked.with_previous = true;
  const auto watcher = ask_for(asked);
  pass(4'999);
  sweep();
  CAF_CHECK(open == nullptr);
  pass(1);
  sweep();
  CAF_REQUIRE(open != nullptr);
  CAF_CHECK(!is_answered(watcher));
  apply();
  CAF_CHECK_EQUAL(told(watcher), "expired k was 1");
  CAF_CHECK(answer(watcher).changes.front().modified == timestamp_at(start_ms + 5'000));
  CAF_CHECK(!is_answered(other));
}

CAF_TEST(the expiry of a key that is older than the list of changes is told) {
  put("b/k", "1", 5'000);
  const auto last = put("k", "1");
  apply();
  migrate();
  CAF_REQUIRE(!store->list_older_expiries());
  std::vector<std::uint64_t> watchers;
  for (const auto& [kind, name] : std::vector<std::pair<watched_kind, std::string>>{
           {watched_kind::key, "b/k"}, {watched_kind::bucket, "b"}, {watched_kind::prefix, ""}})
    watchers.push_back(ask_for(range_of(kind, name, last)));
  pass(5'000);
  sweep();
  CAF_REQUIRE(open != nullptr);
  apply();
  for (const auto watcher : watchers) CAF_CHECK_EQUAL(told(watcher), "expired b/k");
}

CAF_TEST(a watch waits until it is known when older keys expire) {
  const auto last = put("k", "1", 5'000);
  for (int i = 0; i < 3'000; ++i) open->mutations.push_back({"many/" + std::to_string(i), open->mutations.front().version});
  apply();
  migrate();
  const auto refused = ask_for(range_of(watched_kind::bucket, "many", last));
  CAF_REQUIRE(is_answered(refused));
  CAF_CHECK(std::get<error>(replies.at(refused)).code == errc::unavailable);
  CAF_CHECK(!is_answered(ask_for(range_of(watched_kind::lock, "many", last))));
  while (!store->has_all_expiries()) CAF_REQUIRE(!store->list_older_expiries());
  const auto watcher = ask_for(range_of(watched_kind::bucket, "many", last));
  CAF_CHECK(!is_answered(watcher));
  pass(5'000);
  sweep();
  apply();
  CAF_CHECK_EQUAL(answer(watcher).changes.size(), 3'000u);
}

CAF_TEST(an extended key expires at its new time) {
  const auto stamp = put("k", "1", 1'000);
  apply();
  auto longer = *newest("k");
  longer.modified = next_stamp({});
  longer.expires_at_ms += 2'000;
  open_entry(0).batch->mutations.push_back({"k", longer});
  apply();
  const auto watcher = ask_for(range_of(watched_kind::prefix, "k", stamp));
  pass(1'500);
  sweep();
  CAF_CHECK(open == nullptr && !is_answered(watcher));
  pass(1'500);
  sweep();
  apply();
  CAF_CHECK_EQUAL(told(watcher), "expired k");
}

CAF_TEST(extensions are told only if they are requested) {
  const auto stamp = put("k", "1", 10'000);
  apply();
  const auto extend = [&](std::uint64_t lives_ms) {
    auto longer = *newest("k");
    longer.modified = next_stamp({});
    longer.expires_at_ms = unix_ms(longer.modified) + lives_ms;
    open_entry(0).batch->mutations.push_back({"k", longer});
    apply();
    return longer;
  };
  const auto first = extend(20'000);
  put("other", "1");
  apply();
  auto asked = range_of(watched_kind::prefix, "k", stamp);
  asked.until = store->applied_stamp();
  CAF_CHECK_EQUAL(told(ask_for(asked)), "");
  asked.with_extensions = true;
  auto& change = answer(ask_for(asked)).changes.front();
  CAF_CHECK(change.is_extension);
  CAF_CHECK_EQUAL(change.expires_at_ms, first.expires_at_ms);
  CAF_CHECK_EQUAL(change.modified, first.modified);
  CAF_CHECK_EQUAL(change.revision, 0);
  // A reader that has read up to the first one must not take the key for expired.
  const auto second = extend(30'000);
  CAF_CHECK_EQUAL(answer(ask_for(asked)).changes.front().expires_at_ms, second.expires_at_ms);
  // The next file of changes begins there.
  CAF_CHECK_LESS_OR_EQUAL(held.held_from_ms(), unix_ms(asked.until));

  // Requests that wait hear of them too.
  asked.after = store->applied_stamp();
  pass(10);
  asked.until = clock.last();
  const auto waiting = ask_for(asked);
  auto plain = asked;
  plain.with_extensions = false;
  const auto watcher = ask_for(plain);
  CAF_CHECK(!is_answered(waiting));
  const auto third = extend(40'000);
  CAF_REQUIRE_EQUAL(answer(waiting).changes.size(), 1u);
  CAF_CHECK_EQUAL(answer(waiting).changes.front().expires_at_ms, third.expires_at_ms);
  CAF_CHECK_EQUAL(told(watcher), "");

  // The last change of a key has its value.
  asked.after = stamp - 1;
  asked.latest = true;
  const auto latest = answer(ask_for(asked)).changes;
  CAF_REQUIRE_EQUAL(latest.size(), 1u);
  CAF_CHECK(!latest.front().is_extension);
  CAF_CHECK_EQUAL(latest.front().value, "1");
  CAF_CHECK_EQUAL(latest.front().expires_at_ms, third.expires_at_ms);
}

CAF_TEST(a long file of changes has the extensions of keys that were extended again while it was read) {
  const auto stamp = put("k", "1", 10'000);
  apply();
  const auto go_on = [&](int times) {
    for (int i = 0; i < times; ++i) {
      pass(3'000);
      auto longer = *newest("k");
      longer.modified = next_stamp({});
      longer.expires_at_ms = unix_ms(longer.modified) + 10'000;
      open_entry(0).batch->mutations.push_back({"k", longer});
      apply();
      store->checkpoint({});
    }
  };
  go_on(10);
  auto asked = range_of(watched_kind::prefix, "", stamp);
  asked.with_extensions = true;
  asked.until = store->applied_stamp();
  go_on(20);
  const auto page = answer(ask_for(asked));
  CAF_CHECK(std::any_of(page.changes.begin(), page.changes.end(),
                        [&](const key_change& change) { return change.is_extension && change.modified <= asked.until; }));
}

CAF_TEST(an answer ends before a prepared transaction that writes in the range) {
  put("k", "1");
  apply();
  const auto from = store->applied_stamp();
  intended_write write;
  write.key = "t";
  write.version.value = "late";
  const auto prepared = next_stamp({});
  open_entry(0).batch->transactions.prepared.push_back(promise_of(1, prepared, {write}));
  apply();
  const auto all = ask_for(range_of(watched_kind::prefix, "", from));
  const auto key = ask_for(range_of(watched_kind::key, "k", from));
  const auto beginning = ask_for(range_of(watched_kind::prefix, ""));
  put("k", "2");
  apply();
  CAF_CHECK(!is_answered(all));
  CAF_CHECK(!is_answered(beginning));
  CAF_CHECK_EQUAL(told(key), "set k=2");

  open_entry(0).batch->transactions.resolved.push_back({timestamp{1}, 7, 1});
  write.version.created = write.version.modified = prepared;
  write.version.revision = 0;
  open->mutations.push_back({"t", write.version});
  apply();
  CAF_CHECK_EQUAL(told(all), "set t=late, set k=2");
  CAF_CHECK_EQUAL(told(beginning), "");
  CAF_CHECK(answer(beginning).upto == store->applied_stamp());
}

// The transaction may commit with a stamp before the expiry.
CAF_TEST(an expiry is not told while a transaction that read the key may still commit) {
  const auto from = put("b/k", "1", 1'000);
  apply();
  for (const bool is_bucket_read : {false, true}) {
    auto promise = promise_of(is_bucket_read ? 2 : 1, next_stamp({}), {});
    promise.valid_until_ms = newest("b/k")->expires_at_ms;
    (is_bucket_read ? promise.read_buckets : promise.read_keys).push_back(is_bucket_read ? "b" : "b/k");
    open_entry(0).batch->transactions.prepared.push_back(promise);
  }
  apply();
  const auto key = ask_for(range_of(watched_kind::key, "b/k", from));
  const auto bucket = ask_for(range_of(watched_kind::bucket, "b", from));
  const auto all = ask_for(range_of(watched_kind::prefix, "", from));
  const auto other = ask_for(range_of(watched_kind::bucket, "c", from));
  pass(2'000);
  put("b/j", "2");
  put("c/j", "3");
  apply();
  CAF_CHECK_EQUAL(told(other), "set c/j=3");
  open_entry(0).batch->transactions.resolved.push_back({timestamp{1}, 7, 1});
  apply();
  CAF_CHECK(!is_answered(key) && !is_answered(bucket) && !is_answered(all));
  open_entry(0).batch->transactions.resolved.push_back({timestamp{1}, 7, 2});
  apply();
  CAF_CHECK_EQUAL(told(key), "expired b/k");
  CAF_CHECK_EQUAL(told(bucket), "expired b/k, set b/j=2");
  CAF_CHECK_EQUAL(told(all), "expired b/k, set b/j=2, set c/j=3");
}

// Both share a row, which names the later version, committed after its own expiry.
CAF_TEST(a key expires though a later version was to expire at the same stamp) {
  const auto begin = put("k", "1", 1'000);
  apply();
  pass(2'000);
  version late;
  late.created = late.modified = next_stamp({});
  late.revision = 1;
  late.expires_at_ms = newest("k")->expires_at_ms;
  open_entry(0).batch->mutations.push_back({"k", late});
  apply();
  for (const auto kind : {watched_kind::key, watched_kind::prefix}) {
    const auto& got = answer(ask_for(range_of(kind, "k", begin))).changes;
    CAF_REQUIRE_EQUAL(got.size(), 2u);
    CAF_CHECK(got[0].kind == change_kind::expired && got[0].revision == 0 &&
              got[0].modified == timestamp_at(late.expires_at_ms));
    CAF_CHECK(got[1].kind == change_kind::expired && got[1].revision == 1 && got[1].modified == late.created);
  }
}

CAF_TEST(a request up to a stamp is answered when all changes up to it are told) {
  put("k", "1");
  apply();
  auto asked = range_of(watched_kind::key, "k", store->applied_stamp());
  pass(10);
  asked.until = clock.last();
  const auto watcher = ask_for(asked);
  CAF_CHECK(!is_answered(watcher));
  apply();
  CAF_CHECK_EQUAL(told(watcher), "");
  CAF_CHECK(answer(watcher).upto >= asked.until);
}

CAF_TEST(a wait that ends at an idle partition returns a recent position) {
  put("k", "1");
  apply();
  const auto watcher = ask_for(range_of(watched_kind::key, "k", store->applied_stamp()));
  pass(25'000);
  sweep();
  CAF_CHECK(!is_answered(watcher));
  apply();
  CAF_CHECK_EQUAL(told(watcher), "");
  CAF_CHECK(unix_ms(answer(watcher).upto) >= wall);

  // Answered even without further commits.
  const auto stuck = ask_for(range_of(watched_kind::key, "k", answer(watcher).upto));
  pass(25'000);
  sweep();
  pass(1'000);
  sweep();
  CAF_CHECK(answer(stuck).upto == answer(watcher).upto);
}

CAF_TEST(a later request of a watch replaces the earlier one) {
  put("k", "1");
  apply();
  auto asked = range_of(watched_kind::key, "k", store->applied_stamp());
  asked.watch = 9;
  const auto first = ask_for(asked, 1);
  const auto of_another = ask_for(asked, 2);
  const auto second = ask_for(asked, 1);
  CAF_CHECK_EQUAL(told(first), "");
  CAF_CHECK(answer(first).upto == asked.after);
  CAF_CHECK(!is_answered(second) && !is_answered(of_another));
  feed->forget(of_another);
  feed->end(error{errc::not_leader, "over"});
  CAF_CHECK(!is_answered(of_another));
  CAF_CHECK(std::get<error>(replies.at(second)).code == errc::not_leader);
  CAF_CHECK_EQUAL(feed->waiting(), 0u);
}

// The replaced request may be an earlier attempt, whose answer the client would take for the later one's.
CAF_TEST(a replaced request of a new watch returns no position) {
  put("k", "1");
  apply();
  intended_write write;
  write.key = "k";
  const auto prepared = next_stamp({});
  open_entry(0).batch->transactions.prepared.push_back(promise_of(1, prepared, {write}));
  apply();
  auto asked = range_of(watched_kind::key, "k");
  asked.watch = 9;
  const auto first = ask_for(asked);
  CAF_CHECK(!is_answered(first));
  const auto second = ask_for(asked);
  CAF_REQUIRE(is_answered(first));
  CAF_CHECK(std::get<error>(replies.at(first)).code == errc::unavailable);
  open_entry(0).batch->transactions.resolved.push_back({timestamp{1}, 7, 1});
  apply();
  CAF_CHECK(answer(second).upto == store->applied_stamp());
}

CAF_TEST(a position that is too far in the future is refused) {
  put("k", "1");
  apply();
  const auto code = [&](changes_request asked) { return std::get<error>(replies.at(ask_for(std::move(asked)))).code; };
  CAF_CHECK(code(range_of(watched_kind::key, "k", timestamp_at(wall + 501))) == errc::invalid_argument);
  CAF_CHECK(!is_answered(ask_for(range_of(watched_kind::key, "k", timestamp_at(wall + 400)))));
}

CAF_TEST(a position in collected history gets the oldest moment that is kept) {
  const auto first = put("k", "1");
  pass(20'000);
  put("k", "2");
  apply();
  pass(20'000);
  auto& batch = *open_entry(0).batch;
  batch.removals.push_back({"k", 0, false});
  batch.collected_below_ms = wall - 15'000;
  apply();
  const auto oldest = timestamp_at(wall - 15'000);
  CAF_CHECK(answer(ask_for(range_of(watched_kind::key, "k", first))).oldest == oldest);
  CAF_CHECK(answer(ask_for(range_of(watched_kind::prefix, "", oldest - 1))).oldest == oldest);
  CAF_CHECK(!is_answered(ask_for(range_of(watched_kind::prefix, "", oldest))));
}

CAF_TEST(a position of a former cluster gets the beginning of this one) {
  shared_format_level level(format_level_max);
  level.note_formed(start_ms);
  store->write_at(level);
  const auto former = timestamp_at(start_ms - 1'000);
  pass(2'000);
  // Also before anything is written here.
  CAF_CHECK(answer(ask_for(range_of(watched_kind::prefix, "", former))).oldest == timestamp_at(start_ms));
  const auto first = put("k", "1");
  apply();
  CAF_CHECK(answer(ask_for(range_of(watched_kind::key, "k", former))).oldest == timestamp_at(start_ms));
  CAF_CHECK(answer(ask_for(range_of(watched_kind::lock, "k", former))).oldest == timestamp_at(start_ms));
  // From the beginning, the suggested start, and its own positions.
  CAF_CHECK_EQUAL(told(ask_for(range_of(watched_kind::key, "k", timestamp{1}))), "set k=1");
  CAF_CHECK_EQUAL(told(ask_for(range_of(watched_kind::key, "k", timestamp_at(start_ms)))), "set k=1");
  CAF_CHECK(!is_answered(ask_for(range_of(watched_kind::key, "k", first))));
  store->write_at(newest_format_level);
}

CAF_TEST(an incomplete page keeps the history for the next one) {
  held.on_time(now);
  for (std::size_t i = 0; i <= changes_rows_max; ++i) put("k" + std::to_string(i), "1");
  apply();
  const auto page = ask_for(range_of(watched_kind::prefix, "", timestamp{1}));
  CAF_REQUIRE(answer(page).has_more);
  CAF_CHECK_EQUAL(held.held_from_ms(), unix_ms(answer(page).upto));
}

CAF_TEST(a watch holds only the rules of its keys) {
  held.on_time(now);
  held.on_rules({{.prefix = "a/"}, {.prefix = "b/"}, {.prefix = "c/"}});
  const auto held_under = [&](std::string_view rule) { return held.held_from_ms(false, 0, rule); };
  for (std::size_t i = 0; i <= changes_rows_max; ++i) put("a/" + std::to_string(i), "1");
  apply();
  const auto page = ask_for(range_of(watched_kind::prefix, "a/", timestamp{1}));
  const auto position = store->applied_stamp();
  const auto waiting = ask_for(range_of(watched_kind::key, "b/k", position));
  feed->hold_positions();
  CAF_CHECK_EQUAL(held_under("a/"), unix_ms(answer(page).upto));
  CAF_CHECK_EQUAL(held_under("b/"), unix_ms(position));
  CAF_CHECK_EQUAL(held_under("c/"), history_hold::nothing);
  CAF_CHECK_EQUAL(held_under(""), history_hold::nothing);
  feed->forget(waiting);
  feed->hold_positions();
  CAF_CHECK_EQUAL(held_under("b/"), history_hold::nothing);
  // However many watches come before it, the last one is protected.
  for (int i = 0; i < 200; ++i) ask_for(range_of(watched_kind::key, "b/k", position));
  ask_for(range_of(watched_kind::key, "c/k", position));
  feed->hold_positions();
  CAF_CHECK_EQUAL(held_under("c/"), unix_ms(position));
}

// Otherwise a change of leaders could leave its position older than the kept history.
CAF_TEST(a waiting watch gets a recent position when history is first collected) {
  put("k", "1");
  apply();
  const auto watcher = ask_for(range_of(watched_kind::key, "k", store->applied_stamp()));
  pass(16'000);
  sweep();
  CAF_CHECK(!is_answered(watcher));
  open_entry(0).batch->collected_below_ms = wall - 15'000;
  apply();
  sweep();
  CAF_CHECK_EQUAL(told(watcher), "");
  CAF_CHECK(unix_ms(answer(watcher).upto) == wall);
}

CAF_TEST(the history after a position is kept when its watch has moved on or has left) {
  const auto held_from_ms = [&] {
    held.on_time(now);
    return held.held_from_ms();
  };
  const auto watch_from = [&](timestamp after) {
    held.on_time(now);
    auto asked = range_of(watched_kind::prefix, "quiet/", after, 0);
    asked.watch = 7;
    const auto origin = ask_for(asked);
    apply();
    return answer(origin).upto;
  };
  put("busy", "1");
  apply();
  held.on_rules({{.prefix = "other/"}});
  // An idle partition may give the same watch a position of this age.
  const auto common_ms = wall - 10'000;
  auto position = watch_from({});
  CAF_CHECK_EQUAL(held_from_ms(), common_ms);
  for (int i = 0; i < 7; ++i) {
    pass(25'000);
    position = watch_from(position);
    CAF_CHECK_EQUAL(held_from_ms(), common_ms);
  }
  pass(60'000);
  CAF_CHECK(held_from_ms() > common_ms && held_from_ms() <= unix_ms(position));
  pass(180'000);
  CAF_CHECK_EQUAL(held_from_ms(), history_hold::nothing);

  const auto resumed_ms = wall - 45'000;
  watch_from(timestamp_at(resumed_ms));
  CAF_CHECK_EQUAL(held_from_ms(), resumed_ms);
  CAF_CHECK_EQUAL(held.held_from_ms(false, 0, "other/"), history_hold::nothing);
}

CAF_TEST(a watch whose position is lost holds no history) {
  const auto lost = put("k", "1");
  pass(60'000);
  put("k", "2");
  open_entry(0).batch->collected_below_ms = wall - 15'000;
  apply();
  held.on_time(now);
  auto asked = range_of(watched_kind::prefix, "", lost);
  asked.watch = 7;
  CAF_CHECK(answer(ask_for(asked)).oldest != timestamp{});
  CAF_CHECK_EQUAL(held.held_from_ms(), history_hold::nothing);
}

CAF_TEST(a watch of a lock is told its current holders) {
  const auto record = [](const std::string& note) {
    lock_record held;
    if (!note.empty()) held.holders.push_back({{timestamp{5}, note, claim_mode::exclusive, 0}, {1, 1}, 0});
    return encode_lock_record(held);
  };
  const auto begin = put("other", "1");
  apply();
  const auto watcher = ask_for(range_of(watched_kind::lock, "a/l", begin));
  put("a/l", "no lock");
  apply();
  CAF_CHECK(!is_answered(watcher));
  const auto held = put(lock_key("a/l"), record("me"));
  apply();
  CAF_CHECK_EQUAL(told(watcher), "set a/l by me");
  auto state = range_of(watched_kind::lock, "a/l");
  state.with_state = true;
  CAF_CHECK_EQUAL(told(ask_for(state)), "present a/l by me");
  put(lock_key("a/l"), "", 0, true);
  apply();
  CAF_CHECK_EQUAL(told(ask_for(range_of(watched_kind::lock, "a/l", held))), "deleted a/l");
  CAF_CHECK_EQUAL(told(ask_for(range_of(watched_kind::prefix, "", begin))), "set a/l=no lock");
}

CAF_TEST(a watch can ask for previous values or for the latest changes alone) {
  const auto begin = put("x", "0");
  put("k", "1");
  put("k", "2");
  put("j", "3");
  put("k", "", 0, true);
  put("k", "4");
  apply();
  auto asked = range_of(watched_kind::prefix, "", begin);
  asked.with_previous = true;
  CAF_CHECK_EQUAL(told(ask_for(asked)), "set k=1, set k=2 was 1, set j=3, deleted k was 2, set k=4");
  asked.with_previous = false;
  asked.latest = true;
  CAF_CHECK_EQUAL(told(ask_for(asked)), "set j=3, set k=4");
}

CAF_TEST_FIXTURE_SCOPE_END()

CAF_TEST(pages are bounded and never split the changes of one stamp) {
  changes_limits limits;
  limits.rows_max = 3;
  limits.rows_examined_max = 8;
  feed_fixture f(limits);
  const auto begin = f.put("begin", "");
  f.apply();
  // Groups of 1 to 4 rows, then rows of another prefix.
  for (int group = 1; group <= 4; ++group) {
    const auto stamp = f.next_stamp({});
    for (int i = 0; i < group; ++i) {
      version v;
      v.created = v.modified = stamp;
      v.revision = 0;
      f.open_entry(0).batch->mutations.push_back({"g" + std::to_string(group) + std::to_string(i), v});
    }
    f.apply();
  }
  for (int i = 0; i < 20; ++i) f.put("other", std::to_string(i));
  f.apply();

  auto after = begin;
  std::vector<std::size_t> sizes;
  while (true) {
    const auto asked = f.ask_for(range_of(watched_kind::prefix, "g", after));
    if (!f.is_answered(asked)) break;
    const auto& page = f.answer(asked);
    CAF_REQUIRE(page.upto > after);
    after = page.upto;
    sizes.push_back(page.changes.size());
    CAF_REQUIRE(sizes.size() < 20);
  }
  CAF_REQUIRE(sizes.size() > 4);
  CAF_CHECK(std::vector<std::size_t>(sizes.begin(), sizes.begin() + 3) == (std::vector<std::size_t>{3, 3, 4}));
  CAF_CHECK_EQUAL(sizes.back(), 0u);
}

CAF_TEST(a watch of a small range does not read the changes of all others) {
  changes_limits limits;
  limits.rows_examined_max = 8;
  limits.keys_examined_max = 2;
  feed_fixture f(limits);
  f.put("few/k", "1");
  f.put("few/gone", "1");
  f.put("few/gone", "", 0, true);
  for (const std::string key : {"many/1", "many/2", "many/3"}) f.put(key, "1");
  const auto begin = f.put("mortal/k", "1", 1'500);
  f.apply();
  f.pass(2'000);
  for (int i = 0; i < 20; ++i) f.put("other", std::to_string(i));
  f.apply();
  CAF_CHECK(!f.is_answered(f.ask_for(range_of(watched_kind::bucket, "few", begin))));
  CAF_CHECK(!f.is_answered(f.ask_for(range_of(watched_kind::prefix, "few/", begin))));
  CAF_CHECK(f.answer(f.ask_for(range_of(watched_kind::bucket, "many", begin))).has_more);
  CAF_CHECK_EQUAL(f.told(f.ask_for(range_of(watched_kind::bucket, "mortal", begin))), "expired mortal/k");
  f.put("few/k", "2");
  f.apply();
  auto after = begin;
  std::string told;
  for (int page = 0; page < 10 && told.empty(); ++page) {
    const auto asked = f.ask_for(range_of(watched_kind::bucket, "few", after));
    told = f.told(asked);
    after = f.answer(asked).upto;
  }
  CAF_CHECK_EQUAL(told, "set few/k=2");
}

// Watches of all ranges stop and continue from earlier positions, beside writes, expiries, extensions and late commits.
CAF_TEST(each change is told once and in order) {
  struct watcher {
    changes_request asked;
    std::uint64_t origin = 0;
    std::vector<timestamp> positions{};  // from which it may continue
    std::vector<feed_fixture::fact> told{};
  };
  const std::string keys[] = {"a", "b/1", "b/2", "b/3", "b/c/1", "c/1", "d"};
  std::size_t expiries = 0;
  for (std::uint64_t seed = 1; seed <= 150; ++seed) {
    CAF_MESSAGE("seed " << seed);
    prng random(seed);
    changes_limits limits;
    if (random.chance(1, 2)) limits.rows_max = random.between(1, 5);
    if (random.chance(1, 2)) limits.rows_examined_max = random.between(1, 20);
    if (random.chance(1, 2)) limits.versions_examined_max = random.between(1, 4);
    if (random.chance(1, 2)) limits.long_ms = random.below(100);
    if (random.chance(1, 2)) limits.keys_examined_max = random.between(1, 6);
    feed_fixture f(limits);
    const auto begin = f.put("a", "0");
    f.apply();

    std::vector<watcher> watchers;
    for (const auto& [kind, name] : std::vector<std::pair<watched_kind, std::string>>{{watched_kind::key, "a"},
                                                                                      {watched_kind::key, "b/1"},
                                                                                      {watched_kind::bucket, "b"},
                                                                                      {watched_kind::bucket, "b"},
                                                                                      {watched_kind::bucket, "b/c"},
                                                                                      {watched_kind::prefix, "b"},
                                                                                      {watched_kind::prefix, ""}}) {
      watchers.push_back({range_of(kind, name, begin, random.chance(1, 4) ? 0 : 3'000)});
      watchers.back().asked.watch = watchers.size();
      watchers.back().positions.push_back(begin);
    }

    const auto hear = [&](watcher& w) {
      if (w.origin == 0 || !f.is_answered(w.origin)) return;
      const auto& got = f.answer(w.origin);
      CAF_REQUIRE(got.oldest == timestamp{});
      CAF_REQUIRE(got.upto >= w.asked.after);
      for (const auto& change : got.changes) {
        CAF_REQUIRE(change.modified > w.asked.after && change.modified <= got.upto);
        w.told.push_back({change.modified, change.key, change.kind, change.revision});
        expiries += change.kind == change_kind::expired ? 1 : 0;
      }
      w.asked.after = got.upto;
      w.positions.push_back(got.upto);
      w.origin = 0;
    };
    const auto go_on = [&](watcher& w) {
      hear(w);
      if (w.origin == 0) w.origin = f.ask_for(w.asked);
    };

    std::map<std::uint64_t, std::pair<timestamp, std::vector<intended_write>>> promises;
    std::uint64_t next_transaction = 1;
    const auto is_promised = [&](const std::string& key) {
      for (const auto& [number, promise] : promises)
        for (const auto& write : promise.second)
          if (write.key == key) return true;
      return false;
    };
    const auto resolve = [&](std::uint64_t number, bool is_committed) {
      const auto [prepared, writes] = promises.at(number);
      promises.erase(number);
      // Chosen by the anchor: at or after the promise, maybe long ago.
      const auto committed = prepared + random.below(2 + (f.clock.last() - prepared));
      f.apply();
      auto& batch = *f.open_entry(0).batch;
      batch.transactions.resolved.push_back({timestamp{1}, 7, number});
      for (const auto& write : writes) {
        if (!is_committed) break;
        auto v = write.version;
        v.created = v.modified = committed;
        batch.mutations.push_back({write.key, v});
      }
      f.clock.observe(committed);
      batch.stamp = f.clock.last();
      f.apply();
    };

    for (int step = 0; step < 400; ++step) {
      const auto& key = keys[random.below(std::size(keys))];
      const auto current = f.open ? std::nullopt : f.newest(key);
      const bool is_live = current && current->is_live(unix_ms(f.clock.last()));
      switch (random.below(10)) {
        case 0:
        case 1:
          if (!is_promised(key)) f.put(key, std::to_string(step), random.chance(1, 2) ? random.between(1, 400) : 0);
          break;
        case 2:
          if (is_live && !is_promised(key)) f.put(key, "", 0, true);
          break;
        case 3:
          if (is_live && current->expires_at_ms != 0 && !is_promised(key)) {
            auto extended = *current;
            extended.modified = f.next_stamp({});
            extended.expires_at_ms = unix_ms(extended.modified) + random.between(1, 400);
            f.open_entry(0).batch->mutations.push_back({key, extended});
          }
          break;
        case 4: {
          f.apply();
          std::vector<intended_write> writes;
          for (const auto& written : keys) {
            if (is_promised(written) || !random.chance(1, 3)) continue;
            intended_write write;
            write.key = written;
            const auto before = f.newest(written);
            write.version.revision = before ? before->revision + 1 : 0;
            if (random.chance(1, 3)) write.version.expires_at_ms = unix_ms(f.clock.last()) + random.between(1, 200);
            writes.push_back(write);
          }
          if (writes.empty()) break;
          const auto prepared = f.next_stamp({});
          f.open_entry(0).batch->transactions.prepared.push_back(promise_of(next_transaction, prepared, writes));
          promises[next_transaction++] = {prepared, writes};
          break;
        }
        case 5:
          if (!promises.empty() && !f.open) resolve(promises.begin()->first, random.chance(3, 4));
          break;
        case 6:
          f.apply();
          break;
        case 7:
          f.pass(random.below(150));
          f.sweep();
          break;
        default: {
          auto& w = watchers[random.below(watchers.size())];
          go_on(w);
          if (!random.chance(1, 10)) break;
          // It continues from an earlier position, and forgets later changes.
          hear(w);
          w.asked.after = w.positions[random.below(w.positions.size())];
          std::erase_if(w.positions, [&](timestamp position) { return position > w.asked.after; });
          std::erase_if(w.told, [&](const feed_fixture::fact& told) { return told.stamp > w.asked.after; });
          const auto abandoned = w.origin;
          w.origin = f.ask_for(w.asked);
          CAF_REQUIRE(abandoned == 0 || f.is_answered(abandoned));
        }
      }
    }

    // Decides, expires and reports everything.
    f.apply();
    while (!promises.empty()) resolve(promises.begin()->first, true);
    f.pass(500);
    const auto end = f.clock.last();
    for (int round = 0; round < 1'000; ++round) {
      bool is_done = true;
      for (auto& w : watchers) {
        go_on(w);
        is_done = is_done && w.asked.after >= end;
      }
      if (is_done) break;
      f.pass(100);
      f.sweep();
      f.apply();
    }
    for (const auto& w : watchers) {
      CAF_REQUIRE(w.asked.after >= end);
      auto expected = f.facts(w.asked.after);
      std::erase_if(expected,
                    [&](const feed_fixture::fact& one) { return one.stamp <= begin || !is_watched(w.asked, one.key); });
      const auto [told, due] = std::mismatch(w.told.begin(), w.told.end(), expected.begin(), expected.end());
      const auto print = [](const auto& one, const auto& all) {
        return one == all.end() ? std::string("nothing")
                                : one->key + " r" + std::to_string(one->revision) + " kind " +
                                      std::to_string(static_cast<int>(one->kind)) + " at " + std::to_string(one->stamp.value);
      };
      if (told != w.told.end() || due != expected.end())
        CAF_FAIL("watch of kind " << static_cast<int>(w.asked.kind) << " '" << w.asked.name << "' was told "
                                  << print(told, w.told) << " where this is due: " << print(due, expected));
    }
  }
  CAF_CHECK(expiries > 100);
}
