// A client checks its login options before it contacts any node.
#define CAF_SUITE login_options
#include "caf/test/unit_test.hpp"

#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <chrono>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <optional>
#include <string>
#include <utility>

#include "client/client.hpp"
#include "client/password_source.hpp"
#include "core/base/check.hpp"
#include "tests/support/environment_setting.hpp"

using namespace kahuna;
using kahuna::testing::environment_setting;

namespace {

// A silent socket of the test, so that wrongly accepted clients dial no other program.
class silent_node {
 public:
  silent_node() : socket_(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t size = sizeof address;
    auto* generic = reinterpret_cast<sockaddr*>(&address);
    KAHUNA_CHECK(::bind(socket_, generic, size) == 0 && ::listen(socket_, 1) == 0 &&
                 ::getsockname(socket_, generic, &size) == 0);
    endpoint_ = "127.0.0.1:" + std::to_string(ntohs(address.sin_port));
  }
  ~silent_node() { ::close(socket_); }
  silent_node(const silent_node&) = delete;
  silent_node& operator=(const silent_node&) = delete;

  const std::string& endpoint() const { return endpoint_; }

 private:
  int socket_;
  std::string endpoint_;
};

std::string why_refused(client::client_options options) {
  const auto connected = client::client::connect(std::move(options));
  if (connected) return "";
  CAF_CHECK(connected.error().code == errc::invalid_argument);
  return connected.error().message;
}

struct fixture {
  const std::string path =
      (std::filesystem::temp_directory_path() / ("kahuna_password_" + std::to_string(::getpid()))).string();
  const environment_setting no_password{"KAHUNA_PASSWORD", std::nullopt};
  const environment_setting no_file{"KAHUNA_PASSWORD_FILE", std::nullopt};

  ~fixture() { std::remove(path.c_str()); }

  static std::string password() {
    auto read = client::read_password();
    return read ? std::move(*read) : "refused: " + read.error().message;
  }
  void write(const std::string& text) const { std::ofstream(path, std::ios::binary) << text; }
};

}  // namespace

CAF_TEST_FIXTURE_SCOPE(told, fixture)

CAF_TEST(a login needs a user and a password and TLS) {
  const silent_node node;
  client::client_options options;
  options.endpoints = {node.endpoint()};
  options.connect_timeout = std::chrono::milliseconds(200);
  options.user = "ann";
  CAF_CHECK(why_refused(options).contains("no password for user ann"));
  options.password = "correct horse battery";
  CAF_CHECK(why_refused(options).find("a login needs TLS") == 0);
  options.certs = path;
  CAF_CHECK(why_refused(options).find(path + "/ca.crt") == 0);
  options.user.clear();
  CAF_CHECK(why_refused(options).contains("a password but no user"));
}

CAF_TEST(a password comes from a file or from the environment) {
  CAF_CHECK_EQUAL(password(), "");
  const environment_setting given("KAHUNA_PASSWORD", "from the environment");
  CAF_CHECK_EQUAL(password(), "from the environment");
  const environment_setting named("KAHUNA_PASSWORD_FILE", path);
  CAF_CHECK(!client::read_password());
  write(" from a file \n");
  CAF_CHECK_EQUAL(password(), " from a file ");
  // security::login_secret tries it with and without the mark.
  write("\ufeffmarked\r\n");
  CAF_CHECK_EQUAL(password(), "\ufeffmarked");
  for (const auto& content : {std::string("\xff\xfex\0\n\0", 6), std::string("x\0y\0", 4), std::string("caf\xe9")}) {
    write(content);
    const auto refused = client::read_password();
    CAF_REQUIRE(!refused);
    CAF_CHECK_EQUAL(refused.error().message,
                    "KAHUNA_PASSWORD_FILE: " + std::string(path) + " is not UTF-8 text; save it as UTF-8");
  }
  const auto secret = "kahuna_" + std::string(64, 'a');
  for (const auto& content :
       {secret + "\n\n", secret + " \r\n", "\r\n\n " + secret, "\xef\xbb\xbf\t" + secret + "\na comment"}) {
    write(content);
    CAF_CHECK_EQUAL(password(), secret);
  }
  write("\n");
  CAF_CHECK(!client::read_password());
  write(std::string(10'000, 'x'));
  CAF_CHECK(!client::read_password());
}

CAF_TEST_FIXTURE_SCOPE_END()
