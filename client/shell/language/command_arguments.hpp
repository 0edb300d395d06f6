// Commands on the command line of kahuna-cli, as plain words: kahuna-cli set greeting "hello world". Pure.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "client/shell/language/json_request.hpp"
#include "client/shell/language/shell_language.hpp"

namespace kahuna::shell {

// Returns the equivalent line of the shell. Each word stands for itself, so values are stored as the system's shell passed
// them; a single word with blanks is a complete line. `by` is a key if it does not form a command: `get by`.
std::string line_of(const std::vector<std::string>& words);

// Returns the message for a line made of words. It quotes the words as typed, since the system's shell removed the user's
// quotes.
std::string in_plain_words(const kv::syntax_error& wrong, std::string_view line);

// Parses a program's words (client/shell/language/json_request.hpp). Keys and values are never taken for keywords. A command's
// name may be one word, "get by bucket", and must be for `get by …`, `delete by …` and `delete all keys`, since any keys may
// follow `get` and `delete`. Error messages need no column.
parsed_input parse_words(const std::vector<std::string>& words);

// Does the same for a JSON request. A password is an error if the command takes none.
parsed_input parse_request(const json_request& asked);

// Whether it sets a value from standard input: `set KEY -`.
bool is_value_from_input(const std::vector<std::string>& words, const request& asked);

}  // namespace kahuna::shell
