// Lets a program end by signals when it is the first process of a container.
#pragma once

namespace kahuna::client {

// The kernel drops the signals that process 1 does not handle. This makes SIGTERM, SIGINT and SIGHUP end it with the status
// 128 + signal, until it installs handlers of its own. Does nothing in other processes.
void end_by_signals_as_first_process();

}  // namespace kahuna::client
