// Lists a client's writes and locks for the audit log. Called only if writes are audited (audit::takes_writes). Pure.
#pragma once

#include <vector>

#include "core/api/request_summary.hpp"
#include "core/base/audit.hpp"

namespace kahuna::actors {

// Returns what an operation wrote, by its answer: key, revision and stamp, never a value; for locks, their names, and whether
// they were granted, released or extended. A transaction's writes are noted when they are answered, and its commit separately;
// both name the transaction, since uncommitted writes never take effect.
//
// If the answer leaves the outcome open (is_outcome_unknown), the events say so, and what was requested.
std::vector<audit_event> writes_of(const kv::operation& op, const kv::request_summary& summary,
                                   const kv::operation_response& response);

}  // namespace kahuna::actors
