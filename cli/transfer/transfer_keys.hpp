// `kahuna-cli export` and `kahuna-cli import`: copy all keys out of or into a cluster, as JSON lines (key_lines.hpp). An
// import also reads the files of other programs (formats/whole_file.hpp).
//
// Both show their progress if standard error is a terminal. If stopped (Ctrl-C, SIGTERM, a lasting error), they print the
// command that continues.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>

#include "cli/shell_names.hpp"
#include "cli/transfer/formats/file_format.hpp"
#include "client/client.hpp"
#include "client/shell/language/command_language.hpp"
#include "core/base/errc.hpp"

namespace kahuna::cli {

struct export_command {
  kv::list_command what;              // which keys, as of which moment; default: now
  std::uint64_t from_line = 1;        // first line of the file to which the output is appended
  std::string program{"kahuna-cli"};  // with its options, for the command that continues
  bool is_env = false;                // writes NAME=VALUE instead of JSON
  bool is_anyway = false;             // also values that a shell would run
};

struct import_command {
  std::string path;  // empty: standard input
  kv::durability space = kv::durability::persistent;
  std::uint64_t from_line = 1;  // in a file that is read as a whole, it counts keys
  bool is_only_absent = false;  // existing keys stay as they are
  std::string prefix{};         // ignores keys without it
  std::string under{};          // is put in front of each key, after `prefix` has selected it
  reading_options reading{};
  bool is_preview = false;  // nothing is written
  bool is_anyway = false;   // the input may be empty, or a part of an export
  // Makes the cluster's keys equal to the file's, which must be a whole export: other keys are deleted. `is_confirmed`: without
  // asking.
  bool is_exact = false;
  bool is_confirmed = false;
  std::function<bool(const std::string& question)> confirm{};  // empty: no terminal
  std::string program{"kahuna-cli"};
};

// The result, as text for standard error.
struct transfer_report {
  std::string summary;
  bool is_complete = false;
};

// Writes one consistent read to standard output, in key order. Memory holds two pages per partition, or the
// whole of a .env file.
transfer_report export_keys(client::client& connection, const export_command& order);

// Sets many keys at a time, except those already expired by the cluster's clock. Retries errors that may pass; others end the
// import (import_tracker.hpp).
transfer_report import_keys(client::client& connection, const import_command& order);

// Prints the keys that import_keys() would set. It needs no cluster. Requires that the import is not exact.
transfer_report preview_import(const import_command& order);

}  // namespace kahuna::cli
