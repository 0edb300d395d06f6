// Fields as in docs/reference/json.md; tests/unit/client/shell/output_test.cpp has the shell's lines.
#define CAF_SUITE json_answers
#include "messages/json/answers.hpp"

#include "caf/test/unit_test.hpp"

using namespace kahuna;
using namespace kahuna::json;

namespace {

template <class Answer>
std::string told(const Answer& answer) {
  value object;
  put_answer(object, answer);
  return to_line(object);
}

}  // namespace

CAF_TEST(answers to operations on one key) {
  CAF_CHECK_EQUAL(told(kv::set_response{true, 3, timestamp{65}}), R"({"status":"set","revision":3,"modified":"65"})");
  CAF_CHECK_EQUAL(told(kv::set_response{false, 3, {}}), R"({"status":"not set","revision":3})");
  CAF_CHECK_EQUAL(told(kv::get_response{true, 3, "v", 7, timestamp{65}}),
                  R"({"status":"found","value":"v","revision":3,"expires":7,"modified":"65"})");
  CAF_CHECK_EQUAL(told(kv::get_response{}), R"({"status":"not found","revision":-1})");
  CAF_CHECK_EQUAL(told(kv::exists_response{true, 2, 0, timestamp{65}}), R"({"status":"exists","revision":2})");
  CAF_CHECK_EQUAL(told(kv::delete_response{true, 2, timestamp{65}}), R"({"status":"deleted","revision":2,"modified":"65"})");
  CAF_CHECK_EQUAL(told(kv::extend_response{true, 2, timestamp{65}}), R"({"status":"extended","revision":2,"modified":"65"})");
}

CAF_TEST(ends of transactions) {
  CAF_CHECK_EQUAL(told(kv::commit_response{.modified = timestamp{65}}), R"({"status":"committed","modified":"65"})");
  CAF_CHECK_EQUAL(told(kv::rollback_response{}), R"({"status":"rolled back"})");
}

CAF_TEST(an error says whether it was applied) {
  CAF_CHECK_EQUAL(told(error{errc::timeout, "late"}),
                  R"({"status":"error","code":"timeout","applied":"unknown","message":"late"})");
  CAF_CHECK_EQUAL(told(error{errc::overloaded, "full\xff"}),
                  "{\"status\":\"error\",\"code\":\"overloaded\",\"applied\":\"no\",\"message\":\"full\xef\xbf\xbd\"}");
}

CAF_TEST(lists with and without values) {
  const std::vector<kv::listed_key> items{{.key = "a\xff", .value = "1", .revision = 4, .modified = timestamp{65}}};
  value whole;
  put_list(whole, items, true);
  CAF_CHECK_EQUAL(to_line(whole), R"({"status":"found","count":1,"items":[)"
                                  R"({"key_base64":"Yf8=","value":"1","revision":4,"modified":"65"}],"more":true})");
  value names;
  put_list(names, items, false, item_values::hidden);
  CAF_CHECK_EQUAL(to_line(names),
                  R"({"status":"found","count":1,"items":[{"key_base64":"Yf8=","revision":4,"modified":"65"}]})");
}
