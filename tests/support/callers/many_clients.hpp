// Clients that share the actor system of their program.
#pragma once

#include <atomic>
#include <cstddef>
#include <future>
#include <optional>
#include <utility>
#include <vector>

#include "caf/actor_system.hpp"
#include "caf/actor_system_config.hpp"
#include "caf/io/middleman.hpp"
#include "caf/test/unit_test.hpp"
#include "client/client.hpp"

namespace kahuna::testing {

struct many_clients {
  struct network_config : caf::actor_system_config {
    network_config() {
      load<caf::io::middleman>();
      set("scheduler.policy", caf::atom("sharing"));
      set("scheduler.max-threads", 1);
      set("middleman.workers", 0);
    }
  };

  explicit many_clients(client::client_options wanted) : options(std::move(wanted)) { options.system = &system; }

  // Waits until `count` more clients are connected.
  void connect(std::size_t count) {
    std::promise<void> are_there;
    std::atomic<std::size_t> missing{count};
    const auto before = all.size();
    all.resize(before + count);
    for (std::size_t i = before; i < all.size(); ++i)
      client::client::submit_connect(options, [&, i](result<client::client> made) {
        if (made) all[i].emplace(std::move(*made));
        if (--missing == 0) are_there.set_value();
      });
    are_there.get_future().wait();
    for (const auto& one : all) CAF_REQUIRE(one.has_value());
  }

  network_config config;
  caf::actor_system system{config};
  client::client_options options;
  std::vector<std::optional<client::client>> all;
};

}  // namespace kahuna::testing
