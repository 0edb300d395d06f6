#include "tests/support/callers/https.hpp"

#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <sys/socket.h>

#include <charconv>
#include <memory>

namespace kahuna::testing {

std::optional<http_response> https_get(int port, const std::string& path, const https_caller& as) {
  const std::unique_ptr<SSL_CTX, decltype(&SSL_CTX_free)> context(SSL_CTX_new(TLS_client_method()), SSL_CTX_free);
  SSL_CTX_set_verify(context.get(), SSL_VERIFY_PEER, nullptr);
  if (SSL_CTX_load_verify_locations(context.get(), as.authority.c_str(), nullptr) != 1) return std::nullopt;
  if (!as.folder.empty()) {
    SSL_CTX_use_certificate_chain_file(context.get(), (as.folder + "/tls.crt").c_str());
    SSL_CTX_use_PrivateKey_file(context.get(), (as.folder + "/tls.key").c_str(), SSL_FILETYPE_PEM);
  }
  const std::unique_ptr<BIO, decltype(&BIO_free_all)> connection(BIO_new_ssl_connect(context.get()), BIO_free_all);
  BIO_set_conn_hostname(connection.get(), ("127.0.0.1:" + std::to_string(port)).c_str());
  SSL* ssl = nullptr;
  BIO_get_ssl(connection.get(), &ssl);
  X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(ssl), "127.0.0.1");
  if (BIO_do_connect(connection.get()) != 1) return std::nullopt;
  const timeval timeout{30, 0};
  ::setsockopt(static_cast<int>(BIO_get_fd(connection.get(), nullptr)), SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
  const auto request = "GET " + path + " HTTP/1.1\r\nHost: 127.0.0.1\r\nConnection: close\r\n" +
                       (as.authorization.empty() ? "" : "Authorization: " + as.authorization + "\r\n") + "\r\n";
  if (BIO_write(connection.get(), request.data(), static_cast<int>(request.size())) <= 0) return std::nullopt;
  std::string answer;
  char bytes[4096];
  for (int count; (count = BIO_read(connection.get(), bytes, sizeof bytes)) > 0;)
    answer.append(bytes, static_cast<std::size_t>(count));
  constexpr std::string_view version = "HTTP/1.1 ";
  const auto end_of_head = answer.find("\r\n\r\n");
  http_response response;
  if (end_of_head == std::string::npos || !answer.starts_with(version)) return std::nullopt;
  const char* digits = answer.data() + version.size();
  if (std::from_chars(digits, digits + 3, response.status).ec != std::errc()) return std::nullopt;
  response.body = answer.substr(end_of_head + 4);
  return response;
}

}  // namespace kahuna::testing
