// Where the server of another store is, and how an import logs in there. Pure.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace kahuna::cli {

struct server_address {
  bool is_unix_socket() const { return host.empty(); }

  std::string scheme{};  // of its URL without TLS, such as "http"
  std::string host{};
  std::string authority{};  // HOST:PORT, or the path of a Unix socket
  bool has_tls = false;
  std::string authority_file{};  // of the certificate authorities; empty: those of the system
  std::string certificate_file{};
  std::string key_file{};
  std::string user{};  // empty: none is named
};

// Reads one of `cacert FILE`, `cert FILE`, `key FILE` and `user NAME` at `at`, and advances that to the option's last word.
// Returns an error message for any other word. `other_options` lists the caller's own options for that message.
std::optional<std::string> read_server_option(const std::vector<std::string>& words, std::size_t& at, server_address& into,
                                              std::string_view other_options);

// Returns an error message if the certificates do not suit each other or the URL.
std::optional<std::string> why_unusable(const server_address& server);

}  // namespace kahuna::cli
