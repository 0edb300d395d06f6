// Formats the lists of locks and sessions, as text and as JSON (docs/reference/json.md).
#pragma once

#include <string>
#include <vector>

#include "client/coordination_lists.hpp"
#include "messages/json/bytes.hpp"

namespace kahuna::shell {

// One line for each holder and each waiting claim, beginning with the lock's name.
std::string lock_lines(const client::lock_list& list);
void put_locks(json::value& object, const client::lock_list& list);

// One line for each session, key and lock, beginning with the session's id.
std::string session_lines(const std::vector<client::listed_session>& sessions);
void put_sessions(json::value& object, const std::vector<client::listed_session>& sessions);

}  // namespace kahuna::shell
