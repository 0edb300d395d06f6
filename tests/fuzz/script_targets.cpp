// Scripts: the lexer, names_in(), the parser and the machine.
#include <algorithm>
#include <string>

#include "core/base/check.hpp"
#include "tests/fuzz/allocation_meter.hpp"
#include "tests/fuzz/fuzz_target.hpp"
#include "tests/support/scripts/map_driver.hpp"

namespace kahuna::fuzz {

namespace {

// Vectors that grow by doubling: of names; and of instructions and constants, with a node for each variable.
constexpr allocation_bound script_names_bound{32, 1024};
constexpr allocation_bound script_program_bound{128, 32 << 10};
// The most is allocated for a step that puts a value into the result. What a failed step has reserved comes on top.
constexpr allocation_bound script_step_bound{512, 2 * kv::script_memory_bytes_max};

void check_script_response(const kv::script_response& response, std::string_view text) {
  if (response.is_done() || response.outcome == kv::script_outcome::rolled_back) {
    std::int64_t missing = 1;
    std::size_t bytes = 0;
    for (const auto& value : response.result) {
      KAHUNA_CHECK(missing > 0);
      missing += (value.type == kv::script_type::array ? value.number : 0) - 1;
      bytes += bytes_of(value);
    }
    KAHUNA_CHECK(missing == 0 && bytes <= kv::script_result_bytes_max, missing, bytes);
    return;
  }
  KAHUNA_CHECK(response.line >= 1 && response.line <= 1 + std::ranges::count(text, '\n'), response.line);
  KAHUNA_CHECK(response.column >= 1 && response.column <= text.size() + 1, response.column);
  if (response.outcome == kv::script_outcome::thrown) return;
  // It goes to a terminal: nothing of the script gets there as it is.
  KAHUNA_CHECK(!response.message.empty() && response.message.size() < 512, response.message.size());
  KAHUNA_CHECK(std::ranges::all_of(response.message, [](char c) { return c >= ' ' && c < 0x7f; }));
}

// The bound on steps is that on time. The driver checks the bound on memory, and that names_in() covers each request.
void fuzz_script(std::string_view input) {
  const kv::script_step step{std::string(input), {{"k", "q/1"}, {"n", "5"}, {"s", std::string(3000, 'x')}}};
  const auto names = read_within(script_names_bound, input.size() + 3000, [&] { return kv::names_in(step); });
  const bool is_invalid = read_within(script_program_bound, input.size(), [&] { return script::machine(step).has_ended(); });
  KAHUNA_CHECK(!names.lone_scan || (is_invalid && names.names.size() == 1));

  testing::script_store store{{{kv::durability::persistent, "a"}, {"10", 0}}, {{kv::durability::persistent, "q/2"}, {"4", 3}}};
  const allocation_meter meter;
  const auto driven = testing::map_driver::run(step, store, 1 + input.size());
  KAHUNA_CHECK(driven.steps <= kv::script_steps_max + 1 + input.size(), driven.steps);
  KAHUNA_CHECK(meter.total_bytes() <= script_step_bound.factor * driven.steps + script_step_bound.constant,
               meter.total_bytes());
  check_script_response(driven.response, input);
}

std::vector<std::string> script_seeds() {
  return {
      "LET v = GET a IF v == null || v + @n <= 0x10 THEN SET a v + 1 EX 60000 CMPREV rev(v) ELSE THROW 'full' END # limit",
      "BEGIN (timeout=100ms, autoCommit=true, locking='optimistic')\n ESET @k 1.5e3 NX NOREV EEXTEND `q/1` 5ms EDEL b ROLLBACK "
      "END",
      "BEGIN (snapshot=@n) EXISTS a GET a AT 1 GET BY BUCKET 'q/' AS OF 7 COMMIT END",
      "SET @k @s XX CMP 'x' DELETE a EXTEND a 0 RETURN [NOT SET, NOT DELETED, !EXTENDED && NOT FOUND]",
      "LET l = GET BY BUCKET q FOR v IN l DO FOR i IN -1..2 DO LET l = [l, v * i / 2, expires(v)] END END RETURN to_json(l)",
      "SWITCH lower('B') CASE 'a', \"b\" THEN RETURN split(concat(@s, 'y'), 'xxy')[1] CASE 1 THEN RETURN ELSE COMMIT END",
      R"(RETURN [trim(' \x41\n'), upper('\u00e9\ud83d\ude00\101'), substring(@s, 1, 2), index_of(@s, 'xy'), ends_with('a', 'b')])",
      "RETURN [round(pow(2, 0.5), 3), abs(min_int() + 1), floor(max_double()), to_int('3.5'), to_bool(1), hlc(), "
      "len(to_str(1e-9))]",
      "RETURN [-9223372036854775808, nearly_equals(min(1, 2), max(3, 4), ceil(0.1)), count([]), is_str(1) <> true, 1 >= 2]",
      "LET l = SCAN BY PREFIX q AS OF @n",
      "STRICT REQUIRE @k 7 ADD a -1 SET a 7 % 2 KEEPTTL EX 1m30s LET l = GET BY BUCKET q AFTER 'q/1' BEFORE @s REVERSE LIMIT 2",
      R"(LET limit = GET a SET limit from_json('{"a": [1.5e3, "\\u00e9", {"b": null}], "c": 12345678901234567890}', 'a', 2))",
      "LET v = GET a RETURN [contains(append(1..3, v), 10), key_of(v), '25000000000000000000' > @n, concat('a', 'b', @n)]",
      "SLEEP 1"};
}

}  // namespace

std::vector<fuzz_target> script_targets() { return {{"script", fuzz_script, script_seeds}}; }

}  // namespace kahuna::fuzz
