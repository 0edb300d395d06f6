#include "client/shell/cluster_description.hpp"

#include <algorithm>
#include <cstdint>
#include <utility>
#include <vector>

#include "client/access.hpp"
#include "client/internal/answers.hpp"
#include "client/shell/cluster_mode.hpp"
#include "client/shell/language/text_lists.hpp"
#include "core/routing/history_rules.hpp"

namespace kahuna::shell {

namespace {

// Returns the oldest position from which a key can be watched, if `after` is older; otherwise 0.
result<timestamp> oldest_position(client::client& connection, const std::string& key, timestamp after) {
  kv::changes_request request;
  request.kind = kv::watched_kind::key;
  request.name = key;
  request.after = after;
  const auto answer = client::answer_as<kv::changes_response>(
      client::wait_for<kv::operation_response>([&](auto done) { connection.submit(std::move(request), std::move(done)); }));
  return answer ? result<timestamp>(answer->oldest) : answer.error();
}

// A watch from before the cluster's formation is answered with the time of that formation (kv::is_of_former_cluster). A cluster
// that does not know this time answers with the start of its history instead, as all clusters do for position 1. Returns 0 for
// such a cluster.
result<std::uint64_t> read_formation_ms(client::client& connection, const std::string& prefix) {
  constexpr std::uint64_t before_any_cluster_ms = 1'577'836'800'000;  // the year 2020
  const auto key = prefix.empty() ? "formation" : prefix;
  std::vector<timestamp> oldest;
  // The start of the history may advance meanwhile, so it is read before and after.
  for (const auto after : {timestamp{1}, timestamp_at(before_any_cluster_ms), timestamp{1}}) {
    const auto found = oldest_position(connection, key, after);
    if (!found) return found.error();
    oldest.push_back(*found);
  }
  return std::is_sorted(oldest.begin(), oldest.end()) ? std::uint64_t{0} : unix_ms(oldest[1]);
}

bool has_logins(const client::cluster_overview& overview) {
  return std::ranges::any_of(overview.members, [](const auto& member) {
    return member.openness == messages::openness::secured || member.openness == messages::openness::also_plain;
  });
}

// Returns the command that gives a cluster the saved rules. With `keeps_chosen`, only its default rules give way to them.
routing::set_history rules_to_restore(const client::cluster_overview& cluster, const backup::file_head& saved,
                                      bool keeps_chosen) {
  routing::set_history change;
  const auto gives_way = [&](const routing::history_rule& rule) { return !keeps_chosen || routing::is_default(rule); };
  for (const auto& rule : cluster.history.rules)
    if (gives_way(rule) && routing::find_rule(saved.history.rules, rule.prefix) == nullptr)
      change.removed.push_back(rule.prefix);
  for (const auto& rule : saved.history.rules)
    if (const auto* own = routing::find_rule(cluster.history.rules, rule.prefix);
        own == nullptr || (*own != rule && gives_way(*own)))
      change.history.rules.push_back(rule);
  return change;
}

}  // namespace

result<client::cluster_overview> inspect_patiently(client::client& connection) {
  constexpr int attempts_max = 5;
  for (int attempt = 1;; ++attempt) {
    auto overview = connection.inspect_cluster();
    if (overview || overview.error().code == errc::permission_denied || attempt == attempts_max) return overview;
  }
}

result<cluster_description> describe_cluster(client::client& connection, const std::string& prefix) {
  cluster_description found;
  auto& head = found.head;
  head.prefix = prefix;
  head.partitions = connection.slices().partitions;
  const auto formed_at_ms = read_formation_ms(connection, prefix);
  // The refusal of a scan names the right that a backup needs, instead of that for one key.
  if (!formed_at_ms && formed_at_ms.error().code == errc::permission_denied)
    if (const auto keys = connection.scan_by_prefix(prefix, {.limit = 1}); !keys) return keys.error();
  if (!formed_at_ms) return formed_at_ms.error();
  head.formed_at_ms = *formed_at_ms;
  // The next two requests need rights that the user may not have.
  const auto overview = inspect_patiently(connection);
  if (!overview && overview.error().code != errc::permission_denied) return overview.error();
  head.is_secured = !overview || has_logins(*overview);
  if (overview) {
    head.cluster = overview->cluster_id;
    head.history = overview->history;
    head.omitted = intersection_of(routing::keys_without_backups(head.history.rules), {range_of_prefix(prefix)});
    head.leaders = overview->leaders.choice;
  }
  const auto modes = set_mode(connection, {});
  if (!modes || modes->empty()) return found;
  head.is_read_only = std::all_of(modes->begin(), modes->end(),
                                  [](const auto& partition) { return partition.mode == kv::partition_mode::read_only; });
  // A restore records the moment of its backup as the last backup. Only such a backup can be older than the cluster.
  const auto& times = modes->front().backups;
  for (const auto moment : {times.saved_before, times.saved_until})
    if (moment != timestamp{} && unix_ms(moment) < head.formed_at_ms) head.restored_from = moment;
  return found;
}

result<access::access_record> read_users(client::client& connection, backup::file_head& head) {
  if (!head.prefix.empty()) return access::access_record{};
  auto users = connection.change_access(access::save_access{});
  // Users with the right to read all keys, but not users, make backups without users.
  if (!users && users.error().code != errc::permission_denied) return users.error();
  head.users_version = users ? users->record.version : 0;
  head.lacks_users = !users && head.is_secured;
  return users ? std::move(users->record) : access::access_record{};
}

std::optional<error> why_exposed(client::client& connection, const backup::file_head& saved) {
  if (!saved.is_secured) return std::nullopt;
  const auto overview = inspect_patiently(connection);
  if (!overview) return overview.error().code == errc::permission_denied ? std::nullopt : std::optional(overview.error());
  const auto is_open = [](const auto& member) {
    return member.openness == messages::openness::open || member.openness == messages::openness::also_plain;
  };
  if (has_logins(*overview) && std::ranges::none_of(overview->members, is_open)) return std::nullopt;
  return error{errc::invalid_argument,
               "the backup is of a secured cluster, but this cluster serves everyone without a login, so nothing was restored; "
               "secure it first, or accept that by adding: insecure"};
}

result<std::string> restore_settings(client::client& connection, const backup::file_head& saved) {
  constexpr auto automatic = routing::leader_choice::automatic;
  // The user who made the backup could not see the settings.
  if (saved.cluster.empty()) return std::string();
  const auto overview = inspect_patiently(connection);
  if (!overview) return overview.error();
  std::vector<std::string> names;
  auto change = rules_to_restore(*overview, saved, true);
  auto& history = change.history;
  if (routing::changes_rules(change)) names.emplace_back("history");
  if (!overview->history.age_ms_max) {
    history.age_ms_max = saved.history.age_ms_max;
    history.may_give_way = saved.history.may_give_way;
  }
  if (!overview->history.revisions_max) history.revisions_max = saved.history.revisions_max;
  if (history.age_ms_max) names.emplace_back("history-max-age");
  if (history.revisions_max) names.emplace_back("history-max-revisions");
  if (!names.empty())
    if (const auto changed = connection.change_members(change); !changed) return changed.error();
  if (saved.leaders != automatic && overview->leaders.choice == automatic) {
    if (const auto changed = connection.change_members(routing::set_leaders{saved.leaders}); !changed) return changed.error();
    names.emplace_back("leaders");
  }
  return joined(names);
}

std::optional<error> follow_settings(client::client& connection, const backup::file_head& saved) {
  // The user who made the backup could not see the settings.
  if (saved.cluster.empty()) return std::nullopt;
  const auto overview = inspect_patiently(connection);
  if (!overview) return overview.error();
  auto change = rules_to_restore(*overview, saved, false);
  if (saved.history.age_ms_max != overview->history.age_ms_max ||
      saved.history.may_give_way != overview->history.may_give_way) {
    change.history.age_ms_max = saved.history.age_ms_max;
    change.history.may_give_way = saved.history.may_give_way;
  }
  if (saved.history.revisions_max != overview->history.revisions_max)
    change.history.revisions_max = saved.history.revisions_max;
  if (change != routing::set_history{})
    if (const auto changed = connection.change_members(change); !changed) return changed.error();
  if (saved.leaders != overview->leaders.choice)
    if (const auto changed = connection.change_members(routing::set_leaders{saved.leaders}); !changed) return changed.error();
  return std::nullopt;
}

}  // namespace kahuna::shell
