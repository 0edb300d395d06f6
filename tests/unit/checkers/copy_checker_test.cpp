// copy_checker finds each kind of wrong copy, and accepts correct ones.
#define CAF_SUITE copy_checker
#include "caf/test/unit_test.hpp"

#include "tests/checkers/copy_checker.hpp"

using namespace kahuna;
using namespace kahuna::testing;

namespace {

constexpr partition_id only{0};
const copy_checker::leadership term_two{only, term_id{2}};
const copy_checker::leadership term_three{only, term_id{3}};
using batch = kahuna::client::watch_batch;
using what = ephemeral_write::what;

timestamp at_ms(std::uint64_t ms) { return timestamp_at(ms) + 7; }

kv::key_change change(kv::change_kind kind, const std::string& key, std::int64_t revision, timestamp modified,
                      const char* value = "", std::uint64_t expires_at_ms = 0) {
  return {.kind = kind, .key = key, .revision = revision, .value = value, .expires_at_ms = expires_at_ms, .modified = modified};
}

batch told(std::vector<kv::key_change> changes, std::uint64_t upto_ms, term_id term, bool is_reset = false) {
  batch one;
  one.changes = std::move(changes);
  one.position.stamps = {at_ms(upto_ms)};
  if (term != term_id{}) one.position.terms = {term};
  one.is_reset = is_reset;
  return one;
}

// Two keys at the leader of term 2, one of them also at that of term 3.
struct two_leaders {
  copy_checker checker{1};
  program_watch watch{
      .who = "somebody", .kind = kv::watched_kind::bucket, .name = "e", .partitions = {only}, .with_state = true};

  two_leaders() {
    checker.take_write(term_two, "e/a", {what::set, 0, "one", 0, at_ms(100)});
    checker.take_write(term_two, "e/b", {what::set, 0, "short", 250, at_ms(200)});
    checker.take_write(term_two, "e/b", {what::extend, 0, {}, 350, at_ms(240)});
    checker.take_write(term_two, "e/a", {what::set, 1, "two", 0, at_ms(300)});
    checker.take_write(term_two, "e/a", {what::erase, 1, {}, 0, at_ms(400)});
    checker.take_write(term_two, "other", {what::set, 0, "x", 0, at_ms(410)});
    checker.take_write(term_three, "e/a", {what::set, 0, "three", 0, at_ms(600)});
  }

  std::string verdict(std::vector<batch> batches) {
    for (auto& one : batches) watch.batches.push_back({std::move(one), {}});
    checker.take_watch(watch);
    const auto found = checker.check();
    CAF_MESSAGE(found);
    return found;
  }
};

const auto state = [] { return change(kv::change_kind::present, "e/a", 0, at_ms(100), "one"); };
const auto set_b = [] { return change(kv::change_kind::set, "e/b", 0, at_ms(200), "short", 250); };
const auto set_a = [] { return change(kv::change_kind::set, "e/a", 1, at_ms(300), "two"); };
const auto expired_b = [] { return change(kv::change_kind::expired, "e/b", 0, timestamp_at(350)); };
const auto deleted_a = [] { return change(kv::change_kind::deleted, "e/a", 1, at_ms(400)); };
const auto state_later = [] { return change(kv::change_kind::present, "e/a", 0, at_ms(600), "three"); };

bool finds(const std::string& verdict, const std::string& wrong) { return verdict.contains(wrong); }

}  // namespace

CAF_TEST(the state and later changes are accepted in any batches) {
  CAF_CHECK_EQUAL(two_leaders().verdict({told({state()}, 150, term_id{2}),
                                         told({set_b(), set_a(), expired_b(), deleted_a()}, 500, term_id{2}),
                                         told({state_later()}, 700, term_id{3}, true)}),
                  "");
  CAF_CHECK_EQUAL(two_leaders().verdict({told({state()}, 150, term_id{2}), told({set_b()}, 299, term_id{2}),
                                         told({set_a()}, 340, term_id{2}), told({}, 345, term_id{2}),
                                         told({expired_b(), deleted_a()}, 500, term_id{2})}),
                  "");
}

CAF_TEST(a change that is missing or told twice or told too late is found) {
  CAF_CHECK(
      finds(two_leaders().verdict({told({state()}, 150, term_id{2}), told({set_b(), set_a(), deleted_a()}, 500, term_id{2})}),
            "comes next"));
  CAF_CHECK(finds(two_leaders().verdict({told({state()}, 150, term_id{2}), told({}, 210, term_id{2})}), "not told of set e/b"));
  CAF_CHECK(finds(two_leaders().verdict({told({state()}, 150, term_id{2}), told({set_b()}, 210, term_id{2}),
                                         told({set_b(), set_a()}, 310, term_id{2})}),
                  "comes next"));
  CAF_CHECK(
      finds(two_leaders().verdict({told({state()}, 150, term_id{2}), told({set_a(), set_b()}, 310, term_id{2})}), "after set"));
}

CAF_TEST(a wrong state is found) {
  CAF_CHECK(finds(two_leaders().verdict({told({}, 150, term_id{2})}), "begins without present e/a"));
  CAF_CHECK(finds(two_leaders().verdict({told({state()}, 450, term_id{2})}), "which is not there"));
  CAF_CHECK(finds(two_leaders().verdict({told({state()}, 320, term_id{2})}), "instead of"));
}

CAF_TEST(a later page of the state may have an expiry of the leadership that has gone on with the keys) {
  const auto begins_with_expiry = [](std::uint64_t expires_at_ms) {
    two_leaders moved;
    moved.checker.take_write(term_three, "e/a", {what::extend, 0, {}, 900, at_ms(160)});
    moved.checker.take_left_keys({{term_three, term_id{2}}});
    const auto extended = change(kv::change_kind::present, "e/a", 0, at_ms(160), "one", expires_at_ms);
    return moved.verdict({told({extended}, 150, term_id{2})});
  };
  CAF_CHECK_EQUAL(begins_with_expiry(900), "");
  CAF_CHECK(finds(begins_with_expiry(901), "begins with expiry 901 instead of 900"));
}

CAF_TEST(a missing notice of a new leader is found) {
  const auto went_over = [](std::vector<kv::key_change> changes, std::uint64_t upto_ms) {
    return two_leaders().verdict({told({state()}, 150, term_id{2}), told(std::move(changes), upto_ms, term_id{3})});
  };
  CAF_CHECK(finds(went_over({}, 550), "is not told so"));
  CAF_CHECK(finds(went_over({change(kv::change_kind::set, "e/a", 0, at_ms(600), "three")}, 700), "is not told so"));
  // Reports of lost keys do not replace those of present ones.
  CAF_CHECK(
      finds(two_leaders().verdict({told({state()}, 150, term_id{2}), told({}, 700, term_id{3}, true)}), "begins without"));
  // Without keys and changes both look the same.
  two_leaders quiet;
  quiet.watch.name = "nothing";
  CAF_CHECK_EQUAL(quiet.verdict({told({}, 150, term_id{2}), told({}, 700, term_id{3})}), "");
}

CAF_TEST(a key is not checked after an unanswered write) {
  two_leaders unsure;
  unsure.checker.take_unsure(term_two, "e/a", at_ms(290));
  CAF_CHECK_EQUAL(unsure.verdict({told({state()}, 150, term_id{2}), told({set_b()}, 320, term_id{2})}), "");
  two_leaders before;
  before.checker.take_unsure(term_two, "e/a", at_ms(390));
  CAF_CHECK(finds(before.verdict({told({state()}, 150, term_id{2}), told({set_b()}, 320, term_id{2})}), "not told of set e/a"));
}

CAF_TEST(a watch or sync that lacks an earlier answered write is found) {
  const auto begun = [](std::int64_t began, std::optional<std::int64_t> synced_at) {
    two_leaders answered;
    answered.checker.take_answered(term_two, at_ms(100), 1'000);
    answered.checker.take_answered(term_two, at_ms(200), 2'000);
    answered.watch.began = began;
    answered.watch.batches.push_back({told({state()}, 150, term_id{2}), synced_at});
    return answered.verdict({});
  };
  CAF_CHECK_EQUAL(begun(1'500, {}), "");
  CAF_CHECK_EQUAL(begun(500, 1'500), "");
  CAF_CHECK(finds(begun(2'500, {}), "was answered before"));
  CAF_CHECK(finds(begun(500, 2'500), "was answered before"));

  two_leaders deposed;
  deposed.checker.take_answered(term_three, at_ms(600), 6'000);
  deposed.watch.began = 6'500;
  CAF_CHECK(finds(deposed.verdict({told({state()}, 150, term_id{2})}), "had answered before"));
}

CAF_TEST(missing and wrong holders of a watched lock are found) {
  const auto held_by = [](std::uint64_t ms, kv::change_kind kind = kv::change_kind::set) {
    kv::key_change held{.kind = kind, .key = "l", .revision = static_cast<std::int64_t>(ms), .modified = at_ms(ms)};
    held.holders.push_back({.token = at_ms(ms)});
    return held;
  };
  const auto free_at = [](std::uint64_t ms) { return change(kv::change_kind::deleted, "l", 0, at_ms(ms)); };
  const auto verdict_on_lock = [&](std::vector<batch> batches) {
    two_leaders seen;
    seen.checker.take_lock(only, held_by(100));
    seen.checker.take_lock(only, free_at(200));
    seen.checker.take_lock(only, held_by(300));
    seen.watch.kind = kv::watched_kind::lock;
    seen.watch.name = "l";
    return seen.verdict(std::move(batches));
  };
  const auto never_held = change(kv::change_kind::deleted, "l", -1, {});
  CAF_CHECK_EQUAL(verdict_on_lock({told({never_held}, 50, {}), told({held_by(100)}, 150, {}), told({free_at(200)}, 250, {}),
                                   told({held_by(300)}, 350, {}), told({}, 400, {})}),
                  "");
  // An outdated state need not be reported.
  CAF_CHECK_EQUAL(verdict_on_lock({told({held_by(100, kv::change_kind::present)}, 150, {}), told({held_by(300)}, 350, {})}),
                  "");
  CAF_CHECK(finds(verdict_on_lock({told({held_by(100, kv::change_kind::present)}, 150, {}), told({}, 250, {})}),
                  "not told of deleted l"));
  CAF_CHECK(finds(verdict_on_lock({told({never_held}, 150, {})}), "instead of set l"));
  // A sync joins several.
  CAF_CHECK_EQUAL(verdict_on_lock({told({never_held}, 50, {}), told({held_by(100), free_at(200), held_by(300)}, 350, {})}), "");
  CAF_CHECK(finds(verdict_on_lock({told({never_held}, 50, {}), told({held_by(150), held_by(300)}, 350, {})}), "not so"));
}
