// The command language: one line.
#include <algorithm>
#include <string>
#include <variant>

#include "core/base/check.hpp"
#include "client/shell/language/command_language.hpp"
#include "tests/fuzz/allocation_meter.hpp"
#include "tests/fuzz/fuzz_target.hpp"

#include "core/base/text/units.hpp"

namespace kahuna::fuzz {

namespace {

// A few copies of what was typed: in the token, which grows by doubling, in the request, and in the statement's key; and
// the text of an error. Several keys of one letter are strings of 32 bytes each, in a vector that grows by doubling.
constexpr allocation_bound statement_bound{64, 2048};

std::string as_literal(std::string_view text) {
  static constexpr std::string_view digits = "0123456789abcdef";
  std::string out = "\"";
  for (const char c : text)
    out.append("\\x")
        .append(1, digits[static_cast<unsigned char>(c) >> 4])
        .append(1, digits[static_cast<unsigned char>(c) & 15]);
  return out + '"';
}

// A stamp that is too small to be written as one was written as its millisecond.
std::string as_of(timestamp moment) {
  if (moment == timestamp{}) return {};
  // Numbers have a sign: the latest moments can be written in milliseconds alone.
  const bool is_stamp = moment.value >= (std::uint64_t{1} << 52) && moment.value < (std::uint64_t{1} << 63);
  return " as of " + std::to_string(is_stamp ? moment.value : unix_ms(moment));
}

// The longest and the negative times can be written only without a unit.
std::string written_time(std::int64_t ms) {
  const auto number = std::to_string(ms);
  return ms > 0 && parse_duration_ms(number + "ms") == ms ? number + "ms" : number;
}

template <class Request>
std::string conditions(const Request& request) {
  return (request.if_value ? " cmp " + as_literal(request.if_value->view()) : "") +
         (request.if_revision ? " cmprev " + std::to_string(*request.if_revision) : "");
}

std::string written(const kv::set_request& request, const std::string& op_name) {
  auto line = op_name + ' ' + as_literal(request.key) + ' ' + as_literal(request.value.view());
  if (request.if_absent) line += " nx";
  if (request.if_present) line += " xx";
  line += conditions(request);
  if (request.lifetime_ms() != 0) line += " ex " + written_time(request.lifetime_ms());
  return line;
}
std::string written(const kv::get_request& request, const std::string& op_name) {
  return op_name + ' ' + as_literal(request.key) + (request.at_revision ? " at " + std::to_string(*request.at_revision) : "") +
         as_of(request.as_of);
}
std::string written(const kv::extend_request& request, const std::string& op_name) {
  return op_name + ' ' + as_literal(request.key) + ' ' + written_time(request.lifetime_ms()) + conditions(request);
}
std::string written(const kv::delete_request& request, const std::string& op_name) {
  return op_name + ' ' + as_literal(request.key) + conditions(request);
}
std::string written(const kv::add_request& request, const std::string& op_name) {
  return op_name + ' ' + as_literal(request.key) + ' ' + std::to_string(request.amount) + (request.min ? " min " + std::to_string(*request.min) : "") +
         (request.max ? " max " + std::to_string(*request.max) : "");
}
std::string written(const kv::list_command& list, const std::string& op_name) {
  auto line = op_name + ' ' + as_literal(list.prefix_or_bucket);
  if (list.is_as_of_now) line += " as of now";
  if (list.limit != 0) line += " limit " + std::to_string(list.limit);
  if (!list.after.empty()) line += " after " + as_literal(list.after);
  if (!list.before.empty()) line += " before " + as_literal(list.before);
  if (list.is_reversed) line += " reverse";
  return line + as_of(list.as_of);
}
std::string written(const kv::begin_command& begin, const std::string&) {
  return std::string("begin locking=") + (begin.locking == kv::locking_mode::optimistic ? "optimistic" : "pessimistic") +
         " timeout=" + written_time(begin.timeout_ms) + (begin.is_as_of_now ? " as of now" : as_of(begin.as_of));
}
std::string written(const kv::exists_request& request, const std::string& op_name) {
  return op_name + ' ' + as_literal(request.key) + as_of(request.as_of);
}
std::string written(const kv::delete_many_command& many, const std::string& op_name) {
  const bool is_all = op_name.ends_with("all keys");
  return op_name + (is_all ? "" : ' ' + as_literal(many.prefix_or_bucket)) + (many.is_confirmed ? " yes" : "");
}
std::string written(const kv::several_keys_command& several, const std::string& op_name) {
  auto line = op_name;
  for (const auto& key : several.keys) line += ' ' + as_literal(key);
  return line + as_of(several.as_of);
}
std::string written(const kv::history_command& history, const std::string& op_name) {
  return op_name + ' ' + as_literal(history.key) + " limit " + std::to_string(history.limit) +
         (history.before ? " before " + std::to_string(*history.before) : "");
}
std::string written(const kv::undo_command& undo, const std::string& op_name) {
  std::string excepted;
  for (const auto& key : undo.excepted) excepted += " except " + as_literal(key);
  for (const auto& prefix : undo.excepted_prefixes) excepted += " except prefix " + as_literal(prefix);
  return op_name + ' ' + as_literal(undo.name) + as_of(undo.as_of) + excepted + (undo.if_absent ? " nx" : "") +
         (undo.shown != timestamp{} ? " shown " + std::to_string(undo.shown.value) : "") + (undo.is_confirmed ? " yes" : "");
}
std::string written(const kv::attach_request& request, const std::string& op_name) {
  return written(static_cast<const kv::set_request&>(request), op_name) + " session";
}

std::string with_number(std::string_view word, std::uint64_t number) { return number == 0 ? "" : std::string(word) + std::to_string(number); }
std::string with_time(std::string_view word, std::int64_t ms) { return ms == 0 ? "" : std::string(word) + written_time(ms); }

std::string written(const kv::watch_command& watch, const std::string& op_name) {
  auto line = op_name + ' ' + as_literal(watch.name);
  if (watch.kind != kv::watched_kind::lock && watch.with_state) line += " state";
  if (watch.from != timestamp{}) line += " from" + as_of(watch.from).substr(std::string_view(" as of").size());
  return line + (watch.with_previous ? " previous" : "") + (watch.latest ? " latest" : "") + with_number(" limit ", watch.limit) +
         with_time(" for ", watch.for_ms);
}
std::string written(const kv::lock_command& lock, const std::string& op_name) {
  return op_name + ' ' + as_literal(lock.name) + (lock.mode == kv::claim_mode::shared ? " shared" : "") + with_number(" of ", lock.places) +
         with_time(" wait ", lock.wait_ms) + with_time(" ex ", lock.expires_ms) + with_time(" delay ", lock.delay_ms) + " note " + as_literal(lock.note);
}
std::string written(const kv::session_command& session, const std::string& op_name) { return op_name + with_time(" ", session.ttl_ms); }
std::string written(const kv::locks_command& locks, const std::string& op_name) {
  return op_name + (locks.prefix.empty() ? "" : ' ' + as_literal(locks.prefix)) + with_number(" limit ", locks.limit) +
         (locks.after.empty() ? "" : " after " + as_literal(locks.after));
}
std::string written(const kv::sessions_command& sessions, const std::string& op_name) {
  return op_name + (sessions.prefix.empty() ? "" : ' ' + as_literal(sessions.prefix));
}
std::string written(const kv::script_command& command, const std::string& op_name) {
  auto line = op_name + ' ' + as_literal(command.file.value_or(command.script.text.str()));
  for (const auto& parameter : command.script.parameters) line += ' ' + as_literal('@' + parameter.name + '=' + parameter.value.str());
  return line;
}
std::string written(const kv::atomic_command& command, const std::string& op_name) {
  const auto inner = [](const auto& request) -> std::string {
    if constexpr (requires { request.token; }) {
      return "require " + as_literal(kv::lock_name(request.key)) + ' ' + std::to_string(request.token.value);
    } else if constexpr (requires { request.row; }) {
      const auto* twin = request.space == kv::durability::ephemeral ? "e" : request.space == kv::durability::etcd ? "etcd " : "";
      return written(request, twin + std::string(request.row.name));
    }
    return {};
  };
  auto line = op_name;
  for (const auto& operation : command.operations) line += ' ' + as_literal(std::visit(inner, operation));
  return line;
}

template <class Request>
std::string written(const Request& request, const std::string& op_name) {
  if constexpr (requires { request.name; }) {
    auto line = op_name + ' ' + as_literal(request.name);
    if constexpr (requires { request.token; }) line += with_number(" ", request.token.value);
    if constexpr (requires { request.expires_ms; }) line += with_time(" ", request.expires_ms);
    return line;
  } else {
    return op_name + ' ' + as_literal(request.key);
  }
}

// A line that means the same.
std::string written(const kv::statement& said) {
  return std::visit(
      [&](const auto& what) -> std::string {
        using what_type = std::decay_t<decltype(what)>;
        if constexpr (std::is_same_v<what_type, kv::commit_step> || std::is_same_v<what_type, kv::rollback_step> ||
                      std::is_same_v<what_type, kv::end_session_command>)
          return said.op_name;
        else
          return written(what, said.op_name);
      },
      said.what);
}

void fuzz_command_line(std::string_view input) {
  constexpr std::uint64_t now_ms = 1'797'907'380'000;
  // Makes the tables of commands, which are no part of what a line costs.
  [[maybe_unused]] static const auto first = kv::parse_line("gte a", now_ms);
  const auto parsed = read_within(statement_bound, input.size(), [&] { return kv::parse_line(input, now_ms); });
  if (const auto* wrong = std::get_if<kv::syntax_error>(&parsed)) {
    KAHUNA_CHECK(wrong->column >= 1 && wrong->column <= input.size() + 1, wrong->column);
    // It goes to a terminal: nothing of the line gets there as it is.
    KAHUNA_CHECK(!wrong->message.empty() && wrong->message.size() < 256, wrong->message.size());
    KAHUNA_CHECK(std::all_of(wrong->message.begin(), wrong->message.end(),
                             [](char c) { return static_cast<unsigned char>(c) >= ' ' && c != 0x7f; }));
    return;
  }
  if (!input.ends_with('\r')) KAHUNA_CHECK(kv::parse_line(std::string(input) + " # comment\r", now_ms) == parsed);
  if (const auto* said = std::get_if<kv::statement>(&parsed)) {
    const auto line = written(*said);
    KAHUNA_CHECK(kv::parse_line(line, now_ms) == parsed, line);
  }
}

std::vector<std::string> command_lines() {
  return {"set a 1",
          "SET services/auth '10.0.0.7:8080' nx ex 60000  # lease",
          R"(eset "a key" `tick \` \x00\xff\n` xx cmp "old" cmprev -1 ex 9ms)",
          "get a at 3",
          "get a b 'c d' as of 1h30m",
          "delete a b",
          "edelete all keys yes",
          "history a limit 3 before 7",
          "locks jobs/ limit 3 after `jobs/a`",
          "sessions services/",
          "get Jürgen as of 2026-12-22T02:43:00.5Z",
          R"(set a "J\u00fcrgen \ud83d\ude00")",
          "eget a as of now",
          "get a as of 1700000000000",
          "exists a",
          "edelete 'a'",
          "extend a -5",
          "extend a 60s cmprev 3",
          "delete a cmprev 3 cmp `old`",
          "add a -5 min 0 max 100",
          R"(atomic "add a -5 min 0" 'eset b "x y" nx' `get c`)",
          R"(eval "RETURN @n" n=1 '@key=a b' none="")",
          "run - n=1",
          "eadd a 9223372036854775807",
          "get by bucket services/auth limit 10 after services/auth/b",
          "get by prefix a",
          "escan by prefix services after \"x\" limit 4294967295",
          "begin locking = optimistic timeout=100ms as of now",
          "commit",
          "keys a limit 3 as of now",
          "buckets",
          "ecount 'a'",
          "ttl a",
          "delete by prefix a/ yes;",
          "set a b ex 1h30m",
          "rollback",
          "set a b nx session",
          "watch a from 1700000000000 previous latest",
          "ewatch by prefix '' state limit 3 for 1m",
          "observe db for 5s",
          "lock db of 3 wait 30s ex 1h delay 5ms note `worker 1`",
          "unlock db 117669005913030658",
          "relock db 117669005913030658 60s",
          "holders db",
          "require db 117669005913030658",
          "session 30s",
          "end session",
          "set a -1.50e-3\r",
          "# nothing",
          "begin " + std::string(2000, '=')};
}

}  // namespace

std::vector<fuzz_target> language_targets() { return {{"command_line", fuzz_command_line, command_lines}}; }

}  // namespace kahuna::fuzz
