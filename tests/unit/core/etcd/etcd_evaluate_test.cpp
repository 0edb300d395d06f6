// etcd's requests without a partition: messages, checks, and the names under which keys are stored.
#define CAF_SUITE etcd_evaluate
#include "caf/test/unit_test.hpp"

#include "core/api/etcd_ranges.hpp"
#include "core/base/prng.hpp"
#include "core/etcd/checks.hpp"
#include "core/etcd/errors.hpp"
#include "core/etcd/evaluate.hpp"
#include "core/etcd/range.hpp"
#include "core/etcd/records.hpp"
#include "tests/support/etcd_evaluation.hpp"

using namespace kahuna;
using namespace kahuna::etcd;

namespace {

constexpr page_limits no_limits{SIZE_MAX, SIZE_MAX, SIZE_MAX};

const std::string nul(1, '\0');

request_op put_op(const std::string& key) {
  request_op op;
  op.request_put = put_request{.key = key};
  return op;
}
request_op delete_op(const std::string& key, const std::string& end = {}) {
  request_op op;
  op.request_delete_range = delete_range_request{key, end, false};
  return op;
}
request_op inner(std::vector<request_op> success, std::vector<request_op> failure = {}) {
  request_op op;
  op.request_txn = std::make_unique<txn_request>();
  op.request_txn->success = std::move(success);
  op.request_txn->failure = std::move(failure);
  return op;
}
template <class... Ops>
std::vector<request_op> all(Ops... ops) {
  std::vector<request_op> made;
  (made.push_back(std::move(ops)), ...);
  return made;
}
std::optional<etcd::failure> checked(std::vector<request_op> success) {
  txn_request asked;
  asked.success = std::move(success);
  return why_invalid(asked);
}

// A state in memory.
struct state final : key_state {
  std::map<std::string, key_value, std::less<>> keys{};

  void add(const std::string& key, std::int64_t create, std::int64_t mod, const std::string& value) {
    keys[key] = {key, create, mod, 1, value, 0};
  }
  result<std::optional<key_value>> find(std::string_view key) const override {
    const auto found = keys.find(key);
    return found != keys.end() ? std::optional(found->second) : std::nullopt;
  }
  std::optional<error> walk(std::string_view first, std::string_view end, const visitor& visit, std::string*) const override {
    for (auto i = keys.lower_bound(first); i != keys.end() && (end.empty() || i->first < end); ++i)
      if (!visit(key_value(i->second))) break;
    return std::nullopt;
  }
};

struct space final : key_space {
  explicit space(const state& all) : keys(all) {}

  std::int64_t revision() const override { return 9; }
  std::int64_t compacted() const override { return -1; }
  const key_state& newest() const override { return keys; }
  result<std::unique_ptr<key_state>> at(std::int64_t) const override {
    return std::unique_ptr<key_state>(std::make_unique<state>(keys));
  }
  bool has_lease(std::int64_t) const override { return false; }

  const state& keys;
};

std::string names_in(const range_response& answer) {
  std::string names;
  for (const auto& one : answer.kvs) names += one.key;
  return names + (answer.more ? "+" : "") + " of " + std::to_string(answer.count);
}

struct flat_pair {
  static constexpr bool is_flat = true;

  std::int64_t first = 0;
  std::int64_t second = 0;

  KAHUNA_PROTOBUF((1, first), (2, second))
};

struct with_flat_pairs {
  flat_pair sent{};
  flat_pair unsent{};
  std::int64_t unsent_number = 0;

  KAHUNA_PROTOBUF((4, sent), (protobuf::json_only, unsent), (protobuf::json_only, unsent_number))
};

}  // namespace

CAF_TEST(a flat message has a number for each field and fields for JSON have none) {
  const std::string bytes = "\x20\x07\x28\x08";  // 4: 7, 5: 8
  CAF_CHECK_EQUAL(protobuf::encode(with_flat_pairs{{7, 8}, {1, 2}, 3}), bytes);
  const auto read = protobuf::decode<with_flat_pairs>("\x08\x09" + bytes);  // 1: 9
  CAF_REQUIRE(read.has_value());
  CAF_CHECK_EQUAL(read->sent.first, 7);
  CAF_CHECK_EQUAL(read->sent.second, 8);
  CAF_CHECK_EQUAL(read->unsent.second, 0);
}

CAF_TEST(messages have the bytes that etcd writes) {
  // From protoc: key: "k" value: "v" lease: 300 prev_kv: true
  const std::string bytes("\x0a\x01k\x12\x01v\x18\xac\x02\x20\x01", 11);
  CAF_CHECK_EQUAL(protobuf::encode(put_request{.key = "k", .value = "v", .lease = 300, .prev_kv = true}), bytes);
  const auto read = protobuf::decode<put_request>(bytes);
  CAF_REQUIRE(read.has_value());
  CAF_CHECK_EQUAL(read->lease, 300);
  CAF_CHECK(read->prev_kv);
  CAF_CHECK(!read->ignore_value);
  // Negative numbers have ten bytes, and unknown fields are skipped.
  const auto lease = protobuf::encode(lease_request{-1, true}) + "\x7d\x01\x02\x03\x04";
  CAF_CHECK_EQUAL(protobuf::decode<lease_request>(lease).value_or(lease_request{}).id, -1);
  CAF_CHECK(!protobuf::decode<put_request>(std::string_view(bytes).substr(0, 4)).has_value());
  CAF_CHECK(!protobuf::decode<put_request>("\x0a\xff\xff\xff\xff\x0fk").has_value());
}

CAF_TEST(a txn within a txn keeps its place and its depth is bounded) {
  txn_request asked;
  asked.compare.push_back({.target = compare_target::create, .key = "k", .create_revision = 0});
  asked.success = all(inner(all(put_op("a"), delete_op("b", "c"))));
  const auto read = protobuf::decode<txn_request>(protobuf::encode(asked));
  CAF_REQUIRE(read.has_value());
  CAF_CHECK(read->compare.front().create_revision == 0);
  CAF_CHECK(!read->compare.front().version.has_value());
  CAF_REQUIRE(read->success.size() == 1u && read->success.front().request_txn != nullptr);
  CAF_CHECK_EQUAL(read->success.front().request_txn->success.back().request_delete_range->range_end, "c");

  std::string deep;
  for (int i = 0; i < 1'000; ++i) {
    std::string around;
    protobuf::writer(around).counted(i % 2 == 0 ? 4 : 2, [&] { around += deep; });
    deep = around;
  }
  CAF_CHECK(!protobuf::decode<txn_request>(deep).has_value());
  CAF_CHECK(!kv::ranges_of(kv::etcd_method::txn, deep).has_value());
}

CAF_TEST(stored names keep the order of all keys) {
  const std::vector<std::string> keys{nul,   nul + nul, nul + "a", "\1",  "\1\1", "\2",  "a", "a" + nul, "a" + nul + "b",
                                      "a\1", "a\2",     "a/",      "a/b", "ab",   "\xff"};
  for (std::size_t i = 0; i < keys.size(); ++i) {
    const auto name = stored_name(keys[i]);
    CAF_CHECK(!name.contains('\0'));
    CAF_CHECK(key_of_stored(std::string_view(name).substr(key_prefix.size())) == keys[i]);
    if (i != 0) CAF_CHECK(stored_name(keys[i - 1]) < name);
  }
  CAF_CHECK(lease_of_name(std::string_view(lease_name(-5)).substr(lease_prefix.size())) == -5);
}

CAF_TEST(a txn that writes a key twice is refused) {
  using etcd::failure;
  CAF_CHECK(!checked(all(put_op("a"), put_op("b"), delete_op("c"))));
  CAF_CHECK(checked(all(put_op("a"), put_op("a"))) == failure::duplicate_key);
  CAF_CHECK(checked(all(put_op("b"), delete_op("a", "c"))) == failure::duplicate_key);
  CAF_CHECK(!checked(all(inner(all(put_op("a")), all(put_op("a"))))));  // the branches exclude each other
  CAF_CHECK(checked(all(inner(all(put_op("a"))), inner(all(put_op("a"))))) == failure::duplicate_key);
  CAF_CHECK(!checked(all(inner(all(put_op("a"))), inner(all(delete_op("a"))))));
  CAF_CHECK(checked(all(inner(all(delete_op("a"))), inner(all(put_op("a"))))) == failure::duplicate_key);
  CAF_CHECK(!checked(all(put_op("a"), delete_op(nul, nul))));  // as in etcd
  CAF_CHECK(checked(all(request_op{})) == failure::key_not_found);
  CAF_CHECK(checked(all(put_op(""))) == failure::key_not_provided);
  CAF_CHECK(checked(std::vector<request_op>(129)) == failure::too_many_operations);
}

CAF_TEST(a range is filtered sorted and counted) {
  state keys;
  keys.add("a", 5, 9, "3");
  keys.add("b", 2, 8, "1");
  keys.add("c", 4, 7, "2");
  const auto ask = [&](range_request asked) {
    asked.key = "a";
    asked.range_end = nul;
    const auto page = evaluate_range(asked, keys, {}, {}, 9, nullptr);
    return page ? names_in(page->answer) : page.error().message;
  };
  CAF_CHECK_EQUAL(ask({}), "abc of 3");
  CAF_CHECK_EQUAL(ask({.limit = 2}), "ab+ of 3");
  CAF_CHECK_EQUAL(ask({.limit = 3}), "abc of 3");
  CAF_CHECK_EQUAL(ask({.sort_order = sort_order::descend}), "cba of 3");
  CAF_CHECK_EQUAL(ask({.limit = 1, .sort_order = sort_order::ascend, .sort_target = sort_target::create}), "b+ of 3");
  CAF_CHECK_EQUAL(ask({.limit = 1, .sort_order = sort_order::descend, .sort_target = sort_target::mod}), "a+ of 3");
  // Without an order only the first `limit` + 1 keys are sorted, as in etcd.
  CAF_CHECK_EQUAL(ask({.limit = 1, .sort_target = sort_target::mod}), "b+ of 3");
  CAF_CHECK_EQUAL(ask({.sort_target = sort_target::value}), "bca of 3");
  CAF_CHECK_EQUAL(ask({.min_mod_revision = 8}), "ab of 3");
  CAF_CHECK_EQUAL(ask({.max_create_revision = 4}), "bc of 3");
  CAF_CHECK_EQUAL(ask({.count_only = true}), " of 3");
  CAF_CHECK_EQUAL(ask({.sort_order = static_cast<etcd::sort_order>(7)}), "etcdserver: invalid sort option");
}

CAF_TEST(the pages of a range make up the whole answer) {
  state keys;
  for (int i = 0; i < 100; ++i) keys.add("k" + std::to_string(100 + i), 1, 2, "v");
  for (const std::int64_t limit : {0, 1, 30, 35, 99, 100}) {
    const range_request asked{.key = "k", .range_end = "l", .limit = limit};
    const auto whole = evaluate_range(asked, keys, {}, no_limits, 9, nullptr);
    std::string joined, next;
    int pages = 0;
    do {
      const auto page = evaluate_range(asked, keys, next, {.keys = 7}, 9, nullptr);
      CAF_REQUIRE(page.has_value());
      protobuf::append(joined, page->answer);
      next = page->next;
      ++pages;
    } while (!next.empty());
    CAF_CHECK(pages > 10);
    const auto read = protobuf::decode<range_response>(joined);
    CAF_REQUIRE(read.has_value());
    CAF_CHECK_EQUAL(names_in(*read), names_in(whole->answer));
  }
}

// Everything else in the partition waits meanwhile.
CAF_TEST(a txn that reads or deletes more than 100000 keys is refused) {
  state keys;
  for (int i = 0; i <= 100'000; ++i) keys.add(std::to_string(1'000'000 + i), 1, 2, "");
  const auto ask = [&](const request_op& op) {
    txn_request asked;
    asked.success = all(request_op{op.request_range, op.request_put, op.request_delete_range, {}});
    const auto made = evaluate(kv::etcd_method::txn, protobuf::encode(asked), space(keys));
    return made ? std::to_string(made->changes.size()) : made.error().message;
  };
  CAF_CHECK_EQUAL(ask(delete_op("1", "2")), error_of(failure::request_too_large).message);
  CAF_CHECK_EQUAL(ask(delete_op("1", "11")), "100000");
  request_op range;
  range.request_range = range_request{.key = "1", .range_end = "2", .count_only = true};
  CAF_CHECK_EQUAL(ask(range), error_of(failure::answer_too_large).message);
  range.request_range->key = "1000001";
  CAF_CHECK_EQUAL(ask(range), "0");

  // Two bytes each, which would take some hundred megabytes in memory.
  std::string many;
  for (int i = 0; i < 500'000; ++i) many.append("\x12\x00", 2);
  const auto refused = evaluate(kv::etcd_method::txn, many, space(keys));
  CAF_CHECK(!refused && refused.error().message == error_of(failure::too_many_operations).message);
}

// Clients ask for the next keys from the last one on, and would have everything counted each time.
CAF_TEST(the number of remaining keys in a range is remembered) {
  state keys;
  for (int i = 0; i < 100; ++i) keys.add("k" + std::to_string(100 + i), 1, 2, "v");
  count_memory counts;
  std::string first = "k";
  for (int left = 100; left > 0; left -= 10) {
    const auto page = evaluate_range({.key = first, .range_end = "l", .limit = 10}, keys, {}, no_limits, 9, &counts);
    CAF_CHECK_EQUAL(page->answer.count, left);
    CAF_CHECK_EQUAL(page->answer.more, left > 10);
    first = page->answer.kvs.back().key + nul;
    if (left > 10) CAF_CHECK(counts.find(9, {first, "l"}) == left - 10);
  }
  CAF_CHECK(!counts.find(8, {"k109" + nul, "l"}).has_value());
}

CAF_TEST(a count is remembered only from places that were issued) {
  state keys;
  for (int i = 0; i < 100; ++i) keys.add("k" + std::to_string(100 + i), 1, 2, "v");
  const range_request asked{.key = "k", .range_end = "l", .count_only = true};
  for (const bool is_forged : {true, false}) {
    count_memory counts;
    counts.reach(9);
    auto next = evaluate_range(asked, keys, {}, {.keys = 60}, 9, &counts)->next;
    if (is_forged) next = evaluate_range(asked, keys, {}, {.keys = 50}, 9, nullptr)->next;
    const auto last = evaluate_range(asked, keys, next, no_limits, 9, &counts);
    CAF_CHECK_EQUAL(last->answer.count, 100);
    CAF_CHECK_EQUAL(counts.find(9, {"k", "l"}).has_value(), !is_forged);
  }
}

CAF_TEST(the keys that a request names are known without its values) {
  txn_request asked;
  asked.compare.push_back({.key = "read", .range_end = "ready"});
  asked.success = all(put_op("put"), inner({}, all(delete_op("gone", "h"))));
  const auto message = protobuf::encode(asked);
  const auto ranges = kv::ranges_of(kv::etcd_method::txn, message).value();
  CAF_REQUIRE_EQUAL(ranges.size(), 3u);
  CAF_CHECK(ranges[0].is_read && !ranges[0].is_written && ranges[0].first == "read" && ranges[0].range_end == "ready");
  CAF_CHECK(!ranges[1].is_read && ranges[1].is_written && ranges[1].first == "put" && ranges[1].range_end.empty());
  CAF_CHECK(ranges[2].is_written && ranges[2].first == "gone" && ranges[2].range_end == "h");
  const auto telling = protobuf::encode(put_request{.key = "k", .prev_kv = true});
  CAF_CHECK(kv::ranges_of(kv::etcd_method::put, telling)->front().is_read);
}

CAF_TEST(what a txn answers and reads and writes again is counted while it is evaluated) {
  state keys;
  for (char name = 'a'; name <= 'h'; ++name) keys.add({name}, 2, 2, std::string((1 << 20) - 100, 'v'));
  const auto outcome_of = [&](int count, const auto& make) {
    txn_request asked;
    for (int i = 0; i < count; ++i) make(asked, std::string(1, static_cast<char>('a' + i % 8)));
    const auto made = evaluate(kv::etcd_method::txn, protobuf::encode(asked), space(keys));
    return made ? "done" : made.error().message;
  };
  const auto too_large = error_of(etcd::failure::answer_too_large).message;
  const auto too_much = error_of(etcd::failure::request_too_large).message;
  const auto read = [](txn_request& asked, const std::string& key) {
    asked.success.emplace_back().request_range = range_request{.key = key};
  };
  CAF_CHECK_EQUAL(outcome_of(4, read), "done");
  CAF_CHECK_EQUAL(outcome_of(5, read), too_large);
  const auto replace = [](txn_request& asked, const std::string& key) {
    asked.success.emplace_back().request_put = put_request{.key = key, .prev_kv = true};
  };
  CAF_CHECK_EQUAL(outcome_of(4, replace), "done");
  CAF_CHECK_EQUAL(outcome_of(5, replace), too_large);
  const auto erase = [](txn_request& asked, const std::string& key) {
    asked.success.emplace_back().request_delete_range = delete_range_request{key, {}, true};
  };
  CAF_CHECK_EQUAL(outcome_of(5, erase), too_large);
  const auto keep = [](txn_request& asked, const std::string& key) {
    asked.success.emplace_back().request_put = put_request{.key = key, .ignore_value = true};
  };
  CAF_CHECK_EQUAL(outcome_of(4, keep), "done");
  CAF_CHECK_EQUAL(outcome_of(5, keep), too_much);
  const auto compare_all = [](txn_request& asked, const std::string&) {
    asked.compare.push_back({.target = compare_target::version, .key = "a", .version = 1, .range_end = "z"});
  };
  CAF_CHECK_EQUAL(outcome_of(8, compare_all), "done");
  CAF_CHECK_EQUAL(outcome_of(9, compare_all), too_much);
  const auto erase_all = [](txn_request& asked, const std::string&) { asked.success.push_back(delete_op("a", "z")); };
  CAF_CHECK_EQUAL(outcome_of(2, erase_all), "done");
  CAF_CHECK_EQUAL(outcome_of(10, erase_all), too_much);
}

CAF_TEST(a deletion reads at most 256 MiB) {
  state keys;
  const auto erase_all = [&] {
    return evaluate(kv::etcd_method::delete_range, protobuf::encode(delete_range_request{"k", "l", false}), space(keys));
  };
  for (int i = 0; i < 255; ++i) keys.add("k" + std::to_string(i), 2, 2, std::string(1 << 20, 'v'));
  CAF_CHECK(erase_all().has_value());
  keys.add("kk", 2, 2, std::string(1 << 20, 'v'));
  CAF_CHECK(!erase_all().has_value());
}

CAF_TEST(a page that only counts ends after the bytes that it may look at) {
  state keys;
  for (char name = 'a'; name <= 'j'; ++name) keys.add({name}, 2, 2, std::string(1 << 20, 'v'));
  const range_request asked{.key = "a", .range_end = "z", .count_only = true};
  const auto first = evaluate_range(asked, keys, {}, {}, 9, nullptr);
  CAF_REQUIRE(first && !first->next.empty());
  const auto second = evaluate_range(asked, keys, first->next, {}, 9, nullptr);
  CAF_REQUIRE(second && second->next.empty());
  CAF_CHECK_EQUAL(second->answer.count, 10);
}

CAF_TEST(deleted ranges that overlap or touch keep a txn from putting their keys) {
  const auto is_refused = [](const std::string& key) {
    return checked(all(delete_op("c", "e"), delete_op("m"), delete_op("b", "d"), inner(all(delete_op("e", "g"))), put_op(key)))
        .has_value();
  };
  for (const auto* key : {"b", "d", "e", "fz", "m"}) CAF_CHECK(is_refused(key));
  for (const auto* key : {"a", "g", "l", "ma"}) CAF_CHECK(!is_refused(key));
}

CAF_TEST(the items of a message are counted while it is decoded) {
  const auto message = protobuf::encode(lease_revoke_request{7, {"a", "b", "c"}});
  std::size_t enough = 3, too_few = 2;
  CAF_CHECK(protobuf::decode<lease_revoke_request>(message, enough).has_value());
  CAF_CHECK(!protobuf::decode<lease_revoke_request>(message, too_few).has_value());
}

CAF_TEST(a slice reads only a few large values) {
  state keys;
  txn_request by_range, one_by_one, counting;
  by_range.compare.push_back(
      {.result = compare_result::greater, .target = compare_target::create, .key = "k", .range_end = "l"});
  counting.success.emplace_back().request_range = range_request{.key = "k", .range_end = "l", .keys_only = true};
  for (int i = 0; i < 8; ++i) {
    const auto key = "k" + std::to_string(i);
    keys.add(key, 2, 2, std::string(1 << 20, 'v'));
    one_by_one.compare.push_back({.result = compare_result::greater, .target = compare_target::create, .key = key});
  }
  for (const auto* txn : {&by_range, &one_by_one, &counting}) {
    const space present(keys);
    sliced_evaluation work(kv::etcd_method::txn, protobuf::encode(*txn), present);
    int slices = 1;
    while (!work.go_on(1'024)) ++slices;
    CAF_CHECK_GREATER_OR_EQUAL(slices, 4);
  }
}

CAF_TEST(the size of the slices does not change what a txn does) {
  state keys;
  prng dice(3);
  const auto any_key = [&] { return "k" + std::to_string(dice.between(10, 40)); };
  for (int i = 0; i < 25; ++i)
    keys.add(any_key(), static_cast<std::int64_t>(dice.between(2, 9)), 9, std::to_string(dice.below(3)));
  const std::function<txn_request(int)> any_txn = [&](int depth) {
    txn_request txn;
    for (auto count = dice.below(3); count > 0; --count)
      txn.compare.push_back({.result = compare_result::greater,
                             .target = compare_target::create,
                             .key = any_key(),
                             .create_revision = static_cast<std::int64_t>(dice.below(3)),
                             .range_end = any_key()});
    for (auto count = dice.below(5); count > 0; --count) {
      auto& op = (dice.chance(2, 3) ? txn.success : txn.failure).emplace_back();
      const auto kind = dice.below(depth == 0 ? 4 : 3);
      if (kind == 0) op.request_put = put_request{.key = any_key(), .value = "new"};
      if (kind == 1) op.request_delete_range = delete_range_request{any_key(), any_key(), dice.chance(1, 2)};
      if (kind == 2)
        op.request_range = range_request{.key = any_key(),
                                         .range_end = any_key(),
                                         .limit = static_cast<std::int64_t>(dice.below(6)),
                                         .sort_order = static_cast<sort_order>(dice.below(3)),
                                         .sort_target = static_cast<sort_target>(dice.below(5)),
                                         .keys_only = dice.chance(1, 3)};
      if (kind == 3) op.request_txn = std::make_unique<txn_request>(any_txn(depth + 1));
    }
    return txn;
  };
  const auto outcome = [&](const std::string& message, std::size_t slice_keys) {
    const auto made = evaluate(kv::etcd_method::txn, message, space(keys), slice_keys);
    if (!made) return made.error().message;
    auto text = made->answer;
    for (const auto& change : made->changes) text += change.key + (change.put ? "+" : "-");
    return text;
  };
  for (int round = 0; round < 500; ++round) {
    const auto message = protobuf::encode(any_txn(0));
    for (const std::size_t slice_keys : {1, 2, 7}) CAF_REQUIRE(outcome(message, slice_keys) == outcome(message, SIZE_MAX));
  }
}
