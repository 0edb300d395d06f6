#include "core/base/text/misspelt_variables.hpp"

#include <algorithm>

#include "core/base/text/ascii.hpp"
#include "core/base/text/nearest_word.hpp"

namespace kahuna {

namespace {

constexpr std::string_view variable_prefix = "KAHUNA_";

std::string variable_of(std::string_view setting) {
  auto name = std::string(variable_prefix) + to_upper(setting);
  std::ranges::replace(name, '-', '_');
  return name;
}

// Whether the container's runtime set it. A person gives a port as a number, and a node no name with a slash.
bool describes_service(std::string_view setting, std::string_view value) {
  return (setting == "port" && value.contains("://")) || (setting == "name" && value.starts_with('/'));
}

bool is_in(const char* const* environment, std::string_view variable) {
  for (; *environment != nullptr; ++environment)
    if (std::string_view(*environment).starts_with(variable) && (*environment)[variable.size()] == '=') return true;
  return false;
}

}  // namespace

std::string setting_of(std::string_view name) {
  auto setting = to_lower(name);
  std::ranges::replace(setting, '_', '-');
  return setting;
}

std::vector<misspelt_variable> find_misspelt(const char* const* environment, const std::vector<std::string_view>& settings,
                                             std::span<const std::pair<std::string_view, std::string_view>> foreign) {
  std::vector<misspelt_variable> found;
  for (auto at = environment; at != nullptr && *at != nullptr; ++at) {
    const std::string_view entry = *at;
    const auto name = entry.substr(0, entry.find('='));
    if (!name.starts_with(variable_prefix) || name.size() == entry.size()) continue;
    const auto given = setting_of(name.substr(variable_prefix.size()));
    if (std::find(settings.begin(), settings.end(), given) != settings.end()) continue;
    if (describes_service(given, entry.substr(name.size() + 1))) continue;
    const auto known = std::find_if(foreign.begin(), foreign.end(), [&](const auto& one) { return one.first == given; });
    const auto meant = known != foreign.end() ? known->second : nearest_word(given, settings);
    if (meant.empty()) continue;
    const auto right = variable_of(meant);
    if (right == name || !is_in(environment, right)) found.push_back({std::string(name), std::string(meant)});
  }
  return found;
}

std::string text_of(const misspelt_variable& found) {
  return found.name + " is not a setting; rename it to " + variable_of(found.setting) + ", or unset it";
}

}  // namespace kahuna
