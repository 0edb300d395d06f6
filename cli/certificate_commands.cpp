#include "cli/certificate_commands.hpp"

#include <algorithm>

#include "client/shell/language/text_lists.hpp"
#include "core/base/text/moment.hpp"
#include "core/base/text/units.hpp"
#include "core/routing/addressing.hpp"
#include "messages/security/certificate_maker.hpp"

namespace kahuna::cli {

namespace {

constexpr const char* usage =
    "expected certs node NAME=ADDRESS..., for certificates of nodes, or certs user NAME..., for certificates of users";

constexpr const char* help =
    "Usage: kahuna-cli certs node NAME=ADDRESS[,ADDRESS...]... [also ADDRESS...]\n"
    "       kahuna-cli certs user NAME...\n\n"
    "This command creates certificates for nodes or users, and needs no cluster. Each\n"
    "certificate gets its own folder below certs, which you pass to --certs. To renew\n"
    "a certificate, run the command again. The first run also creates certs/ca, which\n"
    "signs all other certificates. Keep that folder in a safe place.\n\n"
    "Give a node every address and host name that programs use for it. Those after\n"
    "the word also are for all the nodes, such as the name of a load balancer. A new\n"
    "node also gets the addresses that all other nodes in the folder share.\n\n"
    "Example: kahuna-cli certs node n1=10.0.0.1 n2=10.0.0.2\n";

// Drops a port, so addresses may be those of --initial-cluster.
void add_hosts(security::certificate_command& order, const std::string& addresses) {
  for (std::size_t begin = 0; begin <= addresses.size();) {
    const auto written = addresses.substr(begin, addresses.find(',', begin) - begin);
    const auto address = routing::parse_endpoint(written);
    order.hosts.push_back(address ? address->host : written);
    begin += written.size() + 1;
  }
}

// `words`: `node` or `user`, and at least one more.
result<std::vector<security::certificate_command>> read_certificate_orders(const std::vector<std::string>& words) {
  const bool is_for_nodes = words.front() == "node";
  const auto also = is_for_nodes ? std::find(words.begin() + 2, words.end(), "also") : words.end();
  const std::vector<std::string> shared(also == words.end() ? also : also + 1, words.end());
  if (also != words.end() && shared.empty())
    return error{errc::invalid_argument, "nothing follows also; add the addresses that all these nodes share"};
  std::vector<security::certificate_command> orders;
  for (auto word = words.begin() + 1; word != also; ++word) {
    const auto equals = is_for_nodes ? word->find('=') : std::string::npos;
    orders.push_back({{is_for_nodes ? security::owner_kind::node : security::owner_kind::user, word->substr(0, equals)}});
    // A renewal keeps the old addresses only if it is given none.
    if (equals == std::string::npos && !shared.empty())
      return error{errc::invalid_argument,
                   routing::in_quotes(*word) + " would have only the addresses after also; give its own too: NAME=ADDRESS"};
    if (equals != std::string::npos) add_hosts(orders.back(), word->substr(equals + 1));
    for (const auto& addresses : shared) add_hosts(orders.back(), addresses);
  }
  return orders;
}

std::string day_of(std::chrono::system_clock::time_point moment) {
  return format_utc(static_cast<std::uint64_t>(std::chrono::system_clock::to_time_t(moment)) * 1000, "%Y-%m-%d");
}

std::string next_step(const security::certificate_command& order, const security::made_certificate& made) {
  if (order.owner.kind == security::owner_kind::user) {
    if (made.is_renewal) return {};
    auto text = "  give it to " + order.owner.name + ": kahuna-cli --certs " + made.folder;
    if (order.owner.name != security::administrator_name)
      text += "; an administrator admits this user with: user add " + order.owner.name;
    return text + '\n';
  }
  const auto machine = order.hosts.empty() ? "its machine" : order.hosts.front();
  if (made.is_renewal) return "  copy its files over those on " + machine + "; the node uses them within 10 s\n";
  return "  copy it to " + machine + ", and start the node there with --certs and the folder\n";
}

}  // namespace

result<std::string> make_certificates(const std::vector<std::string>& words, const std::string& folder) {
  const auto asks_for_help = [](const std::string& word) { return word == "--help" || word == "-h"; };
  if (std::any_of(words.begin(), words.end(), asks_for_help) || (words.size() == 1 && words.front() == "help"))
    return std::string(help);
  if (words.size() < 2 || (words.front() != "node" && words.front() != "user")) return error{errc::invalid_argument, usage};
  const auto orders = read_certificate_orders(words);
  if (!orders) return orders.error();
  const auto made = security::make_certificates(folder, *orders);
  if (!made) return made.error();
  std::string text;
  if (made->is_authority_new)
    text = folder + "/ca: a new authority; keep its ca.key in a safe place: it can create administrators\n";
  for (std::size_t i = 0; i < made->all.size(); ++i) {
    const auto& one = made->all[i];
    text += one.folder + (one.is_renewal ? ": renewed, good until " : ": good until ") + day_of(one.expires_at) +
            (one.shared_hosts.empty() ? "" : ", and like the other nodes also for " + shell::joined(one.shared_hosts)) + '\n' +
            next_step((*orders)[i], one);
  }
  return text;
}

}  // namespace kahuna::cli
