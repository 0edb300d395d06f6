// Sources of new passwords.
#define CAF_SUITE password_prompt
#include "cli/password_prompt.hpp"

#include <unistd.h>

#include <cstdio>
#include <fstream>
#include <sstream>

#include "caf/test/unit_test.hpp"

using namespace kahuna;
using namespace kahuna::cli;
using security::secret_bytes;

namespace {

std::string text_of(const result<secret_bytes>& given) {
  return given ? std::string(given->view()) : "error: " + given.error().message;
}

// Gives these answers in turn.
password_sources person(std::vector<std::string> answers) {
  password_sources from;
  from.ask = [answers = std::move(answers), next = std::size_t{0}](const std::string&) mutable -> std::optional<secret_bytes> {
    if (next == answers.size()) return std::nullopt;
    return secret_bytes::copy_of(answers[next++]);
  };
  return from;
}

}  // namespace

CAF_TEST(a person types a new password twice) {
  CAF_CHECK_EQUAL(text_of(new_password("ann", person({"correct horse", "correct horse"}))), "correct horse");
  CAF_CHECK(
      text_of(new_password("ann", person({"correct horse", "correct hose"}))).starts_with("error: the two passwords differ"));
  CAF_CHECK(text_of(new_password("ann", person({}))).starts_with("error: no password was given"));
}

CAF_TEST(a script gives a new password as a line of its input) {
  std::istringstream input("correct horse\r\nbattery staple");
  password_sources from;
  from.input = &input;
  CAF_CHECK_EQUAL(text_of(new_password("ann", from)), "correct horse");
  CAF_CHECK_EQUAL(text_of(new_password("ben", from)), "battery staple");
  CAF_CHECK(text_of(new_password("cem", from)).starts_with("error: standard input has no password"));
  std::istringstream marked(
      "\xef\xbb\xbf"
      "correct horse\n");
  from.input = &marked;
  CAF_CHECK_EQUAL(text_of(new_password("ann", from)), "correct horse");
  std::istringstream endless(std::string(password_bytes_max + 1, 'x'));
  from.input = &endless;
  CAF_CHECK(text_of(new_password("ann", from)).starts_with("error: standard input has a password of more than"));
}

CAF_TEST(a password file is preferred to both) {
  char name[] = "/tmp/kahuna_password_XXXXXX";
  const int descriptor = ::mkstemp(name);
  CAF_REQUIRE(descriptor >= 0);
  ::close(descriptor);
  std::ofstream(name) << "from the file\n";
  auto from = person({"typed", "typed"});
  from.file = name;
  CAF_CHECK_EQUAL(text_of(new_password("ann", from)), "from the file");
  // As saved by editors.
  using namespace std::string_literals;
  std::ofstream(name, std::ios::binary) << "\ufeffcaf\u00e9\r\nmore";
  CAF_CHECK_EQUAL(text_of(new_password("ann", from)), "caf\xc3\xa9");
  for (const auto& saved : {"\xff\xfex\0y\0\r\0\n\0"s, "\xfe\xff\0x\0y"s, "x\0y\0"s, "caf\xe9"s}) {
    std::ofstream(name, std::ios::binary) << saved;
    CAF_CHECK_EQUAL(text_of(new_password("ann", from)),
                    "error: the file of KAHUNA_NEW_PASSWORD_FILE, "s + name + ", is not UTF-8 text; save it as UTF-8");
  }
  std::ofstream(name) << "correct horse\rmore\r";
  CAF_CHECK(text_of(new_password("ann", from)).contains("has a carriage return (CR) as a line end"));
  std::ofstream(name) << std::string(password_bytes_max, 'x') << "\r\n";
  CAF_CHECK_EQUAL(text_of(new_password("ann", from)).size(), password_bytes_max);
  std::ofstream(name) << std::string(password_bytes_max + 1, 'x');
  CAF_CHECK(text_of(new_password("ann", from)).contains("has a password of more than"));
  std::remove(name);
  CAF_CHECK(text_of(new_password("ann", from)).contains("cannot be read"));
}

CAF_TEST(a new password is not read from the input of the commands) {
  CAF_CHECK(text_of(new_password("ann", {})).contains("KAHUNA_NEW_PASSWORD_FILE"));
}

CAF_TEST(a password that is too short is refused) {
  access_order order;
  order.login = new_login::password;
  const auto made = make_login(order, person({"short", "short"}));
  CAF_CHECK(!made);
  order.login = new_login::secret;
  const auto drawn = make_login(order, {});
  CAF_REQUIRE(drawn.has_value());
  CAF_CHECK(!drawn->secret.empty());
  CAF_CHECK(!drawn->checked_by.stored_key.contains(drawn->secret));
}
