#include "core/base/text/utf8.hpp"

#include <utf8.h>

#include <bit>
#include <boost/locale/encoding_utf.hpp>
#include <iterator>

namespace kahuna {

std::size_t valid_utf8_bytes(std::string_view bytes) {
  return static_cast<std::size_t>(utf8::find_invalid(bytes.begin(), bytes.end()) - bytes.begin());
}

std::size_t utf8_sequence_bytes(std::string_view bytes) {
  const auto length = static_cast<std::size_t>(std::countl_one(static_cast<unsigned char>(bytes.front())));
  return length == 0 ? 1 : valid_utf8_bytes(bytes.substr(0, length));
}

char32_t first_code_point(std::string_view bytes) { return utf8::unchecked::peek_next(bytes.begin()); }

std::optional<std::string> utf16_to_utf8(std::u16string_view units) {
  namespace conv = boost::locale::conv;
  try {
    return conv::utf_to_utf<char>(units.begin(), units.end(), conv::stop);
  } catch (const conv::conversion_error&) {
    return std::nullopt;
  }
}

void append_utf8(std::string& text, char32_t code) { utf8::unchecked::append(code, std::back_inserter(text)); }

}  // namespace kahuna
