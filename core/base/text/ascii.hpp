// Case and blanks of ASCII. Other bytes stay as they are, whatever the program's locale.
#pragma once

#include <string>
#include <string_view>

namespace kahuna {

std::string to_lower(std::string_view text);
std::string to_upper(std::string_view text);

// Returns the text without these bytes at its ends.
std::string_view stripped(std::string_view text, std::string_view blanks = " \t\r");

}  // namespace kahuna
