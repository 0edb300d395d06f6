#include "client/shell/standby.hpp"

#include <algorithm>
#include <string>

#include "core/base/text/moment.hpp"

namespace kahuna::shell {

namespace {

using kv::standby_step;

constexpr std::chrono::milliseconds promotion_look_interval{50};

error written_in_part(const kv::standby_state& standby) {
  const auto what = standby.target == timestamp{} ? std::string("no backup yet")
                                                  : "only a part of the backup of " + write_date(unix_ms(standby.target));
  return {errc::unavailable, "the standby has " + what + "; let \"restore FOLDER follow\" finish, and repeat the command"};
}

// Takes a step in the marked partitions other than partition 0.
std::optional<error> step_others(const mode_channel& connection, const std::vector<kv::mode_response>& modes,
                                 kv::mode_request asked) {
  if (std::ranges::all_of(modes, [](const auto& mode) { return mode.standby.is_standby; })) {
    const auto done = set_mode(connection, asked, 1);
    return done ? std::nullopt : std::optional(done.error());
  }
  for (std::uint32_t number = 1; number < modes.size(); ++number) {
    if (!modes[number].standby.is_standby) continue;
    asked.partition = partition_id{number};
    if (const auto done = change_mode(connection, asked); !done) return done.error();
  }
  return std::nullopt;
}

// Returns the moment at which the follower has opened the cluster; nullopt: it has not done so in time.
result<std::optional<timestamp>> await_promotion(const mode_channel& connection, std::chrono::milliseconds wait) {
  const auto until = connection.now() + wait;
  auto seen = change_mode(connection, {.standby = {standby_step::want_promotion}});
  while (seen && seen->standby.is_standby && connection.now() < until) {
    connection.sleep(promotion_look_interval);
    seen = change_mode(connection, {});
    // The follower withdraws the wish to see whether this command still waits.
    if (seen && seen->standby.is_standby && !seen->standby.is_promotion_wanted)
      seen = change_mode(connection, {.standby = {standby_step::want_promotion}});
  }
  if (seen && seen->standby.is_standby) {
    const auto withdrawn = take_standby_step(connection, {standby_step::withdraw_promotion});
    if (withdrawn) return std::optional<timestamp>();
    // The follower may have opened it just now.
    seen = change_mode(connection, {});
    if (seen && seen->standby.is_standby) seen = withdrawn.error();
  }
  if (!seen) return error{seen.error().code, seen.error().message + "; the promotion may still happen, so repeat the command"};
  if (seen->mode == kv::partition_mode::open && seen->backups.saved_until != timestamp{})
    return std::optional(seen->backups.saved_until);
  return error{errc::aborted, "another command has ended the standby meanwhile; see \"status\""};
}

}  // namespace

result<kv::standby_state> take_standby_step(const mode_channel& connection, const kv::standby_order& order) {
  const auto done = change_mode(connection, {.standby = order});
  return done ? result<kv::standby_state>(done->standby) : done.error();
}

bool is_promotion_unfinished(const std::vector<kv::mode_response>& modes) {
  return modes.front().standby.reached != timestamp{} &&
         std::ranges::any_of(modes, [](const auto& mode) { return !mode.standby.is_standby; });
}

result<timestamp> open_standby(const mode_channel& connection) {
  // From here on no other client begins to write a backup.
  const auto standby = take_standby_step(connection, {standby_step::take_over});
  if (!standby) return standby.error();
  if (!standby->is_complete()) return written_in_part(*standby);
  const auto modes = set_mode(connection, {});
  if (!modes) return modes.error();
  if (auto failure = step_others(connection, *modes, {.standby = {standby_step::take_over}})) return *failure;
  // As after any restore, the backup counts as the cluster's last one.
  const kv::mode_request opening{.forgets_history = true, .saved_until = standby->reached, .standby = {standby_step::open}};
  if (auto failure = step_others(connection, *modes, opening)) return *failure;
  if (const auto opened = change_mode(connection, opening); !opened) return opened.error();
  return standby->reached;
}

result<timestamp> promote_standby(const mode_channel& connection, std::chrono::milliseconds wait, bool is_anyway) {
  const auto modes = set_mode(connection, {});
  if (!modes) return modes.error();
  const auto& standby = modes->front().standby;
  if (!standby.is_standby)
    return error{errc::invalid_argument,
                 "this cluster is not a standby; connect to one that \"restore FOLDER follow\" keeps current"};
  if (is_anyway || is_promotion_unfinished(*modes)) {
    // A follower that is at work is not disturbed.
    if (!standby.is_complete()) return written_in_part(standby);
    return open_standby(connection);
  }
  const auto opened = await_promotion(connection, wait);
  if (!opened) return opened.error();
  if (*opened) return **opened;
  const auto now = change_mode(connection, {});
  if (!now) return now.error();
  if (!now->standby.is_complete()) return written_in_part(now->standby);
  return error{
      errc::unavailable,
      "\"restore FOLDER follow\" has not confirmed that the standby has the newest backup; start that command or see why it "
      "fails, or accept the state as of " +
          write_date(unix_ms(now->standby.reached)) + " by adding: anyway"};
}

}  // namespace kahuna::shell
