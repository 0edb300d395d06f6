// Commands about users and rights: valid ones, refused ones, and lines that may reveal a password.
#define CAF_SUITE access_language
#include "client/shell/language/access_language.hpp"

#include "caf/test/unit_test.hpp"
#include "client/shell/language/command_arguments.hpp"
#include "client/shell/language/shell_language.hpp"

using namespace kahuna;
using namespace kahuna::shell;
using access::range_kind;
using access::right;

namespace {

access_order asked(std::string_view line) {
  const auto parsed = parse_input(line);
  if (const auto* wrong = std::get_if<kv::syntax_error>(&parsed)) CAF_FAIL(std::string(line) << ": " << wrong->message);
  CAF_REQUIRE(std::holds_alternative<request>(parsed));
  CAF_REQUIRE(std::holds_alternative<access_order>(std::get<request>(parsed)));
  return std::get<access_order>(std::get<request>(parsed));
}

std::vector<access::grant> granted(std::string_view line) { return std::get<access::give_rights>(asked(line).what).grants; }

void check_wrong(std::string_view line, std::size_t column, const std::string& part) {
  const auto parsed = parse_input(line);
  CAF_MESSAGE(std::string(line));
  CAF_REQUIRE(std::holds_alternative<kv::syntax_error>(parsed));
  const auto& wrong = std::get<kv::syntax_error>(parsed);
  CAF_CHECK_EQUAL(wrong.column, column);
  if (!wrong.message.contains(part)) CAF_ERROR("[" << wrong.message << "] has no [" << part << "]");
}

}  // namespace

CAF_TEST(users) {
  const auto added = asked("user ADD Ann");
  CAF_CHECK_EQUAL(added.op_name, "user add");
  CAF_CHECK_EQUAL(std::get<access::add_user>(added.what).name, "Ann");
  CAF_CHECK(added.login == new_login::none);
  CAF_CHECK(asked("user add ann with password").login == new_login::password);
  CAF_CHECK(asked("user add shop with SECRET # for the shop").login == new_login::secret);
  CAF_CHECK(asked("user password ann").login == new_login::password);
  CAF_CHECK(asked("user password ann off").login == new_login::none);
  CAF_CHECK(std::holds_alternative<access::set_login>(asked("user password ann off").what));
  CAF_CHECK(asked("user secret shop").login == new_login::secret);
  CAF_CHECK_EQUAL(std::string(std::get<access::add_secret>(asked("user add-secret shop").what).name), "shop");
  CAF_CHECK(std::get<access::revoke_secret>(asked("user revoke-secret shop old").what).is_old);
  CAF_CHECK(!std::get<access::revoke_secret>(asked("user revoke-secret shop new").what).is_old);
  CAF_CHECK(std::get<access::set_disabled>(asked("user disable ann").what).is_disabled);
  CAF_CHECK(!std::get<access::set_disabled>(asked("user enable ann").what).is_disabled);
  CAF_CHECK_EQUAL(std::string(std::get<access::remove_user>(asked("user remove ann").what).name), "ann");
  CAF_CHECK_EQUAL(std::string(std::get<access::revoke_certificates>(asked("user revoke-certificates ann").what).name), "ann");
  CAF_CHECK(asked("user show ann").view == access_view::user);
  CAF_CHECK(asked("user list").view == access_view::users);
  CAF_CHECK(asked("whoami").view == access_view::self);
}

CAF_TEST(roles) {
  CAF_CHECK_EQUAL(std::string(std::get<access::add_role>(asked("role add web").what).name), "web");
  CAF_CHECK_EQUAL(std::string(std::get<access::remove_role>(asked("role remove web").what).name), "web");
  CAF_CHECK(asked("role show web").view == access_view::role);
  CAF_CHECK(asked("role list").view == access_view::roles);
  const auto given = std::get<access::give_role>(asked("grant role web to ann").what);
  CAF_CHECK_EQUAL(given.role + " " + given.to, "web ann");
  const auto taken = std::get<access::take_role>(asked("revoke role web from ann").what);
  CAF_CHECK_EQUAL(taken.role + " " + taken.from, "web ann");
}

CAF_TEST(rights) {
  using grants = std::vector<access::grant>;
  const grants both{{right::read, range_kind::prefix, "services/"}, {right::write, range_kind::prefix, "services/"}};
  for (const auto* line : {"grant read, write on prefix services/ to web", "grant write,read on prefix 'services/' to web",
                           "GRANT read write read ON Prefix services/ TO web"})
    CAF_CHECK(granted(line) == both);
  CAF_CHECK((granted("grant read on key 'a, on b' to ann") == grants{{right::read, range_kind::key, "a, on b"}}));
  CAF_CHECK((granted("grant read on bucket config/ to ann") == grants{{right::read, range_kind::bucket, "config"}}));
  CAF_CHECK((granted("grant write on all keys to ann") == grants{{right::write}}));
  CAF_CHECK((granted("grant observe, operate to ann") == grants{{right::observe}, {right::operate}}));
  CAF_CHECK_EQUAL(asked("grant admin to ann").name, "ann");
  const auto taken = std::get<access::take_rights>(asked("revoke write on prefix services/ from web").what);
  CAF_CHECK((taken.grants == grants{{right::write, range_kind::prefix, "services/"}}));
  CAF_CHECK_EQUAL(taken.from, "web");
}

CAF_TEST(the words of the system shell mean the same) {
  const auto line = line_of({"grant", "read,", "write", "on", "prefix", "my team/", "to", "web"});
  CAF_CHECK_EQUAL(granted(line).size(), 2u);
  CAF_CHECK_EQUAL(std::string(granted(line).front().name), "my team/");
}

CAF_TEST(an error says what was expected) {
  check_wrong("user", 5, "expected list, show, add, password,");
  check_wrong("user delete ann", 6, "did you mean remove?");
  check_wrong("role grant-permission web read services", 6, "to grant: grant read on prefix");
  check_wrong("user grant-role ann web", 6, "grant role ROLE to NAME");
  check_wrong("user add", 9, "expected the name of a user, found end of line");
  check_wrong("user disable a@b", 14, "a name is 1 to 64 lower-case letters");
  check_wrong("grant read to ann", 12, "expected on, found to");
  check_wrong("grant read on services/ to ann", 15, "expected key, bucket, prefix or all keys");
  check_wrong("grant read on prefix services/ from ann", 32, "expected to, found from");
  check_wrong("grant reed on prefix a/ to ann", 7, "expected read, write, observe");
  check_wrong("grant read, observe on prefix a/ to ann", 7, "use a separate command for each kind");
  check_wrong("grant observe on prefix a/ to ann", 15, "apply to the whole cluster");
  check_wrong("grant read on key \"\" to ann", 19, "on all keys");
  // A script's unset variable.
  check_wrong("grant read on prefix \"\" to ann", 22,
              "an empty prefix means every key; if you want all keys, write: on all keys");
  check_wrong("revoke read on prefix '' from ann", 23, "an empty prefix means every key");
  check_wrong("whoami now", 8, "expected end of line");
}

CAF_TEST(a password in a command is refused and not repeated in the error) {
  for (const auto* line : {"user add ann hunter2hunter2", "user add ann:hunter2hunter2", "user password ann hunter2hunter2",
                           "user add ann with password hunter2hunter2", "user add ann with hunter2hunter2"}) {
    const auto parsed = parse_input(line);
    CAF_REQUIRE(std::holds_alternative<kv::syntax_error>(parsed));
    CAF_CHECK(std::get<kv::syntax_error>(parsed).message.find("hunter2") == std::string::npos);
    CAF_CHECK(may_tell_password(line));
  }
  CAF_CHECK(may_tell_password("AUTH ann hunter2hunter2"));
  CAF_CHECK(may_tell_password("acl setuser ann >hunter2hunter2"));
  // Several commands in a line, as in other shells.
  for (const auto* line :
       {"get a; user password ann hunter2hunter2", "get a;user add ann hunter2hunter2;", "get a && auth hunter2",
        "set it's 1; user password ann hunter2hunter2", "set a 'b' ; login ann hunter2", "get a; user password ann ;hunter2"})
    CAF_CHECK(may_tell_password(line));
  for (const auto* line : {"user add ann with password", "user password ann", "user list;", "set user hunter2",
                           "grant observe to ann", "get a; user list", "set a \"b; auth \\\"c; auth d\"", "set a='; login b'"})
    CAF_CHECK(!may_tell_password(line));
  CAF_CHECK(asks_for_password("user password ann"));
  CAF_CHECK(asks_for_password("user add ann with password"));
  CAF_CHECK(!asks_for_password("user add ann with secret"));
  CAF_CHECK(!asks_for_password("get user"));
}

CAF_TEST(a grant that covers other keys than it seems to is refused) {
  const auto refusal_of = [](const std::string& line) {
    const auto parsed = parse_input(line);
    const auto* wrong = std::get_if<kv::syntax_error>(&parsed);
    return wrong != nullptr ? wrong->message : "";
  };
  CAF_CHECK(refusal_of("grant read on prefix 'redis#channel:/room/' to ann").contains("%2F"));
  CAF_CHECK(refusal_of("grant read on prefix team1 to ann")
                .ends_with("write team1/ for the keys below it, or 'team1' with the quotes"));
  CAF_CHECK(refusal_of("grant read on prefix 'team1/*' to ann").contains("no wildcards"));
  for (const std::string range : {"prefix team1/", "prefix 'team1'", "key team1", "all keys",
                                  "prefix 'redis#channel:/socket.io'", "prefix 'redis#channel:/'"})
    CAF_CHECK_EQUAL(refusal_of("grant read on " + range + " to ann"), "");
  CAF_CHECK_EQUAL(refusal_of("revoke read on prefix team1 from ann"), "");
}
