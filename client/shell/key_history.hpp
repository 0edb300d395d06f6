// `history`: the past changes of a key, read through a watch.
#pragma once

#include "client/client.hpp"
#include "client/shell/language/command_language.hpp"
#include "client/shell/output/output.hpp"

namespace kahuna::shell {

// Waits for the answer. `meter` counts the changes as they are read; nullptr: nothing does.
outcome read_history(client::client& connection, const kv::history_command& wanted, result_meter* meter = nullptr);

}  // namespace kahuna::shell
