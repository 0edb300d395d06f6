// Where actors run, and how their turns are measured.
#define CAF_SUITE network_thread
#include "actors/network_thread.hpp"

#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <ctime>
#include <future>
#include <thread>

#include "actors/spare_thread.hpp"
#include "caf/test/unit_test.hpp"
#include "tests/support/eventually.hpp"
#include "tests/support/spawn_function.hpp"

using namespace kahuna::actors;
using namespace std::chrono_literals;

namespace {

void compute_for(std::chrono::milliseconds time) {
  const auto used = [] {
    timespec now{};
    ::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
    return std::chrono::seconds(now.tv_sec) + std::chrono::nanoseconds(now.tv_nsec);
  };
  for (const auto end = used() + time; used() < end;) {
  }
}

struct machine : kahuna::messages::network_config {
  explicit machine(int partition_threads) {
    load<caf::io::middleman>();
    set("scheduler.policy", caf::atom("sharing"));
    set("scheduler.max-threads", std::max(partition_threads, 1));
    if (partition_threads == 0) shared_turns = caf::make_counted<kahuna::messages::turn_list>();
  }
};

using busy_handle = caf::typed_actor<caf::replies_to<int>::with<bool>>;
struct busy_state {};

// Computes for so many milliseconds, and answers whether it did so on the network's thread.
busy_handle::behavior_type computing(caf::actor_system& system) {
  return {[&system](int time) {
    compute_for(std::chrono::milliseconds(time));
    return std::this_thread::get_id() == system.middleman().backend().thread_id();
  }};
}

busy_handle::behavior_type like_a_peer(network_pointer<busy_handle, busy_state> self) { return computing(self->home_system()); }

busy_handle::behavior_type like_a_partition(evaluating_pointer<busy_handle, busy_state> self,
                                            std::shared_ptr<thread_load> load) {
  self->report_turns_to(load);
  return computing(self->home_system());
}

busy_handle::behavior_type like_a_disk_read(evaluating_pointer<busy_handle, busy_state>, std::promise<void>* begun,
                                            std::promise<void>* ended) {
  begun->set_value();
  ended->get_future().wait();
  return {[](int) { return true; }};
}

// Answers each byte after a turn of the peer.
caf::behavior like_a_link(kahuna::messages::turn_taking_broker* self, int socket, busy_handle peer) {
  const auto connection = self->add_scribe(socket);
  self->configure_read(connection, caf::io::receive_policy::exactly(1));
  return {[=](const caf::io::new_data_msg&) { self->send(peer, 0); },
          [=](bool) {
            self->write(connection, 1, "a");
            self->flush(connection);
          },
          [=](const caf::io::connection_closed_msg&) { self->quit(); }};
}

}  // namespace

CAF_TEST(peers run on the network thread and partitions only without threads of their own) {
  for (const int threads : {0, 4}) {
    machine config(threads);
    caf::actor_system system(config);
    const auto load = std::make_shared<thread_load>();
    const auto peer = kahuna::testing::spawn_function(system, like_a_peer), partition = system.spawn(like_a_partition, load);
    CAF_CHECK(*caf::make_function_view(peer)(0));
    for (int turn = 0; turn < 3; ++turn) {
      std::this_thread::sleep_for(20ms);
      CAF_CHECK(caf::make_function_view(partition)(30) == caf::expected<bool>(threads == 0));
    }
    CAF_CHECK(kahuna::testing::eventually(20s, [&] { return load->longest_turn() >= 30ms; }));
    for (const auto& actor : {peer, partition}) caf::anon_send_exit(actor, caf::exit_reason::user_shutdown);
  }
}

CAF_TEST(heartbeats go on while a partition blocks the network thread) {
  // The test sets the length of the turn, which a busy machine could stretch beyond the limit.
  static std::atomic<int> now_ms{0};
  machine config(0);
  config.shared_turns = caf::make_counted<kahuna::messages::turn_list>([] { return std::chrono::milliseconds(now_ms.load()); });
  caf::actor_system system(config);
  const auto spare = start_spare_thread(system);
  std::array<int, 2> sockets{};
  CAF_REQUIRE_EQUAL(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, sockets.data()), 0);
  const auto peer = kahuna::testing::spawn_function(system, like_a_peer);
  system.middleman().spawn_broker(like_a_link, sockets[0], peer);
  const auto is_answered = [&] {
    char byte = 'h';
    return ::write(sockets[1], &byte, 1) == 1 &&
           kahuna::testing::eventually(5s, [&] { return ::read(sockets[1], &byte, 1) == 1; });
  };
  for (int round = 0; round < 3; ++round) {
    CAF_CHECK(is_answered());
    std::promise<void> begun, ended;
    const auto blocked = system.spawn(like_a_disk_read, &begun, &ended);
    begun.get_future().wait();
    now_ms += 100;
    const auto other = system.spawn(like_a_partition, std::shared_ptr<thread_load>());
    auto is_on_network = std::async(std::launch::async, [&] { return *caf::make_function_view(other)(0); });
    CAF_CHECK(is_answered() && is_answered());
    // The partitions of one thread share state without a lock.
    CAF_CHECK(is_on_network.wait_for(20ms) == std::future_status::timeout);
    ended.set_value();
    CAF_CHECK(is_on_network.get());
  }
  ::close(sockets[1]);
}

CAF_TEST(a broker that has ended refuses requests and keeps no message) {
  machine config(0);
  caf::actor_system system(config);
  caf::scoped_actor self(system);
  const auto broker =
      system.middleman().spawn_broker([](kahuna::messages::turn_taking_broker* ending,
                                         std::monostate) -> caf::behavior { return {[=](int) { ending->quit(); }}; },
                                      std::monostate{});
  self->send(broker, 0);
  self->wait_for(broker);
  const auto late = caf::make_message(1);
  caf::anon_send(broker, late);
  CAF_CHECK(late.cvals()->unique());
  self->request(broker, 5s, 2)
      .receive([](int) { CAF_ERROR("it has answered"); },
               [](const caf::error& why) { CAF_CHECK_EQUAL(why, caf::sec::request_receiver_down); });
}

CAF_TEST(turns on different threads are measured apart) {
  thread_load load;
  for (int thread = 0; thread < 8; ++thread)
    std::thread([&] {
      const thread_load::turn measured(&load, false, {});
      compute_for(20ms);
    }).join();
  CAF_CHECK(load.longest_turn() >= 20ms && load.longest_turn() < 160ms);
}
