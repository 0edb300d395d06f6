// Checks, decodes and encodes UTF-8.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

namespace kahuna {

// The byte-order mark, with which editors on Windows begin a file.
inline constexpr std::string_view utf8_mark = "\xef\xbb\xbf";

constexpr std::string_view without_mark(std::string_view text) {
  return text.substr(text.starts_with(utf8_mark) ? utf8_mark.size() : 0);
}

// Returns the length of the well-formed beginning.
std::size_t valid_utf8_bytes(std::string_view bytes);

inline bool is_utf8(std::string_view bytes) { return valid_utf8_bytes(bytes) == bytes.size(); }

// For the contents of a file. UTF-16 without a byte-order mark can be well-formed UTF-8, but it has NUL bytes.
inline bool is_utf8_text(std::string_view bytes) { return is_utf8(bytes) && bytes.find('\0') == std::string_view::npos; }

// Errors that follow the name of a file.
inline constexpr const char* not_utf8_text = " is not UTF-8 text; save it as UTF-8";
inline constexpr const char* ends_lines_with_cr = " has a carriage return (CR) as a line end; save it with LF or CR LF";

// Returns the length of the first sequence, 0 if it is malformed. Requires non-empty `bytes`.
std::size_t utf8_sequence_bytes(std::string_view bytes);

// Requires that the first sequence is well-formed.
char32_t first_code_point(std::string_view bytes);

// nullopt: a surrogate lacks its other half.
std::optional<std::string> utf16_to_utf8(std::u16string_view units);

// Requires a code point of Unicode that is no surrogate.
void append_utf8(std::string& text, char32_t code);

}  // namespace kahuna
