// Creates a cluster's certificates: its own authority, and certificates of nodes and users signed by it. Keys are of the curve
// P-256.
//
// FOLDER/ca       ca.crt, ca.key: this key gives the rights of the administrator; no node needs it
//   FOLDER/NAME     ca.crt, tls.crt, tls.key: the folder for --certs
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <vector>

#include "core/base/errc.hpp"
#include "messages/security/identity.hpp"

namespace kahuna::security {

struct certificate_command {
  identity owner;
  // Addresses and names of a node's http port. Empty: a renewal keeps the previous ones.
  std::vector<std::string> hosts{};
  bool is_for_newcomer = false;  // the node is new, even if a former one has had its name
};

// How long new certificates are valid, from now on.
struct lifetimes {
  std::chrono::hours authority{24 * 3650};
  std::chrono::hours node{24 * 1825};
  std::chrono::hours user{24 * 365};
};

struct made_certificate {
  std::string folder;
  std::chrono::system_clock::time_point expires_at;
  bool is_renewal = false;
  std::vector<std::string> shared_hosts{};  // that a new node has got because all other nodes have them
};

struct certificates_made {
  bool is_authority_new = false;
  std::vector<made_certificate> all;  // in the order of the orders
};

// Creates an authority if there is none. Replaces certificates of the same owners, file by file: a program that reads them
// meanwhile finds a key and a certificate that do not match, and tries again. Errors: invalid_argument, in one line with a
// remedy; an invalid order changes nothing.
result<certificates_made> make_certificates(const std::string& folder, const std::vector<certificate_command>& orders,
                                            const lifetimes& good_for = {});

}  // namespace kahuna::security
