#include "core/kv/mvcc/history_scopes.hpp"

#include <algorithm>

#include "core/base/range_set.hpp"
#include "core/base/test_hooks/planted_bug.hpp"
#include "core/routing/hash_slices.hpp"
#include "core/routing/history_setting.hpp"
#include "core/routing/internal_keys.hpp"
#include "core/routing/partition_map.hpp"

namespace kahuna::kv {

std::size_t scope_of(const history_scopes& scopes, std::string_view key) {
  if (key.starts_with(routing::reserved_prefix)) return 0;
  return static_cast<std::size_t>(routing::longest_match(scopes, key) - scopes.begin());
}

std::vector<key_range> ranges_of(const history_scopes& scopes, std::size_t place) {
  const auto& prefix = scopes[place].prefix;
  std::vector<key_range> holes{range_of_prefix(std::string(place == 0 ? routing::etcd_prefix : routing::reserved_prefix))};
  for (auto inner = place + 1; inner < scopes.size() && scopes[inner].prefix.starts_with(prefix); ++inner)
    holes.push_back(range_of_prefix(scopes[inner].prefix));
  std::ranges::sort(holes, {}, &key_range::from);
  return difference_of({range_of_prefix(prefix)}, holes);
}

// The scope of a key changes only where a prefix begins or ends.
void visit_scopes(const history_scopes& scopes, const read_keys& keys, const std::function<void(std::size_t place)>& visit) {
  if (scopes.empty()) return;
  const auto shared = shared_prefix(keys.range);
  const auto look_at = [&](std::string_view key) {
    if (!keys.range.contains(key) || key.find('/', keys.bucket_bytes) != std::string_view::npos) return;
    if (const auto place = scope_of(scopes, key); !routing::is_hidden(scopes[place].prefix, shared)) visit(place);
  };
  look_at(keys.range.from);
  if (keys.range.is_one_key() || KAHUNA_PLANTED("history.inner_rule_ignored")) return;
  for (const auto& scope : scopes) {
    look_at(scope.prefix);
    if (const auto end = range_of_prefix(scope.prefix).to; !end.empty()) look_at(end);
  }
  // A page of a bucket may begin within a bucket below it.
  if (const auto slash = keys.range.from.find('/', keys.bucket_bytes); slash != std::string::npos)
    look_at(keys.range.from.substr(0, slash) + '0');
}

std::uint64_t complete_from_ms(const history_scopes& scopes, const read_keys& keys) {
  std::uint64_t from_ms = 0;
  visit_scopes(scopes, keys, [&](std::size_t place) { from_ms = std::max(from_ms, scopes[place].collected_below_ms); });
  return from_ms;
}

}  // namespace kahuna::kv
