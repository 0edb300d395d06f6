// The address that a node gives for its HTTP API, and those that it remembers of other nodes.
#define CAF_SUITE http_places
#include "actors/shared_addresses.hpp"
#include "caf/test/unit_test.hpp"
#include "node/node_ports.hpp"

using namespace kahuna;

CAF_TEST(the http address of a node has a host that others can reach) {
  const auto url_of = [](const std::string& http, const std::string& own_host, bool is_for_this_machine,
                         const std::string& certs = "", const std::string& advertised = "") {
    config::node_options options;
    options.http = *routing::parse_endpoint(http);
    options.certs = certs;
    options.http_advertise = advertised;
    return node::http_url(options, own_host, is_for_this_machine);
  };
  CAF_CHECK_EQUAL(url_of("127.0.0.1:4871", "127.0.0.1", true), "http://127.0.0.1:4871");
  CAF_CHECK_EQUAL(url_of("127.0.0.1:4871", "127.0.0.1", true, "certs"), "http://127.0.0.1:4871");
  CAF_CHECK_EQUAL(url_of("10.0.0.1:4871", "n1.example", false), "http://10.0.0.1:4871");
  CAF_CHECK_EQUAL(url_of("0.0.0.0:4871", "n1.example", false, "certs"), "https://n1.example:4871");
  CAF_CHECK_EQUAL(url_of("[::]:4871", "fd00::1", false), "http://[fd00::1]:4871");
  // Others would reach themselves there.
  CAF_CHECK_EQUAL(url_of("127.0.0.1:4871", "n1.example", true), "");
  CAF_CHECK_EQUAL(url_of("0.0.0.0:4871", "n1", false, "certs", "kahuna.example:443"), "https://kahuna.example:443");
  CAF_CHECK_EQUAL(url_of("127.0.0.1:4871", "n1", true, "", "https://kahuna.example"), "https://kahuna.example");
}

CAF_TEST(http addresses of members are kept until they leave) {
  routing::partition_map map;
  map.members.resize(2);
  map.members[0] = {.id = node_id{1}, .name = "n1", .address = "a:1"};
  map.members[1] = {.id = node_id{2}, .name = "n2", .address = "b:1"};
  actors::shared_addresses addresses;
  addresses.heard(node_id{1}, "http://a:2");  // not a member yet
  addresses.on_map(map);
  CAF_CHECK_EQUAL(addresses.url(node_id{1}), "");
  addresses.heard(node_id{1}, "http://a:2");
  addresses.heard(node_id{2}, "http://b:2");
  map.members.pop_back();
  addresses.on_map(map);
  const auto left = addresses.all();
  CAF_REQUIRE_EQUAL(left.size(), 1u);
  CAF_CHECK_EQUAL(left[0].node + ' ' + left[0].address + ' ' + left[0].url, "n1 a:1 http://a:2");
  CAF_CHECK_EQUAL(addresses.url(node_id{2}), "");
}
