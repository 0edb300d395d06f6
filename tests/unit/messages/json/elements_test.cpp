#define CAF_SUITE json_elements
#include "messages/json/elements.hpp"

#include <nlohmann/json.hpp>
#include <utility>

#include "caf/test/unit_test.hpp"

using namespace kahuna::json;
using namespace std::string_literals;

namespace {

element_list elements_of(std::string_view text) {
  auto read = read_elements(text);
  if (const auto* wrong = std::get_if<flaw>(&read)) CAF_FAIL("column " << column_of(text, wrong->at) << ": " << wrong->message);
  return std::get<element_list>(std::move(read));
}

flaw flaw_of(std::string_view text) {
  auto read = read_elements(text);
  CAF_REQUIRE(std::holds_alternative<flaw>(read));
  return std::get<flaw>(std::move(read));
}

std::string nested(std::size_t levels) { return std::string(levels, '[') + std::string(levels, ']'); }

}  // namespace

CAF_TEST(values keep the bytes of the text) {
  const auto text =
      R"( { "a" : 123456789012345678901 ,"b":1.10,"c": {"z":[1, -0],"a" : "}"} , "d":[ ],"e":-0,"f":null,"g":"x" ,"h":1E5} )"s;
  const auto read = elements_of(text);
  CAF_CHECK(read.is_object);
  const std::vector<std::pair<std::string, std::string>> expected{{"a", "123456789012345678901"},
                                                                  {"b", "1.10"},
                                                                  {"c", R"({"z":[1, -0],"a" : "}"})"},
                                                                  {"d", "[ ]"},
                                                                  {"e", "-0"},
                                                                  {"f", "null"},
                                                                  {"g", "\"x\""},
                                                                  {"h", "1E5"}};
  CAF_REQUIRE_EQUAL(read.items.size(), expected.size());
  for (std::size_t i = 0; i < expected.size(); ++i) {
    CAF_CHECK_EQUAL(read.items[i].name, expected[i].first);
    CAF_CHECK_EQUAL(read.items[i].raw, expected[i].second);
  }
}

CAF_TEST(items of an array are read likewise) {
  const auto read = elements_of("\t[\"set\", \"notes/7\",\"a\\nb\" ,2.50, [[],{\"a\":1}],true]\r");
  CAF_CHECK(!read.is_object);
  std::string raws;
  for (const auto& item : read.items) raws += std::string(item.raw) + "|";
  CAF_CHECK_EQUAL(raws, "\"set\"|\"notes/7\"|\"a\\nb\"|2.50|[[],{\"a\":1}]|true|");
  CAF_CHECK_EQUAL(read.items[2].text.value_or(""), "a\nb");
  CAF_CHECK(!read.items[3].text);
  CAF_CHECK(elements_of("[]").items.empty());
  CAF_CHECK(elements_of("{}").items.empty());
}

CAF_TEST(text is decoded) {
  const auto text = R"({"k\u00e9y":"\ud83d\ude00\u0000\/","k":"first","k":"last","":0})"s;
  const auto read = elements_of(text);
  CAF_CHECK_EQUAL(read.items[0].name, "k\xc3\xa9y");
  CAF_CHECK_EQUAL(read.items[0].text.value_or(""), "\xf0\x9f\x98\x80\0/"s);
  CAF_CHECK_EQUAL(read.find("k")->text.value_or(""), "last");
  CAF_CHECK_EQUAL(read.find("")->raw, "0");
  CAF_CHECK(read.find("K") == nullptr);
}

CAF_TEST(values other than strings keep their text) {
  const auto text =
      R"({"n":1.10,"o":{"b":1,"a":[true, null]},"s":"x","b_base64":"/w==","b":"?","wrong_base64":"?","r_base64":1,"r":2})"s;
  const auto read = elements_of(text);
  CAF_CHECK(read.bytes_of("n") == "1.10");
  CAF_CHECK(read.bytes_of("o") == R"({"b":1,"a":[true, null]})");
  CAF_CHECK(read.bytes_of("s") == "x");
  CAF_CHECK(read.bytes_of("b") == "\xff");
  CAF_CHECK(read.bytes_of("r") == "2");
  CAF_CHECK(!read.bytes_of("wrong"));
  CAF_CHECK(!read.bytes_of("missing"));
}

CAF_TEST(an error has a position and a cause) {
  struct row {
    std::string text;
    std::size_t column;
    std::string cause;
  };
  for (const auto& [text, column, cause] :
       {row{R"({"key":"a","value":NaN})", 20, "invalid literal"},
        {R"({"value":-Infinity})", 11, "invalid number; expected digit after '-'"},
        {R"([nan])", 3, "invalid literal"},
        {R"({"é":True})", 6, "invalid literal"},
        {R"({'key':'a'})", 2, "JSON has text in double quotes, not in single ones"},
        {R"({"a":1, })", 9, "there is a comma before the }; leave it out"},
        {R"({"a":"b)", 8, "the text ends before its value does"},
        {"", 1, "the text ends before its value does"},
        {R"({"a":1e999})", 6, "the number is too large; write it as text, in double quotes"},
        {R"({"a":1},)", 8, "unexpected ','; expected end of input"},
        {"{\"a\":\"\xff\"}", 7, "invalid string: ill-formed UTF-8 byte"}}) {
    const auto wrong = flaw_of(text);
    CAF_CHECK(wrong.kind == flaw_kind::syntax);
    CAF_CHECK_EQUAL(column_of(text, wrong.at), column);
    CAF_CHECK_EQUAL(wrong.message, cause);
  }
  for (const auto* text : {"12", "\"a\"", " null"}) CAF_CHECK(flaw_of(text).kind == flaw_kind::single);
}

CAF_TEST(depth and number of elements are limited) {
  CAF_CHECK_EQUAL(elements_of(nested(depth_max)).items.size(), 1u);
  CAF_CHECK(flaw_of(nested(depth_max + 1)).kind == flaw_kind::too_deep);
  // As deep as a line can be, and never closed.
  CAF_CHECK(flaw_of(std::string(10'000'000, '[')).kind == flaw_kind::too_deep);
  std::string many = "[0";
  for (std::size_t i = 1; i < elements_max; ++i) many += ",0";
  CAF_CHECK_EQUAL(elements_of(many + "]").items.size(), elements_max);
  CAF_CHECK(flaw_of(many + ",0]").kind == flaw_kind::too_many);
  CAF_CHECK_EQUAL(elements_of("[[" + many.substr(1) + ",0]]").items.size(), 1u);
}
