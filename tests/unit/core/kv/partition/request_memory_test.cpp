#define CAF_SUITE request_memory
#define FAIL CAF_FAIL
#include "core/kv/partition/request_memory.hpp"

#include "caf/test/unit_test.hpp"

using namespace kahuna;
using namespace kahuna::kv;

namespace {

constexpr std::size_t mib = 1 << 20;
constexpr auto get = request_memory::kind::get;
constexpr auto other = request_memory::kind::other;

partition_options bounded(std::shared_ptr<memory_budget> budget = nullptr) {
  partition_options options;
  options.pending_requests_max = 4;
  options.pending_bytes_max = mib;
  options.request_budget = std::move(budget);
  return options;
}

}  // namespace

CAF_TEST(one large request may exceed the bound and small ones pass it) {
  request_memory memory(bounded());
  CAF_CHECK(memory.fits_request(2 * mib, other, {}));
  memory.hold(2 * mib);
  CAF_CHECK(!memory.fits_request(small_bytes_max + 1, other, {}));
  CAF_CHECK(memory.fits_request(small_bytes_max, other, {}));
  CAF_CHECK(memory.fits_request(2 * mib, get, {}));
  CAF_CHECK(!memory.fits_request(2 * mib + 1, get, {}));
  memory.let_go(2 * mib);
  CAF_CHECK_EQUAL(memory.bytes(), 0U);
  CAF_CHECK(memory.fits_request(2 * mib, other, {}));
}

CAF_TEST(what waits elsewhere counts toward an overfull partition) {
  request_memory memory(bounded());
  memory.hold(10);
  CAF_CHECK(memory.fits_request(10, other, {.waiting_requests = 2}));
  CAF_CHECK(!memory.fits_request(10, other, {.waiting_requests = 3}));
  CAF_CHECK(!memory.is_overfull({.proposed_bytes = 5 * mib}));
  CAF_CHECK(memory.is_overfull({.proposed_bytes = 5 * mib + 1}));
}

CAF_TEST(the budget counts a write once and an answer until its turn ends) {
  const auto budget = std::make_shared<local_memory_budget>(8 * mib, 1);
  request_memory memory(bounded(budget));
  const request_memory::elsewhere entry{.proposed_bytes = 3 * mib};
  memory.hold(2 * mib);
  memory.count_delivered(mib, get);
  memory.count_delivered(small_bytes_max);
  memory.claim(entry);
  CAF_CHECK_EQUAL(budget->used(), 4 * mib);
  CAF_CHECK(memory.has_turn_to_end(entry));
  memory.end_turn(entry);
  CAF_CHECK_EQUAL(budget->used(), 3 * mib);
  CAF_CHECK(!memory.has_turn_to_end(entry));
  CAF_CHECK(memory.has_turn_to_end({}));
}

CAF_TEST(a request that is alone must still fit the budget) {
  const request_memory memory(bounded(std::make_shared<local_memory_budget>(2 * mib, 1)));
  CAF_CHECK(memory.fits_request(2 * mib, other, {}));
  CAF_CHECK(!memory.fits_request(3 * mib, other, {}));
}

CAF_TEST(many answers in one turn stop reads and watches until the next) {
  request_memory memory(bounded());
  memory.count_delivered(40 * mib, get);
  CAF_CHECK(!memory.has_answered_enough({}));
  memory.count_delivered(28 * mib);
  CAF_CHECK(memory.has_answered_enough({}));
  CAF_CHECK(memory.keeps_answer(small_bytes_max, other, {}));
  CAF_CHECK(!memory.keeps_answer(8 * mib, other, {}));
  CAF_CHECK(!memory.refuses_reads());
  CAF_CHECK(!memory.keeps_answer(mib, other, {}));
  CAF_CHECK(memory.refuses_reads());
  memory.end_turn({});
  CAF_CHECK(!memory.refuses_reads() && !memory.has_answered_enough({}));
}
