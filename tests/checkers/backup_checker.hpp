// Checks backups against the history: the backup of a moment has every key that existed then, with its value and revision, and
// no other.
//
// An expiry is that in force at the end of the files, or a later one: reads of the past see what a version was extended to
// since.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "core/kv/mvcc/write_batch.hpp"
#include "persistence/backup/archive.hpp"

namespace kahuna::testing {

class backup_checker {
 public:
  // In log order, each entry once.
  void take_written(const kv::write_batch& batch);
  // A whole file of one client's archive.
  void take_file(const std::string& client, const backup::file_head& head, std::string bytes);

  std::size_t files() const;

  // Returns the first error, or "".
  std::string check() const;

 private:
  struct written_expiry {
    timestamp from;
    std::uint64_t expires_at_ms = 0;
    bool has_left_former = false;
  };
  struct written_version {
    kv::version version;
    std::vector<written_expiry> expiries{};
  };
  struct written_archive {
    std::vector<backup::archived_file> files{};  // named by their numbers in `bytes`
    std::vector<std::string> bytes{};
  };

  std::string judge(const written_archive& made, const backup::archive& files, timestamp moment) const;
  std::string judge_key(const kv::listed_key& found, timestamp moment) const;
  // Returns the version that was live at a moment; nullptr: there was none.
  const written_version* live_at(const std::string& key, timestamp moment) const;

  std::map<std::string, std::vector<written_version>> keys_;
  std::set<std::pair<std::string, timestamp>> of_sessions_;  // versions, by their stamps
  std::map<std::string, written_archive> archives_;          // by client
};

}  // namespace kahuna::testing
