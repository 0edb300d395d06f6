// The answers to `eval`, `run` and `atomic` as text. messages/json/transactions.hpp has their JSON. Pure.
#pragma once

#include <optional>
#include <string>

#include "client/shell/output/output.hpp"

namespace kahuna::shell {

// Returns the answer's line without its time: `committed [1, "a"]`. Requires that the script is valid and has not failed.
std::string script_line(const kv::script_response& response);

// Returns the result of a committed script alone: a string's bytes, nothing for null, and otherwise JSON. nullopt: there is
// none.
std::optional<std::string> raw_result(const kv::script_response& response);

// Points at the place of an error in the script's text, as format_caret() does; "": there is no such place.
std::string script_caret(const script_answer& given);

// Returns a line for each operation of a committed transaction, or else the line of the write that was refused.
std::string atomic_lines(const atomic_answer& given, bool is_coloured);

}  // namespace kahuna::shell
