// How much history the cluster keeps, as set by operators, and how much it has. The setting is part of the partition map.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/fields.hpp"
#include "core/base/format_level.hpp"

namespace kahuna::routing {

// Applies to the keys with this prefix, unless a rule with a longer prefix does. It inherits nothing from other rules.
struct history_rule {
  static constexpr std::size_t count_max = 100;
  static constexpr std::size_t prefix_bytes_max = 256;

  std::string prefix{};
  std::uint64_t revisions_max = 0;  // of a key; 0: all
  std::uint64_t age_ms_max = 0;     // 0: for ever
  bool is_in_backups = true;
  bool may_give_way = false;  // to nearly full disks; otherwise the limits are a promise

  // Before this level, only the rules of a new cluster may give way.
  static constexpr format_level giving_way_level_min = 10;
  bool has_default_limits() const;

  friend bool operator==(const history_rule&, const history_rule&) = default;

  template <class Archive>
  void serialize(Archive& archive, unsigned class_version) {
    archive & prefix & revisions_max & age_ms_max & is_in_backups;
    if (class_version >= 1)
      archive & may_give_way;
    else if constexpr (Archive::is_loading::value)
      may_give_way = has_default_limits();
  }
};

// The two limits apply to keys without a rule. If one is missing, each node's own option applies.
struct history_setting {
  std::optional<std::uint64_t> revisions_max{};  // of a key; 0: all
  std::optional<std::uint64_t> age_ms_max{};     // 0: for ever
  // By rising prefix. No prefix is empty, and none begins with the reserved prefix.
  std::vector<history_rule> rules{};
  // Whether the history of keys without a rule may give way to nearly full disks. Missing: it may unless it has a limit. It
  // is set together with `age_ms_max`.
  std::optional<bool> may_give_way{};

  // Requires that the limits are those in force.
  bool is_promised() const { return !may_give_way.value_or(revisions_max.value_or(0) == 0 && age_ms_max.value_or(0) == 0); }

  friend bool operator==(const history_setting&, const history_setting&) = default;

  template <class Archive>
  void serialize(Archive& archive, unsigned class_version) {
    archive & revisions_max & age_ms_max;
    if (class_version >= 1) archive & rules;
    if (class_version >= 2) archive & may_give_way;
  }
};

// What a replica or a node stores under one rule. The empty prefix stands for the keys without a rule.
struct history_usage {
  std::string prefix{};
  std::uint64_t live_bytes = 0;     // names and values of the present keys
  std::uint64_t history_bytes = 0;  // those of replaced, deleted and expired versions; an estimate if they are many
  std::uint64_t disk_bytes = 0;     // what that history takes in the files, including removed history that awaits a compaction
  std::uint64_t since_ms = 0;       // Unix time from which the history is complete; 0: nothing was removed
  std::uint64_t given_up_ms = 0;    // Unix time at which short disks last took history that the rule keeps; 0: never

  KAHUNA_FIELDS(history_usage, prefix, live_bytes, history_bytes, disk_bytes, since_ms, given_up_ms)
};

// Returns the element with the longest `prefix` that the key begins with, or the end. Requires rising prefixes.
template <class Sorted>
auto longest_match(Sorted& sorted, std::string_view key) {
  auto end = sorted.end();
  for (;;) {
    end = std::upper_bound(sorted.begin(), end, key, [](std::string_view k, const auto& one) { return k < one.prefix; });
    if (end == sorted.begin()) return sorted.end();
    const std::string_view before = (--end)->prefix;
    if (key.starts_with(before)) return end;
    // Any match is also a prefix of the element before the key.
    key = key.substr(0, static_cast<std::size_t>(std::ranges::mismatch(key, before).in1 - key.begin()));
  }
}

}  // namespace kahuna::routing
