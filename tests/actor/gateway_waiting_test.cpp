// Waiting requests at a gateway on a local port, whose partition never answers.
#define CAF_SUITE gateway_waiting
#include <algorithm>
#include <chrono>
#include <map>
#include <memory>
#include <mutex>

#include "caf/test/unit_test.hpp"
#include "tests/actor/gateway_on_port.hpp"
#include "tests/support/callers/wire_client.hpp"
#include "tests/unit/messages/security/certificate_folder.hpp"

using namespace kahuna;
using namespace kahuna::actors;
using kahuna::testing::eventually;
using kahuna::testing::wire_client;
using std::chrono::milliseconds;

namespace {

constexpr milliseconds timeout(20'000);
constexpr node_id n1{1};

// Operations that reached the partition; read by the test's thread.
class told {
 public:
  void take(const client_operations& operations) {
    const std::lock_guard lock(mutex_);
    asked_.insert(asked_.end(), operations.requests.begin(), operations.requests.end());
  }
  void take(const requesters_gone& gone) {
    const std::lock_guard lock(mutex_);
    gone_.insert(gone_.end(), gone.origins.begin(), gone.origins.end());
  }

  std::size_t asked() const {
    const std::lock_guard lock(mutex_);
    return asked_.size();
  }
  kv::partition_request request(std::size_t number) const {
    const std::lock_guard lock(mutex_);
    return asked_.at(number);
  }
  bool has_gone(std::uint64_t origin) const {
    const std::lock_guard lock(mutex_);
    return std::ranges::count(gone_, origin) == 1;
  }

 private:
  mutable std::mutex mutex_;
  std::vector<kv::partition_request> asked_;
  std::vector<std::uint64_t> gone_;
};

partition_handle::behavior_type silent_partition(partition_handle::pointer self, std::shared_ptr<told> heard) {
  return {on_some<partition_message>([=](const requesters_gone& gone) { heard->take(gone); },
                                     [=](const carried_operations& carried) {
                                       for (const auto& operations : carried.by_partition) heard->take(operations);
                                     },
                                     [=](const stop&) { self->quit(); }),
          [](const get_status&) { return partition_status{}; }, [](const get_status_of&) { return partition_status{}; }};
}

struct fixture : gateway_on_port {
  ~fixture() {
    post(partition, stop{});
    end();
  }

  void start(gateway_settings settings = {}, bool is_formed_as_planned = false) {
    settings.map = routing::form_cluster({{"n1", "127.0.0.1:" + std::to_string(port)}}, 1, 1);
    settings.map.is_formed_as_planned = is_formed_as_planned;
    partition = sys.spawn(silent_partition, heard);
    gateway_wiring wiring;
    wiring.partitions[partition_id{0}] = partition;
    gateway_on_port::start(std::move(settings), std::move(wiring));
    post(gateway, leaders_changed{{{partition_id{0}, term_id{1}, n1}}});
  }

  void start_secured(const kahuna::tests::certificate_folder& certs) {
    auto files = security::certificate_files::open(certs.make(security::owner_kind::node, "n1"));
    CAF_REQUIRE(files.has_value());
    gateway_settings settings;
    settings.certificates = *files;
    start(std::move(settings));
  }

  // Returns an admitted client. The gateway refuses clients until it knows its partitions and rights.
  template <class... Own>
  std::unique_ptr<wire_client> let_in(std::uint64_t client_id, const Own&... own) {
    std::unique_ptr<wire_client> client;
    CAF_REQUIRE(eventually(timeout, [&] {
      client = std::make_unique<wire_client>(port, own...);
      return client->shake_hands(client_id).has_value();
    }));
    return client;
  }

  void judge_by(const access::access_record& record) {
    post(gateway, access_changed{std::make_shared<const access::access_record>(record), true, true});
  }

  // Returns when the request has reached the partition, so that requests keep their order.
  void ask(wire_client& client, std::uint64_t sequence, kv::operation op) {
    const auto before = heard->asked();
    CAF_REQUIRE(client.send(sequence, std::move(op), milliseconds(1'000)));
    CAF_REQUIRE(eventually(timeout, [&] { return heard->asked() == before + 1; }));
  }

  static error failure(wire_client& client, std::uint64_t sequence) {
    const auto reply = client.receive(timeout);
    CAF_REQUIRE(reply.has_value());
    CAF_CHECK_EQUAL(reply->sequence, sequence);
    const auto* why = std::get_if<error>(&reply->response);
    CAF_REQUIRE(why != nullptr);
    return *why;
  }

  std::shared_ptr<told> heard = std::make_shared<told>();
  partition_handle partition;
};

kv::operation watch_of(const std::string& key) {
  return kv::changes_request{.name = key, .after = timestamp{1}, .wait_ms = 30'000};
}

kv::operation claim_of(const std::string& name) {
  kv::claim_request claim;
  claim.key = kv::lock_key(name);
  claim.session.number = 9;
  claim.number = 4;
  claim.wait_ms = 30'000;
  return claim;
}

}  // namespace

CAF_TEST_FIXTURE_SCOPE(gateway_waiting_tests, fixture)

// Until then, the position of a former cluster would pass for one of this cluster.
CAF_TEST(a new cluster admits no watch before it knows when it was formed) {
  static shared_format_level level{format_level_max};
  gateway_settings settings;
  settings.level = &level;
  start(std::move(settings), true);
  const auto client = let_in(7);
  CAF_REQUIRE(client->send(1, watch_of("a"), milliseconds(1'000)));
  CAF_CHECK(failure(*client, 1).code == errc::unavailable);
  CAF_CHECK_EQUAL(heard->asked(), 0U);
  level.note_formed(unix_now_ms());
  ask(*client, 2, watch_of("a"));
}

CAF_TEST(a partition is told which waiting clients have disconnected) {
  start();
  auto leaving = let_in(5);
  const auto staying = let_in(6);
  ask(*leaving, 1, watch_of("k"));
  ask(*staying, 1, watch_of("k"));
  ask(*leaving, 2, claim_of("l"));
  leaving.reset();
  CAF_CHECK(eventually(timeout,
                       [&] { return heard->has_gone(heard->request(0).origin) && heard->has_gone(heard->request(2).origin); }));
  CAF_CHECK(!heard->has_gone(heard->request(1).origin));
}

CAF_TEST(a follower that asks as a manager does gets a message for a partition) {
  start();
  const caf::scoped_actor follower(sys, true);
  manager_requests asked{{}, caf::actor_cast<partition_handle>(follower)};
  auto& request = asked.requests.emplace_back();
  request.token = 7;
  request.op = kv::get_request{.key = "k"};
  request.budget_ms = 30'000;
  post(gateway, std::move(asked));
  CAF_REQUIRE(eventually(timeout, [&] { return heard->asked() == 1; }));
  partition_replies replies;
  replies.replies.push_back({heard->request(0).origin, kv::get_response{}});
  post(gateway, std::move(replies));
  follower->receive(
      [](const partition_message& told) { CAF_CHECK_EQUAL(std::get<manager_answers>(told).replies.at(0).origin, 7u); },
      caf::after(timeout) >> [] { CAF_ERROR("the follower has got nothing"); });
}

CAF_TEST(a transaction manager reaches the log that carries a partition and gets the answer directly) {
  start();
  const caf::scoped_actor log(sys, true);
  const caf::scoped_actor manager(sys, true);
  post(gateway, partition_carried{partition_id{0}, caf::actor_cast<partition_handle>(log)});
  manager_requests asked;
  for (const std::uint64_t token : {7, 8}) {
    auto& request = asked.requests.emplace_back();
    request.token = token;
    request.op = kv::get_request{.key = "k"};
    request.budget_ms = 30'000;
  }
  asked.by = caf::actor_cast<transaction_manager_handle>(manager);
  post(gateway, std::move(asked));
  log->receive(
      [&](const partition_message& message) {
        const auto& carried = std::get<carried_operations>(message);
        CAF_REQUIRE_EQUAL(carried.by_partition.size(), 1u);
        const auto& operations = carried.by_partition.front();
        CAF_CHECK(operations.partition == partition_id{0});
        CAF_REQUIRE_EQUAL(operations.requests.size(), 2u);
        partition_replies replies;
        replies.replies.push_back({operations.requests.back().origin, error{errc::not_leader, "no"}});
        post(gateway, std::move(replies));
      },
      caf::after(timeout) >> [] { CAF_ERROR("the log has got nothing"); });
  manager->receive(
      [](const transaction_manager_message& told) {
        CAF_CHECK_EQUAL(std::get<manager_answers>(told).replies.at(0).origin, 8u);
      },
      caf::after(timeout) >> [] { CAF_ERROR("the manager has got nothing"); });
  CAF_CHECK_EQUAL(heard->asked(), 0u);
}

CAF_TEST(waiting requests have a limit of their own) {
  gateway_settings settings;
  settings.waiting_requests_max = 2;
  settings.connection_requests_max = 1;
  start(std::move(settings));
  const auto client = let_in(5);
  ask(*client, 1, watch_of("k"));
  ask(*client, 2, watch_of("l"));
  CAF_REQUIRE(client->send(3, watch_of("m"), milliseconds(1'000)));
  CAF_CHECK(failure(*client, 3).code == errc::overloaded);
  ask(*client, 4, kv::get_request{.key = "k"});
  CAF_REQUIRE(client->send(5, kv::get_request{.key = "k"}, milliseconds(1'000)));
  CAF_CHECK(failure(*client, 5).code == errc::overloaded);
}

CAF_TEST(a node that stops answers waiting requests at once) {
  start();
  const auto client = let_in(5);
  ask(*client, 1, watch_of("k"));
  post(gateway, stop{});
  const auto why = failure(*client, 1);
  CAF_CHECK(why.code == errc::unavailable);
  CAF_CHECK_EQUAL(why.message, "this node is stopping; ask another");
}

CAF_TEST(forwarded requests are answered at once if their leader changes or their connection breaks but not if it is renewed) {
  constexpr node_id n2{2};
  gateway_settings settings;
  settings.map = routing::form_cluster({{"n1", "127.0.0.1:1"}, {"n2", "127.0.0.1:2"}}, 1, 1);
  const std::vector<routing::acquaintance> known{{n2, 7}};
  settings.acquaintances->restore(known);
  messages::hello hello{.role = messages::connection_role::node,
                        .cluster_id = settings.map.cluster_id,
                        .node = n2,
                        .incarnation = 7,
                        .election_timeout_ms = settings.election_timeout_ms};
  const caf::scoped_actor link(sys, true);
  gateway_wiring wiring;
  wiring.links[n2] = caf::actor_cast<link_handle>(link);
  gateway_on_port::start(std::move(settings), std::move(wiring));
  post(gateway, link_changed{n2, true});
  post(gateway, leaders_changed{{{partition_id{0}, term_id{1}, n2}}});
  const auto client = let_in(5);
  const auto dial = [&] {
    auto node = std::make_unique<wire_client>(port);
    CAF_REQUIRE(node->say(messages::frame_kind::hello, hello) && node->hear(timeout).has_value());
    CAF_REQUIRE(node->say(messages::frame_kind::introduction, messages::introduction{known}));
    const auto answer = node->hear(timeout);
    CAF_REQUIRE(answer && answer->kind == messages::frame_kind::introduction);
    return node;
  };
  const auto forward = [&](std::uint64_t sequence, kv::operation op) {
    CAF_REQUIRE(client->send(sequence, std::move(op), milliseconds(60'000)));
    std::uint64_t token = 0;
    link->receive([&](const link_message& told) { token = std::get<forward_requests>(told).requests.front().token; },
                  caf::after(timeout) >> [] { CAF_FAIL("nothing is forwarded"); });
    return token;
  };

  // A connection that was silent for a second counts as broken, which a busy machine may cause.
  std::unique_ptr<wire_client> leader;
  std::uint64_t sequence = 0;
  CAF_CHECK(eventually(timeout, [&] {
    const auto renewed = dial();
    const auto token = forward(++sequence, kv::get_request{.key = "k"});
    leader = dial();
    CAF_REQUIRE(
        leader->say(messages::frame_kind::forwarded_replies, messages::forwarded_replies{{}, {{token, kv::get_response{}}}}));
    const auto reply = client->receive(timeout);
    return reply && std::holds_alternative<kv::get_response>(reply->response);
  }));

  forward(++sequence, kv::get_request{.key = "k"});
  leader.reset();
  CAF_CHECK(failure(*client, sequence).code == errc::not_leader);
  leader = dial();
  forward(++sequence, kv::set_request{.key = "k", .value = "v"});
  leader.reset();
  CAF_CHECK(failure(*client, sequence).code == errc::leadership_lost);

  leader = dial();
  const auto ephemeral = forward(++sequence, kv::set_request{.key = "k", .value = "v", .space = kv::durability::ephemeral});
  forward(++sequence, kv::get_request{.key = "k"});
  post(gateway, leaders_changed{{{partition_id{0}, term_id{2}, n1}}});
  CAF_CHECK_EQUAL(failure(*client, sequence).message, "the partition has another leader now; retry");
  // No other leader takes the ephemeral write, so it still gets its answer.
  CAF_REQUIRE(
      leader->say(messages::frame_kind::forwarded_replies, messages::forwarded_replies{{}, {{ephemeral, kv::set_response{}}}}));
  const auto reply = client->receive(timeout);
  CAF_CHECK(reply && std::holds_alternative<kv::set_response>(reply->response));
}

CAF_TEST(a waiting request ends when its user loses the right to it) {
  const kahuna::tests::certificate_folder certs;
  start_secured(certs);
  access::access_record record;
  record.version = 1;
  record.users.resize(1);
  auto& ann = record.users.front();
  ann.name = "ann";
  ann.grants = {{access::right::read, access::range_kind::prefix, "a/"},
                {access::right::read, access::range_kind::prefix, "b/"},
                {access::right::write, access::range_kind::prefix, "b/"}};
  judge_by(record);

  const auto client = let_in(5, certs.load(security::owner_kind::user, "ann"));
  ask(*client, 1, watch_of("a/k"));
  ask(*client, 2, claim_of("b/l"));
  ann.grants.resize(1);
  ++record.version;
  judge_by(record);
  CAF_CHECK(failure(*client, 2).code == errc::permission_denied);
  // The claim is withdrawn, as the lock may just be granted.
  CAF_REQUIRE(eventually(timeout, [&] { return heard->asked() == 3; }));
  const auto release = heard->request(2);
  const auto* taken_back = std::get_if<kv::release_request>(&release.op);
  CAF_REQUIRE(taken_back != nullptr);
  CAF_CHECK_EQUAL(taken_back->session, 9u);
  CAF_CHECK_EQUAL(taken_back->number, 4u);
  CAF_CHECK(eventually(timeout, [&] { return heard->has_gone(heard->request(1).origin); }));
  CAF_CHECK(!heard->has_gone(heard->request(0).origin));
}

CAF_TEST(requests of a disabled user are refused with the reason unless they may have been done) {
  const kahuna::tests::certificate_folder certs;
  start_secured(certs);
  access::access_record record;
  record.version = 1;
  record.users.resize(1);
  record.users.front().name = "ann";
  record.users.front().grants = {{access::right::read}, {access::right::write}};
  judge_by(record);

  const auto client = let_in(5, certs.load(security::owner_kind::user, "ann"));
  ask(*client, 1, watch_of("k"));
  ask(*client, 2, claim_of("l"));
  ask(*client, 3, kv::get_request{.key = "k"});
  kv::set_request write;
  write.key = "k";
  ask(*client, 4, std::move(write));
  CAF_REQUIRE(eventually(timeout, [&] { return heard->asked() == 4; }));
  record.users.front().is_disabled = true;
  ++record.version;
  judge_by(record);
  // The write may still be done, so it gets no answer.
  std::map<std::uint64_t, errc> told;
  while (const auto reply = client->receive(timeout)) {
    const auto* why = std::get_if<error>(&reply->response);
    CAF_REQUIRE(why != nullptr);
    CAF_CHECK(why->message.starts_with("user ann is disabled"));
    told[reply->sequence] = why->code;
  }
  CAF_CHECK(told == (std::map<std::uint64_t, errc>{
                        {1, errc::unauthenticated}, {2, errc::unauthenticated}, {3, errc::unauthenticated}}));
}

CAF_TEST(requests for a guest go to its own replica once the replica of its host is gone) {
  start();
  const partition_id host{1}, guest{2};
  const auto home = sys.spawn(silent_partition, heard);
  for (const bool is_replaced : {false, true}) {
    gateway_routes routes(3);
    replicas_changed held;
    held.partitions = {{host, partition}, {guest, home}};
    routes.take(partition_carried{guest, partition, host});
    routes.take(held);
    CAF_CHECK(routes.log_of(guest) == partition);
    held.partitions.erase(host);
    if (is_replaced) held.partitions[host] = sys.spawn(silent_partition, heard);
    routes.take(held);
    CAF_CHECK(routes.log_of(guest) == home);
  }
}

CAF_TEST_FIXTURE_SCOPE_END()
