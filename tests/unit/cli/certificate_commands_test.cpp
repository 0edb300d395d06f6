// Files, output and refusals of `kahuna-cli certs`.
#define CAF_SUITE certificate_commands
#include "cli/certificate_commands.hpp"

#include <openssl/x509v3.h>
#include <stdlib.h>

#include <filesystem>

#include "caf/test/unit_test.hpp"
#include "messages/security/pem_files.hpp"

using namespace kahuna;
using kahuna::cli::make_certificates;
namespace fs = std::filesystem;

namespace {

struct fixture {
  fixture() {
    char name[] = "/tmp/kahuna_certs_XXXXXX";
    folder = ::mkdtemp(name);
  }
  ~fixture() { fs::remove_all(folder); }

  std::string made(const std::vector<std::string>& words) {
    const auto text = make_certificates(words, folder);
    if (!text) CAF_FAIL(text.error().message);
    return *text;
  }
  bool refuses(const std::vector<std::string>& words) {
    const auto text = make_certificates(words, folder);
    return !text && text.error().code == errc::invalid_argument && text.error().message.find('\n') == std::string::npos;
  }

  std::string folder;
};

bool has(const std::string& text, const std::string& part) { return text.contains(part); }

}  // namespace

CAF_TEST_FIXTURE_SCOPE(certificate_commands_tests, fixture)

CAF_TEST(one command makes certificates of several nodes and says where to copy them) {
  const auto text = made({"node", "n1=10.0.0.1", "n2=10.0.0.2:4870"});
  CAF_CHECK(has(text, folder + "/ca: a new authority"));
  CAF_CHECK(has(text, "copy it to 10.0.0.1,"));
  CAF_CHECK(has(text, "copy it to 10.0.0.2,"));
  for (const auto* name : {"/n1", "/n2"}) {
    for (const auto* file : {"/ca.crt", "/tls.crt", "/tls.key"}) CAF_CHECK(fs::exists(folder + name + file));
    CAF_CHECK(!fs::exists(folder + name + "/ca.key"));
  }
}

CAF_TEST(a node has its own addresses and the shared ones also after a renewal) {
  made({"node", "n1=10.0.0.1:4870,one.test", "n2=two.test", "also", "all.test", "a.test,b.test"});
  made({"node", "n1"});
  const auto names_of = [&](const std::string& node) {
    const auto read = security::read_certificates(folder + "/" + node + "/tls.crt");
    CAF_REQUIRE(read.has_value());
    auto* certificate = sk_X509_value(read->get(), 0);
    std::string names = X509_check_ip_asc(certificate, "10.0.0.1", 0) == 1 ? "10.0.0.1 " : "";
    for (const std::string name : {"one", "two", "all", "a", "b"})
      if (X509_check_host(certificate, (name + ".test").c_str(), 0, 0, nullptr) == 1) names += name + " ";
    return names;
  };
  CAF_CHECK_EQUAL(names_of("n1"), "10.0.0.1 one all a b ");
  CAF_CHECK_EQUAL(names_of("n2"), "two all a b ");
}

CAF_TEST(a second run renews the certificates) {
  made({"user", "admin", "ann"});
  const auto text = made({"user", "ann"});
  CAF_CHECK(has(text, "renewed"));
  CAF_CHECK(!has(text, "a new authority"));
}

CAF_TEST(the command to add a user is shown for all but the administrator) {
  const auto text = made({"user", "admin", "ann"});
  CAF_CHECK(has(text, "user add ann"));
  CAF_CHECK(!has(text, "user add admin"));
}

CAF_TEST(a wrong command creates nothing) {
  CAF_CHECK(refuses({}));
  CAF_CHECK(refuses({"node"}));
  CAF_CHECK(refuses({"nodes", "n1"}));
  CAF_CHECK(refuses({"user", "ca"}));
  CAF_CHECK(refuses({"user", "a/b"}));
  CAF_CHECK(refuses({"node", "n1=no host"}));
  CAF_CHECK(refuses({"node", "n1=a,"}));
  CAF_CHECK(refuses({"node", "n1=a:1,n2=b:1"}));
  CAF_CHECK(refuses({"node", "n1=a", "also"}));
  CAF_CHECK(refuses({"node", "n1=a", "also", "b", "n2=c"}));
  CAF_CHECK(refuses({"node", "n1", "also", "b"}));
  CAF_CHECK(refuses({"user", "ann", "ann"}));
  CAF_CHECK(fs::is_empty(folder));
  CAF_CHECK(made({"--help"}).starts_with("Usage:"));
  CAF_CHECK(fs::is_empty(folder));
}

CAF_TEST_FIXTURE_SCOPE_END()
