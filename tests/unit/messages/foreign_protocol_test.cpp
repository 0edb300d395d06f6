#define CAF_SUITE foreign_protocol
#include "messages/security/foreign_protocol.hpp"

#include <string>

#include "caf/test/unit_test.hpp"

using kahuna::security::is_tls_alert;
using namespace std::string_literals;

CAF_TEST(a welcome is no alert of TLS whatever its length) {
  CAF_CHECK(is_tls_alert("\x15\x03\x03\x00\x02\x02\x28"s));
  CAF_CHECK(is_tls_alert("\x15\x03\x01\x00\x02\x02\x46"s));
  // These begin welcomes of 789 and of 66,325 bytes.
  const auto small = "\x15\x03\x00\x00\x02"s + std::string(788, 'x');
  for (const std::size_t arrived : {2u, 7u, 793u}) CAF_CHECK(!is_tls_alert(small.substr(0, arrived)));
  CAF_CHECK(!is_tls_alert("\x15\x03\x01\x00\x02"s + std::string(1000, 'x')));
}
