#define CAF_SUITE needs
#include "caf/test/unit_test.hpp"

#include "core/access/needs.hpp"
#include "tests/unit/core/access/needs_table.hpp"

using namespace kahuna;
using namespace kahuna::access;

CAF_TEST(each operation and step and command needs what the table says) {
  for (const auto& wrong : kahuna::testing::wrong_needs()) CAF_ERROR(wrong);
}

CAF_TEST(visiting the needed rights stops when the visitor returns false) {
  kv::transaction_request request;
  request.step = kv::several_step{{kv::get_request{.key = "a"}, kv::get_request{.key = "b"}, kv::get_request{.key = "c"}}};
  std::string visited;
  CAF_CHECK(!for_each_need(request, kv::request_summary(request), [&](const need& wanted) {
    visited += wanted.name;
    return wanted.name != "b";
  }));
  CAF_CHECK_EQUAL(visited, "ab");
}
