// Functions that store arguments in commands, for the rows of command_table.cpp.
//
// Most return a taker for a field of the command, such as text(&kv::lock_command::note, "a note").
#pragma once

#include <cstdint>
#include <limits>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <variant>

#include "client/shell/language/argument_reader.hpp"
#include "client/shell/language/command_table.hpp"

namespace kahuna::shell {

// Returns the draft's command, which has this type. A set with `session` counts as a set.
template <class Command>
Command& command_in(command_draft& draft) {
  if constexpr (std::is_same_v<Command, operator_command>)
    return std::get<operator_command>(draft.what);
  else if constexpr (std::is_same_v<Command, kv::set_request>)
    return *kv::set_of(std::get<kv::command>(draft.what));
  else
    return std::get<Command>(std::get<kv::command>(draft.what));
}

// `take` puts the argument into the field, and creates an optional one.
template <class Command, class Field, class Take>
argument_taker into(Field Command::* field, Take take) {
  return [field, take](argument_reader& in, command_draft& draft) {
    auto& place = command_in<Command>(draft).*field;
    if constexpr (requires { place.emplace(); })
      return take(in, place.emplace());
    else
      return take(in, place);
  };
}

// Also sets draft.key.
template <class Command>
argument_taker key(std::string Command::* field) {
  return [field](argument_reader& in, command_draft& draft) {
    auto& name = command_in<Command>(draft).*field;
    if (!in.take_text("a key", name)) return false;
    draft.key = name;
    return true;
  };
}

template <class Command, class Field>
argument_taker text(Field Command::* field, std::string_view what) {
  return into(field, [what](argument_reader& in, std::string& place) { return in.take_text(what, place); });
}

template <class Command, class Field>
argument_taker value(Field Command::* field) {
  return into(field, [](argument_reader& in, shared_bytes& place) {
    std::string bytes;
    if (!in.take_text("a value", bytes)) return false;
    place = shared_bytes(std::move(bytes));
    return true;
  });
}

template <class Command>
argument_taker flag(bool Command::* field) {
  return into(field, [](argument_reader&, bool& place) {
    place = true;
    return true;
  });
}

// argument_reader::take_number() or take_time().
using number_step = bool (argument_reader::*)(std::string_view, std::int64_t&, std::int64_t, std::int64_t);

template <class Command, class Field>
argument_taker measure(number_step step, Field Command::* field, std::string_view what, std::int64_t low, std::int64_t high) {
  return into(field, [step, what, low, high](argument_reader& in, auto& place) {
    std::int64_t number = 0;
    if (!(in.*step)(what, number, low, high)) return false;
    if constexpr (std::is_same_v<decltype(place), timestamp&>)
      place = timestamp{static_cast<std::uint64_t>(number)};
    else
      place = static_cast<std::remove_reference_t<decltype(place)>>(number);
    return true;
  });
}

template <class Command, class Field>
argument_taker number(Field Command::* field, std::string_view what, std::int64_t low = argument_reader::lowest,
                      std::int64_t high = argument_reader::highest) {
  return measure(&argument_reader::take_number, field, what, low, high);
}

template <class Command, class Field>
argument_taker time(Field Command::* field, std::string_view what, std::int64_t low = argument_reader::lowest,
                    std::int64_t high = argument_reader::highest) {
  return measure(&argument_reader::take_time, field, what, low, high);
}

bool take_as_of(argument_reader& in, command_draft& draft);
// Takes the moment after which a watch begins.
bool take_from(argument_reader& in, command_draft& draft);

// Takes the prefix of the keys to delete; never all keys.
bool take_prefix_to_delete(argument_reader& in, command_draft& draft);

// Takes what `undo` restores, and the moment.
argument_taker take_undone(std::string_view what);
bool take_shown(argument_reader& in, command_draft& draft);
bool take_excepted(argument_reader& in, command_draft& draft);

bool take_locking(argument_reader& in, command_draft& draft);

// Attaches a set to the shell's session.
bool attach_to_session(argument_reader& in, command_draft& draft);

// For operators: nodes, NODE=HOST:PORT, HOST:PORT, limits of history, and the placement of leaders.
argument_taker node(std::string operator_command::* field);
argument_taker member(std::string operator_command::* field);
bool take_address(argument_reader& in, command_draft& draft);
bool take_mode(argument_reader& in, command_draft& draft);
bool take_history_age(argument_reader& in, command_draft& draft);
bool take_history_revisions(argument_reader& in, command_draft& draft);
// Takes the prefix of a rule of history, and its time. The other two add their options to that rule.
bool take_history_rule(argument_reader& in, command_draft& draft);
bool take_rule_revisions(argument_reader& in, command_draft& draft);
bool let_history_give_way(argument_reader& in, command_draft& draft);
bool omit_rule_from_backups(argument_reader& in, command_draft& draft);
bool take_leader_choice(argument_reader& in, command_draft& draft);
bool take_leader_zone(argument_reader& in, command_draft& draft);

// Takes the user or role of an order. `what`: "the name of a user".
argument_taker subject(std::string_view what);
// Takes the rates of `user limit`.
bool take_limits(argument_reader& in, command_draft& draft);
// Takes everything after `grant` or `revoke`.
bool take_grants(argument_reader& in, command_draft& draft);

bool take_topic(argument_reader& in, command_draft& draft);

}  // namespace kahuna::shell
