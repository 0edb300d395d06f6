// A connection to a gRPC server, for one call with a single answer at a time. It blocks. nghttp2 does HTTP/2, and OpenSSL does
// the socket and TLS.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "core/base/errc.hpp"

namespace kahuna::cli {

struct grpc_address {
  std::string host{};
  std::string authority{};  // HOST:PORT
  bool has_tls = false;
  std::string authority_file{};  // of the certificate authorities; empty: those of the system
  std::string certificate_file{};
  std::string key_file{};
};

class grpc_channel {
 public:
  // Errors: invalid_argument (a file or the server's certificate is not accepted), unavailable.
  static result<std::unique_ptr<grpc_channel>> open(const grpc_address& to);
  grpc_channel(const grpc_channel&) = delete;
  grpc_channel& operator=(const grpc_channel&) = delete;
  ~grpc_channel();

  // `token`: etcd's; may be empty. Errors: unavailable (the connection is lost, or the server says so), invalid_argument (any
  // other refusal, with the server's text).
  result<std::string> call(std::string_view path, std::string_view message, std::string_view token);

 private:
  struct state;
  explicit grpc_channel(std::unique_ptr<state> opened);

  std::unique_ptr<state> state_;
};

}  // namespace kahuna::cli
