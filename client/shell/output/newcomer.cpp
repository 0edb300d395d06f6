#include "client/shell/output/newcomer.hpp"

#include <algorithm>
#include <filesystem>
#include <string_view>
#include <utility>
#include <vector>

#include "client/shell/output/output.hpp"
#include "core/routing/addressing.hpp"

namespace kahuna::shell {

namespace {

bool is_on_this_machine(std::string_view host) { return host.starts_with("127.") || host == "localhost" || host == "::1"; }

routing::endpoint endpoint_in(const std::string& address) {
  return routing::parse_endpoint(address).value_or(routing::endpoint{});
}

// Returns the newcomer's counterpart of a member's further port. Nodes that share a machine need other numbers.
std::string port_like(const std::string& given, const routing::endpoint& member, const routing::endpoint& own,
                      bool shares_machine) {
  auto port = routing::parse_endpoint(given);
  if (!port) return given;
  const bool is_any = port->host == "0.0.0.0" || port->host == "::";
  if (port->host == member.host || (!is_any && !is_on_this_machine(port->host))) port->host = own.host;
  if (shares_machine) port->port = static_cast<std::uint16_t>(port->port - member.port + own.port);
  return port->text();
}

}  // namespace

newcomer newcomer_in(const client::cluster_overview& cluster, const std::string& name, const std::string& address,
                     const std::string& replaced) {
  newcomer node{name, address, {{"node-id", name}, {"listen", address}, {"join", ""}}};
  const auto own = endpoint_in(address);
  const client::member_overview* contact = nullptr;
  const client::member_overview* model = nullptr;
  bool shares_machine = false;
  for (const auto& member : cluster.members) {
    if (member.name == name) continue;
    shares_machine |= endpoint_in(member.address).host == own.host;
    if (member.name == replaced && !member.zone.empty()) node.options["zone"] = member.zone;
    // A member that is being replaced is the best model, but the last choice to join by, because it will leave.
    if (member.is_alive && (contact == nullptr || contact->name == replaced)) contact = &member;
    if (member.common_options && (model == nullptr || member.name == replaced)) model = &member;
  }
  if (contact != nullptr) node.options["join"] = contact->address;
  if (model == nullptr) return node;
  auto copied = *model->common_options;
  copied.append_range(model->inherited_options);
  for (const std::string_view option : copied) {
    if (!option.starts_with("--")) continue;
    const auto blank = std::min(option.find(' '), option.size());
    const std::string key(option.substr(2, blank - 2)), value(blank < option.size() ? option.substr(blank + 1) : "true");
    const bool is_port = key == "http" || key == "redis";
    node.options.try_emplace(key, is_port ? port_like(value, endpoint_in(model->address), own, shares_machine) : value);
  }
  return node;
}

std::string start_command(const newcomer& node, const std::string& certs) {
  const bool is_here = is_on_this_machine(endpoint_in(node.address).host);
  auto options = node.options;
  options["data-dir"] = is_here ? "kahuna-data-" + node.name : "/var/lib/kahuna";
  if (!certs.empty())
    options["certs"] =
        is_here ? (std::filesystem::path(certs + "/.").parent_path().parent_path() / node.name).string() : "/etc/kahuna/certs";
  else if (!is_here)
    options["insecure"] = "true";
  std::string command = "kahuna-node";
  const auto add = [&](const std::string& name, const std::string& value) {
    command += ' ' + shell_quoted(escape_text("--" + name));
    if (value != "true" || name == "node-id" || name == "zone")
      command += ' ' + shell_quoted(escape_text(value, backslash::kept));
  };
  for (const auto* name : {"node-id", "listen", "join", "data-dir", "zone", "certs"})
    if (const auto first = options.extract(name)) add(name, first.mapped());
  for (const auto& [name, value] : options) add(name, value);
  return command;
}

}  // namespace kahuna::shell
