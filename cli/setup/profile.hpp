// The cluster to which kahuna-cli connects if it is told no other, with the login for it. `cluster create` saves it.
#pragma once

#include <filesystem>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "core/base/errc.hpp"

namespace kahuna::cli {

struct profile {
  std::vector<std::string> endpoints{};
  std::string certs{};

  friend bool operator==(const profile&, const profile&) = default;
};

// Returns an empty path if there is to be no profile.
std::filesystem::path profile_path(const std::function<const char*(const char*)>& environment);

// Returns nullopt if there is no such file. Error: invalid_argument.
result<std::optional<profile>> read_profile(const std::filesystem::path& path, bool must_exist = false);
std::optional<error> write_profile(const std::filesystem::path& path, const profile& saved);

}  // namespace kahuna::cli
