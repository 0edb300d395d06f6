#include "messages/security/web_channel.hpp"

#include <openssl/err.h>

#include <algorithm>
#include <array>
#include <utility>

#include "core/base/check.hpp"
#include "messages/security/openssl_handles.hpp"
#include "messages/security/pem_files.hpp"

namespace kahuna::security {

namespace {

constexpr std::size_t web_handshake_bytes_max = 128 * 1024;
constexpr std::size_t web_record_bytes_max = 16 * 1024;
constexpr long certificates_bytes_max = 32 * 1024;
constexpr const char* older_ciphers =
    "ECDHE-ECDSA-AES128-GCM-SHA256:ECDHE-RSA-AES128-GCM-SHA256:ECDHE-ECDSA-AES256-GCM-SHA384:ECDHE-RSA-AES256-GCM-SHA384:"
    "ECDHE-ECDSA-CHACHA20-POLY1305:ECDHE-RSA-CHACHA20-POLY1305";

// Accepts any certificate during the handshake: it is checked afterwards.
int take_any(X509_STORE_CTX*, void*) { return 1; }

// HTTP/2 is only for gRPC, whose clients offer nothing else. Browsers offer both, and get HTTP/1.1.
int choose_protocol(SSL*, const unsigned char** chosen, unsigned char* size, const unsigned char* offered,
                    unsigned offered_size, void*) {
  static constexpr unsigned char served[] = "\x08http/1.1\x02h2";
  unsigned char* match = nullptr;  // points into one of the two lists
  if (SSL_select_next_proto(&match, size, served, sizeof served - 1, offered, offered_size) != OPENSSL_NPN_NEGOTIATED)
    return SSL_TLSEXT_ERR_NOACK;
  *chosen = match;
  return SSL_TLSEXT_ERR_OK;
}

}  // namespace

std::shared_ptr<const web_context> web_context::make(std::shared_ptr<const credentials> own) {
  auto* from = own->accepting();
  KAHUNA_CHECK(from != nullptr);
  context_handle made(SSL_CTX_new(TLS_server_method()));
  auto* context = made.get();
  STACK_OF(X509)* between = nullptr;
  const bool is_fine = context != nullptr && SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION) == 1 &&
                       SSL_CTX_set_cipher_list(context, older_ciphers) == 1 &&
                       SSL_CTX_set_ciphersuites(context, cipher_suites) == 1 &&
                       SSL_CTX_use_certificate(context, SSL_CTX_get0_certificate(from)) == 1 &&
                       SSL_CTX_use_PrivateKey(context, SSL_CTX_get0_privatekey(from)) == 1 &&
                       SSL_CTX_get0_chain_certs(from, &between) == 1 && SSL_CTX_set1_chain(context, between) == 1;
  ERR_clear_error();
  if (!is_fine) return nullptr;
  // A resumed session would not show its certificate. No cache: under SSL_OP_NO_TICKET it would grow (CVE-2024-2511).
  SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_num_tickets(context, 0);
  SSL_CTX_set_options(context, SSL_OP_NO_TICKET | SSL_OP_NO_RENEGOTIATION | SSL_OP_CIPHER_SERVER_PREFERENCE);
  SSL_CTX_set_alpn_select_cb(context, choose_protocol, nullptr);
  // Thousands of connections may be idle, and need no buffers.
  SSL_CTX_set_mode(context, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_AUTO_RETRY);
  SSL_CTX_set_max_cert_list(context, certificates_bytes_max);
  SSL_CTX_set_verify(context, SSL_VERIFY_PEER, nullptr);
  SSL_CTX_set_cert_verify_callback(context, take_any, nullptr);
  // Without their names, a browser would offer all its personal certificates (RFC 5246, section 7.4.4).
  auto* authorities = own->authorities_of_users();
  for (int i = 0; i < sk_X509_num(authorities); ++i)
    if (SSL_CTX_add_client_CA(context, sk_X509_value(authorities, i)) != 1) return nullptr;
  return std::shared_ptr<const web_context>(new web_context(std::move(own), made.release()));
}

web_context::~web_context() { SSL_CTX_free(context_); }

web_channel::web_channel(std::shared_ptr<const web_context> context)
    : context_(std::move(context)), ssl_(SSL_new(context_->get()), SSL_free) {
  KAHUNA_CHECK(ssl_ != nullptr);
  auto* bytes = bio_over(socket_);
  KAHUNA_CHECK(bytes != nullptr);
  SSL_set_bio(ssl_.get(), bytes, bytes);
  SSL_set_accept_state(ssl_.get());
}

void web_channel::look_at_certificate() {
  const auto* shown = SSL_get0_peer_certificate(ssl_.get());
  if (shown == nullptr) return;
  auto owner = context_->own()->check_at_http_port(*shown, SSL_get_peer_cert_chain(ssl_.get()));
  if (!owner) {
    distrust_ = owner.error().message;
  } else {
    peer_ = shown_certificate{std::move(*owner), time_of(X509_get0_notBefore(shown)), time_of(X509_get0_notAfter(shown)),
                              serial_of(*shown)};
  }
}

bool web_channel::is_established() const { return SSL_is_init_finished(ssl_.get()) == 1; }

bool web_channel::open(std::string_view received, std::string& said, std::vector<char>& to_socket) {
  const bool was_known = is_established();
  if (!was_known) handshake_bytes_ += received.size();
  if (handshake_bytes_ > web_handshake_bytes_max) return false;
  // With SSL_MODE_AUTO_RETRY, OpenSSL takes all of them, unless the connection ends.
  socket_.received = received;
  socket_.to = &to_socket;
  clear_errors();
  std::array<char, web_record_bytes_max> bytes;
  int count = was_known ? 1 : SSL_do_handshake(ssl_.get());
  if (!was_known && count == 1) look_at_certificate();
  while (count > 0) {
    clear_errors();
    // Without read-ahead, OpenSSL holds no further record.
    if (socket_.received.empty()) return true;
    count = SSL_read(ssl_.get(), bytes.data(), static_cast<int>(bytes.size()));
    if (count > 0) said.append(bytes.data(), static_cast<std::size_t>(count));
  }
  const auto kind = SSL_get_error(ssl_.get(), count);
  ERR_clear_error();
  socket_.received = {};
  // The peer may close its sending direction before it gets the answer.
  return kind == SSL_ERROR_WANT_READ || kind == SSL_ERROR_WANT_WRITE || (kind == SSL_ERROR_ZERO_RETURN && !said.empty());
}

void web_channel::seal(std::string_view saying, std::vector<char>& to_socket) {
  if (saying.empty()) return;
  socket_.to = &to_socket;
  // A buffer that grew record by record would be copied several times.
  if (saying.size() > web_record_bytes_max) to_socket.reserve(to_socket.size() + saying.size() + saying.size() / 256);
  clear_errors();
  records_ += 1 + saying.size() / web_record_bytes_max;
  // OpenSSL does not renew keys automatically, and TLS 1.2 cannot renew them.
  if (records_ > tls_channel::records_per_key && SSL_version(ssl_.get()) == TLS1_3_VERSION) {
    SSL_key_update(ssl_.get(), SSL_KEY_UPDATE_NOT_REQUESTED);
    records_ = 0;
  }
  // socket_ takes everything.
  SSL_write(ssl_.get(), saying.data(), static_cast<int>(saying.size()));
  clear_errors();
}

void web_channel::end(std::vector<char>& to_socket) {
  socket_.to = &to_socket;
  ERR_clear_error();
  SSL_shutdown(ssl_.get());
  ERR_clear_error();
}

}  // namespace kahuna::security
