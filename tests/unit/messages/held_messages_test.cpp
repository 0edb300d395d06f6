#define CAF_SUITE held_messages
#include "caf/test/unit_test.hpp"

#include "messages/held_messages.hpp"

using namespace kahuna;
using namespace kahuna::messages;

namespace {

constexpr std::size_t much = held_messages::under_way_bytes_max;

peer_envelope append(std::uint32_t partition, std::uint64_t index, std::size_t bytes) {
  raft::append_request request;
  request.prev_log_index = log_index{index - 1};
  if (bytes != 0) request.entries.push_back({term_id{1}, log_index{index}, raft::entry_kind::command, shared_bytes(std::string(bytes, 'v'))});
  return {partition_id{partition}, std::move(request)};
}

// Partition and index of each append, "-" for what is none.
std::string text_of(const std::vector<peer_envelope>& envelopes) {
  std::string text;
  for (const auto& envelope : envelopes) {
    const auto* request = std::get_if<raft::append_request>(&envelope.body);
    text += request == nullptr ? "- " : std::to_string(envelope.partition.value) + ':' + std::to_string(request->prev_log_index.value + 1) + ' ';
  }
  return text;
}

std::string rest_of(held_messages& held) {
  std::vector<peer_envelope> rest;
  while (auto next = held.next(0)) rest.push_back(std::get<peer_envelope>(std::move(*next)));
  return text_of(rest);
}

}  // namespace

CAF_TEST(nothing waits while little is on its way) {
  held_messages held;
  std::vector<peer_envelope> collected;
  collected.push_back(append(1, 1, 500 << 10));
  collected.push_back(append(1, 2, 10));
  held.hold_back(collected, much - 1'000'000);
  CAF_CHECK_EQUAL(text_of(collected), "1:1 1:2 ");
  CAF_CHECK(!held.next(0));
}

CAF_TEST(answers that wait are counted apart from entries) {
  held_messages held;
  std::vector entries{append(1, 1, much)};
  held.hold_back(entries, much);
  CAF_CHECK_EQUAL(held.reply_bytes(), 0u);
  kv::get_response large;
  large.value = shared_bytes(std::string(much, 'v'));
  std::vector<forwarded_reply> replies{{1, large}};
  held.hold_back(replies);
  CAF_REQUIRE(held.next(0).has_value());
  CAF_CHECK_GREATER_OR_EQUAL(held.reply_bytes(), much);
  CAF_REQUIRE(held.next(0).has_value());
  CAF_CHECK_EQUAL(held.reply_bytes(), 0u);
}

CAF_TEST(what is small passes what is large but not in its own partition) {
  held_messages held;
  std::vector<peer_envelope> collected;
  collected.push_back(append(1, 1, 500 << 10));  // goes: little is on its way before it
  collected.push_back(append(2, 1, 500 << 10));  // goes too, up to the bound
  collected.push_back(append(3, 1, 500 << 10));
  collected.push_back(append(3, 2, 10));
  collected.push_back(append(3, 9, 0));  // a heartbeat
  collected.push_back(append(4, 1, 10));
  collected.push_back({partition_id{3}, raft::append_response{}});
  raft::install_snapshot_request piece;
  piece.data = shared_bytes(std::string(256 << 10, 'p'));
  collected.push_back({partition_id{5}, piece});
  held.hold_back(collected, 100 << 10);
  CAF_CHECK_EQUAL(text_of(collected), "1:1 2:1 3:9 4:1 - ");
  CAF_CHECK(held.bytes() > (500 << 10));
  CAF_CHECK(!held.next(much));

  // Later ones of a partition stand after those that wait, also where little is on its way by then.
  collected.clear();
  collected.push_back(append(3, 3, 10));
  collected.push_back(append(4, 2, 10));
  held.hold_back(collected, 0);
  CAF_CHECK_EQUAL(text_of(collected), "4:2 ");
  CAF_CHECK_EQUAL(rest_of(held), "3:1 3:2 - 3:3 ");
  CAF_CHECK_EQUAL(held.bytes(), 0u);

  // And go by themselves again afterwards.
  collected.clear();
  collected.push_back(append(3, 4, 10));
  held.hold_back(collected, 0);
  CAF_CHECK_EQUAL(text_of(collected), "3:4 ");
}

CAF_TEST(what is cleared is forgotten) {
  held_messages held;
  std::vector<peer_envelope> collected;
  collected.push_back(append(1, 1, 100 << 10));
  held.hold_back(collected, much);
  CAF_CHECK(collected.empty());
  held.clear();
  collected.push_back(append(1, 2, 10));
  held.hold_back(collected, much);
  CAF_CHECK_EQUAL(text_of(collected), "1:2 ");
}

CAF_TEST(what goes in parts is sent one after the other and what is small passes it) {
  held_messages held;
  std::vector<peer_envelope> collected;
  collected.push_back(append(1, 1, 16 << 20));
  collected.push_back(append(2, 1, 16 << 20));
  collected.push_back(append(1, 9, 0));
  collected.push_back(append(3, 1, 300 << 10));
  held.hold_back(collected, 0);
  CAF_CHECK_EQUAL(text_of(collected), "1:9 3:1 ");

  // The first one is being sent: what follows it in its partition must not arrive before it.
  auto next = held.next(0);
  CAF_REQUIRE(next.has_value());
  CAF_CHECK_EQUAL(text_of({std::get<peer_envelope>(*next)}), "1:1 ");
  collected.clear();
  collected.push_back(append(1, 2, 10));
  collected.push_back(append(3, 2, 10));
  held.hold_back(collected, 0);
  CAF_CHECK_EQUAL(text_of(collected), "3:2 ");
  CAF_CHECK_EQUAL(rest_of(held), "2:1 1:2 ");
  collected.clear();
  collected.push_back(append(1, 3, 10));
  held.hold_back(collected, 0);
  CAF_CHECK_EQUAL(text_of(collected), "1:3 ");
}

CAF_TEST(large requests that are passed on and their answers wait too) {
  held_messages held;
  std::vector<forwarded_request> requests(3);
  for (std::uint64_t i = 0; i < 3; ++i) {
    requests[i].token = i;
    requests[i].request.op = kv::set_request{.key = "k", .value = std::string(i == 1 ? 8 << 20 : 100, 'v')};
  }
  std::vector<forwarded_reply> replies{{7, kv::get_response{.is_found = true, .value = std::string(8 << 20, 'v')}}, {8, {}}};
  held.hold_back(requests);
  held.hold_back(replies);
  CAF_REQUIRE_EQUAL(requests.size(), 2u);
  CAF_CHECK_EQUAL(+requests[1].token, 2u);
  CAF_REQUIRE_EQUAL(replies.size(), 1u);
  CAF_CHECK_EQUAL(+replies[0].token, 8u);
  CAF_CHECK_GREATER(held.bytes(), std::size_t{16} << 20);
  CAF_CHECK_EQUAL(+std::get<forwarded_request>(held.next(0).value()).token, 1u);
  CAF_CHECK_EQUAL(+std::get<forwarded_reply>(held.next(0).value()).token, 7u);
  CAF_CHECK(!held.next(0));
  CAF_CHECK_EQUAL(held.bytes(), 0u);
}

CAF_TEST(the question whether entries have arrived stays behind them while a heartbeat passes) {
  held_messages held;
  std::vector collected{append(1, 5, much), append(1, 6, 10), append(1, 7, 0), append(1, 5, 0), append(2, 7, 0)};
  held.hold_back(collected, much);
  CAF_CHECK_EQUAL(text_of(collected), "1:5 2:7 ");
  CAF_CHECK_EQUAL(rest_of(held), "1:5 1:6 1:7 ");
}
