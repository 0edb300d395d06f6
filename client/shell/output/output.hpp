// How answers look: pure functions from an answer to text. The forms are those of docs/reference/shell.md and json.md.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "client/shell/output/access_report.hpp"
#include "client/shell/output/top_report.hpp"
#include "client/shell/key_changes.hpp"
#include "client/cluster_overview.hpp"
#include "client/coordination_lists.hpp"
#include "client/held_lock.hpp"
#include "client/key_list.hpp"
#include "client/session.hpp"
#include "core/base/errc.hpp"
#include "core/api/operation.hpp"

namespace kahuna::shell {

enum class output_format : std::uint8_t { console, json };

// Whether a list ends with a line of its count; console only.
enum class list_footer : std::uint8_t { shown, hidden };

struct output_style {
  output_format format = output_format::console;
  list_footer footer = list_footer::shown;
  // A person reads it: lists stand in columns. JSON is touched neither by this nor by colours.
  bool is_for_terminal = false;
  bool is_coloured = false;
  bool are_errors_coloured = false;  // they may go elsewhere
  // The value alone, of answers that are one (conditions.hpp): its bytes, or a number.
  bool is_raw = false;
};

// What an operator's command came to.
struct cluster_answer {
  client::cluster_overview overview;
};
struct status_answer {
  client::cluster_overview overview;
};
struct partition_answer {
  client::partition_overview partition;
  bool is_verbose = false;
};

struct begun_answer {
  std::string transaction;  // its name
};
struct transfer_answer {
  std::uint32_t partition = 0;
  std::string leader;
};

// What came back on each member's disk.
struct compact_answer {
  client::cluster_overview overview;
};

// What holds for every node.
struct settings_answer {
  routing::history_setting history;
  bool is_change = false;  // one of them was just set
  routing::leader_setting leaders{};
  std::uint32_t replication_factor = 0;  // 0: it is not shown
  std::string note{};                    // remarks on the change, one on each line
};

// A node leads nothing until its next start.
struct drain_answer {
  std::string node;
};

// What all partitions admit from now on.
struct mode_answer {
  kv::partition_mode mode = kv::partition_mode::open;
};

// The replicas of every partition are equal.
struct verify_answer {
  std::uint32_t partitions = 0;
  std::uint64_t replicas = 0;
  std::uint64_t records = 0;  // in one replica of each partition
  std::uint32_t not_compared = 0;  // partitions that have only one replica
};

// A standby was opened with the state of this moment.
struct promote_answer {
  timestamp as_of;
};

// When a key expires.
struct ttl_answer {
  bool is_found = false;
  std::int64_t revision = kv::no_revision;
  std::uint64_t expires_at_ms = 0;  // Unix time; 0 = never
  std::uint64_t remaining_ms = 0;   // by this machine's clock
};

// Keys without their values.
struct names_answer {
  client::key_list list;
};

struct bucket_size {
  std::uint64_t keys = 0;
  std::uint64_t bytes = 0;  // of their names and present values
};

struct buckets_answer {
  std::vector<std::pair<std::string, bucket_size>> buckets;  // by name
  bucket_size in_none{};
  std::vector<std::pair<std::string, bucket_size>> folders{};  // those keys of `in_none` that belong to the Redis port
};

struct count_answer {
  std::uint64_t keys = 0;
};

struct delete_many_answer {
  std::uint64_t deleted = 0;
  std::uint64_t absent = 0;  // of keys that were named
};

// Of several keys that were named, in their order.
struct several_answer {
  std::vector<std::pair<std::string, kv::get_response>> keys;

  std::size_t found() const;
};

// What has become of a key, the latest first.
struct history_answer {
  std::vector<kv::key_change> changes;
  bool has_more = false;  // it has changed before
  std::string note{};     // of a key that is absent although its latest change has set it
};

// What differs from a former moment, or has been brought back to it.
struct undo_answer {
  std::shared_ptr<const change_plan> plan;
  bool is_written = false;
  bool has_changed = false;  // a key was changed meanwhile: nothing was written, and the plan is a new one
  bool is_without_items = false;  // the caller prints the differences itself
};

// What became of a change of members.
struct change_answer {
  enum class state : std::uint8_t { done, waits_for_node };
  state what = state::done;
  bool is_removal = false;
  std::string node;              // that was added, removed or replaced
  std::string by{};              // what it was replaced by, where it was
  std::string start_command{};   // of waits_for_node: what to start there
  std::string address{};         // of one that has moved: where it is
  std::string note{};            // of an addition that does not let more nodes fail, or a removal after which none may
};

// --- a watch: a line for each of these, as they come

// The holders of a lock are a holders_answer.
struct changed_answer {
  kv::key_change change;
};

// What was told before does not hold any more: the state comes anew.
struct reset_answer {};

// All up to here was shown. For programs, which go on `from` it.
struct current_answer {
  timestamp upto;
};

struct watched_answer {
  std::uint64_t changes = 0;
  bool is_output_closed = false;  // nobody reads any more
};

// --- locks and the shell's session

struct holders_answer {
  std::vector<kv::lock_holder> holders;  // none: it is free
};

// Unlocked with the last copy, unless it was taken for a time, and the answer was heard.
struct locked_answer {
  timestamp token;
  std::shared_ptr<client::held_lock> held;
  bool is_for_a_time = false;
  std::shared_ptr<std::atomic<bool>> is_heard{};  // of one for a time
};

struct busy_answer {
  std::vector<kv::lock_holder> holders;
};

struct session_answer {
  client::session_certainty certainty = client::session_certainty::closed;
  std::uint64_t number = 0;  // 0: nothing hangs on it yet, or any more
  std::chrono::milliseconds ttl{0};
};

struct session_end_answer {};

struct locks_answer {
  client::lock_list list;
};
struct sessions_answer {
  std::vector<client::listed_session> sessions;
};

// --- transactions in one request

struct script_answer {
  kv::script_response response;
  shared_bytes text;  // of the script

  bool is_done() const { return response.is_done(); }
};

struct atomic_answer {
  std::vector<kv::step_operation> operations;
  kv::run_and_commit_response response;

  bool is_done() const { return response.is_done(); }
};

// Text that the shell knows by itself.
struct help_answer {
  std::string text;  // lines
};

// Whoever asked did not wait for the answer.
struct abandoned {
  bool is_write = false;  // which may be applied all the same
};

using outcome = std::variant<error, kv::set_response, kv::get_response, kv::exists_response, kv::delete_response,
                             kv::extend_response, kv::add_response, client::key_list, begun_answer, kv::commit_response, kv::rollback_response,
                             cluster_answer, status_answer, partition_answer, transfer_answer, change_answer, help_answer, abandoned,
                             ttl_answer, names_answer, buckets_answer, count_answer, delete_many_answer, compact_answer, settings_answer,
                             access_answer, kv::attach_response, changed_answer, reset_answer, current_answer, watched_answer,
                             holders_answer, locked_answer, busy_answer, kv::release_response, kv::relock_response, kv::require_response,
                             session_answer, session_end_answer, several_answer, history_answer, drain_answer, undo_answer, mode_answer,
                             locks_answer, sessions_answer, top_answer, verify_answer, promote_answer, script_answer, atomic_answer>;

struct answer {
  std::string op_name;             // as in kv::statement; empty where the line was no statement
  std::optional<std::string> key;  // as in kv::statement
  outcome what;
  std::chrono::microseconds elapsed{0};
  std::optional<std::string> lock{};  // the name of the one that it is about

  // The error, also that of a script which is invalid or has failed.
  std::optional<error> failure() const;
  bool is_error() const { return failure().has_value(); }
  // Answered, whatever the answer.
  bool is_answered() const { return !is_error() && !std::holds_alternative<abandoned>(what); }
};

// Shows lines of a watch at once; false: the output takes no more.
using watch_printer = std::function<bool(const std::vector<answer>&)>;

// The answer's lines, each ended by a newline. JSON is always one line, and valid UTF-8 whatever bytes are in the answer. `id`: of the
// request, as it was given (client/shell/language/json_request.hpp); null: it has none.
std::string format_answer(const answer& a, const output_style& style, const json::value& id = nullptr);

// The same as an object, for programs that send it themselves.
json::value json_of(const answer& a, const json::value& id = nullptr);

// Points at a byte of a line: an excerpt of the line, and a line with a caret below it. `column` is from 1, and may be one
// past the end. Control characters are shown as escapes.
std::string format_caret(std::string_view line, std::size_t column);

// "1.9ms", "11ms": one decimal under 10 ms.
std::string format_elapsed(std::chrono::microseconds elapsed);

// "250ms", "59.8s", "4m 12s", "3d 2h": two units at most.
std::string format_duration(std::uint64_t ms);

// Text that cannot move a terminal's cursor or break a line: control characters and whatever is not UTF-8 become the
// escapes of the command language (\n \t \r \xHH), and a backslash becomes two unless it is to be kept.
enum class backslash : std::uint8_t { doubled, kept };
std::string escape_text(std::string_view bytes, backslash treatment = backslash::doubled);

// Returns one word for the system's shell.
std::string shell_quoted(const std::string& text);

}  // namespace kahuna::shell
