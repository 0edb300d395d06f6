#include "client/shell/language/argument_setters.hpp"

#include <optional>

#include "client/shell/language/access_arguments.hpp"
#include "client/shell/language/command_help.hpp"
#include "client/shell/output/output.hpp"
#include "core/base/text/ascii.hpp"
#include "core/base/text/units.hpp"
#include "core/routing/addressing.hpp"
#include "core/routing/history_rules.hpp"

namespace kahuna::shell {

namespace {

// Raw words may have characters that move a terminal's cursor.
std::string shown_raw(std::string_view text) { return escape_text(shown(text)); }

// `written`: the word at `column`, which contains the address after `offset` bytes.
bool check_address(argument_reader& in, const std::string& address, const std::string& written, std::size_t column,
                   std::size_t offset) {
  if (routing::parse_endpoint(address)) return true;
  const auto why = routing::why_no_endpoint(address);
  if (why.ends_with("65535")) return in.fail(column, "expected a port from 1 to 65535 in " + shown_raw(written));
  return in.fail(column + offset, shown_raw(address) + ' ' + why);
}

}  // namespace

bool take_as_of(argument_reader& in, command_draft& draft) {
  moment when;
  const auto column = in.here().column;
  if (!in.take_moment(when)) return false;
  if (in.author() == line_author::person && when.stamp != timestamp{} && is_before_2000(when))
    return in.fail(column, std::string(before_2000_words));
  auto& command = std::get<kv::command>(draft.what);
  std::visit(
      [&](auto& what) {
        if constexpr (requires { what.as_of; }) what.as_of = when.stamp;
        if constexpr (requires { what.is_as_of_now; }) what.is_as_of_now = when.is_now;
      },
      command);
  // A bucket is always read as of one moment.
  if (auto* list = std::get_if<kv::list_command>(&command)) list->is_as_of_now = when.is_now && list->is_scan;
  return true;
}

bool take_from(argument_reader& in, command_draft& draft) {
  moment when;
  if (!in.take_moment(when)) return false;
  command_in<kv::watch_command>(draft).from = when.stamp;
  return true;
}

bool take_prefix_to_delete(argument_reader& in, command_draft& draft) {
  const auto column = in.here().column;
  auto& prefix = command_in<kv::delete_many_command>(draft).prefix_or_bucket;
  if (!in.take_text("a prefix", prefix)) return false;
  // Probably an undefined variable in a script.
  return !prefix.empty() ||
         in.fail(column, "an empty prefix means every key; if you want to delete all keys, write: delete all keys");
}

argument_taker take_undone(std::string_view what) {
  return [what](argument_reader& in, command_draft& draft) {
    auto& command = command_in<kv::undo_command>(draft);
    if (!in.take_text(what, command.name)) return false;
    if (command.kind == kv::watched_kind::key) draft.key = command.name;
    moment when;
    const auto column = in.here().column;
    if (!in.skip("as") || !in.skip("of")) return in.fail_expecting("as of MOMENT");
    if (!in.take_moment(when)) return false;
    if (when.is_now) return in.fail(column, "undo needs a former moment, such as 10m (ago)");
    if (is_before_2000(when)) return in.fail(column, std::string(before_2000_words));
    command.as_of = when.stamp;
    return true;
  };
}

bool take_shown(argument_reader& in, command_draft& draft) {
  moment when;
  if (!in.take_moment(when)) return false;
  command_in<kv::undo_command>(draft).shown = when.stamp;
  return true;
}

bool take_excepted(argument_reader& in, command_draft& draft) {
  auto& command = command_in<kv::undo_command>(draft);
  // A key may be named `prefix`. Then the command ends after it, or has another option there.
  const auto is_prefix = [&] {
    if (!in.is_keyword("prefix")) return false;
    const auto next = in.next();
    const auto word = next.kind == token_kind::word ? to_lower(next.text) : "";
    return next.kind != token_kind::end && word != "yes" && word != "preview" && word != "shown" && word != "except" &&
           word != "nx";
  };
  for (bool has_more = true; has_more; has_more = in.skip("except")) {
    const bool is_taken = is_prefix() && in.skip("prefix") ? in.take_text("a prefix", command.excepted_prefixes.emplace_back())
                                                           : in.take_text("a key", command.excepted.emplace_back());
    if (!is_taken) return false;
  }
  return true;
}

bool take_locking(argument_reader& in, command_draft& draft) {
  const bool is_optimistic = in.skip("optimistic");
  if (!is_optimistic && !in.skip("pessimistic")) return in.fail_expecting("optimistic or pessimistic");
  command_in<kv::begin_command>(draft).locking = is_optimistic ? kv::locking_mode::optimistic : kv::locking_mode::pessimistic;
  return true;
}

bool attach_to_session(argument_reader&, command_draft& draft) {
  kv::attach_request attached;
  static_cast<kv::set_request&>(attached) = std::move(command_in<kv::set_request>(draft));
  draft.what = kv::command(std::move(attached));
  return true;
}

argument_taker node(std::string operator_command::* field) {
  return into(field, [](argument_reader& in, std::string& place) { return in.take_raw("the name of a node", place); });
}

argument_taker member(std::string operator_command::* field) {
  return [field](argument_reader& in, command_draft& draft) {
    constexpr std::string_view form = "NODE=HOST[:PORT]";
    const auto column = in.here().column;
    std::string written;
    if (!in.take_raw(form, written)) return false;
    const auto equals = written.find('=');
    if (equals == std::string::npos || equals == 0 || equals + 1 == written.size() || written[equals + 1] == ':')
      return in.fail(column, "expected " + std::string(form) + ", found " + shown_raw(written));
    auto& command = command_in<operator_command>(draft);
    auto& name = command.*field;
    name = written.substr(0, equals);
    command.address = routing::with_usual_port(written.substr(equals + 1));
    if (!routing::is_node_name(name))
      return in.fail(column, "a node's name is 1 to 64 letters, digits, '-', '_' or '.', not " + shown_raw(name));
    return check_address(in, command.address, written, column, equals + 1);
  };
}

bool take_address(argument_reader& in, command_draft& draft) {
  const auto column = in.here().column;
  auto& address = command_in<operator_command>(draft).address;
  return in.take_raw("HOST:PORT", address) && check_address(in, address, address, column, 0);
}

bool take_mode(argument_reader& in, command_draft& draft) {
  const bool is_read_only = in.skip(kv::to_string(kv::partition_mode::read_only));
  if (!is_read_only && !in.skip(kv::to_string(kv::partition_mode::open))) return in.fail_expecting("read-only or open");
  command_in<operator_command>(draft).mode = is_read_only ? kv::partition_mode::read_only : kv::partition_mode::open;
  return true;
}

namespace {

bool take_age_limit(argument_reader& in, std::string_view form, std::int64_t least_ms, std::uint64_t& age_ms) {
  const auto text = in.time_text();
  if (const auto why = why_age_needs_unit(text)) return in.fail(in.here().column, "the time " + shown(text) + ' ' + *why);
  const auto time_ms = parse_duration_ms(text);
  if (!time_ms || *time_ms < least_ms) return in.fail_expecting_time(form);
  age_ms = static_cast<std::uint64_t>(*time_ms);
  in.skip_time();
  return true;
}

// Whether a rule begins with its time. The system's shell leaves out an empty variable that was meant as the prefix.
bool is_prefix_missing(const argument_reader& in) {
  if (in.here().kind != token_kind::word) return false;
  const auto after = in.next();
  if (after.kind != token_kind::word || to_lower(after.text) != "revisions") return false;
  return in.is_keyword("forever") || is_time_with_unit(in.here().text);
}

// Says what was probably meant by a prefix that names a setting or has a wildcard. Returns "" for any other prefix.
std::string doubt_about_rule_prefix(const std::string& prefix, bool is_quoted) {
  const auto word = is_quoted ? "" : to_lower(prefix);
  const auto taken =
      "to use " + shown_raw(prefix) + " as a prefix, put it in quotes; for the keys without a rule, write: cluster set ";
  if (word == "age" || word == "max-age") return taken + "history-max-age TIME";
  if (word == "revisions" || word == "max-revisions") return taken + "history-max-revisions N";
  if (!prefix.ends_with('*')) return {};
  const std::string literal = "the * in a prefix is no wildcard, and matches only itself; ";
  if (prefix == "*") return literal + "for the keys without a rule, write: cluster set history-max-age TIME";
  return literal + "for all keys that start with " + shown_raw(prefix.substr(0, prefix.size() - 1)) + ", leave it out";
}

// Returns advice on a prefix that has no time after it, from a semicolon on, or "".
std::string advice_on_lone_prefix(const std::string& prefix) {
  const auto word = to_lower(prefix);
  if (word == "forever" || word == "off" || is_time_with_unit(prefix))
    return "; " + shown_raw(prefix) + " is taken for the prefix, so name a prefix before it, or for the keys without a rule " +
           "write: cluster set history-max-age " + shown_raw(prefix);
  if (!prefix.contains(' ')) return {};
  return "; all of " + quote(prefix) + " is taken for the prefix, so put the time outside of the quotes";
}

}  // namespace

// For both limits, 0 and "off" mean no limit.
bool take_history_age(argument_reader& in, command_draft& draft) {
  auto& history = command_in<operator_command>(draft).history;
  auto& age_ms = history.age_ms_max.emplace(0);
  if (in.is_keyword("forever")) history.may_give_way = false;
  return in.skip("off") || in.skip("forever") || take_age_limit(in, "a time such as 30d, forever or off", 0, age_ms);
}

bool let_history_give_way(argument_reader&, command_draft& draft) {
  auto& history = command_in<operator_command>(draft).history;
  if (history.rules.empty())
    history.may_give_way = true;
  else
    history.rules.back().may_give_way = true;
  return true;
}

bool take_history_revisions(argument_reader& in, command_draft& draft) {
  auto& revisions = command_in<operator_command>(draft).history.revisions_max.emplace(0);
  std::int64_t number = 0;
  if (!in.skip("off") && !in.take_number("a number of revisions, or off", number, 0)) return false;
  revisions = static_cast<std::uint64_t>(number);
  return true;
}

bool take_history_rule(argument_reader& in, command_draft& draft) {
  auto& command = command_in<operator_command>(draft);
  const auto column = in.here().column;
  std::string prefix;
  if (is_prefix_missing(in))
    return in.fail_expecting("a prefix", "; if that is the prefix, put it in quotes, or write forever after it");
  const bool is_quoted = in.here().kind == token_kind::quoted;
  if (!in.take_text("a prefix", prefix)) return false;
  if (auto why = routing::why_no_rule_prefix(prefix)) return in.fail(column, std::move(*why));
  if (in.skip("off")) {
    command.removed_rule = std::move(prefix);
    return in.is_at_end() || in.fail_expecting("end of line", "; off removes the rule, and forever keeps all history");
  }
  if (auto doubt = doubt_about_rule_prefix(prefix, is_quoted); !doubt.empty()) return in.fail(column, std::move(doubt));
  auto& rule = command.history.rules.emplace_back();
  rule.prefix = std::move(prefix);
  if (in.skip("forever") || in.is_keyword("revisions")) return true;
  // A time of 0 could be meant as no history, or as no limit.
  if (take_age_limit(in, "a time such as 1h, forever, revisions N or off", 1, rule.age_ms_max)) return true;
  const bool is_time_missing = in.is_at_end() || in.is_keyword("no");
  return is_time_missing && in.fail(in.failure().column, in.failure().message + advice_on_lone_prefix(rule.prefix));
}

bool take_rule_revisions(argument_reader& in, command_draft& draft) {
  std::int64_t number = 0;
  if (!in.take_number("a number of revisions", number, 1)) return false;
  command_in<operator_command>(draft).history.rules.back().revisions_max = static_cast<std::uint64_t>(number);
  return true;
}

bool omit_rule_from_backups(argument_reader&, command_draft& draft) {
  command_in<operator_command>(draft).history.rules.back().is_in_backups = false;
  return true;
}

bool take_leader_choice(argument_reader& in, command_draft& draft) {
  using routing::leader_choice;
  constexpr std::pair<std::string_view, leader_choice> choices[] = {
      {"auto", leader_choice::automatic}, {"spread", leader_choice::spread}, {"gather", leader_choice::gather}};
  for (const auto& [word, choice] : choices) {
    if (!in.skip(word)) continue;
    command_in<operator_command>(draft).leaders = choice;
    return true;
  }
  return in.fail_expecting("auto, spread or gather");
}

bool take_leader_zone(argument_reader& in, command_draft& draft) {
  constexpr std::string_view what = "the name of a zone, or off";
  auto& zone = command_in<operator_command>(draft).leader_zone.emplace();
  if (in.here().kind == token_kind::quoted) return in.take_text(what, zone);
  return in.skip("off") || in.take_raw(what, zone);
}

argument_taker subject(std::string_view what) {
  return [what](argument_reader& in, command_draft& draft) {
    auto& order = std::get<access_order>(draft.what);
    if (!take_access_name(in, what, order.name)) return false;
    std::visit(
        [&](auto& change) {
          if constexpr (requires { change.name; }) change.name = order.name;
        },
        order.what);
    return true;
  };
}

bool take_limits(argument_reader& in, command_draft& draft) {
  return take_rates(in, std::get<access::set_limits>(std::get<access_order>(draft.what).what).limits);
}

bool take_grants(argument_reader& in, command_draft& draft) { return take_rights(in, std::get<access_order>(draft.what)); }

bool take_topic(argument_reader& in, command_draft& draft) {
  const auto column = in.here().column;
  auto& topic = std::get<shell_command>(draft.what).topic;
  while (!in.is_at_end()) {
    std::string word;
    const bool is_quoted = in.here().kind == token_kind::quoted;
    if (!(is_quoted ? in.take_text("a command", word) : in.take_raw("a command", word))) return false;
    topic += (topic.empty() ? "" : " ") + to_lower(word);
  }
  return !help_on(topic).empty() || in.fail(column, "there is no command or topic " + shown_raw(topic) + "; help lists all");
}

}  // namespace kahuna::shell
