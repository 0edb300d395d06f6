// What the receipt of a transaction keeps of its answer.
#define CAF_SUITE web_receipts
#include "ports/api/receipts.hpp"

#include "caf/test/unit_test.hpp"

using namespace kahuna;

CAF_TEST(a receipt keeps the results only of an answer within the limit) {
  const auto answer_with = [](std::size_t bytes) {
    return json::value{{"status", "committed"}, {"results", json::value::array({std::string(bytes, 'x')})}};
  };
  const auto kept_of = [&](std::size_t bytes) {
    return ports::api::receipt_in(ports::api::make_receipt(1, 2, 200, answer_with(bytes)))->answer;
  };
  const auto most = ports::api::kept_answer_bytes_max - json::to_line(answer_with(0)).size();
  CAF_CHECK(kept_of(most) == json::to_line(answer_with(most)));
  for (const auto bytes : {most + 1, 100 * most})
    CAF_CHECK_EQUAL(kept_of(bytes), R"({"status":"committed","results_omitted":true})");
}
