#define CAF_SUITE history_rules
#include "core/routing/history_rules.hpp"

#include <algorithm>
#include <string>
#include <vector>

#include "caf/test/unit_test.hpp"
#include "core/base/prng.hpp"

using namespace kahuna;
using namespace kahuna::routing;

namespace {

// All names of one to three bytes from an alphabet with neighbours and the greatest byte.
std::vector<std::string> short_names() {
  std::vector<std::string> names{""};
  for (std::size_t i = 0; names[i].size() < 3; ++i)
    for (const char byte : {'a', 'b', 'c', '\xff'}) names.push_back(names[i] + byte);
  names.erase(names.begin());
  std::ranges::sort(names);
  return names;
}

bool is_in_order(const range_set& ranges) {
  const auto meet = [](const key_range& one, const key_range& next) { return one.to.empty() || one.to >= next.from; };
  return std::ranges::adjacent_find(ranges, meet) == ranges.end() &&
         std::ranges::all_of(ranges, [](const key_range& range) { return range.contains(range.from); });
}

}  // namespace

CAF_TEST(the ranges of a rule have exactly the keys that it matches best) {
  const auto names = short_names();
  prng random(1);
  for (int round = 0; round < 200; ++round) {
    std::vector<history_rule> rules;
    for (const auto& name : names)
      if (random.below(name.size() * 4) == 0) rules.push_back({.prefix = name, .is_in_backups = random.below(2) == 0});
    const auto omitted = keys_without_backups(rules);
    const auto others = keys_under(rules, "");
    const auto omitted_under_b = intersection_of(omitted, {range_of_prefix("b")});
    bool is_right = is_in_order(omitted) && is_in_order(others) && is_in_order(omitted_under_b);
    for (const auto& key : names) {
      const auto rule = longest_match(rules, key);
      const bool is_omitted = rule != rules.end() && !rule->is_in_backups;
      is_right &= is_among(others, key) == (rule == rules.end()) && is_among(omitted, key) == is_omitted &&
                  is_among(omitted_under_b, key) == (is_omitted && key.starts_with('b'));
    }
    CAF_REQUIRE(is_right);
  }
}

CAF_TEST(the default rules govern the persistent databases and no other key) {
  const auto rules = default_rules();
  CAF_CHECK_EQUAL(rules.size(), 16u);
  for (const auto* key : {"redis0:k", "redis1:k", "redis10:k", "redis15:"}) CAF_CHECK(longest_match(rules, key) != rules.end());
  for (const auto* key : {"redis", "redis/k", "redis16:k", "redis100:k"}) CAF_CHECK(longest_match(rules, key) == rules.end());
  CAF_CHECK(std::ranges::all_of(rules, is_default));
  CAF_CHECK(!is_default({"redis0:", 0, 3'600'000, false}));
  CAF_CHECK(!is_default({"sessions/", 0, 3'600'000, true}));
}
