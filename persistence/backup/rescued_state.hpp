// The keys of a cluster that has lost a majority for good, read from the files of the remaining nodes (kind `rescue`).
//
// Each partition is taken from the file whose log ends with the highest term, then index: that replica would have been elected.
// Writes of an unfinished transaction count if the file chosen for the partition that decides it says that it committed.
// A partition is left to the backup if that is newer, as it is when the remaining node had been down for a while.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "persistence/backup/backup_file.hpp"
#include "persistence/backup/difference.hpp"

namespace kahuna::backup {

class rescued_state {
 public:
  // Opens one of the files from its beginning, with its head read.
  using opener = std::function<result<std::unique_ptr<file_reader>>(std::size_t number)>;

  // `heads`: of the files, by their numbers. `saved_until`: the moment of the backup; 0: there is none. Errors:
  // invalid_argument (files of other kinds or several clusters), those of the files.
  static result<rescued_state> open(const opener& open, const std::vector<file_head>& heads, timestamp saved_until = {});

  // For each partition the number of its file; nullopt: no file has it, or the backup is newer.
  const std::vector<std::optional<std::size_t>>& sources() const { return sources_; }
  // Whether a file has the partition, but the backup is newer.
  bool is_superseded(std::size_t partition) const { return elected_[partition] && !sources_[partition]; }

  // Returns the next key in key order; nullptr after the last one. It is valid until the next call.
  result<const kv::listed_key*> next();

  // The number of the file that has the keys of etcd's clients; nullopt: no file has them.
  std::optional<std::size_t> etcd_source() const;
  // Whether the partition of this key is taken from none of the files.
  bool is_lost(std::string_view key) const;

  // Keys that a transaction was about to write, if no file says whether it committed. They keep their old values.
  const std::vector<std::string>& undecided() const { return undecided_; }

  // The newest users and roles; known once the last key was returned.
  const std::optional<access::access_record>& users() const { return users_; }

 private:
  struct open_file {
    std::unique_ptr<file_reader> reader;
    std::optional<key_record> next;  // of the partitions that are taken from this file
  };

  rescued_state() = default;
  const std::optional<std::size_t>& source_of(std::string_view key) const;
  bool is_from(std::size_t file, std::string_view key) const { return source_of(key) == file; }
  std::optional<error> take_promises();
  std::optional<error> advance(std::size_t file);

  std::vector<std::optional<std::size_t>> elected_;  // for each partition the file with the newest log
  std::vector<std::optional<std::size_t>> sources_;
  std::vector<open_file> files_;
  std::map<std::string, key_record> decided_;  // what committed transactions were about to write
  std::vector<std::string> undecided_;
  std::optional<access::access_record> users_;
  kv::listed_key found_;
};

// Returns the partitions that the files have, but from fewer than a majority of their replicas. Acknowledged writes may be
// missing there. Requires heads that rescued_state::open() has accepted.
std::vector<std::uint32_t> partitions_without_majority(const std::vector<file_head>& heads);

// Joins a rescue's keys with the keys of a backup for which `is_lost` returns true. No key is in both.
key_source joined(key_source rescued, key_source saved, std::function<bool(std::string_view key)> is_lost);

}  // namespace kahuna::backup
