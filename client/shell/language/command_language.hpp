// The command language of the shell: one line of text becomes one statement, or an error that points at a column.
//
//   line    = [ command ] [ ";" ] [ "#" anything ]
//   command = ( "set" | "eset" ) key value { "nx" | "xx" | "cmp" value | "cmprev" number | "ex" time | "session" }
//           | ( "get" | "eget" ) key ( [ "at" number | "as" "of" moment ] | key { key } [ "as" "of" moment ] )
//           | ( "exists" | "eexists" ) key [ "as" "of" moment ]
//           | ( "ttl" | "ettl" ) key
//           | "history" key { "limit" number | "before" number }
//           | ( "delete" | "edelete" ) ( key { "cmp" value | "cmprev" number } | key key { key }
//                                      | "by" ( "bucket" | "prefix" ) key [ "yes" ] | "all" "keys" [ "yes" ] )
//           | ( "extend" | "eextend" ) key time { "cmp" value | "cmprev" number }
//           | "undo" ( key | "by" ( "bucket" | "prefix" ) key ) "as" "of" moment { "shown" moment | "yes" }
//           | ( "add" | "eadd" ) key number { "min" number | "max" number }
//           | ( "get" | "eget" ) "by" ( "bucket" | "prefix" ) key { page }
//           | ( "scan" | "escan" ) "by" "prefix" key { page }
//           | ( "keys" | "ekeys" ) [ key ] { page }
//           | ( "buckets" | "ebuckets" | "count" | "ecount" ) [ key ] [ "as" "of" moment ]
//           | "begin" { "locking" "=" ( "optimistic" | "pessimistic" ) | "timeout" "=" time | "as" "of" moment }
//           | "commit" | "rollback" | "require" key token
//           | "atomic" quoted { quoted }                 each is a get, exists, set, delete, extend or add of one key, or a require
//           | ( "eval" | "run" ) value { name "=" value | quoted }      a script or its file; `quoted` has NAME=VALUE
//           | ( "watch" | "ewatch" ) ( key | "by" ( "bucket" | "prefix" ) key ) { "from" moment | "state" | "previous" | "latest" | bound }
//           | "observe" key { bound }
//           | "lock" key { "shared" | "of" number | ( "wait" | "ex" | "delay" ) time | "note" value }
//           | "unlock" key [ token ] | "relock" key token time | "holders" key
//           | "locks" [ key ] { "limit" number | "after" key } | "sessions" [ key ]
//           | "session" [ time ] | "end" "session"
//   bound   = "limit" number | "for" time
//   token   = number                                     of a lock, as `lock` tells it
//   page    = "limit" number | "after" key | "before" key | "reverse" | "as" "of" moment
//   moment  = number | "now" | time | date               a commit timestamp or Unix time in milliseconds; so long ago; a date
//                                                        of core/base/text/moment.hpp, in quotes where it has a +
//   key     = quoted | bare
//   value   = quoted | bare                              kept as typed
//   quoted  = text in "…", '…' or `…`, with the escapes \xHH (a byte), those of JSON, and the enclosing quote after a backslash
//   bare    = one or more letters of any script, digits and _ . / : @ -     with no # directly after it
//   number  = [ "-" ] digits, of 64 bits
//   time    = number, in milliseconds | digits with the units ms s m h d w: 60s, 1h30m
//
// 1. Keywords are known in any case and only where the grammar asks for one, so most of them may name a key as they are.
//    The exceptions are `by` after get and watch, where it starts a list, `all keys` after delete, and `limit`, `after` and `as` where a prefix may
//    be left out: a key or prefix of that name must be quoted. So must words that look like an option among several keys.
// 2. Options come in any order, each at most once.
// 3. Tokens are separated by blanks or tabs; one carriage return at the end of the line is dropped.
// 4. What a request means is not judged here (nx with xx, a NUL byte in a key, ranges of an expiry): validate() does that.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "core/base/errc.hpp"
#include "core/api/operation.hpp"
#include "messages/wall_clock.hpp"

namespace kahuna::shell {
struct change_plan;
}

namespace kahuna::kv {

// What of a list is wanted.
enum class list_content : std::uint8_t { entries, keys, buckets, count };

// A list as users ask for it: joined from pages, so it is no operation itself.
struct list_command {
  bool is_scan = false;
  std::string prefix_or_bucket{};
  durability space = durability::persistent;
  std::uint32_t limit = 0;  // 0 = all; never written so
  std::string after{};      // only keys greater than this; empty = from the start
  timestamp as_of{};        // 0 = now
  bool is_as_of_now = false;  // of a scan: as of one moment for all partitions, which is still to be chosen
  list_content content = list_content::entries;
  std::string before{};  // only keys less than this; empty = to the end
  bool is_reversed = false;

  friend bool operator==(const list_command&, const list_command&) = default;
};

// When a key expires.
struct ttl_command {
  std::string key{};
  durability space = durability::persistent;

  friend bool operator==(const ttl_command&, const ttl_command&) = default;
};

// Whether the argument of `get by prefix` is the name of a bucket, as in the original. Otherwise all keys with that prefix are meant.
inline bool names_bucket(std::string_view prefix) { return !prefix.empty() && !prefix.ends_with('/'); }

// Reads several keys as of one moment, or deletes each by itself.
struct several_keys_command {
  std::vector<std::string> keys{};
  durability space = durability::persistent;
  timestamp as_of{};  // of a read; 0 = now
  bool is_deletion = false;

  friend bool operator==(const several_keys_command&, const several_keys_command&) = default;
};

// What has become of a key, the latest first.
struct history_command {
  std::string key{};
  std::uint32_t limit = 20;
  std::optional<std::int64_t> before{};  // only changes before this revision
  durability space = durability::persistent;

  friend bool operator==(const history_command&, const history_command&) = default;
};

// Deletes every key of a bucket, or every one that starts with a prefix.
struct delete_many_command {
  bool is_bucket = false;
  std::string prefix_or_bucket{};  // empty: all keys
  durability space = durability::persistent;
  bool is_confirmed = false;  // `yes` was said

  friend bool operator==(const delete_many_command&, const delete_many_command&) = default;
};

// Brings keys back to a former moment (key_changes.hpp).
struct undo_command {
  watched_kind kind = watched_kind::key;
  std::string name{};  // of the key, bucket or prefix; an empty prefix is every key
  timestamp as_of{};
  bool is_confirmed = false;                             // `yes` was said
  std::shared_ptr<const shell::change_plan> plan{};  // what was shown, and is to be written now
  durability space = durability::persistent;
  timestamp shown{};           // write only what differed at this moment, as an answer has told; 0: what differs now
  std::uint32_t keys_max = 0;  // refused if more differ; 0: any number
  std::vector<std::string> excepted{};  // keys that stay as they are
  std::vector<std::string> excepted_prefixes{};
  bool if_absent = false;  // keys that exist now stay as they are
  bool is_preview = false;  // only the differences are wanted

  friend bool operator==(const undo_command&, const undo_command&) = default;
};

struct begin_command {
  locking_mode locking = locking_mode::pessimistic;
  std::uint32_t timeout_ms = transaction_timeout_ms_default;
  timestamp as_of{};           // not 0: as the keys were then
  bool is_as_of_now = false;

  friend bool operator==(const begin_command&, const begin_command&) = default;
};

// Tells of each change as it comes (watch_command.hpp).
struct watch_command {
  watched_kind kind = watched_kind::key;
  std::string name{};  // of the key, bucket, prefix or lock
  durability space = durability::persistent;
  timestamp from{};  // the changes after this; 0 = from now on
  bool with_state = false;
  bool with_previous = false;
  bool latest = false;
  std::uint64_t limit = 0;  // changes; 0 = no end
  std::int64_t for_ms = 0;  // likewise

  friend bool operator==(const watch_command&, const watch_command&) = default;
};

// The names of locks are those that users gave them, without the prefix of the records' keys.
struct lock_command {
  std::string name{};
  claim_mode mode = claim_mode::exclusive;
  std::uint32_t places = 0;  // of a counted one
  std::int64_t wait_ms = 0;
  std::int64_t expires_ms = 0;  // 0 = as long as the shell's session lives
  std::int64_t delay_ms = 0;
  std::string note{};

  friend bool operator==(const lock_command&, const lock_command&) = default;
};

struct unlock_command {
  std::string name{};
  timestamp token{};  // 0 = of the lock that this shell took last under that name

  friend bool operator==(const unlock_command&, const unlock_command&) = default;
};

struct relock_command {
  std::string name{};
  timestamp token{};
  std::int64_t expires_ms = 0;

  friend bool operator==(const relock_command&, const relock_command&) = default;
};

struct holders_command {
  std::string name{};

  friend bool operator==(const holders_command&, const holders_command&) = default;
};

// Lists the locks that are held or waited for.
struct locks_command {
  std::string prefix{};     // of their names; empty: all
  std::string after{};      // only locks greater than this; empty = from the start
  std::uint32_t limit = 0;  // 0 = all

  friend bool operator==(const locks_command&, const locks_command&) = default;
};

// Lists the open sessions.
struct sessions_command {
  std::string prefix{};  // only those with keys or locks under it; empty: all

  friend bool operator==(const sessions_command&, const sessions_command&) = default;
};

// A step of the open transaction.
struct require_command {
  std::string name{};
  timestamp token{};

  friend bool operator==(const require_command&, const require_command&) = default;
};

// Shows the shell's session.
struct session_command {
  std::int64_t ttl_ms = 0;  // not 0: opens it with this TTL

  friend bool operator==(const session_command&, const session_command&) = default;
};

struct end_session_command {
  friend bool operator==(const end_session_command&, const end_session_command&) = default;
};

// `eval` and `run`.
struct script_command {
  script_step script{};
  std::optional<std::string> file{};  // whose text is still to be read into `script` (cli/script_file.hpp)

  friend bool operator==(const script_command&, const script_command&) = default;
};

// A transaction in one request.
struct atomic_command {
  std::vector<step_operation> operations{};

  friend bool operator==(const atomic_command&, const atomic_command&) = default;
};

// An attach_request names no session: it is the shell's.
using command = std::variant<set_request, get_request, exists_request, delete_request, extend_request, list_command, begin_command,
                             commit_step, rollback_step, ttl_command, delete_many_command, add_request, attach_request, watch_command,
                             lock_command, unlock_command, relock_command, holders_command, require_command, session_command,
                             end_session_command, several_keys_command, history_command, undo_command, locks_command,
                             sessions_command, script_command, atomic_command>;

struct statement {
  std::string op_name;             // the command without its arguments, in lower case: "eset", "get by prefix"
  std::optional<std::string> key;  // none but for operations on one key
  command what;

  friend bool operator==(const statement&, const statement&) = default;
};

struct syntax_error {
  std::size_t column = 1;  // in bytes from 1; one past the last byte where something is missing at the end
  std::string message;

  friend bool operator==(const syntax_error&, const syntax_error&) = default;
};

// What a set sets, with or without a session; nothing: it is another command.
const set_request* set_of(const command& what);
set_request* set_of(command& what);

// The lock that a command is about.
std::optional<std::string> lock_of(const command& what);

// How a message about a line of the shell ends where quotes would help.
inline constexpr std::string_view quoting_advice = "; a key named by must be quoted";

// Nothing (a blank or comment line), a statement, or why it is none.
using parsed_line = std::variant<std::monostate, statement, syntax_error>;

// Reads a command of this language alone; shell_language.hpp reads all. `line` is one line without its newline. `now_ms`: the Unix
// time from which "5m ago" counts.
parsed_line parse_line(std::string_view line, std::uint64_t now_ms = unix_now_ms());

// `invalid_argument` with the place in front: "line 3, column 9: expected a value, found end of line".
error to_error(const syntax_error& e, std::size_t line_number);

}  // namespace kahuna::kv
