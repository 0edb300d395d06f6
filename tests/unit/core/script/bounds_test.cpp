// Each bound admits what is within it, and refuses what is beyond.
#define CAF_SUITE script_bounds
#include "caf/test/unit_test.hpp"

#include "tests/unit/core/script/script_trial.hpp"

using namespace kahuna;
using namespace kahuna::testing;

namespace {

void check_refused(const std::string& text, std::string_view message, std::vector<kv::script_parameter> parameters = {}) {
  const auto response = drive(text, std::move(parameters)).response;
  CAF_CHECK(response.outcome == kv::script_outcome::failed || response.outcome == kv::script_outcome::invalid);
  CAF_CHECK_EQUAL(response.message.substr(0, message.size()), std::string(message));
}

constexpr std::string_view too_deep = "the script is nested more than 256 deep";
constexpr std::string_view too_many_steps = "the script takes more than 1000000 steps";
constexpr std::string_view too_much_memory = "the script needs more than 16 MiB of memory";
constexpr std::string_view too_many_elements = "the array has more than 100000 elements";

}  // namespace

CAF_TEST(text and parameters) {
  const auto longest = "RETURN 1" + std::string(kv::script_text_bytes_max - 8, ' ');
  check_outcome(longest, "1");
  check_refused(longest + ' ', "the script has 65537 bytes; at most 65536 are allowed");
  check_outcome("RETURN 0" + repeated("+1", 32'000), "32000");

  std::vector<kv::script_parameter> parameters;
  for (int i = 0; i < 256; ++i) parameters.push_back({std::to_string(i), std::to_string(i)});
  check_outcome("RETURN @0 + @255 + @77", "332", parameters);
  parameters.push_back({"256", ""});
  check_refused("RETURN 1", "the script has 257 parameters; at most 256 are allowed", parameters);
}

CAF_TEST(names) {
  std::string text;
  for (int i = 0; i < 256; ++i) text += " SET k" + std::to_string(i) + " 1";
  check_outcome(text + " GET k255", "found '1' (k255 r0 written)");
  check_refused(text + " EGET k0", "the script names more than 256 keys and buckets");
  check_refused("GET @k", "key has 4097 bytes; at most 4096", {{"k", std::string(4097, 'k')}});
}

CAF_TEST(nesting) {
  // The last one fills the parser's stack most.
  const std::pair<std::string, std::string> levels[] = {{"(", ")"},   {"[", "]"},    {"-", ""},
                                                        {"NOT ", ""}, {"abs(", ")"}, {"1..1||1&&1==1<1+1*max(1,", ")"}};
  for (const auto& [opening, closing] : levels) {
    const auto nested = [open = opening, close = closing](std::size_t depth) {
      return "RETURN " + repeated(open, depth) + "1" + repeated(close, depth);
    };
    CAF_CHECK(drive(nested(256)).response.outcome != kv::script_outcome::invalid);
    check_refused(nested(257), too_deep);
  }
  for (const std::string opening : {"IF true THEN ", "FOR i IN l DO ", "SWITCH 1 CASE 1 THEN "}) {
    check_outcome("LET l = [1] " + repeated(opening, 256) + "RETURN 1" + repeated(" END", 256), "1");
    check_refused(repeated(opening, 257) + "RETURN 1" + repeated(" END", 257), too_deep);
  }
  check_outcome(repeated("IF !(-1 > 0) THEN LET x = 1 END ", 1000), "1");
}

CAF_TEST(arrays) {
  check_outcome("RETURN count(1..100000)", "100000");
  check_refused("RETURN 0..100000", too_many_elements);
  check_refused("RETURN min_int()..max_int()", too_many_elements);
  check_outcome("RETURN count(split(@s, ','))", "100000", {{"s", std::string(99'999, ',')}});
  check_refused("RETURN split(@s, ',')", too_many_elements, {{"s", std::string(100'000, ',')}});
  // It would have 2^60 elements in little memory.
  check_refused("LET l = [] FOR i IN 1..60 DO LET l = [l, l] END", too_many_elements);

  const auto deepest = std::string(256, '[') + std::string(256, ']');
  CAF_CHECK_EQUAL(outcome_of("LET l = [] FOR i IN 2..256 DO LET l = [l] END"), deepest);
  CAF_CHECK_EQUAL(outcome_of("LET l = [] FOR i IN 2..256 DO LET l = [l] END RETURN to_json(l)"), '\'' + deepest + '\'');
  check_refused("LET l = [] FOR i IN 1..256 DO LET l = [l] END", "arrays are nested more than 256 deep");
}

CAF_TEST(memory) {
  check_refused("LET s = 'x' FOR i IN 1..40 DO LET s = concat(s, s) END", too_much_memory);
  check_refused("LET l = [] FOR i IN 1..9 DO LET l = [l, upper(@s)] END", too_much_memory, {{"s", std::string(2 << 20, 'x')}});
  check_refused("RETURN len(@s)", too_much_memory, {{"s", std::string(16 << 20, 'x')}});
  check_refused("SET a @s LET l = [] FOR i IN 1..20 DO LET v = GET a LET l = [l, v] END", too_much_memory,
                {{"s", std::string(1 << 20, 'x')}});
  // What is no longer used does not count.
  const auto driven = drive("FOR i IN 1..20 DO LET s = concat(@s, '') END RETURN 1", {{"s", std::string(1 << 20, 'x')}});
  CAF_CHECK_EQUAL(summary_of(driven.response), "1");
  CAF_CHECK(driven.kept_bytes_max > 3 << 20 && driven.kept_bytes_max < 4 << 20);
}

CAF_TEST(results and thrown messages) {
  const auto longest = kv::script_result_bytes_max - 8;
  CAF_CHECK_EQUAL(drive("RETURN @s", {{"s", std::string(longest, 'x')}}).response.result.at(0).text.size(), longest);
  check_refused("RETURN @s", "the result has more than 1048576 bytes", {{"s", std::string(longest + 1, 'x')}});
  CAF_CHECK_EQUAL(drive("RETURN 1..100000").response.result.size(), 100'001U);
  CAF_CHECK(drive("THROW @s", {{"s", repeated("é", 3000)}}).response.message == repeated("é", 2046) + "...");
}

CAF_TEST(all work counts as steps) {
  const std::string text(1 << 16, 'a');
  const std::vector<kv::script_parameter> parameters{
      {"s", text}, {"t", text}, {"near", text.substr(0, 1 << 15) + 'b'}, {"blank", std::string(1 << 16, ' ')}};
  for (const std::string work :
       {"LET x = @s == @t", "LET x = concat(@s, '')", "LET x = upper(@s)", "LET x = trim(@blank)",
        "LET x = index_of(@s, @near)", "LET x = split(@s, @near)", "LET x = starts_with(@s, @t)", "LET x = ends_with(@s, @t)",
        "LET x = to_json(@s)", "LET x = 1..2048", "SET a @s", "SET a 1 CMP @s"}) {
    const auto steps = drive(work + " RETURN 1", parameters).steps;
    if (steps < text.size() / 64 || steps > text.size() / 4) CAF_ERROR(work << " takes " << steps << " steps");
  }
  check_refused("FOR i IN 1..2000 DO LET x = @s == @t END", too_many_steps, parameters);
  check_refused("FOR i IN 1..60000 DO GET z END", too_many_steps);
}

CAF_TEST(a long function pauses when its slice is used up) {
  // Its memory shows how far it has come.
  for (const auto* text : {"RETURN count(split(@s, ','))", "RETURN len(to_json(@s))"}) {
    script::machine machine({text, {{"s", std::string(99'999, ',')}}});
    const auto before = machine.kept_bytes();
    std::uint64_t steps = 200;
    CAF_CHECK(machine.run(steps) == nullptr && steps == 0 && !machine.has_ended());
    CAF_CHECK(machine.kept_bytes() > before && machine.kept_bytes() < before + 20'000);
  }
}
