#include "messages/security/credentials.hpp"

#include <openssl/err.h>
#include <unistd.h>

#include <utility>

#include "messages/security/certificate_errors.hpp"
#include "messages/security/openssl_handles.hpp"
#include "messages/security/pem_files.hpp"

namespace kahuna::security {

namespace {

constexpr std::chrono::minutes clocks_differ_max{5};
constexpr long handshake_certificates_bytes_max = 32 * 1024;

}  // namespace

struct credentials::contents {
  certificates_handle nodes_authorities;
  certificates_handle users_authorities;  // empty: the same as nodes_authorities
  std::optional<identity> self;
  time_point expires_at;
  std::optional<error> refused_by_nodes;
  context_handle accepting;
  context_handle dialing;

  STACK_OF(X509) * authorities_of(owner_kind kind) const {
    return kind == owner_kind::user && users_authorities != nullptr ? users_authorities.get() : nodes_authorities.get();
  }

  // A certificate is often used right after it was created, perhaps on a machine whose clock is ahead. OpenSSL's own clock is
  // also some milliseconds late.
  static void forgive_early_clock(X509_STORE_CTX* look, const X509& certificate) {
    if ((X509_VERIFY_PARAM_get_flags(X509_STORE_CTX_get0_param(look)) & X509_V_FLAG_NO_CHECK_TIME) != 0) return;
    const auto now = std::chrono::system_clock::now();
    const auto valid_from = time_of(X509_get0_notBefore(&certificate));
    const bool is_forgiven = valid_from > now && valid_from <= now + clocks_differ_max;
    X509_STORE_CTX_set_time(look, 0, std::chrono::system_clock::to_time_t(is_forgiven ? valid_from : now));
  }

  // Checks a certificate that was just received, or is known already.
  std::optional<std::string> judge(X509_STORE_CTX* look, bool must_be_node) const {
    const auto* certificate = X509_STORE_CTX_get0_cert(look);
    const auto owner = certificate != nullptr ? identity_of(*certificate)
                                              : result<identity>(error{errc::unauthenticated, "there is no certificate"});
    const auto refuse = [&](std::string why) {
      X509_STORE_CTX_set_error(look, X509_V_ERR_APPLICATION_VERIFICATION);
      return why;
    };
    if (!owner) return refuse(owner.error().message);
    if (must_be_node && owner->kind != owner_kind::node)
      return refuse("the certificate belongs to " + text_of(*owner) + ", but only a node may answer");
    return verify(look, *certificate, *owner);
  }

  std::optional<std::string> verify(X509_STORE_CTX* look, const X509& certificate, const identity& owner) const {
    X509_STORE_CTX_set0_trusted_stack(look, authorities_of(owner.kind));
    X509_STORE_CTX_set_flags(look, X509_V_FLAG_PARTIAL_CHAIN);
    forgive_early_clock(look, certificate);
    if (X509_verify_cert(look) == 1) return std::nullopt;
    return words_of(X509_STORE_CTX_get_error(look), text_of(owner));
  }

  // `use`: OpenSSL's name for the purpose of a handshake; nullptr: any. `owner`: nullptr for the one in the URI.
  std::optional<error> look_at(const X509& certificate, STACK_OF(X509) * others, bool is_expiry_overlooked, const char* use,
                               const identity* owner = nullptr) const {
    const std::unique_ptr<X509_STORE_CTX, freed_by<X509_STORE_CTX_free>> look(X509_STORE_CTX_new());
    // OpenSSL changes cached values in a certificate, under its lock.
    const bool has_begun =
        look != nullptr && X509_STORE_CTX_init(look.get(), nullptr, const_cast<X509*>(&certificate), others) == 1;
    if (!has_begun || (use != nullptr && X509_STORE_CTX_set_default(look.get(), use) != 1))
      return error{errc::internal, "out of memory while checking a certificate"};
    if (is_expiry_overlooked) X509_STORE_CTX_set_flags(look.get(), X509_V_FLAG_NO_CHECK_TIME);
    auto why = owner != nullptr ? verify(look.get(), certificate, *owner) : judge(look.get(), false);
    ERR_clear_error();
    if (why) return error{errc::unauthenticated, std::move(*why)};
    return std::nullopt;
  }

  // Called by OpenSSL during a handshake.
  static int take_shown(X509_STORE_CTX* look, void* contents_of) {
    auto* connection = static_cast<SSL*>(X509_STORE_CTX_get_ex_data(look, SSL_get_ex_data_X509_STORE_CTX_idx()));
    auto why = static_cast<const contents*>(contents_of)->judge(look, SSL_is_server(connection) == 0);
    if (!why) return 1;
    if (auto* told = static_cast<std::string*>(SSL_get_app_data(connection))) *told = std::move(*why);
    return 0;
  }

  context_handle make_context(const SSL_METHOD* method, STACK_OF(X509) * own, EVP_PKEY* key) {
    context_handle made(SSL_CTX_new(method));
    auto* context = made.get();
    bool is_fine = context != nullptr && SSL_CTX_set_min_proto_version(context, TLS1_3_VERSION) == 1 &&
                   SSL_CTX_set_max_proto_version(context, TLS1_3_VERSION) == 1 &&
                   SSL_CTX_set_ciphersuites(context, cipher_suites) == 1;
    if (own != nullptr)
      is_fine =
          is_fine && SSL_CTX_use_certificate(context, sk_X509_value(own, 0)) == 1 && SSL_CTX_use_PrivateKey(context, key) == 1;
    for (int i = 1; is_fine && own != nullptr && i < sk_X509_num(own); ++i)
      is_fine = SSL_CTX_add1_chain_cert(context, sk_X509_value(own, i)) == 1;
    if (!is_fine) return nullptr;
    // The system's settings may prefer a curve that makes handshakes take four times as long. They apply if the system lacks
    // one of these curves.
    if (SSL_CTX_set1_groups_list(context, "X25519:P-256:P-384") != 1) ERR_clear_error();
    SSL_CTX_set_options(context, SSL_OP_CIPHER_SERVER_PREFERENCE);
    // Lets SSL_read() return after messages without data, which tls_channel counts.
    SSL_CTX_clear_mode(context, SSL_MODE_AUTO_RETRY);
    // A node may have thousands of idle connections, which need no buffers. A client has few, and keeps them.
    if (method == TLS_server_method()) SSL_CTX_set_mode(context, SSL_MODE_RELEASE_BUFFERS);
    // Connections last for days, and a resumed one would not show its certificate.
    SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
    SSL_CTX_set_num_tickets(context, 0);
    SSL_CTX_set_max_cert_list(context, handshake_certificates_bytes_max);
    // The dialing side may log in instead; from the accepting side OpenSSL always requires a certificate.
    SSL_CTX_set_verify(context, SSL_VERIFY_PEER, nullptr);
    SSL_CTX_set_cert_verify_callback(context, take_shown, this);
    return made;
  }
};

credentials::credentials(std::unique_ptr<contents> found) : contents_(std::move(found)) {}
credentials::~credentials() = default;

const identity* credentials::self() const { return contents_->self ? &*contents_->self : nullptr; }
credentials::time_point credentials::expires_at() const { return contents_->expires_at; }
const std::optional<error>& credentials::refused_by_nodes() const { return contents_->refused_by_nodes; }
ssl_ctx_st* credentials::accepting() const { return contents_->accepting.get(); }
ssl_ctx_st* credentials::dialing() const { return contents_->dialing.get(); }
stack_st_X509* credentials::authorities_of_users() const { return contents_->authorities_of(owner_kind::user); }

std::optional<error> credentials::why_untrusted(const x509_st& certificate, stack_st_X509* others,
                                                bool is_expiry_overlooked) const {
  return contents_->look_at(certificate, others, is_expiry_overlooked, nullptr);
}

result<identity> credentials::check_at_http_port(const x509_st& certificate, stack_st_X509* others) const {
  const bool is_by_common_name = contents_->users_authorities != nullptr && has_no_own_uri(certificate);
  auto owner = is_by_common_name ? user_of_common_name(certificate) : identity_of(certificate);
  if (!owner && !is_by_common_name && has_no_own_uri(certificate))
    return error{owner.error().code,
                 owner.error().message + "; or add its authority to the node's client-ca.crt, so that its common name counts"};
  if (!owner) return owner;
  // The same authority may sign servers' certificates, whose common names are those of hosts.
  if (auto refused = contents_->look_at(certificate, others, false, is_by_common_name ? "ssl_client" : nullptr, &*owner))
    return std::move(*refused);
  return owner;
}

result<std::shared_ptr<const credentials>> credentials::load(const std::string& folder, own_certificate need) {
  auto found = std::make_unique<contents>();
  auto authorities = read_certificates(folder + "/ca.crt");
  if (!authorities) return authorities.error();
  found->nodes_authorities = std::move(*authorities);
  if (::access((folder + "/client-ca.crt").c_str(), F_OK) == 0) {
    auto of_users = read_certificates(folder + "/client-ca.crt");
    if (!of_users) return of_users.error();
    found->users_authorities = std::move(*of_users);
  }
  const auto own_path = folder + "/tls.crt";
  const auto is_there = [&](const char* name) { return ::access((folder + name).c_str(), F_OK) == 0; };
  const bool is_none = need == own_certificate::if_there && !is_there("/tls.crt") && !is_there("/tls.key");
  if (is_none || need == own_certificate::unused) {
    found->dialing = found->make_context(TLS_client_method(), nullptr, nullptr);
    if (found->dialing == nullptr) return error{errc::internal, "OpenSSL has no memory for a connection"};
    return std::shared_ptr<const credentials>(new credentials(std::move(found)));
  }
  const auto own = read_certificates(own_path);
  if (!own) return own.error();
  const auto key = read_key(folder + "/tls.key");
  if (!key) return key.error();
  auto* certificate = sk_X509_value(own->get(), 0);
  if (X509_check_private_key(certificate, key->get()) != 1) {
    ERR_clear_error();
    return wrong(folder +
                 "/tls.key: belongs to another certificate than tls.crt; copy both files again, or create new ones with "
                 "kahuna-cli certs");
  }
  auto owner = identity_of(*certificate);
  if (!owner) return wrong(own_path + ": " + owner.error().message);
  found->self = std::move(*owner);
  found->expires_at = time_of(X509_get0_notAfter(certificate));
  found->accepting = found->make_context(TLS_server_method(), own->get(), key->get());
  found->dialing = found->make_context(TLS_client_method(), own->get(), key->get());
  ERR_clear_error();
  if (found->accepting == nullptr || found->dialing == nullptr)
    return wrong(own_path +
                 ": OpenSSL does not accept this certificate or key; create others with kahuna-cli certs (curve P-256)");
  // Checks it as other programs will do.
  if (const auto refused = found->look_at(*certificate, own->get(), false, nullptr))
    return wrong(own_path + ": " + refused->message);
  const bool is_for_clients = !found->look_at(*certificate, own->get(), false, "ssl_client");
  const bool is_for_servers = !found->look_at(*certificate, own->get(), false, "ssl_server");
  if (found->self->kind == owner_kind::user && !is_for_clients)
    return wrong(own_path +
                 ": is not made for clients, so nodes refuse it; create one whose extended key usage has clientAuth, as "
                 "kahuna-cli certs does");
  if (found->self->kind == owner_kind::node && !(is_for_clients && is_for_servers))
    found->refused_by_nodes = wrong(own_path + ": is " +
                                    (is_for_servers   ? "made only for servers"
                                     : is_for_clients ? "made only for clients"
                                                      : "not made for nodes") +
                                    ", but nodes also connect to each other, so they refuse it; create one whose extended key "
                                    "usage has serverAuth and clientAuth, as kahuna-cli certs does");
  return std::shared_ptr<const credentials>(new credentials(std::move(found)));
}

}  // namespace kahuna::security
