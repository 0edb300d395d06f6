// Runs a script on the keys of the manual's examples.
#pragma once

#include <initializer_list>
#include <string>
#include <utility>
#include <vector>

#include "caf/test/unit_test.hpp"
#include "tests/support/scripts/map_driver.hpp"

namespace kahuna::testing {

inline script_store example_keys() {
  constexpr auto space = kv::durability::persistent;
  return {{{space, "a"}, {"10", 0}}, {{space, "q/1"}, {"3", 0}}, {{space, "q/2"}, {"4", 0}}};
}

inline driven_script drive(const std::string& text, std::vector<kv::script_parameter> parameters = {}) {
  auto store = example_keys();
  return map_driver::run({text, std::move(parameters)}, store);
}

// As summary_of(), but an error is "failed 1:8: its message".
inline std::string outcome_of(const std::string& text, std::vector<kv::script_parameter> parameters = {}) {
  const auto response = drive(text, std::move(parameters)).response;
  if (response.outcome != kv::script_outcome::failed && response.outcome != kv::script_outcome::invalid)
    return summary_of(response);
  return std::string(to_string(response.outcome)) + ' ' + std::to_string(response.line) + ':' +
         std::to_string(response.column) + ": " + response.message;
}

// An expected outcome that ends with … is the beginning of the real one.
inline void check_outcome(const std::string& text, std::string expected, std::vector<kv::script_parameter> parameters = {}) {
  auto found = outcome_of(text, std::move(parameters));
  if (const auto end = expected.rfind("…"); end != std::string::npos && found.starts_with(expected.substr(0, end)))
    found = expected;
  if (found != expected) CAF_MESSAGE(text.substr(0, 200));
  CAF_CHECK_EQUAL(found.substr(0, 500), expected);
}

using script_cases = std::initializer_list<std::pair<const char*, const char*>>;

inline void check_scripts(script_cases cases) {
  for (const auto& [text, expected] : cases) check_outcome(text, expected);
}

// Each expression begins in column 1 of line 2.
inline void check_expressions(script_cases cases) {
  for (const auto& [text, expected] : cases) check_outcome(std::string("RETURN\n") + text, expected);
}

inline std::string repeated(const std::string& part, std::size_t count) {
  std::string text;
  while (count-- > 0) text += part;
  return text;
}

}  // namespace kahuna::testing
