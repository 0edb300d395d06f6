// Keeps the lines of an `eval` together. Statements of scripts look like commands of the shell, so a line that was taken for a
// command would run without its conditions and outside its transaction.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "cli/text_input.hpp"

namespace kahuna::cli {

// If `line` is an `eval` with an open quote, appends the following lines until the quote is closed, each after the escape \n.
// Gives up if they are too long for a script. Returns how many lines it has read.
std::size_t continue_script(line_reader& lines, std::string& line);

// Does the same within a text of several lines.
std::string with_scripts_joined(const std::string& text);

// Whether the line is an `eval` that cannot be parsed. Nobody knows where its script ends, so the following lines must not be
// run.
bool is_broken_script(std::string_view line);

}  // namespace kahuna::cli
