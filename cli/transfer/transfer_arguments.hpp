// Parses the arguments of `kahuna-cli export` and `kahuna-cli import`. Pure.
#pragma once

#include <expected>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "cli/transfer/transfer_keys.hpp"

namespace kahuna::cli {

//   "export" [ prefix ] { "after" key | "as" "of" moment | "limit" number } [ "from" line | "format" ( "env" | "jsonl" ) ]
//   "import" [ file | "-" ] { "prefix" prefix | "under" prefix | "without" field | "from" number | "nx" | "exact" | "yes"
//                           | "preview" | "format" format | "key" column | "value" column | "fields" | "separator" sign
//                           | "literal" }
//
// After the word `etcd`, both apply to the keys of etcd's clients.
//
// Returns an error message for other words. Requires is_transfer().
std::expected<std::variant<export_command, import_command>, std::string> read_transfer(std::vector<std::string> words);

// Whether a word that was taken for the file of an import may have been meant as an option.
bool is_import_option(std::string_view word);

// Whether the words begin with one of these commands.
bool is_transfer(const std::vector<std::string>& words);

}  // namespace kahuna::cli
