// Reads a whole file in any format but JSON lines, so that a mistake is found before the first key is written. Pure.
#pragma once

#include <expected>
#include <string>
#include <string_view>
#include <vector>

#include "cli/transfer/formats/file_format.hpp"
#include "cli/transfer/formats/found_keys.hpp"

namespace kahuna::cli::formats {

struct whole_file {
  file_format format = file_format::json;
  std::vector<key_line> keys{};
  std::vector<std::string> remarks{};   // for standard error
  std::optional<file_mistake> doubt{};  // refuses the file, unless the order accepts it
};

// `text` is the file after text_buffer has removed a byte-order mark and decoded UTF-16. `path` helps to recognize the format,
// and is empty for standard input. Requires that the options do not ask for JSON lines.
std::expected<whole_file, file_mistake> read_whole_file(std::string text, std::string_view path,
                                                        const reading_options& options);

}  // namespace kahuna::cli::formats
