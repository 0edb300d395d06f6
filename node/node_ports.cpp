#include "node/node_ports.hpp"

#include <unistd.h>

#include <algorithm>

#include "messages/connection/open_files.hpp"

namespace kahuna::node {

namespace {

bool is_loopback(const std::string& host) { return host == "localhost" || host.starts_with("127.") || host == "::1"; }

// `flag` names the option in the error.
result<std::vector<messages::listener>> listen_for(const routing::endpoint& at, const std::string& flag) {
  auto listening = messages::listen_on(at.host, at.port);
  if (listening) return listening;
  return error{errc::invalid_argument, "can't listen on " + at.text() + " (" + flag + "): " + listening.error().message};
}

bool is_protected(const config::node_options& options, const std::vector<messages::listener>& listening) {
  return std::ranges::all_of(listening, &messages::listener::is_loopback) || (!options.certs.empty() && !options.also_plain);
}

std::optional<error> why_exposed(const config::node_options& options, const std::vector<messages::listener>& listening) {
  if (!options.certs.empty() || options.insecure || std::ranges::all_of(listening, &messages::listener::is_loopback))
    return std::nullopt;
  return error{errc::invalid_argument,
               "every machine that reaches --listen " + options.listen.text() +
                   " could read and delete all keys; give --certs, as \"kahuna-cli cluster create\" sets it up, or give "
                   "--insecure if that is intended"};
}

}  // namespace

// Any port shows which addresses the host stands for. The real port reports the errors.
std::optional<error> why_exposed(const config::node_options& options) {
  if (!options.certs.empty() || options.insecure) return std::nullopt;
  const auto listening = messages::listen_on(options.listen.host, 0).value_or(std::vector<messages::listener>());
  for (const auto& listener : listening) ::close(listener.socket);
  return why_exposed(options, listening);
}

result<node_port> open_node_port(const config::node_options& options) {
  const auto listening = listen_for(options.listen, "--listen");
  if (!listening) return listening.error();
  if (auto why = why_exposed(options, *listening)) return std::move(*why);
  node_port port;
  port.is_for_this_machine =
      std::all_of(listening->begin(), listening->end(), [](const auto& listener) { return listener.is_loopback; });
  for (const auto& listener : *listening) {
    port.sockets.push_back(listener.socket);
    port.bound += (port.bound.empty() ? "" : ",") + listener.address;
  }
  return port;
}

result<std::vector<messages::listener>> open_http_port(const config::node_options& options) {
  return listen_for(*options.http, "--http, which may be off");
}

result<std::vector<messages::listener>> open_redis_port(const config::node_options& options) {
  auto listening = listen_for(*options.redis, "--redis");
  if (!listening) return listening;
  if (is_protected(options, *listening) || options.http_serves == config::http_service::everything) return listening;
  return error{
      errc::invalid_argument,
      "other machines would reach --redis " + options.redis->text() +
          " without TLS and without a login; give --certs without --also-plain, or --http-serves all if that is intended"};
}

bool serves_data(const config::node_options& options, const std::vector<messages::listener>& http) {
  if (options.http_serves != config::http_service::by_protection)
    return options.http_serves == config::http_service::everything;
  return is_protected(options, http);
}

std::string http_url(const config::node_options& options, const std::string& own_host, bool is_for_this_machine) {
  const auto& given = options.http_advertise;
  if (given.contains("://")) return given;
  const auto url = [&](const std::string& endpoint, bool is_here) {
    // On loopback a node also speaks plain http (ports/server.cpp).
    return (options.certs.empty() || is_here ? "http://" : "https://") + endpoint;
  };
  if (!given.empty()) return url(given, is_for_this_machine);
  const bool is_everywhere = options.http->host == "0.0.0.0" || options.http->host == "::";
  const routing::endpoint reached{is_everywhere ? own_host : options.http->host, options.http->port};
  if (is_for_this_machine && !is_loopback(own_host)) return {};
  return url(reached.text(), is_loopback(reached.host) || is_for_this_machine);
}

void tell_unreached(const node_port& port, const config::node_options& options, event_log& events) {
  if (!port.is_for_this_machine || port.bound == options.listen.text() || options.listen.host == "localhost") return;
  events.write(severity::warn, "reached from this machine only",
               {{"listen", options.listen.text()},
                {"bound", port.bound},
                {"reason", "the name resolves to no other address on this machine; give an address to --listen"}});
}

open_files_shares shares_of_open_files(std::size_t memory_bytes) {
  constexpr std::size_t http_most = 65'536, memory_of_connection = 512 << 10;
  const auto http_max =
      memory_bytes == 0 ? http_most : std::clamp<std::size_t>(memory_bytes / memory_of_connection, 4096, http_most);
  const auto open_files = messages::open_files_max();
  return {std::clamp<std::size_t>(open_files / 2, 16, 4096), std::clamp<std::size_t>(open_files / 8, 64, http_max),
          std::min<std::size_t>(open_files / 8, 1024)};
}

}  // namespace kahuna::node
