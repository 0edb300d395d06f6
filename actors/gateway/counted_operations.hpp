// What a client's request adds to the activity of the cluster (core/base/activity.hpp). Pure.
#pragma once

#include <cstdint>

#include "core/api/operation.hpp"
#include "core/api/request_summary.hpp"
#include "core/base/activity.hpp"

namespace kahuna::actors {

// Counts each operation on a key or lock, each list, and each Redis command, also inside a transaction. Leaves out watches, and
// what clients send by themselves, such as renewals of sessions.
operation_counts operations_asked(const kv::operation& op, const kv::request_summary& summary);

// `attempt`: which of the client's attempts this is, from 1.
operation_counts operations_failed(const operation_counts& asked, errc why, std::uint32_t attempt);
operation_counts operations_answered(const operation_counts& asked, const kv::operation_response& response,
                                     std::uint32_t attempt);

// Whether it answers a script that has failed, or Redis commands that have all failed.
bool carries_only_errors(const kv::operation_response& response);

}  // namespace kahuna::actors
