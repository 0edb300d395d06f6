#include "core/etcd/key_state.hpp"

#include <utility>

namespace kahuna::etcd {

key_range range_of(std::string key, std::string range_end) {
  if (range_end.empty()) return range_of_key(std::move(key));
  if (range_end == std::string_view("\0", 1)) range_end.clear();
  return {std::move(key), std::move(range_end)};
}

std::string end_of_prefix(std::string prefix) {
  auto end = range_of_prefix(std::move(prefix)).to;
  return end.empty() ? std::string(1, '\0') : end;
}

std::optional<error> key_state::walk(const key_range& range, const visitor& visit, std::string* cut) const {
  if (!range.is_one_key()) return walk(range.from, range.to, visit, cut);
  auto found = find(range.from);
  if (!found) return found.error();
  if (*found) visit(std::move(**found));
  return std::nullopt;
}

result<std::optional<key_value>> layered_state::find(std::string_view key) const {
  const auto newer = over_.find(key);
  return newer != over_.end() ? newer->second : below_.find(key);
}

std::optional<error> layered_state::walk(std::string_view first, std::string_view end, const visitor& visit,
                                         std::string* cut) const {
  return lay_over([&](const visitor& merge, std::string* passed) { return below_.walk(first, end, merge, passed); }, first, end,
                  visit, cut);
}

std::optional<error> layered_state::walk_names(const key_range& range, const visitor& visit, std::string* cut) const {
  return lay_over([&](const visitor& merge, std::string* passed) { return below_.walk_names(range, merge, passed); },
                  range.from, range.to, visit, cut);
}

std::optional<error> layered_state::lay_over(const lower_walk& below, std::string_view first, std::string_view end,
                                             const visitor& visit, std::string* cut) const {
  auto newer = over_.lower_bound(first);
  const auto is_in_range = [&] { return newer != over_.end() && (end.empty() || newer->first < end); };
  // Returns false if the visitor stops the walk.
  const auto visit_newer = [&] {
    const auto& value = (newer++)->second;
    return !value || visit(key_value(*value));
  };
  bool goes_on = true;
  const auto merge = [&](key_value&& found) {
    while (goes_on && is_in_range() && newer->first < found.key) goes_on = visit_newer();
    if (goes_on) goes_on = is_in_range() && newer->first == found.key ? visit_newer() : visit(std::move(found));
    return goes_on;
  };
  std::string passed;
  if (auto damage = below(merge, cut != nullptr ? &passed : nullptr)) return damage;
  while (goes_on && is_in_range() && (passed.empty() || newer->first <= passed)) goes_on = visit_newer();
  if (goes_on && !passed.empty()) *cut = std::move(passed);
  return std::nullopt;
}

}  // namespace kahuna::etcd
