#include "cli/setup/invitations.hpp"

#include <unistd.h>

#include <algorithm>
#include <cstdint>
#include <limits>
#include <ranges>
#include <span>
#include <utility>

#include "cli/setup/profile.hpp"
#include "client/shell/language/text_lists.hpp"
#include "client/shell/output/output.hpp"
#include "core/routing/addressing.hpp"
#include "messages/json/invitation.hpp"
#include "messages/security/certificate_maker.hpp"
#include "messages/security/private_files.hpp"

namespace kahuna::cli {

namespace {

struct founder {
  std::string name;
  routing::endpoint address;

  routing::endpoint http() const { return {address.host, static_cast<std::uint16_t>(address.port + 1)}; }
};

error wrong_creation(std::string message) { return {errc::invalid_argument, std::move(message)}; }

bool is_loopback_host(const std::string& host) { return host.starts_with("127.") || host == "localhost" || host == "::1"; }

result<std::vector<founder>> read_founders(std::span<const std::string> words) {
  if (words.empty()) return wrong_creation("no node is named; write: cluster create n1=HOST n2=HOST n3=HOST");
  std::vector<founder> all;
  for (const auto& word : words) {
    const auto equals = word.find('=');
    if (equals == std::string::npos) return wrong_creation("expected NODE=HOST[:PORT], found " + routing::in_quotes(word));
    auto address = routing::parse_endpoint(routing::with_usual_port(word.substr(equals + 1)));
    if (!address) return address.error();
    const founder one{word.substr(0, equals), std::move(*address)};
    if (one.address.host == "0.0.0.0" || one.address.host == "::" ||
        one.address.port == std::numeric_limits<std::uint16_t>::max())
      return wrong_creation(routing::in_quotes(word) +
                            " cannot be reached; give the node's own address, and a port below 65535");
    for (const auto& other : all) {
      if (other.address.host == one.address.host && std::abs(other.address.port - one.address.port) < 2)
        return wrong_creation(other.name + " and " + one.name +
                              " would share a port, since each also takes the next one; give " +
                              "them other hosts, or ports such as 4870 and 4872");
      if (is_loopback_host(other.address.host) != is_loopback_host(one.address.host))
        return wrong_creation(other.name + " and " + one.name +
                              " could not reach each other; give all nodes addresses of the network");
    }
    all.push_back(one);
  }
  return all;
}

result<std::string> write_invitation(const std::string& certs, const shell::newcomer& node,
                                     const std::filesystem::path& folder) {
  json::invitation invited{.options = node.options};
  for (const auto* name : json::invitation::file_names) {
    auto text = security::read_text_file(certs + '/' + name);
    if (!text) return text.error();
    invited.files[name] = std::move(*text);
  }
  const auto file = (folder / (node.name + ".invitation")).string();
  if (auto failure = security::write_file(file, json::text_of(invited), security::secret_mode)) return std::move(*failure);
  const auto host = routing::parse_endpoint(node.address).value_or(routing::endpoint{}).host;
  const auto setup = is_loopback_host(host) ? "kahuna-node setup " + shell::shell_quoted("kahuna-" + node.name)
                                            : "ssh " + shell::shell_quoted(host) + " sudo kahuna-node setup";
  return setup + " < " + shell::shell_quoted(file);
}

}  // namespace

result<std::string> create_cluster(const std::vector<std::string>& words, const std::filesystem::path& profile_file,
                                   bool is_profile_named, const std::filesystem::path& folder) {
  const auto also = std::ranges::find(words, "also");
  const auto founders = read_founders({words.begin(), also});
  if (!founders) return founders.error();
  const std::span shared(also == words.end() ? also : also + 1, words.end());
  if (also != words.end() && shared.empty())
    return wrong_creation("nothing follows also; add the addresses that all nodes share");
  std::error_code failure;
  if (std::filesystem::exists(profile_file, failure))
    return wrong_creation(profile_file.string() + " names another cluster as the default; delete that file, or name another " +
                          "file in KAHUNA_PROFILE");
  const auto certs = (folder / "certs").string();
  // Two clusters of one authority would accept each other's users.
  if (std::filesystem::exists(certs + "/ca", failure))
    return wrong_creation(certs + "/ca is the authority of another cluster; run this command in another folder");

  std::vector<security::certificate_command> orders;
  std::vector<std::string> members;
  profile saved{.certs = std::filesystem::absolute(certs, failure) / security::administrator_name};
  for (const auto& [name, address] : *founders) {
    orders.push_back({{security::owner_kind::node, name}, {address.host}});
    orders.back().hosts.append_range(shared);
    members.push_back(name + '=' + address.text());
    saved.endpoints.push_back(address.text());
  }
  orders.push_back({{security::owner_kind::user, std::string(security::administrator_name)}});
  const auto made = security::make_certificates(certs, orders);
  if (!made) return made.error();

  std::string text = "The cluster's authority is in " + certs + "/ca. Keep it safe, because it can create administrators.\n" +
                     "Start each node with its invitation, and then delete that file:\n";
  for (const auto& [one, certificate] : std::views::zip(*founders, made->all)) {
    const shell::newcomer node{one.name,
                               one.address.text(),
                               {{"node-id", one.name},
                                {"listen", one.address.text()},
                                {"http", one.http().text()},
                                {"initial-cluster", shell::joined(members, ",")}}};
    const auto command = write_invitation(certificate.folder, node, folder);
    if (!command) return command.error();
    text += *command + '\n';
  }
  if (profile_file.empty())
    return text + "Then check the cluster:\nkahuna-cli -c " + shell::shell_quoted(shell::joined(saved.endpoints, ",")) +
           " --certs " + shell::shell_quoted(saved.certs) + " status\n";
  if (auto unsaved = write_profile(profile_file, saved)) return std::move(*unsaved);
  if (is_profile_named)
    return text + "Then check the cluster:\nKAHUNA_PROFILE=" + shell::shell_quoted(profile_file.string()) +
           " kahuna-cli status\n";
  return text + "Then check the cluster, which " + profile_file.string() + " now names as the default:\nkahuna-cli status\n";
}

std::optional<std::string> authority_beside(const std::string& certs) {
  if (certs.empty()) return std::nullopt;
  const auto all = (std::filesystem::path(certs) / "..").lexically_normal();
  if (::access((all / "ca/ca.key").c_str(), R_OK) != 0) return std::nullopt;
  // The folder of another cluster's authority may have got a copy of these certificates.
  const auto trusted = security::read_text_file(certs + "/ca.crt"), own = security::read_text_file(all / "ca/ca.crt");
  return trusted && own && trusted->contains(*own) ? std::optional(all.string()) : std::nullopt;
}

result<std::string> invite(const std::string& all_certs, const shell::newcomer& node, const std::filesystem::path& folder) {
  const auto address = routing::parse_endpoint(node.address);
  if (!address) return address.error();
  const auto made = security::make_certificates(all_certs, {{{security::owner_kind::node, node.name}, {address->host}, true}});
  return made ? write_invitation(made->all.front().folder, node, folder) : made.error();
}

}  // namespace kahuna::cli
