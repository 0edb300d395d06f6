// Decides on requests to the http port. /health and /ready are open, since load balancers cannot log in; reports on the cluster
// need the right `observe`.
//
// Callers send a certificate, if the port uses TLS, or a name and a secret: `Authorization: Basic`. Passwords are not accepted:
// they need slow checks, too slow for each request.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "core/access/access_record.hpp"
#include "ports/request.hpp"

namespace kahuna::node {

using http_principal = ports::caller;

struct known_users {
  const access::access_record& record;
  bool is_compared = true;  // with those of other nodes; if not, a refused user may have been added since
  std::function<void(const std::string& user, std::uint64_t since_ms)> note_use{};  // of a secret; may be empty
};

struct http_verdict {
  int status = 200;    // 401: not identified; 403: no right; 503: this node cannot decide yet
  std::string who{};   // formatted by security::text_of(); if unproven, the caller's claim
  std::string text{};  // the reason, for users
};

// Decides on a request that needs `observe`. `authorization`: the header's value, or empty. `is_member`: whether the cluster
// has a node of this name; only called for nodes' certificates.
http_verdict judge_observer(const known_users& known, const http_principal& asker, std::string_view authorization,
                            const std::function<bool(std::string_view name)>& is_member);

}  // namespace kahuna::node
