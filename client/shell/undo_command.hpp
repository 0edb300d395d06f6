// `undo`: shows the differences from a former moment, and restores that state after a confirmation.
#pragma once

#include <optional>
#include <ostream>
#include <string>

#include "client/client.hpp"
#include "client/shell/language/command_language.hpp"
#include "client/shell/language/shell_language.hpp"
#include "client/shell/output/output.hpp"
#include "messages/json/bytes.hpp"

namespace kahuna::shell {

// Waits for the answers.
outcome undo(client::client& connection, const kv::undo_command& wanted, result_meter* meter = nullptr);

// Returns the question for a user who was shown the differences; nullopt: there is nothing to write, or it was written.
std::optional<std::string> question_about(const undo_answer& shown);

// Returns the command that writes the shown differences. Requires that `shown` answered `asked`.
request confirmed(const request& asked, const undo_answer& shown);

// "+ a new\n", "~ a old → new\n" or "- a old\n" for each difference.
std::string lines_of(const change_plan& plan);
void put_plan(json::value& object, const undo_answer& told);

// These write the same text as lines_of() and format_answer(), without holding it in memory. An error means that differences
// are missing in it. print_undo() requires an undo_answer.
std::optional<error> print_lines(std::ostream& out, const change_plan& plan);
std::optional<error> print_undo(std::ostream& out, answer given, const output_style& style, const json::value& id);

}  // namespace kahuna::shell
