// Answers about users and rights, for people and programs.
#define CAF_SUITE access_report
#include "client/shell/output/access_report.hpp"

#include <sstream>

#include "caf/test/unit_test.hpp"
#include "cli/session.hpp"
#include "client/shell/command_runner.hpp"
#include "client/shell/language/shell_language.hpp"
#include "client/shell/output/output.hpp"

using namespace kahuna;
using namespace kahuna::cli;
using namespace std::chrono_literals;
using access::range_kind;
using access::right;

namespace {

access::access_record some_record() {
  access::access_record record{.version = 7};
  access::user ann{.name = "ann", .roles = {"web"}, .grants = {{right::read, range_kind::key, "flags/beta"}}};
  ann.login.emplace();
  ann.login->cost = 15;
  access::user shop{.name = "shop", .is_disabled = true};
  shop.login.emplace();
  record.users = {ann, shop};
  record.roles = {{"web", {{right::read, range_kind::prefix, "services/"}, {right::write, range_kind::prefix, "services/"}}}};
  return record;
}

answer answered(std::string_view line, std::vector<std::string> not_reached = {}, const std::string& self = "ann") {
  const auto order = std::get<access_order>(std::get<request>(parse_input(line)));
  auto told = answer_to(order, some_record(), std::move(not_reached), self);
  return {order.op_name, std::nullopt, told ? outcome(std::move(*told)) : outcome(told.error()), 12ms};
}

std::string console(const answer& a) { return format_answer(a, {}); }
std::string json_line(const answer& a) { return format_answer(a, {output_format::json}); }
bool has(const std::string& text, std::string_view part) { return text.contains(part); }

}  // namespace

CAF_TEST(what a user may do and where it comes from) {
  CAF_CHECK_EQUAL(console(answered("user show ann")),
                  "right  on                granted to\n"
                  "read   key flags/beta    ann\n"
                  "read   prefix services/  role web\n"
                  "write  prefix services/  role web\n"
                  "ann logs in by password, has the role web 12ms\n");
  CAF_CHECK_EQUAL(console(answered("whoami")), console(answered("user show ann")));
  CAF_CHECK_EQUAL(console(answered("user show shop")), "shop logs in by secret, is disabled, and may do nothing yet 12ms\n");
  CAF_CHECK(has(console(answered("user show admin")), "admin    the cluster"));
  CAF_CHECK(console(answered("user show bob")).starts_with("error: invalid_argument: there is no user bob"));
  CAF_CHECK(console(answered("role show ops")).starts_with("error: invalid_argument: there is no role ops"));
}

CAF_TEST(lists) {
  CAF_CHECK_EQUAL(console(answered("user list")),
                  "user   logs in by   roles  rights\n"
                  "admin  certificate  -      all\n"
                  "ann    password     web    3\n"
                  "shop   disabled     -      0\n"
                  "3 users 12ms\n");
  CAF_CHECK_EQUAL(console(answered("role list")), "role  rights  users\nweb   2       ann\n1 role 12ms\n");
}

CAF_TEST(changes) {
  CAF_CHECK_EQUAL(console(answered("user disable ann")), "ann disabled 12ms\n");
  CAF_CHECK_EQUAL(console(answered("grant role web to ann")), "granted 12ms\n");
  CAF_CHECK(has(console(answered("revoke observe from ann", {"n3"})), "revoked; n3 does not answer"));
  CAF_CHECK_EQUAL(json_line(answered("revoke observe from ann", {"n3"})),
                  R"({"op":"revoke","status":"revoked","from":"ann","not_reached":["n3"],"elapsed_ms":12.0})"
                  "\n");
}

CAF_TEST(a user who can still log in after a revocation of certificates is named) {
  CAF_CHECK(has(json_line(answered("user revoke-certificates ann")), "ann can still log in with a password; "));
  CAF_CHECK(has(json_line(answered("user revoke-certificates shop")), R"(\"user secret shop\" replaces it)"));
  CAF_CHECK(!has(json_line(answered("user revoke-certificates admin")), "warning"));
  std::ostringstream output, asides;
  session lines([](const request&) { return answered("user revoke-certificates ann"); }, {}, output, output, &asides);
  lines.run_line("user revoke-certificates ann", 1);
  CAF_CHECK(has(asides.str(), "-- ann can still log in with a password"));
}

CAF_TEST(adding users to an open cluster gives a warning) {
  const auto aside_of = [](std::string_view line, const std::string& self, bool is_for_terminal) {
    std::ostringstream output, asides;
    session lines([&](const request&) { return answered(line, {}, self); }, {.is_for_terminal = is_for_terminal}, output,
                  output, &asides);
    lines.run_line(line, 1);
    return asides.str();
  };
  for (const std::string_view line :
       {"user add shop", "grant admin to ann", "grant read on all keys to ann", "grant role web to shop"}) {
    CAF_CHECK(has(aside_of(line, "", true), "anyone who reaches it can add users and rights"));
    CAF_CHECK_EQUAL(aside_of(line, "", false), "");
    CAF_CHECK_EQUAL(aside_of(line, "admin", true), "");
  }
  for (const std::string_view line : {"user list", "revoke role web from ann", "user disable ann"})
    CAF_CHECK_EQUAL(aside_of(line, "", true), "");
}

CAF_TEST(json of users and roles) {
  CAF_CHECK_EQUAL(
      json_line(answered("user show ann")),
      R"({"op":"user show","status":"found","user":"ann","login":"password","disabled":false,"roles":["web"],"rights":[)"
      R"({"right":"read","on":"key","name":"flags/beta"},{"right":"read","on":"prefix","name":"services/","role":"web"},)"
      R"({"right":"write","on":"prefix","name":"services/","role":"web"}],"elapsed_ms":12.0})"
      "\n");
  CAF_CHECK(has(json_line(answered("role show web")), R"("role":"web","users":["ann"],"rights":[)"));
  CAF_CHECK(has(json_line(answered("user list")), R"("users":[{"user":"admin","login":"certificate")"));
}

CAF_TEST(a secret is shown with its answer and a password never) {
  std::ostringstream output;
  access::access_command sent;
  const auto run = [&](const request& asked) {
    const auto& order = std::get<access_order>(asked);
    sent = order.what;
    return to_answer(asked, access_answer{order}, std::chrono::steady_clock::now());
  };
  session lines(run, {}, output, output, &output);
  lines.set_login_maker([](const access_order& order) -> result<made_login> {
    return made_login{{"salt", 0, "stored", "server"}, order.login == new_login::secret ? "the-secret" : ""};
  });
  lines.run_line("user add shop with secret", 1);
  CAF_CHECK(output.str().starts_with("the-secret\nshop added "));
  CAF_CHECK_EQUAL(std::get<access::add_user>(sent).login->stored_key, "stored");
  output.str("");
  lines.run_line("user password ann", 2);
  CAF_CHECK(output.str().starts_with("ann password set "));
  CAF_CHECK_EQUAL(std::get<access::set_login>(sent).login->stored_key, "stored");
  output.str("");
  lines.run_line("user add ann with password hunter2hunter2", 3);
  CAF_CHECK(!has(output.str(), "hunter2"));
}

CAF_TEST(a refused command says what to do) {
  std::ostringstream output, asides;
  const auto run = [&](const request& asked) {
    return to_answer(asked, error{errc::permission_denied, "ann may not read a"}, std::chrono::steady_clock::now());
  };
  session lines(run, {}, output, output, &asides);
  lines.run_line("get a", 1);
  lines.run_line("get b", 2);
  CAF_CHECK_EQUAL(asides.str(), "-- whoami shows what you may do\n");
}

CAF_TEST(a secret is called unused only if all nodes have reported) {
  auto shown = answered("user show shop");
  auto& a = std::get<access_answer>(shown.what);
  CAF_CHECK(!has(json_line(shown), "used") && has(use_lines(a), "the last use of a secret is unknown"));
  auto& shop = a.record.users.back();
  shop.old_secret = shop.login;
  shop.old_secret_since_ms = 1;
  shop.login_since_ms = 120'000;
  a.uses = access::use_report{{60'000, 7, {{"shop", 1, 180'000}}}, 490'000};
  std::ostringstream output, asides;
  session([&](const request&) { return shown; }, {}, output, output, &asides).run_line("user show shop", 1);
  CAF_CHECK(!has(output.str(), "used"));
  CAF_CHECK_EQUAL(asides.str(),
                  "-- the old secret was last used at about 1970-01-01T00:03Z (5 minutes ago)\n"
                  "-- the new secret has not been used since its creation at 1970-01-01T00:02Z (6 minutes ago)\n");
  CAF_CHECK(has(json_line(shown), R"("old_secret_last_used":180000,"secret_unused_since":120000)"));
  a.uses->uses.latest.clear();
  CAF_CHECK(has(json_line(shown), R"("old_secret_unused_since":60000)"));
  CAF_CHECK(has(use_lines(a), "the old secret has not been used since the recording of uses began at 1970-01-01T00:01Z"));
  a.uses->as_of_ms = 130'000;
  CAF_CHECK(has(use_lines(a), "00:02Z (less than a minute ago)"));
  a.uses->silent_nodes = {"n3"};
  CAF_CHECK(has(use_lines(a), "the new secret has no known use\nlater uses may be missing, because n3 does not report\n"));
  CAF_CHECK(has(json_line(shown), R"("silent_nodes":["n3"])") && !has(json_line(shown), "unused"));
}
