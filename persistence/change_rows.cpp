#include "persistence/change_rows.hpp"

#include <array>
#include <cstdint>

#include "core/base/protobuf.hpp"

namespace kahuna::persistence {

namespace {

constexpr std::size_t varint_bytes_max = 10;

// Returns the end of the number.
char* put_varint(char* out, std::uint64_t n) {
  for (; n >= 0x80; n >>= 7) *out++ = static_cast<char>(n | 0x80);
  *out++ = static_cast<char>(n);
  return out;
}

}  // namespace

void append_change_row(std::string& block, timestamp& last, const kv::change_row& row) {
  std::array<char, 3 * varint_bytes_max> numbers;
  auto* end = put_varint(numbers.data(), row.stamp.value - (block.empty() ? 0 : last.value));
  end = put_varint(end, static_cast<std::uint64_t>(row.revision) << 1 | (row.what == kv::change_row::kind::deleted ? 1 : 0));
  end = put_varint(end, row.key.size());
  block.append(numbers.data(), end).append(row.key);
  last = row.stamp;
}

bool take_change_row(std::string_view& rest, kv::change_row& row) {
  constexpr auto take_varint = protobuf::field_reader::take_varint;
  std::uint64_t later = 0, revision = 0, size = 0;
  if (!take_varint(rest, later) || !take_varint(rest, revision) || !take_varint(rest, size) || size > rest.size()) return false;
  row.stamp = row.stamp + later;
  row.what = (revision & 1) != 0 ? kv::change_row::kind::deleted : kv::change_row::kind::set;
  row.revision = static_cast<std::int64_t>(revision) >> 1;
  row.key = rest.substr(0, size);
  rest.remove_prefix(size);
  return true;
}

}  // namespace kahuna::persistence
