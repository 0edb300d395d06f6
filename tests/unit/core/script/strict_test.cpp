// Exact numbers, and the misleading forms that only the original's protocol runs.
#define CAF_SUITE script_strict
#include "caf/test/unit_test.hpp"

#include "tests/unit/core/script/script_trial.hpp"

using namespace kahuna;
using namespace kahuna::testing;

namespace {

const std::vector<kv::script_parameter> given{{"user", "ann"}, {"flag", "1"}};

void check_both(const std::string& text, const std::string& of_original, const std::string& strict) {
  const auto by_original = [](const std::string& whole) {
    auto store = example_keys();
    return map_driver::run({whole, given, true}, store).response;
  };
  CAF_CHECK_EQUAL(summary_of(by_original(text)), of_original);
  check_outcome("\n" + text, strict, given);
  CAF_CHECK(by_original("STRICT\n" + text) == drive("\n" + text, given).response);
}

}  // namespace

CAF_TEST(whole numbers are computed exactly or not at all) {
  check_expressions({
      {"'25000000000000000000' - 1000",
       "failed 2:24: - expects a number that fits into 64 bits, not the string '25000000000000000000'…"},
      {"'2.5e+19' - 1000", "failed 2:11: the result of - has more digits than a float holds…"},
      {"'9007199254740993.0' + 0", "failed 2:22: + expects a number whose digits fit into a float…"},
      {"to_int('9.007199254740993e15')", "failed 2:1: to_int expects a number whose digits fit into a float…"},
      {"9007199254740993 - 0.5", "failed 2:18: - would round the integer 9007199254740993 to a float…"},
      {"1000000000000000000 - '1000.0'", "failed 2:21: the result of - has more digits…"},
      {"3037000501.0 * 3037000501", "failed 2:14: the result of * has more digits…"},
      {"'1e23' % 10", "failed 2:8: % expects a number that fits into 64 bits…"},
      {"to_int('4503599627370497.5')", "failed 2:1: to_int expects a number whose digits fit into a float…"},
      {"min('25000000000000000000', 1)", "failed 2:1: min expects a number that fits into 64 bits…"},
      {"[9007199254740993 - 1, 9007199254740992 + 2.0, pow(10, 18), to_float('25000000000000000001'), 1e300 * 3.0]",
       "[9007199254740992, 9007199254740994.0, 1e+18, 2.5e+19, 3e+300]"},
      {"['25000000000000000001' > '25000000000000000000', '25000000000000000001' == 2.5e19, '25000000000000000000' == 2.5e19, "
       "'-25000000000000000000' < min_int(), '0025000000000000000000' < 1e300, -0.5 < '9223372036854775808']",
       "[true, false, true, true, true, true]"},
      {"[to_str(pow(10, 18)), to_str(1e19)]", "['1000000000000000000', '1e+19']"},
      {"[7 % 3, -7 % 3, 7 % -3, min_int() % -1, 7.5 % 2, 2 + 7 % 3 * 2]", "[1, -1, 1, 0, 1.5, 4]"},
      {"1 % 0", "failed 2:3: division by zero…"},
  });
}

CAF_TEST(floats that are written or asked for) {
  check_both("RETURN min(pow(3, 40), 60)", "60", "failed 2:12: the result of pow has more digits…");
  check_both("RETURN to_int(9007199254740993.0)", "9007199254740992", "invalid 2:15: the float is rounded…");
}

CAF_TEST(a key that looks computed) {
  check_both("LET key = concat('rate/', @user) SET key 1", "set null (key r0 written)",
             "invalid 2:38: this is the key 'key', not the value of the variable…");
  check_both("FOR a IN ['x'] DO DELETE a END", "deleted null (a r0 written)", "invalid 2:26: this is the key 'a'…");
  check_both("GET user", "not found null (user r-1)", "invalid 2:5: this is the key 'user', not the value of the parameter…");
  check_both("GET 'rate/@user'", "not found null (rate/@user r-1)",
             "invalid 2:11: the parameter '@user' is not replaced within quotes…");
  check_both("GET 'rate/{user}'", "not found null (rate/{user} r-1)", "invalid 2:11: the parameter '@user' is not…");
  check_both("GET `rate/@user`", "not found null (rate/@user r-1)", "invalid 2:11: the parameter '@user' is not…");
  check_both("SET 'a'@user", "set null (a r1 written)", "invalid 2:8: the parameter is not joined to the key…");
  for (const std::string text : {"LET a = GET a LET a = a + 1 SET a a", "LET a = 11 SET 'a' a"})
    check_both(text, "set null (a r1 written)", "set null (a r1 written)");
  check_both("GET 'x\\x40user@example'", "not found null (x@user@example r-1)", "not found null (x@user@example r-1)");
}

CAF_TEST(habits from other languages get a hint) {
  for (const auto& [text, hint] : {std::pair{"GET 'rate/' + @user", "a key can't be computed"},
                                   {"LET x = ADD a 1", "ADD gives no value"},
                                   {"DELETE BY PREFIX a", "use the command delete by prefix"},
                                   {"RETURN '{}'['qty']", "read JSON with from_json"}})
    CAF_CHECK(outcome_of(text, given).contains(hint));
}

CAF_TEST(absent values and flags) {
  check_both("LET e = EXISTS z RETURN e == false", "false", "true");
  check_both("LET e = EXISTS z RETURN e == null", "true", "failed 2:27: EXISTS gives true or false; compare it with false…");
  check_both("LET e = EXISTS a RETURN e == true", "true", "true");
  check_both("RETURN to_bool(@flag)", "false", "true");
  check_both("RETURN to_bool('yes')", "false", "failed 2:8: to_bool expects true, false, 1 or 0…");
  check_both("LET v = GET z SET a v", "set null (a r1 written)",
             "failed 2:15: SET would take null for the empty text, since the key 'z' is absent…");
  check_both("SET a 1 CMP null", "not set null (a r0)", "failed 2:9: CMP would take null…");
  check_both("FOR i IN 1..99 DO LET s = to_str(null) END", "''", "failed 2:27: to_str would take null…");
}

CAF_TEST(times) {
  check_both("SET a 1 EX 3600", "set null (a r1 written)", "invalid 2:12: the expiry 3600 has no unit…");
  check_both("SET a 1 EX 60", "set null (a r1 written)",
             "invalid 2:12: the expiry 60 has no unit, and may mean seconds or milliseconds; write 60s or 60ms");
  check_both("EXTEND a 18000", "extended null (a r0 written)", "invalid 2:10: the expiry 18000 has no unit…");
  check_both("SET a 1 EX 10000", "set null (a r1 written)", "set null (a r1 written)");
  check_outcome("BEGIN (timeout=30) COMMIT END", "invalid 1:16: the timeout 30 has no unit…");
  for (const auto* computed : {"60", "3600", "1800000000000"})
    check_outcome("SET a 1 EX @time", "set null (a r1 written)", {{"time", computed}});
  check_both("EXTEND a current_time() + 60000", "extended null (a r0 written)", "failed 2:1: EXTEND takes a time from now…");
  check_expressions({{"[60s, 1h30m, 1.5s, 2 * 1D, 3600ms]", "[60000, 5400000, 1500, 172800000, 3600]"},
                     {"1z", "invalid 2:2: a letter follows a number…"}});
  for (const std::string expiry : {"1m", "@time", "60000", "3600 + 56400"}) {
    const auto ran = drive("SET a 1 EX " + expiry, {{"time", "1m"}});
    CAF_REQUIRE(ran.response.is_done());
    CAF_CHECK_EQUAL(std::get<kv::set_request>(ran.requests.at(0)).lifetime_ms(), 60'000);
  }
}

CAF_TEST(the newer words remain names) {
  for (const std::string word : {"strict", "add", "eadd", "require", "keepttl", "after", "before", "reverse", "limit"}) {
    check_outcome("LET " + word + " = GET " + word + " LET " + word + " = 2 SET " + word + ' ' + word + " CMP " + word +
                      " RETURN NOT SET && " + word + " == 2",
                  "true");
    check_outcome("FOR " + word + " IN [1] DO LET l = GET BY BUCKET q LIMIT " + word + " END RETURN count(l)", "1");
  }
  check_outcome("SET a 1 NX LET x = NOT SET ADD a 5 GET a", "found '15' (a r1 written)");
}

CAF_TEST(habits of other languages get their remedy) {
  for (const auto& [text, remedy] : script_cases{{"IF true AND true THEN RETURN 1 END", "write && for and"},
                                                 {"IF true THEN RETURN 1 ELSEIF true THEN RETURN 2 END", "write ELSE IF"},
                                                 {"IF true THEN RETURN 1 ELSE IF true THEN RETURN 2 END", "END END"},
                                                 {"LET a = 1 a = a + 1", "begin an assignment with LET"},
                                                 {"GET a IF FOUND THEN RETURN 1 END", "NOT FOUND"},
                                                 {"GET a // comment", "begin a comment with #"},
                                                 {"BEGIN STRICT GET a END", "first word"}}) {
    const auto found = outcome_of(text);
    if (!found.starts_with("invalid") || !found.contains(remedy)) CAF_FAIL(text << ": " << found);
  }
}
