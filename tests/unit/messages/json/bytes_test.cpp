#define CAF_SUITE json_bytes
#include "messages/json/bytes.hpp"

#include <utility>
#include <vector>

#include "caf/test/unit_test.hpp"
#include "core/base/prng.hpp"
#include "core/base/text/utf8.hpp"
#include "messages/json/elements.hpp"

using namespace kahuna;
using namespace kahuna::json;

CAF_TEST(well formed utf8 is told from other bytes) {
  for (const auto* good : {"", "a", "\x7f", "\xc2\x80", "\xdf\xbf", "\xe0\xa0\x80", "\xed\x9f\xbf", "\xee\x80\x80",
                           "\xef\xbf\xbf", "\xf0\x90\x80\x80", "\xf4\x8f\xbf\xbf"})
    CAF_CHECK(is_utf8(good));
  for (const auto* bad :
       {"\x80", "\xbf", "\xc1\xbf", "\xc2", "\xc2\x41", "\xe0\x9f\xbf", "\xed\xa0\x80", "\xef\xbf", "\xf0\x8f\xbf\xbf",
        "\xf4\x90\x80\x80", "\xf5\x80\x80\x80", "a\xff", "\xe2\x82\x41", "\xf0\x9f\x98\x41"})
    CAF_CHECK(!is_utf8(bad));
}

CAF_TEST(base64 as in the test vectors of RFC 4648) {
  const std::vector<std::pair<std::string, std::string>> table{{"", ""},
                                                               {"f", "Zg=="},
                                                               {"fo", "Zm8="},
                                                               {"foo", "Zm9v"},
                                                               {"foob", "Zm9vYg=="},
                                                               {"fooba", "Zm9vYmE="},
                                                               {"foobar", "Zm9vYmFy"},
                                                               {"\xff\xfe\xfb", "//77"}};
  for (const auto& [bytes, text] : table) {
    CAF_CHECK_EQUAL(to_base64(bytes), text);
    CAF_CHECK(from_base64(text) == bytes);
    CAF_CHECK(from_base64(text.substr(0, text.find('='))) == bytes);
  }
  for (const auto* wrong : {"Z", "Zg=g", "Zm 9v", "Zm9vY", "Zm_v"}) CAF_CHECK(!from_base64(wrong));
  for (const auto* wrong : {"Zg..", "Zg\n", " Zg==", "Zg== ", "Zm9v\r\n", "=Zg"}) CAF_CHECK(!from_base64(wrong));
  for (const auto* text : {"QQ", "QQ=", "QQ==", "QR=="}) CAF_CHECK(from_base64(text) == "A");
  CAF_CHECK_EQUAL(to_base64url("\xfb\xff"), "-_8");
  CAF_CHECK(from_base64url("-_8") == "\xfb\xff");
  for (const auto* wrong : {"-_8=", "-_8.", "+/8", "-_ 8", "Z"}) CAF_CHECK(!from_base64url(wrong));
}

CAF_TEST(any bytes are read back from an object) {
  constexpr std::uint64_t seed = 71'004;
  prng dice(seed);
  for (int round = 0; round < 2000; ++round) {
    std::string bytes(dice.below(9), '\0');
    for (auto& c : bytes) c = static_cast<char>(dice.chance(1, 2) ? dice.below(256) : dice.below(128));
    value written;
    put_bytes(written, "v", bytes);
    const auto line = to_line(written);
    const auto read = read_elements(line);
    CAF_REQUIRE(std::holds_alternative<element_list>(read));
    const auto& fields = std::get<element_list>(read);
    CAF_REQUIRE(fields.bytes_of("v") == bytes);
    CAF_REQUIRE((fields.find("v") != nullptr) == is_utf8(bytes));
  }
}

CAF_TEST(a line is what the library would write with all control characters escaped) {
  prng random(1);
  const auto some_text = [&] {
    std::string text;
    for (auto left = random.below(12); left != 0; --left)
      text += random.chance(1, 8) ? "\xe2\x82\xac"
                                  : std::string(1, static_cast<char>(random.below(random.chance(1, 20) ? 256 : 128)));
    return text;
  };
  for (int round = 0; round < 2000; ++round) {
    value object;
    object[some_text()] = some_text();
    object["list"] = {random.next(), static_cast<std::int64_t>(random.next()), 0.1 * round, nullptr, round % 2 == 0,
                      some_text()};
    object["nested"][some_text()] = value::array({value::array(), value::object()});
    auto expected = object.dump(-1, ' ', false, value::error_handler_t::replace);
    for (int code = 0x7f; code < 0xa0; ++code) {
      const auto plain = (code == 0x7f ? "" : "\xc2") + std::string(1, static_cast<char>(code));
      const auto escape = std::string("\\u00") + "0123456789abcdef"[code >> 4] + "0123456789abcdef"[code & 15];
      for (auto at = expected.find(plain); at != std::string::npos; at = expected.find(plain))
        expected.replace(at, plain.size(), escape);
    }
    CAF_REQUIRE_EQUAL(to_line(object), expected);
  }
}
