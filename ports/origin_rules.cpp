#include "ports/origin_rules.hpp"

#include <absl/strings/ascii.h>
#include <arpa/inet.h>

#include <algorithm>

namespace kahuna::ports {

namespace {

bool is_address(const std::string& name) {
  in6_addr parsed{};
  return ::inet_pton(AF_INET, name.c_str(), &parsed) == 1 || ::inet_pton(AF_INET6, name.c_str(), &parsed) == 1;
}

bool has(const std::vector<std::string>& all, std::string_view one) {
  return std::any_of(all.begin(), all.end(), [&](const auto& each) { return is_same_name(each, one); });
}

bool is_shared_with(const origin_rules& rules, const request& asked) {
  const auto origin = asked.head.find("Origin");
  return origin && has(rules.origins, *origin);
}

std::string_view without_scheme(std::string_view origin) {
  const auto end = origin.find("://");
  return end != std::string_view::npos ? origin.substr(end + 3) : std::string_view();
}

bool is_from_other_site(const request& asked) {
  if (const auto site = asked.head.find("Sec-Fetch-Site")) return *site != "same-origin" && *site != "none";
  const auto origin = asked.head.find("Origin"), host = asked.head.find("Host");
  return origin && !(host && is_same_name(without_scheme(*origin), *host));
}

}  // namespace

std::optional<std::string> host_name(std::string_view host) {
  if (host.starts_with('[')) {
    const auto end = host.find(']');
    const auto is_whole = end != std::string_view::npos && (end + 1 == host.size() || host[end + 1] == ':');
    return is_whole ? std::optional(std::string(host.substr(1, end - 1))) : std::nullopt;
  }
  auto name = host.substr(0, host.find(':'));
  if (name.ends_with('.')) name.remove_suffix(1);
  if (name.empty()) return std::nullopt;
  return absl::AsciiStrToLower({name.data(), name.size()});
}

std::optional<refusal> check_origin(const origin_rules& rules, const request& asked, bool is_over_tls) {
  if (is_shared_with(rules, asked)) return std::nullopt;
  if (is_from_other_site(asked))
    return refusal{403, "a page of another site sent this request; to allow its origin, name it in --http-origins"};
  const auto host = asked.head.find("Host");
  if (is_over_tls || !host) return std::nullopt;
  const auto name = host_name(*host);
  if (name && (*name == "localhost" || is_address(*name) || has(rules.names, *name))) return std::nullopt;
  if (name && rules.is_own_name && rules.is_own_name(*name)) return std::nullopt;
  return refusal{
      421, "this port does not serve the host name " + std::string(*host) + "; use an address, or name it in --http-names"};
}

fields sharing_fields(const origin_rules& rules, const request& asked) {
  if (!is_shared_with(rules, asked)) return {};
  return {{"Access-Control-Allow-Origin", std::string(*asked.head.find("Origin"))},
          {"Access-Control-Expose-Headers", "*"},
          {"Vary", "Origin"}};
}

bool is_preflight(const request& asked) {
  return asked.method == "OPTIONS" && asked.head.find("Origin") && asked.head.find("Access-Control-Request-Method");
}

fields preflight_fields(const origin_rules& rules, const request& asked) {
  auto head = sharing_fields(rules, asked);
  head.add("Access-Control-Allow-Methods", "GET, HEAD, POST, PUT, PATCH, DELETE");
  // Allows all fields: each is checked in the request itself.
  if (const auto names = asked.head.find("Access-Control-Request-Headers"))
    head.add("Access-Control-Allow-Headers", std::string(*names));
  head.add("Access-Control-Max-Age", "600");
  return head;
}

}  // namespace kahuna::ports
