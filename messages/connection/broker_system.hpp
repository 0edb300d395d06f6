// An actor system that has only brokers, so that all its work is done by its network thread.
#pragma once

#include <memory>
#include <string>
#include <utility>

#include <caf/all.hpp>
#include <caf/io/all.hpp>

namespace kahuna::messages {

class gateway_inbox;

// The node in whose process clients run. They reach it in memory.
struct hosting_node {
  std::string address;
  std::shared_ptr<gateway_inbox> gateway;
  // Connections to the other nodes take open files at both ends. Further clients let this node forward their requests.
  long dialing_clients_max = 0;
  std::shared_ptr<const char> dialing = std::make_shared<char>();  // each client that dials the other nodes holds a copy
};

struct broker_system_config : caf::actor_system_config {
  explicit broker_system_config(std::shared_ptr<const hosting_node> node) : host(std::move(node)) {
    load<caf::io::middleman>();
    set("scheduler.policy", caf::atom("sharing"));
    set("scheduler.max-threads", 1);
    set("scheduler.max-throughput", 300);
    set("middleman.workers", 0);
    // Unread bytes are reported again, while asking for them would cost a system call each time.
    set("middleman.max-consecutive-reads", 1);
  }

  std::shared_ptr<const hosting_node> host;
};

struct broker_system {
  explicit broker_system(std::shared_ptr<const hosting_node> host = nullptr) : config(std::move(host)) {}

  broker_system_config config;
  caf::actor_system system{config};
};

// nullptr: the system is not a part of a node.
inline const hosting_node* host_of(const caf::actor_system& system) {
  const auto* config = dynamic_cast<const broker_system_config*>(&system.config());
  return config != nullptr ? config->host.get() : nullptr;
}

}  // namespace kahuna::messages
