#include "ports/web_system.hpp"

#include <fcntl.h>
#include <pthread.h>
#include <unistd.h>

#include <caf/all.hpp>
#include <caf/io/all.hpp>
#include <caf/io/network/default_multiplexer.hpp>
#include <future>
#include <thread>
#include <utility>

#include "core/base/check.hpp"
#include "core/base/thread_role.hpp"
#include "messages/connection/broker_system.hpp"
#include "messages/connection/caf_logger.hpp"
#include "messages/connection/network_turns.hpp"

namespace kahuna::ports {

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

struct web_system::server_thread {
  server_thread(std::unique_ptr<event_loop> own_loop, const std::shared_ptr<const messages::hosting_node>& host)
      : loop(std::move(own_loop)),
        actors(std::make_unique<messages::broker_system>(host)),
        network(dynamic_cast<caf::io::network::default_multiplexer&>(actors->system.middleman().backend())),
        driver(std::make_unique<loop_driver>(network, *loop)) {
    run_there([this] {
      assume_role(thread_role::http);
      ::pthread_setname_np(::pthread_self(), "http");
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

  std::unique_ptr<event_loop> loop;
  std::unique_ptr<messages::broker_system> actors;
  caf::io::network::default_multiplexer& network;
  std::unique_ptr<loop_driver> driver;
  std::unique_ptr<server> serving;  // only on the network thread
};

web_system::web_system(std::size_t workers, event_log& events, std::size_t threads,
                       const std::shared_ptr<const messages::hosting_node>& host)
    : events_(events), group_(threads) {
  threads_.push_back(std::make_unique<server_thread>(std::make_unique<event_loop>(workers, events), host));
  while (threads_.size() < threads)
    threads_.push_back(std::make_unique<server_thread>(std::make_unique<event_loop>(*threads_.front()->loop, events), host));
}

// The threads post to each other, so each step is done for all of them before the next.
web_system::~web_system() {
  drain(std::chrono::steady_clock::now() + drain_time_max);
  for (const auto& one : threads_) one->run_there([&] { one->serving.reset(); });
  for (const auto& one : threads_) {
    std::promise<void> removed;
    one->run_there([&] {
      one->loop->wake_by(nullptr);
      one->driver->end([&] { removed.set_value(); });
    });
    removed.get_future().wait();
  }
  // Their threads use the loops, so they end first.
  for (const auto& one : threads_) one->actors.reset();
  for (const auto& one : threads_) one->loop->stop();
}

void web_system::drain(std::chrono::steady_clock::time_point deadline) {
  if (threads_.front()->serving == nullptr) return;
  for (const auto& one : threads_) one->run_there([&] { one->serving->drain(); });
  for (bool is_busy = true; is_busy && std::chrono::steady_clock::now() < deadline;) {
    is_busy = false;
    for (const auto& one : threads_) one->run_there([&] { is_busy |= one->serving->is_busy(); });
    if (is_busy) std::this_thread::sleep_for(std::chrono::milliseconds(5));
  }
}

caf::actor_system& web_system::actors(std::size_t index) { return threads_.at(index)->actors->system; }
executor& web_system::thread(std::size_t index) { return *threads_.at(index)->loop; }

void web_system::serve(const std::vector<messages::listener>& listening, const server_options& options, doors only) {
  std::vector<doors> each;
  each.push_back(std::move(only));
  serve(listening, options, std::move(each));
}

void web_system::serve(const std::vector<messages::listener>& listening, const server_options& options,
                       std::vector<doors> each) {
  KAHUNA_CHECK(threads_.front()->serving == nullptr && each.size() == threads_.size());
  for (std::size_t i = 0; i < threads_.size(); ++i) {
    auto& one = *threads_[i];
    one.run_there([&] {
      one.serving = std::make_unique<server>(*one.loop, events_, options, group_, i);
      for (auto& next : each[i]) one.serving->add(std::move(next));
    });
  }
  serve_also(listening, std::vector<conversation_maker>(threads_.size()));
}

void web_system::serve_also(const std::vector<messages::listener>& listening, std::vector<conversation_maker> each) {
  for (auto i = threads_.size(); i-- != 0;)
    threads_[i]->run_there([&] { threads_[i]->serving->listen(listening, std::exchange(each.at(i), {})); });
}

}  // namespace kahuna::ports
