#define CAF_SUITE key_lines
#include "cli/transfer/key_lines.hpp"

#include "caf/test/unit_test.hpp"

using namespace kahuna;
using namespace kahuna::cli;
using namespace std::string_literals;

namespace {

key_line read(std::string_view line) {
  auto parsed = read_key_line(line);
  if (!parsed) CAF_FAIL(parsed.error().message);
  CAF_REQUIRE(parsed->has_value());
  return std::move(**parsed);
}

// Returns "column 7: CAUSE", or only the cause.
std::string mistake_in(std::string_view line) {
  const auto parsed = read_key_line(line);
  if (parsed) return "";
  const auto& wrong = parsed.error();
  return (wrong.column == 0 ? "" : "column " + std::to_string(wrong.column) + ": ") + wrong.message;
}

}  // namespace

CAF_TEST(written lines can be read again) {
  const kv::listed_key item{
      .key = "a/\xff", .value = "two\nlines", .revision = 3, .expires_at_ms = 1'763'860'000'123, .modified = timestamp{9}};
  const auto line = write_key_line(item);
  CAF_CHECK(line.ends_with("}\n"));
  const auto found = read(line);
  CAF_CHECK_EQUAL(found.key, item.key);
  CAF_CHECK_EQUAL(found.value, item.value.str());
  CAF_CHECK_EQUAL(found.expires_at_ms, item.expires_at_ms);
  CAF_CHECK(found.unknown.empty());
  CAF_CHECK(!found.is_of_session);
  CAF_CHECK(!read_key_line(" \t\r").value());
  const auto of_session =
      write_key_line({.key = "a", .value = "1", .revision = 0, .modified = timestamp{9}, .is_of_session = true});
  CAF_CHECK_EQUAL(of_session, "{\"key\":\"a\",\"value\":\"1\",\"revision\":0,\"modified\":\"9\",\"session\":true}\n");
  CAF_CHECK(read(of_session).is_of_session);
  CAF_CHECK(read(of_session).unknown.empty());
}

CAF_TEST(a value that is not a string keeps its text) {
  for (const std::string value :
       {"123456789012345678901", "1.10", "-0", "1E5", R"({"z":76561198000000000123,"a":[1.50, null]})", "null"})
    CAF_CHECK_EQUAL(read("{\"key\":\"k\",\"value\":" + value + "}").value, value);
  CAF_CHECK_EQUAL(read("{\"key\":7,\"value\":\"\"}").key, "7");
  CAF_CHECK(read(R"({"key":"k","value":null})").is_null);
  for (const auto* other : {R"({"key":"k","value":"null"})", R"({"key":"k","value":null,"value_base64":"MQ=="})"})
    CAF_CHECK(!read(other).is_null);
}

CAF_TEST(an implausible expiry is refused) {
  const auto with = [](const std::string& expires) { return "{\"key\":\"k\",\"value\":\"v\",\"expires\":" + expires + "}"; };
  CAF_CHECK_EQUAL(read(with("100000000000")).expires_at_ms, 100'000'000'000u);
  CAF_CHECK_EQUAL(read(with("0")).expires_at_ms, 0u);
  CAF_CHECK_EQUAL(read(with("null")).expires_at_ms, 0u);
  for (const auto* seconds : {"4102444800", "60", "99999999999"})
    CAF_CHECK_EQUAL(mistake_in(with(seconds)), "\"expires\" is Unix time in milliseconds, and "s + seconds +
                                                   " would be long ago; if it counts seconds, append 000 to it");
  for (const auto* wrong : {"-1", "1.5", "1e13", "99999999999999999999", "\"\"", "\"soon\"", "\"2026-12-31\"", "{}"})
    CAF_CHECK(mistake_in(with(wrong)).starts_with("\"expires\" is neither Unix time in milliseconds"));
  // As spreadsheets, Python and people write it.
  for (const auto* same :
       {"1763860000123.0", "\"1763860000123\"", "\"2025-11-23T01:06:40.123Z\"", "\"2025-11-23T02:06:40.123+01:00\""})
    CAF_CHECK_EQUAL(read(with(same)).expires_at_ms, 1'763'860'000'123u);
  CAF_CHECK_EQUAL(read(with("\"1970-01-01T00:00:00Z\"")).expires_at_ms, 1u);
}

CAF_TEST(fields that no key has are named) {
  const auto found = read(R"({"flags":60,"key":"k","value":"v","owner":"ann","revision":1,"modified":"2","experience":3})");
  CAF_CHECK((found.unknown == std::vector<std::string>{"flags", "owner", "experience"}));
  CAF_CHECK_EQUAL(
      unknown_field_remark("flags\n"),
      "\"flags\\n\" is not a field of a key, and is ignored; the fields are key, value, expires, key_base64 and value_base64");
}

CAF_TEST(an expiry under another name is refused) {
  const auto with = [](const std::string& field) { return "{\"key\":\"k\",\"value\":\"v\"," + field + "}"; };
  for (const std::string name : {"ttl", "TTL", "ttl_ms", "ex", "px", "expiry", "expire_at", "expiresAt", "Expires", "lease"}) {
    CAF_CHECK(mistake_in(with("\"" + name + "\":60"))
                  .starts_with("\"" + name + "\" is not a field of a key, so the key would never expire; use \"expires\""));
    CAF_CHECK(read_key_line(with("\"" + name + "\":60"), {name}).value().has_value());
  }
  // Other programs' forms of "never expires".
  for (const std::string value : {"null", "0", "-1", "\"\""})
    CAF_CHECK((read(with("\"ttl\":" + value)).unknown == std::vector<std::string>{"ttl"}));
}

CAF_TEST(the last line of an export is marked) {
  const kv::listed_key item{.key = "a/1", .value = "1", .revision = 0, .modified = timestamp{9}};
  const auto line = write_key_line(item, export_mark{"a/", 1204});
  CAF_CHECK_EQUAL(
      line,
      "{\"key\":\"a/1\",\"value\":\"1\",\"revision\":0,\"modified\":\"9\",\"export\":{\"prefix\":\"a/\",\"keys\":1204}}\n");
  CAF_CHECK((read(line).mark == export_mark{"a/", 1204}));
  CAF_CHECK((read(write_key_line(item, export_mark{"\xff", 1})).mark == export_mark{"\xff", 1}));
  CAF_CHECK(!read(write_key_line(item)).mark);
  // Another program's field of that name.
  for (const std::string other :
       {"true", "[]", "{}", "{\"prefix\":\"\"}", "{\"prefix\":\"\",\"keys\":-1}", "{\"prefix\":\"\",\"keys\":1.5}"}) {
    const auto found = read("{\"key\":\"k\",\"value\":\"v\",\"export\":" + other + "}");
    CAF_CHECK(!found.mark);
    CAF_CHECK((found.unknown == std::vector<std::string>{"export"}));
  }
}

// Advice for common other formats.
CAF_TEST(common other formats get an error with advice) {
  struct row {
    std::string line;
    std::string cause;
  };
  for (
      const auto& [line, cause] : {
          row{"\x1f\x8b\x08\0\0abc"s, "the file is compressed by gzip; decompress it: zcat FILE | kahuna-cli import"},
          {"\x28\xb5\x2f\xfd\x04"s, "the file is compressed by zstd"},
          {"PK\x03\x04\x14"s, "the file is compressed by zip"},
          {"{\0\"\0k\0e\0"s, "the file has NUL bytes, so it is not UTF-8 text; save it as"},
          {"\0{\0\"\0k\0e"s, "the file has NUL bytes, so it is not UTF-8 text; save it as"},
          {"SQLite format 3\0"s, "the file has NUL bytes"},
          {"{\"key\":\"Z\xfcrich\",\"value\":\"1\"}", "column 10: the text is not in UTF-8; save the file as UTF-8"},
          {"[{\"key\":\"a\",\"value\":\"1\"}]", "a JSON array, where a line must be one object; if the whole file is JSON"},
          {"[", "a JSON array"},
          {"[{", "a JSON array"},
          {"{", "the object continues in the next line"},
          {"{\"settings\": {", "the object continues in the next line"},
          {"{\"key\":\"a\",\"val", "column 16: the line ends within an object: the file was cut off here"},
          {"{\"key\":\"a\",\"value\":\"1\"}", ""},
          {"{\"key\":\"a\",\"value\":\"1\"},\r", "column 24: a comma after the object; remove it"},
          {"{\"key\":\"a\",\"value\":\"1\"} {\"key\":\"b\",\"value\":\"1\"}",
           "column 25: a second object in the line; write each on its own line"},
          {"{\"key\":\"a\",\"value\":\"1\"}\r{\"key\":\"b\",\"value\":\"1\"}\r",
           "the file has a carriage return (CR) as a line end"},
          {"{\"key\":\"a\",\"value\":NaN}", "column 20: invalid literal"},
          {"{'key':'a'}", "column 2: JSON has text in double quotes, not in single ones"},
          {"# keys", "not a JSON object"},
          {"// keys", "not a JSON object"},
          {"key,value",
           R"(not a JSON object; each line must be one, such as {"key":"a","value":"1"}; if the whole file is in another )"
           "format, import it from its beginning with: format env, csv, json, consul or etcd"},
          {"a;1", "not a JSON object"},
          {"a\t1", "not a JSON object"},
          {"PORT=80", "not a JSON object"},
          {"set a 1", "not a JSON object"},
          {"\"a\": 1,", "not a JSON object; each line must be one"},
          {R"({"key":"port","flags":0,"value":"NTQzMg=="})", "\"flags\" shows that this is probably a key of Consul"},
          {R"({"key":"port","flags":0,"value":"hello"})", ""},
          {"hello", "not a JSON object; each line must be one"},
          {"12", "not a JSON object; each line must be one"},
          {"{\"host\":\"a\",\"port\":80}", "the object has no \"key\"; if the whole file is JSON with other fields"},
          {"{\"key\":\"a\"}", "the object has no \"value\""},
          {"{\"key\":\"a\",\"value_base64\":\"?\"}", "\"value_base64\" is not base64; write text as \"value\""},
          {"{\"key_base64\":\"?\",\"value\":\"\"}", "\"key_base64\" is not base64; write text as \"key\""},
          {"{\"key\":null,\"value\":\"\"}", "\"key\" is null; give the key's name"},
          {"{\"key\":{\"a\":1},\"value\":\"\"}", "\"key\" is not text; give the key's name"},
          {R"({"header":{"revision":7},"kvs":[{"key":"YQ==","create_revision":2,"mod_revision":2,"version":1,"value":"MQ=="}],"count":1})",
           "this is etcd's output, with keys and values in base64; if the whole file is from etcd"},
          {R"({"key":"YQ==","create_revision":2,"mod_revision":2,"version":1,"value":"MQ=="})",
           "this is etcd's output, with keys and values in base64; if the whole file is from etcd"},
      }) {
    const auto said = mistake_in(line);
    CAF_CHECK_EQUAL(said.substr(0, cause.size()), cause);
    CAF_CHECK_EQUAL(said.empty(), cause.empty());
  }
  CAF_CHECK(mistake_in("{\"key\":\"k\",\"value\":" + std::string(90'000, '[') + std::string(90'000, ']') + "}")
                .starts_with("column 1019: more than 1000 lists or objects are nested"));
}
