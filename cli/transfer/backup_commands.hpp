// `kahuna-cli backup`, `kahuna-cli restore` and `kahuna-cli cluster move`.
//
//   "backup" ( file | folder | "-" ) [ prefix ] { "full" time | "keep" time }
//   "backup" "list" folder | "backup" "verify" source | "backup" "show" source [ prefix ] { "as" "of" moment | "etcd" }
//   "restore" source { source } { "as" "of" moment | "without" ( "users" | "waiting" ) | "anyway" }
//   "restore" folder "follow" { "without" "users" | "anyway" }
//   "restore" source [ "etcd" ] ( "key" key | "by" ( "bucket" | "prefix" ) key ) { "as" "of" moment | "yes" }
//   "cluster" "move" "to" address "through" folder { "certs" folder | "wait" time }
//   "cluster" "move" "cancel" [ "certs" folder ] [ "anyway" ]
//   source = file | folder | "-"
//   etcd: the keys of etcd's clients
#pragma once

#include <cstdint>
#include <expected>
#include <functional>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "cli/shell_names.hpp"
#include "cli/transfer/transfer_keys.hpp"
#include "client/shell/key_changes.hpp"

namespace kahuna::cli {

struct backup_command {
  enum class action : std::uint8_t { save, list, verify, show };
  action what = action::save;
  std::string place{};                       // a file or folder; "-": standard output or input
  std::string prefix{};                      // only keys that begin with it
  std::uint64_t full_after_ms = 86'400'000;  // a folder gets a new full backup if the last one is older than this
  std::uint64_t keep_ms = 0;                 // backups not needed for any moment in this time are deleted; 0: none
  timestamp as_of{};                         // for `show`; 0: the latest moment
  bool is_for_folder = false;                // `full` or `keep` was given
  bool is_of_etcd = false;                   // also for `show`: the keys of etcd's clients
  std::string program{};                     // the version of this program
  bool omits_nothing = false;                // the file also has the keys whose rules say `no backups`
};

struct restore_command {
  std::vector<std::string> places{};     // files or folders
  std::optional<key_selection> range{};  // nullopt: everything, into an empty cluster
  timestamp as_of{};                     // 0: the latest moment that the backups have
  bool is_without_users = false;
  bool is_without_waiting = false;  // no request that was meant for the former cluster can reach this one
  bool is_confirmed = false;
  bool is_preview = false;    // only the differences are shown
  bool is_insecure = false;   // the keys of a secured cluster may go into an open one
  bool accepts_loss = false;  // `anyway`: everything is restored although the files are incomplete
  bool follows = false;       // the cluster becomes a standby, and gets every later backup of the folder
  std::function<bool(const std::string& question)> confirm{};  // empty: there is no terminal to ask at
};

struct move_command {
  std::string to{};                 // the standby, as HOST:PORT; empty: the move is cancelled
  backup_command backup{};          // into the folder that the standby follows
  std::string certs{};              // for the standby; empty: those for the first cluster
  std::uint64_t wait_ms = 120'000;  // for each step
  bool is_anyway = false;           // cancels although the standby may be serving
};

// Returns the order, or an error message. Requires that the first words are `cluster move`.
std::expected<move_command, std::string> read_move_arguments(const std::vector<std::string>& words);
// `login`: the options of `connection`, which must be pinned.
transfer_report move_cluster(client::client& connection, client::client_options login, const move_command& order);

// Returns the order, or an error message. Requires that the first word is `backup` or `restore`. Pure, except for the clock.
std::expected<std::variant<backup_command, restore_command>, std::string> read_backup_arguments(
    const std::vector<std::string>& words);

transfer_report run_backup(client::client& connection, const backup_command& order);
transfer_report run_restore(client::client& connection, const restore_command& order);
// Runs until the standby is promoted, or the command is stopped.
transfer_report follow_backups(client::client& connection, const restore_command& order);

// Parts of a full restore, for a cluster that admits this client.
class checked_backup;
class stop_signals;
result<bool> has_no_keys(client::client& connection);
// Says on standard error which revocations of certificates the cluster has left out.
std::optional<error> restore_users(client::client& connection, const access::access_record& saved);
// Refuses all other clients. `modes`: of all partitions. Returns a report if the cluster cannot be restored into.
std::optional<transfer_report> close_for_restore(client::client& connection, const std::vector<kv::mode_response>& modes,
                                                 const std::string& if_not_empty);
// Writes the keys that differ from the backup, and its users. Neither settings nor the mode are changed. `begin` is called once
// the backup is known to fit, before anything is written.
transfer_report restore_state(client::client& connection, const restore_command& order, const checked_backup& from,
                              const stop_signals& signals, const std::function<std::optional<error>()>& begin);

// Returns the report of a backup or restore that ended with an error.
inline transfer_report ended_by(const error& why) { return {std::string(to_string(why.code)) + ": " + why.message, false}; }
// "1,204 keys"
std::string number_of(std::uint64_t count, const std::string& what);

// Whether it only reads files, and needs no cluster.
bool is_offline(const backup_command& order);
transfer_report read_backups(const backup_command& order);

}  // namespace kahuna::cli
