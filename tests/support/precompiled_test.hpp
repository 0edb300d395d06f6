// CAF's test framework with safer comparisons and cheaper cases, as the last of the precompiled headers of tests
// (tests/CMakeLists.txt).
#pragma once

#include "caf/test/unit_test.hpp"

// Each test file defines its own.
#undef CAF_SUITE

// CAF's own version instantiates a std::unique_ptr for each case, which takes a tenth of the time to compile a suite.
template <class Case>
struct caf::test::detail::adder<caf::test::test_impl<Case>> {
  adder(const char* suite, const char* name, bool is_disabled) {
    test* const made = new test_impl<Case>(name, is_disabled);
    engine::add(suite, std::unique_ptr<test>(made));
  }
};

namespace kahuna::testing {

// CAF's comparisons bind each operand to a reference in a statement of its own, so `make()->member` dangles. Here the operands
// and the comparison are one expression, and the braces evaluate the operands from left to right.
template <class Left, class Right>
struct compared {
  const Left& left;
  const Right& right;

  template <class Comparison>
  bool check(Comparison compare, const char* file, std::size_t line, const char* text) const {
    const bool holds =
        caf::test::detail::check(caf::test::engine::current_test(), file, line, text, false, compare(left, right), left, right);
    caf::test::engine::last_check_file(file);
    caf::test::engine::last_check_line(line);
    return holds;
  }
};

template <class Left, class Right>
compared(const Left&, const Right&) -> compared<Left, Right>;

}  // namespace kahuna::testing

#undef CAF_CHECK_FUNC
// NOLINTBEGIN(bugprone-macro-parentheses): `func` is a type.
#define CAF_CHECK_FUNC(func, x, y) \
  ::kahuna::testing::compared{x, y}.check(func{}, __FILE__, __LINE__, CAF_FUNC_EXPR(func, x, y))
// NOLINTEND(bugprone-macro-parentheses)

#undef CAF_REQUIRE_FUNC
#define CAF_REQUIRE_FUNC(func, x, y)                                                                       \
  do {                                                                                                     \
    if (!(CAF_CHECK_FUNC(func, x, y))) ::caf::test::detail::requirement_failed(CAF_FUNC_EXPR(func, x, y)); \
  } while (false)
