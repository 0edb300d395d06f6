// The functions that serve the rows of routes.hpp: on the server's thread, without blocking, with one answer.
#pragma once

#include "ports/api/call.hpp"

namespace kahuna::ports::api {

// keys.cpp
void serve_get(const call_pointer& call);
void serve_head(const call_pointer& call);
void serve_put(const call_pointer& call);
void serve_patch(const call_pointer& call);
void serve_delete(const call_pointer& call);
// lists.cpp
void serve_list(const call_pointer& call);
// commands.cpp
void serve_history(const call_pointer& call);
void serve_command(const call_pointer& call);
void serve_status(const call_pointer& call);
// watches.cpp
void serve_watch(const call_pointer& call);
// transactions.cpp
void serve_transaction(const call_pointer& call);
// scripts.cpp
void serve_script(const call_pointer& call);
// locks.cpp
void serve_lock(const call_pointer& call);
void serve_relock(const call_pointer& call);
void serve_unlock(const call_pointer& call);
void serve_holders(const call_pointer& call);
void serve_locks(const call_pointer& call);
// sessions.cpp
void serve_new_session(const call_pointer& call);
void serve_renewal(const call_pointer& call);
void serve_session_end(const call_pointer& call);
void serve_sessions(const call_pointer& call);

}  // namespace kahuna::ports::api
