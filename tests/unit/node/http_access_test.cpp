// Access to the cluster's data on the HTTP port.
#define CAF_SUITE http_access
#include "caf/test/unit_test.hpp"

#include "messages/json/bytes.hpp"
#include "messages/security/scram.hpp"
#include "node/monitoring/http_access.hpp"

using namespace kahuna;
using namespace kahuna::node;

namespace {

struct fixture {
  fixture() {
    secret = std::string(security::make_secret().view());
    const auto add = [&](const std::string& name, std::vector<access::grant> grants) -> access::user& {
      access::user one;
      one.name = name;
      one.grants = std::move(grants);
      one.login = security::verifier_of_secret(secret);
      return record.users.emplace_back(std::move(one));
    };
    const access::grant observing{access::right::observe};
    add("ann", {observing});
    add("bob", {{access::right::read}});
    add("eve", {observing}).is_disabled = true;
    static const auto of_password = *security::make_verifier("a long password");  // takes some time
    add("pat", {observing}).login = of_password;
    stranger.is_trusted = false;
  }

  static std::string basic(const std::string& name, const std::string& secret) {
    return "Basic " + json::to_base64(name + ':' + secret);
  }

  http_verdict judge(const std::string& authorization) const { return judge(stranger, authorization); }
  http_verdict judge(const http_principal& asker, const std::string& authorization = {}) const {
    return judge_observer({record, is_compared}, asker, authorization, [](std::string_view name) { return name == "n1"; });
  }

  http_principal shows(security::owner_kind kind, const std::string& name, long valid_from_s = 2'000'000'000) const {
    auto asker = stranger;
    asker.certificate =
        security::shown_certificate{{kind, name}, security::credentials::time_point(std::chrono::seconds(valid_from_s))};
    return asker;
  }

  std::string secret;
  access::access_record record;
  bool is_compared = true;
  http_principal stranger;
};

bool speaks_of(const http_verdict& verdict, const std::string& part) { return verdict.text.contains(part); }

}  // namespace

CAF_TEST_FIXTURE_SCOPE(http_access_tests, fixture)

CAF_TEST(an open node answers every request) { CAF_CHECK_EQUAL(judge(http_principal{}).status, 200); }

CAF_TEST(a request without a login is refused) {
  CAF_CHECK_EQUAL(judge("").status, 401);
  CAF_CHECK(speaks_of(judge(""), "observe"));
}

CAF_TEST(a secret is accepted from users with the observe right) {
  CAF_CHECK_EQUAL(judge(basic("ann", secret)).status, 200);
  CAF_CHECK_EQUAL(judge(basic("ann", secret)).who, "user ann");
  CAF_CHECK_EQUAL(judge("bAsIc " + basic("ann", secret).substr(6)).status, 200);
  const auto bob = judge(basic("bob", secret));
  CAF_CHECK_EQUAL(bob.status, 403);
  CAF_CHECK(speaks_of(bob, "grant observe to bob"));
}

CAF_TEST(refusals do not reveal which users exist) {
  const auto unknown = judge(basic("nobody", secret));
  CAF_CHECK_EQUAL(unknown.status, 401);
  const std::vector<std::string> others{basic("ann", secret + "0"), basic("ann", ""), basic("eve", secret),
                                        basic("admin", secret), basic("pat", "a long password")};
  for (const auto& authorization : others) {
    CAF_CHECK_EQUAL(judge(authorization).status, 401);
    CAF_CHECK_EQUAL(judge(authorization).text, unknown.text);
  }
  // The refusal of a password names the alternative.
  CAF_CHECK(speaks_of(unknown, "with secret"));
}

CAF_TEST(headers of other kinds are refused) {
  const std::vector<std::string> wrong{"Bearer " + secret, "Basic", "Basic !!!", "Basic " + json::to_base64("ann")};
  for (const auto& authorization : wrong) {
    CAF_CHECK_EQUAL(judge(authorization).status, 401);
    CAF_CHECK(speaks_of(judge(authorization), "Basic NAME:SECRET"));
  }
}

CAF_TEST(certificates of users and of members are accepted) {
  using security::owner_kind;
  CAF_CHECK_EQUAL(judge(shows(owner_kind::user, "ann")).status, 200);
  CAF_CHECK_EQUAL(judge(shows(owner_kind::user, "admin")).status, 200);
  CAF_CHECK_EQUAL(judge(shows(owner_kind::user, "bob")).status, 403);
  CAF_CHECK_EQUAL(judge(shows(owner_kind::user, "eve")).status, 401);
  CAF_CHECK_EQUAL(judge(shows(owner_kind::user, "nobody")).status, 401);
  CAF_CHECK_EQUAL(judge(shows(owner_kind::node, "n1")).status, 200);
  CAF_CHECK_EQUAL(judge(shows(owner_kind::node, "n9")).status, 403);
  record.users.front().certificates_since_ms = 1'500'000'000'000;
  CAF_CHECK_EQUAL(judge(shows(owner_kind::user, "ann", 1'600'000'000)).status, 200);
  CAF_CHECK_EQUAL(judge(shows(owner_kind::user, "ann", 1'400'000'000)).status, 401);
}

CAF_TEST(a login is not called wrong while the record may be outdated) {
  using security::owner_kind;
  is_compared = false;
  for (const auto& verdict : {judge(basic("nobody", secret)), judge(basic("ann", "wrong")), judge(basic("eve", secret)),
                              judge(shows(owner_kind::user, "nobody")), judge(shows(owner_kind::user, "eve"))}) {
    CAF_CHECK_EQUAL(verdict.status, 503);
    CAF_CHECK(speaks_of(verdict, "start the other nodes"));
  }
  // Wrong with any record, or right with this one.
  CAF_CHECK_EQUAL(judge("").status, 401);
  CAF_CHECK_EQUAL(judge("Bearer " + secret).status, 401);
  CAF_CHECK_EQUAL(judge(basic("ann", secret)).status, 200);
  CAF_CHECK_EQUAL(judge(shows(owner_kind::user, "admin")).status, 200);
}

CAF_TEST(a wrong login is refused also with a valid certificate) {
  CAF_CHECK_EQUAL(judge(shows(security::owner_kind::user, "admin"), basic("ann", "wrong")).status, 401);
  auto distrusted = stranger;
  distrusted.distrust = "it has expired";
  CAF_CHECK_EQUAL(judge(distrusted).status, 401);
  CAF_CHECK_EQUAL(judge(distrusted).text, "it has expired");
}

CAF_TEST_FIXTURE_SCOPE_END()
