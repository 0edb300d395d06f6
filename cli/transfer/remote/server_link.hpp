// A connection to the server of another store. It blocks. OpenSSL does the socket and TLS, and writes to a socket as to a file,
// so the caller must ignore SIGPIPE.
#pragma once

#include <chrono>
#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "cli/transfer/remote/server_address.hpp"
#include "core/base/errc.hpp"
#include "messages/security/openssl_handles.hpp"

namespace kahuna::cli {

class server_link {
 public:
  // How often an import tries a request whose connection is lost, if the server has answered before.
  static constexpr int attempts_max = 10;
  static constexpr std::chrono::seconds attempt_pause{1};

  // Errors: invalid_argument (a file or the server's certificate is not accepted), unavailable.
  static result<server_link> open(const server_address& to, bool offers_http2 = false);

  const server_address& address() const { return to_; }

  // Both fail with `unavailable` if the connection is lost, or the server is silent for a minute.
  std::optional<error> send(std::string_view bytes);
  // Returns at least one byte.
  result<std::string> receive();

  // Returns the error for a server that does not answer as expected.
  error lost(const std::string& why) const;
  // Replaces the advice of such an error for a server that has answered before, so that its URL is right.
  static error lost_for_good(error why);

 private:
  explicit server_link(server_address to) : to_(std::move(to)) {}

  std::optional<error> connect_by_tcp(bool offers_http2);
  std::optional<error> connect_by_path();
  // Repeats a read or write that would block. Returns the number of its bytes.
  template <class Transfer>
  result<std::size_t> patiently(Transfer transfer);

  server_address to_;
  security::bio_handle stream_;
};

}  // namespace kahuna::cli
