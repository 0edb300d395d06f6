#include "core/etcd/range.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include "core/etcd/errors.hpp"

namespace kahuna::etcd {

namespace {

constexpr std::size_t bytes_beside_strings = 48;  // of a key in an answer
// Smaller ranges are counted again each time.
constexpr std::int64_t followed_keys_min = 100;

// The place where the next page continues.
struct place {
  std::string last{};  // the last key that was looked at
  std::int64_t count = 0;
  std::int64_t taken = 0;
  std::optional<std::int64_t> known{};  // the count of the whole range
  std::string last_taken{};

  KAHUNA_PROTOBUF((1, last, ""), (2, count, ""), (3, taken, ""), (4, known, ""), (5, last_taken, ""))
};

bool has_filters(const range_request& asked) {
  return asked.min_mod_revision != 0 || asked.max_mod_revision != 0 || asked.min_create_revision != 0 ||
         asked.max_create_revision != 0;
}

bool passes(const range_request& asked, const key_value& found) {
  return (asked.max_mod_revision == 0 || found.mod_revision <= asked.max_mod_revision) &&
         (asked.min_mod_revision == 0 || found.mod_revision >= asked.min_mod_revision) &&
         (asked.max_create_revision == 0 || found.create_revision <= asked.max_create_revision) &&
         (asked.min_create_revision == 0 || found.create_revision >= asked.min_create_revision);
}

// Returns how many keys are collected before they are sorted; 0: all. Like etcd, a target without an order and without filters
// sorts only the first `limit` + 1 keys.
std::int64_t collected_max(const range_request& asked) {
  if (asked.limit <= 0 || asked.limit == INT64_MAX) return 0;
  return is_sorted(asked) && (asked.sort_order != sort_order::none || has_filters(asked)) ? 0 : asked.limit + 1;
}

template <class Field>
void sort_by(std::vector<key_value>& kvs, bool is_descending, Field key_value::* field) {
  std::stable_sort(kvs.begin(), kvs.end(), [=](const key_value& a, const key_value& b) {
    return is_descending ? b.*field < a.*field : a.*field < b.*field;
  });
}

}  // namespace

bool is_sorted(const range_request& asked) {
  return asked.sort_order == sort_order::descend || asked.sort_target != sort_target::key;
}

void finish_range(const range_request& asked, range_response& whole) {
  auto& kvs = whole.kvs;
  const bool is_descending = asked.sort_order == sort_order::descend;
  switch (asked.sort_target) {
    case sort_target::key:
      sort_by(kvs, is_descending, &key_value::key);
      break;
    case sort_target::version:
      sort_by(kvs, is_descending, &key_value::version);
      break;
    case sort_target::create:
      sort_by(kvs, is_descending, &key_value::create_revision);
      break;
    case sort_target::mod:
      sort_by(kvs, is_descending, &key_value::mod_revision);
      break;
    case sort_target::value:
      sort_by(kvs, is_descending, &key_value::value);
      break;
  }
  if (asked.limit > 0 && kvs.size() > static_cast<std::size_t>(asked.limit)) {
    kvs.resize(static_cast<std::size_t>(asked.limit));
    whole.more = true;
  }
  if (asked.keys_only)
    for (auto& one : kvs) one.value.clear();
}

result<range_page> evaluate_range(const range_request& asked, const key_state& state, const std::string& after,
                                  const page_limits& limits, std::int64_t revision, count_memory* counts,
                                  std::string* encoded_keys) {
  if (asked.sort_order < sort_order::none || asked.sort_order > sort_order::descend || asked.sort_target < sort_target::key ||
      asked.sort_target > sort_target::value)
    return error_of(failure::invalid_sort_option);
  const auto whole = range_of(asked.key, asked.range_end);
  auto range = whole;
  const bool is_plain = !is_sorted(asked) && !has_filters(asked) && !asked.count_only;
  const auto collected = collected_max(asked);
  const auto in_full = [&](const std::string& next) { return std::to_string(revision) + ' ' + protobuf::encode(asked) + next; };
  // Whether keys are looked at only for the count, which is therefore remembered.
  const bool is_counted = counts != nullptr && !whole.is_one_key() && (asked.count_only || (is_plain && collected != 0)) &&
                          (after.empty() || counts->take_issued(in_full(after)));
  place at;
  if (!after.empty()) {
    auto said = protobuf::decode<place>(after);
    if (!said) return error_of(failure::malformed);
    at = std::move(*said);
    range.from = at.last + '\0';
  } else if (is_counted) {
    at.known = counts->find(revision, whole);
  }
  const auto known = at.known;

  range_page page;
  if (known && asked.count_only) {
    page.answer.count = *known;
    return page;
  }
  bool is_cut = false;
  bool is_only_counting = asked.count_only || (collected != 0 && at.taken >= collected && !known);
  bool begins_counting = false;
  const auto add = [&](key_value&& found) {
    if (page.keys_looked_at == limits.keys || page.bytes >= limits.bytes || page.bytes_looked_at >= limits.bytes_looked_at) {
      is_cut = true;
      return false;
    }
    ++page.keys_looked_at;
    page.bytes_looked_at += found.key.size() + found.value.size();
    ++at.count;
    at.last = found.key;
    if (is_only_counting || !passes(asked, found)) return true;
    const auto count_the_rest = [&] {
      begins_counting = !known && !whole.is_one_key();
      return false;
    };
    if (collected != 0 && at.taken >= collected) return count_the_rest();
    ++at.taken;
    // An unsorted range collects one key too many, only to see whether there are more.
    if (collected != 0 && at.taken == collected && !is_sorted(asked)) {
      page.answer.more = true;
      return count_the_rest();
    }
    if (asked.keys_only && asked.sort_target != sort_target::value) std::string().swap(found.value);
    page.bytes += found.key.size() + found.value.size() + bytes_beside_strings;
    if (is_counted) at.last_taken = found.key;
    if (encoded_keys != nullptr && !is_sorted(asked))
      protobuf::writer{*encoded_keys}(2, "kvs", found);
    else
      page.answer.kvs.push_back(std::move(found));
    return true;
  };
  std::string passed;
  auto damage = is_only_counting ? state.walk_names(range, add, &passed) : state.walk(range, add, &passed);
  if (!damage && begins_counting) {
    is_only_counting = true;
    damage = state.walk_names({at.last + '\0', range.to}, add, &passed);
  }
  if (damage) {
    // After a miss, this page is evaluated again.
    if (is_counted && !after.empty()) counts->note_issued(in_full(after));
    return *damage;
  }
  if (!passed.empty()) {
    is_cut = true;
    at.last = std::move(passed);
  }
  if (is_counted && !known && after.empty() && (is_cut || at.count >= followed_keys_min))
    counts->begin_counting(revision, whole);
  if (is_cut) {
    page.next = protobuf::encode(at);
    if (is_counted) counts->note_issued(in_full(page.next));
    return page;
  }
  page.answer.count = known.value_or(at.count);
  if (is_counted && !known) counts->finish_counting(revision, whole, at.count);
  // The next possible key after a key is the same one with a NUL byte at its end.
  if (is_counted && is_plain && at.taken == collected)
    counts->note_rest(revision, {at.last_taken + '\0', range.to}, page.answer.count - asked.limit);
  if (is_sorted(asked) && after.empty()) finish_range(asked, page.answer);
  return page;
}

}  // namespace kahuna::etcd
