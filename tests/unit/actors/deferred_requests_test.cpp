#define CAF_SUITE deferred_requests
#include "actors/partition/deferred_requests.hpp"

#include <string>
#include <vector>

#include "caf/test/unit_test.hpp"
#include "core/etcd/messages.hpp"

using namespace kahuna;
using namespace kahuna::actors;
using namespace std::chrono_literals;

namespace {

constexpr std::size_t no_room = deferred_requests::pending_bytes_max;

kv::operation set_of(std::size_t bytes) { return kv::set_request{.key = "k", .value = shared_bytes(std::string(bytes, 'v'))}; }

kv::operation put_of(bool prev_kv) {
  return kv::etcd_write_request{kv::etcd_method::put, protobuf::encode(etcd::put_request{.key = "k", .prev_kv = prev_kv})};
}

// Each put has a key of its own.
kv::operation txn_of(int puts, const etcd::put_request& put) {
  etcd::txn_request txn;
  for (int i = 0; i < puts; ++i) txn.success.emplace_back().request_put.emplace(put).key = std::to_string(i);
  return kv::etcd_write_request{kv::etcd_method::txn, protobuf::encode(txn)};
}

struct fixture {
  // The origins are the places in the list, from 1. Returns those that do not wait.
  std::string send(const std::vector<kv::operation>& all) {
    client_operations operations;
    for (const auto& op : all) {
      auto& request = operations.requests.emplace_back();
      request.origin = operations.requests.size();
      request.op = op;
      request.deadline = now + timeout;
    }
    deferred.take_from(operations);
    std::string passed;
    for (const auto& request : operations.requests) passed += std::to_string(request.origin);
    return passed;
  }

  std::string all_next(std::size_t pending_bytes) {
    std::string origins;
    while (const auto next = deferred.next(now, pending_bytes, is_store_lagging, refused))
      origins += std::to_string(next->requests.front().origin);
    return origins;
  }

  deferred_requests deferred;
  instant now{5s};
  duration timeout = 1s;
  bool is_store_lagging = false;
  std::vector<kv::partition_reply> refused;
};

}  // namespace

CAF_TEST_FIXTURE_SCOPE(deferred_requests_tests, fixture)

CAF_TEST(small writes pass the reads and the large writes which take turns) {
  CAF_CHECK_EQUAL(send({kv::get_request{.key = "k"}, set_of(1 << 20), set_of(10), put_of(true), put_of(false)}), "35");
  CAF_CHECK_EQUAL(all_next(0), "214");
  CAF_CHECK(deferred.empty() && refused.empty());
}

CAF_TEST(without room in the log reads go on and large writes trickle) {
  send({set_of(1 << 20), set_of(1 << 20), set_of(1 << 20), kv::get_request{.key = "k"}});
  CAF_CHECK_EQUAL(all_next(no_room), "14");
  now += deferred_requests::write_pause_max - 1ms;
  CAF_CHECK_EQUAL(all_next(no_room), "");
  now += 1ms;
  CAF_CHECK_EQUAL(all_next(no_room), "2");
  CAF_CHECK_EQUAL(all_next(no_room - 1), "3");
}

CAF_TEST(while the store lags large writes go on at a rate of bytes) {
  constexpr auto eighth = deferred_requests::lagging_bytes_a_second / 8;
  is_store_lagging = true;
  send({set_of(eighth), set_of(4 * eighth), set_of(eighth), set_of(eighth), set_of(eighth), kv::get_request{.key = "k"}});
  CAF_CHECK_EQUAL(all_next(0), "162");
  now += 350ms;
  CAF_CHECK_EQUAL(all_next(0), "");
  now += 50ms;
  CAF_CHECK_EQUAL(all_next(0), "3");
  is_store_lagging = false;
  CAF_CHECK_EQUAL(all_next(0), "45");
}

CAF_TEST(small and ephemeral writes pass those that wait for a lagging store) {
  auto ephemeral = std::get<kv::set_request>(set_of(1 << 20));
  ephemeral.space = kv::durability::ephemeral;
  is_store_lagging = true;
  send({set_of(1 << 20), set_of(1 << 20), put_of(true), ephemeral});
  CAF_CHECK_EQUAL(all_next(0), "134");
}

CAF_TEST(a large txn waits for a lagging store however many keys it has) {
  is_store_lagging = true;
  CAF_CHECK_EQUAL(send({set_of(1 << 20), txn_of(100, {.value = std::string(10'000, 'v')}), txn_of(100, {.value = "v"})}), "3");
  CAF_CHECK_EQUAL(all_next(0), "1");
}

CAF_TEST(puts that keep their values count as large writes) {
  timeout = 1min;
  is_store_lagging = true;
  CAF_CHECK_EQUAL(send({txn_of(3, {.ignore_value = true}), txn_of(100, {.ignore_value = true}), set_of(1 << 20)}), "");
  CAF_CHECK_EQUAL(all_next(0), "1");
  now += 2'700ms;
  CAF_CHECK_EQUAL(all_next(0), "");
  now += 100ms;
  CAF_CHECK_EQUAL(all_next(0), "2");
  now += 3'900ms;
  CAF_CHECK_EQUAL(all_next(0), "");
  now += 100ms;
  CAF_CHECK_EQUAL(all_next(0), "3");
}

CAF_TEST(the log has room for two of the largest writes) {
  send({set_of(no_room), set_of(no_room)});
  CAF_CHECK_EQUAL(all_next(no_room), "12");
}

CAF_TEST(late requests are not evaluated) {
  send({set_of(1 << 20), kv::get_request{.key = "k"}});
  now += 1s;
  CAF_CHECK_EQUAL(all_next(0), "");
  CAF_REQUIRE(deferred.empty() && refused.size() == 1 && refused.front().origin == 1);
  CAF_CHECK(std::get<error>(refused.front().response).code == errc::unavailable);
}

CAF_TEST_FIXTURE_SCOPE_END()
