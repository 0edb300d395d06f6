// Manages a partition's sessions and their locks.
//
// Owned by the partition core. Its state is in the leader's memory from begin() to end(), except for session_changes and the
// records of locks, which are in entries.
//
// Invariants:
//   1. a session lives for at least a TTL after each answered renewal: a new leader gives all sessions the full TTL.
//   2. a part ends as a whole: the entry that ends it deletes its keys, and that entry or the next ones release its locks.
//   3. an ended part is remembered longer than any request may travel, and its session cannot open a new one.
//   4. a lock is granted to the oldest waiting claim, once, with a token greater than all before.
//   5. nothing is written that a transaction has promised to write or to leave unchanged.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "core/kv/coordination/claim_queue.hpp"
#include "core/kv/coordination/session_expiry.hpp"
#include "core/kv/mvcc/lock_record.hpp"
#include "core/kv/mvcc/session_table.hpp"
#include "core/kv/txn/participant.hpp"
#include "core/kv/txn/participant_host.hpp"

namespace kahuna::kv {

inline constexpr std::size_t sessions_max = 65'536;           // of a partition
inline constexpr std::size_t sessions_known_max = 1'048'576;  // including ended ones that are remembered
inline constexpr std::size_t waiting_claims_max = 65'536;     // of a partition
inline constexpr std::size_t session_holds_max = 10'000;      // of a session in a partition
inline constexpr std::size_t session_hold_bytes_max = 1 << 20;

class session_manager {
 public:
  // All must outlive this.
  session_manager(participant_host& host, participant& transactions, const session_table& applied, std::size_t slice_keys)
      : host_(host), transactions_(transactions), applied_(applied), slice_keys_(slice_keys) {}
  session_manager(const session_manager&) = delete;
  session_manager& operator=(const session_manager&) = delete;

  void begin(instant now);
  // Refuses the waiting requests.
  void end(const error& why);
  // Refuses the claims that wait, and forgets the places that are kept for answered ones.
  void refuse_claims(const error& why);

  // Evaluates all requests about sessions and locks, except attaching a key.
  void evaluate(const partition_request& request, instant now);

  // --- keys of a session
  struct refusal {
    error why;
    proposal_number rests_on = 0;
  };
  // nullopt: the key can be attached to the session here.
  std::optional<refusal> why_not(const session_reference& session, const std::string& key) const;
  // Every request that names a session renews it. Requires that the session is not lost.
  void heard(const session_reference& session, instant now);
  // nullopt: the session lives.
  std::optional<refusal> why_gone(std::uint64_t session) const;
  // When the session's part was opened; `now` if the present write opens it.
  timestamp opened(std::uint64_t session, timestamp now) const;
  // The open entry writes the key, and attaches it to `session`; without one it detaches the key, unless `keeps_session`.
  // Returns whether the key is attached now.
  bool key_written(const std::string& key, timestamp created, const session_reference* session, bool keeps_session,
                   instant now);

  // Whether a version last modified at that stamp is attached to a living session. For versions from before format level 5,
  // which do not record it.
  bool is_of_session(const std::string& key, timestamp modified) const;

  // The entry of this proposal is applied.
  void on_applied(proposal_number proposal);
  // To be called a few times a second. `now_ms`: Unix time by the partition's clock.
  void sweep(std::uint64_t now_ms, instant now);
  // A large session ends in slices: its keys are read before the entry that deletes them, and its locks are released
  // afterwards.
  bool has_slice() const { return !ending_.empty(); }
  void run_slice(instant now);
  // The client disconnected or lost the right to an answer.
  void forget(std::uint64_t origin);

  std::size_t sessions() const { return ahead_.alive(); }
  std::uint64_t ended_by_silence() const { return ended_by_silence_; }
  std::size_t waiting_claims() const { return waiting_at_.size(); }
  void check_invariants() const;

 private:
  struct place_in_line {
    std::string key;  // of the lock's record
    claim_identity identity;
    bool is_answered = false;  // as in waiting_claim
  };
  struct waiting_end {
    std::uint64_t origin = 0;
    std::uint64_t session = 0;
    instant deadline;
  };

  // --- session_manager.cpp
  void evaluate(const partition_request& request, const renew_request& asked, instant now);
  void evaluate(const partition_request& request, const end_session_request& asked, instant now);
  std::optional<error> why_full() const;
  bool is_meant(const session_table::session& found, const session_reference& reference) const;
  std::optional<refusal> why_lost(const session_reference& reference) const;
  proposal_number rests_on(std::uint64_t session) const;
  // Adds the changes, of about this many bytes, to the open entry and to `ahead_`.
  proposal_number change(const session_changes& one, std::size_t bytes);
  proposal_number change(session_part part);
  proposal_number change(session_hold hold);
  void index(const session_part& part);

  // --- session_ends.cpp
  // Ends the session in the open entry, unless a transaction holds one of its keys, or another slice is needed. Locks that a
  // transaction requires are released later.
  bool try_end(std::uint64_t session, bool is_silent, instant now);
  // Returns false also while locks are still to be released.
  bool try_end_whole(std::uint64_t session, instant now);
  // Reads a slice of the keys into `read_ahead_`. Returns true once at most a slice is missing there.
  bool read_ahead(const std::vector<std::string>& keys);
  // Releases a slice of the locks of an ended session.
  void release_locks(std::uint64_t session, instant now);
  void answer_waiting_ends(instant now);
  void end_silent(std::uint64_t now_ms, instant now);
  void forget_ended(std::uint64_t now_ms);

  // --- session_claims.cpp
  void evaluate(const partition_request& request, const claim_request& asked, instant now);
  void evaluate(const partition_request& request, const release_request& asked, instant now);
  void evaluate(const partition_request& request, const relock_request& asked, instant now);
  void evaluate(const partition_request& request, const holders_request& asked, instant now);
  struct read_record {
    lock_record record;
    std::optional<version> newest;
    proposal_number rests_on = 0;
  };
  result<read_record> read(const std::string& key);
  // The same, after releasing expired locks. `is_passed`: no transaction blocks the request, which may itself have locked the
  // record.
  result<read_record> read_current(const std::string& key, bool is_passed, instant now);
  void store(const std::string& key, const read_record& changed, timestamp stamp);
  // The caller stores `record`.
  timestamp grant(lock_record& record, const claim_request& claim, instant now);
  // Grants in the open entry, while there is room. Returns the stamp of the last grant; 0: none.
  timestamp grant_waiting(const std::string& key, lock_record& record, instant now);
  void note_done(const claim_identity& claim, std::uint64_t floor, bool is_part_over, instant now);
  // For repetitions of the request. `expires_at_ms`: of a relock.
  void keep_answer(const partition_request& request, timestamp stamp, std::uint64_t expires_at_ms = 0);
  void answer_busy(const waiting_claim& claim, const lock_record& record, proposal_number rests_on, instant now);
  // Releases the lock for an ended session, unless a transaction holds it.
  void pass_on(const std::string& key, std::uint64_t session, bool is_silent, instant now);
  // Requires that no transaction holds it. Returns false if the record is damaged.
  bool let_go(const std::string& key, std::uint64_t session, bool is_silent, instant now);
  void refuse_claims_of(std::uint64_t session);
  void answer_late_claims(instant now);
  void look_again(std::uint64_t now_ms, instant now);
  // The next sweep checks the waiting claims of this lock.
  void want_look(const std::string& key, std::uint64_t at_ms = 0) { looks_.emplace(at_ms, key); }
  std::optional<waiting_claim> take_waiting(std::uint64_t origin);
  void note_waiting(const waiting_claim& claim);
  void note_served(const waiting_claim& claim);
  // Takes out an earlier request of the claim. Returns its origin if it still needs an answer.
  std::optional<std::uint64_t> take_waiting(const std::string& key, const claim_identity& identity);

  // --- session_lists.cpp
  void evaluate(const partition_request& request, const locks_request& asked, instant now);
  void evaluate(const partition_request& request, const sessions_request& asked, instant now);
  void add_claims(const std::string& key, listed_lock& row) const;

  participant_host& host_;
  participant& transactions_;
  const session_table& applied_;
  const std::size_t slice_keys_;

  session_table ahead_;                                            // also has changes under way
  std::unordered_map<std::uint64_t, proposal_number> under_way_;   // the last proposal that changes each session's part
  std::deque<std::pair<proposal_number, std::uint64_t>> changed_;  // the same, in order
  std::unordered_map<std::string, std::uint64_t> session_of_;      // by key; without locks
  std::set<std::pair<std::uint64_t, std::uint64_t>> ends_at_;      // (Unix time, session), of sessions with a fixed end
  std::set<std::pair<timestamp, std::uint64_t>> ended_;            // (when, session)
  std::set<std::uint64_t> letting_go_;                             // ended, with locks still to be released
  std::set<std::uint64_t> silent_;                                 // of these, ended by silence
  session_expiry silence_;
  std::vector<waiting_end> waiting_ends_;
  std::map<std::uint64_t, bool> ending_;  // sessions that need another slice, and whether they end by silence
  // The newest versions of their keys, without the values. A write takes its key out.
  std::unordered_map<std::string, std::optional<version>> read_ahead_;

  std::unordered_map<std::string, claim_queue> queues_;           // by key of the record; never empty
  std::unordered_map<std::uint64_t, place_in_line> waiting_at_;   // by origin
  std::set<std::pair<std::uint64_t, std::uint64_t>> waiting_of_;  // (session, origin)
  std::set<std::pair<instant, std::uint64_t>> waits_until_;       // (when, origin)
  std::set<std::pair<std::uint64_t, std::string>> looks_;         // (Unix time, key) at which a lock may become free
  std::uint64_t ended_by_silence_ = 0;
};

}  // namespace kahuna::kv
