// What the shell and the HTTP API have in common for scripts and for transactions in one request. Pure.
#pragma once

#include <optional>
#include <vector>

#include "core/api/transaction_operation.hpp"
#include "core/base/errc.hpp"
#include "core/base/memory_claim.hpp"

namespace kahuna::shell {

bool has_writes(const std::vector<kv::step_operation>& operations);
// Whether any branch has a write.
bool has_writes(const kv::script_step& script);

// These count the results of an answer that has arrived. If the meter has no room, they return its error, unless writes were
// committed: an error would deny that, so the answer loses its results instead. Small results are never refused.
std::optional<error> count_results(result_meter& meter, const std::vector<kv::step_operation>& operations,
                                   kv::run_and_commit_response& response);
std::optional<error> count_results(result_meter& meter, const kv::script_step& script, kv::script_response& response);

}  // namespace kahuna::shell
