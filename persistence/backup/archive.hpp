// A folder of backups: full ones, and files of changes, each of which continues where the previous file ended. Pure.
//
// A moment is restored from the last full backup before it and the changes up to it. So a full backup is deleted only together
// with all changes that follow it.
//
// A folder has the backups of one cluster. A later cluster may continue it only if the newest of them was restored into it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "persistence/backup/backup_file.hpp"

namespace kahuna::backup {

struct archived_file {
  std::string name{};  // without its folder
  file_head head{};
  std::uint64_t bytes = 0;
  // Of a file from a pipe, which can be read only once: returns the next bytes from this offset on, and none at the end.
  std::function<result<std::string>(std::uint64_t at)> content{};
};

// Moments that can be restored: `from`, and everything up to `upto`.
struct covered_span {
  timestamp from{};
  timestamp upto{};

  friend bool operator==(const covered_span&, const covered_span&) = default;
};

class archive {
 public:
  archive() = default;
  explicit archive(std::vector<archived_file> files);

  const std::vector<archived_file>& files() const { return files_; }  // by their moments

  // Returns the files from which the moment is restored, the full backup first; 0: the latest one. Error: invalid_argument, if
  // the moment is not covered or not unique. Without a moment it is also an error if some file is newer than the result, or
  // from another cluster.
  result<std::vector<std::size_t>> files_for(timestamp as_of) const;
  // Returns the position in such a chain of the file whose users and settings apply to the moment. It is the first one that
  // ends at or after the moment, since an earlier one could have rights that had been revoked by then.
  std::size_t position_of(const std::vector<std::size_t>& chain, timestamp as_of) const;

  // Returns the files of changes that lead from exactly this moment to that of the file `last`, in order; nullopt: some are
  // missing, or belong to another cluster.
  std::optional<std::vector<std::size_t>> changes_between(timestamp after, std::size_t last) const;

  // In order, without overlaps.
  std::vector<covered_span> covered() const;
  // Returns an error for each run of files that cannot be used because a file before them is missing.
  std::vector<error> gaps() const;
  // Returns an error if the files are from several clusters or prefixes.
  std::optional<error> mixture() const;

  // Completes the head of the next file, which describes the cluster as of now. The file is one of changes if the folder has
  // something to build on. Error: invalid_argument, if the cluster's backups do not belong here or its clock is behind them.
  result<file_head> next_head(file_head head) const;
  // Whether the file with this head needs the users and roles, because the files before it do not have that version.
  bool needs_users(const file_head& next) const;
  // Whether a full backup is to follow the next changes: the last one is at least this old, or the changes since then have
  // become larger than it.
  bool is_full_due(std::uint64_t now_ms, std::uint64_t full_after_ms) const;

  // Returns the files that are not needed for any moment of the last `keep_ms`. A clock that has jumped ahead looks like a long
  // pause between two backups, so the two longest pauses count only as long as the third longest.
  std::vector<std::size_t> outdated(std::uint64_t now_ms, std::uint64_t keep_ms) const;

 private:
  // The place of a file in its chain.
  struct link {
    std::size_t previous = 0;  // a full backup has its own number here
    std::size_t full = 0;
  };

  // Returns a full backup and the changes that lead from it to this file.
  std::vector<std::size_t> chain_to(std::size_t last) const;
  // Returns for each full backup the file to which its changes lead furthest.
  std::map<std::size_t, std::size_t> chain_ends() const;
  // The newest file that can be restored.
  std::optional<std::size_t> newest() const;
  // Requires that the file has a link.
  std::size_t full_of(std::size_t file) const { return links_[file].value_or(link{}).full; }
  bool is_stranded(std::size_t file) const { return files_[file].head.kind == file_kind::changes && !links_[file]; }
  // Returns the Unix time from which backups are kept; nullopt: all are.
  std::optional<std::uint64_t> kept_from_ms(std::uint64_t now_ms, std::uint64_t keep_ms) const;

  std::vector<archived_file> files_;
  std::vector<std::optional<link>> links_;  // by file; nullopt: no full backup leads to it
};

// "20260501T120100.250Z.changes.zst". Files that are written have `unfinished_ending` until they are complete.
std::string name_of(const file_head& head);
inline constexpr std::string_view file_ending = ".zst";
inline constexpr std::string_view unfinished_ending = ".part";

}  // namespace kahuna::backup
