// The input of a restore: the backup files for one moment, checked to their ends, or the files written by a rescue.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "persistence/backup/archive.hpp"
#include "persistence/backup/difference.hpp"
#include "persistence/backup/rescued_state.hpp"
#include "persistence/backup/shortfall.hpp"

namespace kahuna::cli {

// In key order.
struct kept_state {
  backup::key_source keys;
  backup::key_source etcd;  // keys of etcd's clients, as backup::listed_record() returns them
  std::function<std::optional<access::access_record>()> users;  // known once `keys` has ended
  // Whether no file says anything about a key, or about etcd's keys: the backup omits it, or a rescue lacks its partition.
  std::function<bool(std::string_view key)> lacks_key{};
  bool lacks_etcd = false;
};

class checked_backup {
 public:
  // `as_of` 0: the latest moment. With files of a rescue, backups supply the partitions that these files lack or have in an
  // older state. Errors: invalid_argument (the moment is not covered, the files do not belong together), data_corrupted.
  static result<checked_backup> open(const std::vector<std::string>& places, timestamp as_of);
  static result<checked_backup> open(backup::archive found, timestamp as_of);

  bool is_rescue() const { return !rescued_.empty(); }
  // The head of the file whose settings apply: the newest one, or the first that ends at or after the chosen moment.
  const backup::file_head& last() const;
  timestamp moment() const { return as_of_ != timestamp{} ? as_of_ : last().as_of; }
  std::int64_t etcd_revision() const;  // from the newest file; 0: etcd's clients never had a key

  // The keys that begin with a prefix, and perhaps others.
  result<kept_state> state(const std::string& prefix) const;

  // With files of a rescue, this concerns only the partitions that come from the backup.
  backup::shortfall shortfall() const { return chain_.empty() ? backup::shortfall{} : shortfall_at(found_, chain_, as_of_); }

  struct description {
    std::vector<std::string> lines;  // where the data comes from, and what is missing
    bool is_incomplete = false;      // the keys are not those of one moment
  };
  result<description> describe_rescue() const;

  // Whether the users at the moment were not saved, because no administrator made that backup.
  bool lacks_users() const { return !is_rescue() && last().lacks_users; }
  // Whether the files have users from before that backup, which may since have lost rights.
  bool has_outdated_users() const;

  std::size_t value_bytes_max = 0;  // of all values in the files

 private:
  std::vector<backup::file_head> rescued_heads() const;
  result<backup::rescued_state> open_rescued() const;
  kept_state saved_state(const std::string& prefix) const;

  backup::archive found_;
  std::vector<std::size_t> chain_;    // the full backup and changes
  std::vector<std::size_t> rescued_;  // files of a rescue
  timestamp as_of_{};
};

}  // namespace kahuna::cli
