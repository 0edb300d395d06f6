#include "tests/sim/cluster/clients/client_network.hpp"

#include <algorithm>
#include <utility>

namespace kahuna::testing {

namespace {

constexpr std::int64_t news_interval_us = 10'000;

std::string service_address(int number) { return "service" + std::to_string(number) + ":1"; }

}  // namespace

client_network::client_network(exchange& home) : world_(home.w), clusters_{{&home}} {
  served_by_.fill(&home);
  for (int number = 0; number < service_addresses; ++number) balancers_[service_address(number)] = {number};
}

client_library& client_network::open(kahuna::client::client_core_options options) {
  if (libraries_.empty()) world_.at(0, [this] { look_for_news(); });
  if (options.endpoints.empty()) options.endpoints = usual_endpoints();
  options.attempt_timeout = std::chrono::milliseconds(world_.options.attempt_ms);
  const auto number = libraries_.size() + 1;
  return *libraries_.emplace_back(std::make_unique<client_library>(world_, *this, number, std::move(options)));
}

std::vector<std::string> client_network::usual_endpoints() {
  std::vector<std::string> endpoints;
  if (world_.options.has_standby) {
    const auto count = world_.draw(1, service_addresses);
    for (int number = 0; number < count; ++number) endpoints.push_back(service_address(number));
    return endpoints;
  }
  if (const auto any = balance({}))
    for (const auto& member : any->cluster->view_of(any->node).map.members) endpoints.push_back(member.address);
  // All of these members may be replaced.
  if (endpoints.empty() || world_.options.has_members()) endpoints.push_back(service_address(0));
  return endpoints;
}

client_library& client_network::in_zone(int zone) {
  auto*& library = by_zone_[zone];
  if (library == nullptr) library = &open({.endpoints = {}, .zone = zone_name(static_cast<std::uint32_t>(zone))});
  return *library;
}

client_library& client_network::through(int node) {
  auto*& library = by_node_[node];
  if (library != nullptr) return *library;
  const auto address = "near" + std::to_string(node) + ":1";
  balancers_[address] = {0, node};
  library = &open({.endpoints = {address}, .dials_members = false});
  return *library;
}

std::optional<node_process> client_network::balance(const balancer& by) {
  auto& cluster = *served_by_.at(static_cast<std::size_t>(by.service));
  std::vector<node_process> running;
  for (int node = 0; node < static_cast<int>(cluster.node_count()); ++node) {
    const node_process one{&cluster, node, cluster.life_of(node)};
    if (one.life != 0 && node == by.preferred_node) return one;
    if (one.life != 0) running.push_back(one);
  }
  if (running.empty()) return std::nullopt;
  return running[world_.dice.below(running.size())];
}

std::optional<node_process> client_network::resolve(const std::string& address) {
  if (const auto found = balancers_.find(address); found != balancers_.end()) return balance(found->second);
  for (const auto& [cluster, told] : clusters_)
    for (int node = 0; node < static_cast<int>(cluster->node_count()); ++node) {
      const node_process one{cluster, node, cluster->life_of(node)};
      const auto* own = one.life != 0 ? routing::find_member(cluster->view_of(node).map, one.id()) : nullptr;
      if (own != nullptr && own->address == address) return one;
    }
  return std::nullopt;
}

void client_network::look_for_news() {
  for (const auto& [cluster, told] : clusters_)
    for (int node = 0; node < static_cast<int>(cluster->node_count()); ++node) tell_news(*cluster, node);
  world_.at(news_interval_us, [this] { look_for_news(); });
}

client_network::told_news& client_network::told_of(const exchange& cluster, int node) {
  return std::ranges::find(clusters_, &cluster, &known_cluster::nodes)->told[node];
}

void client_network::note_dialed(const node_process& process) {
  auto& told = told_of(*process.cluster, process.node);
  if (told.life != process.life) told.is_other_life_dialed = true;
}

void client_network::tell_news(exchange& cluster, int node) {
  auto& told = told_of(cluster, node);
  const node_process process{&cluster, node, cluster.life_of(node)};
  if (told.life != process.life || told.is_other_life_dialed) {
    told = {process.life};
    for (const auto& library : libraries_) library->on_process_changed(process);
  }
  if (process.life == 0) return;
  auto view = cluster.view_of(node);
  if (std::exchange(told.map_version, view.map.version) != view.map.version)
    for (const auto& library : libraries_) library->on_map(process, view.map);
  if (told.leaders == view.leaders) return;
  told.leaders = std::move(view.leaders);
  for (const auto& library : libraries_) library->on_leaders(process, told.leaders);
}

}  // namespace kahuna::testing
