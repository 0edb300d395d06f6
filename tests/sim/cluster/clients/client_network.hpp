// What lies between simulated programs and the nodes: the addresses, and the news that gateways send to their clients. It owns
// the programs' instances of the client library.
//
// Besides the members' own addresses there are service addresses. Each is a load balancer, which leads to any running node of
// one cluster, and can be switched to another cluster.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "tests/sim/cluster/clients/client_library.hpp"

namespace kahuna::testing {

class client_network {
 public:
  static constexpr int service_addresses = 3;
  static constexpr int zones = 3;

  explicit client_network(exchange& home);

  // Returns a new library, which has the usual endpoints unless `options` names some.
  client_library& open(kahuna::client::client_core_options options = {});
  // Many clients share the libraries that the next two functions return. The first kind reads at the replicas in its zone.
  client_library& in_zone(int zone);
  // This kind has one connection, to this node if it runs, and so hears of leaders from no other node.
  client_library& through(int node);
  const std::vector<std::unique_ptr<client_library>>& libraries() const { return libraries_; }

  void add_cluster(exchange& cluster) { clusters_.push_back({&cluster}); }
  // Connections that are open stay where they are.
  void switch_service(int number, exchange& to) { served_by_.at(static_cast<std::size_t>(number)) = &to; }

  static std::string zone_name(std::uint32_t number) { return "z" + std::to_string(number % zones); }

  // --- for libraries
  // Returns nullopt if no running node has this address.
  std::optional<node_process> resolve(const std::string& address);
  // A process may start and end between two looks for news, and its connections must break all the same.
  void note_dialed(const node_process& process);
  // Tells the node's clients what has changed there.
  void tell_news(exchange& cluster, int node);

 private:
  struct told_news {
    std::uint64_t life = 0;
    std::uint64_t map_version = 0;
    std::vector<routing::partition_leader> leaders{};
    bool is_other_life_dialed = false;
  };
  struct known_cluster {
    exchange* nodes;
    std::map<int, told_news> told{};
  };
  struct balancer {
    int service = 0;
    std::optional<int> preferred_node{};
  };

  told_news& told_of(const exchange& cluster, int node);
  std::vector<std::string> usual_endpoints();
  std::optional<node_process> balance(const balancer& by);
  void look_for_news();

  world& world_;
  std::vector<known_cluster> clusters_;
  std::array<exchange*, service_addresses> served_by_{};
  std::map<std::string, balancer> balancers_;  // by address
  std::vector<std::unique_ptr<client_library>> libraries_;
  std::map<int, client_library*> by_zone_;
  std::map<int, client_library*> by_node_;
};

}  // namespace kahuna::testing
