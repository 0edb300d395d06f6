// Released clients and nodes recognize these refusals by their texts.
#define CAF_SUITE refusals
#include "core/base/refusals.hpp"

#include "caf/test/unit_test.hpp"

using namespace kahuna;
using std::chrono::milliseconds;

CAF_TEST(the texts stay as they were released) {
  CAF_CHECK_EQUAL(overloaded_for(milliseconds(50), "it is full").message, "it is full; retry after 50 ms");
  CAF_CHECK_EQUAL(no_memory_left().message,
                  "this node's memory for requests and answers (--memory) is in use; ask for less, or retry after 100 ms");
  CAF_CHECK_EQUAL(request_ahead().message,
                  "the request's time is more than 120 s ahead of the cluster's; retry with the time that the node tells");
  CAF_CHECK_EQUAL(closed_for_move().message, "this cluster is closed for a move; connect to the cluster that \"status\" names");
  CAF_CHECK_EQUAL(closed_as_standby().message,
                  "this cluster is a standby; connect to the cluster that it follows, or open it: \"cluster promote\"");
  CAF_CHECK_EQUAL(step_reads_too_much(7).message, "what is read in one step has at most 7 bytes; read it in several steps");
  CAF_CHECK(etcd_key_changed == "a key has changed since it was read; read it again");
  CAF_CHECK(changes_collected(timestamp{12}).message.ends_with(". The oldest position is 12"));
  CAF_CHECK_EQUAL(transaction_over("it lost", false).message, "the transaction is over: it lost; begin it again");
}

CAF_TEST(each refusal is recognized and no other) {
  const error other{errc::overloaded, "this node is overloaded; retry"};
  CAF_CHECK(pause_in(overloaded_for(milliseconds(1250), "it is full")) == milliseconds(1250));
  CAF_CHECK(pause_in(no_memory_left()) == milliseconds(100));
  CAF_CHECK(!pause_in(other) && !pause_in({errc::overloaded, "retry after many ms"}) &&
            !pause_in({errc::overloaded, "retry after ms"}));
  CAF_CHECK(is_no_memory_left(no_memory_left()) && !is_no_memory_left(other));
  CAF_CHECK(is_request_ahead(request_ahead()) && !is_request_ahead(other));
  CAF_CHECK(is_closed_for_move(closed_for_move()) && !is_closed_for_move(closed_as_standby()));
  CAF_CHECK(is_closed_as_standby(closed_as_standby()) && !is_closed_as_standby(closed_for_move()));
  CAF_CHECK(is_step_reading_too_much(step_reads_too_much(7)) && !is_step_reading_too_much(other));
  CAF_CHECK(oldest_position_in(changes_collected(timestamp{12})) == timestamp{12});
  CAF_CHECK(oldest_position_in(changes_collected({})) == timestamp{});
  CAF_CHECK(has_advice(transaction_over("it lost", false)) && !has_advice(other));
}
