// Finds and reads the files of backups, on disk or in a pipe.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cli/transfer/new_file.hpp"
#include "persistence/backup/archive.hpp"
#include "persistence/backup/backup_file.hpp"
#include "persistence/backup/saved_state.hpp"

namespace kahuna::cli {

bool is_folder(const std::string& path);

// The backups in files, folders and pipes; their names are whole paths. The place "-" is standard input. A pipe may have
// several files one after another, and is held in a spool.
struct found_backups {
  backup::archive archive;
  std::vector<error> unreadable;  // of files whose beginnings can't be read: one line each, with the name and what to do
  std::vector<std::string> unreadable_paths;  // in the same order
};
result<found_backups> look_for_backups(const std::vector<std::string>& places);
// Also counts a file as unreadable if its end is missing or damaged.
result<found_backups> look_for_complete_backups(const std::vector<std::string>& places);
// Fails if a file can't be read: without it, an older state might pass for the last one.
result<backup::archive> find_backups(const std::vector<std::string>& places);

// Opens the files of a chain (backup::archive::files_for).
backup::saved_state::opener opener_of(const backup::archive& found, std::vector<std::size_t> chain);

struct verified_files {
  std::uint64_t lines = 0;
  std::size_t value_bytes_max = 0;  // of all values in them
};

// Reads files to their ends.
result<verified_files> verify_files(const backup::archive& found, const std::vector<std::size_t>& files);

// Deletes the files in the folder that are not needed for any moment of the last `keep_ms`, and says so. Keeps all of them,
// and returns why, while the full backup that would then be the oldest is damaged.
std::optional<error> delete_outdated(const std::string& folder, std::uint64_t now_ms, std::uint64_t keep_ms);

// Renames the file at `place`, and says so, unless the new backup with this head supersedes it. The command may have reached
// the wrong cluster, or a new and empty one, whose backup must not destroy the only good one. Of the renamed files, the newest
// of each cluster and prefix stays.
std::optional<error> preserve_former(new_file& file, const std::string& place, const backup::file_head& head);

}  // namespace kahuna::cli
