#include "web/web_system.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <caf/all.hpp>
#include <caf/io/all.hpp>
#include <caf/io/network/default_multiplexer.hpp>
#include <future>
#include <optional>
#include <thread>
#include <utility>

#include "core/base/check.hpp"
#include "core/base/thread_role.hpp"
#include "messages/connection/caf_logger.hpp"
#include "messages/connection/network_turns.hpp"

namespace kahuna::web {

struct web_system_config : caf::actor_system_config {
  web_system_config() {
    load<caf::io::middleman>();
    set("scheduler.policy", caf::atom("sharing"));
    set("scheduler.max-threads", 1);
    set("scheduler.max-throughput", 300);
    set("middleman.workers", 0);
    set("middleman.max-consecutive-reads", 1);
  }
};

// Lets CAF's loop watch the whole server as one readable descriptor.
class loop_driver final : public caf::io::network::event_handler {
 public:
  loop_driver(caf::io::network::default_multiplexer& network, event_loop& loop)
      : event_handler(network, ::fcntl(loop.descriptor(), F_DUPFD_CLOEXEC, 0)), loop_(loop) {}

  void begin() { activate(); }
  // `removed` runs once CAF's loop has removed it.
  void end(std::function<void()> removed) {
    removed_ = std::move(removed);
    passivate();
  }

  void handle_event(caf::io::network::operation) override { loop_.turn(); }
  void removed_from_loop(caf::io::network::operation) override { removed_(); }
  void graceful_shutdown() override {}

 private:
  event_loop& loop_;
  std::function<void()> removed_ = [] {};
};

// Runs tasks posted on the network thread itself, such as clients' answers: next in that thread's queue, without waking it.
class posted_turn final : public caf::ref_counted, public caf::resumable {
 public:
  posted_turn(caf::io::network::multiplexer& network, event_loop& loop) : turns_(network), loop_(loop) {}

  void come() {
    ref();
    turns_.exec_later(this);
  }

  resume_result resume(caf::execution_unit*, std::size_t) override {
    loop_.run_posted();
    return done;
  }
  subtype_t subtype() const override { return function_object; }
  void intrusive_ptr_add_ref_impl() override { ref(); }
  void intrusive_ptr_release_impl() override { deref(); }

 private:
  messages::network_turns turns_;
  event_loop& loop_;
};

struct web_system::implementation {
  implementation(std::size_t workers, event_log& log)
      : events(log),
        loop(std::make_unique<event_loop>(workers, log)),
        actors(std::make_unique<caf::actor_system>(config)),
        network(dynamic_cast<caf::io::network::default_multiplexer&>(actors->middleman().backend())),
        driver(std::make_unique<loop_driver>(network, *loop)) {
    run_there([this] {
      take_role(thread_role::http);
      messages::turn_off_logger_of_this_thread();
      driver->begin();
      loop->wake_by([turn = caf::make_counted<posted_turn>(network, *loop)] { turn->come(); });
    });
  }

  // Blocks until it has run.
  void run_there(const std::function<void()>& what) {
    std::promise<void> done;
    network.post([&] {
      what();
      done.set_value();
    });
    done.get_future().wait();
  }

  event_log& events;
  web_system_config config;
  std::unique_ptr<event_loop> loop;
  std::unique_ptr<caf::actor_system> actors;
  caf::io::network::default_multiplexer& network;
  std::unique_ptr<loop_driver> driver;
  std::unique_ptr<server> serving;  // only on the network thread
};

web_system::web_system(std::size_t workers, event_log& events)
    : implementation_(std::make_unique<implementation>(workers, events)) {}

web_system::~web_system() {
  auto& all = *implementation_;
  if (all.serving != nullptr) {
    all.run_there([&] { all.serving->drain(); });
    const auto deadline = std::chrono::steady_clock::now() + drain_time_max;
    for (bool is_busy = true; is_busy && std::chrono::steady_clock::now() < deadline;) {
      all.run_there([&] { is_busy = all.serving->is_busy(); });
      if (is_busy) std::this_thread::sleep_for(std::chrono::milliseconds(5));
    }
    all.run_there([&] { all.serving.reset(); });
  }
  std::promise<void> removed;
  all.run_there([&] {
    all.loop->wake_by(nullptr);
    all.driver->end([&] { removed.set_value(); });
  });
  removed.get_future().wait();
  // Its threads use the loop, so they end first.
  all.actors.reset();
}

caf::actor_system& web_system::actors() { return *implementation_->actors; }
executor& web_system::thread() { return *implementation_->loop; }

void web_system::serve(std::vector<messages::listener> listening, server_options options,
                       std::vector<std::unique_ptr<door>> doors) {
  auto& all = *implementation_;
  KAHUNA_CHECK(all.serving == nullptr);
  all.run_there([&] {
    all.serving = std::make_unique<server>(*all.loop, all.events, std::move(options));
    for (auto& one : doors) all.serving->add(std::move(one));
    all.serving->listen(std::move(listening));
  });
}

void web_system::serve_also(std::vector<messages::listener> listening, conversation_maker converse) {
  auto& all = *implementation_;
  all.run_there([&] { all.serving->listen(std::move(listening), std::exchange(converse, {})); });
}

}  // namespace kahuna::web
