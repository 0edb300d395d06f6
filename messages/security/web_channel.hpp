// The node's end of a TLS connection to its http port, between the bytes of a socket and plain data. Never blocks, and belongs
// to one thread at a time.
//
// For browsers, metrics scrapers and load balancers: TLS 1.2 and 1.3. A certificate is optional, and an untrusted one does not
// end the connection: some paths are open to everyone (/health), and the answer can tell what is wrong.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/errc.hpp"
#include "messages/security/credentials.hpp"
#include "messages/security/socket_bytes.hpp"
#include "messages/security/tls_channel.hpp"

namespace kahuna::security {

// The node's certificate, shared by web_channels. Replaced when the files change.
class web_context {
 public:
  // Requires credentials with an own certificate. nullptr: no memory.
  static std::shared_ptr<const web_context> make(std::shared_ptr<const credentials> own);
  web_context(const web_context&) = delete;
  web_context& operator=(const web_context&) = delete;
  ~web_context();

  const std::shared_ptr<const credentials>& own() const { return own_; }
  ssl_ctx_st* get() const { return context_; }

 private:
  web_context(std::shared_ptr<const credentials> own, ssl_ctx_st* context) : own_(std::move(own)), context_(context) {}

  std::shared_ptr<const credentials> own_;
  ssl_ctx_st* context_;
};

class web_channel {
 public:
  explicit web_channel(std::shared_ptr<const web_context> context);

  // Takes bytes from the socket, appends received data to `said`, and output to `to_socket`. False: send that output, then
  // close the connection.
  bool open(std::string_view received, std::string& said, std::vector<char>& to_socket);
  // Requires that a request was received.
  void seal(std::string_view saying, std::vector<char>& to_socket);
  // Nothing may be sealed afterwards.
  void end(std::vector<char>& to_socket);

  bool is_established() const;
  const web_context& context() const { return *context_; }
  // The peer's certificate; nullopt: it sent none, or one that is not trusted.
  const std::optional<shown_certificate>& peer() const { return peer_; }
  // Why the peer's certificate is not trusted.
  const std::string& distrust() const { return distrust_; }

 private:
  void look_at_certificate();

  std::shared_ptr<const web_context> context_;
  socket_bytes socket_;  // each function points it to its own arguments
  std::unique_ptr<ssl_st, void (*)(ssl_st*)> ssl_;
  std::optional<shown_certificate> peer_;
  std::string distrust_;
  std::size_t handshake_bytes_ = 0;
  std::uint64_t records_ = 0;  // upper bound for this key
};

}  // namespace kahuna::security
