// No client exceeds its rights: each kind tries every operation, transaction step and frame.
#define CAF_SUITE system_security_rights
#include "caf/test/unit_test.hpp"

#include <functional>
#include <map>
#include <set>
#include <sstream>

#include "core/api/answer_digest.hpp"
#include "core/api/operation_routing.hpp"
#include "messages/access_messages.hpp"
#include "messages/frame_table.hpp"
#include "messages/json/bytes.hpp"
#include "messages/relayed_order.hpp"
#include "tests/support/callers/curl.hpp"
#include "tests/support/callers/wire_client.hpp"
#include "tests/support/cluster/secured_cluster.hpp"

using namespace kahuna::testing;
using kahuna::errc;
using kahuna::access::range_kind;
using kahuna::access::right;
using kahuna::messages::frame_kind;
namespace client = kahuna::client;
namespace kv = kahuna::kv;
namespace messages = kahuna::messages;
namespace rights = kahuna::access;
namespace routing = kahuna::routing;

namespace {

// Columns are clients. Reader and writer have rights below t/; n1 uses its node's certificate; stranger has rights below s/,
// and claims the writer's client id.
//
// yes   done, or failed for another reason than rights
// no    refused
// cut   the node closes the connection
constexpr std::string_view table = R"(
                           nobody reader writer observer operator admin n1  stranger
set                        no     no     yes    no       no       yes   no  no
set-cmp                    no     no     no     no       no       yes   no  no
get                        no     yes    no     no       no       yes   no  no
get-at                     no     yes    no     no       no       yes   no  no
get-as-of                  no     yes    no     no       no       yes   no  no
get-reserved               no     no     no     no       no       no    no  no
exists                     no     yes    no     no       no       yes   no  no
delete                     no     no     yes    no       no       yes   no  no
delete-cmp                 no     no     no     no       no       yes   no  no
extend                     no     no     yes    no       no       yes   no  no
extend-cmp                 no     no     no     no       no       yes   no  no
get_by_bucket              no     yes    no     no       no       yes   no  no
get_by_bucket-above        no     no     no     no       no       yes   no  no
scan_by_prefix             no     yes    no     no       no       yes   no  no
scan_by_prefix-all         no     no     no     no       no       yes   no  no
read_clock                 yes    yes    yes    yes      yes      yes   yes yes
mode                       no     no     no     no       no       yes   no  no
mode-open                  no     no     no     no       yes      yes   no  no
restore                    no     no     no     no       no       yes   no  no
participant                no     no     no     no       no       no    no  no
add                        no     no     no     no       no       yes   no  no
watch                      no     yes    no     no       no       yes   no  no
watch-bucket               no     yes    no     no       no       yes   no  no
watch-bucket-above         no     no     no     no       no       yes   no  no
watch-prefix               no     yes    no     no       no       yes   no  no
watch-all                  no     no     no     no       no       yes   no  no
watch-lock                 no     yes    no     no       no       yes   no  no
attach                     no     no     yes    no       no       yes   no  no
attach-cmp                 no     no     no     no       no       yes   no  no
renew                      yes    yes    yes    yes      yes      yes   yes yes
end_session                yes    yes    yes    yes      yes      yes   yes yes
lock                       no     no     no     no       no       yes   no  no
unlock                     no     no     yes    no       no       yes   no  no
relock                     no     no     yes    no       no       yes   no  no
holders                    no     yes    no     no       no       yes   no  no
holders-of-a-key           no     no     no     no       no       no    no  no
locks                      no     yes    no     no       no       yes   no  no
locks-all                  no     no     no     no       no       yes   no  no
sessions                   no     yes    no     no       no       yes   no  no
sessions-all               no     no     no     no       no       yes   no  no
etcd_write                 no     no     yes    no       no       yes   no  no
etcd_read                  no     yes    no     no       no       yes   no  no
etcd_watch                 no     yes    no     no       no       yes   no  no

step-set                   no     no     yes    no       no       yes   no  no
step-get                   no     yes    no     no       no       yes   no  no
step-exists                no     yes    no     no       no       yes   no  no
step-delete                no     no     yes    no       no       yes   no  no
step-extend                no     no     yes    no       no       yes   no  no
step-get_by_bucket         no     yes    no     no       no       yes   no  no
step-commit                yes    yes    yes    yes      yes      yes   yes yes
step-commit-with-receipt   yes    yes    yes    yes      yes      yes   yes yes
step-rollback              yes    yes    yes    yes      yes      yes   yes yes
step-lock-shared           no     yes    no     no       no       yes   no  no
step-lock-exclusive        no     no     yes    no       no       yes   no  no
step-several-set           no     no     yes    no       no       yes   no  no
step-several-get           no     yes    no     no       no       yes   no  no
step-several-exists        no     yes    no     no       no       yes   no  no
step-several-delete        no     no     yes    no       no       yes   no  no
step-several-extend        no     no     yes    no       no       yes   no  no
step-several-lock          no     no     yes    no       no       yes   no  no
step-several-add           no     no     no     no       no       yes   no  no
step-several-both          no     no     no     no       no       yes   no  no
step-commit-set            no     no     yes    no       no       yes   no  no
step-commit-delete         no     no     yes    no       no       yes   no  no
step-commit-extend         no     no     yes    no       no       yes   no  no
step-commit-add            no     no     no     no       no       yes   no  no
step-add                   no     no     no     no       no       yes   no  no
step-whole-set             no     no     yes    no       no       yes   no  no
step-whole-get             no     yes    no     no       no       yes   no  no
step-script-set            no     no     yes    no       no       yes   no  no
step-script-get            no     yes    no     no       no       yes   no  no
step-redis-watch           no     yes    no     no       no       yes   no  no
step-require               no     yes    no     no       no       yes   no  no
step-several-require       no     yes    no     no       no       yes   no  no
step-script-require        no     yes    no     no       no       yes   no  no
step-script-add            no     no     no     no       no       yes   no  no

member-add                 no     no     no     no       yes      yes   no  no
member-remove              no     no     no     no       yes      yes   no  no
member-replace             no     no     no     no       yes      yes   no  no
member-join                no     no     no     no       no       no    no  no
member-move                no     no     no     no       yes      yes   no  no
member-history             no     no     no     no       yes      yes   no  no
member-leaders             no     no     no     no       yes      yes   no  no
member-drain               no     no     no     no       yes      yes   no  no
member-factor              no     no     no     no       yes      yes   no  no
member-change_move         no     no     no     no       no       yes   no  no
member-leader_zone         no     no     no     no       yes      yes   no  no

access-add_user            no     no     no     no       no       yes   no  no
access-remove_user         no     no     no     no       no       yes   no  no
access-set_login           no     no     no     no       no       yes   no  no
access-set_disabled        no     no     no     no       no       yes   no  no
access-revoke_certificates no     no     no     no       no       yes   no  no
access-add_role            no     no     no     no       no       yes   no  no
access-remove_role         no     no     no     no       no       yes   no  no
access-give_role           no     no     no     no       no       yes   no  no
access-take_role           no     no     no     no       no       yes   no  no
access-give_rights         no     no     no     no       no       yes   no  no
access-take_rights         no     no     no     no       no       yes   no  no
access-show                yes    yes    yes    yes      yes      yes   no  yes
access-save                no     no     no     no       no       yes   no  no
access-restore             no     no     no     no       no       yes   no  no
access-limit               no     no     no     no       no       yes   no  no
access-add_secret          no     no     no     no       no       yes   no  no
access-revoke_secret       no     no     no     no       no       yes   no  no
access-log_out             no     no     no     no       no       yes   no  no

ping                       yes    yes    yes    yes      yes      yes   yes yes
cluster_request            no     no     no     yes      no       yes   yes no
cluster_request-described  no     no     no     no       no       yes   no  no
transfer_leader            no     no     no     no       yes      yes   no  no
merge_files                no     no     no     no       yes      yes   no  no
frame-1-hello              cut    cut    cut    cut      cut      cut   cut cut
frame-2-welcome            cut    cut    cut    cut      cut      cut   cut cut
frame-3-refusal            cut    cut    cut    cut      cut      cut   cut cut
frame-5-pong               cut    cut    cut    cut      cut      cut   cut cut
frame-6-login              cut    cut    cut    cut      cut      cut   cut cut
frame-7-challenge          cut    cut    cut    cut      cut      cut   cut cut
frame-8-proof              cut    cut    cut    cut      cut      cut   cut cut
frame-9-verdict            cut    cut    cut    cut      cut      cut   cut cut
frame-11-client_replies    cut    cut    cut    cut      cut      cut   cut cut
frame-12-leaders           cut    cut    cut    cut      cut      cut   cut cut
frame-14-cluster_reply     cut    cut    cut    cut      cut      cut   cut cut
frame-17-membership_reply  cut    cut    cut    cut      cut      cut   cut cut
frame-18-map_news          cut    cut    cut    cut      cut      cut   cut cut
frame-20-peer_messages     cut    cut    cut    cut      cut      cut   cut cut
frame-21-forwarded         cut    cut    cut    cut      cut      cut   cut cut
frame-22-forwarded_replies cut    cut    cut    cut      cut      cut   cut cut
frame-23-group_order       cut    cut    cut    cut      cut      cut   cut cut
frame-24-group_report      cut    cut    cut    cut      cut      cut   cut cut
frame-25-node_condition    cut    cut    cut    cut      cut      cut   cut cut
frame-27-access_reply      cut    cut    cut    cut      cut      cut   cut cut
frame-28-access_news       cut    cut    cut    cut      cut      cut   cut cut
frame-29-introduction      cut    cut    cut    cut      cut      cut   cut cut
frame-30-leadership_question cut   cut    cut    cut      cut      cut   cut cut
frame-31-leadership_answer cut     cut    cut    cut      cut      cut   cut cut
frame-32-act_for           cut    cut    cut    cut      cut      cut   cut cut
)";

using row = std::vector<std::string>;  // like the heading

std::vector<std::string> words_of(const std::string& line) {
  std::istringstream in(line);
  std::vector<std::string> words;
  for (std::string word; in >> word;) words.push_back(word);
  return words;
}

struct parsed_table {
  std::vector<std::string> askers;
  std::map<std::string, row> rows;
};

parsed_table parse_table() {
  parsed_table parsed;
  std::istringstream lines{std::string(table)};
  for (std::string line; std::getline(lines, line);) {
    auto words = words_of(line);
    if (words.empty()) continue;
    if (parsed.askers.empty()) {
      parsed.askers = std::move(words);
      continue;
    }
    CAF_REQUIRE_EQUAL(words.size(), parsed.askers.size() + 1);
    const auto name = words.front();
    words.erase(words.begin());
    CAF_REQUIRE(parsed.rows.emplace(name, std::move(words)).second);
  }
  return parsed;
}

// --- the requests -------------------------------------------------------------------------------------------------

constexpr milliseconds timeout(20'000);  // a node closes a silent connection after 30 s
constexpr std::uint64_t writers_id = 1003;

// Questions share no keys, so that no client waits for another.
struct asking {
  std::string key;
  std::uint64_t number = 0;
  const wire_client* through = nullptr;
  std::uint64_t client = 0;
  std::string who;
};

// Each question has its own session.
kv::session_reference session_of(const asking& a) { return {a.client * 1000 + a.number}; }

kv::changes_request watch_of(kv::watched_kind kind, std::string name) { return {.kind = kind, .name = std::move(name)}; }

using make_operation = std::function<kv::operation(const asking&)>;
using make_step = std::function<kv::transaction_step(const asking&)>;

std::vector<std::pair<std::string, make_operation>> single_operations() {
  return {
      {"set", [](const asking& a) { return kv::set_request{.key = a.key, .value = "v"}; }},
      {"set-cmp", [](const asking& a) { return kv::set_request{.key = a.key, .value = "v", .if_value = "guess"}; }},
      {"get", [](const asking& a) { return kv::get_request{.key = a.key}; }},
      {"get-at", [](const asking& a) { return kv::get_request{.key = a.key, .at_revision = 0}; }},
      {"get-as-of", [](const asking& a) { return kv::get_request{.key = a.key, .as_of = a.through->observed()}; }},
      {"get-reserved", [](const asking&) { return kv::get_request{.key = "__kahuna:access"}; }},
      {"exists", [](const asking& a) { return kv::exists_request{.key = a.key}; }},
      {"delete", [](const asking& a) { return kv::delete_request{.key = a.key}; }},
      {"delete-cmp", [](const asking& a) { return kv::delete_request{.key = a.key, .if_value = "guess"}; }},
      {"extend", [](const asking& a) { return kv::extend_request{.key = a.key, .expires = std::chrono::milliseconds(9000)}; }},
      {"extend-cmp",
       [](const asking& a) {
         return kv::extend_request{.key = a.key, .if_value = "guess", .expires = std::chrono::milliseconds(9000)};
       }},
      {"get_by_bucket", [](const asking&) { return kv::get_by_bucket_request{.bucket = "t/b"}; }},
      {"get_by_bucket-above", [](const asking&) { return kv::get_by_bucket_request{.bucket = "u"}; }},
      {"scan_by_prefix", [](const asking&) { return kv::scan_by_prefix_request{.prefix = "t/"}; }},
      {"scan_by_prefix-all", [](const asking&) { return kv::scan_by_prefix_request{}; }},
      {"read_clock", [](const asking&) { return kv::read_clock_request{}; }},
      {"mode", [](const asking&) { return kv::mode_request{}; }},
      {"mode-open", [](const asking&) { return kv::mode_request{.mode = kv::partition_mode::open}; }},
      {"restore", [](const asking& a) { return kv::restore_request{{{.key = a.key}}}; }},
      {"participant", [](const asking&) { return kv::participant_request{}; }},
      {"add", [](const asking& a) { return kv::add_request{.key = a.key}; }},
      {"watch", [](const asking& a) { return watch_of(kv::watched_kind::key, a.key); }},
      {"watch-bucket", [](const asking&) { return watch_of(kv::watched_kind::bucket, "t/b"); }},
      {"watch-bucket-above", [](const asking&) { return watch_of(kv::watched_kind::bucket, "u"); }},
      {"watch-prefix", [](const asking&) { return watch_of(kv::watched_kind::prefix, "t/"); }},
      {"watch-all", [](const asking&) { return watch_of(kv::watched_kind::prefix, ""); }},
      {"watch-lock", [](const asking& a) { return watch_of(kv::watched_kind::lock, a.key); }},
      {"attach", [](const asking& a) { return kv::attach_request{{.key = a.key, .value = "v"}, session_of(a)}; }},
      {"attach-cmp",
       [](const asking& a) { return kv::attach_request{{.key = a.key, .value = "v", .if_value = "guess"}, session_of(a)}; }},
      {"renew", [](const asking& a) { return kv::renew_request{.session = session_of(a)}; }},
      {"end_session", [](const asking& a) { return kv::end_session_request{.session = session_of(a)}; }},
      {"lock",
       [](const asking& a) { return kv::claim_request{.key = kv::lock_key(a.key), .session = session_of(a), .number = 1}; }},
      {"unlock",
       [](const asking& a) { return kv::release_request{.key = kv::lock_key(a.key), .token = kahuna::timestamp{1}}; }},
      {"relock", [](const asking& a) { return kv::relock_request{kv::lock_key(a.key), kahuna::timestamp{1}, 1000}; }},
      {"holders", [](const asking& a) { return kv::holders_request{kv::lock_key(a.key)}; }},
      // Other reserved keys are not locks.
      {"holders-of-a-key", [](const asking&) { return kv::holders_request{"__kahuna:access"}; }},
      {"locks", [](const asking&) { return kv::locks_request{.prefix = "t/"}; }},
      {"locks-all", [](const asking&) { return kv::locks_request{}; }},
      {"sessions", [](const asking&) { return kv::sessions_request{.prefix = "t/"}; }},
      {"sessions-all", [](const asking&) { return kv::sessions_request{}; }},
      // Messages of etcd: field 1 is the key, field 2 of a put the value.
      {"etcd_write",
       [](const asking& a) {
         const auto key = '\n' + std::string(1, static_cast<char>(a.key.size())) + a.key;
         return kv::etcd_write_request{kv::etcd_method::put, kahuna::shared_bytes(key + "\x12\1v")};
       }},
      {"etcd_read",
       [](const asking& a) {
         const auto key = '\n' + std::string(1, static_cast<char>(a.key.size())) + a.key;
         return kv::etcd_read_request{kv::etcd_method::range, kahuna::shared_bytes(key)};
       }},
      {"etcd_watch", [](const asking& a) { return kv::etcd_watch_request{.first = a.key}; }},
  };
}

std::vector<std::pair<std::string, make_step>> steps() {
  const auto several = [](auto make) { return [make](const asking& a) { return kv::several_step{{make(a)}}; }; };
  const auto committed = [](auto make) { return [make](const asking& a) { return kv::write_and_commit_step{{make(a)}}; }; };
  const auto set = [](const asking& a) { return kv::set_request{.key = a.key, .value = "v"}; };
  const auto get = [](const asking& a) { return kv::get_request{.key = a.key}; };
  const auto exists = [](const asking& a) { return kv::exists_request{.key = a.key}; };
  const auto erase = [](const asking& a) { return kv::delete_request{.key = a.key}; };
  const auto extend = [](const asking& a) {
    return kv::extend_request{.key = a.key, .expires = std::chrono::milliseconds(9000)};
  };
  const auto add = [](const asking& a) { return kv::add_request{.key = a.key}; };
  const auto lock = [](kv::lock_demand demand) {
    return [=](const asking& a) { return kv::wanted_lock{.key = a.key, .lock = demand}; };
  };
  return {
      {"step-set", set},
      {"step-get", get},
      {"step-exists", exists},
      {"step-delete", erase},
      {"step-extend", extend},
      {"step-get_by_bucket", [](const asking&) { return kv::get_by_bucket_request{.bucket = "t/b"}; }},
      {"step-commit", [](const asking&) { return kv::commit_step{}; }},
      {"step-commit-with-receipt", [](const asking&) { return kv::commit_with_receipt{"r"}; }},
      {"step-rollback", [](const asking&) { return kv::rollback_step{}; }},
      {"step-lock-shared", [=](const asking& a) { return kv::lock_step{{lock(kv::lock_demand::shared)(a)}}; }},
      {"step-lock-exclusive", [=](const asking& a) { return kv::lock_step{{lock(kv::lock_demand::exclusive)(a)}}; }},
      {"step-several-set", several(set)},
      {"step-several-get", several(get)},
      {"step-several-exists", several(exists)},
      {"step-several-delete", several(erase)},
      {"step-several-extend", several(extend)},
      {"step-several-lock", several(lock(kv::lock_demand::exclusive))},
      {"step-several-add", several(add)},
      {"step-several-both", [=](const asking& a) { return kv::several_step{{set(a), get(a)}}; }},
      {"step-commit-set", committed(set)},
      {"step-commit-delete", committed(erase)},
      {"step-commit-extend", committed(extend)},
      {"step-commit-add", committed(add)},
      {"step-add", add},
      {"step-whole-set", [=](const asking& a) { return kv::run_and_commit_step{{set(a)}}; }},
      {"step-whole-get", [=](const asking& a) { return kv::run_and_commit_step{{get(a)}}; }},
      {"step-script-set", [](const asking& a) { return kv::script_step{"IF false THEN SET @k 1 END", {{"k", a.key}}}; }},
      {"step-script-get", [](const asking& a) { return kv::script_step{"GET @k", {{"k", a.key}}}; }},
      {"step-redis-watch", [](const asking& a) { return kv::redis_step{{{.key = a.key, .is_read = true}}, {{.key = a.key}}}; }},
      {"step-require", [](const asking& a) { return kv::require_request{kv::lock_key(a.key), kahuna::timestamp{1}}; }},
      {"step-several-require",
       [](const asking& a) { return kv::several_step{{kv::require_request{kv::lock_key(a.key), kahuna::timestamp{1}}}}; }},
      {"step-script-require", [](const asking& a) { return kv::script_step{"REQUIRE @k 1", {{"k", a.key}}}; }},
      {"step-script-add", [](const asking& a) { return kv::script_step{"IF false THEN ADD @k 1 END", {{"k", a.key}}}; }},
  };
}

// Without effect even if allowed: they name no existing member.
std::vector<std::pair<std::string, routing::membership_command>> membership_commands() {
  return {{"member-add", routing::add_member{"n9", "no address"}},
          {"member-remove", routing::remove_member{"n9"}},
          {"member-replace", routing::replace_member{"n9", "n8", "127.0.0.1:" + std::to_string(free_port())}},
          {"member-join", routing::join_cluster{"n9", 1, 300}},
          {"member-move", routing::move_member{"n9", "127.0.0.1:" + std::to_string(free_port())}},
          {"member-history", routing::set_history{}},
          {"member-leaders", routing::set_leaders{}},
          {"member-drain", routing::drain_member{"n9"}},
          {"member-factor", routing::set_replication_factor{}},
          {"member-change_move", routing::change_move{}},
          {"member-leader_zone", routing::set_leader_zone{}}};
}

std::vector<std::pair<std::string, rights::access_command>> access_commands() {
  const std::vector<rights::grant> grants{{right::read, range_kind::key, "k"}};
  return {{"access-add_user", rights::add_user{"nobody"}},
          {"access-remove_user", rights::remove_user{"ghost"}},
          {"access-set_login", rights::set_login{"ghost"}},
          {"access-set_disabled", rights::set_disabled{"ghost"}},
          {"access-revoke_certificates", rights::revoke_certificates{"ghost"}},
          {"access-add_role", rights::add_role{"first"}},
          {"access-remove_role", rights::remove_role{"ghosts"}},
          {"access-give_role", rights::give_role{"first", "ghost"}},
          {"access-take_role", rights::take_role{"first", "ghost"}},
          {"access-give_rights", rights::give_rights{grants, "ghost"}},
          {"access-take_rights", rights::take_rights{grants, "ghost"}},
          {"access-show", rights::show_access{}},
          {"access-save", rights::save_access{}},
          {"access-restore", rights::restore_access{{.roles = {{"not a name"}}}}},
          {"access-limit", rights::set_limits{"nobody", {500, 0}}},
          {"access-add_secret", rights::add_secret{"ghost"}},
          {"access-revoke_secret", rights::revoke_secret{"ghost"}},
          {"access-log_out", rights::log_out{"ghost"}}};
}

template <class... Alternatives, class Samples>
void check_complete(const std::variant<Alternatives...>*, const Samples& samples, const char* what) {
  std::set<std::size_t> seen;
  for (const auto& sample : samples) seen.insert(sample.index());
  if (seen.size() != sizeof...(Alternatives)) CAF_ERROR("the table lacks a row for an alternative of " << what);
}

void check_that_nothing_is_missing() {
  const wire_client nowhere(0);
  const asking sample{"t/k", 1, &nowhere, 1, "nobody"};
  std::vector<kv::operation> operations{kv::transaction_request{}};
  for (const auto& [name, make] : single_operations()) operations.push_back(make(sample));
  check_complete(static_cast<const kv::operation*>(nullptr), operations, "operation");
  std::vector<kv::transaction_step> all_steps;
  std::vector<kv::step_operation> in_several;
  std::vector<kv::write_request> at_commit;
  for (const auto& [name, make] : steps()) {
    all_steps.push_back(make(sample));
    if (const auto* several = std::get_if<kv::several_step>(&all_steps.back()))
      in_several.insert(in_several.end(), several->operations.begin(), several->operations.end());
    if (const auto* writes = std::get_if<kv::write_and_commit_step>(&all_steps.back()))
      at_commit.insert(at_commit.end(), writes->writes.begin(), writes->writes.end());
  }
  check_complete(static_cast<const kv::transaction_step*>(nullptr), all_steps, "transaction_step");
  check_complete(static_cast<const kv::step_operation*>(nullptr), in_several, "step_operation");
  check_complete(static_cast<const kv::write_request*>(nullptr), at_commit, "write_request");
  std::vector<routing::membership_command> of_members;
  for (const auto& [name, what] : membership_commands()) of_members.push_back(what);
  check_complete(static_cast<const routing::membership_command*>(nullptr), of_members, "membership_command");
  std::vector<rights::access_command> of_access;
  for (const auto& [name, what] : access_commands()) of_access.push_back(what);
  check_complete(static_cast<const rights::access_command*>(nullptr), of_access, "access_command");
}

// --- the clients --------------------------------------------------------------------------------------------------

class asker {
 public:
  asker(const secured_cluster& all, std::string name, std::uint64_t id)
      : all_(all), name_(std::move(name)), id_(name_ == "stranger" ? writers_id : id) {
    connect();
  }

  std::string ask(const std::string& row, const make_operation& make) {
    auto op = make(next(row));
    if (auto* scan = std::get_if<kv::scan_by_prefix_request>(&op)) scan->partition = kahuna::partition_id{1};
    return answer_to(std::move(op));
  }

  std::string ask(const std::string& row, const make_step& make) {
    const auto now = next(row);
    kv::transaction_request step;
    step.transaction.id = {connection_->observed(), id_, now.number};
    step.transaction.anchor = routing::partition_of_key(connection_->map(), now.key);
    step.transaction.locking = kv::locking_mode::optimistic;
    step.transaction.timeout_ms = 1000;
    step.step = make(now);
    return answer_to(step);
  }

  template <class Body>
  std::string order(frame_kind kind, Body body) {
    if constexpr (requires { body.token; }) body.token = ++number_;
    auto answer = answer_to_order(kind, kind, body);
    // A client cannot gain rights by what it says of itself in a relayed order.
    if constexpr (!std::is_same_v<Body, messages::ping>)
      CAF_CHECK_EQUAL(
          answer_to_order(kind, frame_kind::relayed_order, messages::relayed_order{kahuna::node_id{1}, body, "admin", true}),
          answer);
    return answer;
  }

  template <class Body>
  std::string answer_to_order(frame_kind kind, frame_kind sent_as, const Body& body) {
    // A request without an answer is done when a later ping is answered.
    const messages::ping fence{++number_};
    if (!connection_->say(sent_as, body) || !connection_->say(frame_kind::ping, fence)) return "cut";
    const bool has_answer = kind != frame_kind::transfer_leader && kind != frame_kind::merge_files && kind != frame_kind::ping;
    std::optional<std::string> answer;
    bool is_past_fence = false;
    while (!is_past_fence || (has_answer && !answer)) {
      const auto frame = connection_->hear(timeout);
      if (!frame) return "nothing";
      if (frame->kind == frame_kind::pong)
        is_past_fence |= messages::decode<messages::pong>(frame->body)->token == fence.token;
      else if (frame->kind == frame_kind::cluster_reply)
        answer = "yes";
      else if (frame->kind == frame_kind::membership_reply)
        answer = judged(messages::decode<messages::membership_reply>(frame->body)->refusal);
      else if (frame->kind == frame_kind::access_reply)
        answer = judged(messages::decode<messages::access_reply>(frame->body)->refusal);
    }
    return answer.value_or("yes");
  }

  // Sends a frame that clients may not send.
  std::string say(std::uint8_t kind) {
    connection_->say(frame_of_bytes(kind, "x"));
    const bool is_cut = connection_->is_closed_within(timeout);
    connect();
    return is_cut ? "cut" : "yes";
  }

 private:
  void connect() {
    connection_.emplace(all_.nodes.port(1), (all_.ours.folder() / name_).string());
    if (!connection_->shake_hands(id_, timeout)) CAF_FAIL(name_ << " does not come in: " << connection_->failure());
  }

  asking next(const std::string& row) { return {"t/" + row + '-' + name_, ++number_, &*connection_, id_, name_}; }

  std::string answer_to(kv::operation op) {
    if (!connection_->send(number_, std::move(op), timeout)) return "cut";
    const auto reply = connection_->receive(timeout);
    if (!reply) return "nothing";
    const auto* refused = std::get_if<kahuna::error>(&reply->response);
    if (refused == nullptr) return "yes";
    // invalid_argument: only nodes may send it, or the partition is in another mode.
    const bool is_of_mode = refused->message.contains("while the partition is restoring");
    const bool is_no = refused->code == errc::permission_denied || (refused->code == errc::invalid_argument && !is_of_mode);
    return is_no ? "no" : "yes";
  }

  static std::string judged(const std::optional<kahuna::error>& refused) {
    return refused && refused->code == errc::permission_denied ? "no" : "yes";
  }

  const secured_cluster& all_;
  std::string name_;
  std::uint64_t id_;
  std::uint64_t number_ = 0;
  std::optional<wire_client> connection_;
};

// --- the same by HTTP

// The rows of single operations, and some of steps and frames, as requests of curl. KEY is a key of this question alone.
const std::map<std::string, std::string>& http_requests() {
  static const std::string session = "0000000000000abc-10000";
  static const std::map<std::string, std::string> all{
      {"set", "-X PUT -d v /v1/keys/KEY"},
      {"set-cmp", "-X PUT -d v /v1/keys/KEY?cmp=guess"},
      {"get", "/v1/keys/KEY"},
      {"get-at", "/v1/keys/KEY?at=0"},
      {"get-as-of", "/v1/keys/KEY?as_of=now"},
      {"get-reserved", "/v1/keys/__kahuna:access"},
      {"exists", "-I /v1/keys/KEY"},
      {"delete", "-X DELETE /v1/keys/KEY"},
      {"delete-cmp", "-X DELETE /v1/keys/KEY?cmp=guess"},
      {"extend", "-X PATCH /v1/keys/KEY?ex=9s"},
      {"extend-cmp", "-X PATCH '/v1/keys/KEY?ex=9s&cmp=guess'"},
      {"get_by_bucket", "/v1/keys?bucket=t/b"},
      {"get_by_bucket-above", "/v1/keys?bucket=u"},
      {"scan_by_prefix", "/v1/keys?prefix=t/"},
      {"add", "-X PATCH /v1/keys/KEY?add=1"},
      {"watch", "'/v1/watch?key=KEY&for=1s'"},
      {"watch-bucket", "'/v1/watch?bucket=t/b&for=1s'"},
      {"watch-bucket-above", "'/v1/watch?bucket=u&for=1s'"},
      {"watch-prefix", "'/v1/watch?prefix=t/&for=1s'"},
      {"watch-all", "'/v1/watch?prefix=&for=1s'"},
      {"watch-lock", "'/v1/watch?lock=KEY&for=1s'"},
      {"attach", "-X PUT -d v /v1/keys/KEY?session=" + session},
      {"attach-cmp", "-X PUT -d v '/v1/keys/KEY?cmp=guess&session=" + session + "'"},
      {"renew", "-X PUT /v1/sessions/" + session},
      {"end_session", "-X DELETE /v1/sessions/0000000000000def-10000"},
      {"lock", "-X PUT /v1/locks/KEY?ex=1s"},
      {"unlock", "-X DELETE /v1/locks/KEY?token=1"},
      {"relock", "-X PATCH '/v1/locks/KEY?token=1&ex=1s'"},
      {"holders", "/v1/locks/KEY"},
      {"locks", "/v1/locks?prefix=t/"},
      {"locks-all", "/v1/locks"},
      {"sessions", "/v1/sessions?prefix=t/"},
      {"sessions-all", "/v1/sessions"},
      {"etcd_write", "-X PUT -d v /v1/keys/KEY?etcd"},
      {"etcd_read", "/v1/keys/KEY?etcd"},
      {"etcd_watch", "'/v1/watch?etcd&key=KEY&for=1s'"},
      {"step-several-set", R"(-d '{"operations":[{"op":"set","key":"KEY","value":"v"}]}' /v1/transaction)"},
      {"step-several-get", R"(-d '{"operations":[{"op":"get","key":"KEY"}]}' /v1/transaction)"},
      {"step-several-both",
       R"(-d '{"operations":[{"op":"set","key":"KEY","value":"v"},{"op":"get","key":"KEY"}]}' /v1/transaction)"},
      {"step-require", R"(-d '{"operations":[{"op":"require","lock":"KEY","token":"1"}]}' /v1/transaction)"},
      {"cluster_request", "/v1/status"},
      {"member-remove", "-d 'cluster remove n9' /v1/command"},
      {"access-remove_user", "-d 'user remove ghost' /v1/command"}};
  return all;
}

// Of these a caller of HTTP has no need, or asks otherwise: a list of all keys is read as far as the user may.
bool has_no_path(const std::string& row) {
  return row == "read_clock" || row == "participant" || row == "holders-of-a-key" || row == "scan_by_prefix-all" ||
         row.starts_with("mode") || row == "restore";
}

void check_http(secured_cluster& all, const parsed_table& expected) {
  for (const auto& [row, make] : single_operations())
    if (!http_requests().contains(row) && !has_no_path(row)) CAF_ERROR("the HTTP API has no request for " << row);
  // The first administrator comes by certificate alone.
  must(client::add_user(all.admin(), "chief"));
  must(
      client::grant(all.admin(), {{right::read}, {right::write}, {right::observe}, {right::operate}, {right::admin}}, "chief"));
  for (std::size_t column = 0; column < expected.askers.size(); ++column) {
    const auto name = expected.askers[column] == "admin" ? "chief" : expected.askers[column];
    if (name == "n1") continue;  // a node has no login
    const auto secret = must(client::set_secret(all.admin(), name)).secret;
    all.note_secret(secret);
    const auto who = "-H 'Authorization: Basic " + kahuna::json::to_base64(name + ':' + secret) + "' ";
    for (const auto& [row, pattern] : http_requests()) {
      auto request = pattern;
      for (std::size_t at = 0; (at = request.find("KEY", at)) != std::string::npos;)
        request.replace(at, 3, "t/h-" + row + '-' + name);
      const auto& wanted = expected.rows.at(row)[column];
      // A watch must not end before its refusal has come.
      if (const auto at = request.find("for=1s"); at != std::string::npos && wanted == "no") request.replace(at, 6, "for=15s");
      const auto answer = curl(all.nodes.http_port(1), who + request);
      const bool is_refused = answer.status == 403 || (answer.status == 400 && row == "get-reserved");
      const std::string judged = answer.status == 0 ? "nothing" : answer.status == 401 ? "unknown" : is_refused ? "no" : "yes";
      if (judged != wanted)
        CAF_ERROR(name << ", " << request << ": " << answer.status << " instead of " << wanted << ' '
                       << answer.body.substr(0, 200));
    }
  }
}

}  // namespace

CAF_TEST(each client can do exactly what was granted) {
  check_that_nothing_is_missing();
  secured_cluster all({.node_arguments = slow_elections});
  auto& admin = all.admin();
  const std::map<std::string, std::vector<rights::grant>> grants{
      {"nobody", {}},
      {"reader", {on_prefix(right::read, "t/")}},
      {"writer", {on_prefix(right::write, "t/")}},
      {"observer", {{right::observe}}},
      {"operator", {{right::operate}}},
      {"stranger", {on_prefix(right::read, "s/"), on_prefix(right::write, "s/")}}};
  for (const auto& [name, rights] : grants) {
    all.ours.user(name);
    must(client::add_user(admin, name));
    if (!rights.empty()) must(client::grant(admin, rights, name));
  }

  auto expected = parse_table();
  for (std::size_t column = 0; column < expected.askers.size(); ++column) {
    const auto& name = expected.askers[column];
    asker who(all, name, 1001 + column);
    std::set<std::string> asked;
    const auto check = [&](const std::string& row, const std::string& answer) {
      asked.insert(row);
      const auto found = expected.rows.find(row);
      if (found == expected.rows.end()) {
        CAF_ERROR("the table lacks a row: " << row);
      } else if (found->second[column] != answer) {
        CAF_ERROR(name << ", " << row << ": " << answer << " instead of " << found->second[column]);
      }
    };
    for (const auto& [row, make] : single_operations()) check(row, who.ask(row, make));
    for (const auto& [row, make] : steps()) check(row, who.ask(row, make));
    for (const auto& [row, what] : membership_commands())
      check(row, who.order(frame_kind::membership_request, messages::membership_request{0, what}));
    for (const auto& [row, what] : access_commands())
      check(row, who.order(frame_kind::access_request, messages::access_request{0, what}));
    check("ping", who.order(frame_kind::ping, messages::ping{}));
    check("cluster_request", who.order(frame_kind::cluster_request, messages::cluster_request{}));
    check("cluster_request-described",
          who.order(frame_kind::cluster_request, messages::cluster_request{0, kahuna::partition_id{1}}));
    check("transfer_leader",
          who.order(frame_kind::transfer_leader, messages::transfer_leader{kahuna::partition_id{1}, kahuna::node_id{99}}));
    check("merge_files", who.order(frame_kind::merge_files, messages::merge_files{}));
    int clients_kinds = 0;
    for (int kind = 1; kind < 256; ++kind) {
      const auto senders = messages::senders_of(static_cast<frame_kind>(kind));
      if (senders.is_empty()) continue;
      if (senders.contains(messages::frame_sender::client)) {
        ++clients_kinds;
        continue;
      }
      const auto prefix = "frame-" + std::to_string(kind) + '-';
      const auto row = expected.rows.lower_bound(prefix);
      const bool is_there = row != expected.rows.end() && row->first.starts_with(prefix);
      check(is_there ? row->first : prefix, who.say(static_cast<std::uint8_t>(kind)));
    }
    // client_requests, and the kinds tried above.
    CAF_CHECK_EQUAL(clients_kinds, 8);
    for (const auto& [row, marks] : expected.rows)
      if (!asked.contains(row)) CAF_ERROR("no request belongs to a row of the table: " << row);
  }
  check_http(all, expected);
}

CAF_TEST(two users with the same client id are separate clients) {
  // A transaction ends with its leader.
  secured_cluster all({.node_arguments = slow_elections});
  for (const std::string name : {"ann", "bob"}) {
    all.ours.user(name);
    must(client::add_user(all.admin(), name));
    must(client::grant(all.admin(), {on_prefix(right::read, "t/"), on_prefix(right::write, "t/")}, name));
  }
  wire_client ann(all.nodes.port(1), all.ours.folder() / "ann"), bob(all.nodes.port(1), all.ours.folder() / "bob");
  CAF_REQUIRE(ann.shake_hands(77).has_value() && bob.shake_hands(77).has_value());
  const auto answer_to = [](wire_client& who, std::uint64_t sequence, const kv::operation& op) {
    auto answer = who.ask(sequence, op, timeout);
    CAF_REQUIRE(answer.has_value());
    return std::move(*answer);
  };
  const auto revision_of = [&](wire_client& who, std::uint64_t sequence) {
    const auto answer = answer_to(who, sequence, kv::set_request{.key = "t/k", .value = "v"});
    const auto* done = std::get_if<kv::set_response>(&answer);
    return done != nullptr ? done->revision : -2;
  };
  CAF_CHECK_EQUAL(revision_of(ann, 1), 0);
  CAF_CHECK_EQUAL(revision_of(ann, 1), 0);  // repeated: answered from the window
  CAF_CHECK_EQUAL(revision_of(bob, 1), 1);  // a write of his own

  kv::transaction_request step;
  step.transaction.id = {ann.observed(), 77, 1};
  step.transaction.anchor = routing::partition_of_key(ann.map(), "t/a");
  step.transaction.timeout_ms = 60'000;
  step.step = kv::set_request{.key = "t/a", .value = "hers"};
  const auto begun = answer_to(ann, 2, step);
  CAF_REQUIRE(std::holds_alternative<kv::set_response>(begun));
  step.number = 2;
  step.heard = kv::digest_of(0, begun);
  step.step = kv::get_request{.key = "t/a"};
  CAF_CHECK(std::holds_alternative<kahuna::error>(answer_to(bob, 2, step)));
  step.step = kv::commit_step{};
  CAF_CHECK(std::holds_alternative<kv::commit_response>(answer_to(ann, 3, step)));
}

CAF_TEST(a map has the rules of history only for users who may observe) {
  secured_cluster all({.nodes = 1});
  const std::string prefix = "customers/acme/";
  const auto rule_of = [&](std::uint64_t age_ms) { return routing::set_history{{.rules = {{prefix, 0, age_ms}}}}; };
  must(all.admin().change_members(rule_of(3'600'000)));
  must(client::add_user(all.admin(), "ann"));
  must(client::grant(all.admin(), {{right::operate}}, "ann"));
  all.ours.user("ann");
  wire_client raw(all.nodes.port(1), all.ours.folder() / "ann");
  const auto welcome = raw.shake_hands(77);
  CAF_REQUIRE(welcome.has_value());
  CAF_CHECK(welcome->map.history.rules.empty());
  const auto is_named_until = [&](frame_kind last) {
    for (bool is_named = false;;) {
      const auto heard = raw.hear(timeout);
      CAF_REQUIRE(heard.has_value());
      is_named |= heard->body.contains(prefix);
      if (heard->kind == last) return is_named;
    }
  };
  CAF_REQUIRE(raw.say(frame_kind::membership_request, messages::membership_request{1, rule_of(7'200'000)}));
  CAF_CHECK(!is_named_until(frame_kind::membership_reply));
  auto ann = all.connect_as("ann");
  must(ann.read_clock());

  // The grant does not change the map's version.
  must(client::grant(all.admin(), {{right::observe}}, "ann"));
  CAF_CHECK(must(ann.inspect_cluster()).history == must(all.admin().inspect_cluster()).history);
  CAF_REQUIRE(raw.say(frame_kind::cluster_request, messages::cluster_request{2, std::nullopt}));
  CAF_CHECK(is_named_until(frame_kind::map_news));
}
