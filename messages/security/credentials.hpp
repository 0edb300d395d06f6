// Certificates read from a folder: this process's identity, and the authorities that it trusts. Immutable; certificate_files
// replaces it when the files change.
//
//   ca.crt         the trusted authorities; an intermediate one is enough
//   tls.crt        this process's certificate, then the intermediate ones up to the authority
//   tls.key        its key; a client that logs in by password needs neither
// client-ca.crt  optional; if it exists, users' certificates are checked only by it, and nodes' only by ca.crt
#pragma once

#include <chrono>
#include <memory>
#include <optional>
#include <string>

#include "core/base/errc.hpp"
#include "messages/security/identity.hpp"

struct ssl_ctx_st;  // OpenSSL's SSL_CTX
struct stack_st_X509;

namespace kahuna::security {

// The use of tls.crt and tls.key. A client that logs in by password never shows a certificate.
enum class own_certificate : std::uint8_t { required, if_there, unused };

class credentials {
 public:
  using time_point = std::chrono::system_clock::time_point;

  // Errors: invalid_argument, in one line with the file and the remedy: a missing or unreadable file; a key that other users
  // can read, or of another certificate; a certificate that is not valid now, has no owner, or is not signed by an authority in
  // ca.crt; a user's certificate that is not made for clients.
  static result<std::shared_ptr<const credentials>> load(const std::string& folder,
                                                         own_certificate need = own_certificate::required);

  credentials(const credentials&) = delete;
  credentials& operator=(const credentials&) = delete;
  ~credentials();

  // nullptr: there is no certificate, so the client must log in.
  const identity* self() const;
  // When its own certificate expires, if it has one.
  time_point expires_at() const;
  // Returns why other nodes refuse this node's certificate: nodes connect to each other in both directions, but companies'
  // tools often create certificates only for servers. nullopt: they accept it, or there is none.
  const std::optional<error>& refused_by_nodes() const;

  // Checks whether the peer's certificate is still trusted. `is_expiry_overlooked`: even if it has expired since.
  std::optional<error> why_untrusted(const x509_st& certificate, stack_st_X509* others, bool is_expiry_overlooked) const;
  // Returns the owner of a trusted certificate. One without a URI belongs to the user of its common name, as in etcd, if
  // client-ca.crt exists and has signed it.
  result<identity> check_at_http_port(const x509_st& certificate, stack_st_X509* others) const;

  // For tls_channel. Thread safe, like OpenSSL's contexts. Without an own certificate accepting() is nullptr.
  ssl_ctx_st* accepting() const;
  ssl_ctx_st* dialing() const;
  // The authorities whose certificates of users are trusted.
  stack_st_X509* authorities_of_users() const;

 private:
  struct contents;
  explicit credentials(std::unique_ptr<contents> found);
  std::unique_ptr<contents> contents_;
};

}  // namespace kahuna::security
