#include "tests/sim/cluster/choices.hpp"

#include <charconv>
#include <sstream>
#include <stdexcept>

#include "core/base/prng.hpp"
#include "core/routing/hash_slices.hpp"

namespace kahuna::testing {

choices::choices(std::uint64_t seed, std::string_view given) : seed_(seed) {
  std::istringstream words{std::string(given)};
  for (std::string text; words >> text;) {
    const auto equals = text.find('=');
    word read;
    if (equals != std::string::npos) {
      const auto* end = text.data() + text.size();
      const auto parsed = std::from_chars(text.data() + equals + 1, end, read.number.emplace());
      if (parsed.ec != std::errc{} || parsed.ptr != end || *read.number < 0)
        throw std::invalid_argument("the choice '" + text + "' has no valid number; write NAME or NAME=NUMBER");
    }
    if (!given_.emplace(text.substr(0, equals), read).second)
      throw std::invalid_argument("the choice '" + text + "' repeats an earlier one; give it once");
  }
}

bool choices::has(std::string_view name, int times, int out_of) {
  if (const auto* given = use(name)) return given->number != 0;
  return roll(name, "has", out_of) < times;
}

int choices::number(std::string_view name, int low, int high) {
  const auto drawn = low + roll(name, "number", high - low + 1);
  const auto* given = use(name);
  if (given == nullptr || !given->number) return drawn;
  if (given->number == 0 && low > 0)
    throw std::invalid_argument("the choice '" + std::string(name) + "' can't be 0 in this run; give a higher number");
  return *given->number;
}

int choices::sometimes(std::string_view name, odds chance, int low, int high) {
  return has(name, chance.times, chance.out_of) ? number(name, low, high) : 0;
}

std::string_view choices::one_of(std::initializer_list<alternative> alternatives) {
  int total = 0;
  for (const auto& [name, weight] : alternatives) {
    if (const auto given = given_.find(name); given != given_.end() && !given->second.number) {
      given->second.is_used = true;
      return name;
    }
    total += weight;
  }
  const auto* chosen = alternatives.begin();
  for (auto left = roll(chosen->name, "one_of", total); left >= chosen->weight; ++chosen) left -= chosen->weight;
  return chosen->name;
}

void choices::require_all_used() const {
  for (const auto& [name, given] : given_)
    if (!given.is_used)
      throw std::invalid_argument("seed " + std::to_string(seed_) + " has no choice '" + name +
                                  "': it is misspelled, or depends on another choice; see tests/sim/cluster/options.cpp");
}

const choices::word* choices::use(std::string_view name) {
  const auto found = given_.find(name);
  if (found == given_.end()) return nullptr;
  found->second.is_used = true;
  return &found->second;
}

int choices::roll(std::string_view name, std::string_view purpose, int bound) const {
  prng dice(routing::stable_hash(std::to_string(seed_) + ' ' + std::string(name) + ' ' + std::string(purpose)));
  return static_cast<int>(dice.below(static_cast<std::uint64_t>(bound)));
}

}  // namespace kahuna::testing
