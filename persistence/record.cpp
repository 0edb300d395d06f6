#include "persistence/record.hpp"

#include <isa-l/crc.h>

#include "core/base/byte_order.hpp"
#include "core/base/text/hex.hpp"

namespace kahuna::persistence {

std::uint32_t extend_crc32c(std::uint32_t sum, std::string_view bytes) {
  // ISA-L takes the length as an int.
  constexpr std::size_t piece_bytes_max = 1 << 30;
  while (!bytes.empty()) {
    const auto piece = bytes.substr(0, piece_bytes_max);
    // ISA-L leaves inverting the register, before and after, to its caller. It does not write to what it is given.
    sum = ~crc32_iscsi(reinterpret_cast<unsigned char*>(const_cast<char*>(piece.data())), static_cast<int>(piece.size()), ~sum);
    bytes.remove_prefix(piece.size());
  }
  return sum;
}

std::uint32_t crc32c(std::string_view first, std::string_view second) { return extend_crc32c(extend_crc32c(0, first), second); }

void seal(std::string_view key, std::string& body) {
  append_number<4, little_endian>(body, crc32c(key, body));
}

result<std::string_view> unseal(std::string_view key, std::string_view record) {
  if (record.size() < 4) return error{errc::data_corrupted, "the record is too short"};
  const auto body = record.substr(0, record.size() - 4);
  const auto stored = load_number<4, little_endian>(&record[body.size()]);
  if (stored != crc32c(key, body)) return error{errc::data_corrupted, "the record's checksum does not match"};
  return body;
}

void append_be32(std::string& out, std::uint32_t n) { append_number<4>(out, n); }
void append_be64(std::string& out, std::uint64_t n) { append_number<8>(out, n); }

std::uint64_t read_be64(const char* bytes) {
  std::string_view from(bytes, 8);
  return take_number<8>(from);
}

key_range stored_range(const std::string& prefix, const key_range& keys) {
  return {prefix + keys.from, keys.to.empty() ? range_of_prefix(prefix).to : prefix + keys.to};
}

std::string printable(std::string_view key) {
  std::string out;
  for (const char c : key) {
    const auto byte = static_cast<unsigned char>(c);
    if (byte >= 0x20 && byte < 0x7f && c != '\\')
      out += c;
    else
      append_hex_escape(out, c);
  }
  return out;
}

}  // namespace kahuna::persistence
