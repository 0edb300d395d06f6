// What the gateway knows of a request before it is evaluated.
#define CAF_SUITE request_summary
#include "core/api/request_summary.hpp"

#include <optional>
#include <string>
#include <utility>

#include "caf/test/unit_test.hpp"
#include "core/etcd/messages.hpp"

using namespace kahuna;
using namespace kahuna::kv;

namespace {

constexpr std::size_t mib = 1 << 20;

operation set_of(std::size_t bytes) { return set_request{.key = "k", .value = shared_bytes(std::string(bytes, 'v'))}; }
operation step_of(transaction_step step) { return transaction_request{{}, 1, 0, std::move(step)}; }
operation script_of(const char* text) { return step_of(script_step{.text = text}); }

operation range_to(std::string end) {
  return etcd_read_request{etcd_method::range,
                           protobuf::encode(etcd::range_request{.key = "a/1", .range_end = std::move(end)})};
}

// The keys of the puts count from 0, and begin anew after `keys`.
operation txn_of(int puts, const etcd::put_request& put, int keys = 1000) {
  etcd::txn_request txn;
  for (int i = 0; i < puts; ++i) txn.success.emplace_back().request_put.emplace(put).key = "b/" + std::to_string(i % keys);
  return etcd_write_request{etcd_method::txn, protobuf::encode(txn)};
}

std::size_t count(const operation& op) { return request_summary(op).operations; }

std::string subject(const operation& op) {
  const auto found = request_summary(op).subject;
  return std::string(found.name()) + " in " + std::string(found.bucket());
}

// Requests with and without a summary have to cost the same.
bool is_of_class(const operation& op, cost_class kind) {
  const auto cost = request_summary(op).cost;
  return cost.kind == kind && cost_of(op).kind == kind && cost_of(op).stored_bytes == cost.stored_bytes;
}

}  // namespace

CAF_TEST(the summary of a set or a get allocates no list) {
  for (const auto& op : {set_of(10), operation(get_request{.key = "k"})}) {
    const request_summary summary(op);
    CAF_CHECK_EQUAL(summary.names.capacity() + summary.ranges.capacity(), 0U);
  }
}

CAF_TEST(the names of a script come with their access) {
  const auto names = request_summary(script_of("GET a SET b 1")).names;
  CAF_REQUIRE_EQUAL(names.size(), 2U);
  CAF_CHECK(names[0].name == "a" && names[0].is_read && !names[0].is_written);
  CAF_CHECK(names[1].name == "b" && !names[1].is_read && names[1].is_written);
}

CAF_TEST(the ranges of an etcd message stay valid with any copy of the request) {
  std::optional<operation> first = txn_of(2, {.prev_kv = true});
  const request_summary summary(*first);
  const auto copy = *first;
  first.reset();
  CAF_REQUIRE_EQUAL(summary.ranges.size(), 2U);
  const auto& range = summary.ranges[1];
  const auto message = std::get<etcd_write_request>(copy).message.view();
  CAF_REQUIRE(range.first.data() == message.data() + message.find("b/1"));
  CAF_CHECK(range.first == "b/1" && range.is_read && range.is_written);
}

CAF_TEST(a malformed etcd message names nothing) {
  const operation op = etcd_write_request{etcd_method::put, "\n\1k\x12\7v"};
  CAF_CHECK(request_summary(op).ranges.empty());
  CAF_CHECK_EQUAL(subject(op), " in ");
  CAF_CHECK_EQUAL(count(op), 1U);
}

CAF_TEST(each operation of a request counts) {
  CAF_CHECK_EQUAL(count(get_request{.key = "a"}), 1U);
  CAF_CHECK_EQUAL(count(step_of(commit_step{})), 1U);
  CAF_CHECK_EQUAL(count(step_of(run_and_commit_step{std::vector<step_operation>(300, set_request{.key = "a"})})), 300U);
  CAF_CHECK_EQUAL(count(script_of("GET a SET a 1 SET b 2 GET BY BUCKET c")), 3U);
  CAF_CHECK_EQUAL(count(txn_of(7, {}, 5)), 5U);
  CAF_CHECK_EQUAL(count(restore_request{.keys = std::vector<listed_key>(4)}), 4U);
  const auto redis = [](std::size_t keys, std::size_t commands) {
    return step_of(redis_step{.keys = std::vector<redis_key>(keys), .commands = std::vector<redis_command>(commands)});
  };
  CAF_CHECK_EQUAL(count(redis(6, 2)), 6U);
  CAF_CHECK_EQUAL(count(redis(2, 6)), 6U);
}

CAF_TEST(the reads by which a list keeps its history count for its prefix) {
  const timestamp moment{1};
  CAF_CHECK_EQUAL(subject(exists_request{.key = "a/m1/"}), "a/m1/ in a/m1");
  CAF_CHECK_EQUAL(subject(exists_request{.key = "m12/", .as_of = moment}), " in ");
  CAF_CHECK_EQUAL(subject(exists_request{.key = "config/m0/", .as_of = moment}), "config/ in config");
  CAF_CHECK_EQUAL(subject(exists_request{.key = "m/", .as_of = moment}), "m/ in m");
  CAF_CHECK_EQUAL(subject(exists_request{.key = "12/", .as_of = moment}), "12/ in 12");
  CAF_CHECK_EQUAL(subject(exists_request{.key = "m1/a", .as_of = moment}), "m1/a in m1");
  CAF_CHECK_EQUAL(subject(get_request{.key = "m1/"}), "m1/ in m1");
}

CAF_TEST(the subject is what a request names first) {
  CAF_CHECK_EQUAL(subject(get_request{.key = "a/b/c"}), "a/b/c in a/b");
  CAF_CHECK_EQUAL(subject(get_by_bucket_request{.bucket = "a/b"}), "a/b in a/b");
  CAF_CHECK_EQUAL(subject(holders_request{.key = lock_key("jobs/1")}), "jobs/1 in jobs");
  CAF_CHECK_EQUAL(subject(step_of(several_step{{get_request{.key = "a/1"}, get_request{.key = "b/1"}}})), "a/1 in a");
  CAF_CHECK_EQUAL(subject(script_of("GET BY BUCKET 'a/b' GET c")), "a/b in a/b");
  CAF_CHECK_EQUAL(subject(step_of(script_step{"GET @k", {{"k", "p/1"}}})), "p/1 in p");
  CAF_CHECK_EQUAL(subject(range_to("b")), "a/1 in a");
  CAF_CHECK_EQUAL(subject(txn_of(3, {})), "b/0 in b");
  CAF_CHECK_EQUAL(subject(step_of(commit_step{})), " in ");
  const std::string kept(copied_subject::bytes_max, 'k');
  CAF_CHECK_EQUAL(subject(get_request{.key = std::string(300, 'k') + "/1"}), kept + " in " + kept);
}

CAF_TEST(requests are classed by what they may cost) {
  auto ephemeral = std::get<set_request>(set_of(mib));
  ephemeral.space = durability::ephemeral;
  for (const auto& op : {set_of(10), operation(ephemeral), txn_of(8, {})}) CAF_CHECK(is_of_class(op, cost_class::small));
  for (const auto& op : {operation(get_request{.key = "k"}), range_to(""), txn_of(1, {.prev_kv = true})})
    CAF_CHECK(is_of_class(op, cost_class::read));
  for (const auto& op : {operation(get_by_bucket_request{.bucket = "b"}), range_to("b"), txn_of(9, {})})
    CAF_CHECK(is_of_class(op, cost_class::scan));
  for (const auto& op : {set_of(mib), txn_of(100, {.value = std::string(10'000, 'v')})})
    CAF_CHECK(is_of_class(op, cost_class::bulk));
  CAF_CHECK_EQUAL(cost_of(txn_of(3, {.ignore_value = true})).stored_bytes / mib, 3U);
  CAF_CHECK_EQUAL(cost_of(txn_of(100, {.ignore_value = true})).stored_bytes / mib, 4U);
}

CAF_TEST(steps and scans and writes that return values may answer much) {
  for (const auto& op : {script_of("GET a"), range_to("b"), txn_of(1, {.prev_kv = true})})
    CAF_CHECK(request_summary(op).may_answer_much);
  for (const auto& op : {set_of(10), set_of(mib), operation(get_request{.key = "k"}), range_to(""), txn_of(1, {})})
    CAF_CHECK(!request_summary(op).may_answer_much);
}

CAF_TEST(the functions of the installed header agree with the summary and return views into the request) {
  const auto script = script_of("SET \"a/b\" 1 GET \"c\"");
  const auto text = std::get<script_step>(std::get<transaction_request>(script).step).text.view();
  CAF_CHECK_EQUAL(operations_in(script), 2U);
  CAF_CHECK(subject_of(script).name == "a/b" && subject_of(script).bucket == "a");
  CAF_CHECK(subject_of(script).name.data() == text.data() + text.find("a/b"));
  const auto range = range_to("b");
  CAF_CHECK(subject_of(range).name == "a/1");
}
