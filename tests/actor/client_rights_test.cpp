// A client's rights at a gateway.
#define CAF_SUITE client_rights
#include "actors/gateway/client_rights.hpp"

#include "caf/test/unit_test.hpp"

#include "actors/gateway/command_text.hpp"
#include "actors/gateway/write_audit.hpp"
#include "messages/security/client_number.hpp"

using namespace kahuna;
using namespace kahuna::actors;

namespace {

constexpr std::uint64_t said = 7;

peer_identity by_certificate(const std::string& name, std::uint64_t since_ms = 1000) {
  return {{security::owner_kind::user, name}, login_means::certificate, 5000, since_ms, "ab"};
}

peer_identity by_password(const std::string& name, std::uint64_t password_since_ms) {
  return {{security::owner_kind::user, name}, login_means::password, password_since_ms, 0, ""};
}

access::access_record record_with(access::user ann) {
  access::access_record record;
  record.version = 1;
  record.users.push_back(std::move(ann));
  return record;
}

access::user reader() {
  access::user ann;
  ann.name = "ann";
  ann.grants = {{access::right::read, access::range_kind::prefix, "a/"}};
  return ann;
}

bool may(const client_rights& client, const kv::operation& op) {
  return !client.rights().first_lacking(op, kv::request_summary(op));
}

std::vector<audit_event> audited(const kv::operation& op, const kv::operation_response& response) {
  return writes_of(op, kv::request_summary(op), response);
}

kv::transaction_request step_of(std::uint64_t client) {
  kv::transaction_request request;
  request.transaction.id = {timestamp{1}, client, 3};
  request.step = kv::get_request{"a/k"};
  return request;
}

kv::set_request set_of(const std::string& key) {
  kv::set_request request;
  request.key = key;
  request.value = shared_bytes("secret");
  return request;
}

}  // namespace

CAF_TEST(revoked certificates and changed logins and unknown or disabled users are refused) {
  auto ann = reader();
  ann.certificates_since_ms = 1000;
  ann.login_since_ms = 2000;
  const auto record = record_with(ann);
  CAF_CHECK(!why_out(record, by_certificate("ann", 1000)));
  CAF_CHECK(!why_out(record, by_certificate("admin")));
  CAF_CHECK(!why_out(record, by_password("ann", 2000)));
  CAF_CHECK(!why_out(record, {{security::owner_kind::node, "n1"}, login_means::certificate, 0, 0, ""}));
  // Revoked, changed, unknown.
  for (const auto& owner : {by_certificate("ann", 999), by_password("ann", 1999), by_certificate("bob")}) {
    const auto why = why_out(record, owner);
    CAF_REQUIRE(why.has_value());
    CAF_CHECK(why->code == errc::unauthenticated);
  }
  ann.is_disabled = true;
  CAF_CHECK(why_out(record_with(ann), by_certificate("ann")).has_value());
}

CAF_TEST(requests need granted rights) {
  client_rights ann(by_certificate("ann"), said, record_with(reader()));
  CAF_CHECK(may(ann, kv::get_request{"a/k"}));
  CAF_CHECK(!may(ann, kv::get_request{"b/k"}));
  CAF_CHECK(!may(ann, set_of("a/k")));
  CAF_CHECK(may(ann, step_of(said)));
  ann.judge_by(record_with({.name = "ann"}));
  CAF_CHECK(!may(ann, kv::get_request{"a/k"}));
}

CAF_TEST(a node that connects as a client may only observe) {
  const client_rights node({{security::owner_kind::node, "n1"}, login_means::certificate, 0, 0, ""}, said,
                           access::access_record{});
  CAF_CHECK(!node.refusal(access::needs{{access::right::observe}}));
  CAF_CHECK(node.refusal(access::needs{{access::right::operate}}).has_value());
  CAF_CHECK(!may(node, kv::get_request{"a/k"}));
}

CAF_TEST(users that name the same client number get different ones) {
  // Computed with sha256sum.
  CAF_CHECK_EQUAL(security::client_number("ann", 7), 10625762761008457289u);
  CAF_CHECK_EQUAL(security::client_number("bob", 7), 5591237853396995009u);
  const auto record = record_with(reader());
  const client_rights ann(by_certificate("ann"), said, record);
  CAF_CHECK_EQUAL(ann.number(), security::client_number("ann", said));
  // The login method does not matter.
  CAF_CHECK_EQUAL(client_rights(by_password("ann", 0), said, record).number(), ann.number());
  kv::operation own = step_of(said);
  ann.make_own(own);
  CAF_CHECK_EQUAL(std::get<kv::transaction_request>(own).transaction.id.client, ann.number());
  // Another user's number is replaced.
  kv::operation others = step_of(security::client_number("bob", said));
  ann.make_own(others);
  CAF_CHECK_NOT_EQUAL(std::get<kv::transaction_request>(others).transaction.id.client, security::client_number("bob", said));
}

CAF_TEST(transactions of users without write rights are optimistic) {
  auto ann = reader();
  kv::operation step = step_of(said);
  client_rights(by_certificate("ann"), said, record_with(ann)).make_own(step);
  CAF_CHECK(std::get<kv::transaction_request>(step).transaction.locking == kv::locking_mode::optimistic);
  ann.grants.push_back({access::right::write, access::range_kind::prefix, "a/"});
  step = step_of(said);
  client_rights(by_certificate("ann"), said, record_with(ann)).make_own(step);
  CAF_CHECK(std::get<kv::transaction_request>(step).transaction.locking == kv::locking_mode::pessimistic);
}

CAF_TEST(users without write rights store no receipts) {
  auto commit = step_of(said);
  commit.step = kv::commit_with_receipt{"r"};
  kv::operation step = commit;
  client_rights(by_certificate("ann"), said, record_with(reader())).make_own(step);
  CAF_CHECK(std::holds_alternative<kv::commit_step>(std::get<kv::transaction_request>(step).step));
}

CAF_TEST(until all nodes know that a right was lost all open transactions of its user end) {
  auto ann = reader();
  const auto before = record_with(ann);
  ann.lost_at_ms = 100;
  const auto after = record_with(ann);
  const client_rights client(by_certificate("ann"), said, after);
  user_losses losses(before);
  CAF_CHECK_EQUAL(losses.of(client_rights(by_certificate("ann"), said, before), 110), 0u);
  losses.take(before, after);
  CAF_CHECK_EQUAL(losses.of(client, 120), 120u);
  CAF_CHECK_EQUAL(losses.of(client, 130), 130u);
  losses.on_followed(140);
  CAF_CHECK_EQUAL(losses.of(client, 200), 140u);
  // This change takes no right.
  losses.take(after, after);
  CAF_CHECK_EQUAL(losses.of(client, 210), 140u);
}

// 1. A right is lost at 100. At 120 a node that hears of it only at 130 lets a transaction begin.
// 2. This node restarts when all know of the loss. By the record the loss came before the transaction.
// 3. The client continues the transaction here.
CAF_TEST(a gateway that starts treats an earlier loss of rights as a new one) {
  auto ann = reader();
  const auto never = record_with(ann);
  ann.lost_at_ms = 100;
  const auto found = record_with(ann);
  const client_rights client(by_certificate("ann"), said, found);
  user_losses losses(found);
  CAF_CHECK_EQUAL(losses.of(client, 150), 150u);
  losses.on_followed(160);
  CAF_CHECK_EQUAL(losses.of(client, 1000), 160u);
  CAF_CHECK_EQUAL(user_losses(never).of(client_rights(by_certificate("ann"), said, never), 150), 0u);
}

CAF_TEST(a loss of rights counts also for a user that the previous record lacks) {
  auto ann = reader();
  ann.lost_at_ms = 100;
  const auto after = record_with(ann);
  const access::access_record before;
  user_losses losses(before);
  losses.take(before, after);
  const client_rights client(by_certificate("ann"), said, after);
  CAF_CHECK_EQUAL(losses.of(client, 150), 150u);
  losses.on_followed(160);
  CAF_CHECK_EQUAL(losses.of(client, 1000), 160u);
}

CAF_TEST(the audit log has writes without their values) {
  kv::set_response done;
  done.is_set = true;
  done.revision = 4;
  done.modified = timestamp{9};
  const auto events = audited(set_of("k"), done);
  CAF_REQUIRE_EQUAL(events.size(), 1u);
  CAF_CHECK_EQUAL(events[0].what, "set");
  CAF_CHECK(events[0].key == "k" && events[0].revision == 4u && events[0].stamp == timestamp{9});
  CAF_CHECK(events[0].detail.find("secret") == std::string::npos);
  CAF_CHECK(audited(set_of("k"), kv::set_response{}).empty());
  CAF_CHECK(audited(set_of("k"), error{errc::unavailable, ""}).empty());
  CAF_CHECK(audited(kv::get_request{"k"}, kv::get_response{}).empty());

  auto last = step_of(said);
  last.step = kv::write_and_commit_step{{set_of("k"), kv::delete_request{"l"}}};
  const auto committed = audited(last, kv::commit_response{timestamp{9}});
  CAF_REQUIRE_EQUAL(committed.size(), 3u);
  CAF_CHECK_EQUAL(committed[1].what, "delete");
  CAF_CHECK_EQUAL(committed[2].what, "commit");
  CAF_CHECK_EQUAL(committed[0].detail, committed[2].detail);
  CAF_CHECK(audited(last, kv::commit_refusal{}).empty());
}

CAF_TEST(the audit log marks writes whose outcome is unknown) {
  const error late{errc::timeout, ""};
  const auto events = audited(set_of("k"), late);
  CAF_REQUIRE_EQUAL(events.size(), 1u);
  CAF_CHECK(events[0].what == "set" && events[0].key == "k" && !events[0].revision && !events[0].stamp);
  CAF_CHECK_EQUAL(events[0].detail, "outcome unknown");
  CAF_CHECK_EQUAL(audited(set_of("k"), error{errc::leadership_lost, ""}).size(), 1u);
  CAF_CHECK(audited(kv::get_request{"k"}, late).empty());

  kv::claim_request claim;
  claim.key = kv::lock_key("orders");
  const auto claimed = audited(claim, late);
  CAF_REQUIRE_EQUAL(claimed.size(), 1u);
  CAF_CHECK(claimed[0].what == "lock" && claimed[0].key == "orders" && claimed[0].detail == "outcome unknown");

  auto step = step_of(said);
  CAF_CHECK(audited(step, late).empty());
  step.step = kv::several_step{{kv::get_request{"a"}, set_of("b")}};
  const auto several = audited(step, late);
  CAF_REQUIRE_EQUAL(several.size(), 1u);
  CAF_CHECK(several[0].key == "b");
  step.step = kv::write_and_commit_step{{set_of("k"), kv::delete_request{"l"}}};
  const auto committed = audited(step, late);
  CAF_REQUIRE_EQUAL(committed.size(), 3u);
  CAF_CHECK_EQUAL(committed[1].what, "delete");
  CAF_CHECK_EQUAL(committed[2].what, "commit");
  CAF_CHECK_EQUAL(committed[2].detail, "transaction 7-3, outcome unknown");
}

CAF_TEST(the audit log names locks and never sessions) {
  kv::claim_request claim;
  claim.key = kv::lock_key("orders");
  claim.session.number = 987'654'321;
  claim.number = 1;
  kv::claim_response granted;
  granted.is_locked = true;
  granted.token = timestamp{77};
  kv::release_request release{claim.key, timestamp{77}, claim.session.number, 1, 0};
  kv::release_response released;
  released.is_unlocked = true;
  kv::relock_response relocked;
  relocked.is_relocked = true;
  const std::vector<std::pair<std::string, std::vector<audit_event>>> noted{
      {"lock", audited(claim, granted)},
      {"unlock", audited(release, released)},
      {"relock", audited(kv::relock_request{claim.key, timestamp{77}, 1'000}, relocked)}};
  for (const auto& [what, events] : noted) {
    CAF_REQUIRE_EQUAL(events.size(), 1u);
    CAF_CHECK_EQUAL(events[0].what, what);
    CAF_CHECK(events[0].key == "orders");
    CAF_CHECK_EQUAL(events[0].detail, "token 77");
  }
  CAF_CHECK(audited(claim, kv::claim_response{}).empty());
  CAF_CHECK(audited(release, kv::release_response{}).empty());

  kv::attach_request attach;
  attach.key = "k";
  attach.session.number = claim.session.number;
  kv::attach_response attached;
  attached.is_set = true;
  attached.revision = 2;
  const auto events = audited(attach, attached);
  CAF_REQUIRE_EQUAL(events.size(), 1u);
  CAF_CHECK(events[0].what == "attach" && events[0].key == "k" && events[0].revision == 2u);
  CAF_CHECK(events[0].detail.empty());
}

CAF_TEST(the audit log shows changes of logins without their verifiers) {
  const auto words =
      words_of(access::access_command(access::set_login{"ann", access::verifier{"salt", 15, "stored", "server"}}));
  CAF_CHECK_EQUAL(words.what, "user password");
  CAF_CHECK_EQUAL(words.detail, "user password ann");
  CAF_CHECK_EQUAL(
      words_of(access::access_command(access::give_rights{{{access::right::read, access::range_kind::prefix, "a/"}}, "web"}))
          .detail,
      "grant read on prefix a/ to web");
}

CAF_TEST(the keys that a script or an etcd message writes are audited) {
  auto script = step_of(said);
  script.step = kv::script_step{.text = "GET a SET b 1"};
  const kv::etcd_write_request put{kv::etcd_method::put, "\n\1k\x12\1v"};
  const auto keys = [](const kv::operation& op, const kv::operation_response& response) {
    std::string all;
    for (const auto& event : audited(op, response)) all += event.what + ' ' + event.key.value_or("") + ';';
    return all;
  };
  for (const auto& response : {kv::operation_response(kv::script_response{}), kv::operation_response(error{errc::timeout, ""})})
    CAF_CHECK_EQUAL(keys(script, response), "script b;commit ;");
  for (const auto& response : {kv::operation_response(kv::etcd_response{}), kv::operation_response(error{errc::timeout, ""})})
    CAF_CHECK_EQUAL(keys(put, response), "etcd_write k;");
  CAF_CHECK_EQUAL(keys(script, kv::script_response{.outcome = kv::script_outcome::thrown}), "");
  CAF_CHECK_EQUAL(keys(put, error{errc::unavailable, ""}), "");
}
