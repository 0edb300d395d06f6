// Requests as programs write them.
#define CAF_SUITE json_request
#include "client/shell/language/json_request.hpp"

#include "caf/test/unit_test.hpp"
#include "client/shell/language/command_arguments.hpp"

using namespace kahuna;
using namespace kahuna::shell;
using namespace std::string_literals;

namespace {

using words = std::vector<std::string>;

std::string told(std::string_view line) {
  const auto read = read_json_request(line);
  if (!read) return read.error().id.dump() + " " + read.error().message;
  const auto& request = read.value();
  std::string text = request.id.dump();
  for (const auto& word : request.words) text += " [" + word + "]";
  if (request.password) text += " password " + *request.password;
  return text;
}

}  // namespace

CAF_TEST(words of a command are taken as given) {
  CAF_CHECK(is_json_request(R"( {"command":["get","a"]})"));
  CAF_CHECK(!is_json_request("get {"));
  CAF_CHECK(!is_json_request(""));
  const std::vector<std::pair<std::string, std::string>> table{
      {R"({"id":7,"command":["set","a","two\nlines"]})", "7 [set] [a] [two\nlines]"},
      {R"({"command":["get","Jürgen # ; \" by"],"id":"x"})", "\"x\" [get] [Jürgen # ; \" by]"},
      {R"({"command":["add","n",-5,1.10,-0,123456789012345678901]})",
       "null [add] [n] [-5] [1.10] [-0] [123456789012345678901]"},
      {R"({"id":-1,"command":["set","a",{"base64":"//4="}]})", "-1 [set] [a] [\xff\xfe]"},
      {R"({"id":18446744073709551615,"command":["commit"]})", "18446744073709551615 [commit]"},
      {R"({"password":"correct horse","command":["whoami"]})", "null [whoami] password correct horse"},
      {"{\n  \"command\": [\n    \"commit\"\n  ]\n}", "null [commit]"},
  };
  for (const auto& [line, expected] : table) CAF_CHECK_EQUAL(told(line), expected);
}

CAF_TEST(the error of a malformed request has its id) {
  const std::string form = "a request has the form {\"id\":7,\"command\":[\"get\",\"a\"]}";
  const std::string word = "a word of a command must be a string, a number, or {\"base64\":\"…\"}";
  const std::vector<std::pair<std::string, std::string>> table{
      {R"({"id":7,"command":["set")", "7 invalid JSON at column 25"},
      {R"({"id":7,"command":["get","a"]} x)", "7 invalid JSON at column 32"},
      {R"({"id":7,"command":"get a"})", "7 " + form},
      {R"({"id":7})", "7 " + form},
      {R"({})", "null " + form},
      {R"({"id":7,"command":[]})", "7 the list of words is empty; name a command"},
      {R"({"id":7,"command":["a",true]})", "7 true is not a word; write it as a string"},
      {R"({"id":7,"command":["a",["b"]]})", "7 " + word},
      {R"({"id":7,"command":["a",{"text":"b"}]})", "7 " + word},
      {R"({"id":7,"command":["a",{}]})", "7 " + word},
      {R"({"id":7,"command":["a",{"base64":"*"}]})", "7 \"base64\" is not valid base64"},
      {R"({"id":7,"command":["a"],"command":["b"]})", "7 \"command\" is given twice"},
      {R"({"id":7,"id":8})", "7 \"id\" is given twice"},
      {R"({"id":7,"timeout":5})", "7 a request has only the fields \"id\", \"command\" and \"password\""},
      {R"({"id":7,"password":5})", "7 a password must be a string"},
      {R"({"id":7,"password":"","password":""})", "7 \"password\" is given twice"},
      {R"({"id":7.5})", "null an id must be a string or a whole number of 64 bits"},
      {R"({"id":{"a":1}})", "null an id must be a string or a whole number of 64 bits"},
  };
  for (const auto& [line, expected] : table) CAF_CHECK_EQUAL(line + " -> " + told(line), line + " -> " + expected);
  // The first excess bracket ends it.
  CAF_CHECK_EQUAL(told(R"({"id":7,"command":)" + std::string(10'000'000, '[')), "7 " + word);
}

CAF_TEST(a word in the place of a key is never a keyword) {
  const auto asked = [](const words& given) {
    const auto parsed = parse_words(given);
    if (const auto* wrong = std::get_if<kv::syntax_error>(&parsed)) CAF_ERROR(wrong->message);
    return std::get<kv::statement>(std::get<request>(parsed));
  };
  const auto message = [](const words& given) {
    const auto parsed = parse_words(given);
    const auto* wrong = std::get_if<kv::syntax_error>(&parsed);
    return wrong != nullptr ? wrong->message : "no error";
  };
  for (const std::string key : {"by", "all", "at", "yes", "a b", "a\nset b 1", "", "#", "\"", "-", "--raw"}) {
    CAF_CHECK_EQUAL(asked({"get", key}).key.value_or("none"), key);
    CAF_CHECK_EQUAL(asked({"set", key, key}).key.value_or("none"), key);
    CAF_CHECK(std::get<kv::set_request>(asked({"SET", key, key, "nx"}).what).value == shared_bytes(key));
    CAF_CHECK((std::get<kv::several_keys_command>(asked({"delete", "a", key}).what).keys == words{"a", key}));
    CAF_CHECK(std::get<kv::lock_command>(asked({"lock", key, "note", key}).what).note == key);
    CAF_CHECK(std::get<kv::list_command>(asked({"get by bucket", key, "limit", "5"}).what).prefix_or_bucket == key);
  }
  CAF_CHECK(std::get<kv::delete_request>(asked({"delete", "a", "cmprev", "3"}).what).if_revision == 3);
  CAF_CHECK(std::get<kv::get_request>(asked({"get", "a", "at", "0"}).what).at_revision == 0);
  CAF_CHECK(std::get<kv::begin_command>(asked({"begin", "locking=optimistic"}).what).locking == kv::locking_mode::optimistic);
  CAF_CHECK(std::get<kv::watch_command>(asked({"watch", "by", "bucket", "by", "state"}).what).name == "by");
  // Keys chosen by others delete only themselves.
  CAF_CHECK_EQUAL(message({"delete", "by", "prefix", "a", "yes"}),
                  "any word after delete may be a key; write \"delete by prefix\" as one word");
  CAF_CHECK_EQUAL(message({"delete", "all", "keys", "yes"}),
                  "any word after delete may be a key; write \"delete all keys\" as one word");
  CAF_CHECK(std::get<kv::delete_many_command>(asked({"delete by prefix", "a", "yes"}).what).is_confirmed);
  CAF_CHECK_EQUAL(message({"delete by prefix", "", "yes"}),
                  "an empty prefix means every key; if you want to delete all keys, write: delete all keys");
  CAF_CHECK_EQUAL(message({"sett", "a"}), "unknown command sett; did you mean set?");
  CAF_CHECK_EQUAL(message({"get a"}), "expected a command, found get a");
  CAF_CHECK_EQUAL(message({"set", "a"}), "expected a value, found end of line");
  CAF_CHECK_EQUAL(message({"set", "a", "b", "c d"}), "expected nx, xx, cmp, cmprev, ex, session or end of line, found c d");
  // Commands about members and rights are as in the shell.
  CAF_CHECK(std::holds_alternative<request>(parse_words({"cluster", "add", "n4=10.0.0.4:4870"})));
  CAF_CHECK(std::holds_alternative<request>(parse_words({"grant", "read,write", "on", "prefix", "a b/", "to", "web"})));
  CAF_CHECK(std::holds_alternative<kv::syntax_error>(parse_words({"cluster", "remove", "n1 n2"})));
}

CAF_TEST(passwords go with the commands that take one) {
  const auto wrong = [](const words& given) {
    const auto parsed = parse_request({.words = given, .password = "correct horse"});
    const auto* error = std::get_if<kv::syntax_error>(&parsed);
    return error != nullptr ? error->message : "";
  };
  CAF_CHECK_EQUAL(wrong({"user", "add", "ann", "with", "password"}), "");
  CAF_CHECK_EQUAL(wrong({"user", "add", "ann", "with password"}), "");
  CAF_CHECK_EQUAL(wrong({"user", "password", "ann"}), "");
  const std::string refused = "only user add NAME with password and user password NAME accept a password";
  CAF_CHECK_EQUAL(wrong({"user", "add", "ann", "with", "secret"}), refused);
  CAF_CHECK_EQUAL(wrong({"user", "password", "ann", "off"}), refused);
  CAF_CHECK_EQUAL(wrong({"get", "a"}), refused);
  CAF_CHECK_EQUAL(wrong({"help"}), refused);
  CAF_CHECK(may_tell_password(R"( {"command":["user","password","ann"],"password":"correct horse"})"));
  CAF_CHECK(!may_tell_password(R"({"command":["get","a"]})"));
}
