#define CAF_SUITE rights
#include "caf/test/unit_test.hpp"

#include <algorithm>

#include "core/access/rights.hpp"
#include "core/base/prng.hpp"
#include "core/routing/internal_keys.hpp"
#include "core/routing/partition_map.hpp"

using namespace kahuna;
using namespace kahuna::access;

namespace {

access_record record_of(std::vector<grant> own, std::vector<grant> of_role = {}) {
  access_record record;
  user ann;
  ann.name = "ann";
  ann.grants = std::move(own);
  ann.roles = {"web"};
  ann.lost_at_ms = 7;
  record.users = {ann};
  record.roles = {{"web", std::move(of_role)}};
  return record;
}

// A simple model, grant by grant.
bool may_plainly(const std::vector<grant>& grants, const need& wanted) {
  const std::string name(wanted.name);
  return std::any_of(grants.begin(), grants.end(), [&](const grant& given) {
    if (given.what != wanted.what) return false;
    if (given.kind == range_kind::everything) return true;
    switch (wanted.kind) {
      case range_kind::everything:
        return false;
      case range_kind::key:
        if (given.kind == range_kind::bucket) return routing::bucket_of(name) == given.name;
        return given.kind == range_kind::key ? name == given.name : name.starts_with(given.name);
      case range_kind::bucket:
        if (given.kind == range_kind::bucket) return name == given.name;
        return given.kind == range_kind::prefix && (name + '/').starts_with(given.name);
      case range_kind::prefix:
        return given.kind == range_kind::prefix && name.starts_with(given.name);
    }
    return false;
  });
}

std::string draw_name(prng& dice) {
  static constexpr char letters[] = {'a', 'b', '/', '/', '\xff'};
  std::string name;
  for (auto length = dice.between(1, 5); length > 0; --length) name += letters[dice.below(std::size(letters))];
  return name;
}

std::vector<grant> draw_grants(prng& dice) {
  std::vector<grant> grants;
  for (auto count = dice.below(7); count > 0; --count) {
    const auto what = dice.below(2) == 0 ? right::read : right::write;
    const auto kind = dice.below(40) == 0 ? range_kind::everything : static_cast<range_kind>(dice.between(1, 3));
    grants.push_back({what, kind, kind == range_kind::everything ? "" : draw_name(dice)});
  }
  return grants;
}

std::string why(const rights& held, const kv::operation& op) {
  const kv::request_summary summary(op);
  const auto lacking = held.first_lacking(op, summary);
  if (!lacking) return "";
  const auto refused = held.refusal({*lacking});
  CAF_REQUIRE(refused.has_value());
  CAF_CHECK(refused->code == errc::permission_denied);
  return refused->message;
}

}  // namespace

CAF_TEST(merged ranges allow the same as single grants) {
  std::size_t allowed = 0;
  for (std::uint64_t seed = 1; seed <= 400; ++seed) {
    prng dice(seed);
    const auto own = draw_grants(dice);
    const auto of_role = draw_grants(dice);
    const auto held = rights::of(record_of(own, of_role), "ann");
    auto all = own;
    all.insert(all.end(), of_role.begin(), of_role.end());
    for (int i = 0; i < 100; ++i) {
      const auto name = draw_name(dice);
      const auto kind = static_cast<range_kind>(dice.below(4));
      const need wanted{dice.below(2) == 0 ? right::read : right::write, kind,
                        kind == range_kind::everything ? std::string_view() : name};
      const bool may = held.may(wanted);
      allowed += may ? 1 : 0;
      if (may != may_plainly(all, wanted))
        CAF_ERROR("seed " << seed << ": " << text_of(grant{wanted.what, kind, std::string(wanted.name)}) << ": " << may);
    }
  }
  CAF_CHECK(allowed > 1000);
}

CAF_TEST(one grant covers another where it allows all that the other one does) {
  for (std::uint64_t seed = 1; seed <= 4000; ++seed) {
    prng dice(seed);
    const auto first = draw_grants(dice);
    const auto second = draw_grants(dice);
    if (first.empty() || second.empty()) continue;
    const auto& narrow = second.front();
    if (covers(first.front(), narrow) != may_plainly({first.front()}, {narrow.what, narrow.kind, narrow.name}))
      CAF_ERROR("seed " << seed << ": " << text_of(first.front()) << " and " << text_of(narrow));
  }
}

CAF_TEST(a refusal names the user and the key and the grant that would allow it) {
  const auto ann = rights::of(record_of({{right::read, range_kind::prefix, "services/"}}), "ann");
  CAF_CHECK_EQUAL(why(ann, kv::get_request{.key = "services/api"}), "");
  CAF_CHECK_EQUAL(
      why(ann, kv::set_request{.key = "services/api"}),
      "ann may not write services/api: an administrator can allow it with \"grant write on prefix services/ to ann\"");
  CAF_CHECK(
      why(ann, kv::set_request{.key = "redis#channel:/chat"}).ends_with("write on prefix 'redis#channel:/chat' to ann\""));
  CAF_CHECK_EQUAL(why(ann, kv::get_request{.key = "flag"}),
                  "ann may not read flag: an administrator can allow it with \"grant read on key flag to ann\"");
  CAF_CHECK_EQUAL(why(ann, kv::get_by_bucket_request{.bucket = "config"}),
                  "ann may not read bucket config: an administrator can allow it with \"grant read on bucket config to ann\"");
  CAF_CHECK_EQUAL(why(ann, kv::scan_by_prefix_request{}),
                  "ann may not read all keys: an administrator can allow it with \"grant read on all keys to ann\"");
  CAF_CHECK_EQUAL(why(ann, kv::scan_by_prefix_request{.prefix = "a b\n'"}),
                  "ann may not read prefix 'a b\\x0a\\'': an administrator can allow it with \"grant read on prefix 'a "
                  "b\\x0a\\'' to ann\"");
  const auto operating = ann.refusal(needs{{right::operate}});
  CAF_REQUIRE(operating.has_value());
  CAF_CHECK_EQUAL(operating->message,
                  "ann may not change members, leaders and settings of the cluster: an administrator can allow it with \"grant "
                  "operate to ann\"");
  CAF_CHECK(why(ann, kv::get_request{.key = "__kahuna:access"}).contains("the cluster's own"));
  CAF_CHECK(why(ann, kv::participant_request{}).contains("only nodes"));
}

CAF_TEST(users that are disabled or unknown or not logged in have no rights) {
  auto record = record_of({{right::read}});
  const need reading{right::read, range_kind::key, "k"};
  CAF_CHECK(rights::of(record, "ann").may(reading));
  CAF_CHECK(!rights::of(record, "bob").may(reading));
  CAF_CHECK(why(rights::of(record, "bob"), kv::get_request{.key = "k"}).contains("user add"));
  record.users.front().is_disabled = true;
  CAF_CHECK(!rights::of(record, "ann").may(reading));
  CAF_CHECK(why(rights::of(record, "ann"), kv::get_request{.key = "k"}).contains("user enable ann"));
  CAF_CHECK(!rights().may(reading));
  CAF_CHECK(!why(rights(), kv::get_request{.key = "k"}).empty());
  CAF_CHECK(rights().may_write_nothing());
}

CAF_TEST(rights tell transactions whether their user may write and when a right was lost) {
  const auto reader = rights::of(record_of({{right::read}}), "ann");
  CAF_CHECK(reader.may_write_nothing());
  CAF_CHECK_EQUAL(reader.lost_at_ms(), 7u);
  CAF_CHECK(!rights::of(record_of({{right::write, range_kind::bucket, "b"}}), "ann").may_write_nothing());
  CAF_CHECK(!rights::of({}, "admin").may_write_nothing());
  CAF_CHECK_EQUAL(rights::of({}, "admin").lost_at_ms(), 0u);
}

CAF_TEST(an open node allows every request) {
  const auto all = rights::all();
  CAF_CHECK_EQUAL(why(all, kv::get_request{.key = "__kahuna:access"}), "");
  CAF_CHECK_EQUAL(why(all, kv::participant_request{}), "");
  CAF_CHECK(!all.refusal(needs{{right::admin}, {right::operate}, need_of_nodes}));
  CAF_CHECK(!all.may_write_nothing());
}

CAF_TEST(a node may use the keys of cursors and no others) {
  const auto node = rights::of_node("n1");
  const auto cursor = std::string(routing::cursor_prefix) + "7:0:ann";
  for (const auto what : {right::read, right::write}) {
    CAF_CHECK(node.may({what, range_kind::key, cursor}));
    CAF_CHECK(!node.may({what, range_kind::key, "redis0:k"}));
    CAF_CHECK(!node.may({what, range_kind::prefix, "redis"}));
  }
}

CAF_TEST(a record with repeated or unsorted names is malformed) {
  auto record = record_of({{right::observe}});
  CAF_CHECK(is_well_formed(record));
  record.users.push_back(record.users.front());
  record.users.back().is_disabled = true;
  CAF_CHECK(!is_well_formed(record));
  record.users.back().name = "bob";
  CAF_CHECK(is_well_formed(record));
  record.roles.push_back({"app"});
  CAF_CHECK(!is_well_formed(record));
}
