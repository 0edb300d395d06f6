// Writes a stack trace to standard error when the node crashes.
#pragma once

namespace kahuna::node {

// Writes the callers of the calling function. The process must be about to end: it is ended with `status` if this hangs.
void write_stack_trace(int status);

// From now on, a signal that a defect causes, such as SIGSEGV, writes a stack trace before it ends the process.
void trace_fatal_signals();

}  // namespace kahuna::node
