// Refuses requests from pages of other sites. Browsers send them from inside the network, with their user's rights, so neither
// firewalls nor loopback addresses stop them.
//
// - Sec-Fetch-Site, which browsers send over TLS and to loopback, must be same-origin or none. Without it, an Origin must be
//   the requested Host.
// - In clear text, the Host must be a name of this cluster: a page may point its own name to an address of this network (DNS
//   rebinding), and then has the same origin.
//
// Programs other than browsers send neither Sec-Fetch-Site nor Origin, and pass.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "ports/refusal.hpp"
#include "ports/request.hpp"

namespace kahuna::ports {

struct origin_rules {
  std::vector<std::string> origins{};  // allowed besides the port's own origin: "https://console.example"
  std::vector<std::string> names{};    // names of this port, besides addresses and localhost, without the port number
  // Whether a name is one of this port's, for names that change; gets small letters. May be empty.
  std::function<bool(const std::string& name)> is_own_name{};
};

// nullopt: the request is allowed.
std::optional<refusal> check_origin(const origin_rules& rules, const request& asked, bool is_over_tls);

// Header fields that let pages of `rules.origins` read the answer.
fields sharing_fields(const origin_rules& rules, const request& asked);

// A CORS preflight is answered with 204 and preflight_fields().
bool is_preflight(const request& asked);
fields preflight_fields(const origin_rules& rules, const request& asked);

// "n1.example" for "N1.example.:4871"; without brackets. nullopt: neither HOST nor HOST:PORT.
std::optional<std::string> host_name(std::string_view host);

}  // namespace kahuna::ports
