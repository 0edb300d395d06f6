// The client library against something on loopback that speaks the protocol and lies.
#define CAF_SUITE hostile_node
#include "caf/test/unit_test.hpp"

#include <algorithm>
#include <arpa/inet.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <atomic>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "client/client.hpp"
#include "messages/codec/portable_archive.hpp"
#include "messages/connection/frame.hpp"
#include "messages/security/tls_channel.hpp"
#include "tests/support/eventually.hpp"
#include "tests/unit/messages/security/certificate_folder.hpp"

using namespace kahuna;
using kahuna::testing::eventually;
using security::owner_kind;

namespace {

// Welcomes whoever dials with the same bytes, and waits until they hang up. With credentials it speaks TLS.
class lying_node {
 public:
  explicit lying_node(const messages::welcome& said, std::shared_ptr<const security::credentials> own = nullptr)
      : listener_(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)), own_(std::move(own)) {
    messages::append_frame(greeting_, messages::frame_kind::welcome, said);
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t length = sizeof address;
    auto* name = reinterpret_cast<sockaddr*>(&address);
    CAF_REQUIRE(::bind(listener_, name, length) == 0 && ::listen(listener_, 8) == 0 &&
                ::getsockname(listener_, name, &length) == 0);
    endpoint_ = "127.0.0.1:" + std::to_string(ntohs(address.sin_port));
    thread_ = std::thread([this] { serve(); });
  }

  ~lying_node() {
    ::shutdown(listener_, SHUT_RDWR);
    thread_.join();
    ::close(listener_);
  }

  const std::string& endpoint() const { return endpoint_; }
  // Over TLS: how many have hung up, and whether any of them has said more than hello.
  int visits() const { return visits_; }
  bool is_spoken_to() const { return is_spoken_to_; }

 private:
  void serve() {
    for (int connection; (connection = ::accept(listener_, nullptr, nullptr)) >= 0; ::close(connection)) {
      if (own_ != nullptr) {
        serve_secured(connection);
        continue;
      }
      static_cast<void>(::send(connection, greeting_.data(), greeting_.size(), MSG_NOSIGNAL) + 0);
      char bytes[4096];
      while (::recv(connection, bytes, sizeof bytes, 0) > 0) {
      }
    }
  }

  void serve_secured(int connection) {
    security::tls_channel tls(own_, security::tls_side::accepting);
    messages::frame_reader reader(messages::handshake_frame_bytes_max);
    int frames = 0;
    char bytes[4096];
    for (ssize_t count; (count = ::recv(connection, bytes, sizeof bytes, 0)) > 0;) {
      const auto wrong = tls.open({bytes, static_cast<std::size_t>(count)}, [&](std::string_view said) { reader.feed(said.data(), said.size()); });
      std::vector<char> answer;
      while (reader.next()) {
        if (++frames == 1) tls.seal(greeting_, answer);
        is_spoken_to_ = is_spoken_to_ || frames > 1;
      }
      tls.seal({}, answer);
      if (wrong || ::send(connection, answer.data(), answer.size(), MSG_NOSIGNAL) < 0) break;
    }
    if (frames > 0) ++visits_;
  }

  int listener_;
  const std::shared_ptr<const security::credentials> own_;
  std::atomic<int> visits_{0};
  std::atomic<bool> is_spoken_to_{false};
  std::string greeting_;
  std::string endpoint_;
  std::thread thread_;
};

messages::welcome welcome_of(std::uint32_t partitions) {
  auto map = routing::form_cluster({{"n1", "127.0.0.1:1"}}, std::min(partitions, routing::partitions_max), 1);
  map.partitions = partitions;
  return {format_level_max, node_id{1}, 5, timestamp_at(1'700'000'000'000), std::move(map), 1 << 20, 1 << 22};
}

}  // namespace

CAF_TEST(a node with a partition map that is none is no node of a cluster) {
  for (const std::uint32_t partitions : {0u, routing::partitions_max + 1, ~0u}) {
    const lying_node node(welcome_of(partitions));
    const auto is_told_within = [&](std::chrono::milliseconds patience) {
      const auto connected = client::client::connect({.endpoints = {node.endpoint()}, .connect_timeout = patience});
      CAF_REQUIRE(!connected.has_value());
      CAF_CHECK(connected.error().code == errc::unavailable);
      return connected.error().message.find("partition map") != std::string::npos;
    };
    // Each call takes its whole time. On a busy machine the welcome may come after the first one.
    CAF_CHECK(is_told_within(std::chrono::milliseconds(200)) || is_told_within(std::chrono::seconds(20)));
  }
  const lying_node node(welcome_of(routing::partitions_max));
  CAF_CHECK(client::client::connect({.endpoints = {node.endpoint()}}).has_value());
}

// A thief has its key, and answers at the address of a member, by a map of before.
CAF_TEST(a removed node is not spoken to by a client that knows of it) {
  const tests::certificate_folder certs;
  auto map = routing::form_cluster({{"n1", "127.0.0.1:1"}, {"n2", "127.0.0.1:2"}}, 1, 1);
  const lying_node removed({format_level_max, node_id{2}, 5, timestamp_at(1'700'000'000'000), map, 1 << 20, 1 << 22}, certs.load(owner_kind::node, "n2"));
  map.version = 2;
  map.members[1] = {map.next_node, "n3", removed.endpoint(), {}, routing::member_state::active, {}};
  ++map.next_node;
  map.former.push_back({node_id{2}, "n2"});
  const lying_node member({format_level_max, node_id{1}, 5, timestamp_at(1'700'000'000'000), map, 1 << 20, 1 << 22}, certs.load(owner_kind::node, "n1"));
  const auto connected = client::client::connect({.endpoints = {member.endpoint()}, .certs = certs.make(owner_kind::user, "admin")});
  CAF_REQUIRE(connected.has_value());
  // It is dialed again after a pause: another node may be there by then.
  CAF_CHECK(eventually(std::chrono::milliseconds(20'000), [&] { return removed.visits() >= 2; }));
  CAF_CHECK(!removed.is_spoken_to());
}
