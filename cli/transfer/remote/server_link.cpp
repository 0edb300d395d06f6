#include "cli/transfer/remote/server_link.hpp"

#include <sys/socket.h>
#include <sys/un.h>

#include <array>
#include <cerrno>
#include <cstring>
#include <ctime>
#include <utility>

#include "core/base/check.hpp"
#include "persistence/backup/backup_file.hpp"

namespace kahuna::cli {

namespace {

constexpr int connect_seconds = 5;
constexpr std::time_t silent_seconds_max = 60;
constexpr const char* advice_on_url = "; check the URL";

// The first reason is the cause of the others.
std::string openssl_reason(const char* otherwise) {
  const auto code = ERR_peek_error();
  const char* text = code == 0                ? nullptr
                     : ERR_SYSTEM_ERROR(code) ? std::strerror(ERR_GET_REASON(code))
                                              : ERR_reason_error_string(code);
  ERR_clear_error();
  return text != nullptr ? text : otherwise;
}

result<security::context_handle> context_for(const server_address& to, bool offers_http2) {
  security::context_handle made(SSL_CTX_new(TLS_client_method()));
  auto* context = made.get();
  const auto wrong = [](const std::string& file) {
    return error{errc::invalid_argument, backup::printable(file) + ": " + openssl_reason("it cannot be used") +
                                             "; name a PEM file, and the key that belongs to the certificate"};
  };
  static constexpr unsigned char protocols[] = "\x02h2";
  KAHUNA_CHECK(context != nullptr && SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION) == 1 &&
               (!offers_http2 || SSL_CTX_set_alpn_protos(context, protocols, sizeof protocols - 1) == 0));
  SSL_CTX_set_verify(context, SSL_VERIFY_PEER, nullptr);
  if (to.authority_file.empty()) SSL_CTX_set_default_verify_paths(context);
  if (!to.authority_file.empty() && SSL_CTX_load_verify_file(context, to.authority_file.c_str()) != 1)
    return wrong(to.authority_file);
  if (to.certificate_file.empty()) return made;
  if (SSL_CTX_use_certificate_chain_file(context, to.certificate_file.c_str()) != 1) return wrong(to.certificate_file);
  if (SSL_CTX_use_PrivateKey_file(context, to.key_file.c_str(), SSL_FILETYPE_PEM) != 1) return wrong(to.key_file);
  return made;
}

}  // namespace

result<server_link> server_link::open(const server_address& to, bool offers_http2) {
  server_link link(to);
  if (auto failure = to.is_unix_socket() ? link.connect_by_path() : link.connect_by_tcp(offers_http2))
    return std::move(*failure);
  return link;
}

std::optional<error> server_link::connect_by_tcp(bool offers_http2) {
  SSL* tls = nullptr;
  if (to_.has_tls) {
    const auto context = context_for(to_, offers_http2);
    if (!context) return context.error();
    stream_.reset(BIO_new_ssl_connect(context->get()));
    KAHUNA_CHECK(stream_ != nullptr && BIO_get_ssl(stream_.get(), &tls) == 1 && SSL_set1_host(tls, to_.host.c_str()) == 1);
    // An address is no name of a server (RFC 6066, section 3).
    if (X509_VERIFY_PARAM_get0_host(SSL_get0_param(tls), 0) != nullptr)
      SSL_ctrl(tls, SSL_CTRL_SET_TLSEXT_HOSTNAME, TLSEXT_NAMETYPE_host_name, to_.host.data());
  } else {
    stream_.reset(BIO_new(BIO_s_connect()));
  }
  BIO_ctrl(stream_.get(), BIO_C_SET_CONNECT, 0, to_.authority.data());
  BIO_set_conn_mode(stream_.get(), BIO_SOCK_NODELAY);
  if (BIO_do_connect_retry(stream_.get(), connect_seconds, 100) > 0) return std::nullopt;
  // OpenSSL retries a refused connection, and then reports only its own timeout.
  if (ERR_GET_REASON(ERR_peek_error()) == BIO_R_CONNECT_TIMEOUT) {
    ERR_clear_error();
    return lost("it has accepted no connection in " + std::to_string(connect_seconds) + " s");
  }
  if (tls == nullptr || SSL_get_verify_result(tls) == X509_V_OK) return lost(openssl_reason("it cannot be reached"));
  ERR_clear_error();
  return error{errc::invalid_argument, "the certificate of " + to_.authority +
                                           " is not accepted: " + X509_verify_cert_error_string(SSL_get_verify_result(tls)) +
                                           "; name its authority after cacert, and use a host that the certificate has"};
}

std::optional<error> server_link::connect_by_path() {
  sockaddr_un place{};
  place.sun_family = AF_UNIX;
  if (to_.authority.size() >= sizeof place.sun_path) return lost(std::strerror(ENAMETOOLONG));
  to_.authority.copy(place.sun_path, to_.authority.size());
  const int descriptor = ::socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (descriptor < 0) return lost(std::strerror(errno));
  stream_.reset(BIO_new_socket(descriptor, BIO_CLOSE));
  if (::connect(descriptor, reinterpret_cast<const sockaddr*>(&place), sizeof place) != 0) return lost(std::strerror(errno));
  return std::nullopt;
}

error server_link::lost(const std::string& why) const {
  const auto advice = to_.has_tls ? to_.scheme + ":// or another certificate (cert, key)" : to_.scheme + "s://";
  return {errc::unavailable, "no answer from " + to_.authority + ": " + why + advice_on_url +
                                 (to_.is_unix_socket() ? "" : ", and whether the server needs " + advice)};
}

error server_link::lost_for_good(error why) {
  if (const auto at = why.message.rfind(advice_on_url); at != std::string::npos)
    why.message.replace(at, std::string::npos, "; check that server, and the network");
  return why;
}

template <class Transfer>
result<std::size_t> server_link::patiently(Transfer transfer) {
  for (const auto until = std::time(nullptr) + silent_seconds_max;;) {
    const int count = transfer();
    if (count > 0) return static_cast<std::size_t>(count);
    if (!BIO_should_retry(stream_.get()) || BIO_wait(stream_.get(), until, 100) <= 0)
      return lost(openssl_reason("the connection was closed"));
  }
}

std::optional<error> server_link::send(std::string_view bytes) {
  while (!bytes.empty()) {
    const auto count = patiently([&] { return BIO_write(stream_.get(), bytes.data(), static_cast<int>(bytes.size())); });
    if (!count) return count.error();
    bytes.remove_prefix(*count);
  }
  return std::nullopt;
}

result<std::string> server_link::receive() {
  std::array<char, 16 << 10> bytes{};
  const auto count = patiently([&] { return BIO_read(stream_.get(), bytes.data(), static_cast<int>(bytes.size())); });
  if (!count) return count.error();
  return std::string(bytes.data(), *count);
}

}  // namespace kahuna::cli
