#include "ports/request.hpp"

#include <absl/strings/ascii.h>

#include <algorithm>

#include "messages/security/secret_bytes.hpp"

namespace kahuna::ports {

bool is_same_name(std::string_view a, std::string_view b) {
  return std::equal(a.begin(), a.end(), b.begin(), b.end(),
                    [](char x, char y) { return absl::ascii_tolower(x) == absl::ascii_tolower(y); });
}

void fields::add(std::string name, std::string value) {
  constexpr std::size_t usual_count = 8;
  all_.reserve(usual_count);
  all_.push_back({std::move(name), std::move(value)});
}

std::optional<std::string_view> fields::find(std::string_view name) const {
  const auto found = std::find_if(all_.begin(), all_.end(), [&](const field& one) { return is_same_name(one.name, name); });
  return found != all_.end() ? std::optional<std::string_view>(found->value) : std::nullopt;
}

void fields::wipe(std::string_view name) {
  for (auto& one : all_)
    if (is_same_name(one.name, name)) security::wipe(one.value);
}

std::optional<std::string_view> target::find(std::string_view name) const {
  const auto found = std::find_if(query.begin(), query.end(), [&](const field& one) { return one.name == name; });
  return found != query.end() ? std::optional<std::string_view>(found->value) : std::nullopt;
}

}  // namespace kahuna::ports
