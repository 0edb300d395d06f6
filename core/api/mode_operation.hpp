// The mode of a partition: it admits everything, only reads, or only one client, which restores or moves the cluster.
// Replicated: every leader applies it before it answers any request. Clients change one partition after the other.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "core/api/key_operation.hpp"
#include "core/api/operation_row.hpp"
#include "core/base/fields.hpp"
#include "core/base/ids.hpp"

namespace kahuna::kv {

// On disk and on the wire: never change or reuse a number.
enum class partition_mode : std::uint8_t {
  open = 0,
  read_only = 1,  // no writes of persistent keys; locks, sessions and ephemeral keys go on
  restoring = 2,  // only requests of one client
  closed = 3,     // for a planned move: only reads of one client, and the ends of locks and sessions
};

constexpr std::uint64_t enum_minimum(partition_mode) { return 0; }
constexpr std::uint64_t enum_maximum(partition_mode) { return static_cast<std::uint64_t>(partition_mode::closed); }

// Whether the mode admits only the client that has set it.
constexpr bool has_guest(partition_mode mode) { return mode == partition_mode::restoring || mode == partition_mode::closed; }

constexpr std::string_view to_string(partition_mode mode) {
  if (mode == partition_mode::closed) return "closed";
  return mode == partition_mode::open ? "open" : mode == partition_mode::read_only ? "read-only" : "restoring";
}

// The times of the two newest backups of all keys.
struct backup_times {
  timestamp saved_until{};   // the newest has everything up to here; 0: there is none
  timestamp saved_before{};  // likewise the one before it

  KAHUNA_FIELDS(backup_times, saved_until, saved_before)
};

// How far one replica has come with a verification, which compares the replicas of a partition as of one log entry. The stamp
// of that entry names it.
struct replica_digest {
  timestamp asked{};          // the newest verification in the entries that the replica has applied
  timestamp of{};             // the one that the other fields belong to; older than `asked`: the replica has missed that one
  std::uint64_t records = 0;  // read so far
  std::uint64_t value = 0;    // the hash of these records
  bool is_done = false;
  bool is_damaged = false;  // the replica could not read a record, and is out of service

  KAHUNA_FIELDS(replica_digest, asked, of, records, value, is_done, is_damaged)
};

struct verification_result {
  static constexpr std::size_t differing_max = 64;

  timestamp of{};                    // 0: the partition was never verified
  std::vector<node_id> differing{};  // the nodes whose replicas were not like those of a majority

  KAHUNA_FIELDS(verification_result, of, differing)
};

// A standby is a cluster that stays `restoring`, while one client after another writes the newest backups into it. All its
// partitions are marked, but only partition 0 has the other fields.
struct standby_state {
  bool is_standby = false;
  timestamp reached{};       // the moment of the last backup that was written completely; 0: there is none yet
  timestamp target{};        // that of the last backup whose writing has begun
  std::uint64_t source = 0;  // the Unix time at which the cluster of these backups was formed
  bool is_promotion_wanted = false;

  bool is_complete() const { return reached != timestamp{} && reached == target; }

  KAHUNA_FIELDS(standby_state, is_standby, reached, target, source, is_promotion_wanted)
};

// On the wire: never change or reuse a number. All steps but `begin` are refused unless the partition belongs to a standby, so
// that a client which is late cannot close a promoted cluster again.
enum class standby_step : std::uint8_t {
  none = 0,
  begin = 1,      // closes the partition for all but this client, and marks it
  take_over = 2,  // this client takes the place of the one that has restored so far
  want_promotion = 3,
  withdraw_promotion = 4,
  // Only the client that restores may take the following steps.
  write = 5,   // it begins to write the backup of `moment`
  finish = 6,  // it has written that backup
  open = 7,
};

constexpr std::uint64_t enum_minimum(standby_step) { return 0; }
constexpr std::uint64_t enum_maximum(standby_step) { return static_cast<std::uint64_t>(standby_step::open); }

struct standby_order {
  standby_step step = standby_step::none;
  timestamp moment{};        // of `write`
  std::uint64_t source = 0;  // likewise

  KAHUNA_FIELDS(standby_order, step, moment, source)
};

struct mode_response;

// Changes the fields that are given, and returns the partition's mode. Repeating it is harmless.
struct mode_request {
  using response_type = mode_response;
  static constexpr operation_row row{.name = "mode"};

  partition_id partition{};
  std::optional<partition_mode> mode{};           // its guest is the client that sends this
  bool forgets_history = false;                   // earlier moments and watch positions end with history_collected
  timestamp saved_until{};                        // not 0: there is a backup of all keys as of then
  bool begins_verification = false;               // every replica computes its digest as of this request's entry
  std::optional<verification_result> verified{};  // is recorded, unless the result of a later verification is there
  standby_order standby{};                        // excludes `mode`, which ends a standby

  bool is_about_verification() const { return begins_verification || verified; }
  bool is_about_standby() const { return standby.step != standby_step::none; }
  bool is_change() const {
    return mode || forgets_history || saved_until != timestamp{} || is_about_verification() || is_about_standby();
  }

  friend bool operator==(const mode_request&, const mode_request&) = default;

  template <class Archive>
  void serialize(Archive& archive, unsigned class_version) {
    archive & partition & mode & forgets_history & saved_until;
    if (class_version >= 1) archive & begins_verification & verified & standby;
  }
};

struct mode_response {
  partition_mode mode = partition_mode::open;
  backup_times backups{};
  std::uint64_t value_bytes_max = 0;  // of a key in this cluster
  timestamp verification{};           // the newest one that was begun
  standby_state standby{};

  friend bool operator==(const mode_response&, const mode_response&) = default;

  template <class Archive>
  void serialize(Archive& archive, unsigned class_version) {
    archive & mode & backups & value_bytes_max;
    if (class_version >= 1) archive & verification & standby;
  }
};

// Writes keys of a backup in one log entry, without conditions. Only while the partition is `restoring`, and for its client.
struct restore_request {
  using response_type = mode_response;
  static constexpr operation_row row{.name = "restore"};

  // All of one partition. `revision`: the new one is at least this; no_revision: the key is deleted. Other fields but value and
  // expiry are ignored.
  std::vector<listed_key> keys{};

  KAHUNA_FIELDS(restore_request, keys)
};

}  // namespace kahuna::kv
