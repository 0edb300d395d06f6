// The options of a node that was added to a cluster, taken from those of a member. Pure.
#pragma once

#include <map>
#include <string>

#include "client/cluster_overview.hpp"

namespace kahuna::shell {

struct newcomer {
  std::string name{};
  std::string address{};
  std::map<std::string, std::string> options{};  // as in a configuration file; without the places of its files
};

// `replaced`: the name of the member whose place it takes, or "".
newcomer newcomer_in(const client::cluster_overview& cluster, const std::string& name, const std::string& address,
                     const std::string& replaced);

// Returns the command that starts it. `certs`: the folder by which this program speaks TLS, or "". On this machine, the node's
// certificates are looked for beside it.
std::string start_command(const newcomer& node, const std::string& certs);

}  // namespace kahuna::shell
