// Lists and counts in texts for users.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace kahuna::shell {

// "n1, n2".
inline std::string joined(const std::vector<std::string>& names, std::string_view separator = ", ") {
  std::string text;
  for (const auto& name : names) text += (text.empty() ? std::string() : std::string(separator)) + name;
  return text;
}

// "1 user", "2 users".
inline std::string counted(std::size_t count, const std::string& what) {
  return std::to_string(count) + " " + what + (count == 1 ? "" : "s");
}

}  // namespace kahuna::shell
