// The properties of an operation: one row for each request struct. Metrics, retries, refusals by full disks, the client and the
// shell use it; tests/unit/client/shell/operation_row_test.cpp checks all. A request whose level depends on its fields has
// `level()`.
#pragma once

#include <algorithm>
#include <string_view>

#include "core/base/format_level.hpp"

namespace kahuna::kv {

struct operation_row {
  std::string_view name;                    // in metrics and the shell; never changed
  bool is_write = false;                    // can change one key; the answer has `is_done()`
  bool adds_data = false;                   // writes a persistent value: refused by full disks
  format_level level = format_level_first;  // the oldest one that knows it
  bool is_claim = false;                    // can change a lock's holders; identified, so it may be repeated
};

// Introduced conditions for `delete` and `extend`.
inline constexpr format_level format_level_of_conditions = 3;

// Introduced restored versions, extensions as changes, and partition modes, for backups.
inline constexpr format_level format_level_of_backups = 5;

// Introduced the digests of requests in the request window, commits with receipts, whole transactions, and the lower bound of
// `add`.
inline constexpr format_level format_level_of_receipts = 6;

// Introduced lists with an end or in reverse order, and `require` among the operations of a step.
inline constexpr format_level format_level_of_ranges = 7;

// A request's own level() counts its fields, and may be that of the request which it extends.
template <class Request>
format_level level_needed_by([[maybe_unused]] const Request& request) {
  auto needed = format_level_first;
  if constexpr (requires { Request::row.level; }) needed = Request::row.level;
  if constexpr (requires { request.level(); }) needed = std::max(needed, request.level());
  return needed;
}

}  // namespace kahuna::kv
