#define CAF_SUITE access_changes
#include "caf/test/unit_test.hpp"

#include <algorithm>

#include "core/access/access_core.hpp"
#include "core/access/rights.hpp"
#include "core/base/prng.hpp"
#include "messages/codec/portable_archive.hpp"

using namespace kahuna;
using namespace kahuna::access;

namespace {

const verifier password{"salt", 15, "stored", "server"};
const verifier other_password{"pepper", 15, "stored too", "server too"};

grant read_on(std::string prefix) { return {right::read, range_kind::prefix, std::move(prefix)}; }
grant write_on(std::string prefix) { return {right::write, range_kind::prefix, std::move(prefix)}; }

// A record changed by commands, one a second.
struct book {
  access_record record{};
  std::uint64_t now_ms = 1'000'000;

  // Returns the command's error, or "". Checks that it may be repeated.
  std::string does(const access_command& what) {
    now_ms += 1000;
    auto later = apply(record, what, now_ms);
    if (!later) {
      CAF_CHECK(later.error().code == errc::invalid_argument);
      return later.error().message;
    }
    CAF_CHECK(later->version <= record.version + 1);
    CAF_CHECK_EQUAL(later->version == record.version, *later == record);
    record = std::move(*later);
    const auto again = apply(record, what, now_ms);
    CAF_CHECK(again && *again == record);
    return "";
  }
  const user& of(std::string_view name) const {
    const auto* found = find_user(record, name);
    CAF_REQUIRE(found != nullptr);
    return *found;
  }
  bool may_read(std::string_view name, std::string_view key) const {
    return rights::of(record, name).may({right::read, range_kind::key, key});
  }
};

bool has(const std::string& text, const std::string& part) {
  if (text.contains(part)) return true;
  CAF_MESSAGE("'" << text << "' has no '" << part << '\'');
  return false;
}

}  // namespace

CAF_TEST(users are added and changed and removed) {
  book b;
  CAF_CHECK_EQUAL(b.does(add_user{"bob"}), "");
  CAF_CHECK_EQUAL(b.does(add_user{"ann", password}), "");
  CAF_CHECK_EQUAL(b.record.version, 2u);
  CAF_CHECK_EQUAL(b.record.users.front().name, "ann");
  CAF_CHECK_EQUAL(b.of("ann").login_since_ms, b.now_ms);
  CAF_CHECK(has(b.does(add_user{"ann", other_password}), "user password ann"));
  CAF_CHECK_EQUAL(b.does(set_login{"ann", other_password}), "");
  CAF_CHECK_EQUAL(b.of("ann").login_since_ms, b.now_ms);
  CAF_CHECK_EQUAL(b.does(set_disabled{"ann"}), "");
  CAF_CHECK_EQUAL(b.of("ann").lost_at_ms, b.now_ms);
  CAF_CHECK_EQUAL(b.does(set_disabled{"ann", false}), "");
  CAF_CHECK_EQUAL(b.of("ann").lost_at_ms, b.now_ms - 1000);
  CAF_CHECK_EQUAL(b.does(remove_user{"ann"}), "");
  CAF_CHECK(find_user(b.record, "ann") == nullptr);
  CAF_CHECK(has(b.does(remove_user{"carl"}), "no user carl"));
}

CAF_TEST(names are checked and users and roles can not share one) {
  book b;
  for (const auto* name : {"", "Ann", "a b", "ann/x", "änn"}) {
    CAF_CHECK(has(b.does(add_user{name}), "lower-case"));
    CAF_CHECK(has(b.does(add_role{name}), "lower-case"));
  }
  CAF_CHECK(has(b.does(add_user{std::string(65, 'a')}), "1 to 64"));
  CAF_CHECK_EQUAL(b.does(add_user{std::string(64, 'a')}), "");
  CAF_CHECK_EQUAL(b.does(add_user{"ann"}), "");
  CAF_CHECK_EQUAL(b.does(add_role{"web"}), "");
  CAF_CHECK(has(b.does(add_user{"web"}), "a role web"));
  CAF_CHECK(has(b.does(add_role{"ann"}), "a user ann"));
  CAF_CHECK(has(b.does(remove_user{"web"}), "is a role"));
  CAF_CHECK(has(b.does(remove_role{"ann"}), "is a user"));
  CAF_CHECK(has(b.does(give_role{"web", "web"}), "is a role"));
}

CAF_TEST(the administrator can not be changed or removed) {
  book b;
  for (const access_command& what : std::vector<access_command>{
           add_user{"admin"}, add_user{"admin", password}, remove_user{"admin"}, set_disabled{"admin"},
           set_login{"admin", password}, add_role{"admin"}, remove_role{"admin"}, give_role{"web", "admin"},
           give_rights{{read_on("a")}, "admin"}, take_rights{{read_on("a")}, "admin"}})
    CAF_CHECK(!b.does(what).empty());
  CAF_CHECK_EQUAL(b.record.version, 0u);
  CAF_CHECK_EQUAL(b.does(revoke_certificates{"admin"}), "");
  CAF_CHECK_EQUAL(b.of("admin").certificates_since_ms, b.now_ms);
  CAF_CHECK(b.may_read("admin", "k"));
}

CAF_TEST(certificates of a removed user are not valid for a later user of that name) {
  book b;
  b.does(add_user{"ann"});
  CAF_CHECK_EQUAL(b.of("ann").certificates_since_ms, 0u);
  b.does(remove_user{"ann"});
  const auto removed_at = b.now_ms;
  b.does(add_user{"ann"});
  CAF_CHECK_EQUAL(b.of("ann").certificates_since_ms, removed_at);
  CAF_CHECK_EQUAL(b.of("ann").lost_at_ms, b.now_ms);
  b.does(remove_user{"ann"});
  // Nor when later removals have displaced this one.
  for (std::size_t i = 1; i < former_users_max; ++i) b.record.former.push_back({"u" + std::to_string(i), b.now_ms});
  b.does(add_user{"last"});
  b.does(remove_user{"last"});
  CAF_CHECK_EQUAL(b.record.former.size(), former_users_max);
  b.does(add_user{"ann"});
  CAF_CHECK(b.of("ann").certificates_since_ms > removed_at);
}

CAF_TEST(a certificate that is made right after a revocation is valid) {
  auto revoked = apply({}, revoke_certificates{"admin"}, 1'700'000'000'999);
  CAF_REQUIRE(revoked.has_value());
  CAF_CHECK_EQUAL(find_user(*revoked, "admin")->certificates_since_ms, 1'700'000'000'000u);
}

CAF_TEST(rights are granted and revoked by user and by role) {
  book b;
  b.does(add_user{"ann"});
  b.does(add_role{"web"});
  CAF_CHECK_EQUAL(b.does(give_role{"web", "ann"}), "");
  CAF_CHECK_EQUAL(b.does(give_rights{{read_on("s/"), write_on("s/")}, "web"}), "");
  CAF_CHECK(b.may_read("ann", "s/a"));
  CAF_CHECK_EQUAL(b.of("ann").lost_at_ms, 0u);
  CAF_CHECK_EQUAL(b.does(take_rights{{write_on("s/")}, "web"}), "");
  CAF_CHECK_EQUAL(b.of("ann").lost_at_ms, b.now_ms);
  CAF_CHECK_EQUAL(b.does(take_role{"web", "ann"}), "");
  CAF_CHECK_EQUAL(b.of("ann").lost_at_ms, b.now_ms);
  CAF_CHECK(!b.may_read("ann", "s/a"));
  b.does(give_role{"web", "ann"});
  CAF_CHECK_EQUAL(b.does(remove_role{"web"}), "");
  CAF_CHECK_EQUAL(b.of("ann").lost_at_ms, b.now_ms);
  CAF_CHECK(b.of("ann").roles.empty());
  CAF_CHECK(has(b.does(give_role{"web", "ann"}), "role add"));
  CAF_CHECK(has(b.does(give_rights{{read_on("s/")}, "web"}), "no user or role web"));
}

CAF_TEST(a revocation removes the grants that it covers and names wider ones) {
  book b;
  b.does(add_user{"ann"});
  b.does(give_rights{
      {read_on("a/"), read_on("a/b/"), {right::read, range_kind::key, "a/k"}, {right::read, range_kind::bucket, "c"}}, "ann"});
  CAF_CHECK(has(b.does(take_rights{{read_on("a/b/")}, "ann"}), "\"read on prefix a/\""));
  CAF_CHECK(has(b.does(take_rights{{read_on("c/x")}, "ann"}), "\"read on bucket c\""));
  CAF_CHECK_EQUAL(b.does(take_rights{{read_on("c/x/")}, "ann"}), "");
  CAF_CHECK_EQUAL(b.does(take_rights{{read_on("a/")}, "ann"}), "");
  CAF_CHECK_EQUAL(b.of("ann").grants.size(), 1u);
  CAF_CHECK_EQUAL(b.does(take_rights{{{right::read}}, "ann"}), "");
  CAF_CHECK(b.of("ann").grants.empty());
}

CAF_TEST(grants are checked) {
  book b;
  b.does(add_user{"ann"});
  const auto gives = [&](grant given) { return b.does(give_rights{{std::move(given)}, "ann"}); };
  CAF_CHECK(has(gives({right::observe, range_kind::prefix, "a"}), "leave out"));
  CAF_CHECK(has(gives({right::read, range_kind::everything, "a"}), "leave out"));
  CAF_CHECK(has(gives({right::read, range_kind::key, ""}), "key is empty"));
  CAF_CHECK(has(gives({right::read, range_kind::key, "__kahuna:access"}), "reserved"));
  CAF_CHECK(has(gives({right::read, range_kind::bucket, std::string(5000, 'b')}), "4096"));
  CAF_CHECK(has(b.does(give_rights{{}, "ann"}), "which right"));
  CAF_CHECK(has(b.does(add_user{"eve", verifier{}}), "incomplete"));
  CAF_CHECK(b.of("ann").grants.empty());
  CAF_CHECK_EQUAL(gives(read_on("")), "");
  CAF_CHECK(b.of("ann").grants.front() == grant{right::read});
}

CAF_TEST(a full record refuses additions and allows removals) {
  book b;
  b.does(add_user{"ann", password});
  b.does(add_role{"web"});
  b.does(give_role{"web", "ann"});
  std::uint64_t given = 0;
  // At last one by one, to leave little room.
  for (const int at_once : {16, 1}) {
    std::string refused;
    while (refused.empty() && given < 1000) {
      std::vector<grant> grants;
      for (int i = 0; i < at_once; ++i) grants.push_back(read_on(std::to_string(++given) + std::string(4000, 'x')));
      refused = b.does(give_rights{grants, "web"});
    }
    CAF_CHECK(has(refused, "1 MiB"));
  }
  while (b.does(add_user{"u" + std::to_string(++given)}).empty()) continue;
  CAF_CHECK(messages::encode(b.record).size() <= record_bytes_max);
  CAF_CHECK(messages::encode(b.record).size() > record_bytes_max - 20'000);
  CAF_CHECK_EQUAL(b.does(revoke_certificates{"admin"}), "");
  CAF_CHECK_EQUAL(b.does(revoke_certificates{"ann"}), "");
  CAF_CHECK_EQUAL(b.does(set_disabled{"ann"}), "");
  CAF_CHECK_EQUAL(b.does(remove_user{"ann"}), "");
  CAF_CHECK(messages::encode(b.record).size() <= record_bytes_max);
}

// The record stays sorted, and notes each loss of a right.
CAF_TEST(random commands keep the rules of the record) {
  const std::vector<std::string> names{"ann", "bob", "web", "ops", "admin"};
  const std::vector<std::string> keys{"a", "a/b", "a/b/c", "b/c"};
  std::size_t changed = 0;
  for (std::uint64_t seed = 1; seed <= 60; ++seed) {
    prng dice(seed);
    book b;
    const auto name = [&] { return names[dice.below(names.size())]; };
    const auto grants = [&] {
      const auto kind = static_cast<range_kind>(dice.below(4));
      return std::vector<grant>{{dice.below(2) == 0 ? right::read : right::write, kind,
                                 kind == range_kind::everything ? "" : keys[dice.below(keys.size())]}};
    };
    for (int i = 0; i < 120; ++i) {
      const auto before = b.record;
      const std::vector<access_command> commands{add_user{name(), password},
                                                 add_user{name()},
                                                 remove_user{name()},
                                                 set_login{name(), other_password},
                                                 set_disabled{name(), dice.below(2) == 0},
                                                 revoke_certificates{name()},
                                                 add_role{name()},
                                                 remove_role{name()},
                                                 give_role{name(), name()},
                                                 take_role{name(), name()},
                                                 give_rights{grants(), name()},
                                                 give_rights{grants(), name()},
                                                 take_rights{grants(), name()},
                                                 show_access{}};
      b.does(commands[dice.below(commands.size())]);
      changed += b.record.version != before.version ? 1 : 0;
      CAF_CHECK(messages::encode(b.record).size() <= encoded_bytes_bound(b.record));
      CAF_CHECK(std::is_sorted(b.record.users.begin(), b.record.users.end(),
                               [](const user& x, const user& y) { return x.name < y.name; }));
      for (const auto& r : b.record.roles) CAF_CHECK(find_user(b.record, r.name) == nullptr);
      for (const auto& is : b.record.users) {
        CAF_CHECK(std::is_sorted(is.grants.begin(), is.grants.end()) && std::is_sorted(is.roles.begin(), is.roles.end()));
        for (const auto& of_user : is.roles) CAF_CHECK(find_role(b.record, of_user) != nullptr);
        const auto* was = find_user(before, is.name);
        if (was == nullptr) continue;
        for (const auto what : {right::read, right::write})
          for (const auto& key : keys) {
            const need wanted{what, range_kind::key, key};
            const bool is_lost = rights::of(before, is.name).may(wanted) && !rights::of(b.record, is.name).may(wanted);
            if (is_lost && is.lost_at_ms <= was->lost_at_ms)
              CAF_ERROR("seed " << seed << ": " << is.name << " lost " << key << ", which is not noted");
          }
      }
    }
  }
  CAF_CHECK(changed > 1000);
}

CAF_TEST(the users of a backup replace all users and revocations are kept) {
  book old;
  old.does(add_user{"ann", password});
  old.does(add_user{"bob"});
  old.does(add_role{"web"});
  old.does(give_role{"web", "ann"});
  old.does(remove_user{"bob"});
  book b;
  b.now_ms = 9'000'000;
  b.does(add_user{"carl"});
  b.does(add_user{"ann", other_password});
  b.does(revoke_certificates{"ann"});
  const auto revoked = b.of("ann").certificates_since_ms;
  CAF_CHECK_EQUAL(b.does(restore_access{old.record}), "");
  CAF_CHECK(b.of("ann").login == password);
  CAF_CHECK_EQUAL(b.of("ann").login_since_ms, b.now_ms);
  CAF_CHECK_EQUAL(b.of("ann").certificates_since_ms, revoked);
  CAF_CHECK(b.of("ann").roles == std::vector<std::string>{"web"});
  CAF_CHECK(find_user(b.record, "carl") == nullptr);
  CAF_REQUIRE_EQUAL(b.record.former.size(), 2u);
  CAF_CHECK_EQUAL(b.record.former.front().name, "bob");
  CAF_CHECK_EQUAL(b.record.former.back().name, "carl");
  auto damaged = old.record;
  damaged.users.front().roles = {"none"};
  CAF_CHECK(has(b.does(restore_access{damaged}), "damaged at ann"));
}

CAF_TEST(a user has two secrets until one is revoked or the login is replaced) {
  const verifier first{"salt", 0, "1", "1"}, second{"salt", 0, "2", "2"}, third{"salt", 0, "3", "3"};
  book b;
  b.does(add_user{"ann", password});
  b.does(add_user{"shop", first});
  const auto first_ms = b.now_ms;
  CAF_CHECK(has(b.does(add_secret{"ann", second}), "ann has no secret"));
  CAF_CHECK(has(b.does(revoke_secret{"admin"}), "by certificate only"));
  CAF_CHECK(has(b.does(add_secret{"shop", {"pepper", 0, "2", "2"}}), "repeat the command"));
  CAF_CHECK_EQUAL(b.does(add_secret{"shop", second}), "");
  const auto second_ms = b.now_ms;
  const auto valid = [&] { return std::pair(b.of("shop").has_login_of(first_ms), b.of("shop").has_login_of(second_ms)); };
  CAF_CHECK(valid() == std::pair(true, true));
  CAF_CHECK(has(b.does(add_secret{"shop", third}), "has two secrets already"));
  const auto both = b.record;
  CAF_CHECK(*messages::decode<access_record>(messages::encode(both)) == both);
  CAF_CHECK(messages::encode(both).size() <= encoded_bytes_bound(both));
  CAF_CHECK(visible_to(both, "shop", false).users.front().old_secret == (verifier{"salt", 0, "", ""}));

  const auto after = [&](const access_command& what) {
    b.record = both;
    CAF_CHECK_EQUAL(b.does(what), "");
    return valid();
  };
  CAF_CHECK(after(revoke_secret{"shop", true}) == std::pair(false, true) && b.of("shop").login == second);
  CAF_CHECK(after(revoke_secret{"shop", false}) == std::pair(true, false) && b.of("shop").login == first);
  // A clock that is behind must not give the next secret the time of the revoked one.
  b.now_ms = 0;
  CAF_CHECK(b.does(add_secret{"shop", third}).empty() && b.of("shop").login_since_ms > second_ms);
  CAF_CHECK(valid() == std::pair(true, false));
  CAF_CHECK(after(set_login{"shop", third}) == std::pair(false, false));
  CAF_CHECK(after(restore_access{both}) == std::pair(true, true));
  book empty;
  CAF_CHECK_EQUAL(empty.does(restore_access{both}), "");
  CAF_CHECK(empty.of("shop").old_secret == first);
  CAF_CHECK_NOT_EQUAL(empty.of("shop").old_secret_since_ms, empty.of("shop").login_since_ms);
}

CAF_TEST(users are shown without their verifiers) {
  book b;
  b.does(add_user{"ann", password});
  b.does(add_user{"bob", password});
  b.does(add_role{"web"});
  b.does(add_role{"ops"});
  b.does(give_role{"web", "ann"});
  const auto all = visible_to(b.record, "admin", true);
  CAF_CHECK_EQUAL(all.users.size(), 2u);
  CAF_CHECK_EQUAL(all.roles.size(), 2u);
  const auto own = visible_to(b.record, "ann", false);
  CAF_REQUIRE_EQUAL(own.users.size(), 1u);
  CAF_CHECK_EQUAL(own.users.front().name, "ann");
  CAF_REQUIRE_EQUAL(own.roles.size(), 1u);
  CAF_CHECK_EQUAL(own.roles.front().name, "web");
  CAF_CHECK(visible_to(b.record, "carl", false).users.empty());
  for (const auto& shown : {all, own})
    for (const auto& u : shown.users) CAF_CHECK(u.login == (verifier{"", 15, "", ""}));
}

CAF_TEST(limits replace each other and are stored) {
  book b;
  CAF_CHECK_EQUAL(b.does(add_user{"shop"}), "");
  const auto unlimited = b.record;
  CAF_CHECK_EQUAL(b.does(set_limits{"shop", {500, 5 << 20}}), "");
  CAF_CHECK_EQUAL(text_of(find_user(b.record, "shop")->limits), "500/s 5MiB/s");
  CAF_CHECK_EQUAL(find_user(b.record, "shop")->lost_at_ms, 0u);
  CAF_CHECK(*messages::decode<access_record>(messages::encode(b.record, 9)) == b.record);
  CAF_CHECK(*messages::decode<access_record>(messages::encode(unlimited, 9)) == unlimited);
  CAF_CHECK_EQUAL(b.does(set_limits{"shop", {0, 1500}}), "");
  CAF_CHECK_EQUAL(text_of(find_user(b.record, "shop")->limits), "1500B/s");
  CAF_CHECK(has(b.does(set_limits{"admin", {1, 0}}), "admin can't be limited"));
  CAF_CHECK(has(b.does(set_limits{"ann", {1, 0}}), "there is no user ann"));
}
