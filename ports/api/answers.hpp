// Converts outcomes to the shell's JSON (docs/reference/json.md) and HTTP's statuses.
#pragma once

#include <optional>
#include <string>

#include "client/shell/output/output.hpp"
#include "ports/api/call.hpp"

namespace kahuna::ports::api {

// Leaves out `op` and `elapsed_ms`. `key`, `lock`: the subject.
json::value json_of_outcome(shell::outcome what, std::optional<std::string> key = {}, std::optional<std::string> lock = {});

// Answers with 200, or an error's status.
void answer_outcome(const call_pointer& call, std::optional<std::string> key, shell::outcome what);

}  // namespace kahuna::ports::api
