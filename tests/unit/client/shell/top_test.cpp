// The commands `top` and `user limit`: their words and their answers.
#define CAF_SUITE top
#include "caf/test/unit_test.hpp"

#include <algorithm>
#include "client/shell/language/shell_language.hpp"
#include "client/shell/output/output.hpp"

using namespace kahuna;
using namespace kahuna::shell;

namespace {

std::string limits_in(const std::string& rates) {
  const auto parsed = parse_input("user limit shop " + rates);
  if (const auto* wrong = std::get_if<kv::syntax_error>(&parsed)) return wrong->message.substr(0, 15);
  const auto& order = std::get<access_order>(std::get<request>(parsed));
  return access::text_of(std::get<access::set_limits>(order.what).limits);
}

answer sample_top() {
  const kv::load_report load{
      {{"shop", "", 600, 2048, 0, 10, 100}},
      {{"10.0.0.7", "etcd", 600, 2048, 3, 10, 100}},
      {{"a\x1b[2J", "", 600, 2048, 0, 10, 100}},
      {{"set", "a/b", "shop", "10.0.0.7", "http", 12'000, {{"queue", 2'000}, {"commit", 10'000}}, 3'000}}};
  client::cluster_overview overview;
  overview.members = {
      {.name = "n1", .address = {}, .load = load}, {.name = "n2", .address = {}}, {.name = "n3", .address = {}, .load = load}};
  overview.members[2].load->slowest[0].took_us = 11'000;
  return {.op_name = "top", .key = {}, .what = top_of(overview, 1)};
}

}  // namespace

CAF_TEST(a limit has a rate of requests or of bytes or both) {
  for (const auto* rates : {"500/s 5MiB/s", "500/s", "1500B/s", "off"}) CAF_CHECK_EQUAL(limits_in(rates), rates);
  CAF_CHECK_EQUAL(limits_in("1mb/s 7/s"), "7/s 1MiB/s");
  for (const auto* rates : {"", "500", "5k/s", "/s", "500/m", "b/s"}) CAF_CHECK_EQUAL(limits_in(rates), "expected a rate");
  CAF_CHECK_EQUAL(limits_in("0/s"), "a rate must be ");
  CAF_CHECK_EQUAL(limits_in("5/s 6/s"), "there are two r");
}

CAF_TEST(top adds up the nodes and says which are missing) {
  CAF_CHECK_EQUAL(format_answer(sample_top(), {}),
                  "user  requests/s  bytes/s  requests  bytes   refused\n"
                  "shop  20          200B     1200      4.0KiB  0\n\n"
                  "address          requests/s  bytes/s  requests  bytes   refused\n"
                  "10.0.0.7 (etcd)  20          200B     1200      4.0KiB  6\n\n"
                  "bucket    requests/s  bytes/s  requests  bytes   refused\n"
                  "a\\x1b[2J  20          200B     1200      4.0KiB  0\n\n"
                  "slowest  request  caller                   node  ago  spent in\n"
                  "12ms     set a/b  shop at 10.0.0.7 (http)  n1    3s   queue 2.0ms, commit 10ms\n\n"
                  "the last minute of 2 nodes, without n2 (no answer) 0.0ms\n");
  const auto object = json_of(sample_top());
  CAF_CHECK_EQUAL(object["missing"].dump(), R"(["n2"])");
  CAF_CHECK_EQUAL(object["addresses"].dump(), R"([{"address":"10.0.0.7","interface":"etcd","requests_per_second":20,)"
                                              R"("bytes_per_second":200,"requests":1200,"bytes":4096,"refused":6}])");
}

CAF_TEST(buckets show their bytes to people and in JSON) {
  const answer given{.op_name = "buckets", .key = {}, .what = buckets_answer{{{"a", {3, 2048}}}, {1, 5}}};
  CAF_CHECK_EQUAL(format_answer(given, {.footer = list_footer::hidden}), "a 3\n");
  CAF_CHECK_EQUAL(format_answer(given, {.footer = list_footer::hidden, .is_for_terminal = true}), "a  3  2.0KiB\n");
  CAF_CHECK_EQUAL(json_of(given)["items"].dump(), R"([{"bucket":"a","keys":3,"bytes":2048}])");
}

CAF_TEST(a line of a log has no character that a terminal obeys) {
  CAF_CHECK_EQUAL(json::to_line(json::value("\x1b[\r\x7f\xc2\x9b\xc2\xa9")), "\"\\u001b[\\r\\u007f\\u009b\xc2\xa9\"");
}

CAF_TEST(all tables fit on the screen) {
  top_answer top;
  top.load.users.resize(5);
  top.load.addresses.resize(5);
  top.load.buckets.resize(5);
  top.load.slowest.resize(5);
  top.slowest_at.resize(5);
  fit_to_screen(top, 24);
  CAF_CHECK_EQUAL(std::ranges::count(top_tables(top, false), '\n'), 20);
}
