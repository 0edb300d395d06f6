// Recognizes the format of a file by its contents and its name. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "cli/transfer/formats/file_format.hpp"

namespace kahuna::cli::formats {

// Whether a file is meant as JSON lines, judged by its first line that is not blank.
bool begins_json_lines(std::string_view line);

// Returns why a file whose only line was taken for a JSON line may be meant otherwise, or nothing.
std::optional<std::string> doubt_about_only_line(std::string_view line, const reading_options& options);

// Whether the last line with a key is one of an export, and lacks the mark with which an export ends.
bool is_unfinished_export(std::string_view last_line, const reading_options& options);

// Whether the file's name says that it is a .env file.
bool has_env_name(std::string_view path);

// Returns env, csv or json. The reader of JSON recognizes the exports of Consul and etcd. For any other text, this function
// throws a file_mistake that lists the formats. `path` is empty for standard input.
file_format guess_format(std::string_view text, std::string_view path, const reading_options& options);

}  // namespace kahuna::cli::formats
