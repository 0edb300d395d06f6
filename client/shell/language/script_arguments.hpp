// Takes the arguments of `eval`, `run` and `atomic`, for the rows of command_table.cpp.
#pragma once

#include "client/shell/language/argument_reader.hpp"
#include "client/shell/language/command_table.hpp"

namespace kahuna::shell {

bool take_script_text(argument_reader& in, command_draft& draft);

// Takes NAME=VALUE up to the end of the line. Quotes may enclose the value, or all of it, as for a word of a command line.
bool take_script_parameters(argument_reader& in, command_draft& draft);

// Takes commands in quotes up to the end of the line.
bool take_atomic_commands(argument_reader& in, command_draft& draft);

}  // namespace kahuna::shell
