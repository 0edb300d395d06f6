// names_in(). model_test.cpp also checks it for random scripts.
#define CAF_SUITE script_names
#include "caf/test/unit_test.hpp"

#include "core/api/operation.hpp"
#include "core/api/script_names.hpp"
#include "core/api/transaction_operation.hpp"
#include "tests/unit/core/script/script_trial.hpp"

using namespace kahuna;
using namespace kahuna::testing;

namespace {

kv::script_names found_in(const std::string& text) { return kv::names_in({text, {{"k", "a"}, {"b", "q/"}, {"n", "250"}}}); }

// The flags are r for read, w for written, c for current and e for ephemeral.
std::string names_of(const std::string& text) {
  std::string shown;
  for (const auto& named : found_in(text).names) {
    constexpr const char* kinds[] = {"", "/", "*"};
    shown += (shown.empty() ? "" : " ") + named.name + kinds[static_cast<int>(named.kind)] + ':' + (named.is_read ? "r" : "") +
             (named.is_written ? "w" : "") + (named.is_current ? "c" : "") +
             (named.space == kv::durability::ephemeral ? "e" : "");
  }
  return shown;
}

}  // namespace

CAF_TEST(each name is found once with the flags of all its statements) {
  CAF_CHECK_EQUAL(names_of("GET z IF false THEN SET @k 1 ELSE DEL `y` END EXTEND 'x' 1ms EXISTS \"\\x61\""),
                  "z:rc a:rwc y:wc x:wc");
  CAF_CHECK_EQUAL(names_of("GET q EGET q GET BY BUCKET @b EGET BY BUCKET q GET @b GET BY BUCKET q"),
                  "q:rc q:rce q/:rc q/:rce q/:rc");
  CAF_CHECK_EQUAL(names_of("SET a 1 CMPREV 1 SET b NOT SET CMP 1 SET c 1"), "a:wc b:rwc c:wc");
  CAF_CHECK_EQUAL(names_of("GET a AT 1 EXISTS b AS OF 1 GET BY BUCKET q AS OF 1 GET c AT 1 GET c"), "a:r b:r q/:r c:rc");
  CAF_CHECK_EQUAL(names_of("BEGIN (timeout=1ms, `snapshot`=@n) GET a GET BY BUCKET q END"), "a:r q/:r");
  CAF_CHECK_EQUAL(names_of("BEGIN (locking=snapshot) LET snapshot = GET a END"), "a:rc");
}

CAF_TEST(what only looks like a statement names nothing) {
  CAF_CHECK_EQUAL(names_of("RETURN 'GET a' # SET b 1\n LET `get` = NOT SET GET c RETURN ! SET SET d 1"), "c:rc d:wc");
}

CAF_TEST(the timeout is found if it is valid) {
  for (const std::string given : {"250", "0xFA", "'250'", "@n"})
    CAF_CHECK(found_in("BEGIN (locking=x, timeout=" + given + ") COMMIT END").timeout_ms == 250U);
  for (const std::string given : {"0", "600001", "@k", "@none", "1.5", ""})
    CAF_CHECK(!found_in("BEGIN (timeout=" + given + ") COMMIT END").timeout_ms);
  CAF_CHECK(!found_in("LET timeout = 5").timeout_ms);
}

CAF_TEST(a scan is left to the caller only if it is alone) {
  CAF_CHECK_EQUAL(names_of("ESCAN BY PREFIX @b"), "q/*:rce");
  CAF_CHECK_EQUAL(names_of("SCAN BY PREFIX '' AS OF 1"), "*:r");
  CAF_CHECK(found_in("LET l = scan by prefix q # all").lone_scan == timestamp{});
  CAF_CHECK(found_in("SCAN BY PREFIX q AS OF @n").lone_scan == kv::moment_of(250));
  for (const auto* text : {"GET a SCAN BY PREFIX q", "SCAN BY PREFIX q GET a", "BEGIN SCAN BY PREFIX q END",
                           "SCAN BY PREFIX q AS OF 1 + 1", "SCAN BY PREFIX q AS OF 0", "ESCAN BY PREFIX q AS OF 1",
                           "SCAN BY PREFIX @none", "LET SCAN BY PREFIX q", "SCAN BY PREFIX", "SCAN BY PREFIX q;", "GET a"})
    if (found_in(text).lone_scan) CAF_ERROR(text);
}

CAF_TEST(the search stops at the bounds) {
  std::string text;
  for (int i = 0; i < 1000; ++i) text += " GET k" + std::to_string(i);
  CAF_CHECK_EQUAL(found_in(text).names.size(), kv::script_names_max);
  CAF_CHECK_EQUAL(names_of("GET a" + std::string(kv::script_text_bytes_max, ' ')), "");
  CAF_CHECK(kv::names_in({"GET a", std::vector<kv::script_parameter>(kv::script_parameters_max + 1)}).names.empty());
  CAF_CHECK(kv::names_in({"GET @k", {{"k", std::string(5000, 'k')}}}).names.empty());
}
