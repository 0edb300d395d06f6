// from_json, and the functions on arrays and names that go with it.
#define CAF_SUITE script_json
#include "caf/test/unit_test.hpp"

#include <nlohmann/json.hpp>

#include "core/base/prng.hpp"
#include "tests/support/chosen_seed.hpp"
#include "tests/unit/core/script/script_trial.hpp"

using namespace kahuna;
using namespace kahuna::testing;

namespace {

void check_json(const std::string& text, const std::string& path, const std::string& expected) {
  check_outcome("RETURN from_json(@j" + path + ")", expected, {{"j", text}});
}

}  // namespace

CAF_TEST(a path leads to a value) {
  const std::string order =
      R"( {"id": 7, "lines": [{"n": 1.5, "id": 8}, [true, null]], "n\u00e9": "a\/\"\ud83d\ude00", "id": -9} )";
  check_json(order, ", 'id'", "-9");
  check_json(order, ", 'lines', 0, 'n'", "1.5");
  check_json(order, ", 'lines'", R"(['{"n": 1.5, "id": 8}', [true, null]])");
  check_json(order, ", 'né'", "'a/\"😀'");
  for (const auto* path : {", 'other'", ", 'lines', 2", ", 'lines', 'n'", ", 0", ", 'id', 'id'"})
    check_json(order, path, "null");
  check_json(R"({"a": {"b": 1}, "a": {}})", ", 'a', 'b'", "null");
  check_json("[9223372036854775807, 9223372036854775808, 1e999, 1E2, []]", "",
             "[9223372036854775807, '9223372036854775808', '1e999', 100.0, []]");
  check_json("1", ", -1", "failed 1:8: from_json expects the name of a field, or an index from 0…");
  check_json(R"({"a": 1, "b": tru})", ", 'a'", "failed 1:8: from_json expects JSON, but the text has 'tru}' at offset 14…");
  check_json(repeated("[", 300), "", "failed 1:8: the JSON is nested more than 256 deep…");
  const auto long_text = repeated("é\\n", 3000);
  check_outcome("RETURN len(from_json(@j, 1))", "9000", {{"j", "[0," + std::string(5000, ' ') + '"' + long_text + "\"]"}});
}

CAF_TEST(it takes the same texts as the library) {
  prng dice(chosen_seed(1));
  const std::vector<std::string> parts{"[",     "[",      "]",    "]",    "{",       "}",       ",",    ",",  ":",
                                       "\"a\"", "\"a\":", "\"",   "\\",   "\\u00e9", "\\ud83d", "0",    "12", "-",
                                       ".",     "e",      "true", "null", " ",       "\n",      "\xff", "é"};
  int valid = 0;
  for (int i = 0; i < 30'000; ++i) {
    std::string text;
    for (auto count = dice.between(0, 6); count > 0; --count) text += parts[dice.below(parts.size())];
    const auto ran = drive("RETURN from_json(@j)", {{"j", text}}).response;
    // The library refuses a number that no float holds.
    if (ran.is_done() != nlohmann::json::accept(text) && !text.contains("e1212")) CAF_FAIL(text << ": " << ran.message);
    valid += ran.is_done() ? 1 : 0;
  }
  CAF_CHECK(valid > 300);
}

CAF_TEST(arrays and the names in a bucket) {
  check_expressions({
      {"[append([], 1), append([1], [2]), count(append(1..100, 0)), concat('a', '', 'b', 'c')]", "[[1], [1, [2]], 101, 'abc']"},
      {"[contains([1, '2'], 2), contains([], 1), contains(['a', null], 'b')]", "[true, false, false]"},
      {"append('a', 1)", "failed 2:1: append expects an array…"},
      {"key_of('a')", "failed 2:1: key_of expects a value that was read from a key…"},
  });
  check_scripts({
      {"LET l = GET BY BUCKET q REVERSE LIMIT 1 RETURN key_of(l[0])", "'q/2'"},
      {"GET BY BUCKET q AFTER 'q/1' BEFORE 'q/3'", "found ['4' (q/2 r0)]"},
      {"GET BY BUCKET q BEFORE ''", "failed 1:17: BEFORE expects a string that is not empty…"},
      {"GET BY BUCKET q LIMIT 0", "failed 1:17: LIMIT expects a number of 1 or more…"},
      {"ADD a max_int()", "failed 1:1: integer overflow: the result of ADD…"},
      {"BEGIN (snapshot=1) REQUIRE l 1 END", "invalid 1:20: a script with a snapshot can't require a lock…"},
  });
}
