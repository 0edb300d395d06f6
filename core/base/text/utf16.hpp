// Converts UTF-16, as Windows saves text, to UTF-8.
//
// Half a character (a lone surrogate, an odd last byte) becomes invalid UTF-8, so that a later check finds it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace kahuna {

enum class byte_order : std::uint8_t { little, big };

// nullopt: there is no byte-order mark.
std::optional<byte_order> utf16_mark(std::string_view bytes);

// For text that arrives in pieces, cut anywhere.
class utf16_decoder {
 public:
  explicit utf16_decoder(byte_order order) : order_(order) {}

  // Appends the complete characters.
  void take(std::string_view bytes, std::string& text);

  // Appends the rest of an incomplete character.
  void end(std::string& text);

 private:
  void on_unit(unsigned unit, std::string& text);

  byte_order order_;
  std::optional<unsigned char> first_;  // of a unit whose second byte is missing
  unsigned high_ = 0;                   // first half of a surrogate pair; 0: none
};

// Requires a byte-order mark at the start, and drops it.
std::string from_utf16(std::string_view bytes);

}  // namespace kahuna
