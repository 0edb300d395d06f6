// Writes bytes as hexadecimal digits in lower case, two for each byte.
#pragma once

#include <string>
#include <string_view>

namespace kahuna {

// Returns the end of the digits. `out` must have room for them.
char* write_hex(std::string_view bytes, char* out);

std::string to_hex(std::string_view bytes);

// Appends the byte as \xHH.
void append_hex_escape(std::string& text, char byte);

}  // namespace kahuna
