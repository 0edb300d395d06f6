// Parses a file of `name = value` lines.
//
// Accepts UTF-8 with or without a byte-order mark, and LF or CR LF as line ends. Comments are lines that begin with # or ;, and
// the rest of a line after a blank and a #. A value in "…" or '…' is literal. Names may have _ for -, in any case. Probable
// mistakes are refused with the reason.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/errc.hpp"

namespace kahuna::config {

struct file_setting {
  std::string name;  // in lower case, with dashes
  std::string value;
  std::string written;  // the text after the equals sign, without outer blanks
  int line = 0;
};

// Error: invalid_argument, with the line and `path`.
result<std::vector<file_setting>> parse_settings(std::string_view text, const std::string& path);

// Returns the line that sets this value; nullopt: no line can.
std::optional<std::string> line_of_setting(const std::string& name, const std::string& value);

}  // namespace kahuna::config
