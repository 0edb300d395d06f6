// Runs one command, from its text to its answer, for callers without a terminal, such as the HTTP API:
//
//   submit_command(connection, "get by bucket services/auth", {.self = "ann"},
//                  [](const command_reply& reply) { send(reply.json()); });
//
// 1. The text is a line of the shell (shell_language.hpp), or a JSON request (json_request.hpp): {"command":["get","a"]}.
// 2. Nothing blocks. `done` runs once, on a thread of the client's or before submit_command() returns, and must not block. Only
// `history` and new passwords use a thread, which ends with its answer.
// 3. Answers and errors have the fields of the shell's --format json (docs/reference/json.md).
// 4. Commands that need an interactive shell are refused with invalid_argument: begin, commit, rollback, require, watch,
// observe, session, end session, a set with session, a lock without ex, unlock without a token, clear and exit. The same
// applies to a deletion of many keys without `yes`, and to `run`: no file is ever read.
// 5. Lists are held in memory, so servers should limit their size by `keys_max` and `meter`.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "client/client.hpp"
#include "client/shell/output/output.hpp"
#include "messages/json/bytes.hpp"

namespace kahuna::shell {

struct single_command_options {
  std::string self{};  // the client's user; "" on an open cluster
  std::uint32_t keys_max =
      0;  // the longest list that a command without a limit returns, with a note if more follow; 0: no bound
  bool is_read_only = false;  // commands that could change something are refused with permission_denied
  std::shared_ptr<result_meter>
      meter{};  // counts the answer while it is built, and the memory of a thread; nullptr: nothing does
};

struct command_reply {
  answer given;
  json::value id = nullptr;  // of the JSON request, if it has one

  std::optional<errc> failure() const;
  // Whether the answer is negative: not found, not set, busy (conditions.hpp). Errors do not count.
  bool is_no() const;
  json::value json() const;  // one object
  std::string text() const;  // as the console shows it, uncoloured
};

// The connection must outlive the call of `done`.
void submit_command(client::client& connection, std::string_view text, const single_command_options& options,
                    std::function<void(const command_reply&)> done);

// The same, but waits.
command_reply run_command(client::client& connection, std::string_view text, const single_command_options& options = {});

}  // namespace kahuna::shell
