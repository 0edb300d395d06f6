// Users and rights on three nodes: changes, their spreading, and the answers.
#define CAF_SUITE cluster_access
#define FAIL CAF_FAIL
#include "caf/test/dsl.hpp"

#include "messages/codec/codec.hpp"
#include "tests/actor/actor_nodes.hpp"
#include "tests/support/spawn_function.hpp"

using namespace kahuna;
using namespace kahuna::actors;
using namespace kahuna::testing;

namespace {

// Collects log lines that name a node's administrators.
struct administrators_log final : event_log {
  void write(severity, std::string_view event, std::initializer_list<event_field> fields) override {
    if (event == "who may change users and rights") lines.push_back(fields.begin()->value);
  }
  std::vector<std::string> lines;
};

struct node : actor_node {
  administrators_log log_of_administrators;
  std::map<partition_id, messages::partition_leader> leaders;
  std::optional<access_changed> access;          // last message to the gateway
  std::optional<access_changed> compared_first;  // first one after versions were compared
  std::vector<access_answered> answered;
  std::vector<messages::membership_reply> members_answered;
  bool is_gateway_stuck = false;  // gets messages, never answers
};

struct fixture : test_coordinator_fixture<> {
  fixture() { map = routing::form_cluster({{"n1", "h:1"}, {"n2", "h:2"}, {"n3", "h:3"}}, 1, 3); }

  ~fixture() override {
    is_ending = true;
    for (auto& [id, n] : nodes) end_actors(n);
    run_jobs();
    for (auto& [id, n] : nodes) lose_power(n);
  }

  void start_all() {
    for (std::uint32_t i = 1; i <= 3; ++i) {
      auto& n = nodes[node_id{i}];
      n.id = node_id{i};
      n.clock = std::make_unique<node_clock>([this] { return 1'700'000'000'000 + passed_ms(); },
                                             [this] { return instant(std::chrono::milliseconds(passed_ms())); });
      actor_nodes_settings settings;
      settings.fatal = [](const error& e) { CAF_FAIL(e.message); };
      settings.make_gateway = [&](node_id) { return make_gateway(n); };
      settings.make_link = [&](node_id from, node_id to) { return make_link(from, to); };
      settings.change_cluster = [&](cluster_settings& of_cluster) {
        of_cluster.events = &n.log_of_administrators;
        of_cluster.is_secured = is_secured;
        of_cluster.is_plain_allowed = is_plain_allowed;
      };
      start_actors(n, sys, map, settings, dice, [&] { run_jobs(); });
    }
    for (auto& [id, n] : nodes)
      for (auto& [other, its] : nodes)
        if (other != id) post(n.cluster, peer_seen{other, true, format_level_max});
    for (int i = 0; i < 300 && leader() == no_node; ++i) pass(std::chrono::milliseconds(10));
    CAF_REQUIRE(leader() != no_node);
    pass(std::chrono::milliseconds(300));
  }

  std::uint64_t passed_ms() {
    return static_cast<std::uint64_t>(
        std::chrono::duration_cast<std::chrono::milliseconds>(sched.clock().now().time_since_epoch()).count());
  }

  void run_jobs() { run_in_any_order(sched, dice); }

  void pass(std::chrono::milliseconds time) {
    for (; time.count() > 0; time -= std::chrono::milliseconds(10)) {
      sched.clock().advance_time(std::chrono::milliseconds(10));
      run_jobs();
    }
  }

  gateway_handle make_gateway(node& n) {
    const auto behavior = [this, &n](gateway_handle::pointer self) -> gateway_handle::behavior_type {
      return {on_some<gateway_message>(
          [&n](const leaders_changed& news) {
            for (const auto& entry : news.partitions) n.leaders[entry.partition] = entry;
          },
          [&n](const membership_answered& answered) { n.members_answered.push_back(answered.reply); },
          [this, &n, self](const access_changed& news) {
            n.access = news;
            if (news.is_compared && !n.compared_first) n.compared_first = news;
            if (!is_ending && !n.is_gateway_stuck) post(self, n.cluster, access_taken{news.record->version});
          },
          [&n](const access_answered& answered) { n.answered.push_back(answered); }, [self](const stop&) { self->quit(); })};
    };
    return spawn_function(sys, behavior);
  }

  link_handle make_link(node_id from, node_id to) {
    const auto behavior = [this, from, to](link_handle::pointer self) -> link_handle::behavior_type {
      const auto is_cut = [this, from, to] {
        return is_ending || unreachable.contains(from) || unreachable.contains(to) || !nodes[to].is_up;
      };
      return {on_some<link_message>(
          [=, this](const peer_output& output) {
            if (is_cut()) return;
            peer_input input;
            for (const auto& body : output.bodies) input.messages.push_back({{from, body}});
            post(self, nodes[to].raft_peers.at(output.partition.value), std::move(input));
          },
          [=, this](const messages::access_news& news) {
            if (!is_cut() && !untold.contains({from, to})) post(self, nodes[to].cluster, access_heard{from, news});
          },
          [=](const stop&) { self->quit(); })};
    };
    return spawn_function(sys, behavior);
  }

  node_id leader() {
    for (auto& [id, n] : nodes)
      if (!unreachable.contains(id) && n.leaders[partition_id{0}].leader == id) return id;
    return no_node;
  }

  node_id another_than(node_id id) { return id == node_id{1} ? node_id{2} : node_id{1}; }

  // `asker`: "" without TLS.
  void ask(node_id at, access::access_command what, const std::string& asker = "admin") {
    nodes[at].answered.clear();
    access_asked asked;
    asked.connection = 7;
    asked.request = {9, std::move(what)};
    asked.asker = asker;
    asked.is_administrator = true;
    asked.now_ms = 1'700'000'000'000 + passed_ms();
    post(nodes[at].cluster, std::move(asked));
  }

  messages::access_reply answer(node_id at) {
    CAF_REQUIRE_EQUAL(nodes[at].answered.size(), 1u);
    CAF_CHECK_EQUAL(nodes[at].answered[0].connection, 7u);
    CAF_CHECK_EQUAL(nodes[at].answered[0].reply.token, 9u);
    return nodes[at].answered[0].reply;
  }

  // Returns why `at` refuses a change of rights, or "".
  std::string refusal(node_id at, const std::string& asker = "admin") {
    ask(at, access::add_user{"ann"}, asker);
    run_jobs();
    const auto reply = answer(at);
    return reply.refusal ? std::string(to_string(reply.refusal->code)) + ": " + reply.refusal->message : "";
  }

  std::string refusal_of_member(node_id at, const std::string& user) {
    nodes[at].members_answered.clear();
    membership_asked asked{7, {9, routing::remove_member{"n9"}}};
    asked.asked.user = user;
    post(nodes[at].cluster, std::move(asked));
    run_jobs();
    CAF_REQUIRE_EQUAL(nodes[at].members_answered.size(), 1u);
    const auto& reply = nodes[at].members_answered[0];
    CAF_CHECK_EQUAL(reply.token, 9u);
    return reply.refusal ? std::string(to_string(reply.refusal->code)) + ": " + reply.refusal->message : "";
  }

  std::string name_of(node_id id) { return routing::find_member(map, id)->name; }

  prng dice{1};
  routing::partition_map map;
  std::set<node_id> unreachable;
  std::set<std::pair<node_id, node_id>> untold;  // the second node gets no news of rights from the first
  std::map<node_id, node> nodes;
  bool is_ending = false;
  bool is_secured = false;
  bool is_plain_allowed = false;
};

}  // namespace

CAF_TEST_FIXTURE_SCOPE(cluster_access_tests, fixture)

CAF_TEST(a change is answered when every node applies it) {
  start_all();
  const auto at = leader();
  for (auto& [id, n] : nodes) CAF_CHECK(n.access && n.access->is_compared);
  ask(at, access::add_user{"ann"});
  pass(std::chrono::milliseconds(50));
  const auto reply = answer(at);
  CAF_CHECK(!reply.refusal);
  CAF_CHECK(reply.not_reached.empty());
  CAF_CHECK(access::find_user(reply.record, "ann") != nullptr);
  for (auto& [id, n] : nodes) CAF_CHECK(access::find_user(*n.access->record, "ann") != nullptr);
  CAF_CHECK(nodes[at].access->is_followed);
}

CAF_TEST(a node that does not apply a change within a second is named in the answer) {
  start_all();
  const auto at = leader();
  const auto stuck = another_than(at);
  nodes[stuck].is_gateway_stuck = true;
  ask(at, access::add_user{"ann"});
  pass(std::chrono::milliseconds(500));
  CAF_CHECK(nodes[at].answered.empty());
  pass(std::chrono::milliseconds(700));
  CAF_CHECK(answer(at).not_reached == std::vector{name_of(stuck)});
}

CAF_TEST(a node that is cut off does not delay a change and applies it later) {
  start_all();
  const auto at = leader();
  const auto away = another_than(at);
  unreachable.insert(away);
  for (auto& [id, n] : nodes)
    if (id != away) post(n.cluster, peer_seen{away, false});
  run_jobs();
  ask(at, access::add_user{"ann"});
  pass(std::chrono::milliseconds(50));
  CAF_CHECK(answer(at).not_reached == std::vector{name_of(away)});
  CAF_CHECK(access::find_user(*nodes[away].access->record, "ann") == nullptr);
  unreachable.clear();
  pass(std::chrono::milliseconds(1100));
  CAF_CHECK(access::find_user(*nodes[away].access->record, "ann") != nullptr);
}

CAF_TEST(a change waits for a second for a node that can not report its version) {
  start_all();
  const auto at = leader(), mute = another_than(at);
  untold.insert({mute, at});
  pass(std::chrono::seconds(4));
  ask(at, access::add_user{"ann"});
  pass(std::chrono::milliseconds(500));
  CAF_CHECK(access::find_user(*nodes[mute].access->record, "ann") != nullptr);
  CAF_CHECK(!nodes[at].access->is_followed);
  pass(std::chrono::milliseconds(700));
  CAF_CHECK(answer(at).not_reached == std::vector{name_of(mute)});
  CAF_CHECK(nodes[at].access->is_followed);
}

CAF_TEST(a node that starts does not assume that all nodes have applied a change) {
  constexpr node_id starting{1};
  untold.insert({node_id{3}, starting});
  start_all();
  const auto& told = nodes[starting];
  CAF_REQUIRE(told.compared_first.has_value());
  CAF_CHECK(!told.compared_first->is_followed);
  pass(std::chrono::milliseconds(1100));
  CAF_CHECK(told.access->is_followed);
}

CAF_TEST(a node that has reached no others does not claim to have compared its record) {
  constexpr node_id alone{3};
  unreachable.insert(alone);
  start_all();
  const auto& told = nodes[alone];
  CAF_CHECK(!told.access->has_waited);
  pass(std::chrono::milliseconds(6100));
  CAF_CHECK(told.access->has_waited);
  CAF_CHECK(!told.access->is_compared);
  CAF_CHECK(!told.board->is_compared());
  CAF_CHECK(told.access->is_followed);
  unreachable.clear();
  pass(std::chrono::milliseconds(1100));
  CAF_CHECK(told.access->is_compared);
  CAF_CHECK(told.board->is_compared());
}

CAF_TEST(secured nodes name the administrators in their logs and again when these change) {
  is_secured = true;
  start_all();
  const auto at = leader();
  for (auto& [id, n] : nodes) CAF_CHECK(n.log_of_administrators.lines == std::vector<std::string>{"admin"});
  const std::vector<access::access_command> changes{
      access::add_user{"eve"}, access::give_rights{{{access::right::admin}}, "eve"}, access::add_user{"ann"}};
  for (const auto& change : changes) {
    ask(at, change);
    pass(std::chrono::milliseconds(50));
    CAF_CHECK(!answer(at).refusal);
  }
  for (auto& [id, n] : nodes) CAF_CHECK(n.log_of_administrators.lines == (std::vector<std::string>{"admin", "admin, eve"}));
}

CAF_TEST(nodes that are reached without TLS name no administrators) {
  is_secured = is_plain_allowed = true;
  start_all();
  for (auto& [id, n] : nodes) CAF_CHECK(n.log_of_administrators.lines.empty());
}

CAF_TEST(of several leaders of partition zero in one message the last one counts) {
  start_all();
  const auto at = leader();
  const auto known = nodes[at].leaders[partition_id{0}];
  auto before = known;
  before.leader = no_node;
  leaders_changed news;
  news.partitions = {before, known};
  post(nodes[at].cluster, std::move(news));
  pass(std::chrono::milliseconds(50));
  ask(at, access::add_user{"ann"});
  pass(std::chrono::milliseconds(50));
  CAF_CHECK(!answer(at).refusal);
}

CAF_TEST(only the leader of partition zero changes users and rights) {
  start_all();
  const auto at = another_than(leader());
  ask(at, access::add_user{"ann"});
  pass(std::chrono::milliseconds(50));
  const auto reply = answer(at);
  CAF_REQUIRE(reply.refusal.has_value());
  CAF_CHECK(reply.refusal->code == errc::not_leader);
}

// A client speaks TLS to all nodes or to none.
CAF_TEST(a leader that the client can not reach is named while a cluster is being secured) {
  start_all();
  const auto led_by = leader(), at = another_than(led_by);
  const auto words = "unavailable: partition 0 is led by " + name_of(led_by);
  messages::node_condition condition;
  condition.node = led_by;
  post(nodes[at].cluster, condition_heard{condition});
  CAF_CHECK(refusal(at).starts_with(words + ", which has no certificates yet"));
  CAF_CHECK(refusal_of_member(at, "user admin").starts_with(words + ", which has no certificates yet"));
  CAF_CHECK(refusal(at, "").starts_with("not_leader: "));
  CAF_CHECK(refusal_of_member(at, "").starts_with("not_leader: "));

  condition.certificate_until_ms = 1'900'000'000'000;
  condition.openness = messages::openness::also_plain;
  post(nodes[at].cluster, condition_heard{condition});
  for (const std::string asker : {"admin", ""}) CAF_CHECK(refusal(at, asker).starts_with("not_leader: "));

  condition.openness = messages::openness::secured;
  post(nodes[at].cluster, condition_heard{condition});
  CAF_CHECK(refusal(at).starts_with("not_leader: "));
  CAF_CHECK(refusal(at, "").starts_with(words + ", which accepts only TLS"));
  CAF_CHECK(refusal_of_member(at, "").starts_with(words + ", which accepts only TLS"));
}

CAF_TEST(only the newest revision of the access record is kept) {
  start_all();
  const auto at = leader();
  for (const auto* name : {"ann", "bob", "eve"}) {
    ask(at, access::add_user{name});
    pass(std::chrono::milliseconds(50));
    CAF_CHECK(!answer(at).refusal);
  }
  pass(std::chrono::milliseconds(300));
  for (auto& [id, n] : nodes) {
    std::vector<std::int64_t> revisions;
    const auto damage = n.stores[0]->walk_versions(std::nullopt, [&](std::string_view key, const kv::version& v) {
      if (key == replica::access_record_key) revisions.push_back(v.revision);
      return true;
    });
    CAF_CHECK(!damage);
    CAF_CHECK(revisions == std::vector<std::int64_t>{2});
  }
}

CAF_TEST_FIXTURE_SCOPE_END()
