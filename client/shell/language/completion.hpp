// What could be typed next: pure, from the command table.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace kahuna::shell {

// The keywords that the last word of `line` could become, or, after a blank, that could stand there; sorted. None where a
// key, a value or a number stands, in quotes and in comments, or where the line fits no command.
std::vector<std::string> completions(std::string_view line);

// What the command takes from here on: "VALUE [nx] [xx] …". Nothing before the command's name is complete, within an argument, and
// after the first option.
std::string argument_hint(std::string_view line);

}  // namespace kahuna::shell
