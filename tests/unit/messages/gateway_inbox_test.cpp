#define CAF_SUITE gateway_inbox
#include "caf/test/unit_test.hpp"

#include <chrono>
#include <future>
#include <thread>

#include "messages/connection/gateway_inbox.hpp"

using namespace kahuna;
using namespace kahuna::messages;

namespace {

passed_frame passed_requests(std::uint64_t connection, std::size_t count, std::size_t bytes = 1) {
  return {connection, client_requests{{}, std::vector<client_request>(count)}, bytes};
}

}  // namespace

CAF_TEST(the gateway takes bounded batches in order and is woken for each) {
  gateway_inbox inbox;
  for (std::uint64_t number = 1; number <= 5; ++number) {
    auto frame = passed_requests(number, gateway_inbox::batch_requests_max / 2);
    inbox.push({&frame, 1});
  }
  int wakes = 0;
  inbox.open([&] { ++wakes; });
  std::vector<std::uint64_t> firsts;
  for (; wakes > 0; --wakes) firsts.push_back(inbox.take().at(0).connection);
  CAF_CHECK(firsts == std::vector<std::uint64_t>({1, 3, 5}));
  CAF_CHECK_EQUAL(inbox.bytes(), 0u);
}

CAF_TEST(a thread that fills the inbox waits until the gateway takes from it or ends) {
  for (const bool ends : {false, true}) {
    gateway_inbox inbox;
    inbox.open([] {});
    auto small = passed_requests(1, 1), large = passed_requests(1, 1, gateway_inbox::full_bytes);
    inbox.push_and_keep_pace({&small, 1});
    auto pushed = std::async(std::launch::async, [&] { inbox.push_and_keep_pace({&large, 1}); });
    while (inbox.bytes() == 1) std::this_thread::yield();
    CAF_CHECK(pushed.wait_for(std::chrono::milliseconds(50)) == std::future_status::timeout);
    if (ends) inbox.close();
    CAF_CHECK_EQUAL(inbox.take().size(), ends ? 0u : 2u);
    pushed.get();
  }
}
