// Maps answers to exit statuses for scripts. Pure.
#pragma once

#include "client/shell/language/shell_language.hpp"
#include "client/shell/output/output.hpp"

namespace kahuna::shell {

// Whether the answer is negative: `not set`, `not found`, `busy`, `not held`, `free` and similar, or a `status` with unserved
// partitions. Errors do not count.
bool is_no(const outcome& what);

// Whether the command has not done its job, although it was answered: a write was refused, a lock is not had, or the cluster is
// impaired.
bool is_refusal(const request& asked, const outcome& what);

// Whether an `undo` has differences to write, and lacks the consent.
bool lacks_consent(const request& asked, const outcome& what);

// Whether a script has thrown or rolled back, or `atomic` has not committed. Such an answer is negative too.
bool is_uncommitted(const outcome& what);

// Whether the answer is one value, which scripts may want alone (output_style::is_raw).
bool has_one_value(const request& asked);

// Whether a write in a transaction was not done: its condition does not hold, or there was nothing to extend. Deleting an
// absent key counts as done, unless the command requires the key, as in the client library's commits.
bool is_refused_write(const request& asked, const outcome& what);

// Whether no partition has a leader, or is about to get one by a planned change.
bool serves_nothing(const client::cluster_overview& overview);

}  // namespace kahuna::shell
