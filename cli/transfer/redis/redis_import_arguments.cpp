#include <algorithm>
#include <optional>
#include <string_view>
#include <utility>

#include "cli/transfer/redis/redis_import.hpp"
#include "core/base/text/units.hpp"
#include "core/redis/storage.hpp"
#include "core/routing/addressing.hpp"

namespace kahuna::cli {

namespace {

constexpr std::size_t redis_url_word = 2;

// Reads redis://HOST[:PORT][/N], the same with rediss, or unix://PATH[?db=N].
std::optional<redis_import_command> order_in_url(std::string_view url) {
  const bool has_tls = url.starts_with("rediss:");
  const bool is_path = url.starts_with("unix:");
  url.remove_prefix(url.find("//") + 2);
  const std::string_view database_mark = is_path ? "?db=" : "/";
  const auto end = std::min(url.find(database_mark), url.size());
  const std::string place(url.substr(0, end));
  redis_import_command order;
  if (const auto number = url.substr(std::min(end + database_mark.size(), url.size())); !number.empty()) {
    order.database = parse_whole<std::uint32_t>(number);
    if (!order.database) return std::nullopt;
  }
  if (is_path) {
    if (!place.starts_with('/') || place.contains('?')) return std::nullopt;
    order.server = {"redis", "", place};
    return order;
  }
  const bool has_port = place.contains(':') && !place.ends_with(']');
  const auto endpoint = routing::parse_endpoint(has_port ? place : place + ":6379");
  if (!endpoint) return std::nullopt;
  order.server = {"redis", endpoint->host, endpoint->text(), has_tls};
  return order;
}

// Advances `at` to the last word of the option.
std::optional<std::string> read_redis_option(const std::vector<std::string>& words, std::size_t& at,
                                             redis_import_command& order) {
  const auto& word = words[at];
  const auto take_argument = [&] { return ++at < words.size() ? words[at] : std::string(); };
  if (word == "preview") {
    order.is_preview = true;
  } else if (word == "anyway") {
    order.accepts_doubts = true;
  } else if (word == "without") {
    if (take_argument() != "unsupported") return "expected unsupported after without";
    order.omits_unsupported = true;
  } else if (word == "prefix") {
    order.prefix = take_argument();
    if (order.prefix.empty()) return "an empty prefix means every key; if you want all keys, leave prefix out";
  } else if (word == "into") {
    const auto number = parse_whole<std::uint32_t>(take_argument());
    if (!number || !redis::is_database(*number)) return "expected a database from 0 to 15, or from 100 to 115, after into";
    if (!order.database) return "into takes the keys of one database; name it in the URL, as in redis://HOST/0";
    order.into = static_cast<std::uint8_t>(*number);
  } else {
    return read_server_option(words, at, order.server,
                              ", preview, prefix PREFIX, into DATABASE, without unsupported or anyway");
  }
  return std::nullopt;
}

}  // namespace

bool is_redis_import(const std::vector<std::string>& words) {
  if (words.size() <= redis_url_word || words[0] != "import" || words[1] != "from") return false;
  const auto& url = words[redis_url_word];
  return url.starts_with("redis://") || url.starts_with("rediss://") || url.starts_with("unix://");
}

// No message repeats the URL, because it may contain a password.
std::expected<redis_import_command, std::string> read_redis_import(const std::vector<std::string>& words) {
  const auto& url = words[redis_url_word];
  auto order = order_in_url(url);
  if (!order && url.contains('@'))
    return std::unexpected(
        "other users of this machine can see a login in the URL; set REDISCLI_AUTH to the password, and add: user NAME");
  if (!order)
    return std::unexpected(
        "expected a URL such as redis://10.0.0.1:6379/0, rediss://cache.example or unix:///run/redis.sock?db=0");
  for (auto at = redis_url_word + 1; at < words.size(); ++at)
    if (auto wrong = read_redis_option(words, at, *order)) return std::unexpected(std::move(*wrong));
  if (auto wrong = why_unusable(order->server)) return std::unexpected(std::move(*wrong));
  return std::move(*order);
}

}  // namespace kahuna::cli
