// Statements, transactions, and the errors of scripts that do not compile.
#define CAF_SUITE script_statements
#include "caf/test/unit_test.hpp"

#include "core/api/transaction_operation.hpp"
#include "core/routing/partition_map.hpp"
#include "tests/unit/core/script/script_trial.hpp"

using namespace kahuna;
using namespace kahuna::testing;

namespace {

// "a=10 b=1", without the bucket q.
std::string keys_after(const std::string& text) {
  auto store = example_keys();
  map_driver::run({text}, store);
  std::string keys;
  for (const auto& [place, key] : store)
    if (key.value && !place.second.starts_with("q/")) keys += (keys.empty() ? "" : " ") + place.second + '=' + *key.value;
  return keys;
}

template <class Request>
Request first_request(const std::string& text) {
  return std::get<Request>(drive(text).requests.at(0));
}

}  // namespace

CAF_TEST(examples) {
  check_scripts({
      {"RETURN 2 + 3 * 4", "14"},
      {"RETURN -7 / 2", "-3"},
      {"RETURN '7' / 2.0", "3.5"},
      {"RETURN max_int() + 1", "failed 1:18: integer overflow…"},
      {"RETURN 1 == 1.0009", "false"},
      {"RETURN ['1' == 1.0, '1' == '1.0', null == '']", "[true, false, false]"},
      {"IF 1 THEN RETURN 2 END", "failed 1:1: IF expects a boolean, not the integer 1"},
      {"RETURN false && 1 / 0 == 1", "false"},
      {"RETURN [count(3..5), count(5..3)]", "[3, 0]"},
      {"RETURN split('x::y', ':')[2]", "'y'"},
      {"RETURN round(2.5, 0)", "2.0"},
      {"SWITCH 'b' CASE 'a', 'b' THEN RETURN 1 ELSE RETURN 2 END", "1"},
      {"GET z", "not found null (z r-1)"},
      {"LET a = 'z' GET 'a'", "found '10' (a r0)"},
      {"SET a 1 SET a 2", "set null (a r1 written)"},
      {"SET b 1 SET a 1 NX RETURN NOT SET", "true"},
      {"GET z SET b 1 RETURN NOT FOUND", "true"},
      {"LET v = GET a SET a 0 CMPREV rev(v)", "set null (a r1 written)"},
      {"LET l = GET BY BUCKET q LET s = 0 FOR v IN l DO LET s = s + v END RETURN s", "7"},
      {"DELETE 'q/1' LET l = GET BY BUCKET q RETURN count(l)", "1"},
      {"SET a 0 THROW 'no'", "thrown at line 1: no"},
      {"BEGIN SET a 0 RETURN 1 END", "rolled back 1"},
      {"BEGIN SET a 0 COMMIT SET b 1 END", "set null (a r1 written)"},
      {"SET @k 1", "invalid 1:5: there is no parameter @k; pass it with the script"},
      {"FOR i IN 1..9999 DO FOR j IN 1..9999 DO LET x = j END END", "failed 1:…"},
  });
  check_outcome("LET v = GET a SET a v + @n GET a", "found '15' (a r1 written)", {{"n", "5"}});
  CAF_CHECK(drive("FOR i IN 1..9999 DO FOR j IN 1..9999 DO LET x = j END END")
                .response.message.starts_with("the script takes more than"));
  CAF_CHECK_EQUAL(keys_after("SET b 1 SET a 1 NX RETURN NOT SET"), "a=10 b=1");
  CAF_CHECK_EQUAL(keys_after("SET a 0 THROW 'no'"), "a=10");
  CAF_CHECK_EQUAL(keys_after("BEGIN SET a 0 COMMIT SET b 1 END"), "a=0");
}

CAF_TEST(the result is the answer of the last statement) {
  check_scripts({
      {"EXISTS a", "exists true (a r0)"},
      {"LET e = EXISTS z", "not found false (z r-1)"},
      {"LET v = GET a RETURN v", "'10' (a r0)"},
      {"LET v = GET a LET w = to_str(v)", "'10'"},
      {"LET e = EXISTS a RETURN [e || false, true && e]", "[true, true]"},
      {"GET a RETURN", "found '10' (a r0)"},
      {"RETURN", "null"},
      {"SET a 1 NX", "not set null (a r0)"},
      {"DEL a", "deleted null (a r0 written)"},
      {"DELETE a GET a", "not found null (a r-1 written)"},
      {"EDELETE a", "not found null (a r-1)"},
      {"EXTEND a 5ms", "extended null (a r0 written)"},
      {"ESET a 1 GET a", "found '10' (a r0)"},
      {"ESET a 1 EEXTEND a 5ms EEXISTS a EDEL a EGET a", "not found null (a r-1 written)"},
      {"SET 'q/3' 5 ESET 'q/1' 0 GET BY BUCKET 'q/'", "found ['3' (q/1 r0), '4' (q/2 r0), '5' (q/3 r0 written)]"},
      {"EGET BY BUCKET q", "not found []"},
      {"SET a 1 GET a AT 0", "not found null (a r-1)"},
      {"SET a 1 EX 5ms LET v = GET a RETURN [rev(v), revision(v), expires(v), rev(v + 0), expires(trim(v))]",
       "[1, 1, 1800000000000, -1, 0]"},
  });
  CAF_CHECK_EQUAL(keys_after("SET a '' SET b true SET c 2.50 SET `end` -1"), "a= b=true c=2.5 end=-1");
}

CAF_TEST(a statement becomes its request) {
  const kv::set_request set{.key = "k",
                            .value = "1",
                            .space = kv::durability::ephemeral,
                            .if_present = true,
                            .if_value = "x",
                            .if_revision = 3,
                            .expires = std::chrono::milliseconds(60)};
  CAF_CHECK(first_request<kv::set_request>("ESET k 1 CMPREV '3' NOREV EX 2 * 30.0 XX CMP 'x'") == set);
  CAF_CHECK_EQUAL(first_request<kv::extend_request>("EXTEND k 1 + 1").lifetime_ms(), 2);
  CAF_CHECK(first_request<kv::get_request>("GET k AT 1 + 1").at_revision == 2);
  CAF_CHECK(first_request<kv::get_request>("EXISTS k AT 0").at_revision == 0);
  CAF_CHECK(first_request<kv::exists_request>("EXISTS k AS OF 5").as_of == kv::moment_of(5));
  CAF_CHECK(first_request<kv::get_by_bucket_request>("GET BY BUCKET k AS OF 117669005913030658").as_of ==
            timestamp{117669005913030658});
  CAF_CHECK(first_request<kv::get_request>("BEGIN (snapshot=9) GET k END").as_of == kv::moment_of(9));
  CAF_CHECK(first_request<kv::exists_request>("BEGIN (snapshot=9) EXISTS k END").as_of == kv::moment_of(9));
  CAF_CHECK(first_request<kv::get_by_bucket_request>("BEGIN (snapshot=9) GET BY BUCKET k END").as_of == kv::moment_of(9));
  CAF_CHECK(first_request<kv::get_request>("BEGIN (snapshot=9) GET k AS OF 5 END").as_of == kv::moment_of(5));
}

CAF_TEST(the answers of the driver reach the result) {
  const auto response_to = [](const char* text, script::answer answered) {
    script::machine machine({text});
    std::uint64_t steps = 1000;
    CAF_REQUIRE(machine.run(steps) != nullptr);
    machine.take(std::move(answered));
    CAF_REQUIRE(machine.run(steps) == nullptr);
    return machine.take_response();
  };
  const auto read = response_to("EXISTS k AT 4", kv::get_response{true, 4, "secret", 5, timestamp{6}});
  CAF_CHECK_EQUAL(summary_of(read), "exists true (k r4)");
  CAF_CHECK(read.result[0].text.empty() && read.result[0].expires_at_ms == 5 && read.result[0].modified == timestamp{6});
  const auto refused = response_to("\n SET k 1", error{errc::invalid_argument, "too long"});
  CAF_CHECK_EQUAL(summary_of(refused), "failed at line 2");
  CAF_CHECK(refused.message == "too long" && refused.column == 2);
}

CAF_TEST(wrong operands of statements) {
  check_scripts({
      {"SET a [1]", "failed 1:1: SET expects a value that has a text, such as the result of to_json, not an array"},
      {"SET a 1 CMP []", "failed 1:9: CMP expects a value that has a text…"},
      {"SET a 1 EX -1", "failed 1:1: expiry -1 ms is out of range…"},
      {"SET a 1 EX 0.5", "failed 1:9: EX expects an integer, not the float 0.5"},
      {"SET a 1 CMPREV -2", "failed 1:1: cmprev -2 is out of range…"},
      {"EXTEND a max_int()", "failed 1:1: expiry 9223372036854775807 ms is out of range…"},
      {"GET a AT -1", "failed 1:1: revision -1 is out of range…"},
      {"GET a AS OF 0", "failed 1:7: AS OF expects a Unix time in milliseconds or a commit timestamp, not the integer 0"},
      {"EGET a AS OF 1", "failed 1:1: ephemeral keys can't be read as of a moment…"},
      {"FOR i IN 3 DO RETURN END", "failed 1:1: FOR expects an array or a range, not the integer 3"},
      {"SET a hello", "failed 1:7: the variable 'hello' has no value; give it one with LET, or quote a string"},
      {"THROW [1]", "failed 1:1: THROW expects a value that has a text…"},
  });
}

CAF_TEST(questions ask about the last statement of their kind) {
  check_scripts({
      {"GET z EXISTS a RETURN NOT FOUND", "false"},
      {"GET BY BUCKET z RETURN ! found", "true"},
      {"SET a 1 DELETE z RETURN NOT SET", "true"},
      {"DELETE z EXTEND a 1ms RETURN [NOT DELETED, NOT EXTENDED, NOT SET]", "[true, false, false]"},
      {"SET a 1 RETURN NOT FOUND", "failed 1:16: NOT FOUND asks about the last read, but there has been none…"},
      {"GET a RETURN NOT SET", "failed 1:14: NOT SET asks about the last write…"},
      {"SET a 1 RETURN NOT DELETED", "failed 1:16: NOT DELETED asks…"},
      {"DELETE a RETURN NOT EXTENDED", "failed 1:17: NOT EXTENDED asks…"},
  });
}

CAF_TEST(branches and loops) {
  check_scripts({
      {"IF false THEN LET x = 1 ELSE LET x = 2 END", "2"},
      {"SWITCH 2 CASE 1 THEN LET x = 1 CASE '2', 1 / 0 THEN LET x = 2 CASE 2 THEN LET x = 3 ELSE LET x = 4 END", "2"},
      {"LET x = 0 FOR i IN 1..3 DO SWITCH i CASE 2 THEN LET x = x + 1 END END RETURN [x, i]", "[1, 3]"},
      {"SWITCH 1 CASE 'a' THEN RETURN END", "failed 1:15: a comparison with a number expects a number…"},
      {"LET l = [1, 2] LET s = 0 FOR i IN l DO LET l = [] LET s = s + i END", "3"},
      {"FOR i IN [] DO THROW 1 END RETURN i", "failed 1:35: the variable 'i' has no value…"},
      {"LET `a b` = 1 LET x = 2 LET X = 3 RETURN [`a b`, `x`, X]", "[1, 2, 3]"},
      {"\xEF\xBB\xBF# one\r\n\r\nTHROW 1.5 # two", "thrown at line 3: 1.5"},
  });
}

CAF_TEST(transactions) {
  check_scripts({
      {"SET a 1 ROLLBACK", "rolled back set null (a r1 written)"},
      {"LET x = 1 COMMIT THROW 2", "1"},
      {"BEGIN LET x = 1 END", "rolled back 1"},
      {"BEGIN (autoCommit=true) LET x = 1 END", "1"},
      {"BEGIN (autoCommit='yes') RETURN 1 END", "1"},
      {"BEGIN (autoCommit=false) RETURN 1 END", "rolled back 1"},
      {"BEGIN (locking=pessimistic, priority='high', admissionWait=5, asyncRelease=true, readValidation=x, "
       "decisionDurability=y, "
       "timeout=600000) COMMIT END",
       "null"},
      {"BEGIN (autoCommit=1) COMMIT END", "invalid 1:19: autoCommit expects true or false, not '1'"},
      {"BEGIN (timeout=600001) COMMIT END", "invalid 1:16: timeout expects milliseconds from 1 to 600000, not '600001'"},
      {"BEGIN (timeout=@t) COMMIT END", "invalid 1:16: there is no parameter @t…"},
      {"BEGIN (timeout=1s, timeout=2s) COMMIT END", "invalid 1:20: timeout is given twice…"},
      {"BEGIN (snapshot=0) COMMIT END", "invalid 1:17: snapshot expects milliseconds from 1…"},
      {"BEGIN (speed=1) COMMIT END", "invalid 1:8: BEGIN has no option 'speed'; expected timeout, snapshot, autoCommit…"},
      {"BEGIN (snapshot=1) IF false THEN DELETE a END END", "invalid 1:34: a script with a snapshot can't write…"},
      {"BEGIN (snapshot=1) EGET a END", "invalid 1:20: a script with a snapshot can't read ephemeral keys…"},
  });
}

CAF_TEST(an error of syntax says where it is and what was expected) {
  check_scripts({
      {"", "invalid 1:1: expected a statement or BEGIN, found the end of the script"},
      {"GET a\n  b", "invalid 2:3: expected a statement or the end of the script, found 'b'"},
      {"SET a", "invalid 1:6: expected an expression, found the end of the script"},
      {"SET 1 2", "invalid 1:5: expected a key, found '1'"},
      {"GET", "invalid 1:4: expected a key or BY, found the end of the script"},
      {"GET end", "invalid 1:5: expected a key or BY, found 'end'; put a reserved word in back quotes to use it as a name"},
      {"GET q/1",
       "invalid 1:6: expected a statement or the end of the script, found '/'; put a key in quotes if it has other characters "
       "than "
       "letters, digits and _"},
      {"IF true RETURN END", "invalid 1:9: expected THEN or an operator, found 'RETURN'"},
      {"IF true THEN RETURN 1", "invalid 1:22: expected a statement, END or ELSE, found the end of the script"},
      {"RETURN (1", "invalid 1:10: expected ')' or an operator, found the end of the script"},
      {"RETURN [1 'a']", "invalid 1:11: expected ']' or ',', found a string"},
      {"RETURN len(]", "invalid 1:12: expected an expression or ')', found ']'"},
      {"LET x 1", "invalid 1:7: expected '=', found '1'"},
      {"LET x = )", "invalid 1:9: expected an expression, GET, EXISTS or SCAN, found ')'"},
      {"FOR i 1", "invalid 1:7: expected IN, found '1'"},
      {"BEGIN COMMIT END GET a", "invalid 1:18: expected the end of the script, found 'GET'"},
      {"GET a BEGIN COMMIT END", "invalid 1:7: expected a statement or the end of the script, found 'BEGIN'"},
      {"RETURN 'a\n'", "invalid 1:8: the quote is not closed…"},
      {"GET `a", "invalid 1:5: the quote is not closed…"},
      {"RETURN 1x", "invalid 1:9: a letter follows a number…"},
      {"RETURN @", "invalid 1:8: expected a parameter's name after @"},
      {"GET a;", "invalid 1:6: statements end without a semicolon; expected white space"},
      {"RETURN 1 & 2", "invalid 1:10: & is not an operator; expected &&"},
      {"RETURN 1 ^ 2", "invalid 1:10: the character '^' is allowed only within quotes…"},
      {"RETURN \u2018a", "invalid 1:8: the character U+2018 is allowed only within quotes…"},
      {"RETURN \x01", "invalid 1:8: the character U+0001 is allowed only within quotes…"},
      {"RETURN \xe2\x80", "invalid 1:8: the byte '\\xe2' is allowed only within quotes…"},
  });
}

CAF_TEST(a text that the grammar would misread is refused) {
  check_scripts({
      {"RETURN GET a",
       "invalid 1:8: RETURN takes an expression, not a statement; run the statement first, as in LET x = GET a RETURN x"},
      {"RETURN EXISTS a", "invalid 1:8: RETURN takes an expression…"},
      {"RETURN SET k 1 NX", "invalid 1:8: RETURN takes an expression…"},
      {"RETURN\nGET a", "null"},
      {"IF true THEN RETURN END GET a", "null"},
      {"SET stock-1 -5", "invalid 1:5: '-' follows the key 'stock' without a blank; put a key in quotes…"},
      {"SET seat-12 NX", "invalid 1:5: '-' follows the key 'seat'…"},
      {"SET my-key 5", "invalid 1:5: '-' follows the key 'my'…"},
      {"EXTEND a-0", "invalid 1:8: '-' follows the key 'a'…"},
      {"SET a -1 SET `b`-2 LET x = GET a LET y = GET b RETURN x-y", "1"},
      {"SET concat('a', 'b') 1", "invalid 1:5: a key can't be computed; compute it in the caller, and pass it as a parameter…"},
      {"GET concat('a', 'b')", "invalid 1:5: a key can't be computed…"},
      {"SET lower('A') NX", "invalid 1:5: a key can't be computed…"},
      {"SET count (1) SET b(2) RETURN NOT SET", "false"},
  });
}

CAF_TEST(the message of a common mistake says what to do) {
  check_scripts({
      {"IF EXISTS a THEN COMMIT END",
       "invalid 1:4: expected an expression, found 'EXISTS'; a read is a statement, so run it first, as in LET…"},
      {"IF GET a == 1 THEN COMMIT END", "invalid 1:4: expected an expression, found 'GET'; a read is a statement…"},
      {"IF 'true' THEN COMMIT END",
       "failed 1:1: IF expects a boolean, not the string 'true'; compare it, or convert it with to_bool"},
      {"RETURN 'a' == true", "failed 1:12: the string 'a' can't be compared with true; convert the string with to_bool"},
      {"RETURN 'a' + 'b'", "failed 1:12: + expects a number, not the string 'a'; use concat to join strings"},
      {"RETURN concat('a', 1)", "failed 1:8: concat expects a string, not the integer 1; convert it with to_str"},
      {"RETURN len([1])", "failed 1:8: len expects a string, not an array; use count for its elements"},
      {"RETURN now()", "invalid 1:8: there is no function 'now'; did you mean current_time?"},
      {"RETURN LEN('a')", "invalid 1:8: there is no function 'LEN'; did you mean len?"},
      {"SET a 1 EX 6M", "invalid 1:13: M, months and years are no units here…"},
      {"SET a 1 EX 60sek", "invalid 1:14: a letter follows a number; expected a blank, an operator, or one of the units…"},
  });
  check_outcome("RETURN n", "failed 1:8: the variable 'n' has no value; write '@n' for the parameter", {{"n", "1"}});
  check_outcome("GET @user-id", "invalid 1:5: there is no parameter @user, only @a?, @user-id; pass it with the script, under…",
                {{"user-id", "1"}, {"a\n", "2"}});
  std::vector<kv::script_parameter> many;
  for (char c = 'a'; c <= 'z'; ++c) many.push_back({std::string(100, c), "1"});
  const auto message = outcome_of("RETURN @" + std::string(100, 'A'), many);
  CAF_CHECK(message.size() < 512 && message.contains("hh and 18 more; "));
}

CAF_TEST(a script is checked as a whole before it runs) {
  check_scripts({
      {"RETURN 1 SLEEP 5", "invalid 1:10: SLEEP is not supported…"},
      {"RETURN 1 RETURN @x", "invalid 1:17: there is no parameter @x…"},
      {"RETURN 1 RETURN conact('a', 'b')", "invalid 1:17: there is no function 'conact'; did you mean concat?"},
      {"RETURN zzz()", "invalid 1:8: there is no function 'zzz'; expected one such as…"},
      {"RETURN len()", "invalid 1:8: len expects 1 argument, not 0"},
      {"RETURN substring(1, 2, 3, 4)", "invalid 1:8: substring expects 2 or 3 arguments, not 4"},
      {"SET a 1 NX XX", "invalid 1:12: NX and XX contradict each other…"},
      {"SET a 1 EX 1s EX 2s", "invalid 1:15: EX is given twice…"},
      {"RETURN 1 GET ''", "invalid 1:14: key is empty…"},
      {"GET 'a\\0'", "invalid 1:5: key contains a NUL byte…"},
      {"GET BY BUCKET '/'", "invalid 1:15: bucket is empty…"},
      {"SCAN BY PREFIX q", "invalid 1:1: SCAN BY PREFIX must be the only statement…"},
      {"GET a LET l = ESCAN BY PREFIX q", "invalid 1:15: SCAN BY PREFIX must be the only statement…"},
  });
  check_outcome("GET @k", "invalid 1:5: key starts with…", {{"k", std::string(routing::reserved_prefix) + "x"}});
  check_outcome("RETURN 1", "invalid 1:1: the parameter 'p' is given twice; give it once",
                {{"p", "1"}, {"q", "2"}, {"p", "3"}});
}
