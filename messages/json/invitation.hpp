// All that a new node of a secured cluster needs: its options, its key, and the certificates. `kahuna-cli` writes it, and
// `kahuna-node setup` installs it. Pure.
#pragma once

#include <array>
#include <map>
#include <string>
#include <string_view>

#include "core/base/errc.hpp"

namespace kahuna::json {

struct invitation {
  static constexpr std::array<const char*, 3> file_names{"ca.crt", "tls.crt", "tls.key"};

  std::map<std::string, std::string> options{};  // as in a configuration file
  std::map<std::string, std::string> files{};    // the contents for each of file_names

  friend bool operator==(const invitation&, const invitation&) = default;
};

std::string text_of(const invitation& invited);

// Error: invalid_argument, which shows nothing of the text.
result<invitation> read_invitation(std::string_view text);

}  // namespace kahuna::json
