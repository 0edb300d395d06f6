// A real gateway on a local port. Its cluster actor is never connected: the test sends its messages.
#pragma once

#include <netinet/in.h>
#include <sys/socket.h>

#include <string>
#include <utility>

#include "actors/cluster/cluster_actor.hpp"
#include "actors/gateway/gateway.hpp"
#include "caf/test/unit_test.hpp"
#include "messages/connection/listener.hpp"
#include "messages/wall_clock.hpp"
#include "tests/actor/stand_in.hpp"

namespace kahuna::actors {

struct gateway_on_port {
  gateway_on_port() {
    const auto listening = messages::listen_on("127.0.0.1", 0);
    CAF_REQUIRE(listening.has_value());
    socket = listening->front().socket;
    sockaddr_in bound{};
    socklen_t bytes = sizeof bound;
    CAF_REQUIRE_EQUAL(::getsockname(socket, reinterpret_cast<sockaddr*>(&bound), &bytes), 0);
    port = ntohs(bound.sin_port);
  }
  gateway_on_port(const gateway_on_port&) = delete;
  gateway_on_port& operator=(const gateway_on_port&) = delete;

  // Starts the gateway as n1, once. `settings` must have a map.
  void start(gateway_settings settings, gateway_wiring wiring = {}) {
    settings.listening = {socket};
    settings.self = node_id{1};
    settings.clock = &clock;
    settings.events = &silent_log();
    cluster_settings others;
    others.self = settings.self;
    others.map = settings.map;
    cluster = sys.spawn(cluster_actor, std::move(others));
    gateway = caf::actor_cast<gateway_handle>(sys.middleman().spawn_broker(gateway_actor, std::move(settings), cluster));
    post(gateway, std::move(wiring));
  }

  // To be called after the test's actors have stopped, before anything used by the gateway is destroyed.
  void end() {
    // The second `stop` does not wait for readers.
    post(gateway, stop{});
    post(gateway, stop{});
    post(cluster, stop{});
    sys.await_all_actors_done();
  }

  struct system_config : caf::actor_system_config {
    system_config() {
      load<caf::io::middleman>();
      set("scheduler.max-threads", 1);
      set("middleman.workers", 0);
    }
  };

  node_clock clock{unix_now_ms, system_boot_time};
  system_config config;
  caf::actor_system sys{config};
  cluster_handle cluster;
  gateway_handle gateway;
  int socket = -1;
  int port = 0;
};

}  // namespace kahuna::actors
