#include "core/routing/addressing.hpp"

#include <algorithm>
#include <optional>

#include "core/base/text/units.hpp"

namespace kahuna::routing {

namespace {

constexpr std::string_view name_letters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.";
constexpr std::size_t name_bytes_max = 64;

bool is_made_of(std::string_view text, std::string_view more) {
  return std::all_of(text.begin(), text.end(), [&](char c) { return name_letters.contains(c) || more.contains(c); });
}

bool is_in_brackets(std::string_view host) { return host.size() > 2 && host.front() == '[' && host.back() == ']'; }

std::optional<std::uint16_t> parse_port(std::string_view digits) {
  const auto port = parse_whole<std::uint16_t>(digits);
  return port == 0 ? std::nullopt : port;
}

std::optional<endpoint> parse(std::string_view text) {
  const auto colon = text.rfind(':');
  if (colon == std::string_view::npos) return std::nullopt;
  auto host = text.substr(0, colon);
  const auto port = parse_port(text.substr(colon + 1));
  const bool has_brackets = is_in_brackets(host);
  if (has_brackets) host = host.substr(1, host.size() - 2);
  if (!port || host.empty() || host.size() > host_bytes_max || !is_made_of(host, has_brackets ? ":%" : "%"))
    return std::nullopt;
  return endpoint{std::string(host), *port};
}

}  // namespace

std::string endpoint::text() const { return (host.contains(':') ? '[' + host + ']' : host) + ':' + std::to_string(port); }

result<endpoint> parse_endpoint(std::string_view text) {
  if (auto parsed = parse(text)) return std::move(*parsed);
  return error{errc::invalid_argument, in_quotes(text) + ' ' + why_no_endpoint(text)};
}

std::string why_no_endpoint(std::string_view text) {
  const std::string wrong = "is not of the form HOST:PORT";
  if (const auto scheme = text.find("://"); scheme != std::string_view::npos && is_made_of(text.substr(0, scheme), "+"))
    return wrong + "; leave out " + in_quotes(text.substr(0, scheme + 3));
  const auto colon = text.rfind(':');
  const auto host = text.substr(0, colon);
  // Several colons without brackets: an IPv6 address, in which the port is ambiguous.
  if (colon != std::string_view::npos && !is_in_brackets(host) && host.contains(':'))
    return wrong + "; an IPv6 address stands in brackets, e.g. [::1]:4870";
  if (colon != std::string_view::npos && !host.empty() && !parse_port(text.substr(colon + 1)))
    return wrong + " with a port from 1 to 65535";
  return wrong + ", e.g. 127.0.0.1:4870";
}

bool is_same_endpoint(std::string_view a, std::string_view b) {
  if (a == b) return true;
  const auto first = parse(a);
  return first && first == parse(b);
}

bool is_numeric(std::string_view host) {
  return host.contains(':') || host.find_first_not_of("0123456789.") == std::string_view::npos;
}

bool is_node_name(std::string_view name) { return !name.empty() && name.size() <= name_bytes_max && is_made_of(name, ""); }

std::string in_quotes(std::string_view text) {
  constexpr std::size_t shown_bytes_max = 80;
  std::string shown(text.substr(0, shown_bytes_max));
  for (char& c : shown)
    if (c < ' ' || c > '~') c = '?';
  return '\'' + shown + (text.size() > shown_bytes_max ? "…'" : "'");
}

}  // namespace kahuna::routing
