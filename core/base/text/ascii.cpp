#include "core/base/text/ascii.hpp"

#include <boost/algorithm/string/trim.hpp>
#include <locale>

namespace kahuna {

// The facet converts a whole text in one call. Boost's to_lower() looks it up for each character.
std::string to_lower(std::string_view text) {
  std::string lower(text);
  std::use_facet<std::ctype<char>>(std::locale::classic()).tolower(lower.data(), lower.data() + lower.size());
  return lower;
}

std::string to_upper(std::string_view text) {
  std::string upper(text);
  std::use_facet<std::ctype<char>>(std::locale::classic()).toupper(upper.data(), upper.data() + upper.size());
  return upper;
}

std::string_view stripped(std::string_view text, std::string_view blanks) {
  return boost::algorithm::trim_copy_if(text, [&](char c) { return blanks.contains(c); });
}

}  // namespace kahuna
