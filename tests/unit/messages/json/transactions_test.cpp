// Answers to scripts and to transactions in one request as JSON.
#define CAF_SUITE json_transactions
#include "messages/json/transactions.hpp"

#include "caf/test/unit_test.hpp"

#include <bit>
#include <cstdint>
#include <string>
#include <vector>

using namespace kahuna;
using kv::script_outcome;
using kv::script_type;

namespace {

template <class... Parts>
std::string line_of(const Parts&... parts) {
  json::value object;
  json::put_answer(object, parts...);
  return json::to_line(object);
}

kv::script_value floating(double number) { return {script_type::floating, std::bit_cast<std::int64_t>(number)}; }

}  // namespace

CAF_TEST(a result keeps its types and its nesting) {
  const kv::script_response response{.modified = timestamp{7},
                                     .result = {{script_type::array, 6},
                                                {script_type::array, 2},
                                                {script_type::array, 0},
                                                {script_type::null},
                                                {script_type::boolean, 1},
                                                {script_type::integer, INT64_MIN},
                                                floating(2),
                                                {script_type::string, 0, "1"},
                                                {script_type::string, 0, "\xff"}}};
  CAF_CHECK_EQUAL(
      line_of(response),
      R"({"status":"committed","modified":"7","result":[[[],null],true,-9223372036854775808,2.0,"1",{"base64":"/w=="}]})");
}

CAF_TEST(each outcome of a script has its fields) {
  kv::script_response response{.modified = timestamp{7}, .status = kv::script_status::found};
  response.result = {{.type = script_type::string, .text = "v", .key = "k", .revision = 3}};
  CAF_CHECK_EQUAL(line_of(response),
                  R"({"status":"committed","modified":"7","result":"v","result_status":"found","key":"k","revision":3})");
  response.result.clear();
  response.is_result_omitted = true;
  CAF_CHECK_EQUAL(line_of(response), R"({"status":"committed","modified":"7","result_omitted":true})");
  CAF_CHECK_EQUAL(line_of(kv::script_response{.outcome = script_outcome::rolled_back}),
                  R"({"status":"rolled back","result":null})");

  response = {.outcome = script_outcome::thrown, .message = "no", .line = 2, .column = 5};
  CAF_CHECK_EQUAL(line_of(response), R"({"status":"thrown","message":"no","line":2,"column":5})");
  CAF_CHECK(!json::error_of(response));
  response.outcome = script_outcome::failed;
  CAF_CHECK_EQUAL(line_of(response), R"({"status":"error","code":"invalid_argument","applied":"no",)"
                                     R"("message":"line 2, column 5: no","script":"failed","line":2,"column":5})");
}

CAF_TEST(a result of any depth or with missing elements is written) {
  kv::script_response response{.result = std::vector<kv::script_value>(100'000, {script_type::array, 1})};
  CAF_CHECK_LESS(line_of(response).size(), 1'000u);
  response.result = {{script_type::array, INT64_MAX}, {script_type::integer, 1}};
  CAF_CHECK(line_of(response).ends_with("\"result\":[1]}"));
}

CAF_TEST(only the committed writes of a transaction get its timestamp) {
  const std::vector<kv::step_operation> asked{kv::get_request{.key = "a"}, kv::set_request{.key = "b"},
                                              kv::delete_request{.key = "c"}};
  kv::run_and_commit_response response{.modified = timestamp{7}};
  response.answers = {kv::get_response{.is_found = true, .revision = 1, .value = "v", .modified = timestamp{2}},
                      kv::set_response{true, 0, timestamp{5}}, kv::delete_response{}};
  CAF_CHECK_EQUAL(line_of(asked, response),
                  R"({"status":"committed","modified":"7","results":[{"key":"a","status":"found","value":"v","revision":1,)"
                  R"("modified":"2"},{"key":"b","status":"set","revision":0,"modified":"7"},)"
                  R"({"key":"c","status":"not found","revision":-1}]})");
  CAF_CHECK_EQUAL(line_of(asked, kv::run_and_commit_response{.refused = 1, .are_answers_omitted = true}),
                  R"({"status":"not committed","refused":1,"results_omitted":true})");
}
