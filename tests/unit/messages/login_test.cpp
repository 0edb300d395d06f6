// Both sides of logins by password, with their frames.
#define CAF_SUITE login
#include "caf/test/unit_test.hpp"

#include <sys/wait.h>
#include <unistd.h>

#include <chrono>
#include <ctime>
#include <string>
#include <thread>
#include <vector>

#include "messages/connection/accepted_login.hpp"
#include "messages/connection/login_exchange.hpp"
#include "messages/security/scram.hpp"
#include "tests/support/eventually.hpp"
#include "tests/support/forked_child.hpp"

using namespace kahuna;
using namespace kahuna::messages;
using namespace std::string_literals;

namespace {

struct kept_frame {
  frame_kind kind;
  std::string body;

  frame as_frame() const { return {kind, body}; }
};

// Returns the frames since the last call.
std::vector<kept_frame> frames_of(framed_stream& from) {
  frame_reader reader(handshake_frame_bytes_max);
  from.write_outgoing([&](std::string_view piece) { reader.feed(piece.data(), piece.size()); });
  std::vector<kept_frame> frames;
  while (const auto next = reader.next()) frames.push_back({next->kind, std::string(next->body)});
  return frames;
}

template <class Body>
kept_frame frame_with(frame_kind kind, const Body& body) {
  framed_stream stream(handshake_frame_bytes_max);
  stream.append(kind, body);
  return frames_of(stream).front();
}

const std::string binding(32, 'b');

struct fixture {
  access::access_record record{1, {}, {}};
  access::login_limits limits;
  instant now{std::chrono::hours(1)};
  std::string anns = text(security::make_secret());

  fixture() {
    record.users.push_back({"ann", {}, {}, security::verifier_of_secret(anns)});
    record.users.push_back({"bob"});
  }

  static std::string text(const security::secret_bytes& secret) { return std::string(secret.view()); }
  login_judges judges() { return {record, limits, now}; }

  static login_exchange dialing(const std::string& user, const std::string& password, const std::string& bound_to = binding) {
    return {std::make_shared<const security::login_secret>(user, password), bound_to};
  }

  // Runs both sides. Returns "in", or the reason of the refusal.
  std::string talk(login_exchange& client, accepted_login& node, std::vector<kept_frame>* said = nullptr) {
    framed_stream from_client(handshake_frame_bytes_max), from_node(handshake_frame_bytes_max);
    while (!client.is_done()) {
      while (!client.say(from_client)) std::this_thread::sleep_for(std::chrono::milliseconds(1));
      for (const auto& sent : frames_of(from_client)) {
        if (said != nullptr) said->push_back(sent);
        if (const auto refused = node.take(sent.as_frame(), judges(), from_node)) {
          CAF_CHECK(frames_of(from_node).empty());
          CAF_CHECK(refused->is_final && refused->reason.code == errc::unauthenticated);
          const auto told = client.take(frame_with(frame_kind::refusal, *refused).as_frame());
          return told ? told->reason.message : "the client did not hear";
        }
      }
      for (const auto& answer : frames_of(from_node))
        if (const auto refused = client.take(answer.as_frame())) return refused->reason.message;
    }
    return node.is_done() ? "in" : "the client alone believes that it is in";
  }

  std::string log_in(const std::string& user, const std::string& password, const std::string& address = "10.0.0.1") {
    auto client = dialing(user, password);
    accepted_login node(address, binding);
    return talk(client, node);
  }
};

}  // namespace

CAF_TEST_FIXTURE_SCOPE(logins, fixture)

CAF_TEST(a login with the right secret succeeds) {
  auto client = dialing("ann", anns);
  accepted_login node("10.0.0.1", binding);
  CAF_CHECK_EQUAL(talk(client, node), "in");
  CAF_CHECK_EQUAL(node.user(), "ann");
}

CAF_TEST(a login with the right password succeeds without blocking the network thread) {
  record.users.front().login = *security::make_verifier("correct horse battery");
  auto client = dialing("ann", "correct horse battery");
  accepted_login node("10.0.0.1", binding);
  framed_stream from_client(handshake_frame_bytes_max), from_node(handshake_frame_bytes_max);
  CAF_REQUIRE(client.say(from_client));
  CAF_REQUIRE(!node.take(frames_of(from_client).front().as_frame(), judges(), from_node));
  const auto began = std::chrono::steady_clock::now();
  CAF_REQUIRE(!client.take(frames_of(from_node).front().as_frame()));
  CAF_CHECK(client.is_working());
  // Some 0.3 s of work were begun, not done.
  CAF_CHECK(!client.say(from_client) || std::chrono::steady_clock::now() - began > std::chrono::milliseconds(30));
  CAF_CHECK_EQUAL(log_in("ann", "correct horse battery"), "in");
}

// Files may begin with the mark, which format level 4 took for part of a new password.
CAF_TEST(a byte order mark before a password is ignored unless the account has it) {
  const std::string password = "correct horse battery", marked = "\xef\xbb\xbf" + password;
  const auto told = [&](const std::shared_ptr<const security::login_secret>& who) {
    login_exchange client(who, binding);
    accepted_login node("10.0.0.1", binding);
    framed_stream from_client(handshake_frame_bytes_max), from_node(handshake_frame_bytes_max);
    while (!client.is_done()) {
      while (!client.say(from_client)) std::this_thread::sleep_for(std::chrono::milliseconds(1));
      for (const auto& sent : frames_of(from_client))
        if (const auto refused = node.take(sent.as_frame(), judges(), from_node))
          return client.take(frame_with(frame_kind::refusal, *refused).as_frame())->is_final ? "refused" : "to try again";
      for (const auto& answer : frames_of(from_node)) CAF_REQUIRE(!client.take(answer.as_frame()));
    }
    return "in";
  };
  const auto who = std::make_shared<const security::login_secret>("ann", marked);
  record.users.front().login = *security::make_verifier(password);
  CAF_CHECK_EQUAL(told(who), "in"s);
  record.users.front().login = *security::make_verifier(marked);
  CAF_CHECK_EQUAL(told(who), "to try again"s);
  CAF_CHECK_EQUAL(told(who), "in"s);
  CAF_CHECK_EQUAL(told(who), "in"s);
  record.users.front().login = *security::make_verifier("another long password");
  CAF_CHECK_EQUAL(told(who), "refused"s);
  // Without a mark there is one try.
  CAF_CHECK_EQUAL(told(std::make_shared<const security::login_secret>("ann", password)), "refused"s);
}

CAF_TEST(every failed login gets the same answer) {
  const auto wrong_secret = log_in("ann", text(security::make_secret()));
  CAF_CHECK(wrong_secret.contains("the name or the password is wrong"));
  CAF_CHECK_EQUAL(log_in("nobody", anns), wrong_secret);
  CAF_CHECK_EQUAL(log_in("bob", anns), wrong_secret);  // by certificate only
  CAF_CHECK_EQUAL(log_in("", anns), wrong_secret);
  CAF_CHECK_EQUAL(log_in(std::string(access::administrator), anns), wrong_secret);
  CAF_CHECK_EQUAL(log_in("ann", "a password where there is a secret"), wrong_secret);
  record.users.front().is_disabled = true;
  CAF_CHECK_EQUAL(log_in("ann", anns), wrong_secret);
}

// Any client can compute a salt from names and shared data.
CAF_TEST(unknown users get salts from a key that only nodes have) {
  const auto salt_of = [&](const std::string& name) {
    accepted_login node("10.0.0.1", binding);
    framed_stream answer(handshake_frame_bytes_max);
    const auto asked = frame_with(frame_kind::login, login{name, std::string(18, 'c')});
    CAF_REQUIRE(!node.take(asked.as_frame(), judges(), answer));
    return decode<challenge>(frames_of(answer).front().body)->salt;
  };
  record.salt_key = "one";
  const auto salt = salt_of("nobody");
  CAF_CHECK(salt_of("nobody") == salt);
  CAF_CHECK(salt_of("noone") != salt);
  const auto anns_salt = salt_of("ann");
  record.salt_key = "another";
  CAF_CHECK(salt_of("nobody") != salt);
  CAF_CHECK(salt_of("ann") == anns_salt);
}

CAF_TEST(a proof can not be used twice) {
  auto client = dialing("ann", anns);
  accepted_login node("10.0.0.1", binding);
  std::vector<kept_frame> said;
  CAF_REQUIRE(talk(client, node, &said) == "in");
  CAF_REQUIRE(said.size() == 2);
  accepted_login next("10.0.0.1", binding);
  framed_stream answer(handshake_frame_bytes_max);
  CAF_CHECK(!next.take(said[0].as_frame(), judges(), answer));
  CAF_CHECK(next.take(said[1].as_frame(), judges(), answer).has_value());
  CAF_CHECK(!next.is_done());
}

CAF_TEST(a login can not be used on another connection) {
  auto client = dialing("ann", anns, std::string(32, 'x'));
  accepted_login node("10.0.0.1", binding);
  CAF_CHECK(talk(client, node).find("the login failed") == 0);
}

CAF_TEST(a client refuses a node that does not know its verifier) {
  auto client = dialing("ann", anns);
  framed_stream from_client(handshake_frame_bytes_max);
  CAF_REQUIRE(client.say(from_client));
  const auto asked = decode<login>(frames_of(from_client).front().body);
  CAF_REQUIRE(asked);
  CAF_REQUIRE(!client.take(
      frame_with(frame_kind::challenge, challenge{asked->nonce + std::string(18, 'n'), record.users.front().login->salt, 0})
          .as_frame()));
  CAF_REQUIRE(client.say(from_client));
  const auto refused = client.take(frame_with(frame_kind::verdict, verdict{std::string(32, 's')}).as_frame());
  CAF_REQUIRE(refused.has_value());
  CAF_CHECK(refused->reason.code == errc::unauthenticated && refused->is_final);
  CAF_CHECK(!client.is_done());
}

CAF_TEST(a client refuses a challenge that does not match its request) {
  framed_stream from_client(handshake_frame_bytes_max);
  auto client = dialing("ann", anns);
  CAF_REQUIRE(client.say(from_client));
  CAF_CHECK(client.take(frame_with(frame_kind::challenge, challenge{std::string(36, 'n'), "salt", 0}).as_frame()).has_value());
  auto hurried = dialing("ann", anns);
  CAF_REQUIRE(hurried.say(from_client));
  CAF_CHECK(hurried.take(frame_with(frame_kind::verdict, verdict{"s"}).as_frame()).has_value());
  CAF_CHECK(!hurried.is_done());
}

CAF_TEST(a connection allows one login attempt in the right order) {
  framed_stream answer(handshake_frame_bytes_max);
  const auto asked = frame_with(frame_kind::login, login{"ann", std::string(18, 'c')});
  accepted_login twice("10.0.0.1", binding);
  CAF_CHECK(!twice.take(asked.as_frame(), judges(), answer));
  CAF_CHECK(twice.take(asked.as_frame(), judges(), answer).has_value());
  CAF_CHECK(twice.take(asked.as_frame(), judges(), answer).has_value());
  accepted_login hurried("10.0.0.1", binding);
  CAF_CHECK(hurried.take(frame_with(frame_kind::proof, proof{std::string(32, 'p')}).as_frame(), judges(), answer).has_value());
  accepted_login malformed("10.0.0.1", binding);
  CAF_CHECK(malformed.take({frame_kind::login, "?"}, judges(), answer).has_value());
  accepted_login without_dice("10.0.0.1", binding);
  CAF_CHECK(without_dice.take(frame_with(frame_kind::login, login{"ann", "c"}).as_frame(), judges(), answer).has_value());
}

CAF_TEST(a login fails if the password changed after the challenge) {
  auto client = dialing("ann", anns);
  accepted_login node("10.0.0.1", binding);
  framed_stream from_client(handshake_frame_bytes_max), from_node(handshake_frame_bytes_max);
  client.say(from_client);
  CAF_REQUIRE(!node.take(frames_of(from_client).front().as_frame(), judges(), from_node));
  CAF_REQUIRE(!client.take(frames_of(from_node).front().as_frame()));
  record.users.front().login = security::verifier_of_secret(security::make_secret().view());
  CAF_REQUIRE(client.say(from_client));
  CAF_CHECK(node.take(frames_of(from_client).front().as_frame(), judges(), from_node).has_value());
}

CAF_TEST(a forked process repeats the unfinished computation of its parent) {
  const security::login_secret parents("ann", "correct horse battery");
  const std::string salt(16, 's');
  const auto began = std::clock();
  const auto under_way = parents.stretch(salt, security::password_cost);
  // The child could not use OpenSSL if the parent's thread held one of its locks. In the middle of scrypt, it holds none.
  const auto is_past_start = [&] { return under_way->keys() != nullptr || std::clock() - began >= CLOCKS_PER_SEC / 40; };
  CAF_REQUIRE(testing::eventually(std::chrono::seconds(60), is_past_start));
  const pid_t child = ::fork();
  if (child == 0) {
    ::alarm(60);
    const security::login_secret own("ann", "correct horse battery");
    const auto stretched = own.stretch(salt, security::password_cost);
    while (stretched->keys() == nullptr) std::this_thread::sleep_for(std::chrono::milliseconds(1));
    testing::exit_without_leak_check();  // waits for running computations
  }
  int status = 0;
  ::waitpid(child, &status, 0);
  CAF_CHECK(WIFEXITED(status) && WEXITSTATUS(status) == 0);
  while (under_way->keys() == nullptr) std::this_thread::sleep_for(std::chrono::milliseconds(1));
}

CAF_TEST(either of two secrets logs in however many logins have failed) {
  auto& ann = record.users.front();
  const auto second = text(security::make_secret());
  ann.old_secret = ann.login;
  ann.login = security::verifier_of_second_secret(second, &ann);
  ann.old_secret_since_ms = 1;
  ann.login_since_ms = 2;
  for (int i = 0; i < 20; ++i) CAF_CHECK(log_in("ann", text(security::make_secret())) != "in");
  for (const auto& [secret, since_ms] : {std::pair(anns, 1u), std::pair(second, 2u)}) {
    auto client = dialing("ann", secret);
    accepted_login node("10.0.0.9", binding);
    CAF_CHECK_EQUAL(talk(client, node), "in");
    CAF_CHECK_EQUAL(node.since_ms(), since_ms);
  }
}

CAF_TEST(ten wrong guesses block new addresses and not known ones) {
  anns = "correct horse battery";
  record.users.front().login = *security::make_verifier(anns);
  CAF_REQUIRE(log_in("ann", anns, "10.0.0.1") == "in");
  // Logins that were challenged before count too.
  auto patient = dialing("ann", anns);
  accepted_login node("10.0.0.8", binding);
  framed_stream from_client(handshake_frame_bytes_max), from_node(handshake_frame_bytes_max);
  patient.say(from_client);
  CAF_REQUIRE(!node.take(frames_of(from_client).front().as_frame(), judges(), from_node));
  CAF_REQUIRE(!patient.take(frames_of(from_node).front().as_frame()));
  for (int i = 0; i < 10; ++i) CAF_CHECK(log_in("ann", "a guess that is wrong", "10.0.0.9") != "in");
  CAF_REQUIRE(patient.say(from_client));
  CAF_CHECK(node.take(frames_of(from_client).front().as_frame(), judges(), from_node).has_value());
  CAF_CHECK(log_in("ann", anns, "10.0.0.9") != "in");
  CAF_CHECK_EQUAL(log_in("ann", anns, "10.0.0.1"), "in");
  now += std::chrono::minutes(1);
  CAF_CHECK_EQUAL(log_in("ann", anns, "10.0.0.9"), "in");
}

CAF_TEST_FIXTURE_SCOPE_END()
