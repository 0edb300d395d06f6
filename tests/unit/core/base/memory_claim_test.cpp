// Claims on a budget of memory, and results that are counted while they are built.
#define CAF_SUITE memory_claim
#include "core/base/memory_claim.hpp"

#include <deque>

#include "caf/test/unit_test.hpp"
#include "core/base/text/json_escapes.hpp"
#include "core/base/text/units.hpp"

using namespace kahuna;

namespace {

constexpr std::size_t mib = 1 << 20;

std::shared_ptr<memory_budget> budget_of(std::size_t bytes) { return std::make_shared<local_memory_budget>(bytes, 1); }

std::string code_of(const std::optional<error>& why) { return why ? std::string(to_string(why->code)) : "counted"; }

}  // namespace

CAF_TEST(small claims go on when large ones have filled the budget) {
  const auto budget = budget_of(mib);
  {
    memory_claim large(budget), another(budget), small(budget);
    CAF_CHECK(large.resize(mib));
    CAF_CHECK(!another.resize(small_bytes_max + 1));
    CAF_CHECK_EQUAL(another.bytes(), 0u);
    CAF_CHECK(small.resize(small_bytes_max));
    another.force(mib / 4);
    CAF_CHECK(large.resize(mib / 2));
    CAF_CHECK_EQUAL(budget->used(), mib / 2 + mib / 4 + small_bytes_max);
  }
  CAF_CHECK_EQUAL(budget->used(), 0u);
}

CAF_TEST(small claims keep a quarter of the budget however much is forced) {
  const auto budget = budget_of(16 * small_bytes_max);
  memory_claim large(budget), growing(budget);
  large.force(10 * mib);
  std::deque<memory_claim> small;
  CAF_CHECK(growing.resize(small_bytes_max));
  for (int i = 0; i < 3; ++i) CAF_CHECK(small.emplace_back(budget).resize(small_bytes_max));
  CAF_CHECK(!memory_claim(budget).fits(1));
  growing.force(small_bytes_max + 1);
  CAF_CHECK(small.emplace_back(budget).resize(small_bytes_max));
  CAF_CHECK(!memory_claim(budget).fits(1));
  small.pop_back();
  CAF_CHECK(memory_claim(budget).fits(small_bytes_max));
}

CAF_TEST(many small claims of one owner fill the budget but not the reserve) {
  const auto budget = budget_of(32 * small_bytes_max);
  const auto fill = [](std::deque<memory_claim>& claims, const std::shared_ptr<memory_budget>& of) {
    while (memory_claim(of).fits(small_bytes_max)) claims.emplace_back(of).force(small_bytes_max);
    return claims.size();
  };
  {
    std::deque<memory_claim> first, second, others;
    CAF_CHECK_EQUAL(fill(first, share_of_reserve(budget, 4)), 40u);
    CAF_CHECK_EQUAL(fill(second, share_of_reserve(budget, 4)), 2u);
    CAF_CHECK_EQUAL(fill(others, budget), 4u);
    CAF_CHECK(!memory_claim(share_of_reserve(budget, 4)).fits(1));
  }
  CAF_CHECK_EQUAL(budget->used(), 0u);
  CAF_CHECK_EQUAL(budget->small_bytes(), 0u);
}

CAF_TEST(a result is refused at 64 MiB or when its copies do not fit) {
  result_meter unbounded(nullptr, 4);
  CAF_CHECK_EQUAL(code_of(unbounded.add(64 * mib)), "counted");
  CAF_CHECK_EQUAL(code_of(unbounded.add(1)), "invalid_argument");
  const auto budget = budget_of(8 * mib);
  result_meter bounded(budget, 4);
  CAF_CHECK_EQUAL(code_of(bounded.add(100)), "counted");
  CAF_CHECK_EQUAL(budget->used(), 100u);
  CAF_CHECK_EQUAL(code_of(bounded.add(2 * mib - 100)), "counted");
  CAF_CHECK_EQUAL(budget->used(), 8 * mib);
  // Only a result that would fit alone is worth a retry.
  CAF_CHECK_EQUAL(code_of(result_meter(budget, 4).add(mib)), "overloaded");
  CAF_CHECK_EQUAL(code_of(bounded.add(1)), "invalid_argument");
}

CAF_TEST(control characters count with their escapes) {
  CAF_CHECK_EQUAL(code_of(result_meter(budget_of(8 * mib), 4).add("k", std::string(mib, 'a'))), "counted");
  CAF_CHECK_EQUAL(code_of(result_meter(budget_of(8 * mib), 4).add("k", std::string(mib, '\1'))), "invalid_argument");
}

CAF_TEST(sizes are written) {
  CAF_CHECK_EQUAL(format_exact_bytes(5 * mib), "5MiB");
  CAF_CHECK_EQUAL(format_exact_bytes(1500), "1500B");
  CAF_CHECK_EQUAL(format_bytes(1536), "1.5KiB");
  CAF_CHECK_EQUAL(format_bytes(23 * mib + 5), "23MiB");
}

CAF_TEST(escapes are counted in texts of any length) {
  for (std::size_t length = 0; length < 600; ++length) {
    CAF_REQUIRE_EQUAL(escaped_bytes_of(std::string(length, '\x1f')), 6 * length);
    CAF_REQUIRE_EQUAL(escape_bytes(std::string(length, ' ') + '\0' + std::string(200, '\xff')), 5u);
  }
}
