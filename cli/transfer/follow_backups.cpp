// `restore FOLDER follow`: keeps a standby cluster current from the backups in a folder.
//
// The command remembers nothing that matters. Partition 0 has the moment that the standby has reached, and notes each later
// moment before anything of it is written. Writing the same changes again does no harm, so the command may be killed at any
// time.
#include <sys/stat.h>

#include <algorithm>
#include <chrono>
#include <iostream>
#include <map>
#include <set>
#include <thread>
#include <utility>

#include "cli/progress.hpp"
#include "cli/signals.hpp"
#include "cli/transfer/backup_commands.hpp"
#include "cli/transfer/backup_files.hpp"
#include "cli/transfer/checked_backup.hpp"
#include "cli/transfer/restore_writer.hpp"
#include "client/access.hpp"
#include "client/shell/cluster_description.hpp"
#include "client/shell/cluster_mode.hpp"
#include "client/shell/standby.hpp"
#include "core/base/text/moment.hpp"
#include "persistence/backup/etcd_keys.hpp"
#include "persistence/backup/shortfall.hpp"

namespace kahuna::cli {

namespace {

constexpr std::chrono::milliseconds follow_interval{200};
constexpr std::chrono::seconds look_after_failure{2};
// A file may appear without a change of the folder's time, for example on a network file system.
constexpr std::chrono::seconds look_in_any_case{30};
// The clocks of two sites differ a little, and a backup may arrive at once.
constexpr std::uint64_t clock_tolerance_ms = 5'000;
constexpr std::size_t changes_held_bytes_max = 32 << 20;
// The values of so many extended keys are looked for together, and those of so few are asked of the standby first.
constexpr std::size_t extensions_held_max = 100'000;
constexpr std::size_t extensions_asked_max = 2'000;

std::string date_in_words(timestamp moment) { return write_date(unix_ms(moment)); }

// Writes what some files of changes do to the keys.
class change_writer {
 public:
  // `chain`: restores the same moment from a full backup.
  change_writer(client::client& connection, const backup::archive& found, std::vector<std::size_t> chain, std::uint64_t now_ms,
                const stop_signals& signals)
      : connection_(connection),
        found_(found),
        chain_(std::move(chain)),
        now_ms_(now_ms),
        signals_(signals),
        writes_(connection, connection.slices().partitions, etcd_revision_min(found.files()[chain_.back()].head),
                [&signals] { return signals.is_raised(); }) {}

  std::optional<error> write(std::vector<std::size_t> changes) {
    // A state begins with a full backup, which is not read here.
    changes.insert(changes.begin(), chain_.front());
    for (const auto which : {backup::saved_keys::etcd, backup::saved_keys::own}) {
      backup::saved_state state(opener_of(found_, changes), changes.size(), {}, {}, which, changes_held_bytes_max);
      while (is_writing_) {
        auto change = state.next_change();
        if (!change) return change.error();
        if (!*change) break;
        if (auto failure = take(std::move(**change), which)) return failure;
      }
      if (state.users()) users_ = state.users();
    }
    if (auto failure = write_extended()) return failure;
    if (auto failure = writes_.finish()) return failure;
    return signals_.is_raised() ? std::optional(error{errc::aborted, "stopped"}) : std::nullopt;
  }

  std::uint64_t written() const { return writes_.written(); }
  const std::optional<access::access_record>& users() const { return users_; }

 private:
  static std::int64_t etcd_revision_min(const backup::file_head& head) {
    return head.etcd_revision == 0 ? 0 : head.etcd_revision + backup::revisions_ahead;
  }

  std::optional<error> take(backup::key_record change, backup::saved_keys which) {
    const bool is_deleted = change.what == backup::key_event::deleted;
    if (which == backup::saved_keys::etcd) {
      is_writing_ = writes_.add(is_deleted ? kv::etcd_record{.key = std::move(change.key)}
                                           : backup::record_in(backup::listed(std::move(change))));
    } else if (is_deleted || (change.expires_at_ms != 0 && change.expires_at_ms <= now_ms_)) {
      is_writing_ = writes_.add(kv::listed_key{.key = std::move(change.key)});
    } else if (change.what == backup::key_event::set) {
      set(backup::listed(std::move(change)));
    } else {
      auto key = change.key;
      extended_.emplace(std::move(key), backup::listed(std::move(change)));
      if (extended_.size() >= extensions_held_max) return write_extended();
    }
    return std::nullopt;
  }

  // A key of a session is not restored, and replaces whatever the key was before.
  void set(kv::listed_key key) {
    is_writing_ = writes_.add(key.is_of_session ? kv::listed_key{.key = std::move(key.key)}
                                                : backup::restored({.wanted = std::move(key)}));
  }

  // An extension does not have the key's value. The standby has it, unless the key has expired there before the extension came.
  // The whole backup is read for such keys.
  std::optional<error> write_extended() {
    const bool is_asked = extended_.size() <= extensions_asked_max;
    for (auto at = extended_.begin(); is_asked && is_writing_ && at != extended_.end();) {
      auto present = connection_.get({.key = at->first});
      if (!present) return present.error();
      if (!present->is_found) {
        ++at;
        continue;
      }
      at->second.value = std::move(present->value);
      set(std::move(extended_.extract(at++).mapped()));
    }
    backup::saved_state whole(opener_of(found_, chain_), chain_.size(), {}, {}, backup::saved_keys::own,
                              changes_held_bytes_max);
    while (is_writing_ && !extended_.empty()) {
      const auto key = whole.next();
      if (!key) return key.error();
      if (*key == nullptr) break;
      if (extended_.erase((*key)->key) != 0) set(**key);
    }
    extended_.clear();
    return std::nullopt;
  }

  client::client& connection_;
  const backup::archive& found_;
  const std::vector<std::size_t> chain_;
  const std::uint64_t now_ms_;
  const stop_signals& signals_;
  restore_writer writes_;
  bool is_writing_ = true;  // false: a write has failed, or the command is stopped
  std::map<std::string, kv::listed_key> extended_;
  std::optional<access::access_record> users_;
};

class backup_follower {
 public:
  backup_follower(client::client& connection, const restore_command& order)
      : connection_(connection), order_(order), folder_(order.places.front()) {}

  transfer_report run() {
    if (!is_folder(folder_))
      return {escape_text(folder_) + " is not a folder; follow needs the folder that \"backup\" writes to", false};
    const auto modes = set_mode(connection_, {});
    if (!modes) return ended_by(modes.error());
    if (is_promotion_unfinished(*modes)) return promote();
    standby_ = modes->front().standby;
    value_bytes_max_ = modes->front().value_bytes_max;
    // A mistaken folder must neither close the cluster nor disturb the command that follows the right one.
    const auto found = read_folder();
    if (!found) return ended_by(found.error());
    if (const auto why = why_exposed(found->newest())) return ended_by(*why);
    if (const auto refusal = take_cluster(modes->front())) return ended_by(*refusal);
    while (!signals_.is_raised()) {
      if (auto end = take_turn()) return *end;
      std::this_thread::sleep_for(follow_interval);
    }
    if (standby_.is_complete()) return {"stopped; the standby stays as of " + date_in_words(standby_.reached), true};
    return {"stopped in the middle of a backup; repeat the command to continue", false};
  }

 private:
  using clock = std::chrono::steady_clock;

  struct folder_state {
    backup::archive found;
    std::vector<std::size_t> chain;  // of its newest moment

    const backup::file_head& newest() const { return found.files()[chain.back()].head; }
  };

  std::optional<error> take_cluster(const kv::mode_response& first) {
    if (standby_.reached != timestamp{}) return close(kv::standby_step::take_over);
    if (first.mode == kv::partition_mode::restoring) return close(kv::standby_step::begin);
    // A service manager may start this command again after a promotion, so a cluster in use is not closed even for a moment.
    const error in_use{errc::invalid_argument,
                       "the cluster has been in use, but only a new one can become a standby; start an empty cluster"};
    const auto was_empty = has_no_keys(connection_);
    if (!was_empty) return was_empty.error();
    if (!*was_empty || first.backups.saved_until != timestamp{}) return in_use;
    if (auto failure = close(kv::standby_step::begin)) return failure;
    const auto is_empty = has_no_keys(connection_);
    if (is_empty && *is_empty) return std::nullopt;
    auto why = is_empty ? in_use : is_empty.error();
    if (!set_mode(connection_, {.mode = kv::partition_mode::open}))
      why.message += "; to open this one again: cluster set mode open";
    return why;
  }

  std::optional<error> close(kv::standby_step step) {
    if (auto failure = take_step({step})) return failure;
    const auto others = set_mode(connection_, {.standby = {step}}, 1);
    return others ? std::nullopt : std::optional(others.error());
  }

  std::optional<error> take_step(const kv::standby_order& order) {
    const auto after = take_standby_step(connection_, order);
    if (after) standby_ = *after;
    is_replaced_ = !after && after.error().code == errc::invalid_argument;
    return after ? std::nullopt : std::optional(after.error());
  }

  // Returns a report if the command ends. It outlasts all failures that may pass, such as a file that is being copied.
  std::optional<transfer_report> take_turn() {
    const auto mode = change_mode(connection_, {});
    if (!mode) {
      if (!may_pass(mode.error().code)) return ended_by(mode.error());
      tell_failure(ended_by(mode.error()).summary);
      return std::nullopt;
    }
    if (!mode->standby.is_standby)
      return transfer_report{"another command has ended the standby, so later backups are not restored", false};
    const bool was_wanted = std::exchange(standby_, mode->standby).is_promotion_wanted;
    // The last look at the folder must begin after the promotion was asked for.
    const bool is_wanted = standby_.is_promotion_wanted;
    const auto changed_at = time_of_folder();
    const bool is_due =
        changed_at != changed_at_ || clock::now() >= next_look_ || (is_wanted && (!was_wanted || failure_.empty()));
    if (!is_due) return std::nullopt;
    changed_at_ = changed_at;
    const auto done = catch_up();
    next_look_ = clock::now() + (done.is_complete ? look_in_any_case : look_after_failure);
    if (is_replaced_) return done;
    if (!done.is_complete) {
      if (!signals_.is_raised()) tell_failure(done.summary);
      return std::nullopt;
    }
    failure_.clear();
    if (!done.summary.empty()) say(done.summary);
    // More files may have arrived while these were written.
    return is_wanted && done.summary.empty() && is_promotion_still_wanted() ? std::optional(promote()) : std::nullopt;
  }

  // The command that has asked may have been killed long ago. One that still waits asks again.
  bool is_promotion_still_wanted() {
    if (take_step({kv::standby_step::withdraw_promotion})) return false;
    for (const auto until = clock::now() + look_after_failure; clock::now() < until;
         std::this_thread::sleep_for(follow_interval / 4))
      if (const auto now = change_mode(connection_, {}); now && now->standby.is_promotion_wanted) return true;
    return false;
  }

  void tell_failure(const std::string& text) {
    if (std::exchange(failure_, text) != text)
      std::cerr << "kahuna-cli: " << text << "\nkahuna-cli: the standby falls behind; this command keeps trying" << std::endl;
  }

  std::pair<std::int64_t, std::int64_t> time_of_folder() const {
    struct stat found{};
    if (::stat(folder_.c_str(), &found) != 0) return {};
    return {found.st_mtim.tv_sec, found.st_mtim.tv_nsec};
  }

  result<folder_state> read_folder() const {
    auto found = find_backups({folder_});
    if (!found) return found.error();
    auto chain = found->files_for({});
    if (!chain) {
      // A standby cannot choose a moment.
      auto why = chain.error();
      why.message = why.message.substr(0, std::min(why.message.find(", or accept"), why.message.find(", or choose")));
      return why;
    }
    folder_state state{std::move(*found), std::move(*chain)};
    const auto& files = state.found.files();
    const auto wrong = [&](const std::string& text) { return error{errc::invalid_argument, escape_text(folder_) + text}; };
    if (!state.newest().prefix.empty())
      return wrong(" has only keys that start with " + escape_text(state.newest().prefix) + "; follow a backup of all keys");
    if (std::ranges::any_of(files, [](const auto& file) { return file.head.kind == backup::file_kind::rescue; }))
      return wrong(" has files of --rescue, which a standby cannot follow; move them away");
    const backup::file_head source{.as_of = standby_.target, .formed_at_ms = standby_.source};
    const auto is_of_source = [&](const auto& file) { return backup::is_same_cluster(file.head, source); };
    if (standby_.target != timestamp{} && std::ranges::none_of(files, is_of_source))
      return wrong(
          " has the backups of another cluster than the standby has followed; name the right folder, or start a new standby");
    if (state.newest().as_of < standby_.target)
      return wrong(" ends before " + date_in_words(standby_.target) +
                   ", which the standby has already; put the newer files back");
    const auto has_users = [&](std::size_t file) { return files[file].head.users_version != 0; };
    const bool had_users = std::ranges::any_of(state.chain, has_users) || had_users_;
    if (state.newest().lacks_users && had_users && !order_.is_without_users && !order_.accepts_loss)
      return wrong(
          " has the users and roles only in older backups, and they may since have lost rights; let an administrator make the "
          "backups, "
          "or keep the older users by adding: anyway");
    return state;
  }

  // The summary of a success is empty if there was nothing to write.
  transfer_report catch_up() {
    const auto state = read_folder();
    if (!state) return ended_by(state.error());
    const auto& newest = state->newest();
    had_users_ |= newest.users_version != 0;
    if (newest.as_of == standby_.reached) return {"", true};
    const auto now = connection_.read_clock();
    if (!now) {
      // This client is refused if another one has taken its place.
      static_cast<void>(take_step({kv::standby_step::write, standby_.target, standby_.source}));
      return is_replaced_ ? transfer_report{"another command has taken the standby over; run only one at a time", false}
                          : ended_by(now.error());
    }
    if (unix_ms(newest.as_of) > unix_ms(*now) + clock_tolerance_ms)
      return {"the backup is from " + date_in_words(newest.as_of) +
                  ", later than the standby's clock; set the clocks of both clusters",
              false};
    const auto changes =
        standby_.reached == timestamp{} ? std::nullopt : state->found.changes_between(standby_.reached, state->chain.back());
    return changes ? write_changes_of(*state, *changes, unix_ms(*now)) : write_everything();
  }

  transfer_report write_everything() {
    const auto from = checked_backup::open({folder_}, {});
    if (!from) return ended_by(from.error());
    if (from->moment() < standby_.target)
      return {"files have been removed from " + escape_text(folder_) + "; put them back", false};
    const auto begin = [&] { return begin_writing(from->last()); };
    return finish_writing(restore_state(connection_, order_, *from, signals_, begin), from->last());
  }

  transfer_report write_changes_of(const folder_state& state, const std::vector<std::size_t>& changes, std::uint64_t now_ms) {
    // A damaged file must not leave the standby between two moments.
    const auto verified = verify_files(state.found, changes);
    if (!verified) return ended_by(verified.error());
    if (verified->value_bytes_max > value_bytes_max_) return write_everything();
    // The values of extended keys may be read from the earlier files.
    std::set<std::string> names;
    for (const auto file : state.chain) {
      const auto& name = state.found.files()[file].name;
      if (!verified_names_.contains(name) && std::ranges::count(changes, file) == 0)
        if (const auto whole = verify_files(state.found, {file}); !whole) return ended_by(whole.error());
      names.insert(name);
    }
    verified_names_ = std::move(names);
    if (auto failure = begin_writing(state.newest())) return ended_by(*failure);
    change_writer writer(connection_, state.found, state.chain, now_ms, signals_);
    if (auto failure = writer.write(changes)) return ended_by(*failure);
    const bool has_users = writer.users() && !order_.is_without_users;
    if (has_users)
      if (const auto failure = restore_users(connection_, *writer.users()))
        return {"users and roles: " + failure->message + " (to leave them out: without users)", false};
    const auto summary = number_of(writer.written(), "change") + (has_users ? ", users and roles" : "") + " restored, as of " +
                         date_in_words(state.newest().as_of);
    return finish_writing({summary, true}, state.newest());
  }

  std::optional<error> why_exposed(const backup::file_head& head) {
    return order_.is_insecure ? std::nullopt : shell::why_exposed(connection_, head);
  }

  std::optional<error> begin_writing(const backup::file_head& head) {
    if (auto why = why_exposed(head)) return why;
    // Another follower that started at the same time may have taken the other partitions. The first step changes nothing, and
    // fails unless this one has partition 0.
    if (auto failure = take_step({kv::standby_step::write, standby_.target, standby_.source})) return failure;
    if (const auto others = set_mode(connection_, {.standby = {kv::standby_step::take_over}}, 1); !others)
      return others.error();
    return take_step({kv::standby_step::write, head.as_of, head.formed_at_ms});
  }

  transfer_report finish_writing(transfer_report done, const backup::file_head& head) {
    if (!done.is_complete) return done;
    if (const std::pair settings(head.history, head.leaders); settings != settings_) {
      if (const auto failure = follow_settings(connection_, head)) return {"settings: " + failure->message, false};
      settings_ = settings;
    }
    if (!head.omitted.empty()) done.summary += "; the standby lacks " + backup::name_keys(head.omitted) + " (no backups)";
    if (auto failure = take_step({kv::standby_step::finish})) return ended_by(*failure);
    return done;
  }

  transfer_report promote() {
    const auto opened = open_standby(connection_);
    if (!opened) return {ended_by(opened.error()).summary + "\nthe promotion has not finished; run: cluster promote", false};
    return {"the standby is promoted, as of " + date_in_words(*opened), true};
  }

  client::client& connection_;
  const restore_command& order_;
  const std::string folder_;
  const stop_signals signals_;
  kv::standby_state standby_;  // as partition 0 told it last
  bool is_replaced_ = false;   // the standby refuses the steps of this client
  bool had_users_ = false;
  std::uint64_t value_bytes_max_ = 0;
  std::set<std::string> verified_names_;
  std::optional<std::pair<routing::history_setting, routing::leader_choice>> settings_;  // that the standby has got
  std::pair<std::int64_t, std::int64_t> changed_at_{};                                   // of the folder, before the last look
  clock::time_point next_look_{};
  std::string failure_;  // that was told last; empty: the last look has succeeded
};

}  // namespace

transfer_report follow_backups(client::client& connection, const restore_command& order) {
  return backup_follower(connection, order).run();
}

}  // namespace kahuna::cli
