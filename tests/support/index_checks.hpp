// Compares what reads find by the index with what they find by the versions.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "core/base/check.hpp"
#include "core/kv/mvcc/partition_store.hpp"
#include "persistence/cold_reads.hpp"
#include "persistence/index/present_index.hpp"
#include "persistence/ordered_store.hpp"
#include "persistence/record.hpp"

namespace kahuna::testing {

struct walked_key {
  std::string key;
  persistence::index_row row;
  std::string value;  // empty if the walk omits values

  friend bool operator==(const walked_key&, const walked_key&) = default;
};

// The keys that are live at `judged_ms`, in the walk's order. Goes on where the walk is cut.
inline result<std::vector<walked_key>> live_keys(const kv::version_reader& store, kv::key_walk asked, std::uint64_t judged_ms) {
  std::vector<walked_key> found;
  for (std::string cut;; cut.clear()) {
    std::size_t omitted = 0;
    asked.cut = &cut;
    asked.omitted_bytes = &omitted;
    const auto damage = store.walk_range(asked, [&](std::string_view key, const kv::version* newest) {
      if (newest == nullptr || !newest->is_live(judged_ms)) return kv::version_reader::step{};
      found.push_back(
          {std::string(key), persistence::index_row_of(*newest), asked.omits_values ? "" : std::string(newest->value.view())});
      found.back().row.value_bytes += omitted;
      return kv::version_reader::step{};
    });
    if (damage) return *damage;
    if (cut.empty()) return found;
    asked.is_reversed ? asked.range.to.assign(cut) : asked.range.from.assign(cut) += '\0';
  }
}

// Says how the two ways differ for a walk that has `live_at_ms`; empty: they do not.
inline std::string fault_of_walk(const kv::version_reader& store, kv::key_walk asked) {
  const auto judged_ms = *asked.live_at_ms;
  const auto indexed = live_keys(store, asked, judged_ms);
  asked.live_at_ms.reset();
  const auto expected = live_keys(store, asked, judged_ms);
  if (!indexed || !expected) return (indexed ? expected : indexed).error().message;
  const auto [one, other] = std::ranges::mismatch(*indexed, *expected);
  if (one == indexed->end() && other == expected->end()) return {};
  return "as of " + std::to_string(asked.visible.value) + ", the index gives " + (one == indexed->end() ? "no key" : one->key) +
         " where the versions give " + (other == expected->end() ? "no key" : other->key);
}

// Says how the lookups of a key differ from its newest version; empty: they do not.
inline std::string fault_of_lookup(const kv::partition_store& store, const std::string& key,
                                   const std::optional<kv::version>& newest) {
  const auto whole = store.latest(key);
  auto named = store.latest_within(key, 0);
  if (!whole || !named) return whole ? named.error().message : whole.error().message;
  kv::bounded_version expected{newest};
  expected.omit_above(0);
  named->omit_above(0);
  const bool is_right = *whole == newest && named->newest == expected.newest && named->omitted_bytes == expected.omitted_bytes;
  return is_right ? "" : "the index does not give the newest version of " + key;
}

// The same for all keys. They are walked at the present and at one recent moment, and the applied index selects the kind of
// walk.
inline std::string fault_of_index(const kv::partition_store& store) {
  std::vector<kv::mutation> newest;
  const auto damage = store.walk_versions({}, [&](std::string_view key, const kv::version& v) {
    if (newest.empty() || newest.back().key != key) newest.push_back({std::string(key), v});
    return true;
  });
  if (damage) return damage->message;
  for (const auto& [key, version, replaced] : newest)
    if (auto fault = fault_of_lookup(store, key, version); !fault.empty()) return fault;
  const auto number = store.applied_index().value;
  const auto now = store.applied_stamp();
  for (const auto visible : {now, now - std::min(now.value, timestamp_at(1 + number * 37 % 500).value)}) {
    const kv::key_walk asked{
        .visible = visible, .is_reversed = number % 2 == 0, .live_at_ms = unix_ms(visible), .omits_values = number % 3 == 0};
    if (auto fault = fault_of_walk(store, asked); !fault.empty()) return fault;
  }
  return {};
}

// Leaves the store as a release without the index would, and makes that durable.
inline void erase_index(persistence::ordered_store& store) {
  const auto batch = store.make_batch();
  batch->erase_range(persistence::family::index, "", "\xff");
  const auto failure = store.write(*batch, persistence::sync::no);
  KAHUNA_CHECK(!failure);
  static_cast<void>(store.flush());
}

// The same for a release that has no list of changes either.
inline void erase_changes(persistence::ordered_store& store) {
  const auto batch = store.make_batch();
  batch->erase_range(persistence::family::change, "", "\xff");
  const auto failure = store.write(*batch, persistence::sync::no);
  KAHUNA_CHECK(!failure);
  erase_index(store);
}

// The same for a release whose index has no values and no rows of absent keys.
inline void empty_index(persistence::ordered_store& store) {
  using namespace persistence;
  const waiting_reads waiting;
  const auto batch = store.make_batch();
  const auto cursor = store.cursor(family::index);
  for (cursor->seek(""); cursor->is_valid(); cursor->next()) {
    const auto key = cursor->key();
    if (key.size() == rows_prefix_bytes) {
      auto progress = decode_record<index_progress>(key, cursor->value()).value();
      progress.is_full = false;
      progress.filled_upto.reset();
      batch->put(family::index, key, encode_record(key, progress));
    } else if (presence{key[rows_prefix_bytes - 1]} == presence::present) {
      batch->put(family::index, key, encode_index_row(key, decode_index_row(key, cursor->value(), 0).value()));
    } else {
      batch->erase(family::index, key);
    }
  }
  const auto failure = store.write(*batch, sync::no);
  KAHUNA_CHECK(!failure && !cursor->damage());
  static_cast<void>(store.flush());
}

}  // namespace kahuna::testing
