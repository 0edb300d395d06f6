#include <algorithm>
#include <optional>
#include <string_view>

#include "cli/transfer/etcd/etcd_import.hpp"
#include "client/shell/output/output.hpp"
#include "core/routing/addressing.hpp"

namespace kahuna::cli {

namespace {

constexpr std::size_t url_word = 3;

std::optional<grpc_address> address_in(std::string_view url) {
  const bool has_tls = url.starts_with("https://");
  if (!has_tls && !url.starts_with("http://")) return std::nullopt;
  url.remove_prefix(url.find("//") + 2);
  if (url.ends_with('/')) url.remove_suffix(1);
  const auto endpoint = routing::parse_endpoint(std::string(url));
  if (!endpoint) return std::nullopt;
  return grpc_address{endpoint->host, endpoint->text(), has_tls};
}

}  // namespace

bool is_etcd_import(const std::vector<std::string>& words) {
  return words.size() > url_word && words[0] == "etcd" && words[1] == "import" && words[2] == "from" &&
         words[url_word].find_first_not_of("0123456789") != std::string::npos;
}

std::variant<etcd_import_command, std::string> read_etcd_import(const std::vector<std::string>& words) {
  const auto address = address_in(words[url_word]);
  if (!address)
    return "expected the URL of one etcd server after from, such as https://10.0.0.1:2379, found " +
           escape_text(words[url_word]);
  etcd_import_command order{*address};
  auto& server = order.server;
  for (auto at = url_word + 1; at < words.size(); ++at) {
    const auto& word = words[at];
    if (word == "anyway") {
      order.accepts_changes = true;
      continue;
    }
    auto* value = word == "cacert" ? &server.authority_file
                  : word == "cert" ? &server.certificate_file
                  : word == "key"  ? &server.key_file
                  : word == "user" ? &order.user
                                   : nullptr;
    if (value == nullptr) return "expected cacert FILE, cert FILE, key FILE, user NAME or anyway, found " + escape_text(word);
    if (++at == words.size() || words[at].empty())
      return "expected a " + std::string(word == "user" ? "name" : "file") + " after " + word;
    *value = words[at];
  }
  if (server.certificate_file.empty() != server.key_file.empty()) return std::string("cert and key belong together; give both");
  if (!server.has_tls && (!server.authority_file.empty() || !server.certificate_file.empty()))
    return std::string("certificates are used only with TLS; write https:// in the URL");
  return order;
}

}  // namespace kahuna::cli
