// Files and folders for keys, certificates and what names them. Errors: invalid_argument, with the path and the reason.
#pragma once

#include <sys/types.h>

#include <optional>
#include <string>
#include <string_view>

#include "core/base/errc.hpp"

namespace kahuna::security {

inline constexpr mode_t secret_mode = 0600;
inline constexpr mode_t public_mode = 0644;

// Writes the whole file or nothing, even in a crash.
std::optional<error> write_file(const std::string& path, std::string_view bytes, mode_t mode);

result<std::string> read_text_file(const std::string& path);

// A new folder is for its owner alone.
std::optional<error> make_folder(const std::string& path);

}  // namespace kahuna::security
