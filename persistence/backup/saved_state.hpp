// The keys as of a moment, read from a full backup and the files of changes after it.
//
// The last change of each key is kept in memory, and replaces the key's line in the full backup. If this would take too much
// memory, the files are read several times, each time for the next range of keys.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "persistence/backup/backup_file.hpp"

namespace kahuna::backup {

// The keys of a backup that are read.
enum class saved_keys : std::uint8_t {
  own,
  etcd,  // those of etcd's clients, as listed_record() returns them
};

class saved_state {
 public:
  // Opens one of the files from its beginning, with its head read. Number 0 is the full backup; the others follow in their
  // order.
  using opener = std::function<result<std::unique_ptr<file_reader>>(std::size_t number)>;

  static constexpr std::size_t changes_bytes_max = 128 << 20;

  // `as_of` 0: everything in the files.
  saved_state(opener open, std::size_t files, timestamp as_of, std::string prefix = {}, saved_keys which = saved_keys::own,
              std::size_t bytes_max = changes_bytes_max);

  // Returns the next live key in key order; nullptr after the last one. It is valid until the next call.
  result<const kv::listed_key*> next();

  // Instead of next(): returns what the files of changes do to the next key that they name, in key order; nullopt after the
  // last one. File 0 is not opened. A key is `extended` only if these files do not have its value.
  result<std::optional<key_record>> next_change();

  // Ignores the users and roles in the files after this one (archive::position_of). It must be called before next().
  void note_users_upto(std::size_t number) { last_with_users_ = number; }
  // The newest users and roles; known once the last key was returned.
  const std::optional<access::access_record>& users() const { return users_; }

 private:
  struct changed_key {
    std::optional<key_record> last{};         // set or deleted
    std::int64_t extended = kv::no_revision;  // the revision that the last extension has given this expiry
    std::uint64_t expires_at_ms = 0;
    bool is_over = false;  // a change later than `as_of_` was read
    // That change, if it is an extension, proves that its revision was live until then.
    std::int64_t extended_later = kv::no_revision;
    std::uint64_t extended_later_ms = 0;
    std::uint64_t expires_later_ms = 0;

    std::uint64_t expiry_of(const key_record& version) const;
  };

  // Returns the next key of those that are wanted, and notes the users on the way; nullopt: there is none.
  result<std::optional<key_record>> next_key(file_reader& file, std::size_t number);
  std::optional<error> read_changes();
  void take(key_record change);
  std::optional<error> advance();  // to the next key of the full backup
  std::optional<error> begin_range();
  bool is_in_range(const std::string& key) const { return key > after_ && (!upto_ || key <= *upto_); }
  bool is_wanted(const kv::listed_key& key) const;

  opener open_;
  std::size_t files_;
  timestamp as_of_;
  std::string prefix_;
  saved_keys which_;
  std::size_t bytes_max_;
  std::size_t last_with_users_ = SIZE_MAX;

  std::string after_;                // keys up to here were returned
  std::optional<std::string> upto_;  // the range that is being read ends here; nullopt: with the last key
  bool has_begun_ = false;
  std::unique_ptr<file_reader> full_;
  std::optional<key_record> base_;  // the next key of the full backup
  std::map<std::string, changed_key> changed_;
  std::size_t changed_bytes_ = 0;
  kv::listed_key found_;
  std::optional<access::access_record> users_;
};

}  // namespace kahuna::backup
