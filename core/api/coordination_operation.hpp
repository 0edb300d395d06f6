// The operations beyond keys: changes of a range, sessions, and locks (docs/reference/coordination.md).
//
// A session is a random number and a TTL. In each partition that holds keys or locks of the session, it has a part, opened by
// the log entry that attaches the first one. A claim is a session's request for a lock, numbered so that it is granted once
// however often it arrives. A lock's record is the newest version of a reserved key (lock_record.hpp).
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/api/key_operation.hpp"
#include "core/api/operation_row.hpp"
#include "core/base/fields.hpp"
#include "core/base/ids.hpp"
#include "core/base/key_range.hpp"
#include "core/base/shared_bytes.hpp"
#include "core/routing/hash_slices.hpp"

namespace kahuna::kv {

struct changes_response;
struct attach_response;
struct renew_response;
struct end_session_response;
struct claim_response;
struct release_response;
struct relock_response;
struct holders_response;
struct require_response;
struct locks_response;
struct sessions_response;

// --- changes ------------------------------------------------------------------------------------------------------

// On the wire: never change or reuse a number.
enum class watched_kind : std::uint8_t {
  key = 0,
  bucket = 1,  // its keys, without those of nested buckets
  prefix = 2,  // its keys in one partition; the client merges the partitions
  lock = 3,    // its holders; the name is the lock's
};

constexpr std::uint64_t enum_minimum(watched_kind) { return 0; }
constexpr std::uint64_t enum_maximum(watched_kind) { return static_cast<std::uint64_t>(watched_kind::lock); }

// Limits one request; a watch repeats it.
inline constexpr std::uint32_t changes_wait_ms_max = 50'000;
inline constexpr std::size_t changes_rows_max = 2'000;  // in an answer, unless a single commit has more

inline constexpr std::size_t excepted_ranges_max = 256;

// Returns the changes of a range with stamps above `after`, in order; waits for the first one.
struct changes_request {
  using response_type = changes_response;
  static constexpr operation_row row{.name = "watch"};

  watched_kind kind = watched_kind::key;
  std::string name{};  // an empty prefix is every key; a bucket's is as in get_by_bucket_request
  durability space = durability::persistent;
  partition_id partition{};    // for a prefix
  timestamp after{};           // 0: from now on; the answer comes at once, and its `upto` is where to continue
  term_id term{};              // for ephemeral keys: the term of the answer that `after` was taken from
  std::uint32_t wait_ms = 0;   // for a change, at most changes_wait_ms_max; then the answer is empty
  timestamp until{};           // not 0: answers as soon as everything up to here has been sent, even if that is nothing
  std::uint64_t watch = 0;     // random; a waiting earlier request of the same watch gets an empty answer
  bool with_state = false;     // for a key or lock with `after` 0: begins with its current state, as `present`
  bool with_previous = false;  // with the version that each change replaced
  bool latest = false;         // only the last of several changes of a key in one answer
  // Also extensions (key_change::is_extension).
  bool with_extensions = false;
  // For a prefix of persistent keys: neither the changes nor the history of these keys count. The ranges rise, and do not
  // overlap.
  std::vector<key_range> except{};

  friend bool operator==(const changes_request&, const changes_request&) = default;

  template <class Archive>
  void serialize(Archive& archive, unsigned class_version) {
    archive & kind & name & space & partition & after & term & wait_ms & until & watch & with_state & with_previous & latest;
    if (class_version >= 1) archive & with_extensions;
    if (class_version >= 2) archive & except;
  }
};

// On the wire: never change or reuse a number.
enum class change_kind : std::uint8_t {
  set = 0,
  deleted = 1,
  expired = 2,
  present = 3,  // no change: the state when the watch began
};

constexpr std::uint64_t enum_minimum(change_kind) { return 0; }
constexpr std::uint64_t enum_maximum(change_kind) { return static_cast<std::uint64_t>(change_kind::present); }

// On the wire: never change or reuse a number.
enum class claim_mode : std::uint8_t {
  exclusive = 0,
  shared = 1,   // with other shared claims
  counted = 2,  // with other counted claims, while places are free: a semaphore
};

constexpr std::uint64_t enum_minimum(claim_mode) { return 0; }
constexpr std::uint64_t enum_maximum(claim_mode) { return static_cast<std::uint64_t>(claim_mode::counted); }

struct lock_holder {
  timestamp token{};  // rises from holder to holder
  std::string note{};
  claim_mode mode = claim_mode::exclusive;
  std::uint64_t expires_at_ms = 0;  // Unix time; 0: as long as its session lives

  KAHUNA_FIELDS(lock_holder, token, note, mode, expires_at_ms)
};

struct replaced_version {
  std::int64_t revision = no_revision;
  std::optional<shared_bytes> value{};  // missing: too large for the answer

  KAHUNA_FIELDS(replaced_version, revision, value)
};

struct key_change {
  change_kind kind = change_kind::set;
  std::string key{};  // for a lock: its name
  std::int64_t revision = no_revision;
  shared_bytes value{};                        // for `set` and `present`
  std::uint64_t expires_at_ms = 0;             // likewise; 0 = never
  timestamp modified{};                        // time of the change; for `expired`, of the expiry
  std::optional<replaced_version> previous{};  // if requested, and if there was one
  std::vector<lock_holder> holders{};          // for a held lock (`set` or `present`); a free lock is `deleted`
  bool is_of_session = false;                  // for `set` and `present`: as in listed_key
  // For `set`: the key was extended. It has another expiry, and `value` is empty. Only if requested (with_extensions). This is
  // no kind of its own, because programs have a `switch` over the released kinds.
  bool is_extension = false;

  friend bool operator==(const key_change&, const key_change&) = default;

  template <class Archive>
  void serialize(Archive& archive, unsigned class_version) {
    archive & kind & key & revision & value & expires_at_ms & modified & previous & holders;
    if (class_version >= 1) archive & is_of_session & is_extension;
  }
};

// All changes above the request's `after`, up to `upto`. Commits are never split.
struct changes_response {
  std::vector<key_change> changes{};
  timestamp upto{};       // never below `after`
  timestamp oldest{};     // not 0: changes up to here are gone, and `after` is older; all other fields are empty
  term_id term{};         // for ephemeral keys
  bool is_reset = false;  // for ephemeral keys: `after` was from another leadership, whose keys may be gone
  bool has_more = false;  // changes after `upto` may follow
  // An undecided transaction holds back the changes of so long a time, which follow `upto`.
  std::uint64_t held_back_ms = 0;

  friend bool operator==(const changes_response&, const changes_response&) = default;

  template <class Archive>
  void serialize(Archive& archive, unsigned class_version) {
    archive & changes & upto & oldest & term & is_reset & has_more;
    if (class_version >= 1) archive & held_back_ms;
  }
};

// --- sessions -----------------------------------------------------------------------------------------------------

inline constexpr std::uint32_t session_ttl_ms_min = 1'000;
inline constexpr std::uint32_t session_ttl_ms_max = 600'000;
inline constexpr std::uint32_t session_ttl_ms_default = 10'000;

struct session_reference {
  std::uint64_t number = 0;  // random, known only to its client; never 0
  std::uint32_t ttl_ms = session_ttl_ms_default;
  // When the session's part here was opened, once the client knows it. If that part is gone, the session is lost, and never
  // gets a new one.
  timestamp opened{};

  KAHUNA_FIELDS(session_reference, number, ttl_ms, opened)
};

// A set whose key is deleted with the session, unless a newer version was written.
struct attach_request : set_request {
  using response_type = attach_response;
  static constexpr operation_row row{.name = "attach", .is_write = true, .adds_data = true};

  session_reference session{};

  friend bool operator==(const attach_request&, const attach_request&) = default;

  template <class Archive>
  void serialize(Archive& archive, unsigned class_version) {
    set_request::serialize(archive, class_version);
    archive & session;
  }
};

struct attach_response : set_response {
  timestamp opened{};  // of the session's part here; 0 if nothing is attached

  friend bool operator==(const attach_response&, const attach_response&) = default;

  template <class Archive>
  void serialize(Archive& archive, unsigned class_version) {
    set_response::serialize(archive, class_version);
    archive & opened;
  }
};

// Keeps a part alive for another TTL. Error: lost.
struct renew_request {
  using response_type = renew_response;
  static constexpr operation_row row{.name = "renew"};

  partition_id partition{};
  session_reference session{};

  KAHUNA_FIELDS(renew_request, partition, session)
};

struct renew_response {
  timestamp opened{};

  KAHUNA_FIELDS(renew_response, opened)
};

// Deletes the keys of a part and releases its locks. The session cannot be used afterwards, even if it never existed.
struct end_session_request {
  using response_type = end_session_response;
  static constexpr operation_row row{.name = "end_session"};

  partition_id partition{};
  session_reference session{};

  KAHUNA_FIELDS(end_session_request, partition, session)
};

struct end_session_response {
  friend bool operator==(const end_session_response&, const end_session_response&) = default;

  template <class Archive>
  void serialize(Archive&, unsigned) {}
};

// --- locks --------------------------------------------------------------------------------------------------------

inline constexpr auto lock_prefix = routing::lock_prefix;
inline std::string lock_key(std::string_view name) { return std::string(lock_prefix).append(name); }
constexpr std::string_view lock_name(std::string_view key) { return key.substr(std::min(key.size(), lock_prefix.size())); }
constexpr bool is_lock_key(std::string_view key) { return key.starts_with(lock_prefix); }

inline constexpr std::uint32_t lock_places_max = 1'024;
inline constexpr std::size_t lock_note_bytes_max = 1'024;
inline constexpr std::size_t lock_record_bytes_max = 64 << 10;  // of all holders; a claim beyond it has to wait
inline constexpr std::uint32_t lock_delay_ms_max = 600'000;

// `key`: of the lock's record, in all these requests. Error: lost, if the session has ended.
struct claim_request {
  using response_type = claim_response;
  static constexpr operation_row row{.name = "lock", .is_claim = true};

  std::string key{};
  session_reference session{};  // with `expires_ms`: for this lock alone
  std::uint64_t number = 0;     // of the claim, rising within the session, from 1
  std::uint64_t floor = 0;      // the session no longer needs claims here below this number
  claim_mode mode = claim_mode::exclusive;
  std::uint32_t places = 0;   // for a counted claim: the most holders, up to lock_places_max
  std::uint32_t wait_ms = 0;  // at most changes_wait_ms_max; a repeated request keeps its place in line
  timestamp asked_at{};       // the cluster's time at the first request, as the client estimates it; the oldest claim is first
  // Not 0: the lock is held for this time, whatever happens to the client. For a long time, claim a few seconds and relock
  // after the answer: otherwise a client that dies before the answer blocks the lock for the whole time (client/held_lock.cpp).
  std::int64_t expires_ms = 0;
  std::uint32_t delay_ms = 0;  // after a loss by the session's TTL or `expires_ms` the lock stays free this long
  std::string note{};          // visible to all readers

  KAHUNA_FIELDS(claim_request, key, session, number, floor, mode, places, wait_ms, asked_at, expires_ms, delay_ms, note)
};

struct claim_response {
  std::string_view status() const { return is_locked ? "locked" : "busy"; }

  bool is_locked = false;
  timestamp token{};                   // if locked
  timestamp opened{};                  // when the session's part here was opened: if locked, or if the part records the refusal
  std::vector<lock_holder> holders{};  // if busy

  KAHUNA_FIELDS(claim_response, is_locked, token, opened, holders)
};

// Releases a lock by its token, or withdraws a claim by its number, which is then never granted.
struct release_request {
  using response_type = release_response;
  static constexpr operation_row row{.name = "unlock", .is_claim = true};

  std::string key{};
  timestamp token{};          // 0: identified by session and number
  std::uint64_t session = 0;  // of the claim, like `number`; also with a token, if known
  std::uint64_t number = 0;
  std::uint64_t floor = 0;  // as in claim_request

  KAHUNA_FIELDS(release_request, key, token, session, number, floor)
};

struct release_response {
  std::string_view status() const { return is_unlocked ? "unlocked" : "not held"; }

  bool is_unlocked = false;

  KAHUNA_FIELDS(release_response, is_unlocked)
};

// Sets the time left of a lock that was taken with `expires_ms`.
struct relock_request {
  using response_type = relock_response;
  static constexpr operation_row row{.name = "relock", .is_claim = true};

  std::string key{};
  timestamp token{};
  std::int64_t expires_ms = 0;

  KAHUNA_FIELDS(relock_request, key, token, expires_ms)
};

struct relock_response {
  std::string_view status() const { return is_relocked ? "relocked" : "not held"; }

  bool is_relocked = false;
  std::uint64_t expires_at_ms = 0;

  KAHUNA_FIELDS(relock_response, is_relocked, expires_at_ms)
};

struct holders_request {
  using response_type = holders_response;
  static constexpr operation_row row{.name = "holders"};

  std::string key{};

  KAHUNA_FIELDS(holders_request, key)
};

struct holders_response {
  std::vector<lock_holder> holders{};  // by token

  KAHUNA_FIELDS(holders_response, holders)
};

// A transaction with this step commits only if the token still holds the lock. Error: lost.
struct require_request {
  using response_type = require_response;
  static constexpr operation_row row{.name = "require"};
  static constexpr durability space = durability::persistent;

  std::string key{};
  timestamp token{};

  KAHUNA_FIELDS(require_request, key, token)
};

struct require_response {
  friend bool operator==(const require_response&, const require_response&) = default;

  template <class Archive>
  void serialize(Archive&, unsigned) {}
};

// --- lists --------------------------------------------------------------------------------------------------------

inline constexpr std::uint32_t listed_rows_max = 1'000;  // in a page
inline constexpr std::size_t listed_claims_max = 100;    // of a lock; its `waiting` counts all

// Lists a partition's locks that are held, waited for, or kept free by a delay, by name.
struct locks_request {
  using response_type = locks_response;
  static constexpr operation_row row{.name = "locks"};

  partition_id partition{};
  std::string prefix{};     // of the names; empty: all locks
  std::string after{};      // the page begins after this name
  std::uint32_t limit = 0;  // 0: listed_rows_max

  KAHUNA_FIELDS(locks_request, partition, prefix, after, limit)
};

struct listed_claim {
  std::string note{};
  claim_mode mode = claim_mode::exclusive;
  std::uint32_t places = 0;    // for a counted claim
  std::uint64_t since_ms = 0;  // Unix time of its first request
  std::uint64_t session = 0;   // as in listed_session

  KAHUNA_FIELDS(listed_claim, note, mode, places, since_ms, session)
};

struct listed_lock {
  std::string name{};
  std::vector<lock_holder> holders{};     // by token
  std::vector<std::uint64_t> sessions{};  // of `holders`, as in listed_session
  std::vector<listed_claim> claims{};     // oldest first, at most listed_claims_max
  std::uint64_t waiting = 0;              // number of all claims
  std::uint64_t free_from_ms = 0;         // Unix time until which a lost holder's delay keeps it free; 0: no delay

  KAHUNA_FIELDS(listed_lock, name, holders, sessions, claims, waiting, free_from_ms)
};

struct locks_response {
  std::vector<listed_lock> locks{};
  std::string continue_after{};  // not empty: `after` of the next page

  KAHUNA_FIELDS(locks_response, locks, continue_after)
};

// Lists the parts that open sessions have in a partition, oldest first. Leaves out sessions made for one lock with an expiry.
struct sessions_request {
  using response_type = sessions_response;
  static constexpr operation_row row{.name = "sessions"};

  partition_id partition{};
  std::string prefix{};     // only keys and locks under it, and sessions that have any; empty: all
  timestamp after{};        // the page begins after this stamp
  std::uint32_t limit = 0;  // 0: listed_rows_max

  KAHUNA_FIELDS(sessions_request, partition, prefix, after, limit)
};

struct listed_session {
  // Nodes send each other the session's number. Clients get a hash of it, the same in all partitions, because the number is
  // enough to use or end the session.
  std::uint64_t session = 0;
  timestamp opened{};  // of its part here
  std::uint32_t ttl_ms = 0;
  std::uint32_t silent_ms = 0;       // since the last renewal; at most ttl_ms
  std::vector<std::string> keys{};   // attached, in order
  std::vector<std::string> locks{};  // names, in order

  KAHUNA_FIELDS(listed_session, session, opened, ttl_ms, silent_ms, keys, locks)
};

struct sessions_response {
  std::vector<listed_session> sessions{};
  timestamp continue_after{};  // not 0: `after` of the next page

  KAHUNA_FIELDS(sessions_response, sessions, continue_after)
};

}  // namespace kahuna::kv
