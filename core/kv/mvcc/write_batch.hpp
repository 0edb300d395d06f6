// What one log entry of a partition carries: effects, not requests (docs/internals/partitions.md).
//
// The leader evaluated the operations once; every replica applies the same effects blindly, without reading. So applying
// is the same everywhere, and a new operation does not change what is in the log.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/base/ids.hpp"
#include "core/api/participant_operation.hpp"
#include "core/api/request_digest.hpp"
#include "core/api/version.hpp"
#include "core/base/fields.hpp"
#include "core/kv/mvcc/history_scopes.hpp"

namespace kahuna::kv {

// Takes one stored version away: its history is not to be kept any longer. One that is not there is no error.
struct removal {
  std::string key;
  std::int64_t revision = no_revision;
  bool is_tombstone = false;

  KAHUNA_FIELDS(removal, key, revision, is_tombstone)
};

// The answer of a write, kept so that a retry of it gets the same one.
struct write_result {
  std::uint64_t sequence = 0;  // the client's number of the request
  bool is_accepted = true;     // refused: nothing was changed, and a later attempt must not change anything either
  std::int64_t revision = no_revision;
  timestamp modified;
  std::optional<std::int64_t> number{};  // of an `add`: that was answered; none where the key holds no number
  request_digest digest = 0;             // of the request
  shared_bytes receipt{};                // of a commit_with_receipt

  friend bool operator==(const write_result&, const write_result&) = default;

  template <class Archive>
  void serialize(Archive& archive, unsigned class_version) {
    archive& sequence& is_accepted& revision& modified;
    if (class_version >= 1) archive& number;
    if (class_version >= 2) archive& digest& receipt;
  }
};

// What one client did in one batch: its new results, and how far it has heard its answers.
struct window_update {
  std::uint64_t client = 0;
  std::uint64_t floor = 0;  // every request with a lower sequence has been answered and is forgotten
  std::vector<write_result> results;

  KAHUNA_FIELDS(window_update, client, floor, results)
};

// What a partition has promised a transaction: what it read stays as it is, and what it is to write is written by nobody
// else, until it is resolved. Of persistent keys; the leader that promised knows the ephemeral ones, which go with it.
struct prepared_transaction {
  txn::transaction_id id;
  term_id term;  // of the anchor's leadership that coordinates it
  partition_id anchor;               // who knows the decision
  timestamp prepared;                // the commit timestamp will not be below it
  std::uint64_t valid_until_ms = 0;  // nor at or after this Unix time; 0: no bound
  std::uint64_t deadline_ms = 0;     // Unix time from which it is doubted that anybody still coordinates it
  std::vector<std::string> read_keys;
  std::vector<std::string> read_buckets;
  std::vector<intended_write> writes;
  bool is_reservation = false;  // `writes` only name the keys that it may write; the versions come with the outcome

  friend bool operator==(const prepared_transaction&, const prepared_transaction&) = default;

  template <class Archive>
  void serialize(Archive& archive, unsigned class_version) {
    archive& id& term& anchor& prepared& valid_until_ms& deadline_ms& read_keys& read_buckets& writes;
    if (class_version >= 1) archive& is_reservation;
  }
};

// The decision of a transaction that committed, kept by its anchor until every other participant has heard of it.
struct transaction_record {
  txn::transaction_id id;
  term_id term;  // of the anchor's leadership that coordinated it
  timestamp committed;
  std::vector<partition_id> participants;
  std::vector<intended_write> reserved_writes{};  // to the keys that they have reserved

  friend bool operator==(const transaction_record&, const transaction_record&) = default;

  template <class Archive>
  void serialize(Archive& archive, unsigned class_version) {
    archive& id& term& committed& participants;
    if (class_version >= 1) archive& reserved_writes;
  }
};

// What an entry changes of transactions, in this order. Taking away what is not there is no error.
struct transaction_changes {
  std::vector<prepared_transaction> prepared;
  std::vector<txn::transaction_id> resolved;  // no longer prepared; what they wrote is among the batch's mutations
  std::vector<transaction_record> decided;
  std::vector<txn::transaction_id> forgotten;  // records

  bool is_empty() const { return prepared.empty() && resolved.empty() && decided.empty() && forgotten.empty(); }

  KAHUNA_FIELDS(transaction_changes, prepared, resolved, decided, forgotten)
};

// A session's part in this partition, without what hangs on it.
struct session_part {
  std::uint64_t session = 0;
  std::uint32_t ttl_ms = 0;
  timestamp opened;                 // of the entry that opened it; 0: it ended without having been opened
  std::uint64_t expires_at_ms = 0;  // Unix time, of one that a lock has for itself; 0: it lives as long as it is renewed
  timestamp ended;                  // 0: it lives. Remembered for a while, so that nothing late revives it
  // Of its claims those below the floor, and those in these spans above it, are done with: none of them is ever granted again.
  // Spans, since a client may wait for one lock while it takes and lets go of others, as often as it likes.
  std::uint64_t floor = 0;
  std::vector<std::uint64_t> done;  // the first and the last of each, rising

  KAHUNA_FIELDS(session_part, session, ttl_ms, opened, expires_at_ms, ended, floor, done)
};

// What hangs on a part: a key, as long as its newest version was created at this stamp; or the record of a lock, as long as the
// session is among its holders.
struct session_hold {
  std::uint64_t session = 0;
  std::string key;
  timestamp created;  // 0, in a change: it does not hang there any more

  KAHUNA_FIELDS(session_hold, session, key, created)
};

// What an entry changes of sessions, in this order. Taking away what is not there is no error.
struct session_changes {
  std::vector<session_part> parts;  // new, or replaced whole
  std::vector<session_hold> holds;
  std::vector<std::uint64_t> forgotten;  // parts, with all that hangs on them

  bool is_empty() const { return parts.empty() && holds.empty() && forgotten.empty(); }

  KAHUNA_FIELDS(session_changes, parts, holds, forgotten)
};

struct write_batch {
  timestamp stamp;  // the highest commit timestamp in it; rises from batch to batch of a partition
  std::vector<mutation> mutations;
  std::vector<window_update> windows;
  std::vector<removal> removals;
  // Unix time: a read view of any key from before it may miss what removals took away; 0: this batch says no such thing.
  std::uint64_t collected_below_ms = 0;
  transaction_changes transactions;
  std::optional<session_changes> sessions{};
  std::uint64_t unserved_ms = 0;  // the request window remembers its clients so much longer (served_time.hpp)
  history_scopes scopes{};        // replace those of the partition; empty: they stay

  friend bool operator==(const write_batch&, const write_batch&) = default;

  template <class Archive>
  void serialize(Archive& archive, unsigned class_version) {
    archive& stamp& mutations& windows& removals& collected_below_ms& transactions;
    if (class_version >= 1) archive& sessions;
    if (class_version >= 2) archive& unserved_ms;
    if (class_version >= 3) archive& scopes;
  }
};

// What a partition remembers of one client, as stored: replaced whole.
struct client_window {
  std::uint64_t client = 0;
  std::uint64_t floor = 0;
  timestamp last_active;
  std::vector<write_result> results;  // by rising sequence, none below floor

  KAHUNA_FIELDS(client_window, client, floor, last_active, results)
};

}  // namespace kahuna::kv
