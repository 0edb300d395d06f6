// The workload `age`: a session store and work queues, which leave ever more expired and deleted keys behind.
#pragma once

#include "cli/bench/load.hpp"

namespace kahuna::bench {

// Runs bench_options::rounds rounds from `first_round` on. All earlier rounds must have run on the same cluster, and no later
// ones. A round makes 40,000 writes. It runs one kind of operation at a time, so that the nodes' CPU time can be told for each
// kind. A wrong answer counts as the error `internal`.
load_report run_age_load(client::client& client, const bench_options& options);

}  // namespace kahuna::bench
