// Literals, operators and functions.
#define CAF_SUITE script_expressions
#include "caf/test/unit_test.hpp"

#include "tests/unit/core/script/script_trial.hpp"

using namespace kahuna;
using namespace kahuna::testing;

CAF_TEST(literals) {
  check_expressions({
      {"[null, TRUE, False, 0, 007, 0x1A, 0Xff, 1.5, 1e3, 2.5E-1, [], [[1], []]]",
       "[null, true, false, 0, 7, 26, 255, 1.5, 1000.0, 0.25, [], [[1], []]]"},
      {"[9223372036854775807, -9223372036854775808]", "[9223372036854775807, -9223372036854775808]"},
      {"9223372036854775808", "invalid 2:1: the integer has more than 64 bits…"},
      {"1 -9223372036854775808", "invalid 2:4: the integer has more than 64 bits…"},
      {"-9223372036854775809", "invalid 2:2: the integer has more than 64 bits…"},
      {"0x10000000000000000", "invalid 2:1: the integer has more than 64 bits…"},
      {"1e309", "invalid 2:1: the number does not fit into a float…"},
      {R"(["it's", 'a "b"', '', '#'])", R"(['it's', 'a "b"', '', '#'])"},
      {R"('\a\b\f\n\r\t\v\\\'\"\`\?')", "'\a\b\f\n\r\t\v\\'\"`?'"},
      {R"('\x414\101\618\u00e9\u20ac\U0001F600\ud83d\ude00')", "'A4A18é€😀😀'"},
      {R"(len('a\0b'))", "3"},
  });
  for (const std::string escape :
       {"\\q", "\\x4", "\\x-1", "\\400", "\\u12", "\\ud83d", "\\ude00", "\\ud83d\\u0041", "\\U00110000"})
    check_outcome("RETURN 'a" + escape + "'", "invalid 1:10: the escape is not valid…");
}

CAF_TEST(precedence) {
  check_expressions({
      {"[10 - 3 - 2, 24 / 4 / 2, (2 + 3) * 4, 1 -1, - -2, -[4][0]]", "[5, 3, 20, 0, 2, -4]"},
      {"[true || false && false, 1 < 2 == true, 1 + 1 < 3, NOT [true][0]]", "[true, true, true, false]"},
      {"1 + 1..2 * 2", "[2, 3, 4]"},
      {"NOT 1 == 5", "failed 2:1: NOT expects a boolean, not the integer 1"},
  });
}

CAF_TEST(arithmetic) {
  check_expressions({
      {"['2' + '3', '+2' * '1.5', 7 / 2, 7 / -2, 1 - 0.5, -'3', '1e2' + 0, '.5' + 0, -0.0]",
       "[5, 3.0, 3, -3, 0.5, -3, 100.0, 0.5, 0.0]"},
      {"min_int() - 1", "failed 2:11: integer overflow: the result of - has more than 64 bits…"},
      {"max_int() * 2", "failed 2:11: integer overflow…"},
      {"min_int() / -1", "failed 2:11: integer overflow…"},
      {"-min_int()", "failed 2:1: integer overflow…"},
      {"1 / 0", "failed 2:3: division by zero…"},
      {"1.0 / 0.0", "failed 2:5: division by zero…"},
      {"max_double() * 2", "failed 2:14: the result is not a finite float…"},
      {"null + 1", "failed 2:6: + expects a number, not null"},
      {"1 * true", "failed 2:3: * expects a number, not true"},
      {"[] - 1", "failed 2:4: - expects a number, not an array"},
  });
  for (const std::string text : {"", "a", " 1", "1 ", "0x1", "inf", "-nan", "+-1", "1e", "1e999", "."})
    check_outcome("RETURN @n + 1", "failed 1:11: + expects a number, not the string '" + text + "'", {{"n", text}});
  check_outcome("LET v = GET z RETURN v + 1",
                "failed 1:24: + expects a number, not null; the key 'z' is absent, so compare its value with null first");
}

CAF_TEST(comparisons) {
  check_expressions({
      {"[1 = 1, 1 == 2, 1 != 2, 1 <> 1, true == true, true != false, null == null, [] == null]",
       "[true, false, true, false, true, true, true, false]"},
      {"[1 < 1, 1 <= 1, 1 > 1, 1 >= 1, '9' < '10', 2 > 1.5]", "[false, true, false, true, true, true]"},
      {"[9007199254740993 == 9007199254740992.0, 9007199254740993 > 9007199254740992.0, max_int() < "
       "to_float('9223372036854775808')]",
       "[false, true, true]"},
      {"'a' == 1", "failed 2:5: a comparison with a number expects a number, not the string 'a'"},
      {"1 == true", "failed 2:3: a comparison with a number expects a number, not true"},
      {"'true' == true", "failed 2:8: the string 'true' can't be compared with true…"},
      {"[1] == [1]", "failed 2:5: an array can't be compared with an array…"},
      {"'a' < 'b'", "failed 2:5: < expects a number, not the string 'a'"},
  });
}

CAF_TEST(logic and arrays) {
  check_expressions({
      {"[true || 1 / 0, true && false, false || true, !false]", "[true, false, true, true]"},
      {"1 && true", "failed 2:3: && expects a boolean, not the integer 1"},
      {"false || null", "failed 2:7: || expects a boolean, not null"},
      {"['-1'..1.0, 2..2, max_int()..max_int(), max_int()..min_int()]", "[[-1, 0, 1], [2], [9223372036854775807], []]"},
      {"1..2.5", "failed 2:2: .. expects an integer, not the float 2.5"},
      {"[[1, 2], [3]][0]['1']", "2"},
      {"[1][1]", "failed 2:4: the index 1 is outside the array; it must be at least 0 and below 1"},
      {"[1][-1]", "failed 2:4: the index -1 is outside…"},
      {"'ab'[0]", "failed 2:5: [] expects an array, not the string 'ab'"},
  });
}

CAF_TEST(conversions) {
  check_expressions({
      {"[to_int(-2.9), to_integer('3.7'), to_long(''), to_number(true), to_int(5)]", "[-2, 3, 0, 1, 5]"},
      {"to_int(null)", "failed 2:1: to_int expects a number, not null"},
      {"to_int('-9223372036854775808')", "-9223372036854775808"},
      {"to_int('-9223372036854775809')", "failed 2:1: to_int expects a number that fits into 64 bits…"},
      {"'-9223372036854775809'..min_int()", "failed 2:23: .. expects a number that fits into 64 bits…"},
      {"to_int(1e19)", "failed 2:1: to_int expects a number that fits into 64 bits, not the float 1e+19"},
      {"[to_float(1), to_double('2.5'), to_float(''), to_float(true)]", "[1.0, 2.5, 0.0, 1.0]"},
      {"[to_str(''), to_string(true), to_str(-5), to_str(2.0), to_str(100000.0), to_str(0.1), to_str(1e15), to_str(1e-7), "
       "to_str('x')]",
       "['', 'true', '-5', '2', '100000', '0.1', '1000000000000000', '1e-07', 'x']"},
      {"to_str([])", "failed 2:1: to_str expects a value that has a text…"},
      {"[to_bool('TRUE'), to_boolean('1'), to_bool(0), to_bool(0.5), to_bool(true), to_bool('0')]",
       "[true, true, false, true, true, false]"},
      {"to_bool(null)", "failed 2:1: to_bool expects a boolean, a number or a string, not null"},
      {R"(to_json([null, true, 1, 2.5, [], [['é"\\\n\x01']], '']))", R"('[null,true,1,2.5,[],[["é\"\\\n\u0001"]],""]')"},
      {"[to_json('a'), to_json(1)]", R"(['"a"', '1'])"},
      {R"(to_json('a\xff'))", R"(failed 2:1: to_json expects strings in UTF-8; this one has other bytes at '\xff')"},
  });
  const std::pair<std::string, int> tests[] = {{"is_null", 0},    {"is_bool", 1},   {"is_boolean", 1}, {"is_int", 2},
                                               {"is_integer", 2}, {"is_long", 2},   {"is_float", 3},   {"is_double", 3},
                                               {"is_str", 4},     {"is_string", 4}, {"is_array", 5}};
  for (const auto& [name, type] : tests)
    for (int i = 0; i < 6; ++i)
      check_outcome("RETURN " + name + "([null, true, 1, 1.0, '1', []][" + std::to_string(i) + "])",
                    i == type ? "true" : "false");
}

CAF_TEST(functions on numbers) {
  check_expressions({
      {"[abs(-2), abs('-2.5'), abs(3), min(1, 0.5), max('3', 2), pow(2, 10), pow(4, -0.5)]",
       "[2, 2.5, 3, 0.5, 3, 1024.0, 0.5]"},
      {"abs(min_int())", "failed 2:1: integer overflow: the result of abs…"},
      {"pow(-1, 0.5)", "failed 2:1: the result is not a finite float…"},
      {"[floor(-1.5), ceil(-1.5), ceil(-0.5), floor(max_int())]", "[-2.0, -1.0, 0.0, 9223372036854775807]"},
      {"[round(3.5, 0), round(-2.5, 0), round(0.125, 2), round(2.675, 2), round(7, 1), round(1e300, 15), "
       "round(-4503599627370495.5, 15)]",
       "[4.0, -2.0, 0.12, 2.67, 7, 1e+300, -4503599627370495.5]"},
      {"round(1.5, 16)", "failed 2:1: round expects digits from 0 to 15, not the integer 16"},
      {"[nearly_equals(1, 1.0009, 0.001), nearly_equals(3, 1, 1), nearly_equals(1, 2, 1)]", "[true, false, true]"},
      {"nearly_equals(1, 1, -1)", "failed 2:1: nearly_equals expects a tolerance of 0 or more…"},
      {"[min_int(), max_double(), min_double()]", "[-9223372036854775808, 1.7976931348623157e+308, -1.7976931348623157e+308]"},
      {"[hlc(), hlc_counter(), current_time()]", "[1700000000000, 7, 1700000000000]"},
  });
}

CAF_TEST(functions on strings) {
  check_expressions({
      {"[concat('a', 'b'), concat('', ''), len('é'), length(''), upper('az`{é'), lower('AZ@[É')]",
       "['ab', '', 2, 0, 'AZ`{é', 'az@[É']"},
      {R"([trim(' \t a b\r\n'), trim('  '), trim('')])", "['a b', '', '']"},
      {"[split('', ','), split(',a,', ','), split('aaaaa', 'aa'), split('a', 'abc')]",
       "[[''], ['', 'a', ''], ['', '', 'a'], ['a']]"},
      {"split('a', '')", "failed 2:1: split expects a separator that is not empty…"},
      {"[substring('abc', 1), substring('abc', 1, 1), substring('abc', 3), substring('abc', 2, 9)]", "['bc', 'b', '', 'c']"},
      {"substring('abc', 4)", "failed 2:1: substring expects a start from 0 to 3, not the integer 4"},
      {"substring('abc', 0, -1)", "failed 2:1: substring expects a length from 0…"},
      {"[index_of('aabaabaaab', 'aabaaab'), index_of('ab', 'c'), index_of('ab', ''), index_of('', 'a'), index_of('ab', 'ab')]",
       "[3, -1, 0, -1, 0]"},
      {"[starts_with('ab', 'a'), starts_with('ab', 'b'), ends_with('ab', 'b'), ends_with('b', 'ab')]",
       "[true, false, true, false]"},
      {"count('a')", "failed 2:1: count expects an array, not the string 'a'"},
  });
  for (const std::string name : {"len", "upper", "lower", "trim"})
    check_outcome("RETURN " + name + "(1)",
                  "failed 1:8: " + name + " expects a string, not the integer 1; convert it with to_str");
  for (const std::string name : {"concat", "split", "index_of", "starts_with", "ends_with"}) {
    check_outcome("RETURN " + name + "(null, 'a')", "failed 1:8: " + name + " expects a string, not null");
    check_outcome("RETURN " + name + "('a', null)", "failed 1:8: " + name + " expects a string, not null");
  }
}

CAF_TEST(searches agree with those of the standard library) {
  const auto word_of = [](unsigned bits) {
    std::string word;
    for (; bits > 1; bits /= 2) word += static_cast<char>('a' + bits % 2);
    return word;
  };
  std::string wrong;
  for (unsigned text = 256; text < 512; ++text)
    for (unsigned wanted = 8; wanted < 64; ++wanted) {
      const auto expected = std::to_string(static_cast<int>(word_of(text).find(word_of(wanted))));
      if (outcome_of("RETURN index_of(@t, @w)", {{"t", word_of(text)}, {"w", word_of(wanted)}}) != expected)
        wrong = word_of(wanted) + " in " + word_of(text);
    }
  CAF_CHECK_EQUAL(wrong, "");
}

CAF_TEST(long strings are handled in several pieces) {
  const auto part = repeated("aé", 1000);
  check_outcome(
      "RETURN [upper(concat(@s, @s)) == @u, trim(concat(concat(@b, @s), @b)) == @s, len(to_json(@s)), "
      "index_of(concat(@b, concat(@s, 'x')), concat(@s, 'x')), count(split(@s, 'é'))]",
      "[true, true, 3002, 2048, 1001]", {{"s", part}, {"u", repeated("Aé", 2000)}, {"b", std::string(2048, ' ')}});
}
