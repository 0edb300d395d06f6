#define CAF_SUITE cli_many_keys
#include "client/shell/many_keys.hpp"
#include "client/many_deletions.hpp"

#include "caf/test/unit_test.hpp"

using namespace kahuna;
using namespace kahuna::shell;

CAF_TEST(a deletion that stops says how many keys were deleted) {
  const error away{errc::unavailable, "partition 3 has no leader"};
  const error late{errc::timeout, "no answer in time"};
  CAF_CHECK(client::deletion_stopped(0, false, away) == away);
  const auto some = client::deletion_stopped(12, false, away);
  CAF_CHECK(is_outcome_unknown(some.code));
  CAF_CHECK_EQUAL(some.message,
                  "12 keys were deleted, then: unavailable: partition 3 has no leader; repeat the command to delete the rest");
  CAF_CHECK(is_outcome_unknown(client::deletion_stopped(0, true, away).code));
  CAF_CHECK(client::deletion_stopped(1, true, late) ==
            (error{errc::timeout, "1 key was deleted, then: no answer in time; repeat the command to delete the rest"}));
}
