#define CAF_SUITE addressing
#include "caf/test/unit_test.hpp"

#include <string>
#include <vector>

#include "core/routing/addressing.hpp"

using namespace kahuna;
using namespace kahuna::routing;

CAF_TEST(valid addresses are accepted) {
  struct row {
    std::string text, host;
    std::uint16_t port;
    std::string again;  // as formatted again
  };
  for (const auto& [text, host, port, again] :
       std::vector<row>{{"127.0.0.1:4870", "127.0.0.1", 4870, "127.0.0.1:4870"},
                        {"h:1", "h", 1, "h:1"},
                        {"n1.example_net-2:65535", "n1.example_net-2", 65535, "n1.example_net-2:65535"},
                        {"[::1]:4870", "::1", 4870, "[::1]:4870"},
                        {"[fe80::1%eth0.7]:4870", "fe80::1%eth0.7", 4870, "[fe80::1%eth0.7]:4870"},
                        {"[localhost]:04870", "localhost", 4870, "localhost:4870"},
                        {std::string(host_bytes_max, 'a') + ":1", std::string(host_bytes_max, 'a'), 1,
                         std::string(host_bytes_max, 'a') + ":1"}}) {
    const auto parsed = parse_endpoint(text);
    if (!parsed) CAF_FAIL(parsed.error().message);
    CAF_CHECK_EQUAL(parsed->host, host);
    CAF_CHECK_EQUAL(parsed->port, port);
    CAF_CHECK_EQUAL(parsed->text(), again);
    CAF_CHECK(is_same_endpoint(text, again));
  }
  CAF_CHECK(!is_same_endpoint("h:1", "h:2"));
  CAF_CHECK(!is_same_endpoint("h:1", "nowhere"));
}

CAF_TEST(invalid addresses are refused with the expected form) {
  const std::string example = " is not of the form HOST:PORT, e.g. 127.0.0.1:4870";
  const std::string brackets = " is not of the form HOST:PORT; an IPv6 address stands in brackets, e.g. [::1]:4870";
  const std::string port = " is not of the form HOST:PORT with a port from 1 to 65535";
  for (const auto& [text, why] : std::vector<std::pair<std::string, std::string>>{
           {"", "''" + example},
           {"h", "'h'" + example},
           {":4870", "':4870'" + example},
           {"4870", "'4870'" + example},
           {"h:", "'h:'" + port},
           {"h:0", "'h:0'" + port},
           {"h:65536", "'h:65536'" + port},
           {"h:+1", "'h:+1'" + port},
           {"h:1 ", "'h:1 '" + port},
           {"h:4870/", "'h:4870/'" + port},
           {"a b:1", "'a b:1'" + example},
           {"n4=h:1", "'n4=h:1'" + example},
           {"h,i:1", "'h,i:1'" + example},
           {"m\xfcnchen:4870", "'m?nchen:4870'" + example},
           {"h\n:1", "'h?:1'" + example},
           {"[]:1", "'[]:1'" + example},
           {"[::1:4870", "'[::1:4870'" + brackets},
           {"::1:4870", "'::1:4870'" + brackets},
           {"2001:db8::4:4870", "'2001:db8::4:4870'" + brackets},
           {"http://10.0.0.4:4870", "'http://10.0.0.4:4870' is not of the form HOST:PORT; leave out 'http://'"},
           {"http://[::1]:4870", "'http://[::1]:4870' is not of the form HOST:PORT; leave out 'http://'"},
           {std::string(300, 'a') + ":1", "'" + std::string(80, 'a') + "…'" + example}}) {
    const auto parsed = parse_endpoint(text);
    if (parsed) CAF_FAIL("taken: " << text);
    CAF_CHECK_EQUAL(parsed.error().message, why);
    CAF_CHECK(parsed.error().code == errc::invalid_argument);
  }
}

CAF_TEST(names of nodes) {
  for (const auto& name : {std::string("n1"), std::string("a.b_c-D9"), std::string(64, 'n')}) CAF_CHECK(is_node_name(name));
  for (const auto& name : {std::string(""), std::string("a b"), std::string("a/b"), std::string("n\xfc"), std::string("a:1"),
                           std::string(65, 'n')})
    CAF_CHECK(!is_node_name(name));
}
