// The properties of an operation: one row for each request struct. Metrics, retries, refusals by full disks, the client and the
// shell use it; tests/unit/client/shell/operation_row_test.cpp checks all.
#pragma once

#include <string_view>

#include "core/base/format_level.hpp"

namespace kahuna::kv {

struct operation_row {
  std::string_view name;                  // in metrics and the shell; never changed
  bool is_write = false;                  // can change one key; the answer has `is_done()`
  bool adds_data = false;                 // writes a persistent value: refused by full disks
  format_level level = format_level_min;  // the lowest of a cluster that may get it
  bool is_claim = false;                  // can change a lock's holders; identified, so it may be repeated
};

}  // namespace kahuna::kv
