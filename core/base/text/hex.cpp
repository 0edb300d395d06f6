#include "core/base/text/hex.hpp"

#include <boost/algorithm/hex.hpp>

namespace kahuna {

char* write_hex(std::string_view bytes, char* out) { return boost::algorithm::hex_lower(bytes.begin(), bytes.end(), out); }

std::string to_hex(std::string_view bytes) { return boost::algorithm::hex_lower(std::string(bytes)); }

void append_hex_escape(std::string& text, char byte) {
  char escape[] = {'\\', 'x', 0, 0};
  text.append(escape, write_hex({&byte, 1}, escape + 2));
}

}  // namespace kahuna
