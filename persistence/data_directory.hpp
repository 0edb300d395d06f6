// A node's data directory: what it is, whose it is, and the two stores in it.
//
//   LOCK        held (flock) while a node runs on the directory
//   identity    one sealed record: format version, node, incarnation, partition maps; written before anything else, and whenever the
//               map has changed. Always at format level 1, so that an older program can read that the directory is not for it
//   newest-map  the newest partition map at the cluster's format level; written before the identity
//   access      the newest record of users and rights; missing: the first one. For its owner's eyes only
//   log/        the Raft logs (raft_log_store.hpp)          log.synced   its last synced batch
//   data/       the key/value state (data_store.hpp)
//   reserve     takes place on the disk and holds nothing; a start that finds too little room deletes it
//   rescue/     a copy of the others, while `kahuna-node --rescue` reads them (directory_copy.hpp)
//   rejoin      a rejoin_note: the node has found damage
//   claimed     a text for the operator: another cluster has claimed this node, which does not start while the file exists
//   secured     a text for the operator: the node has required logins, and serves the data openly only with --insecure
//   damaged/    the data that the node has given up because of damage, until it holds everything again: a whole data directory
//
// Creating it can be cut off anywhere: the identity says `is_complete` only at the end, and until then the directory
// holds nothing that was promised to anybody, so it is made anew.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/access/access_record.hpp"
#include "core/base/fields.hpp"
#include "core/routing/partition_map.hpp"
#include "messages/codec/growth.hpp"
#include "messages/os/owned_descriptor.hpp"
#include "persistence/disk_calls.hpp"
#include "persistence/fatal_handler.hpp"
#include "persistence/ordered_store.hpp"
#include "persistence/raft_log_store.hpp"
#include "persistence/rocksdb/rocksdb_store.hpp"

namespace kahuna::persistence {

struct identity {
  std::uint32_t format_version = format_level_min;  // the level that its cluster has noted: older programs keep away
  node_id node;
  std::uint64_t incarnation = 0;  // drawn at random when the directory was made; another number is another disk
  routing::partition_map map;     // as the cluster was formed, or as it was when the node joined it
  bool is_complete = false;
  bool is_founder = true;         // it was there when the cluster was formed, and holds what it was to hold then
  routing::partition_map newest;  // that the node has heard of
  bool is_lifted = false;         // the files still have a level below format_level_min (migration/lift.hpp); not stored

  template <class Archive>
  void serialize(Archive& archive, unsigned class_version) {
    archive& format_version& node& incarnation& map& is_complete;
    if (class_version >= 1) archive& is_founder& newest;
  }
};

// Kept next to the data while a node replaces it because of damage (node/recovery/damaged_data.hpp).
struct rejoin_note {
  std::uint64_t incarnation = 0;  // of the directory that the next start is to give up; 0: none
  std::string damage{};           // in words
  bool is_granted = false;        // the cluster has given the node another number
  std::uint64_t refused_ms = 0;   // Unix time at which that was refused last; 0: never
  std::uint64_t rejoined_ms = 0;  // likewise, at which the node gave up its data last

  KAHUNA_FIELDS(rejoin_note, incarnation, damage, is_granted, refused_ms, rejoined_ms)
};

struct open_failure {
  bool is_damage = false;  // the directory is damaged; otherwise the operator can mend it
  std::string message;     // one line: what, where, and what to do
  bool is_out_of_room = false;  // the disk is full
};

// Damage to a file or folder at `path`, which the message names once.
open_failure damage_at(const std::string& path, const error& why);

template <class T>
using open_result = result<T, open_failure>;

class data_directory {
 public:
  static constexpr const char* lock_name = "LOCK";
  static constexpr const char* copy_name = "rescue";  // directory_copy.hpp
  static constexpr const char* damaged_name = "damaged";
  static constexpr const char* claimed_name = "claimed";

  // What is there, without writing anything: nothing (a new or empty directory, or one whose making was cut off), or an
  // identity.
  static open_result<std::optional<identity>> inspect(const std::string& path);

  // What the node knew of users and rights when it ended last; the first version where nothing was kept.
  static open_result<access::access_record> inspect_access(const std::string& path);

  // An unreadable note counts as none.
  static rejoin_note inspect_rejoin(const std::string& path);
  // Durable when it returns.
  static std::optional<open_failure> remember(const std::string& path, const rejoin_note& note);
  // Writes the file `claimed`; durable when it returns.
  static std::optional<open_failure> remember_claim(const std::string& path, const std::string& text);
  // The file `invited` lets a node with that option form a cluster here. The node deletes it once it has data.
  static bool is_invited(const std::string& path);
  static std::optional<open_failure> remember_invited(const std::string& path);
  static void forget_invited(const std::string& path);
  // Whether the file `secured` is there, or cannot be looked for.
  static bool was_secured(const std::string& path);
  // Writes that file; durable when it returns.
  static std::optional<open_failure> remember_secured(const std::string& path);
  // Moves all data into the folder `damaged`, so that inspect() finds nothing; after a crash in the middle it still finds the
  // identity. Requires that no node runs on the directory.
  static std::optional<open_failure> put_aside(const std::string& path);
  // Deletes some files of that folder, and returns whether nothing is left of it.
  static bool delete_damaged(const std::string& path);

  // Opens the stores, creating directory and stores where inspect() found nothing. Stores a lifted identity first. Holds the lock.
  // Takes all rights to the directory and its entries from other users.
  // `reserve_wanted`: of the disk (core/routing/disk_room.hpp). `calls`, which outlives it, is told whenever somebody may wait for the disk.
  // `met`: members that a new directory is to know from the beginning. `damaged`: see damage_handler.
  static open_result<std::unique_ptr<data_directory>> open(const std::string& path, const identity& expected, fatal_handler fatal,
                                                           std::uint64_t reserve_wanted = 0, disk_calls* calls = nullptr,
                                                           const std::vector<routing::acquaintance>& met = {},
                                                           const damage_handler& damaged = nullptr, const store_memory& memory = {});

  // Gives up a directory whose node never voted, so that inspect() finds nothing. Returns whether it did.
  static open_result<bool> give_up_unused(const std::string& path, const identity& found, fatal_handler fatal);
  // Gives a founder that never voted another first map, and clears its partitions. Returns whether it did.
  static open_result<bool> form_anew(const std::string& path, const identity& found, const routing::partition_map& first, fatal_handler fatal);
  // Whether a replica of this node has ever voted or followed a leader.
  result<bool> has_voted() const;

  // Keeps the newest map for the next start; durable when it returns.
  std::optional<open_failure> remember(const routing::partition_map& newest);
  std::optional<open_failure> remember(const access::access_record& newest);

  ~data_directory();
  data_directory(const data_directory&) = delete;
  data_directory& operator=(const data_directory&) = delete;

  const std::shared_ptr<ordered_store>& data() const { return data_; }
  const std::shared_ptr<raft_log_store>& log() const { return log_; }
  const std::shared_ptr<ordered_store>& log_files() const { return log_files_; }
  // What the stores may merge at a time. They begin no compaction until the owner has called its allow().
  const std::shared_ptr<compaction_room>& room() const { return room_; }
  // What was found damaged and made good by what is kept twice, in words for the operator; mostly nothing.
  const std::string& repaired() const { return repaired_; }
  // The size of one memtable, which depends on the disk, the memory and the member.
  std::size_t memtable_bytes() const { return memtable_bytes_; }
  // Whether other users of this machine may read a store although open() has tried to close it, as on a file system without modes.
  bool is_open_to_others() const;

 private:
  data_directory(int lock, std::string path) : lock_(lock), path_(std::move(path)) {}

  owned_descriptor lock_;
  std::string path_;
  identity identity_;
  std::shared_ptr<ordered_store> data_;
  std::shared_ptr<ordered_store> log_files_;  // of log_
  std::shared_ptr<raft_log_store> log_;
  std::string repaired_;
  std::size_t memtable_bytes_ = 0;
  std::shared_ptr<compaction_room> room_;
};

}  // namespace kahuna::persistence

BOOST_CLASS_VERSION(kahuna::persistence::identity, 1)
