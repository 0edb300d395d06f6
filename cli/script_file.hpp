// Reads the file of the command `run`. Only kahuna-cli does this: a node that runs commands has no such code.
#pragma once

#include <istream>
#include <optional>

#include "cli/shell_names.hpp"
#include "client/shell/language/shell_language.hpp"
#include "core/base/errc.hpp"

namespace kahuna::cli {

// Whether it is a `run` whose file has not been read.
bool needs_script_file(const request& asked);

// Puts the file's text into the command, if it needs one. The text may have any form of text_input.hpp. `input` is read for the
// name -; nullptr: it is in other use. Error: invalid_argument.
std::optional<error> read_script_file(request& asked, std::istream* input);

}  // namespace kahuna::cli
