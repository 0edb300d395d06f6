// A leader withdraws a copy of its ephemeral keys exactly once, and pauses between attempts.
#define CAF_SUITE handover_copy
#include "core/replica/logs/handover_copy.hpp"

#include "caf/test/unit_test.hpp"

using namespace kahuna;
using replica::handover_copy;
using phase = handover_copy::phase;

namespace {

constexpr instant now{std::chrono::seconds(100)};
constexpr duration moment{1};

handover_copy wanted() {
  handover_copy copy;
  copy.begin({term_id{4}, 1, true});
  return copy;
}

}  // namespace

CAF_TEST(a later handover takes the place of one whose copy is only wanted) {
  auto copy = wanted();
  CAF_REQUIRE(copy.may_begin(now));
  copy.begin({term_id{4}, 2, true});
  CAF_CHECK(copy.is(phase::wanted));
  CAF_CHECK_EQUAL(copy.wanted_for().number, 2u);
}

CAF_TEST(a proposed copy is withdrawn once and no other begins meanwhile) {
  auto copy = wanted();
  copy.on_proposed();
  CAF_CHECK(!copy.may_begin(now));
  CAF_CHECK(copy.on_handover_failed(now));
  const auto later = now + handover_copy::after_failure;
  CAF_CHECK(!copy.on_handover_failed(later));
  CAF_CHECK(copy.is(phase::withdrawing) && !copy.may_begin(later));
  copy.on_withdrawal_applied();
  CAF_CHECK(copy.is(phase::withdrawn));
  copy.end();
  CAF_CHECK(!copy.may_begin(later - moment) && copy.may_begin(later));
}

CAF_TEST(a copy that was not proposed needs no withdrawal but causes a pause) {
  auto copy = wanted();
  CAF_CHECK(!copy.on_handover_failed(now));
  CAF_CHECK(copy.is(phase::none));
  CAF_CHECK(!copy.may_begin(now + handover_copy::after_failure - moment));
}

CAF_TEST(a failed handover without a copy causes no pause) {
  handover_copy copy;
  CAF_CHECK(!copy.on_handover_failed(now));
  CAF_CHECK(copy.may_begin(now));
}

CAF_TEST(the pause after a refusal outlasts the leadership) {
  auto copy = wanted();
  copy.on_refused(now);
  copy.end();
  CAF_CHECK(!copy.may_begin(now + handover_copy::after_refusal - moment));
  CAF_CHECK(copy.may_begin(now + handover_copy::after_refusal));
}
