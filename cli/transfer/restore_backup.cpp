// `restore`: writes everything into an empty cluster, or some keys into a cluster in use.
#include <algorithm>
#include <chrono>
#include <iostream>
#include <memory>
#include <optional>
#include <thread>
#include <utility>

#include "cli/progress.hpp"
#include "cli/signals.hpp"
#include "cli/transfer/backup_commands.hpp"
#include "cli/transfer/checked_backup.hpp"
#include "cli/transfer/restore_writer.hpp"
#include "client/access.hpp"
#include "client/shell/cluster_description.hpp"
#include "client/shell/cluster_mode.hpp"
#include "client/shell/etcd_reading.hpp"
#include "client/shell/output/output.hpp"
#include "client/shell/undo_command.hpp"
#include "core/base/text/moment.hpp"
#include "core/kv/mvcc/request_age.hpp"
#include "core/routing/partition_map.hpp"
#include "persistence/backup/etcd_keys.hpp"

namespace kahuna::cli {

namespace {

constexpr int rounds_max = 5;
const key_selection all_of_etcd{kv::watched_kind::prefix, {}, kv::durability::etcd};

// Returns the longest value that the cluster accepts.
std::size_t value_bytes_max(const std::vector<kv::mode_response>& partitions) {
  std::uint64_t least = UINT64_MAX;
  for (const auto& one : partitions) least = std::min(least, one.value_bytes_max);
  return least;
}

error too_large(const kv::listed_key& key, std::size_t bytes_max) {
  return {errc::invalid_argument, "the value of " + escape_text(key.key) + " has " + std::to_string(key.value.size()) +
                                      " bytes, but this cluster accepts only " + std::to_string(bytes_max) +
                                      ": restart its nodes with --max-value-size " + std::to_string(key.value.size()) +
                                      ", and run this command again"};
}

// --- a part -------------------------------------------------------------------------------------------------------

bool is_in(const key_selection& range, std::string_view key) {
  if (range.kind == kv::watched_kind::key) return key == range.name;
  return range.kind == kv::watched_kind::prefix ? key.starts_with(range.name) : routing::bucket_of(key) == range.name;
}

// Keys of which no file says anything are left as they are.
result<change_plan> compare_part(client::client& connection, const checked_backup& from, const key_selection& range) {
  const auto state = from.state(range.kind == kv::watched_kind::bucket ? range.name + '/' : range.name);
  if (!state) return state.error();
  const bool is_of_etcd = range.space == kv::durability::etcd;
  const auto keys = is_of_etcd ? backup::with_values(state->etcd) : state->keys;
  const auto selected = [&]() -> result<const kv::listed_key*> {
    for (;;) {
      auto next = keys();
      if (!next || *next == nullptr || is_in(range, (*next)->key)) return next;
    }
  };
  const auto is_unknown = [&](std::string_view key) {
    return is_of_etcd ? state->lacks_etcd : state->lacks_key && state->lacks_key(key);
  };
  return plan_changes(connection, range, selected, {}, {.is_unknown = is_unknown});
}

transfer_report restore_part(client::client& connection, const restore_command& order, const checked_backup& from) {
  const auto& range = *order.range;
  const auto& prefix = from.last().prefix;
  const bool is_covered =
      range.name.starts_with(prefix) || (range.kind == kv::watched_kind::bucket && range.name + '/' == prefix);
  if (!is_covered) return {"the backup has only keys that start with " + escape_text(prefix), false};
  const bool is_omitted =
      range.space != kv::durability::etcd && difference_of(keys_around(range), from.shortfall().omitted).empty();
  if (is_omitted && !from.is_rescue())
    return {"nothing was restored; name other keys, or choose a backup that has these", false};
  const auto modes = set_mode(connection, {});
  // If the user may not read all keys, the nodes themselves refuse values that are too large.
  const auto bytes_max = modes ? value_bytes_max(*modes) : UINT64_MAX;
  std::shared_ptr<const change_plan> shown;
  change_result written;
  // Keys that earlier plans have written are reported however the command ends.
  const auto after_writes = [&](transfer_report report) {
    if (shown->written_before.all() != 0) report.summary += "; " + earlier_writes_of(*shown);
    return report;
  };
  for (int count = 0;; ++count) {
    auto plan = compare_part(connection, from, range);
    change_plan next = plan ? std::move(*plan) : change_plan{.range = range};
    if (shown) follow(next, *shown, written);
    shown = std::make_shared<const change_plan>(std::move(next));
    if (!plan) return after_writes(ended_by(plan.error()));
    const auto summary = number_of(shown->differences.size(), "key") + " of " + with_commas(shown->compared) + " differ; " +
                         shown->differences.counts().planned();
    if (shown->left_out != 0)
      say(number_of(shown->left_out, "key") + " left out, because no file has " +
          (from.is_rescue() ? "their partitions" : "them"));
    if (shown->compared == 0) return after_writes({"neither the backup nor the cluster has such a key; check its name", false});
    if (shown->differences.empty())
      return after_writes(
          {shown->left_out == 0 ? "all keys are as in the backup" : "all other keys are as in the backup", true});
    if (count == plans_max) return ended_by(too_busy(*shown));
    std::optional<error> refusal;
    const auto unread = shown->differences.for_each([&](const backup::difference& what) {
      if (!refusal && range.space != kv::durability::etcd && what.wanted && what.wanted->value.size() > bytes_max)
        refusal = too_large(*what.wanted, bytes_max);
    });
    if (const auto why = unread ? unread : refusal) return after_writes(ended_by(*why));
    if (!order.is_confirmed) {
      if (const auto failure = print_lines(std::cout, *shown)) return after_writes(ended_by(*failure));
      std::cout << std::flush;
      if (order.is_preview) return {summary + "; nothing was changed", true};
      if (!order.confirm)
        return {summary + "; nothing was changed; write yes at the end of the command to restore them", false};
      say(summary);
      if (!order.confirm(*question_about({shown, false, count != 0})))
        return after_writes({shown->written_before.all() == 0 ? "nothing was changed" : "stopped", false});
    }
    const auto done = write_changes(connection, *shown);
    if (!done) return ended_by(done.error());
    written = *done;
    if (const auto all = shown->written_before + written.written; !written.is_stopped)
      return {
          number_of(all.all(), "key") + " restored; " + all.done("added") + "; to undo this: " + command_that_reverts(*shown),
          true};
  }
}

// --- everything ---------------------------------------------------------------------------------------------------

class full_restore {
 public:
  full_restore(client::client& connection, const restore_command& order, const checked_backup& from)
      : connection_(connection), order_(order), from_(from) {}

  transfer_report run() {
    if (!from_.last().prefix.empty())
      return {"the backup has only keys that start with " + escape_text(from_.last().prefix) +
                  "; to restore them: restore FILE by prefix PREFIX",
              false};
    const auto before = set_mode(connection_, {});
    if (!before) return ended_by(before.error());
    if (before->front().standby.is_standby)
      return {"this cluster is a standby; add follow to keep it current, or open it: cluster promote", false};
    partitions_ = static_cast<std::uint32_t>(before->size());
    if (const auto why = why_too_large(value_bytes_max(*before))) return ended_by(*why);
    const std::string advice = from_.is_rescue()
                                   ? "to add the keys that it lacks: kahuna-cli backup show FILE | kahuna-cli import - nx"
                                   : "to restore a part: restore FILE by prefix PREFIX";
    if (const auto refused =
            close_for_restore(connection_, *before, "everything can be restored only into an empty one; " + advice))
      return *refused;
    // While the cluster is closed, it answers only this client.
    const auto now = connection_.read_clock();
    if (!now) return ended_by(now.error());
    if (from_.moment() > *now) {
      static_cast<void>(set_mode(connection_, {.mode = kv::partition_mode::open}));
      return {"the backup is from " + write_date(unix_ms(from_.moment())) +
                  ", later than the cluster's clock; set the clocks of its machines",
              false};
    }
    if (from_.is_rescue()) say("lost nodes must never serve again: delete their data directories before you start them");
    auto done = write_state(stop_signals());
    if (done.is_complete) done = write_settings(std::move(done));
    if (!done.is_complete)
      return {done.summary +
                  "\nthe cluster stays closed: repeat the command to continue, or open it as it is: cluster set mode open",
              false};
    wait_for_late_requests();
    // Recording the backup lets the cluster continue the same folder, and lets monitoring report if no further backup follows.
    const auto opened =
        set_mode(connection_, {.mode = kv::partition_mode::open, .forgets_history = true, .saved_until = from_.moment()});
    if (!opened)
      return {"everything is restored, but the cluster could not be opened: " + opened.error().message +
                  "; to open it: cluster set mode open",
              false};
    return done;
  }

  transfer_report check_and_write(const stop_signals& signals, const std::function<std::optional<error>()>& begin) {
    const auto modes = set_mode(connection_, {});
    if (!modes) return ended_by(modes.error());
    partitions_ = static_cast<std::uint32_t>(modes->size());
    if (const auto why = why_too_large(value_bytes_max(*modes))) return ended_by(*why);
    if (const auto failure = begin()) return ended_by(*failure);
    return write_state(signals);
  }

 private:
  transfer_report write_state(const stop_signals& signals) {
    auto done = write_all(signals);
    return done.is_complete && !order_.is_without_users ? write_users(std::move(done)) : done;
  }

  // Reads the backup only if it has a value that may be too large; that value may be one of another moment.
  std::optional<error> why_too_large(std::size_t bytes_max) const {
    if (from_.value_bytes_max <= bytes_max) return std::nullopt;
    const auto state = from_.state("");
    if (!state) return state.error();
    const auto etcd = backup::with_values(state->etcd);
    for (const auto& [keys, most] :
         {std::pair(&state->keys, bytes_max), std::pair(&etcd, bytes_max + kv::etcd_bytes_besides_value)})
      for (;;) {
        const auto key = (*keys)();
        if (!key) return key.error();
        if (*key == nullptr) break;
        if ((*key)->value.size() > most) return too_large(**key, bytes_max);
      }
    return std::nullopt;
  }

  // Writes the differences until there are none: the last round is the check.
  transfer_report write_all(const stop_signals& signals) {
    progress shown("restored", 0);
    std::uint64_t count = 0, of_sessions = 0, expired = 0;
    const auto etcd_revision = from_.etcd_revision();
    for (int round = 0; round < rounds_max; ++round) {
      const auto now = connection_.read_clock();
      if (!now) return ended_by(now.error());
      const auto state = from_.state("");
      if (!state) return ended_by(state.error());
      restore_writer writes(connection_, partitions_, etcd_revision == 0 ? 0 : etcd_revision + backup::revisions_ahead,
                            [&] { return signals.is_raised(); });
      bool is_equal = true;
      const auto write_differences = [&](backup::difference_reader& all, const auto& write) -> std::optional<transfer_report> {
        for (;;) {
          auto next = all.next();
          if (!next) return ended_by(next.error());
          if (!*next) return std::nullopt;
          is_equal = false;
          if (signals.is_raised()) return transfer_report{"stopped", false};
          if (!write(**next)) return std::nullopt;
          shown.update(count + writes.written(), 0);
        }
      };
      if (etcd_revision != 0) {
        backup::difference_reader of_etcd(backup::with_all_that_is_restored(state->etcd),
                                          backup::with_all_that_is_restored(etcd_records(connection_, all_of_etcd, *now)),
                                          unix_ms(*now));
        if (auto ended = write_differences(of_etcd, [&](const auto& what) { return writes.add(backup::etcd_restored(what)); }))
          return *ended;
      }
      backup::difference_reader own(state->keys, state_of(connection_, {}, *now), unix_ms(*now));
      if (auto ended = write_differences(own, [&](const auto& what) { return writes.add(backup::restored(what)); }))
        return *ended;
      if (const auto failure = writes.finish()) return ended_by(*failure);
      if (signals.is_raised()) return {"stopped", false};
      users_ = state->users();
      if (round == 0) {
        of_sessions = own.of_sessions();
        expired = own.expired();
      }
      count += writes.written();
      if (!is_equal) continue;
      auto summary = number_of(count, "key") + " restored, as of " + write_date(unix_ms(from_.moment()));
      if (expired != 0) summary += ", " + with_commas(expired) + " had expired";
      if (of_sessions != 0) summary += ", " + with_commas(of_sessions) + " of sessions left out: their programs set them again";
      return {summary, true};
    }
    return {"the keys still differ from the backup after several attempts; repeat the command", false};
  }

  transfer_report write_users(transfer_report done) {
    if (!users_ && from_.lacks_users()) done.summary += "; no users or roles, because no administrator made the backup";
    if (!users_) return done;
    if (const auto failure = restore_users(connection_, *users_))
      return {done.summary + "\nusers and roles: " + failure->message + " (to leave them out: without users)", false};
    std::string names;
    for (const auto& user : users_->users) names += (names.empty() ? "" : ", ") + user.name;
    done.summary += "; users: " + (names.empty() ? "none" : names);
    return done;
  }

  transfer_report write_settings(transfer_report done) {
    const auto names = restore_settings(connection_, from_.last());
    if (!names) return {done.summary + "\nsettings: " + names.error().message, false};
    if (!names->empty()) done.summary += "; settings: " + *names;
    return done;
  }

  // The new cluster does not remember the requests whose writes are in the backup, so it would apply their retries again.
  void wait_for_late_requests() {
    if (from_.last().is_read_only || order_.is_without_waiting) return;
    const auto now = connection_.read_clock();
    const auto passed_ms = now ? unix_ms(*now) - std::min(unix_ms(*now), unix_ms(from_.moment())) : 0;
    if (passed_ms >= kv::request_age_ms_max) return;
    const auto left_ms = kv::request_age_ms_max - passed_ms;
    say("waits " + std::to_string(left_ms / 1000 + 1) + " s, until no request meant for the former cluster can arrive");
    std::this_thread::sleep_for(std::chrono::milliseconds(left_ms));
  }

  client::client& connection_;
  const restore_command& order_;
  const checked_backup& from_;
  std::uint32_t partitions_ = 0;
  std::optional<access::access_record> users_;
};

}  // namespace

std::optional<error> restore_users(client::client& connection, const access::access_record& saved) {
  const auto written = connection.change_access(access::restore_access{saved});
  if (!written) return written.error();
  for (const auto& user : saved.users)
    if (const auto* now = access::find_user(written->record, user.name);
        now != nullptr && now->certificates_since_ms < user.certificates_since_ms)
      say("the revocation of the certificates of " + user.name +
          " is left out, because it would refuse this command; if this cluster "
          "trusts the revoked ones, run here: user revoke-certificates " +
          user.name);
  return std::nullopt;
}

result<bool> has_no_keys(client::client& connection) {
  const auto found = connection.scan_by_prefix("", {.limit = 1});
  if (!found) return found.error();
  if (!found->items.empty()) return false;
  const auto now = connection.read_clock();
  if (!now) return now.error();
  const auto of_etcd = etcd_reading(connection, all_of_etcd, *now).next();
  return of_etcd ? result<bool>(of_etcd->empty()) : result<bool>(of_etcd.error());
}

std::optional<transfer_report> close_for_restore(client::client& connection, const std::vector<kv::mode_response>& modes,
                                                 const std::string& if_not_empty) {
  const bool is_resumed = std::ranges::count(modes, kv::partition_mode::restoring, &kv::mode_response::mode) != 0;
  const auto closed = set_mode(connection, {.mode = kv::partition_mode::restoring});
  if (!closed) return ended_by(closed.error());
  if (is_resumed) return std::nullopt;
  const auto is_empty = has_no_keys(connection);
  if (is_empty && *is_empty) return std::nullopt;
  const auto opened = set_mode(connection, {.mode = modes.front().mode});
  if (!is_empty) return ended_by(is_empty.error());
  return transfer_report{
      "the cluster has keys, but " + if_not_empty + (opened ? "" : "; to open the cluster again: cluster set mode open"),
      false};
}

transfer_report restore_state(client::client& connection, const restore_command& order, const checked_backup& from,
                              const stop_signals& signals, const std::function<std::optional<error>()>& begin) {
  return full_restore(connection, order, from).check_and_write(signals, begin);
}

transfer_report run_restore(client::client& connection, const restore_command& order) {
  if (order.follows) return follow_backups(connection, order);
  const auto from = checked_backup::open(order.places, order.as_of);
  if (!from) return ended_by(from.error());
  if (!order.is_insecure && !order.is_preview)
    if (const auto why = shell::why_exposed(connection, from->last())) return ended_by(*why);
  if (from->is_rescue()) {
    const auto described = from->describe_rescue();
    if (!described) return ended_by(described.error());
    for (const auto& line : described->lines) say(line);
    if (described->is_incomplete && !order.range && !order.accepts_loss)
      return {
          "the files lack the last state of some partitions, so nothing was restored; name the files of more nodes, or accept "
          "the loss by adding: anyway",
          false};
  }
  if (from->has_outdated_users() && !order.range && !order.is_without_users && !order.accepts_loss)
    return {
        "only older backups have the users and roles, which may since have lost rights, so nothing was restored; add \"without "
        "users\", or restore the older users by adding: anyway",
        false};
  const bool is_of_etcd = order.range && order.range->space == kv::durability::etcd;
  const auto keys = is_of_etcd ? range_set() : keys_around(order.range.value_or(key_selection{}));
  for (const auto& note : backup::notes_on(from->shortfall(), keys, is_of_etcd || !order.range))
    say((from->is_rescue() ? "in the partitions that no rescued node has, " : "") + note);
  return order.range ? restore_part(connection, order, *from) : full_restore(connection, order, *from).run();
}

}  // namespace kahuna::cli
