// Reads and writes numbers of 1 to 8 bytes. The highest byte comes first, unless `little_endian` is given.
#pragma once

#include <boost/endian/conversion.hpp>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace kahuna {

inline constexpr auto little_endian = boost::endian::order::little;

template <std::size_t Bytes, boost::endian::order Order = boost::endian::order::big>
std::uint64_t load_number(const void* from) {
  return boost::endian::endian_load<std::uint64_t, Bytes, Order>(static_cast<const unsigned char*>(from));
}

template <std::size_t Bytes, boost::endian::order Order = boost::endian::order::big>
void store_number(void* to, std::uint64_t number) {
  boost::endian::endian_store<std::uint64_t, Bytes, Order>(static_cast<unsigned char*>(to), number);
}

template <std::size_t Bytes, boost::endian::order Order = boost::endian::order::big>
void append_number(std::string& out, std::uint64_t number) {
  char bytes[Bytes];
  store_number<Bytes, Order>(bytes, number);
  out.append(bytes, Bytes);
}

// Removes the number from `from`, which must have at least that many bytes.
template <std::size_t Bytes>
std::uint64_t take_number(std::string_view& from) {
  const auto number = load_number<Bytes>(from.data());
  from.remove_prefix(Bytes);
  return number;
}

}  // namespace kahuna
