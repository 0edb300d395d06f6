#include <algorithm>
#include <optional>
#include <string_view>
#include <utility>

#include "cli/transfer/etcd/etcd_import.hpp"
#include "client/shell/output/output.hpp"
#include "core/routing/addressing.hpp"

namespace kahuna::cli {

namespace {

constexpr std::size_t url_word = 3;

std::optional<server_address> address_in(std::string_view url) {
  const bool has_tls = url.starts_with("https://");
  if (!has_tls && !url.starts_with("http://")) return std::nullopt;
  url.remove_prefix(url.find("//") + 2);
  if (url.ends_with('/')) url.remove_suffix(1);
  const auto endpoint = routing::parse_endpoint(std::string(url));
  if (!endpoint) return std::nullopt;
  return server_address{"http", endpoint->host, endpoint->text(), has_tls};
}

}  // namespace

bool is_etcd_import(const std::vector<std::string>& words) {
  return words.size() > url_word && words[0] == "etcd" && words[1] == "import" && words[2] == "from" &&
         words[url_word].find_first_not_of("0123456789") != std::string::npos;
}

std::expected<etcd_import_command, std::string> read_etcd_import(const std::vector<std::string>& words) {
  const auto address = address_in(words[url_word]);
  if (!address)
    return std::unexpected("expected the URL of one etcd server after from, such as https://10.0.0.1:2379, found " +
                           escape_text(words[url_word]));
  etcd_import_command order{*address};
  for (auto at = url_word + 1; at < words.size(); ++at) {
    if (words[at] == "anyway")
      order.accepts_changes = true;
    else if (auto wrong = read_server_option(words, at, order.server, " or anyway"))
      return std::unexpected(std::move(*wrong));
  }
  if (auto wrong = why_unusable(order.server)) return std::unexpected(std::move(*wrong));
  return order;
}

}  // namespace kahuna::cli
