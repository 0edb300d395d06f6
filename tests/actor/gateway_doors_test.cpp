// A gateway with certificates on a local port: answers to refused clients, and the audit log of refusals and operators' orders.
#define CAF_SUITE gateway_doors
#include <algorithm>
#include <chrono>
#include <fstream>
#include <memory>
#include <mutex>
#include <vector>

#include "caf/test/unit_test.hpp"
#include "tests/actor/gateway_on_port.hpp"
#include "tests/support/callers/wire_client.hpp"
#include "tests/support/spawn_function.hpp"
#include "tests/unit/messages/security/certificate_folder.hpp"

using namespace kahuna;
using namespace kahuna::actors;
using kahuna::testing::eventually;
using kahuna::testing::wire_client;
using security::owner_kind;
using std::chrono::milliseconds;

namespace {

constexpr milliseconds door_timeout(10'000);
constexpr node_id nobodys{77};  // in no map yet

class kept_audit final : public audit {
 public:
  void note(audit_event event) override {
    const std::lock_guard lock(mutex_);
    events_.push_back(std::move(event));
  }
  bool takes_writes() const override { return false; }
  bool has_refused(std::string_view why) const {
    const std::lock_guard lock(mutex_);
    return std::any_of(events_.begin(), events_.end(), [&](const audit_event& event) {
      return event.kind == audit_kind::refusal && !event.address.empty() && event.detail.contains(why);
    });
  }
  // Returns a line for each ordered handover.
  std::string transfers() const {
    const std::lock_guard lock(mutex_);
    std::string lines;
    for (const auto& event : events_)
      if (event.kind == audit_kind::leader) lines += event.user + ": " + event.detail + "\n";
    return lines;
  }

 private:
  mutable std::mutex mutex_;
  std::vector<audit_event> events_;
};

raft_peer_handle::behavior_type idle_raft_peer(raft_peer_handle::pointer) {
  return {on_some<raft_peer_message>(), [](const get_status&) { return replica_status{}; }};
}

struct door : gateway_on_port {
  door() {
    map = routing::form_cluster({{"n1", "127.0.0.1:1"}, {"n2", "127.0.0.1:2"}}, 1, 1);
    map.former.push_back({node_id{9}, "n9"});
    auto files = security::certificate_files::open(certs.make(owner_kind::node, "n1"));
    CAF_REQUIRE(files.has_value());
    gateway_settings settings;
    settings.map = map;
    settings.certificates = *files;
    settings.audited = &audited;
    start(std::move(settings));
  }
  ~door() { end(); }

  messages::hello hello_of(node_id node) const {
    messages::hello said;
    said.role = messages::connection_role::node;
    said.cluster_id = map.cluster_id;
    said.node = node;
    said.incarnation = 7;
    return said;
  }

  testing::raw_frame answer_to(wire_client& dialing) {
    const auto heard = dialing.hear(door_timeout);
    CAF_REQUIRE(heard.has_value());
    return *heard;
  }

  // Repeats the hello until the gateway has started.
  std::unique_ptr<wire_client> dial_as(const std::string& name, testing::raw_frame& answer) {
    const auto own = certs.load(owner_kind::node, name);
    std::unique_ptr<wire_client> dialing;
    CAF_REQUIRE(eventually(door_timeout, [&] {
      dialing = std::make_unique<wire_client>(port, own);
      CAF_REQUIRE(dialing->say(messages::frame_kind::hello, hello_of(nobodys)));
      answer = answer_to(*dialing);
      if (answer.kind != messages::frame_kind::refusal) return true;
      return messages::decode<messages::refusal>(answer.body)->reason.code != errc::unavailable;
    }));
    return dialing;
  }

  tests::certificate_folder certs;
  kept_audit audited;
  routing::partition_map map;
};

}  // namespace

CAF_TEST_FIXTURE_SCOPE(gateway_doors_tests, door)

CAF_TEST(a removed node is refused also under an unused number) {
  testing::raw_frame answer;
  dial_as("n9", answer);
  CAF_REQUIRE(answer.kind == messages::frame_kind::refusal);
  const auto refused = messages::decode<messages::refusal>(answer.body);
  CAF_REQUIRE(refused.has_value());
  CAF_CHECK(refused->reason.message.find("n9 was removed from this cluster") == 0);
  CAF_CHECK(!refused->is_final);
  CAF_CHECK(eventually(door_timeout, [&] { return audited.has_refused("n9 was removed from this cluster"); }));
}

CAF_TEST(a node is disconnected when a newer map says that it was removed) {
  testing::raw_frame answer;
  const auto newcomer = dial_as("n8", answer);
  CAF_REQUIRE(answer.kind == messages::frame_kind::welcome);
  ++map.version;
  map.former.push_back({node_id{10}, "n8"});
  post(gateway, map_changed{map});
  CAF_CHECK(newcomer->is_closed_within(door_timeout));
}

CAF_TEST(the audit log has certificates that are refused during the handshake) {
  const tests::certificate_folder others;
  const auto folder = others.make(owner_kind::user, "ann");
  // She trusts the node, which does not trust her.
  std::ofstream(folder + "/ca.crt", std::ios::app) << std::ifstream(certs.path() + "/ca/ca.crt").rdbuf();
  wire_client stranger(port, folder);
  CAF_CHECK(!stranger.shake_hands(5, door_timeout));
  CAF_CHECK(eventually(door_timeout, [&] { return audited.has_refused("is signed by no authority in ca.crt"); }));
}

// Clients send the order to every node, every few milliseconds, until it is done.
CAF_TEST(the audit log has an order to transfer a leadership once and only from the node that leads) {
  const auto peer = testing::spawn_function(sys, idle_raft_peer);
  post(gateway, replicas_changed{{}, {{partition_id{0}, peer}}});
  auto record = std::make_shared<access::access_record>();
  record->version = 1;
  record->users.resize(1);
  record->users.front().name = "ann";
  record->users.front().grants = {{access::right::operate}};
  post(gateway, access_changed{record, true, true});
  const auto own = certs.load(owner_kind::user, "ann");
  std::unique_ptr<wire_client> ann;
  CAF_REQUIRE(eventually(door_timeout, [&] {
    ann = std::make_unique<wire_client>(port, own);
    return ann->shake_hands(5).has_value();
  }));
  const auto is_led_by = [&](node_id leader, std::uint64_t term) {
    post(gateway, leaders_changed{{{partition_id{0}, term_id{term}, leader}}});
    while (const auto heard = ann->hear(door_timeout)) {
      if (heard->kind != messages::frame_kind::leaders) continue;
      const auto news = messages::decode<messages::leaders>(heard->body);
      if (news && news->partitions.front().leader == leader) return true;
    }
    return false;
  };
  const auto order = [&](node_id to) {
    for (int i = 0; i < 3; ++i)
      CAF_REQUIRE(ann->say(messages::frame_kind::transfer_leader, messages::transfer_leader{partition_id{0}, to}));
    CAF_REQUIRE(ann->say(messages::frame_kind::ping, messages::ping{1}));
    std::optional<testing::raw_frame> heard;
    do heard = ann->hear(door_timeout);
    while (heard && heard->kind != messages::frame_kind::pong);
    CAF_REQUIRE(heard.has_value());
  };
  constexpr node_id n1{1}, n2{2};
  CAF_REQUIRE(is_led_by(n2, 1));
  order(n1);
  CAF_CHECK_EQUAL(audited.transfers(), "");
  CAF_REQUIRE(is_led_by(n1, 2));
  order(n1);
  CAF_CHECK_EQUAL(audited.transfers(), "");
  const std::string line = "user ann: partition 0 to n2\n";
  order(n2);
  order(n2);
  CAF_CHECK_EQUAL(audited.transfers(), line);
  // Another order moved it back.
  order(n1);
  order(n2);
  CAF_CHECK_EQUAL(audited.transfers(), line + line);
  caf::anon_send_exit(peer, caf::exit_reason::user_shutdown);
}

CAF_TEST_FIXTURE_SCOPE_END()
