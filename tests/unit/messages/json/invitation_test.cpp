// Reading an invitation.
#define CAF_SUITE invitation
#include "messages/json/invitation.hpp"

#include <string>

#include "caf/test/unit_test.hpp"
#include "core/base/prng.hpp"

using namespace kahuna;

namespace {

const json::invitation sample_invitation{{{"node-id", "n1"}, {"listen", "10.0.0.1:4870"}},
                                         {{"ca.crt", "authority\n"}, {"tls.crt", "own\n"}, {"tls.key", "private\n"}}};

}  // namespace

CAF_TEST(an invitation survives the ways in which files are copied) {
  const auto text = json::text_of(sample_invitation);
  std::string with_carriage_returns;
  for (const char c : text) with_carriage_returns += c == '\n' ? "\r\n" : std::string(1, c);
  for (const auto& copy : {text, with_carriage_returns, "\xef\xbb\xbf" + text})
    CAF_CHECK(json::read_invitation(copy).value() == sample_invitation);
}

CAF_TEST(a damaged invitation is refused without showing its key) {
  const auto text = json::text_of(sample_invitation);
  for (std::size_t size = 0; size + 1 < text.size(); ++size) CAF_CHECK(!json::read_invitation(text.substr(0, size)));
  for (const std::string other :
       {"[]", "7", R"({"kahuna_invitation":1,"options":{"a":1},"files":{}})", R"({"kahuna_invitation":2})"})
    CAF_CHECK(!json::read_invitation(other));
  prng dice(1);
  for (int round = 0; round < 2'000; ++round) {
    auto changed = text;
    changed[dice.below(changed.size())] = static_cast<char>(dice.below(256));
    const auto read = json::read_invitation(changed);
    CAF_REQUIRE(read || !read.error().message.contains("private"));
  }
}
