#define CAF_SUITE proposal_queue
#define FAIL CAF_FAIL
#include "core/kv/partition/proposal_queue.hpp"

#include "caf/test/unit_test.hpp"

using namespace kahuna;
using namespace kahuna::kv;

CAF_TEST(proposals are numbered without gaps and applied in their order) {
  proposal_queue queue;
  CAF_CHECK(queue.is_empty());
  for (const std::uint64_t number : {1U, 2U}) {
    queue.open(timestamp{number});
    queue.open(timestamp{10 * number});
    CAF_CHECK_EQUAL(queue.last(), number);
    CAF_CHECK_EQUAL(queue.close()->stamp.value, 10 * number);
  }
  queue.open(timestamp{30});
  CAF_CHECK_EQUAL(queue.take_first()->stamp.value, 10U);
  CAF_CHECK_EQUAL(queue.first()->stamp.value, 20U);
  CAF_CHECK_EQUAL(queue.applied(), 1U);
  CAF_CHECK_EQUAL(queue.last(), 3U);
  queue.take_first();
  CAF_CHECK(!queue.is_empty());
}

CAF_TEST(the bytes of a proposal count until it is applied) {
  proposal_queue queue;
  queue.open(timestamp{1});
  queue.count(100);
  queue.close();
  queue.open(timestamp{2});
  queue.count(7);
  CAF_CHECK_EQUAL(queue.bytes(), 107U);
  CAF_CHECK_EQUAL(queue.open_bytes(), 7U);
  queue.take_first();
  CAF_CHECK_EQUAL(queue.bytes(), 7U);
}

CAF_TEST(a moment needs a new entry only if no closed one reaches it) {
  proposal_queue queue;
  CAF_CHECK_EQUAL(queue.reach(timestamp{5}, timestamp{8}), 1U);
  CAF_CHECK_EQUAL(queue.reach(timestamp{9}, timestamp{9}), 1U);
  CAF_CHECK_EQUAL(queue.close()->stamp.value, 9U);
  CAF_CHECK_EQUAL(queue.reach(timestamp{9}, timestamp{20}), 1U);
  CAF_CHECK(!queue.is_open());
  CAF_CHECK_EQUAL(queue.reach(timestamp{10}, timestamp{20}), 2U);
}

CAF_TEST(a version is replaceable only in the open batch) {
  proposal_queue queue;
  queue.open(timestamp{1});
  queue.batch().mutations.push_back({"other", {}});
  CAF_CHECK(queue.replaceable_version("k") == nullptr);
  queue.batch().mutations.push_back({"k", {}});
  CAF_CHECK(queue.replaceable_version("k") == &queue.batch().mutations.at(1).version);
  queue.close();
  queue.open(timestamp{2});
  CAF_CHECK(queue.replaceable_version("k") == nullptr);
}
