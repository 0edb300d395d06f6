// The error of a request names the most informative cause of all its attempts.
#define CAF_SUITE failure_causes
#include "caf/test/unit_test.hpp"
#include "tests/unit/client/client_core_fixture.hpp"

using namespace kahuna;
using std::chrono::milliseconds;

namespace {

struct causes_fixture : tests::client_core_fixture {
  causes_fixture() {
    open(0, 1);
    submit(get("k"));
  }

  void explain(std::uint32_t attempt) {
    reply_to(0, requests.front().request.sequence, attempt, error{errc::not_leader, "it has no leader now"});
  }
  std::string final_message() {
    pass(milliseconds(5100));
    return std::get<error>(answers.at(token)).message;
  }
};

}  // namespace

CAF_TEST_FIXTURE_SCOPE(causes, causes_fixture)

CAF_TEST(the reason that a node has given outlasts a broken connection) {
  explain(1);
  pass(milliseconds(200));
  CAF_REQUIRE_EQUAL(requests.size(), 2u);
  lose(0);
  CAF_CHECK_EQUAL(final_message(), "no node could serve it by the deadline: it has no leader now");
}

CAF_TEST(a reason that arrives after the end of its attempt is kept) {
  pass(milliseconds(1100));
  CAF_REQUIRE_EQUAL(requests.size(), 2u);
  explain(1);
  CAF_CHECK_EQUAL(final_message(), "no node could serve it by the deadline: it has no leader now");
}

CAF_TEST_FIXTURE_SCOPE_END()
