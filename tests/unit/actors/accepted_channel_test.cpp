// The accepting end of a connection, whose handshake another actor does.
#define CAF_SUITE accepted_channel
#include "caf/test/unit_test.hpp"

#include <deque>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "actors/gateway/accepted_channel.hpp"
#include "messages/connection/frame.hpp"
#include "tests/unit/messages/security/certificate_folder.hpp"

using namespace kahuna;
using actors::accepted_channel;
using actors::greeting;
using kahuna::tests::certificate_folder;
using security::owner_kind;

namespace {

struct fixture {
  certificate_folder certs;
  std::deque<greeting> asked;
  messages::frame_reader reader{messages::handshake_frame_bytes_max};
  std::unique_ptr<accepted_channel> node = std::make_unique<accepted_channel>(
      7, certs.load(owner_kind::node, "n1"), false, [this](greeting step) { asked.push_back(std::move(step)); });

  static std::vector<char> hello() {
    std::vector<char> frame;
    messages::append_frame(frame, messages::frame_kind::ping, messages::ping{42});
    return frame;
  }
  // As the handshaker does it.
  void greet() {
    while (!asked.empty()) {
      auto step = std::move(asked.front());
      asked.pop_front();
      CAF_CHECK_EQUAL(step.connection, 7u);
      step.failure = step.channel->open(step.received, [&](std::string_view said) { step.said += said; });
      step.channel->seal({}, step.to_socket);
      node->on_handshake_result(std::move(step));
      CAF_CHECK(!node->open({}, reader));
    }
  }
  // Whether the node accepts bytes in such pieces.
  bool talk(security::tls_channel& client, std::size_t piece) {
    const auto frame = hello();
    std::vector<char> to_node;
    client.seal({frame.data(), frame.size()}, to_node);
    while (!to_node.empty()) {
      const std::string bytes(to_node.begin(), to_node.end());
      to_node.clear();
      for (std::size_t i = 0; i < bytes.size(); i += piece)
        if (node->open(std::string_view(bytes).substr(i, piece), reader)) return false;
      greet();
      std::vector<char> to_client;
      node->seal({}, to_client);
      if (client.open({to_client.data(), to_client.size()}, [](std::string_view) {})) return false;
      client.seal({}, to_node);
    }
    return true;
  }
};

}  // namespace

CAF_TEST_FIXTURE_SCOPE(channels, fixture)

CAF_TEST(data that comes with the end of a handshake is read and its sender is known) {
  security::tls_channel client(certs.load(owner_kind::user, "ann"), security::tls_side::dialing);
  CAF_REQUIRE(talk(client, 11));
  CAF_REQUIRE(node->tls() != nullptr);
  const auto* owner = node->owner();
  CAF_REQUIRE(owner != nullptr);
  CAF_CHECK(owner->identity == (security::identity{owner_kind::user, "ann"}));
  CAF_CHECK(owner->means == actors::login_means::certificate);
  CAF_CHECK(owner->certificate_since_ms != 0 && owner->certificate_since_ms <= owner->since_ms);
  CAF_CHECK_EQUAL(owner->certificate_serial.size(), 32u);
  const auto said = reader.next();
  CAF_REQUIRE(said);
  CAF_CHECK(said->kind == messages::frame_kind::ping);
}

CAF_TEST(clear text is accepted and identifies no user) {
  const auto frame = hello();
  for (const char byte : frame) CAF_REQUIRE(!node->open({&byte, 1}, reader));
  CAF_CHECK(asked.empty());
  CAF_CHECK(reader.next().has_value());
  CAF_CHECK(node->tls() == nullptr && node->owner() == nullptr);
}

CAF_TEST(a client that sends too much during a handshake is refused) {
  const std::string begin("\x16\x03\x01\x40\x00", 5);
  CAF_REQUIRE(!node->open(begin, reader));
  CAF_REQUIRE_EQUAL(asked.size(), 1u);
  const std::string more(32 * 1024, 'x');
  CAF_CHECK(!node->open(more, reader));
  CAF_CHECK(!node->open(more, reader));
  CAF_CHECK(node->open("x", reader).has_value());
}

CAF_TEST(a pending handshake expires with its connection) {
  CAF_REQUIRE(!node->open(std::string("\x16\x03\x01\x40\x00", 5), reader));
  CAF_CHECK(!asked.front().asker.expired());
  node.reset();
  CAF_CHECK(asked.front().asker.expired());
}

CAF_TEST_FIXTURE_SCOPE_END()
