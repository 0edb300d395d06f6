// etcd's messages as JSON, its table of methods, and its errors.
#define CAF_SUITE etcd_messages
#include "caf/test/unit_test.hpp"

#include "core/etcd/messages.hpp"
#include "ports/common/json_messages.hpp"
#include "ports/common/protocol_forms.hpp"
#include "ports/etcd/grpc_call.hpp"
#include "ports/etcd/json_call.hpp"
#include "ports/etcd/methods.hpp"

using namespace kahuna;
using namespace kahuna::etcd;
using ports::common::from_json;
using ports::common::json_of;
using std::chrono::milliseconds;

CAF_TEST(messages are written as etcd writes them) {
  range_response answer;
  answer.header = response_header{1, 2, 300, 4};
  answer.kvs.push_back({"k", 5, 6, 1, std::string("\0\xff", 2), 0});
  answer.count = 1;
  CAF_CHECK_EQUAL(json_of(answer),
                  R"({"header":{"cluster_id":"1","member_id":"2","revision":"300","raft_term":"4"},"kvs":[{"key":"aw==",)"
                  R"("create_revision":"5","mod_revision":"6","version":"1","value":"AP8="}],"count":"1"})");
  txn_response txn;
  txn.succeeded = true;
  txn.responses.emplace_back().response_txn = std::make_unique<txn_response>();
  txn.responses.back().response_txn->header.emplace();
  CAF_CHECK_EQUAL(json_of(txn), R"({"succeeded":true,"responses":[{"response_txn":{"header":{}}}]})");
  watch_response told;
  told.cancel_reason.value = "no \"range\"\n";
  told.events.push_back({event_type::deleted, key_value{.key = "k"}, std::nullopt});
  CAF_CHECK_EQUAL(json_of(told), R"({"cancel_reason":"no \"range\"\n","events":[{"type":"DELETE","kv":{"key":"aw=="}}]})");
}

CAF_TEST(numbers and names are taken in all usual forms) {
  const auto read =
      from_json<range_request>(R"( {"key":"aw", "rangeEnd":"bA==", "limit":"3", "revision":4, "sort_order":"DESCEND",)"
                               R"("sort_target":3, "keys_only":true, "max_mod_revision":null, "new_field":[{}]} )");
  CAF_REQUIRE(read.has_value());
  CAF_CHECK_EQUAL(read->key + read->range_end, "kl");
  CAF_CHECK_EQUAL(read->limit + read->revision, 7);
  CAF_CHECK(read->sort_order == sort_order::descend && read->sort_target == sort_target::mod && read->keys_only);
  CAF_CHECK_EQUAL(from_json<range_request>(R"({"limit":1e1})").value_or(range_request{}).limit, 10);
  const auto txn = from_json<txn_request>(R"({"compare":[{"key":"aw==","target":"CREATE","createRevision":0}],)"
                                          R"("success":[{"requestTxn":{"failure":[{"request_put":{"key":"aw=="}}]}}]})");
  CAF_REQUIRE(txn.has_value());
  CAF_CHECK(txn->compare.front().create_revision == 0);
  CAF_CHECK_EQUAL(txn->success.front().request_txn->failure.front().request_put->key, "k");
  for (const char* wrong :
       {"", "[]", "7", "{\"key\":7}", "{\"key\":\"*\"}", "{\"limit\":\"x\"}", "{\"limit\":1.5}", "{\"keys_only\":1}",
        "{\"sort_order\":\"UP\"}", "{\"key\":\"aw==\"", "{\"limit\":\"99999999999999999999\"}"})
    CAF_CHECK(!from_json<range_request>(wrong).has_value());
}

CAF_TEST(a body may have several messages) {
  const auto values = [](std::string_view body) {
    const auto found = ports::etcd::messages_in(*ports::etcd::find_json("/watch"), body);
    return found ? static_cast<int>(found->size()) : -1;
  };
  CAF_CHECK_EQUAL(values(""), 0);
  CAF_CHECK_EQUAL(values(" {\"a\":\"}{\\\"\"}\n{} "), 2);
  CAF_CHECK_EQUAL(values("{"), -1);
  CAF_CHECK_EQUAL(values("}"), -1);
  CAF_CHECK_EQUAL(values("1"), -1);
}

CAF_TEST(a body is refused with the limit that it exceeds) {
  const auto outcome = [](const char* path, const std::string& body) {
    const auto messages = ports::etcd::messages_in(*ports::etcd::find_json(path), body);
    return messages ? std::to_string(messages->size()) : messages.error().message;
  };
  const auto times = [](std::size_t count, std::string_view text) {
    std::string all;
    while (count-- != 0) all += text;
    return all;
  };
  CAF_CHECK_EQUAL(outcome("/watch", times(8'192, "{}")), "8192");
  CAF_CHECK_EQUAL(outcome("/watch", times(8'193, "{}")),
                  "the body has more than 8,192 messages; send them in several requests");
  CAF_CHECK_EQUAL(outcome("/kv/txn", R"({"compare":[{})" + times(16'383, ",{}") + "]}"), "1");
  CAF_CHECK_EQUAL(outcome("/kv/txn", R"({"compare":[{})" + times(16'384, ",{}") + "]}"),
                  "the lists of the body have more than 16,384 items; send fewer");
  CAF_CHECK_EQUAL(outcome("/kv/range", R"({"x":)" + times(999, "[") + times(999, "]") + "}"), "1");
  CAF_CHECK_EQUAL(outcome("/kv/range", R"({"x":)" + times(1'000, "[") + times(1'000, "]") + "}"),
                  "more than 1000 lists or objects are nested");
  const auto nested = [&](std::size_t txns) {
    return times(txns, R"({"success":[{"request_txn":)") + "{}" + times(txns, "}]}");
  };
  CAF_CHECK_EQUAL(outcome("/kv/txn", nested(150)), "1");
  CAF_CHECK_EQUAL(outcome("/kv/txn", nested(151)), "more than 300 messages are nested");
  CAF_CHECK_EQUAL(outcome("/kv/range", R"({"key":7,"x":")" + times(2'000, "[") + "\"}"),
                  "the body is not a JSON request of this method");
}

CAF_TEST(methods are found by both of their names) {
  const auto* range = ports::etcd::find_grpc("/etcdserverpb.KV/Range");
  CAF_REQUIRE(range != nullptr);
  CAF_CHECK(ports::etcd::find_json("/kv/range") == range);
  CAF_CHECK(ports::etcd::find_json("/kv/lease/revoke") == ports::etcd::find_grpc("/etcdserverpb.Lease/LeaseRevoke"));
  CAF_CHECK(ports::etcd::find_json("") == nullptr);
  CAF_CHECK(ports::etcd::find_grpc("/etcdserverpb.Auth/AuthEnable") == nullptr);
  CAF_CHECK(ports::etcd::why_not_served("/etcdserverpb.Auth/AuthEnable").has_value());
  CAF_CHECK(!ports::etcd::why_not_served("/other.Service/Method").has_value());
  auto items_left = ports::common::items_max;
  const auto order =
      ports::etcd::find_json("/watch")->message_of(R"({"create_request":{"key":"aw==","filters":["NODELETE"]}})", items_left);
  CAF_CHECK_EQUAL(order.value_or(""), std::string("\x0a\x06\x0a\x01k\x2a\x01\x01", 8));
}

CAF_TEST(errors have the codes that clients expect) {
  const auto told = [](const error& why) {
    const auto how = ports::etcd::status_of(why);
    return std::to_string(static_cast<int>(how.code)) + " " + std::to_string(ports::etcd::http_status_of(how.code)) + " " +
           how.message;
  };
  CAF_CHECK_EQUAL(told(error_of(failure::lease_not_found)), "5 404 etcdserver: requested lease not found");
  CAF_CHECK_EQUAL(told(error_of(failure::compacted)), "11 400 etcdserver: mvcc: required revision has been compacted");
  CAF_CHECK_EQUAL(told(error_of(failure::user_name_empty)), "3 400 etcdserver: user name is empty");
  CAF_CHECK_EQUAL(told({errc::unavailable, "x"}), "14 503 etcdserver: no leader");
  CAF_CHECK_EQUAL(told({errc::permission_denied, "x"}), "7 403 etcdserver: permission denied");
  CAF_CHECK_EQUAL(ports::etcd::to_json({ports::etcd::grpc_code::not_found, "no"}), R"({"error":"no","message":"no","code":5})");
}

CAF_TEST(a timeout has a unit) {
  CAF_CHECK(ports::common::timeout_in("250m") == milliseconds(250));
  CAF_CHECK(ports::common::timeout_in("2S") == milliseconds(2'000));
  CAF_CHECK(ports::common::timeout_in("1500u") == milliseconds(1));
  for (const char* wrong : {"", "S", "5", "-1S", "1234567890S", "1s"}) CAF_CHECK(!ports::common::timeout_in(wrong).has_value());
}
