#define CAF_SUITE text
#include <cstdio>
#include <limits>

#include "caf/test/unit_test.hpp"
#include "core/base/byte_order.hpp"
#include "core/base/text/ascii.hpp"
#include "core/base/text/formatted.hpp"
#include "core/base/text/hex.hpp"
#include "core/base/text/moment.hpp"
#include "core/base/text/utf8.hpp"

using namespace kahuna;
using namespace std::string_literals;

CAF_TEST(dates are read in the forms of common programs) {
  constexpr std::uint64_t ms = 1'797'907'380'000;
  CAF_CHECK_EQUAL(write_date(ms + 7), "2026-12-22T02:43:00.007Z");
  for (const auto* text : {"2026-12-22T02:43:00Z", "2026-12-22T02:43Z", "2026-12-22 02:43:00 UTC", "2026-12-22T03:43:00+01:00",
                           "2026-12-22T03:43+01:00", "2026-12-22T03:43:00+0100", "2026-12-22 03:43:00+01",
                           "2026-12-22 03:43:00 +0100", "2026-12-21T23:13:00-03:30"})
    CAF_CHECK_EQUAL(parse_date_ms(text).value_or(0), ms);
  CAF_CHECK(parse_date_ms("2026-12-22T02:43:00.5Z") == ms + 500);
  CAF_CHECK(parse_date_ms("2026-12-22T03:43:00.250999+01:00") == ms + 250);
  CAF_CHECK(parse_date_ms("2026-12-22T02:43:59.999999999Z") == ms + 59'999);
  CAF_CHECK(parse_date_ms("9999-12-31T23:59:59Z") == 253'402'300'799'000u);
  for (auto one = ms; one < ms + 60'000; one += 13) CAF_REQUIRE(parse_date_ms(write_date(one)) == one);
}

CAF_TEST(a date that does not exist or has no zone is refused) {
  for (const auto* text : {"", "1797907380000", "2026-12-22", "2026-12-22T02:43:00", "2026-02-31T02:43:00Z",
                           "2026-13-01T02:43:00Z", "2026-12-22T24:43:00Z", "2026-12-22T02:60:00Z", "2026-12-22T02:43:61Z",
                           "2026-12-22T02:43:00Z and", "2026-12-22T02:43.5Z", "1969-12-31T23:59:59Z", "2026-12-22T02:43:00 CET",
                           "2026-12-22T02:43:00+", "2026-12-22T02:43:00 01"})
    if (parse_date_ms(text)) CAF_ERROR(text << " was accepted");
}

CAF_TEST(only well formed sequences count as UTF 8) {
  CAF_CHECK_EQUAL(utf8_sequence_bytes("ab"), 1u);
  CAF_CHECK_EQUAL(utf8_sequence_bytes("\u00e9ab"), 2u);
  CAF_CHECK_EQUAL(utf8_sequence_bytes("\U0010FFFFa"), 4u);
  for (const auto* wrong : {"\x80z", "\xc0\x80", "\xe2\x82", "\xe2\x82z", "\xed\xa0\x80", "\xf4\x90\x80\x80", "\xffzzzzzzzz"})
    CAF_CHECK_EQUAL(utf8_sequence_bytes(wrong), 0u);
  CAF_CHECK_EQUAL(valid_utf8_bytes("\u00e9z\xfcz"), 3u);
  CAF_CHECK(is_utf8("a\0"s) && !is_utf8_text("a\0"s));
  std::string text;
  for (const char32_t code : {U'\U0001F418', U'a', U'\u00e9', U'\u20ac'}) append_utf8(text, code);
  CAF_CHECK_EQUAL(text, "\U0001F418a\u00e9\u20ac");
  CAF_CHECK(first_code_point(text) == U'\U0001F418');
}

CAF_TEST(case and blanks concern only ASCII) {
  CAF_CHECK_EQUAL(to_lower("@AZ[\u00c9\xc9"), "@az[\u00c9\xc9");
  CAF_CHECK_EQUAL(to_upper("`az{\u00e9\xe9"), "`AZ{\u00e9\xe9");
  CAF_CHECK_EQUAL(std::string(stripped(" \ta b\n\r")), "a b\n");
  CAF_CHECK(stripped(" \t").empty());
}

CAF_TEST(bytes are written as digits and numbers as bytes) {
  auto text = to_hex("\0\x7f\x80\xff"s);
  append_hex_escape(text, '\xe9');
  CAF_CHECK_EQUAL(text, "007f80ff\\xe9");
  std::string bytes;
  append_number<4>(bytes, 0xff020304);
  append_number<2, little_endian>(bytes, 0x8006);
  CAF_CHECK_EQUAL(to_hex(bytes), "ff0203040680");
  std::string_view rest = bytes;
  CAF_CHECK_EQUAL(take_number<4>(rest), 0xff020304u);
  CAF_CHECK((load_number<2, little_endian>(rest.data()) == 0x8006));
}

// Scripts in Lua store such numbers.
CAF_TEST(numbers with a precision are written as by printf) {
  using limits = std::numeric_limits<double>;
  for (const double number :
       {0.0, -0.0, 0.1, 1e-5, 3.0, 1e14, 1e17, 123456789.125, limits::denorm_min(), -limits::infinity(), -limits::quiet_NaN()})
    for (const int digits : {14, 17}) {
      char text[32];
      std::snprintf(text, sizeof text, "%.*g", digits, number);
      CAF_CHECK_EQUAL(formatted("{:.{}g}", number, digits), std::string(text));
    }
}
