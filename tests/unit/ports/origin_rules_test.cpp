// Allowed origins and host names.
#define CAF_SUITE origin_rules
#include "ports/origin_rules.hpp"
#include "caf/test/unit_test.hpp"

using namespace kahuna::ports;

namespace {

const origin_rules rules{{"https://console.example"}, {"n1.example", "kahuna"}};

int status_of(const fields& head, bool is_over_tls = false) {
  const auto refused = check_origin(rules, {"GET", {"/v1/keys", {}}, head, "", {}}, is_over_tls);
  return refused ? refused->status : 200;
}

}  // namespace

CAF_TEST(requests of programs other than browsers are accepted) {
  CAF_CHECK_EQUAL(status_of({{"Host", "127.0.0.1:4871"}}), 200);
  CAF_CHECK_EQUAL(status_of({}), 200);
}

CAF_TEST(pages of other sites are refused) {
  const field host{"Host", "localhost:4871"};
  for (const std::string site : {"cross-site", "same-site"}) CAF_CHECK_EQUAL(status_of({host, {"Sec-Fetch-Site", site}}), 403);
  for (const std::string site : {"same-origin", "none"}) CAF_CHECK_EQUAL(status_of({host, {"Sec-Fetch-Site", site}}), 200);
  // In clear text browsers omit Sec-Fetch-Site.
  CAF_CHECK_EQUAL(status_of({host, {"Origin", "http://localhost:4871"}}), 200);
  CAF_CHECK_EQUAL(status_of({host, {"Origin", "http://localhost:8080"}}), 403);
  CAF_CHECK_EQUAL(status_of({host, {"Origin", "https://evil.example"}}), 403);
  CAF_CHECK_EQUAL(status_of({host, {"Origin", "null"}}), 403);
  CAF_CHECK_EQUAL(status_of({{"Origin", "null"}}), 403);
  // A proxy may have changed the Host: the browser knows better.
  CAF_CHECK_EQUAL(status_of({host, {"Origin", "https://kahuna.example"}, {"Sec-Fetch-Site", "same-origin"}}), 200);
}

CAF_TEST(an allowed origin may send requests and read answers) {
  const request asked{
      "GET", {"/", {}}, {{"Host", "x"}, {"Origin", "https://console.example"}, {"Sec-Fetch-Site", "cross-site"}}, "", {}};
  CAF_CHECK(!check_origin(rules, asked, true));
  const auto shared = sharing_fields(rules, asked);
  CAF_CHECK_EQUAL(shared.find("Access-Control-Allow-Origin").value_or(""), "https://console.example");
  const request other{"GET", {"/", {}}, {{"Origin", "https://console.example.evil"}}, "", {}};
  CAF_CHECK_EQUAL(sharing_fields(rules, other).size(), 0u);
}

CAF_TEST(a browser that asks first is told what it may send) {
  request asked{
      "OPTIONS", {"/", {}}, {{"Origin", "https://console.example"}, {"Access-Control-Request-Method", "PUT"}}, "", {}};
  CAF_CHECK(is_preflight(asked));
  asked.head.add("Access-Control-Request-Headers", "authorization,if-match");
  const auto told = preflight_fields(rules, asked);
  CAF_CHECK_EQUAL(told.find("Access-Control-Allow-Headers").value_or(""), "authorization,if-match");
  CAF_CHECK_NOT_EQUAL(told.find("Access-Control-Allow-Methods").value_or("").find("PUT"), std::string_view::npos);
  asked.method = "GET";
  CAF_CHECK(!is_preflight(asked));
}

CAF_TEST(in clear text only names of this cluster are answered) {
  for (const std::string host :
       {"localhost", "LOCALHOST:1", "10.0.0.1:4871", "[::1]:4871", "n1.example:80", "N1.Example.", "kahuna"})
    CAF_CHECK_EQUAL(host + ' ' + std::to_string(status_of({{"Host", host}})), host + " 200");
  for (const std::string host :
       {"rebound.example", "localhost.example", "n1.example.evil:4871", "1.2.3.4.evil", "", "[::1", "[::1]x"}) {
    CAF_CHECK_EQUAL(host + ' ' + std::to_string(status_of({{"Host", host}})), host + " 421");
    CAF_CHECK_EQUAL(status_of({{"Host", host}}, true), 200);  // where the certificate has the names
  }
}

CAF_TEST(names of members may come and go) {
  std::string member = "n2.example";
  origin_rules changing;
  changing.is_own_name = [&](const std::string& name) { return name == member; };
  const request asked{"GET", {"/v1/keys", {}}, {{"Host", "N3.example:4871"}}, "", {}};
  CAF_CHECK(check_origin(changing, asked, false).has_value());
  member = "n3.example";
  CAF_CHECK(!check_origin(changing, asked, false).has_value());
}
