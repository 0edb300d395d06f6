#include "cli/transfer/remote/server_address.hpp"

#include "cli/shell_names.hpp"
#include "client/shell/output/output.hpp"

namespace kahuna::cli {

std::optional<std::string> read_server_option(const std::vector<std::string>& words, std::size_t& at, server_address& into,
                                              std::string_view other_options) {
  const auto& word = words[at];
  auto* value = word == "cacert" ? &into.authority_file
                : word == "cert" ? &into.certificate_file
                : word == "key"  ? &into.key_file
                : word == "user" ? &into.user
                                 : nullptr;
  if (value == nullptr)
    return "expected cacert FILE, cert FILE, key FILE, user NAME" + std::string(other_options) + ", found " + escape_text(word);
  if (++at == words.size() || words[at].empty())
    return "expected a " + std::string(word == "user" ? "name" : "file") + " after " + word;
  *value = words[at];
  return std::nullopt;
}

std::optional<std::string> why_unusable(const server_address& server) {
  if (server.certificate_file.empty() != server.key_file.empty()) return "cert and key belong together; give both";
  if (!server.has_tls && (!server.authority_file.empty() || !server.certificate_file.empty()))
    return "certificates are used only with TLS; write " + server.scheme + "s:// in the URL";
  return std::nullopt;
}

}  // namespace kahuna::cli
