// A gateway with certificates on a local port, whose record of rights may be outdated.
#define CAF_SUITE gateway_logins
#include <chrono>
#include <filesystem>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "caf/test/unit_test.hpp"
#include "tests/actor/gateway_on_port.hpp"
#include "tests/support/callers/wire_client.hpp"
#include "tests/unit/messages/security/certificate_folder.hpp"

using namespace kahuna;
using namespace kahuna::actors;
using kahuna::testing::eventually;
using kahuna::testing::wire_client;
using messages::frame_kind;
using security::owner_kind;
using std::chrono::milliseconds;

namespace {

constexpr milliseconds login_timeout(10'000);

// Collects the audit log's refusals; read by the test's thread.
class refusals_noted final : public audit {
 public:
  void note(audit_event event) override {
    const std::lock_guard lock(mutex_);
    if (event.kind == audit_kind::refusal) noted_.push_back(event.what + ' ' + event.user);
  }
  bool takes_writes() const override { return false; }

  std::vector<std::string> noted() const {
    const std::lock_guard lock(mutex_);
    return noted_;
  }

 private:
  mutable std::mutex mutex_;
  std::vector<std::string> noted_;
};

struct restarted_gateway : gateway_on_port {
  restarted_gateway() {
    auto files = security::certificate_files::open(certs.make(owner_kind::node, "n1"));
    CAF_REQUIRE(files.has_value());
    gateway_settings settings;
    settings.map = routing::form_cluster({{"n1", "127.0.0.1:1"}, {"n2", "127.0.0.1:2"}}, 1, 1);
    settings.certificates = *files;
    settings.audited = &audited;
    start(std::move(settings));

    access::access_record known;
    known.version = 1;
    known.users.resize(1);
    known.users.front().name = "ann";
    record = std::make_shared<const access::access_record>(std::move(known));
  }
  ~restarted_gateway() { end(); }

  void wait_in_vain() { post(gateway, access_changed{record, false, true, true}); }
  void compare() { post(gateway, access_changed{record, true, true, true}); }

  // A login's refusal is sent with a tick.
  std::optional<testing::raw_frame> answer_to(wire_client& client) const {
    std::optional<testing::raw_frame> heard;
    eventually(login_timeout, [&] {
      post(gateway, node_tick{});
      heard = client.hear(milliseconds(50));
      return heard.has_value();
    });
    return heard;
  }

  static messages::refusal refusal_in(const std::optional<testing::raw_frame>& heard) {
    CAF_REQUIRE(heard.has_value());
    CAF_REQUIRE(heard->kind == frame_kind::refusal);
    const auto refused = messages::decode<messages::refusal>(heard->body);
    CAF_REQUIRE(refused.has_value());
    return *refused;
  }

  messages::refusal refusal_by_certificate(const std::shared_ptr<const security::credentials>& own) const {
    wire_client client(port, own);
    CAF_REQUIRE(client.say(frame_kind::hello, testing::client_hello(5)));
    return refusal_in(answer_to(client));
  }

  messages::refusal refusal_by_password(const std::string& user) const {
    const auto folder = certs.path() + "/public";
    std::filesystem::create_directories(folder);
    std::filesystem::copy_file(certs.path() + "/ca/ca.crt", folder + "/ca.crt",
                               std::filesystem::copy_options::overwrite_existing);
    wire_client client(port, folder);
    CAF_REQUIRE(client.say(frame_kind::login, messages::login{user, std::string(18, 'c')}));
    auto heard = answer_to(client);
    if (heard && heard->kind == frame_kind::challenge) {
      CAF_REQUIRE(client.say(frame_kind::proof, messages::proof{std::string(32, 'p')}));
      heard = answer_to(client);
    }
    return refusal_in(heard);
  }

  // Returns the refusal of `ask` once the gateway can judge.
  template <class Ask>
  static messages::refusal judged(Ask ask) {
    messages::refusal refused;
    CAF_REQUIRE(eventually(login_timeout, [&] {
      refused = ask();
      return !refused.reason.message.starts_with("this node is starting");
    }));
    return refused;
  }

  // No refusal is final until versions were compared.
  template <class Ask>
  void check_refusals(Ask ask) {
    wait_in_vain();
    const auto unsure = judged(ask);
    CAF_CHECK(!unsure.is_final);
    CAF_CHECK(unsure.reason.code == errc::unavailable);
    compare();
    messages::refusal sure;
    CAF_CHECK(eventually(login_timeout, [&] {
      sure = ask();
      return sure.is_final;
    }));
    CAF_CHECK(sure.reason.code == errc::unauthenticated);
  }

  refusals_noted audited;
  tests::certificate_folder certs;
  shared_access_record::record_pointer record;
};

}  // namespace

CAF_TEST_FIXTURE_SCOPE(gateway_logins_tests, restarted_gateway)

CAF_TEST(an unknown user is told to retry while the record may be outdated) {
  const auto dora = certs.load(owner_kind::user, "dora");
  check_refusals([&] { return refusal_by_certificate(dora); });
}

CAF_TEST(a member may act for a user that may log in and for no other) {
  wait_in_vain();
  compare();
  const auto answer_for = [&](owner_kind kind, const std::string& name, const std::string& user) {
    wire_client client(port, certs.load(kind, name));
    CAF_REQUIRE(client.say(frame_kind::act_for, messages::act_for{user}));
    static_cast<void>(client.say(frame_kind::hello, testing::client_hello(5)));
    return client.hear(login_timeout);
  };
  std::optional<testing::raw_frame> heard;
  CAF_CHECK(eventually(login_timeout, [&] {
    heard = answer_for(owner_kind::node, "n2", "ann");
    return heard && heard->kind == frame_kind::welcome;
  }));
  CAF_CHECK(refusal_in(answer_for(owner_kind::node, "n2", "dora")).reason.code == errc::unauthenticated);
  // A non-member node and a user are cut off.
  CAF_CHECK(!answer_for(owner_kind::node, "n9", "ann"));
  CAF_CHECK(!answer_for(owner_kind::user, "ann", "ann"));
}

CAF_TEST(a password is not called wrong while the record may be outdated) {
  check_refusals([&] { return refusal_by_password("dora"); });
}

CAF_TEST(the audit log has no refusal of a client that came while the node was starting) {
  const auto dora = certs.load(owner_kind::user, "dora");
  // It judges neither before it knows its partitions, nor before it has compared versions.
  CAF_CHECK(refusal_by_certificate(dora).reason.message.starts_with("this node is starting"));
  CAF_CHECK(audited.noted().empty());
  wait_in_vain();
  const auto unsure = judged([&] { return refusal_by_certificate(dora); });
  CAF_CHECK(unsure.reason.code == errc::unavailable);
  CAF_CHECK(audited.noted() == std::vector<std::string>{"unavailable user dora"});
}

CAF_TEST(a known user is admitted by a node that reaches no others) {
  wait_in_vain();
  const auto ann = certs.load(owner_kind::user, "ann");
  CAF_CHECK(eventually(login_timeout, [&] { return wire_client(port, ann).shake_hands(5).has_value(); }));
}

CAF_TEST_FIXTURE_SCOPE_END()
