#include "client/shell/language/command_table.hpp"

#include <algorithm>
#include <cstdint>
#include <limits>

#include "client/shell/language/argument_setters.hpp"
#include "client/shell/language/script_arguments.hpp"
#include "core/routing/partition_map.hpp"

namespace kahuna::shell {

namespace {

using group = command_group;
using options = std::vector<command_option>;

constexpr std::string_view expiry = "an expiry, such as 500ms, 60s or 5m";
constexpr std::string_view some_time = "a time, such as 30s";
constexpr std::string_view revision = "a revision";
constexpr std::string_view whole_number = "a whole number";
constexpr std::string_view lock_name = "the name of a lock";
constexpr std::string_view lock_token = "the token of a lock, as holders shows it";

constexpr std::int64_t u32_max = std::numeric_limits<std::uint32_t>::max();
// Of what waits: a time that no clock's arithmetic overflows at.
constexpr std::int64_t patience_ms_max = std::int64_t{100} * 365 * 86'400'000;

command_draft blank(kv::command what) { return {.what = std::move(what)}; }
command_draft blank(inspection what, std::string op_name = {}) { return {.what = operator_command{std::move(op_name), what}}; }
command_draft blank(access::access_command change, new_login login = new_login::none) {
  return {.what = access_order{{}, std::move(change), access_view::change, login}};
}
command_draft blank(access_view view) { return {.what = access_order{{}, access::show_access{}, view}}; }
command_draft blank(shell_action action) { return {.what = shell_command{action}}; }

kv::command names(kv::list_content content) { return kv::list_command{.is_scan = true, .content = content}; }
kv::command watch(kv::watched_kind kind) { return kv::watch_command{.kind = kind}; }

command_option as_of(std::string_view summary, std::vector<std::string_view> excludes = {}) {
  return {"as of", "MOMENT", summary, take_as_of, std::move(excludes), {"now"}};
}
constexpr std::string_view as_it_was = "read the state at this moment: 5m (ago), 2026-12-22T02:43:00Z, a timestamp, or now";

options page() {
  return {{"limit", "N", "list at most N keys", number(&kv::list_command::limit, "a limit", 1, u32_max)},
          {"after", "KEY", "list only the keys after KEY", text(&kv::list_command::after, "a key")},
          {"before", "KEY", "list only the keys before KEY", text(&kv::list_command::before, "a key")},
          {"reverse", "", "list the greatest key first", flag(&kv::list_command::is_reversed)},
          as_of(as_it_was)};
}

template <class Request>
options conditions(std::string_view of_revision = "only if the revision is REVISION") {
  return {{"cmp", "VALUE", "only if the value is VALUE", value(&Request::if_value)},
          {"cmprev", "REVISION", of_revision, number(&Request::if_revision, revision)}};
}

options set_options() {
  options all{{"nx", "", "only if the key is absent", flag(&kv::set_request::if_absent), {"xx"}},
              {"xx", "", "only if the key exists", flag(&kv::set_request::if_present), {"nx"}}};
  for (auto& condition : conditions<kv::set_request>("only if the revision is REVISION; -1 means that the key is absent")) all.push_back(std::move(condition));
  all.push_back({"ex", "TIME", "let the key expire after this time, such as 500ms, 60s, 5m, 12h or 7d",
                 time(&kv::set_request::expires, expiry), {"session"}});
  all.push_back({"session", "", "delete the key when this shell exits or its session expires", attach_to_session, {"ex"}});
  for (auto& option : all) option.is_judged_by_nodes = true;
  return all;
}

options confirmation() { return {{"yes", "", "do not ask for confirmation", flag(&kv::delete_many_command::is_confirmed)}}; }

options undo_confirmation() {
  return {{"yes", "", "do not ask for confirmation", flag(&kv::undo_command::is_confirmed), {"preview"}},
          {"preview", "", "only show the differences", flag(&kv::undo_command::is_preview), {"yes"}},
          {"shown", "MOMENT", "write only the differences that an earlier answer showed; MOMENT is the \"as_of\" of that answer", take_shown},
          {"nx", "", "restore only the keys that are absent now; change and delete none", flag(&kv::undo_command::if_absent)},
          {"except", "KEY", "leave this key as it is, or with except prefix PREFIX these keys; write except before each", take_excepted}};
}

options bounds() {
  return {{"limit", "N", "stop after N changes", number(&kv::watch_command::limit, "a limit", 1)},
          {"for", "TIME", "stop after this time, such as 30s or 5m", time(&kv::watch_command::for_ms, some_time, 1, patience_ms_max)}};
}

options watch_options() {
  options all{{"from", "MOMENT", "deliver the changes after this moment: 5m (ago), a date, a timestamp, or now", take_from, {"state"}, {"now"}},
              {"state", "", "print the current keys first", flag(&kv::watch_command::with_state), {"from"}},
              {"previous", "", "also print the value that each change replaced", flag(&kv::watch_command::with_previous)},
              {"latest", "", "allow skipping values that have already been overwritten", flag(&kv::watch_command::latest)}};
  for (auto& bound : bounds()) all.push_back(std::move(bound));
  return all;
}

bool take_shared(argument_reader&, command_draft& draft) {
  command_in<kv::lock_command>(draft).mode = kv::claim_mode::shared;
  return true;
}

bool take_places(argument_reader& in, command_draft& draft) {
  command_in<kv::lock_command>(draft).mode = kv::claim_mode::counted;
  return number(&kv::lock_command::places, "a number of places", 1, kv::lock_places_max)(in, draft);
}

bool take_secret_age(argument_reader& in, command_draft& draft) {
  auto& is_old = std::get<access::revoke_secret>(std::get<access_order>(draft.what).what).is_old;
  is_old = in.skip("old");
  return is_old || in.skip("new") || in.fail_expecting("old or new");
}

argument_taker log_in_by(new_login login) {
  return [login](argument_reader&, command_draft& draft) {
    std::get<access_order>(draft.what).login = login;
    return true;
  };
}

std::vector<command_row> make_table() {
  const command_argument user{"NAME", subject("the name of a user")};
  const command_argument role{"NAME", subject("the name of a role")};
  const command_argument prefix{"[PREFIX]", text(&kv::list_command::prefix_or_bucket, "a prefix")};
  const command_argument bucket{"BUCKET", text(&kv::list_command::prefix_or_bucket, "a bucket")};
  const command_argument parameters{"[NAME=VALUE...]", take_script_parameters};
  const command_option or_less{"or less", "", "give up older history when the disks are nearly full, instead of refusing writes", let_history_give_way};
  const command_argument partition{"N", number(&operator_command::partition, "the number of a partition", 0, u32_max)};
  return {
      {"set", group::keys, blank(kv::set_request{}), {{"KEY", key(&kv::set_request::key)}, {"VALUE", value(&kv::set_request::value)}}, set_options(),
       "set a key, if all given conditions hold", "set `my-config` \"my-value\" nx ex 10s", true},
      {"get", group::keys, blank(kv::get_request{}), {{"KEY", key(&kv::get_request::key)}},
       {{"at", "REVISION", "read this revision from the history", number(&kv::get_request::at_revision, revision), {"as of"}},
        as_of("read the value at this moment: 5m (ago), 2026-12-22T02:43:00Z, a timestamp, or now", {"at"})},
       "print the value of one or more keys", "get `my-config` at 0", true},
      {"exists", group::keys, blank(kv::exists_request{}), {{"KEY", key(&kv::exists_request::key)}}, {as_of(as_it_was)},
       "check whether a key exists", "exists `my-config`", true},
      {"ttl", group::keys, blank(kv::ttl_command{}), {{"KEY", key(&kv::ttl_command::key)}}, {}, "print the time until a key expires", "ttl `my-config`", true},
      {"history", group::keys, blank(kv::history_command{}), {{"KEY", key(&kv::history_command::key)}},
       {{"limit", "N", "print the last N changes (default: 20)", number(&kv::history_command::limit, "a limit", 1, u32_max)},
        {"before", "REVISION", "print only the changes before this revision", number(&kv::history_command::before, revision, 0)}},
       "print the changes of a key, newest first", "history `my-config`"},
      {"delete", group::keys, blank(kv::delete_request{}), {{"KEY", key(&kv::delete_request::key)}}, conditions<kv::delete_request>(),
       "delete one or more keys, but keep their history", "delete locks/migration cmprev 3", true},
      {"extend", group::keys, blank(kv::extend_request{}),
       {{"KEY", key(&kv::extend_request::key)}, {"TIME", time(&kv::extend_request::expires, expiry)}}, conditions<kv::extend_request>(),
       "let a key expire after TIME, such as 60s or 5m; 0 removes the expiry", "extend locks/migration 30s cmprev 3", true},
      {"add", group::keys, blank(kv::add_request{}),
       {{"KEY", key(&kv::add_request::key)}, {"NUMBER", number(&kv::add_request::amount, whole_number)}},
       {{"min", "NUMBER", "only if the sum is at least NUMBER", number(&kv::add_request::min, whole_number)},
        {"max", "NUMBER", "only if the sum is at most NUMBER", number(&kv::add_request::max, whole_number)}},
       "add to a key that holds an integer; an absent key counts as 0", "add visits 1", true},
      {"undo", group::keys, blank(kv::undo_command{}), {{"KEY", take_undone("a key")}, {"as"}, {"of"}, {"MOMENT"}}, undo_confirmation(),
       "return a key to its state at an earlier moment, such as 10m (ago), after showing the difference", "undo `my-config` as of 10m"},
      {"keys", group::lists, blank(names(kv::list_content::keys)), {prefix}, page(), "list the names of all keys, or of those that start with PREFIX",
       "keys services/", true},
      {"buckets", group::lists, blank(names(kv::list_content::buckets)), {prefix}, {as_of(as_it_was)},
       "list the buckets, with the number and the size of the keys in each", "buckets services/", true},
      {"count", group::lists, blank(names(kv::list_content::count)), {prefix}, {as_of(as_it_was)}, "count all keys, or those that start with PREFIX",
       "count services/", true},
      {"get by bucket", group::lists, blank(kv::list_command{}), {bucket}, page(), "list the keys of a bucket, as one consistent read",
       "get by bucket services/auth limit 100", true},
      {"get by prefix", group::lists, blank(kv::list_command{}), {{"BUCKET", text(&kv::list_command::prefix_or_bucket, "a prefix")}}, page(),
       "the same as get by bucket, or as scan by prefix if the name ends with a slash", "get by prefix services/auth",
       true, false},
      {"scan by prefix", group::lists, blank(kv::list_command{.is_scan = true}), {{"PREFIX", text(&kv::list_command::prefix_or_bucket, "a prefix")}},
       page(),
       "list the keys that start with PREFIX, with their values, as one consistent read; \"\" matches all keys", "scan by prefix services/", true},
      {"delete by bucket", group::lists, blank(kv::delete_many_command{.is_bucket = true}),
       {{"BUCKET", text(&kv::delete_many_command::prefix_or_bucket, "a bucket")}}, confirmation(), "delete all keys of a bucket",
       "delete by bucket services/auth", true},
      {"delete by prefix", group::lists, blank(kv::delete_many_command{}), {{"PREFIX", take_prefix_to_delete}}, confirmation(),
       "delete all keys that start with PREFIX", "delete by prefix services/", true},
      {"delete all keys", group::lists, blank(kv::delete_many_command{}), {}, confirmation(), "delete all keys", {}, true},
      {"undo by bucket", group::lists, blank(kv::undo_command{.kind = kv::watched_kind::bucket}),
       {{"BUCKET", take_undone("a bucket")}, {"as"}, {"of"}, {"MOMENT"}}, undo_confirmation(),
       "return the keys of a bucket to their state at an earlier moment", "undo by bucket services/auth as of 10m"},
      {"undo by prefix", group::lists, blank(kv::undo_command{.kind = kv::watched_kind::prefix}),
       {{"PREFIX", take_undone("a prefix")}, {"as"}, {"of"}, {"MOMENT"}}, undo_confirmation(),
       "return the keys that start with PREFIX to their state at an earlier moment; \"\" matches all keys", "undo by prefix services/ as of 2026-12-22T02:43:00Z"},
      {"begin", group::transactions, blank(kv::begin_command{}), {},
       {{"locking=", "optimistic|pessimistic", "choose how conflicts are handled (default: pessimistic)", take_locking, {}, {"optimistic", "pessimistic"}},
        {"timeout=", "TIME", "abort the transaction after this time (default: 5s)",
         time(&kv::begin_command::timeout_ms, "a time, such as 5s", 1, kv::transaction_timeout_ms_max)},
        as_of("only read, from a snapshot at this moment: 5m (ago), a date, a timestamp, or now")},
       "begin a transaction", "begin locking=optimistic"},
      {"commit", group::transactions, blank(kv::commit_step{}), {}, {}, "commit the transaction"},
      {"rollback", group::transactions, blank(kv::rollback_step{}), {}, {}, "end the transaction without changing anything"},
      {"require", group::transactions, blank(kv::require_command{}),
       {{"NAME", text(&kv::require_command::name, lock_name)}, {"TOKEN", number(&kv::require_command::token, lock_token, 1)}}, {},
       "let the transaction commit only if TOKEN still holds the lock NAME", "require migration 117669005913030658"},
      {"atomic", group::scripts, blank(kv::atomic_command{}), {{"COMMAND...", take_atomic_commands}}, {},
       "run get, exists, set, delete, extend and add, each in quotes, as one transaction; if a condition fails, nothing is changed",
       "atomic \"add ann -5 min 0\" \"add ben 5\""},
      {"eval", group::scripts, blank(kv::script_command{}), {{"TEXT", take_script_text}, parameters}, {},
       "run a script as one transaction; in it, @NAME stands for VALUE", "eval \"LET n = GET @key RETURN n * 2\" key=visits"},
      {"run", group::scripts, blank(kv::script_command{}), {{"FILE", text(&kv::script_command::file, "the name of a file")}, parameters}, {},
       "run the script in a file, as eval does", "run transfer.txt from=ann to=ben amount=5", false, true,
       "To read the script from standard input, use kahuna-cli run -."},
      {"watch", group::coordination, blank(watch(kv::watched_kind::key)), {{"KEY", text(&kv::watch_command::name, "a key")}}, watch_options(),
       "print each change of a key, until you press Ctrl-C", "watch `my-config` state", true, true,
       "To run a program for each change, use kahuna-cli watch KEY -- COMMAND."},
      {"watch by bucket", group::coordination, blank(watch(kv::watched_kind::bucket)), {{"BUCKET", text(&kv::watch_command::name, "a bucket")}},
       watch_options(), "print each change of the keys of a bucket", "watch by bucket services/auth state", true},
      {"watch by prefix", group::coordination, blank(watch(kv::watched_kind::prefix)), {{"PREFIX", text(&kv::watch_command::name, "a prefix")}},
       watch_options(), "print each change of the keys that start with PREFIX, in commit order; \"\" matches all keys", "watch by prefix services/ for 10m",
       true},
      {"lock", group::coordination, blank(kv::lock_command{}), {{"NAME", text(&kv::lock_command::name, lock_name)}},
       {{"shared", "", "share the lock with other shared holders", take_shared, {"of"}},
        {"of", "N", "allow up to N holders, as a semaphore does", take_places, {"shared"}},
        {"wait", "TIME", "wait this long for the lock (default: try once)", time(&kv::lock_command::wait_ms, some_time, 0, patience_ms_max)},
        {"ex", "TIME", "hold the lock for this time, even after this shell exits (default: until the session ends)",
         time(&kv::lock_command::expires_ms, expiry, 1, patience_ms_max)},
        {"delay", "TIME", "if this shell loses the lock, give it to nobody else for this time",
         time(&kv::lock_command::delay_ms, some_time, 0, kv::lock_delay_ms_max)},
        {"note", "TEXT", "attach a text, which the command holders shows", text(&kv::lock_command::note, "a note")}},
       "take a lock, and print its fencing token", "lock migration wait 30s note worker-1", false, true,
       "To run a program under the lock, use kahuna-cli lock NAME -- COMMAND."},
      {"unlock", group::coordination, blank(kv::unlock_command{}),
       {{"NAME", text(&kv::unlock_command::name, lock_name)}, {"[TOKEN]", number(&kv::unlock_command::token, lock_token, 1)}}, {},
       "release a lock of this shell, or with TOKEN that of any client", "unlock migration"},
      {"relock", group::coordination, blank(kv::relock_command{}),
       {{"NAME", text(&kv::relock_command::name, lock_name)},
        {"TOKEN", number(&kv::relock_command::token, lock_token, 1)},
        {"TIME", time(&kv::relock_command::expires_ms, expiry, 1, patience_ms_max)}},
       {}, "renew a lock that was taken with ex, so that it expires after TIME", "relock migration 117669005913030658 60s"},
      {"holders", group::coordination, blank(kv::holders_command{}), {{"NAME", text(&kv::holders_command::name, lock_name)}}, {},
       "print the holders of a lock", "holders migration"},
      {"locks", group::coordination, blank(kv::locks_command{}), {{"[PREFIX]", text(&kv::locks_command::prefix, "a prefix")}},
       {{"limit", "N", "list at most N locks", number(&kv::locks_command::limit, "a limit", 1, u32_max)},
        {"after", "NAME", "list only the locks after NAME", text(&kv::locks_command::after, lock_name)}},
       "list the locks that are in use, or those that start with PREFIX", "locks jobs/"},
      {"observe", group::coordination, blank(kv::watch_command{.kind = kv::watched_kind::lock, .with_state = true}),
       {{"NAME", text(&kv::watch_command::name, lock_name)}}, bounds(), "print the holders of a lock now and after each change, until you press Ctrl-C",
       "observe migration"},
      {"session", group::coordination, blank(kv::session_command{}),
       {{"[TIME]", time(&kv::session_command::ttl_ms, "a time, such as 30s, or end of line", 1, patience_ms_max)}}, {},
       "show this shell's session, or open it with a TTL of TIME", "session 30s"},
      {"sessions", group::coordination, blank(kv::sessions_command{}), {{"[PREFIX]", text(&kv::sessions_command::prefix, "a prefix")}}, {},
       "list the open sessions with their keys and locks, or only those with a key or lock that starts with PREFIX", "sessions services/"},
      {"end session", group::coordination, blank(kv::end_session_command{}), {}, {}, "delete the keys of this shell's session, and release its locks"},
      {"cluster", group::operators, blank(inspection::cluster), {}, {}, "show the members, the leaders of the partitions, and the lag of the replicas"},
      {"cluster transfer-leader", group::operators, blank(inspection::transfer_leader), {partition, {"NODE", node(&operator_command::node)}}, {},
       "make NODE the leader of partition N, of which it must have a replica", "cluster transfer-leader 3 n2"},
      {"cluster drain", group::operators, blank(inspection::drain), {{"NODE", node(&operator_command::node)}},
       {{"wait", "TIME", "wait this long until there is a quorum without the node (default: try once)",
         time(&operator_command::wait_ms, some_time, 0, patience_ms_max)}},
       "move all leaders away from a node until it restarts, so that it can be stopped safely", "cluster drain n2 wait 10m"},
      {"cluster add", group::operators, blank(inspection::add), {{"NODE=HOST[:PORT]", member(&operator_command::node)}}, {},
       "add a node, and tell how to start it", "cluster add n4=10.0.0.4"},
      {"cluster remove", group::operators, blank(inspection::remove), {{"NODE", node(&operator_command::node)}}, {},
       "move a node's replicas to the other nodes, and remove it", "cluster remove n2"},
      {"cluster replace", group::operators, blank(inspection::replace),
       {{"NODE", node(&operator_command::node)}, {"NODE=HOST[:PORT]", member(&operator_command::by)}}, {},
       "add a new node, and remove the old one once the new one has its data", "cluster replace n2 n4=10.0.0.4"},
      {"cluster address", group::operators, blank(inspection::address), {{"NODE", node(&operator_command::node)}, {"HOST:PORT", take_address}}, {},
       "change the address of a node", "cluster address n2 10.0.0.5:4870"},
      {"cluster set", group::operators, blank(inspection::settings), {}, {}, "show the settings of the cluster"},
      {"cluster set history", group::operators, blank(inspection::set, "cluster set"), {{"PREFIX", take_history_rule}, {"TIME|forever|off"}},
       {or_less,
        {"revisions", "N", "keep at most N revisions of each key; this may also stand in place of the time", take_rule_revisions},
        {"no backups", "", "leave these keys out of backups, and so out of a standby", omit_rule_from_backups}},
       "set how long the keys with this prefix keep their history; this replaces the prefix's whole rule, and off removes it", "cluster set history sessions/ 1h"},
      {"cluster set history-max-age", group::operators, blank(inspection::set, "cluster set"), {{"TIME|forever|off", take_history_age}}, {or_less},
       "set how long keys without a rule keep their old revisions; off keeps them as long as the disks allow", "cluster set history-max-age 30d"},
      {"cluster set history-max-revisions", group::operators, blank(inspection::set, "cluster set"), {{"N", take_history_revisions}}, {},
       "set how many revisions each key without a rule keeps; off keeps all", "cluster set history-max-revisions 100"},
      {"cluster set leaders", group::operators, blank(inspection::set, "cluster set"), {{"auto|spread|gather", take_leader_choice}}, {},
       "spread the leaders over all nodes, or gather them on one; auto is the same as gather", "cluster set leaders spread"},
      {"cluster set leader-zone", group::operators, blank(inspection::set, "cluster set"), {{"ZONE", take_leader_zone}}, {},
       "prefer the nodes of one zone as leaders; off prefers no zone", "cluster set leader-zone east"},
      {"cluster set replication-factor", group::operators, blank(inspection::set, "cluster set"),
       {{"N", number(&operator_command::replication_factor, "a number of replicas", 1, routing::replication_factor_max)}}, {},
       "give each partition N replicas; with 3 one node may fail, and with 5 two", "cluster set replication-factor 5"},
      {"cluster set mode", group::operators, blank(inspection::set_mode), {{"read-only|open", take_mode}}, {},
       "refuse all writes of persistent keys (read-only), or accept them again (open)", "cluster set mode read-only"},
      {"cluster compact", group::operators, blank(inspection::compact), {}, {},
       "run a compaction on every node to free disk space, which may take minutes"},
      {"cluster verify", group::operators, blank(inspection::verify), {}, {},
       "compare the replicas of every partition and their indexes, and name a node that differs; this may take minutes"},
      {"cluster promote", group::operators, blank(inspection::promote), {},
       {{"wait", "TIME", "wait this long for the newest backups to be written (default: 30s)", time(&operator_command::wait_ms, some_time, 1, patience_ms_max)},
        {"anyway", "", "open the standby as it is, although there may be newer backups", flag(&operator_command::is_anyway)}},
       "open a standby cluster for clients, once it has the newest backup", "cluster promote wait 5m"},
      {"status", group::operators, blank(inspection::status), {}, {}, "show whether the cluster is healthy"},
      {"top", group::operators, blank(inspection::top), {},
       {{"limit", "N", "show N rows of each table (default: 5)", number(&operator_command::rows, "a limit", 1, 256)},
        {"once", "", "print the tables once; at a terminal they are otherwise refreshed until you press Ctrl-C", flag(&operator_command::is_once)}},
       "show the users, addresses and buckets that caused the most load in the last minute, and the slowest requests", "top limit 10"},
      {"describe partition", group::operators, blank(inspection::partition), {partition},
       {{"verbose", "", "also show each replica's internal state", flag(&operator_command::is_verbose)}},
       "show the state of each replica of a partition", "describe partition 3"},
      {"whoami", group::access, blank(access_view::self), {}, {}, "show your user name and your rights"},
      {"user list", group::access, blank(access_view::users), {}, {}, "list the users"},
      {"user show", group::access, blank(access_view::user), {user}, {}, "show a user's rights, where each comes from, and when each secret was last used", "user show ann"},
      {"user add", group::access, blank(access::add_user{}), {user},
       {{"with password", "", "ask for a password with which the user can also log in", log_in_by(new_login::password), {"with secret"}},
        {"with secret", "", "generate a secret with which a program can log in, and show it once", log_in_by(new_login::secret),
         {"with password"}}},
       "add a user, who logs in with a certificate of that name", "user add ann with password"},
      {"user password", group::access, blank(access::set_login{}, new_login::password), {user},
       {{"off", "", "remove the password, so that the user needs a certificate", log_in_by(new_login::none)}},
       "ask for a user's new password; only an administrator can set the first one", "user password ann"},
      {"user secret", group::access, blank(access::set_login{}, new_login::secret), {user}, {}, "generate a new secret for a program, and show it once",
       "user secret shop"},
      {"user add-secret", group::access, blank(access::add_secret{}), {user}, {},
       "generate a second secret, and show it once; the first stays valid", "user add-secret shop"},
      {"user revoke-secret", group::access, blank(access::revoke_secret{}), {user, {"old|new", take_secret_age}}, {},
       "end one of a user's two secrets, and its sessions", "user revoke-secret shop old"},
      {"user disable", group::access, blank(access::set_disabled{{}, true}), {user}, {}, "block a user's logins, and end their sessions"},
      {"user enable", group::access, blank(access::set_disabled{{}, false}), {user}, {}, "allow a disabled user to log in again"},
      {"user limit", group::access, blank(access::set_limits{}), {user, {"RATE", take_limits}, {"[RATE]"}}, {},
       "limit a user's requests and bytes per second at each node; a rate that you leave out is unlimited, and off removes both",
       "user limit shop 500/s 5MiB/s"},
      {"user revoke-certificates", group::access, blank(access::revoke_certificates{}), {user}, {},
       "revoke all existing certificates of a user; a password or secret stays valid"},
      {"user remove", group::access, blank(access::remove_user{}), {user}, {}, "remove a user and their rights"},
      {"role list", group::access, blank(access_view::roles), {}, {}, "list the roles"},
      {"role show", group::access, blank(access_view::role), {role}, {}, "show a role's rights and its users"},
      {"role add", group::access, blank(access::add_role{}), {role}, {}, "add a role, which is a set of rights for several users", "role add web"},
      {"role remove", group::access, blank(access::remove_role{}), {role}, {}, "remove a role, so that its users lose its rights"},
      {"grant", group::access, blank(access::give_rights{}), {{"read|write", take_grants}, {"on"}, {"key|bucket|prefix"}, {"NAME"}, {"to"}, {"WHO"}},
       {}, "let a user or role read or write keys; \"read, write\" grants both, and \"on all keys\" covers every key", "grant read, write on prefix services/ to web"},
      {"grant observe", group::access, {}, {{"to"}, {"WHO"}}, {}, "let a user or role see the cluster and its metrics", "grant observe to ann"},
      {"grant operate", group::access, {}, {{"to"}, {"WHO"}}, {}, "let a user or role change members, leaders and settings"},
      {"grant admin", group::access, {}, {{"to"}, {"WHO"}}, {}, "let a user or role manage users and rights"},
      {"grant role", group::access, {}, {{"ROLE"}, {"to"}, {"USER"}}, {}, "give a role to a user", "grant role web to ann"},
      {"revoke", group::access, blank(access::take_rights{}),
       {{"read|write", take_grants}, {"on"}, {"key|bucket|prefix"}, {"NAME"}, {"from"}, {"WHO"}}, {},
       "revoke a right on keys, and the narrower rights that it includes", "revoke write on prefix services/ from web"},
      {"revoke observe", group::access, {}, {{"from"}, {"WHO"}}, {}, "revoke the right to see the cluster and its metrics"},
      {"revoke operate", group::access, {}, {{"from"}, {"WHO"}}, {}, "revoke the right to change members, leaders and settings"},
      {"revoke admin", group::access, {}, {{"from"}, {"WHO"}}, {}, "revoke the right to manage users and rights"},
      {"revoke role", group::access, {}, {{"ROLE"}, {"from"}, {"USER"}}, {}, "take a role from a user"},
      {"help", group::shell, blank(shell_action::help), {{"[TOPIC]", take_topic}}, {}, "list the commands, or explain a command or a topic", "help set"},
      {"clear", group::shell, blank(shell_action::clear), {}, {}, "clear the screen"},
      {"exit", group::shell, blank(shell_action::exit), {}, {}, "exit the shell, as Ctrl-D does"},
      {"quit", group::shell, blank(shell_action::exit), {}, {}, "exit the shell"},
  };
}

// The same command on the keys of another space.
command_row twin_of(command_row row, std::string_view prefix, kv::durability space) {
  row.name.insert(0, prefix);
  std::visit(
      [&](auto& what) {
        if constexpr (requires { what.space; }) what.space = space;
      },
      std::get<kv::command>(row.blank.what));
  return row;
}

// Keys of etcd's clients have no expiry of their own.
command_row etcd_twin_of(const command_row& row) {
  auto twin = twin_of(row, "etcd ", kv::durability::etcd);
  std::erase_if(twin.options, [](const command_option& option) { return option.words == "ex" || option.words == "session"; });
  return twin;
}

}  // namespace

bool command_row::takes_more_keys() const {
  const auto* command = std::get_if<kv::command>(&blank.what);
  return command != nullptr && (std::holds_alternative<kv::get_request>(*command) || std::holds_alternative<kv::delete_request>(*command));
}

bool command_row::has_etcd_twin() const {
  constexpr std::string_view names[] = {"set", "get", "exists", "history", "delete", "undo", "keys", "buckets", "count", "get by bucket",
                                        "scan by prefix", "delete by bucket", "delete by prefix", "delete all keys", "undo by bucket",
                                        "undo by prefix", "watch", "watch by bucket", "watch by prefix"};
  return std::find(std::begin(names), std::end(names), name) != std::end(names);
}

std::string command_row::usage_after(std::size_t argument_count) const {
  std::string text;
  for (auto i = argument_count; i < arguments.size(); ++i) text += " " + std::string(arguments[i].label);
  for (const auto& option : options) text += " [" + text_of(option) + "]";
  return text;
}

std::string text_of(const command_option& option) {
  std::string text(option.words);
  if (!option.argument.empty()) text += (option.words.ends_with('=') ? "" : " ") + std::string(option.argument);
  return text;
}

const std::vector<command_row>& command_table() {
  static const auto table = make_table();
  return table;
}

const std::vector<command_row>& all_commands() {
  static const auto all = [] {
    auto rows = command_table();
    for (const auto& row : command_table())
      if (row.has_ephemeral_twin) rows.push_back(twin_of(row, "e", kv::durability::ephemeral));
    for (const auto& row : command_table())
      if (row.has_etcd_twin()) rows.push_back(etcd_twin_of(row));
    return rows;
  }();
  return all;
}

}  // namespace kahuna::shell
