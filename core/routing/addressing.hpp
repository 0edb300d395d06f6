// The names and addresses of members: the only parser for options, commands, maps and links. Pure.
//
// Nodes can't dial an address that this parser refuses, so none may get into a partition map.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "core/base/errc.hpp"

namespace kahuna::routing {

struct endpoint {
  std::string host;  // a name or an address, without brackets
  std::uint16_t port = 0;

  // HOST:PORT, an IPv6 address in brackets.
  std::string text() const;

  friend bool operator==(const endpoint&, const endpoint&) = default;
};

inline constexpr std::size_t host_bytes_max = 253;  // the limit of DNS names

// Parses HOST:PORT: letters, digits and `-._%`, an IPv6 address in brackets, and a port from 1 to 65535. Error:
// invalid_argument, with an example.
result<endpoint> parse_endpoint(std::string_view text);

// The same message without the text: "is not of the form …". Requires a text that is refused.
std::string why_no_endpoint(std::string_view text);

// Resolves no names.
bool is_same_endpoint(std::string_view a, std::string_view b);

// Whether a host is an IP address.
bool is_numeric(std::string_view host);

// Appends the port 4870 to an address that has none.
inline std::string with_usual_port(const std::string& address) {
  return address.contains(':') && !address.ends_with(']') ? address : address + ":4870";
}

// 1 to 64 letters, digits, '-', '_' or '.'.
bool is_node_name(std::string_view name);

// Cuts long text, and replaces unprintable characters by '?'.
std::string in_quotes(std::string_view text);

}  // namespace kahuna::routing
