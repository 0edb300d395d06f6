#define CAF_SUITE cli_output
#include "client/shell/output/output.hpp"

#include <chrono>
#include <nlohmann/json.hpp>
#include <tuple>

#include "caf/test/unit_test.hpp"
#include "core/base/prng.hpp"
#include "core/base/text/utf8.hpp"
#include "messages/json/bytes.hpp"

using namespace kahuna;
using namespace kahuna::shell;
using namespace std::chrono_literals;
using namespace std::string_literals;

namespace {

constexpr timestamp stamp{115596328968060933};

std::string console(const answer& a, list_footer footer = list_footer::shown) {
  return format_answer(a, {output_format::console, footer});
}
std::string json_line(const answer& a) { return format_answer(a, {output_format::json, list_footer::shown}); }

answer answered(std::string op_name, outcome what, std::chrono::microseconds elapsed = 12ms) {
  return {std::move(op_name), "k", std::move(what), elapsed};
}

client::key_list two_keys() {
  return {.items = {{.key = "services/auth/instance-1", .value = "node1", .revision = 0, .expires_at_ms = 7, .modified = stamp},
                    {.key = "services/auth/\xff", .value = "no\nde2\\", .revision = 4, .expires_at_ms = 0, .modified = stamp}},
          .has_more = false};
}

}  // namespace

CAF_TEST(times have a decimal under ten milliseconds) {
  const std::vector<std::pair<std::chrono::microseconds, std::string>> table{
      {0us, "0.0ms"},     {49us, "0.0ms"},    {50us, "0.1ms"},     {1900us, "1.9ms"},    {9949us, "9.9ms"},
      {9950us, "10ms"},   {10'000us, "10ms"}, {10'499us, "10ms"},  {10'500us, "11ms"},   {11ms, "11ms"},
      {999'999us, "1000ms"}, {5000ms, "5000ms"}};
  for (const auto& [elapsed, expected] : table) CAF_CHECK_EQUAL(format_elapsed(elapsed), expected);
}

CAF_TEST(console lines of one key) {
  CAF_CHECK_EQUAL(console(answered("set", kv::set_response{true, 3, stamp}, 11ms)), "r3 set 11ms\n");
  CAF_CHECK_EQUAL(console(answered("set", kv::set_response{false, 3, {}})), "r3 not set 12ms\n");
  CAF_CHECK_EQUAL(console(answered("set", kv::set_response{false, -1, {}})), "r-1 not set 12ms\n");
  CAF_CHECK_EQUAL(console(answered("get", kv::get_response{true, 0, "my-value", 0, stamp}, 13ms)), "r0 my-value 13ms\n");
  CAF_CHECK_EQUAL(console(answered("get", kv::get_response{})), "r-1 not found 12ms\n");
  CAF_CHECK_EQUAL(console(answered("exists", kv::exists_response{true, 0, 0, stamp}, 13ms)), "r0 exists 13ms\n");
  CAF_CHECK_EQUAL(console(answered("exists", kv::exists_response{})), "r-1 not found 12ms\n");
  CAF_CHECK_EQUAL(console(answered("delete", kv::delete_response{true, 0, stamp}, 8ms)), "r0 deleted 8.0ms\n");
  CAF_CHECK_EQUAL(console(answered("delete", kv::delete_response{})), "r-1 not found 12ms\n");
  CAF_CHECK_EQUAL(console(answered("extend", kv::extend_response{true, 0, stamp}, 13ms)), "r0 extended 13ms\n");
  CAF_CHECK_EQUAL(console(answered("extend", kv::extend_response{})), "r-1 not found 12ms\n");
  CAF_CHECK_EQUAL(console(answered("set", error{errc::timeout, "no\nanswer from C:\\node"})),
                  "error: timeout: no\\nanswer from C:\\node\n");
}

CAF_TEST(a raw answer is its value alone) {
  const auto raw = [](outcome what, bool is_for_terminal = false) {
    return format_answer(answered("", std::move(what)),
                         {.footer = list_footer::hidden, .is_for_terminal = is_for_terminal, .is_raw = true});
  };
  CAF_CHECK_EQUAL(raw(kv::get_response{true, 0, "two\nlines\n\xff", 0, stamp}), "two\nlines\n\xff");
  CAF_CHECK_EQUAL(raw(kv::add_response{true, 4, stamp, -7}), "-7");
  CAF_CHECK_EQUAL(raw(count_answer{1204}), "1204");
  CAF_CHECK_EQUAL(raw(locked_answer{stamp, nullptr}), "115596328968060933");
  CAF_CHECK_EQUAL(raw(ttl_answer{true, 0, 7, 59'800}), "59800");
  CAF_CHECK_EQUAL(raw(ttl_answer{true, 0, 7, 0}), "1");
  CAF_CHECK_EQUAL(raw(ttl_answer{true, 0, 0, 0}), "0");
  CAF_CHECK_EQUAL(raw(count_answer{3}, true), "3\n");
  CAF_CHECK_EQUAL(raw(error{errc::timeout, "late"}), "error: timeout: late\n");
}

CAF_TEST(console lists) {
  const std::string lines = "r0 services/auth/instance-1 node1\nr4 services/auth/\\xff no\\nde2\\\\\n";
  const auto list = [](client::key_list keys) { return answer{"get by bucket", std::nullopt, std::move(keys), 12ms}; };
  CAF_CHECK_EQUAL(console(list(two_keys())), lines + "2 keys 12ms\n");
  CAF_CHECK_EQUAL(console(list(two_keys()), list_footer::hidden), lines);
  CAF_CHECK_EQUAL(console(list({})), "0 keys 12ms\n");
  CAF_CHECK_EQUAL(console(list({}), list_footer::hidden), "");
  auto cut = two_keys();
  cut.items.pop_back();
  cut.has_more = true;
  CAF_CHECK_EQUAL(console(list(cut)), "r0 services/auth/instance-1 node1\n1 key 12ms more\n");
}

CAF_TEST(what a terminal could obey is escaped) {
  const std::vector<std::pair<std::string, std::string>> table{
      {"", ""},
      {"plain text", "plain text"},
      {"a\nb\tc\rd\\e", R"(a\nb\tc\rd\\e)"},
      {"\x1b[2J\x07\x7f\0"s, R"(\x1b[2J\x07\x7f\x00)"},
      {"caf\xc3\xa9 \xe2\x82\xac \xf0\x9f\x98\x80", "caf\xc3\xa9 \xe2\x82\xac \xf0\x9f\x98\x80"},
      {"\xc2\x9b", R"(\xc2\x9b)"},           // U+009B is another way to say ESC [
      {"\xc2\xa0", "\xc2\xa0"},
      {"\xff\xfe", R"(\xff\xfe)"},
      {"\xe2\x82", R"(\xe2\x82)"},           // cut short
      {"\xc0\xaf", R"(\xc0\xaf)"},           // overlong
      {"\"'`", "\"'`"},
  };
  for (const auto& [bytes, expected] : table) CAF_CHECK_EQUAL(escape_text(bytes), expected);
}

CAF_TEST(json of one key) {
  CAF_CHECK_EQUAL(json_line(answered("set", kv::set_response{true, 3, stamp}, 1900us)),
                  R"({"op":"set","key":"k","status":"set","revision":3,"modified":"115596328968060933","elapsed_ms":1.9})"
                  "\n");
  CAF_CHECK_EQUAL(json_line(answered("eset", kv::set_response{false, 3, {}}, 1200us)),
                  R"({"op":"eset","key":"k","status":"not set","revision":3,"elapsed_ms":1.2})"
                  "\n");
  CAF_CHECK_EQUAL(json_line(answered("get", kv::get_response{true, 3, "v", 1763860000123, timestamp{65}}, 800us)),
                  R"({"op":"get","key":"k","status":"found","value":"v","revision":3,"expires":1763860000123,)"
                  R"("modified":"65","elapsed_ms":0.8})"
                  "\n");
  CAF_CHECK_EQUAL(json_line(answered("get", kv::get_response{true, 3, "", 0, timestamp{65}}, 800us)),
                  R"({"op":"get","key":"k","status":"found","value":"","revision":3,"modified":"65","elapsed_ms":0.8})"
                  "\n");
  CAF_CHECK_EQUAL(json_line(answered("get", kv::get_response{}, 800us)),
                  R"({"op":"get","key":"k","status":"not found","revision":-1,"elapsed_ms":0.8})"
                  "\n");
  CAF_CHECK_EQUAL(json_line(answered("exists", kv::exists_response{true, 2, 0, stamp}, 12ms)),
                  R"({"op":"exists","key":"k","status":"exists","revision":2,"elapsed_ms":12.0})"
                  "\n");
  CAF_CHECK_EQUAL(json_line(answered("delete", kv::delete_response{true, 2, timestamp{65}})),
                  R"({"op":"delete","key":"k","status":"deleted","revision":2,"modified":"65","elapsed_ms":12.0})"
                  "\n");
  CAF_CHECK_EQUAL(json_line(answered("delete", kv::delete_response{})),
                  R"({"op":"delete","key":"k","status":"not found","revision":-1,"elapsed_ms":12.0})"
                  "\n");
  CAF_CHECK_EQUAL(json_line(answered("extend", kv::extend_response{true, 2, timestamp{65}})),
                  R"({"op":"extend","key":"k","status":"extended","revision":2,"modified":"65","elapsed_ms":12.0})"
                  "\n");
}

CAF_TEST(locks and sessions) {
  const auto about = [](std::string op_name, outcome what) { return answer{std::move(op_name), std::nullopt, std::move(what), 1100us, "db"}; };
  const timestamp token{117669005913030658};
  const std::vector<kv::lock_holder> holders{{token, "worker 1"}};
  const std::string listed = R"("holders":[{"token":"117669005913030658","note":"worker 1","shared":false}],"elapsed_ms":1.1})";
  const std::vector<std::tuple<answer, std::string, std::string>> table{
      {about("lock", locked_answer{token, nullptr}), "locked 117669005913030658 1.1ms",
       R"({"op":"lock","name":"db","status":"locked","token":"117669005913030658","elapsed_ms":1.1})"},
      {about("lock", busy_answer{holders}), "busy 1.1ms", R"({"op":"lock","name":"db","status":"busy",)" + listed},
      {about("lock", busy_answer{}), "busy 1.1ms", R"({"op":"lock","name":"db","status":"busy","holders":[],"elapsed_ms":1.1})"},
      {about("holders", holders_answer{holders}), "held 117669005913030658 worker 1", R"({"op":"holders","name":"db","status":"held",)" + listed},
      {about("observe", holders_answer{}), "free", R"({"op":"observe","name":"db","status":"free","holders":[],"elapsed_ms":1.1})"},
      {about("unlock", kv::release_response{true}), "unlocked 1.1ms", R"({"op":"unlock","name":"db","status":"unlocked","elapsed_ms":1.1})"},
      {about("unlock", kv::release_response{}), "not held 1.1ms", R"({"op":"unlock","name":"db","status":"not held","elapsed_ms":1.1})"},
      {about("relock", kv::relock_response{true, 7}), "relocked 1.1ms", R"({"op":"relock","name":"db","status":"relocked","expires":7,"elapsed_ms":1.1})"},
  };
  for (const auto& [told, text, json] : table) {
    CAF_CHECK_EQUAL(console(told), text + "\n");
    CAF_CHECK_EQUAL(json_line(told), json + "\n");
  }
  const output_style for_people{.is_for_terminal = true};
  CAF_CHECK_EQUAL(format_answer(about("lock", busy_answer{holders}), for_people), "busy held by worker 1 1.1ms\n");
  CAF_CHECK_EQUAL(format_answer(about("lock", busy_answer{{{token, ""}, {token, "b"}, {token, "c"}}}), for_people),
                  "busy held by token 117669005913030658 and 2 more 1.1ms\n");
  CAF_CHECK_EQUAL(format_answer(about("lock", busy_answer{}), for_people), "busy 1.1ms\n");
  const answer open{"session", std::nullopt, session_answer{client::session_certainty::sure, 0x9f3c27b1e0d4a655, 10s}, 100us};
  CAF_CHECK_EQUAL(console(open), "session 9f3c27b1e0d4a655 10000ms 0.1ms\n");
  CAF_CHECK_EQUAL(json_line(open), R"({"op":"session","status":"open","session":"9f3c27b1e0d4a655","ttl_ms":10000,"elapsed_ms":0.1})" "\n");
  const answer closed{"session", std::nullopt, session_answer{client::session_certainty::closed, 0, 30s}, 100us};
  CAF_CHECK_EQUAL(console(closed), "session closed 30000ms 0.1ms\n");
  CAF_CHECK_EQUAL(json_line(closed), R"({"op":"session","status":"closed","ttl_ms":30000,"elapsed_ms":0.1})" "\n");
  CAF_CHECK_EQUAL(console({"end session", std::nullopt, session_end_answer{}, 900us}), "ended 0.9ms\n");
}

CAF_TEST(lists of locks and sessions) {
  kv::listed_lock held{.name = "a b\n", .holders = {{timestamp_at(1'700'000'000'000), "ann"}}, .sessions = {0xab}};
  held.claims.push_back({"bob", kv::claim_mode::counted, 3, 1'700'000'000'500, 0xcd});
  held.waiting = 5;
  const kv::listed_lock closed{.name = "c", .free_from_ms = 1'700'000'000'000};
  const answer locks{"locks", std::nullopt, locks_answer{{{held, closed}, true}}, 1100us};
  CAF_CHECK_EQUAL(console(locks), "a b\\n held 111411200000000000 ann\n"
                                  "a b\\n waits bob\n"
                                  "a b\\n waits and 4 more\n"
                                  "c closed until 2023-11-14T22:13:20.000Z\n"
                                  "2 locks 1.1ms more\n");
  CAF_CHECK_EQUAL(json_line(locks),
                  R"({"op":"locks","status":"found","count":2,"items":[{"name":"a b\n","status":"held","holders":[)"
                  R"({"token":"111411200000000000","note":"ann","shared":false,"since":1700000000000,"session":"00000000000000ab"}],)"
                  R"("waiting":5,"claims":[{"note":"bob","shared":false,"of":3,"since":1700000000500,"session":"00000000000000cd"}]},)"
                  R"({"name":"c","status":"free","holders":[],"waiting":0,"claims":[],"free_from":1700000000000}],"more":true,)"
                  R"("elapsed_ms":1.1})"
                  "\n");
  const answer sessions{"sessions", std::nullopt, sessions_answer{{{0xab, 1'700'000'000'000, 10s, 1200ms, {"s/a"}, {"m"}}}}, 1100us};
  CAF_CHECK_EQUAL(console(sessions), "00000000000000ab ttl 10.0s silent 1.2s\n"
                                     "00000000000000ab key s/a\n"
                                     "00000000000000ab lock m\n"
                                     "1 session 1.1ms\n");
  CAF_CHECK_EQUAL(json_line(sessions),
                  R"({"op":"sessions","status":"found","count":1,"items":[{"id":"00000000000000ab","since":1700000000000,)"
                  R"("ttl_ms":10000,"silent_ms":1200,"keys":[{"key":"s/a"}],"locks":[{"name":"m"}]}],"elapsed_ms":1.1})"
                  "\n");
}

CAF_TEST(the last line of a watch has the number of its changes) {
  const answer over{"watch", std::nullopt, watched_answer{3}, 5012ms};
  CAF_CHECK_EQUAL(console(over), "3 events 5012ms\n");
  CAF_CHECK_EQUAL(console(over, list_footer::hidden), "");
  CAF_CHECK_EQUAL(json_line(over), R"({"op":"watch","status":"finished","count":3,"elapsed_ms":5012.0})" "\n");
}

CAF_TEST(json of errors) {
  CAF_CHECK_EQUAL(json_line(answered("set", error{errc::timeout, "late"}, 5000300us)),
                  R"({"op":"set","key":"k","status":"error","code":"timeout","applied":"unknown","message":"late","elapsed_ms":5000.3})"
                  "\n");
  CAF_CHECK_EQUAL(json_line({{}, {}, error{errc::invalid_argument, "line 1, column 1: unknown \"\\\n\xff"}, 0us}),
                  R"({"status":"error","code":"invalid_argument","applied":"no","message":"line 1, column 1: unknown \"\\\n)"
                  "\xef\xbf\xbd"
                  R"(","elapsed_ms":0.0})"
                  "\n");
  for (const auto code : {errc::unavailable, errc::overloaded, errc::aborted, errc::permission_denied, errc::data_corrupted})
    CAF_CHECK(json_line(answered("set", error{code, ""})).find(R"("applied":"no")") != std::string::npos);
  CAF_CHECK(json_line(answered("set", error{errc::internal, ""})).find(R"("applied":"unknown")") != std::string::npos);
}

CAF_TEST(json lists) {
  CAF_CHECK_EQUAL(json_line({"get by bucket", std::nullopt, two_keys(), 1ms}),
                  R"({"op":"get by bucket","status":"found","count":2,"items":[)"
                  R"({"key":"services/auth/instance-1","value":"node1","revision":0,"expires":7,"modified":"115596328968060933"},)"
                  R"({"key_base64":"c2VydmljZXMvYXV0aC//","value":"no\nde2\\","revision":4,"modified":"115596328968060933"}],)"
                  R"("elapsed_ms":1.0})"
                  "\n");
  CAF_CHECK_EQUAL(json_line({"scan by prefix", std::nullopt, client::key_list{}, 1ms}),
                  R"({"op":"scan by prefix","status":"found","count":0,"items":[],"elapsed_ms":1.0})"
                  "\n");
  CAF_CHECK_EQUAL(json_line({"scan by prefix", std::nullopt, client::key_list{{}, true}, 1ms}),
                  R"({"op":"scan by prefix","status":"found","count":0,"items":[],"more":true,"elapsed_ms":1.0})"
                  "\n");
}

CAF_TEST(any bytes give one line of json that reads back) {
  constexpr std::uint64_t seed = 99'120;
  CAF_MESSAGE("seed " << seed);
  prng dice(seed);
  for (int round = 0; round < 3000; ++round) {
    std::string bytes(dice.below(9), '\0');
    for (auto& c : bytes) c = static_cast<char>(dice.chance(1, 2) ? dice.below(256) : dice.below(128));
    const auto line = json_line({"get", bytes, kv::get_response{true, 0, bytes, 0, stamp}, 0us});
    CAF_REQUIRE_EQUAL(line.find('\n'), line.size() - 1);
    const auto parsed = nlohmann::json::parse(line);
    if (is_utf8(bytes)) {
      CAF_REQUIRE_EQUAL(parsed.value("key", "none"), bytes);
      CAF_REQUIRE_EQUAL(parsed.value("value", "none"), bytes);
    } else {
      CAF_REQUIRE_EQUAL(parsed.value("key_base64", "none"), json::to_base64(bytes));
      CAF_REQUIRE_EQUAL(parsed.value("value_base64", "none"), json::to_base64(bytes));
    }
    const auto text = console({"get", bytes, kv::get_response{true, 0, bytes, 0, stamp}, 0us});
    CAF_REQUIRE_EQUAL(text.find('\n'), text.size() - 1);
  }
}

CAF_TEST(a verification claims no agreement of a single replica) {
  const auto verified = [](std::uint32_t alone) { return answered("cluster verify", verify_answer{4, 12 - 2 * alone, 7, alone}); };
  CAF_CHECK(console(verified(0)).starts_with("the replicas agree: 4 partitions, 12 replicas, 7 records"));
  CAF_CHECK(console(verified(1)).starts_with("1 partition with only one replica could not be compared; the other"));
  CAF_CHECK(console(verified(4)).starts_with("nothing was compared"));
  CAF_CHECK(json_line(verified(4)).find(R"("not_compared":4)") != std::string::npos);
  CAF_CHECK(json_line(verified(0)).find("not_compared") == std::string::npos);
}

CAF_TEST(json has the note on a setting) {
  CAF_CHECK(json_line(answered("cluster set", settings_answer{{}, true, {}, 2, "few"})).find(R"("note":"few")") != std::string::npos);
}
