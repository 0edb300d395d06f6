// Rights of a certificate's owner on a connection.
#define CAF_SUITE certificate_rules
#include "caf/test/unit_test.hpp"

#include "core/routing/partition_map.hpp"
#include "messages/connection/certificate_rules.hpp"

using namespace kahuna;
using namespace kahuna::messages;
using security::identity;
using security::owner_kind;

namespace {

const identity admin{owner_kind::user, "admin"};
const identity ann{owner_kind::user, "ann"};
const identity n1{owner_kind::node, "n1"};
const identity n9{owner_kind::node, "n9"};

struct fixture {
  routing::partition_map map = routing::form_cluster({{"n1", "a:1"}, {"n2", "b:1"}}, 4, 2);

  hello of(connection_role role, const std::string& name = "") const {
    hello said;
    said.role = role;
    if (!name.empty()) said.node = routing::find_member(map, name)->id;
    return said;
  }
  std::string why(const identity& owner, const hello& said) const {
    const auto refused = check_owner(owner, said, map);
    return refused ? refused->reason.message : "";
  }
};

}  // namespace

CAF_TEST_FIXTURE_SCOPE(rules, fixture)

CAF_TEST(users and nodes may connect as clients except removed nodes) {
  const auto client = of(connection_role::client);
  for (const auto& owner : {admin, ann, n1, n9}) CAF_CHECK_EQUAL(why(owner, client), "");
  map.former.push_back({node_id{9}, "n9"});
  CAF_CHECK(why(n9, client).find("n9 was removed from this cluster; add it again") == 0);
  // Its certificate would be valid again, even for a thief.
  CAF_CHECK(why(n9, client).contains("if its key may have been stolen, use another name"));
  // A user of that name is another owner.
  CAF_CHECK_EQUAL(why({owner_kind::user, "n9"}, client), "");
  map.former.push_back({node_id{7}, "n1"});
  CAF_CHECK_EQUAL(why(n1, client), "");
}

CAF_TEST(a node can not use the name of another one) {
  CAF_CHECK_EQUAL(why(n1, of(connection_role::node, "n1")), "");
  CAF_CHECK(why(n1, of(connection_role::node, "n2")).contains("node n1 is not valid for node n2"));
  CAF_CHECK(!why(admin, of(connection_role::node, "n1")).empty());
  // Still unknown, it is checked again with the next map.
  auto newcomer = of(connection_role::node);
  newcomer.node = node_id{77};
  CAF_CHECK_EQUAL(why(n9, newcomer), "");
  CAF_CHECK(!why(admin, newcomer).empty());
}

// No map would ever contradict an unused number.
CAF_TEST(a removed node is refused under any number) {
  map.former.push_back({node_id{9}, "n9"});
  auto hidden = of(connection_role::node);
  hidden.node = node_id{77};
  const auto refused = check_owner(n9, hidden, map);
  CAF_REQUIRE(refused.has_value());
  CAF_CHECK(refused->reason.message.find("n9 was removed from this cluster; add it again") == 0);
  // A newer map may have it again.
  CAF_CHECK(!refused->is_final);
  CAF_CHECK(!may_be(n9, node_id{77}, map));
  // Other unknown nodes may be joining.
  CAF_CHECK(may_be({owner_kind::node, "n8"}, node_id{77}, map));
  CAF_CHECK(check_owner(n9, of(connection_role::node, "n1"), map)->is_final);
}

CAF_TEST(a dialed node must answer with its own certificate) {
  welcome said;
  said.map = map;
  said.node = routing::find_member(map, "n2")->id;
  const identity n2{owner_kind::node, "n2"};
  const auto why_not = [&](const identity& owner, node_id dialed, const std::string& name) {
    return check_answering(owner, said, dialed, name).value_or("");
  };
  CAF_CHECK_EQUAL(why_not(n2, said.node, "n2"), "");
  CAF_CHECK_EQUAL(why_not(n2, no_node, ""), "");
  // Another member answers, and is accepted under its own name.
  CAF_CHECK_EQUAL(why_not(n2, node_id{1}, "n1"), "");
  CAF_CHECK_EQUAL(why_not(n1, said.node, "n2"), "says that it is n2, and has the certificate of node n1");
  // Its own map may have any name and number.
  said.map.members[1].name = "n9";
  CAF_CHECK_EQUAL(why_not(n9, said.node, "n2"), "has the certificate of node n9, but n2 should answer");
}

CAF_TEST(by its certificate a node can only join the cluster) {
  CAF_CHECK(!check_membership_command(admin, routing::remove_member{"n2"}));
  CAF_CHECK(!check_membership_command(n9, routing::join_cluster{"n9"}));
  CAF_CHECK(check_membership_command(n9, routing::join_cluster{"n1"}).has_value());
  CAF_CHECK(check_membership_command(n9, routing::remove_member{"n2"}).has_value());
}

CAF_TEST_FIXTURE_SCOPE_END()
