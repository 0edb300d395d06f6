#include "tests/unit/core/access/needs_table.hpp"

#include <deque>
#include <memory>
#include <set>
#include <utility>
#include <variant>

#include "core/access/needs.hpp"
#include "core/access/rights.hpp"

namespace kahuna::testing {

namespace {

using namespace access;

template <class Asked>
struct row {
  Asked asked;
  std::string needed;
  std::string who;
};

constexpr const char* everybody = "nobody reader writer editor observer operator officer admin node";

kv::operation as_step(const kv::transaction_step& step) {
  kv::transaction_request request;
  request.step = step;
  return request;
}

const std::vector<row<kv::operation>> operation_rows{
    {kv::set_request{.key = "k"}, "write on key k", "writer editor admin"},
    {kv::set_request{.key = "k", .if_revision = 3}, "write on key k", "writer editor admin"},
    {kv::set_request{.key = "k", .if_value = "v"}, "write on key k, read on key k", "editor admin"},
    {kv::get_request{.key = "k"}, "read on key k", "reader editor admin"},
    {kv::get_request{.key = "k", .at_revision = 3}, "read on key k", "reader editor admin"},
    {kv::exists_request{.key = "k"}, "read on key k", "reader editor admin"},
    {kv::delete_request{.key = "k"}, "write on key k", "writer editor admin"},
    {kv::delete_request{.key = "k", .if_value = "v"}, "write on key k, read on key k", "editor admin"},
    {kv::extend_request{.key = "k"}, "write on key k", "writer editor admin"},
    {kv::extend_request{.key = "k", .if_value = "v"}, "write on key k, read on key k", "editor admin"},
    {kv::add_request{.key = "k"}, "write on key k, read on key k", "editor admin"},
    {kv::attach_request{{.key = "k"}}, "write on key k", "writer editor admin"},
    {kv::attach_request{{.key = "k", .if_value = "v"}}, "write on key k, read on key k", "editor admin"},
    {kv::changes_request{.name = "k"}, "read on key k", "reader editor admin"},
    {kv::changes_request{.kind = kv::watched_kind::bucket, .name = "b"}, "read on bucket b", "reader editor admin"},
    {kv::changes_request{.kind = kv::watched_kind::prefix, .name = "p"}, "read on prefix p", "reader editor admin"},
    {kv::changes_request{.kind = kv::watched_kind::prefix}, "read on all keys", "reader editor admin"},
    {kv::changes_request{.kind = kv::watched_kind::lock, .name = "l"}, "read on key l", "reader editor admin"},
    {kv::renew_request{}, "", everybody},
    {kv::end_session_request{}, "", everybody},
    {kv::claim_request{.key = kv::lock_key("l")}, "write on key l, read on key l", "editor admin"},
    {kv::release_request{.key = kv::lock_key("l")}, "write on key l", "writer editor admin"},
    {kv::relock_request{.key = kv::lock_key("l")}, "write on key l", "writer editor admin"},
    {kv::holders_request{.key = kv::lock_key("l")}, "read on key l", "reader editor admin"},
    {kv::locks_request{}, "read on all keys", "reader editor admin"},
    {kv::locks_request{.prefix = "l"}, "read on prefix l", "reader editor admin"},
    {kv::sessions_request{}, "read on all keys", "reader editor admin"},
    {kv::sessions_request{.prefix = "l"}, "read on prefix l", "reader editor admin"},
    {kv::get_by_bucket_request{.bucket = "b"}, "read on bucket b", "reader editor admin"},
    {kv::scan_by_prefix_request{.prefix = "p"}, "read on prefix p", "reader editor admin"},
    {kv::scan_by_prefix_request{}, "read on all keys", "reader editor admin"},
    {kv::read_clock_request{}, "", everybody},
    {kv::mode_request{}, "read on all keys", "reader editor admin"},
    {kv::mode_request{.saved_until = timestamp{9}}, "read on all keys", "reader editor admin"},
    {kv::mode_request{.mode = kv::partition_mode::read_only}, "operate", "operator admin"},
    {kv::mode_request{.begins_verification = true}, "operate", "operator admin"},
    {kv::mode_request{.standby = {kv::standby_step::want_promotion}}, "admin", "officer admin"},
    {kv::mode_request{.verified = kv::verification_result{}}, "operate", "operator admin"},
    {kv::mode_request{.mode = kv::partition_mode::restoring}, "admin", "officer admin"},
    {kv::mode_request{.mode = kv::partition_mode::open, .forgets_history = true}, "admin", "officer admin"},
    {kv::restore_request{}, "write on all keys", "writer editor admin"},
    {as_step(kv::get_request{.key = "k"}), "read on key k", "reader editor admin"},
    {kv::participant_request{}, "write on prefix __kahuna:", ""},
    {kv::etcd_write_request{kv::etcd_method::put, "\n\1k\x12\1v"}, "write on key k", "writer editor admin"},
    {kv::etcd_write_request{kv::etcd_method::delete_range, "\n\1k\x12\1l\x18\1"}, "write on prefix k, read on prefix k",
     "editor admin"},
    {kv::etcd_write_request{kv::etcd_method::compact, ""}, "operate on key compact_rev_key", "operator admin"},
    {kv::etcd_read_request{kv::etcd_method::range, "\n\1k"}, "read on key k", "reader editor admin"},
    {kv::etcd_read_request{kv::etcd_method::state, "\n\1k\x12\1l"}, "read on prefix k", "reader editor admin"},
    {kv::etcd_write_request{kv::etcd_method::replace, "\n\3\n\1k\n\3\n\1l"}, "write on key k, write on key l",
     "writer editor admin"},
    {kv::etcd_read_request{kv::etcd_method::lease_leases, ""}, "read on all keys", "reader editor admin"},
    {kv::etcd_watch_request{.first = "a/", .range_end = "a0"}, "read on prefix a/", "reader editor admin"},
    {kv::etcd_watch_request{.first = "a", .range_end = "c"}, "read on all keys", "reader editor admin"},
    {kv::set_request{.key = "__kahuna:access"}, "write on key __kahuna:access", ""},
    {kv::get_request{.key = "__kahuna:access"}, "read on key __kahuna:access", ""},
};

const std::vector<row<kv::transaction_step>> step_rows{
    {kv::set_request{.key = "k"}, "write on key k", "writer editor admin"},
    {kv::get_request{.key = "k"}, "read on key k", "reader editor admin"},
    {kv::exists_request{.key = "k"}, "read on key k", "reader editor admin"},
    {kv::delete_request{.key = "k", .if_value = "v"}, "write on key k, read on key k", "editor admin"},
    {kv::extend_request{.key = "k"}, "write on key k", "writer editor admin"},
    {kv::get_by_bucket_request{.bucket = "b"}, "read on bucket b", "reader editor admin"},
    {kv::commit_step{}, "", everybody},
    {kv::commit_with_receipt{"r"}, "", everybody},
    {kv::rollback_step{}, "", everybody},
    {kv::lock_step{{{.key = "k"}, {.key = "l", .lock = kv::lock_demand::shared}}}, "write on key k, read on key l",
     "editor admin"},
    {kv::several_step{{kv::get_request{.key = "k"}, kv::set_request{.key = "l"}}}, "read on key k, write on key l",
     "editor admin"},
    {kv::write_and_commit_step{{kv::set_request{.key = "k"}, kv::delete_request{.key = "l"}}}, "write on key k, write on key l",
     "writer editor admin"},
    {kv::add_request{.key = "k"}, "write on key k, read on key k", "editor admin"},
    {kv::require_request{.key = kv::lock_key("l")}, "read on key l", "reader editor admin"},
    {kv::run_and_commit_step{{kv::get_request{.key = "k"}, kv::set_request{.key = "l"}}}, "read on key k, write on key l",
     "editor admin"},
    {kv::script_step{"RETURN 1"}, "", everybody},
    {kv::script_step{"SET @k 1", {{"k", "l"}}}, "write on key l", "writer editor admin"},
    {kv::script_step{"SET k 1 CMP 2"}, "write on key k, read on key k", "editor admin"},
    {kv::script_step{"IF false THEN DELETE k ELSE GET l AT 0 END"}, "write on key k, read on key l", "editor admin"},
    {kv::script_step{"GET BY BUCKET b"}, "read on bucket b", "reader editor admin"},
    {kv::redis_step{{{.key = "k", .is_read = true}}}, "read on key k", "reader editor admin"},
    {kv::redis_step{{{.key = "k", .is_written = true}}}, "write on key k", "writer editor admin"},
    {kv::redis_step{{{.key = "k", .is_read = true, .is_written = true}}}, "write on key k, read on key k", "editor admin"},
};

const std::vector<row<kv::step_operation>> several_rows{
    {kv::require_request{.key = kv::lock_key("l")}, "read on key l", "reader editor admin"},
    {kv::set_request{.key = "k", .if_value = "v"}, "write on key k, read on key k", "editor admin"},
    {kv::get_request{.key = "k"}, "read on key k", "reader editor admin"},
    {kv::exists_request{.key = "k"}, "read on key k", "reader editor admin"},
    {kv::delete_request{.key = "k"}, "write on key k", "writer editor admin"},
    {kv::extend_request{.key = "k", .if_value = "v"}, "write on key k, read on key k", "editor admin"},
    {kv::wanted_lock{.key = "k"}, "write on key k", "writer editor admin"},
    {kv::wanted_lock{.key = "k", .lock = kv::lock_demand::shared}, "read on key k", "reader editor admin"},
    {kv::wanted_lock{.key = "k", .lock = kv::lock_demand::none}, "read on key k", "reader editor admin"},
    {kv::add_request{.key = "k"}, "write on key k, read on key k", "editor admin"},
};

const std::vector<row<kv::write_request>> last_write_rows{
    {kv::set_request{.key = "k", .if_value = "v"}, "write on key k, read on key k", "editor admin"},
    {kv::delete_request{.key = "k", .if_value = "v"}, "write on key k, read on key k", "editor admin"},
    {kv::extend_request{.key = "k"}, "write on key k", "writer editor admin"},
    {kv::add_request{.key = "k"}, "write on key k, read on key k", "editor admin"},
};

const std::vector<row<routing::membership_command>> membership_rows{
    {routing::add_member{"n4", "h:4"}, "operate", "operator admin"},
    {routing::remove_member{"n2"}, "operate", "operator admin"},
    {routing::replace_member{"n2", "n4", "h:4"}, "operate", "operator admin"},
    {routing::join_cluster{"n4", 4870, 300, false}, "write on prefix __kahuna:", ""},
    {routing::move_member{"n2", "h:5"}, "operate", "operator admin"},
    {routing::set_history{}, "operate", "operator admin"},
    {routing::set_leaders{}, "operate", "operator admin"},
    {routing::drain_member{"n2"}, "operate", "operator admin"},
    {routing::set_replication_factor{5}, "operate", "operator admin"},
    {routing::change_move{}, "admin", "officer admin"},
    {routing::set_leader_zone{"east"}, "operate", "operator admin"},
};

// Asked by the user reader.
const std::vector<row<access_command>> access_rows{
    {add_user{"ann"}, "admin", "officer admin"},
    {remove_user{"ann"}, "admin", "officer admin"},
    {set_login{"ann"}, "admin", "officer admin"},
    {set_login{"reader"}, "", everybody},
    {set_disabled{"ann"}, "admin", "officer admin"},
    {revoke_certificates{"ann"}, "admin", "officer admin"},
    {add_role{"web"}, "admin", "officer admin"},
    {remove_role{"web"}, "admin", "officer admin"},
    {give_role{"web", "ann"}, "admin", "officer admin"},
    {take_role{"web", "ann"}, "admin", "officer admin"},
    {give_rights{{}, "ann"}, "admin", "officer admin"},
    {take_rights{{}, "ann"}, "admin", "officer admin"},
    {show_access{}, "", everybody},
    {save_access{}, "admin", "officer admin"},
    {restore_access{}, "admin", "officer admin"},
    {set_limits{"ann", {500, 0}}, "admin", "officer admin"},
    {add_secret{"ann"}, "admin", "officer admin"},
    {add_secret{"reader"}, "", everybody},
    {revoke_secret{"ann"}, "admin", "officer admin"},
    {revoke_secret{"reader"}, "", everybody},
    {log_out{"ann"}, "admin", "officer admin"},
    {log_out{"reader"}, "", everybody},
};

std::vector<std::pair<std::string, rights>> everyone() {
  access_record record;
  const auto user_with = [](std::string name, std::vector<grant> grants) {
    user made;
    made.name = std::move(name);
    made.grants = std::move(grants);
    return made;
  };
  record.users = {user_with("editor", {{right::read}, {right::write}}),
                  user_with("nobody", {}),
                  user_with("observer", {{right::observe}}),
                  user_with("officer", {{right::admin}}),
                  user_with("operator", {{right::operate}}),
                  user_with("reader", {{right::read}}),
                  user_with("writer", {{right::write}})};
  std::vector<std::pair<std::string, rights>> all;
  for (const auto* name : {"nobody", "reader", "writer", "editor", "observer", "operator", "officer", "admin"})
    all.emplace_back(name, rights::of(record, name));
  all.emplace_back("node", rights::of_node("n1"));
  return all;
}

kv::operation as_operation(const kv::operation& op) { return op; }

template <class... Ts>
constexpr std::size_t size_of(const std::variant<Ts...>*) {
  return sizeof...(Ts);
}

template <class Asked>
void check(const std::vector<row<Asked>>& rows, const std::string& table, const auto& needs_in,
           std::vector<std::string>& wrong) {
  std::set<std::size_t> seen;
  for (const auto& [asked, needed, who] : rows) {
    seen.insert(asked.index());
    const auto place = table + " " + std::to_string(asked.index()) + ": ";
    const auto request = needs_in(asked);
    std::string is_needed;
    for (const auto& one : request.second)
      is_needed += (is_needed.empty() ? "" : ", ") + text_of(grant{one.what, one.kind, std::string(one.name)});
    if (is_needed != needed) wrong.push_back(place + "needs '" + is_needed + "' and not '" + needed + '\'');
    std::string may;
    for (const auto& [name, held] : everyone())
      if (!held.refusal(request.second)) may += (may.empty() ? "" : " ") + name;
    if (may != who) wrong.push_back(place + "may be asked by '" + may + "' and not by '" + who + '\'');
  }
  for (std::size_t i = 0; i < size_of(static_cast<const Asked*>(nullptr)); ++i)
    if (!seen.contains(i)) wrong.push_back(table + " " + std::to_string(i) + " has no row");
}

}  // namespace

std::vector<std::string> wrong_needs() {
  std::vector<std::string> wrong;
  // The name in a need of a script lasts only as long as the summary.
  std::deque<std::string> names;
  const auto of_operation = [&names](const auto& to_operation) {
    return [&names, &to_operation](const auto& asked) {
      needs all;
      const kv::operation op = to_operation(asked);
      for_each_need(op, kv::request_summary(op), [&](need wanted) {
        wanted.name = names.emplace_back(wanted.name);
        all.push_back(wanted);
        return true;
      });
      return std::pair(0, all);
    };
  };
  const auto as_several = [](const kv::step_operation& one) { return as_step(kv::several_step{{one}}); };
  const auto as_last_write = [](const kv::write_request& one) { return as_step(kv::write_and_commit_step{{one}}); };
  check(operation_rows, "operation", of_operation(as_operation), wrong);
  check(step_rows, "transaction_step", of_operation(as_step), wrong);
  check(several_rows, "step_operation", of_operation(as_several), wrong);
  check(last_write_rows, "write_request", of_operation(as_last_write), wrong);
  check(membership_rows, "membership_command", [](const auto& asked) { return std::pair(0, needs_of(asked)); }, wrong);
  check(access_rows, "access_command", [](const auto& asked) { return std::pair(0, needs_of(asked, "reader")); }, wrong);
  return wrong;
}

}  // namespace kahuna::testing
