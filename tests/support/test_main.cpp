// The main() of CAF's test framework, compiled once for all test programs.
#include <algorithm>
#include <cstdio>
#include <filesystem>
#include <iostream>
#include <regex>
#include <string>
#include <vector>

// Without this macro, the framework takes the filters of a clang build for whole names, and a filter that matches nothing passes.
#if defined(__clang__) && !defined(_LIBCPP_VERSION)
#define _LIBCPP_VERSION 1
#endif
#define CAF_TEST_NO_MAIN
#include "caf/test/unit_test_impl.hpp"
#include "tests/support/forked_child.hpp"

namespace {

// The framework says every check in a dozen pieces, of which each is a call to the kernel where errors are not buffered: that took ten
// times as long as most checks themselves. What is said before a crash is still there, line by line.
[[maybe_unused]] const bool is_said_by_lines = [] {
  std::cerr.unsetf(std::ios_base::unitbuf);
  return std::setvbuf(stderr, nullptr, _IOLBF, BUFSIZ) == 0;
}();

}  // namespace

extern "C" int __lsan_is_turned_off() { return kahuna::testing::skips_leak_check; }

// A program that is called by the name of one of its suites runs that suite alone: programs with several names hold the suites of all.
int main(int argc, char** argv) {
  const auto name = std::filesystem::path(argv[0]).filename().string();
  const auto suites = caf::test::engine::available_suites();
  std::string option = "--suites=^" + name + "$";
  std::vector<char*> arguments(argv, argv + argc);
  if (std::ranges::find(suites, name) != suites.end()) arguments.insert(arguments.begin() + 1, option.data());
  arguments.push_back(nullptr);
  return caf::test::main(static_cast<int>(arguments.size()) - 1, arguments.data());
}
