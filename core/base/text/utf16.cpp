#include "core/base/text/utf16.hpp"

#include <utility>

namespace kahuna {

namespace {

void append_utf8(unsigned code, std::string& text) {
  const auto continued = [&](unsigned shift) { text += static_cast<char>(0x80 | (code >> shift & 0x3f)); };
  if (code < 0x80) {
    text += static_cast<char>(code);
  } else if (code < 0x800) {
    text += static_cast<char>(0xc0 | code >> 6);
    continued(0);
  } else if (code < 0x10000) {
    text += static_cast<char>(0xe0 | code >> 12);
    continued(6);
    continued(0);
  } else {
    text += static_cast<char>(0xf0 | code >> 18);
    continued(12);
    continued(6);
    continued(0);
  }
}

}  // namespace

std::optional<byte_order> utf16_mark(std::string_view bytes) {
  if (bytes.starts_with("\xff\xfe")) return byte_order::little;
  if (bytes.starts_with("\xfe\xff")) return byte_order::big;
  return std::nullopt;
}

void utf16_decoder::take(std::string_view bytes, std::string& text) {
  for (const char c : bytes) {
    const auto byte = static_cast<unsigned char>(c);
    if (!first_) {
      first_ = byte;
      continue;
    }
    const unsigned first = *std::exchange(first_, std::nullopt);
    on_unit(order_ == byte_order::little ? first | static_cast<unsigned>(byte) << 8 : first << 8 | byte, text);
  }
}

void utf16_decoder::on_unit(unsigned unit, std::string& text) {
  const bool is_low = unit >= 0xdc00 && unit < 0xe000;
  const auto high = std::exchange(high_, 0);
  if (high != 0 && is_low) return append_utf8(0x10000 + ((high - 0xd800) << 10) + (unit - 0xdc00), text);
  if (high != 0) append_utf8(high, text);
  if (unit >= 0xd800 && unit < 0xdc00)
    high_ = unit;
  else
    append_utf8(unit, text);
}

void utf16_decoder::end(std::string& text) {
  if (const auto high = std::exchange(high_, 0); high != 0) append_utf8(high, text);
  // A byte that is never valid in UTF-8.
  if (std::exchange(first_, std::nullopt)) text += '\xff';
}

std::string from_utf16(std::string_view bytes) {
  std::string text;
  utf16_decoder decoder(utf16_mark(bytes).value_or(byte_order::little));
  decoder.take(bytes.substr(2), text);
  decoder.end(text);
  return text;
}

}  // namespace kahuna
