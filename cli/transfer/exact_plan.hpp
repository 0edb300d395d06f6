// Plans how to make a cluster's keys equal to those of a whole export: `kahuna-cli import FILE exact`. Pure.
//
// Reads the file and the cluster side by side in key order, so memory holds only the differences.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <vector>

#include "cli/transfer/key_lines.hpp"
#include "core/api/operation.hpp"
#include "persistence/backup/difference.hpp"

namespace kahuna::cli {

// Checks that a file is a whole export: keys missing from a partial one would be deleted.
class whole_export_check {
 public:
  std::optional<line_mistake> take(const key_line& line);

  // Call it after the last line. Returns the keys that the export covers, or why it is not whole.
  std::expected<export_mark, std::string> finish() const;

 private:
  std::optional<std::string> last_;  // key
  std::optional<export_mark> mark_;
  std::uint64_t keys_ = 0;
};

// Returns the prefix of all keys that both the export and the command cover; nullopt: there are none.
std::optional<std::string> common_prefix(const std::string& exported, const std::string& wanted);

struct exact_plan {
  std::vector<std::uint64_t> lines{};           // numbers of the lines to import, ascending
  std::vector<kv::delete_request> deletions{};  // each fails if its key has changed
  std::uint64_t added = 0;                      // lines whose keys the cluster lacks
  std::uint64_t equal = 0;
  std::uint64_t expired = 0;      // expired lines; their keys stay as they are
  std::uint64_t of_sessions = 0;  // keys of sessions, which stay

  bool is_empty() const { return lines.empty() && deletions.empty(); }
};

// Returns a line of the file as plan_exactly() takes it, with its number in the place of the revision.
kv::listed_key listed_line(std::uint64_t number, const key_line& line);

// Errors: those of the sources.
result<exact_plan> plan_exactly(backup::key_source lines, backup::key_source cluster, std::uint64_t now_ms);

}  // namespace kahuna::cli
