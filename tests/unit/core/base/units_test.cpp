#define CAF_SUITE units
#include "core/base/text/units.hpp"

#include <limits>
#include <string>
#include <utility>
#include <vector>

#include "caf/test/unit_test.hpp"
#include "core/base/text/moment.hpp"
#include "core/base/text/nearest_word.hpp"

using namespace kahuna;

CAF_TEST(times) {
  const std::vector<std::pair<std::string, std::int64_t>> table{{"0", 0},
                                                                {"60", 60},
                                                                {"-5", -5},
                                                                {"500ms", 500},
                                                                {"60s", 60'000},
                                                                {"60S", 60'000},
                                                                {"5m", 300'000},
                                                                {"1h30m", 5'400'000},
                                                                {"1.5s", 1500},
                                                                {"0.25h", 900'000},
                                                                {"7d", 604'800'000},
                                                                {"2w", 1'209'600'000},
                                                                {"-2s", -2000},
                                                                {"90min", 5'400'000},
                                                                {"7 days", 604'800'000},
                                                                {"1 Hour 30 MIN", 5'400'000},
                                                                {"5MS", 5},
                                                                {"2sec", 2000}};
  for (const auto& [text, ms] : table)
    CAF_CHECK_EQUAL(text + " " + std::to_string(parse_duration_ms(text).value_or(-99)), text + " " + std::to_string(ms));
  for (const std::string text : {"", "s", "-", "5 5s", " 5s", "5 ", "1M", "1h30M", "6 months", "5x", "5s6", "1.5", ".5s", "1.s",
                                 "--5s", "+5", "99999999999999999999", "9223372036854775807s"})
    if (parse_duration_ms(text)) CAF_ERROR("a time: " << text);
}

CAF_TEST(a time in months gets advice) {
  for (const std::string text : {"1M", "1h30M", "-6 M"}) CAF_CHECK(advice_on_time(text).starts_with("; M could mean"));
  for (const std::string text : {"1y", "6 Months"}) CAF_CHECK(advice_on_time(text).starts_with("; months and years"));
  for (const std::string text : {"", "M", "1m", "5x", "may"}) CAF_CHECK_EQUAL(advice_on_time(text), "");
}

CAF_TEST(a limit of age always needs a unit) {
  for (const std::string text : {"1", "7", "30", "59999", "604800", "3600000", "31536000", "604800000"})
    CAF_CHECK(why_age_needs_unit(text).has_value());
  for (const std::string text : {"0", "7d", "7ms", "30s", "off", "-7", ""}) CAF_CHECK(!why_age_needs_unit(text));
}

CAF_TEST(a time needs a unit if it may mean seconds) {
  for (const std::string text :
       {"1", "60", "600", "999", "1800", "3600", "18000", "36000", "86400", "604800", "2592000", "31536000"})
    CAF_CHECK(why_unit_is_needed(text).value_or("").ends_with("; write " + text + "s or " + text + "ms"));
  for (const std::string text :
       {"0", "1000", "1500", "3000", "10000", "30000", "60000", "180000", "3600000", "86400000", "60s", "-5"})
    CAF_CHECK(!why_unit_is_needed(text));
}

CAF_TEST(sizes) {
  const std::vector<std::pair<std::string, std::uint64_t>> table{{"0", 0},
                                                                 {"1024", 1024},
                                                                 {"2KiB", 2048},
                                                                 {"2 MiB", 2 << 20},
                                                                 {"256mb", 256 << 20},
                                                                 {"1g", 1 << 30},
                                                                 {"1TiB", std::uint64_t{1} << 40}};
  for (const auto& [text, bytes] : table) CAF_CHECK_EQUAL(parse_bytes(text).value_or(99), bytes);
  for (const std::string text : {"", "MiB", "-1", "1.5MiB", "1 x", "1 MiBs", "1MB/s", "99999999999999GiB"})
    if (parse_bytes(text)) CAF_ERROR("a size: " << text);
}

CAF_TEST(the nearest word) {
  const std::vector<std::string_view> known{"get", "set", "delete", "exists"};
  const std::vector<std::pair<std::string, std::string>> table{
      {"gte", "get"},     {"gett", "get"}, {"delte", "delete"}, {"exist", "exists"}, {"x", ""},
      {"frobnicate", ""}, {"", ""},        {"dletee", "delete"}};
  for (const auto& [word, expected] : table)
    CAF_CHECK_EQUAL(word + " " + std::string(nearest_word(word, known)), word + " " + expected);
  CAF_CHECK(nearest_word(std::string(1'000'000, 'a'), known).empty());
}

CAF_TEST(a Unix time is formatted in UTC) { CAF_CHECK_EQUAL(format_utc(1'709'251'199'999, "%F %T"), "2024-02-29 23:59:59"); }
