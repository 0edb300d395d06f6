// A node's log lines about its own security.
#define CAF_SUITE security_monitor
#include "caf/test/unit_test.hpp"

#include <algorithm>
#include <filesystem>
#include <string>
#include <vector>

#include "node/monitoring/security_monitor.hpp"
#include "tests/unit/messages/security/certificate_folder.hpp"

using namespace kahuna;
using namespace std::chrono_literals;
using kahuna::node::security_monitor;
using kahuna::tests::certificate_folder;
using security::owner_kind;

namespace {

class recording_log final : public event_log {
 public:
  void write(severity, std::string_view event, std::initializer_list<event_field>) override { events.emplace_back(event); }
  std::size_t count(const std::string& event) const {
    return static_cast<std::size_t>(std::count(events.begin(), events.end(), event));
  }

  std::vector<std::string> events;
};

const auto start = security_monitor::clock::time_point(1000h);

}  // namespace

CAF_TEST(a certificate that expires soon is reported daily until it is renewed) {
  const certificate_folder certs;
  const auto folder = certs.make(owner_kind::node, "n1", {.node = 24h * 20});
  auto files = security::certificate_files::open(folder);
  CAF_REQUIRE(files);
  recording_log log;
  security_monitor watch;
  watch.begin(log, *files, false, "0.0.0.0:4870");
  const auto trouble = watch.look(start);
  CAF_REQUIRE(trouble);
  CAF_CHECK(trouble->contains("expires in 19 days; renew it"));
  for (auto after = 1h; after < 24h; after += 1h) CAF_CHECK(!watch.look(start + after));
  CAF_CHECK_EQUAL(log.count("certificate expires"), 1u);
  watch.look(start + 24h);
  CAF_CHECK_EQUAL(log.count("certificate expires"), 2u);
  certs.make(owner_kind::node, "n1");
  CAF_CHECK(watch.look(start + 25h) == std::optional<std::string>(""));
  CAF_CHECK_EQUAL(log.count("certificates renewed"), 1u);
}

CAF_TEST(an incomplete set of files is reported and not used) {
  const certificate_folder certs;
  const auto folder = certs.make(owner_kind::node, "n1");
  auto files = security::certificate_files::open(folder);
  CAF_REQUIRE(files);
  const auto before = (*files)->current();
  recording_log log;
  security_monitor watch;
  watch.begin(log, *files, false, "0.0.0.0:4870");
  watch.look(start);
  std::filesystem::copy_file(certs.make(owner_kind::node, "n2") + "/tls.key", folder + "/tls.key",
                             std::filesystem::copy_options::overwrite_existing);
  CAF_CHECK(!watch.look(start + 9s));
  CAF_CHECK(!watch.is_renewal_refused());
  const auto trouble = watch.look(start + 10s);
  CAF_REQUIRE(trouble);
  CAF_CHECK(trouble->contains("belongs to another certificate"));
  CAF_CHECK(watch.is_renewal_refused());
  watch.look(start + 20s);
  CAF_CHECK_EQUAL(log.count("certificates not taken"), 1u);
  CAF_CHECK((*files)->current() == before);
  certs.make(owner_kind::node, "n1");
  CAF_CHECK(watch.look(start + 30s) == std::optional<std::string>(""));
  CAF_CHECK(!watch.is_renewal_refused());
}
