// The messages between the partitions of a transaction.
//
//   anchor → participants        participant_request: read (and lock), list, validate, prepare, reserve, resolve
//   anchor → itself              the same, and commit, lookup, forget
//   participant → anchor         transaction_query: what is its state?
//   follower → leader            read_point_request
//
// The anchor is the partition of the first key that a transaction names. Its transaction manager coordinates, and the entry
// that its Raft group commits is the commit point (docs/internals/transactions.md). Every request and answer may be lost or doubled: each
// can be repeated without harm.
#pragma once

#include <cstdint>
#include <string>
#include <variant>
#include <vector>

#include "core/api/transaction_operation.hpp"
#include "core/api/version.hpp"
#include "core/base/fields.hpp"
#include "core/base/variant_class.hpp"

namespace kahuna::kv {

// As the bound on the size of a value that a reader wants.
inline constexpr std::uint32_t any_value_bytes = UINT32_MAX;

// The newest version of a key when the transaction read it, live or not.
struct observed_key {
  durability space = durability::persistent;
  std::string key;
  bool is_known = false;  // the key had a version, which the fields below describe
  std::int64_t revision = no_revision;
  bool is_tombstone = false;
  timestamp modified;
  bool is_live = false;
  // Not 0: the key is the record of a lock that the transaction requires. Only the holder with this token must still be there;
  // the rest of the record may change.
  timestamp required_token{};

  friend bool operator==(const observed_key&, const observed_key&) = default;

  template <class Archive>
  void serialize(Archive& archive, unsigned class_version) {
    archive& space& key& is_known& revision& is_tombstone& modified& is_live;
    if (class_version >= 1) archive& required_token;
  }
};

// A bucket as it was read: always the whole of it.
struct observed_bucket {
  durability space = durability::persistent;
  std::string bucket;
  timestamp seen;                    // all modifications of its keys up to this stamp were seen, and no later one
  std::uint64_t valid_until_ms = 0;  // the first expiry (Unix time) of the keys seen; 0: none

  KAHUNA_FIELDS(observed_bucket, space, bucket, seen, valid_until_ms)
};

struct observation {
  std::vector<observed_key> keys;
  std::vector<observed_bucket> buckets;

  KAHUNA_FIELDS(observation, keys, buckets)
};

// A version that the transaction will write. The commit timestamp replaces its stamps.
struct intended_write {
  durability space = durability::persistent;
  std::string key;
  kv::version version;
  bool keeps_created = false;  // it only extends an existing version
  bool keeps_session = false;  // the key stays attached to its session; see write_decision

  friend bool operator==(const intended_write&, const intended_write&) = default;

  template <class Archive>
  void serialize(Archive& archive, unsigned class_version) {
    archive& space& key& version& keeps_created;
    if (class_version >= 1) archive& keeps_session;
  }
};

// How a request for a lock relates to those that the transaction holds. The numbers are on the wire: never change or reuse one.
enum class wait_order : std::uint8_t {
  out_of_order = 0,
  in_order = 1,  // it holds only keys with names before this one's
  first = 2,     // it holds nothing, so no transaction waits for it
};

// Returns the newest version of a key, once the transaction holds the lock. Repeated: the same lock, maybe a newer version.
struct participant_read {
  durability space = durability::persistent;
  std::string key;
  lock_demand lock = lock_demand::none;
  wait_order order = wait_order::out_of_order;
  // `key` is a bucket's name with its '/'. The bucket is locked, and nothing is read.
  bool is_bucket = false;
  std::uint32_t value_bytes_max = any_value_bytes;  // a larger value is omitted

  friend bool operator==(const participant_read&, const participant_read&) = default;

  template <class Archive>
  void serialize(Archive& archive, unsigned class_version) {
    archive & space & key & lock & order;
    if (class_version >= 1) archive & is_bucket;
    if (class_version >= 2) archive & value_bytes_max;
  }
};

// Returns a page of a bucket, once the transaction holds the bucket's lock.
struct participant_list {
  get_by_bucket_request list;
  lock_demand lock = lock_demand::none;

  KAHUNA_FIELDS(participant_list, list, lock)
};

// Asks whether what was read is unchanged, for transactions without writes. If every partition agrees after all reads,
// everything was true at one moment, between the last read and the first answer. Locks nothing.
struct participant_validate {
  observation seen;

  KAHUNA_FIELDS(participant_validate, seen)
};

// Asks whether what was read is unchanged. If so, it stays unchanged, and the keys to be written are reserved, until the
// transaction is resolved: the promise is replicated before the answer. Repeated: the same vote.
struct participant_prepare {
  observation seen;
  std::vector<intended_write> writes;

  KAHUNA_FIELDS(participant_prepare, seen, writes)
};

// What the answer to a participant_reserve is worth. The numbers are on the wire: never change or reuse one.
enum class reserve_mode : std::uint8_t {
  promised = 0,     // a promise in the log protects the keys; the anchor logs none, because its commit validates
  unconfirmed = 1,  // the versions may be outdated, and the client hears nothing of them before they are validated
  confirmed = 2,    // the versions are current, as those of a participant_read
  tried = 3,        // likewise, but it waits for nothing, and the answers end before the first key that is not free
  given_back = 4,   // it reads nothing, and releases these locks again
};

// Does several participant_reads in their order, and waits for each lock. The answer is a vote. It has the first reads' answers, up
// to a limit of bytes; a promise that would exceed that limit is refused. Repeated: an error after a promise, else like the reads.
struct participant_reserve {
  std::vector<wanted_lock> keys{};  // always empty; only a new format level can remove it
  std::vector<participant_read> reads{};
  reserve_mode mode = reserve_mode::promised;
  bool may_restart = true;  // the transaction releases its keys and asks again, instead of being aborted

  friend bool operator==(const participant_reserve&, const participant_reserve&) = default;

  template <class Archive>
  void serialize(Archive& archive, unsigned class_version) {
    archive & keys;
    if (class_version >= 1) archive & reads & mode & may_restart;
  }
};

// The anchor's own part, and the decision: one entry that validates, writes, and records. Accepted only in the term that
// coordinated the transaction: a coordinator ends with its leadership. Repeated: recognized by its identity.
struct participant_commit {
  observation seen;
  std::vector<intended_write> writes;
  timestamp prepared;                      // the highest stamp of the other participants' votes; 0: there are none
  std::uint64_t valid_until_ms = 0;        // the lowest of the other participants' votes; 0: none
  std::vector<partition_id> participants;  // the other participants, which must learn the decision
  std::vector<intended_write> reserved_writes{};  // to the keys that they have reserved

  friend bool operator==(const participant_commit&, const participant_commit&) = default;

  template <class Archive>
  void serialize(Archive& archive, unsigned class_version) {
    archive & seen & writes & prepared & valid_until_ms & participants;
    if (class_version >= 1) archive & reserved_writes;
  }
};

// The outcome: writes or drops what is prepared, and releases the locks. Repeated: does nothing.
struct participant_resolve {
  timestamp committed;  // the commit timestamp; 0: aborted
  std::vector<intended_write> reserved_writes{};  // to the keys that the receiver has reserved

  friend bool operator==(const participant_resolve&, const participant_resolve&) = default;

  template <class Archive>
  void serialize(Archive& archive, unsigned class_version) {
    archive & committed;
    if (class_version >= 1) archive & reserved_writes;
  }
};

// Asks the anchor whether the commit with this request's identity, or the transaction itself, is recorded; sent by its own
// manager if it does not know the transaction. If it is not, it never will be: its coordinator is gone. If the commit was sent
// more than once, its abort is recorded too, since an earlier attempt with all its steps might still arrive.
struct participant_lookup {
  friend bool operator==(const participant_lookup&, const participant_lookup&) = default;

  template <class Archive>
  void serialize(Archive&, unsigned) {}
};

// All participants know of the commit: its record is no longer needed. Only a refusal is answered.
struct participant_forget {
  friend bool operator==(const participant_forget&, const participant_forget&) = default;

  template <class Archive>
  void serialize(Archive&, unsigned) {}
};

// Sent to the anchor's manager by a request that meets a lock or promise of the transaction.
struct transaction_query {
  bool is_wanted = false;  // another transaction or operation waits for it
  bool is_wound = false;   // the waiting transaction is older: this one must end soon
  wait_order order = wait_order::first;  // of the waiting transaction
  bool is_stuck = false;   // this transaction waits out of order itself, for an older one

  KAHUNA_FIELDS(transaction_query, is_wanted, is_wound, order, is_stuck)
};

// Ends the transaction's wait for a lock here, if there is one: the waiting request is answered `aborted`. If this arrives
// before that request, the older transaction asks again. Repeated: does nothing.
struct participant_stop_waiting {
  bool only_if_stuck = false;  // only if it waits for an older transaction

  friend bool operator==(const participant_stop_waiting&, const participant_stop_waiting&) = default;

  template <class Archive>
  void serialize(Archive& archive, unsigned class_version) {
    if (class_version >= 1) archive & only_if_stuck;
  }
};

// Asks the leader for a read_point. It belongs to no transaction.
struct read_point_request {
  node_id follower;
  partition_id log;  // that carries the partition there
  term_id term;      // the newest one of that log that the follower knew after its reads had arrived

  KAHUNA_FIELDS(read_point_request, follower, log, term)
};

// The order is on the wire: append only.
class participant_body
    : public std::variant<participant_read, participant_list, participant_validate, participant_prepare, participant_commit,
                          participant_resolve, participant_lookup, participant_forget, transaction_query,
                          participant_stop_waiting, participant_reserve, read_point_request> {
  KAHUNA_VARIANT(participant_body)
};

// Only nodes may send it.
struct participant_request {
  static constexpr operation_row row{.name = "participant"};

  partition_id partition;  // the receiver
  txn::transaction_id id;
  // The term of the anchor's leadership that coordinates. A first step repeated at another leader begins the transaction again
  // under the same id: one coordinator's requests must not affect what another one was promised.
  term_id term;
  partition_id anchor;
  std::uint64_t deadline_ms = 0;  // Unix time at which the transaction is rolled back unless it is committing
  participant_body body;

  KAHUNA_FIELDS(participant_request, partition, id, term, anchor, deadline_ms, body)
};

struct read_answer {
  std::optional<kv::version> newest;
  std::uint64_t judged_ms = 0;  // the Unix time by which expiry is judged
  lock_demand lock = lock_demand::none;  // the lock held now; may be stronger than requested
  bool holds_bucket = false;             // it has also got the exclusive lock of the key's bucket (upgrade_memory.hpp)
  std::uint32_t omitted_bytes = 0;       // not 0: `newest` lacks its value, which has this size

  friend bool operator==(const read_answer&, const read_answer&) = default;

  template <class Archive>
  void serialize(Archive& archive, unsigned class_version) {
    archive & newest & judged_ms & lock;
    if (class_version >= 1) archive & holds_bucket;
    if (class_version >= 2) archive & omitted_bytes;
  }
};

struct list_answer {
  list_response page;
  timestamp seen;  // as in observed_bucket

  KAHUNA_FIELDS(list_answer, page, seen)
};

// The answer to validate, prepare and reserve.
struct vote {
  bool is_yes = false;
  std::string why;                   // reason of a no, for people
  timestamp prepared;                // lower bound of the transaction's commit timestamp
  std::uint64_t valid_until_ms = 0;  // the commit must come before this Unix time; 0: no bound
  bool is_lock_lost = false;         // reason of a no: a required lock is no longer held
  std::vector<std::optional<kv::version>> reserved{};  // always empty, like participant_reserve::keys
  std::vector<read_answer> found{};                    // for participant_reserve::reads

  friend bool operator==(const vote&, const vote&) = default;

  template <class Archive>
  void serialize(Archive& archive, unsigned class_version) {
    archive& is_yes& why& prepared& valid_until_ms;
    if (class_version >= 1) archive& is_lock_lost;
    if (class_version >= 2) archive& reserved;
    if (class_version >= 3) archive& found;
  }
};

// The numbers are on the wire: never change or reuse one.
enum class transaction_state : std::uint8_t { pending = 0, committed = 1, aborted = 2 };

// The answer to commit, lookup and query; resolve and forget return the state that was requested.
struct transaction_status {
  transaction_state state = transaction_state::pending;
  timestamp committed;
  std::string why;  // reason of an abort, for people
  bool is_repeated = false;  // to a commit: an earlier request had committed it already
  bool is_lock_lost = false;  // reason of an abort; as in a vote
  shared_bytes receipt{};     // of the earlier request, if it had one
  std::vector<intended_write> reserved_writes{};  // to a query: as in participant_commit

  friend bool operator==(const transaction_status&, const transaction_status&) = default;

  template <class Archive>
  void serialize(Archive& archive, unsigned class_version) {
    archive& state& committed& why& is_repeated;
    if (class_version >= 1) archive& is_lock_lost;
    if (class_version >= 2) archive& receipt;
    if (class_version >= 3) archive& reserved_writes;
  }
};

// The state and the time by which a confirmed leader would have evaluated a read (core/replica/logs/follower_reads.hpp).
struct read_point {
  log_index applied;  // of the partition
  timestamp stamp;
  std::uint64_t applied_proposals = 0;  // of this leadership
  std::uint64_t proposals = 0;          // likewise, with those that are under way
  term_id log_term{};                   // these two name the last entry that the leader has applied of the log
  log_index log_applied{};

  KAHUNA_FIELDS(read_point, applied, stamp, applied_proposals, proposals, log_term, log_applied)
};

// The order is on the wire: append only.
class participant_response : public std::variant<read_answer, list_answer, vote, transaction_status, read_point> {
  KAHUNA_VARIANT(participant_response)
};

}  // namespace kahuna::kv
