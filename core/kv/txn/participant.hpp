// A partition's part in transactions (docs/internals/transactions.md): locks, promises, and waiting requests.
//
// Owned by the partition core. Its state is in the leader's memory from begin() to end(); begin() restores promises and
// decisions from the log (replicated_transactions).
//
// A pessimistic transaction locks keys and buckets step by step; every transaction promises them when it is prepared. Locks
// keep writers out and are lost with the leadership, so a commit checks that everything read is unchanged. Promises are in the
// log: every leader holds them until the decision is known. So
//   - a read waits for a promise to write its key: the transaction may have committed already at its anchor;
//   - a write waits for locks and promises, like a transaction of one operation;
//   - after a long wait the partition asks the anchor for the transaction's state, as its coordinator may be gone.
//
// Invariants:
//   1. a vote is yes only if the promise's entry is applied before, and everything read was unchanged at its stamp.
//   2. a promise is held until the entry that resolves it is applied.
//   3. a commit's entry is proposed only if nothing that the transaction read here has changed.
//   4. a request waits for one thing: a lock, a transaction's outcome, or a proposal. take_due() returns it, or it is refused.
//   5. a request that waits for a lock is in the lock table, or was granted it and is returned by the next take_due().
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "core/kv/mvcc/replicated_transactions.hpp"
#include "core/kv/txn/bucket_changes.hpp"
#include "core/kv/txn/lock_table.hpp"
#include "core/kv/txn/participant_host.hpp"
#include "core/kv/txn/upgrade_memory.hpp"

namespace kahuna::kv {

// About how much room these writes take in a log entry.
std::size_t bytes_of(const std::vector<intended_write>& writes);

// Returns the bound for reading a key that is validated. Only the record of a required lock is judged by its value.
inline std::uint32_t value_bytes_validated(const observed_key& was) {
  return was.required_token != timestamp{} ? any_value_bytes : 0;
}

class participant {
 public:
  // Both must outlive it.
  participant(participant_host& host, const replicated_transactions& replicated) : host_(host), replicated_(replicated) {}
  // A copy would act for the original's partition.
  participant(const participant&) = delete;
  participant& operator=(const participant&) = delete;

  // All log entries of older terms are applied.
  void begin(instant now);
  // Refuses the waiting requests.
  void end(const error& why);

  // What prepared transactions have read, or are to write, of ephemeral keys. No log has that.
  struct ephemeral_promises {
    std::map<txn::transaction_id, std::vector<intended_write>> writes;
    std::vector<std::tuple<txn::transaction_id, std::string, txn::lock_mode>> locks;  // owner, resource, mode
  };
  // For the next leadership of this node, if that goes on with the keys. Requires that all proposals are applied.
  ephemeral_promises ephemeral_promises_to_hand_on() const;
  // To be called before begin().
  void go_on_with(ephemeral_promises promises);

  // --- transactions
  // Evaluates a coordinator's requests, but no questions, which go to the manager. A commit must have passed the request
  // window, and belong to this term.
  void evaluate(const partition_request& request, instant now);
  // Whether this part of a joint commit can be done at this stamp. Takes its locks, which the commit ends, or a resolution.
  bool can_commit(const participant_request& asked, timestamp stamp, instant now);
  // The entry of this proposal is applied.
  void on_applied(proposal_number proposal);
  // Decisions that all participants know are removed by the next entry that is written anyway, or by the next sweep.
  void finish_batch(write_batch& batch);
  std::size_t finished_records() const { return finished_records_.size(); }

  // --- other requests
  // Returns false if a transaction blocks the request, which then waits here. A write that passes holds its key as `holder`
  // until release(). `holder` is given for a request that has waited before.
  bool pass(const partition_request& request, std::optional<txn::transaction_id>& holder, instant now);
  void release(const txn::transaction_id& holder) { locks_.release(holder); }
  // Likewise for one persistent key of a whole transaction, which holds nothing afterwards.
  bool pass_key(const partition_request& request, const std::string& key, bool is_written, instant now);
  // Whether no transaction blocks these persistent keys now.
  bool is_free(const std::vector<std::string>& keys);
  void await_outcome(const txn::transaction_id& of, const partition_request& request, instant now);
  void await_proposal(proposal_number proposal, const partition_request& request, instant now);
  // Returns another transaction that has promised to write such a key. Ignores those that can only commit after `as_of`, unless
  // it is 0.
  std::optional<txn::transaction_id> writer_within(durability space, std::string_view prefix, const txn::transaction_id& reader,
                                                   timestamp as_of) const;
  bool is_promised(durability space, std::string_view key) const;
  // Returns the lowest stamp of pending writes of such ephemeral keys: promised, or waiting for their entry.
  std::optional<timestamp> earliest_ephemeral_write(const std::function<bool(std::string_view key)>& is_meant) const;
  void note_modified(durability space, const std::string& key, timestamp stamp);

  // --- requests that have waited
  struct due_request {
    partition_request request;
    std::optional<txn::transaction_id> holder;  // see pass()
  };
  // Requires that proposals up to `applied` are applied.
  std::vector<due_request> take_due(proposal_number applied);
  // Drops overdue requests, and asks about transactions that block others for long. To be called a few times a second.
  void sweep(std::uint64_t now_ms, instant now);

  bool is_idle() const { return locks_.is_empty(); }
  std::size_t waiting_requests() const { return waiting_requests_; }
  std::size_t waiting_bytes() const { return waiting_bytes_; }
  std::size_t lock_waiters() const { return waiting_for_lock_.size(); }
  std::size_t holders() const { return known_transactions_.size(); }
  // `applied`: the last applied proposal.
  void check_invariants(proposal_number applied) const;
  std::string describe() const;

 private:
  struct parked_request {
    partition_request request;
    std::size_t bytes = 0;
    instant since;
    std::optional<txn::transaction_id> owner;  // its name in the lock table
    bool is_told_stuck = false;
  };

  struct promise_under_way {
    proposal_number proposal = 0;
    vote promised;
  };

  // Ephemeral writes are in no log, and are done when the entry is applied.
  struct ending {
    txn::transaction_id id;
    timestamp committed;
    std::vector<intended_write> ephemeral_writes;
  };
  struct entry_under_way {
    std::shared_ptr<const write_batch> batch;
    std::vector<ending> endings;
  };

  // The anchor of a transaction that holds something here.
  struct known_transaction {
    term_id term;
    partition_id anchor;
    std::uint64_t deadline_ms = 0;
    instant since{};
    instant asked_at{};
    bool is_reservation = false;               // it may wait for locks elsewhere, also after its promise
    std::set<std::string> read_for_writing{};  // requested for reading, but held exclusively (upgrade_memory.hpp)
  };

  // --- participant_reads.cpp and participant_requests.cpp
  void evaluate(const partition_request& request, const participant_request& asked, const participant_read& body, instant now);
  void evaluate(const partition_request& request, const participant_request& asked, const participant_list& body, instant now);
  void evaluate(const partition_request& request, const participant_request& asked, const participant_validate& body,
                instant now);
  void evaluate(const partition_request& request, const participant_request& asked, const participant_prepare& body,
                instant now);
  void evaluate(const partition_request& request, const participant_request& asked, const participant_commit& body,
                instant now);
  void evaluate(const partition_request& request, const participant_request& asked, const participant_resolve& body,
                instant now);
  void evaluate(const partition_request& request, const participant_request& asked, const participant_lookup& body,
                instant now);
  void evaluate(const partition_request& request, const participant_request& asked, const participant_forget& body,
                instant now);
  void evaluate(const partition_request& request, const participant_request& asked, const participant_stop_waiting& body,
                instant now);
  void evaluate(const partition_request& request, const participant_request& asked, const transaction_query& body, instant now);
  void evaluate(const partition_request& request, const participant_request& asked, const participant_reserve& body,
                instant now);
  void evaluate(const partition_request& request, const participant_request& asked, const read_point_request& body,
                instant now);
  // Returns the lock that an interactive transaction gets for a key. Requires that the transaction is known.
  lock_demand guess_lock(const txn::transaction_id& id, const std::string& resource, lock_demand asked, instant now);
  // Returns the answer without the version; nullopt: the request waits.
  std::optional<read_answer> lock_for(const partition_request& request, const participant_request& asked,
                                      const participant_read& read, instant now);
  // Likewise, but nullopt means that the key is not free, and nothing waits.
  std::optional<read_answer> try_lock_for(const participant_request& asked, const participant_read& read, instant now);
  void give_back(const participant_request& asked, const std::vector<participant_read>& reads);
  // Releases the intent lock on the read's bucket, unless the transaction holds a key there.
  void release_needless_intent(const txn::transaction_id& id, const participant_read& read);
  struct read_version {
    proposal_number rests_on = 0;
    std::size_t value_bytes = 0;  // whether the value is held or omitted
  };
  // Adds the version to the answer.
  result<read_version> read_into(read_answer& found, const participant_read& read, std::uint32_t value_bytes_max);
  bool is_reader_starving() const;
  void promise_reserved(const partition_request& request, const participant_request& asked,
                        const std::vector<participant_read>& reads, vote verdict);
  void propose_promise(const partition_request& request, prepared_transaction promise, vote verdict);
  // Returns in words what has changed since it was read; nullopt: nothing.
  result<std::optional<std::string>> find_change(const observation& seen, timestamp stamp, vote& out,
                                                 proposal_number& rests_on);
  bool is_for_upgrade(const txn::transaction_id& id, const std::string& bucket, instant now);
  bool try_lock_key(const txn::transaction_id& id, durability space, std::string_view key, bool is_written);
  bool try_acquire_all(const txn::transaction_id& id, const observation& seen, const std::vector<intended_write>& writes,
                       instant now);
  void write(const std::vector<intended_write>& writes, timestamp committed);
  void write_ephemeral(const ending& commit);
  void note_under_way(const participant_host::open_proposal& entry, std::optional<ending> of = {});

  // --- participant.cpp
  // Returns false if the request has to wait.
  bool acquire(const partition_request& request, const txn::transaction_id& owner, const std::string& resource,
               txn::lock_mode mode, instant now);
  txn::transaction_id single_holder(const partition_request& request) const;
  bool acquire_for_write(const partition_request& request, const txn::transaction_id& owner, durability space,
                         const std::string& key, instant now);
  std::optional<txn::transaction_id> writer_of(const operation& op) const;
  template <class Predicate>
  std::optional<txn::transaction_id> first_promise(Predicate&& is_meant) const;
  template <class Predicate>
  std::optional<txn::transaction_id> first_promise_past_expiry(Predicate&& is_meant);
  std::optional<txn::transaction_id> reader_past_expiry(const operation& op);
  std::optional<txn::transaction_id> reader_past_expiry(const std::string& key, const txn::transaction_id& reader);
  std::optional<txn::transaction_id> reader_past_expiry_within(std::string_view prefix, const txn::transaction_id& reader);
  wait_order order_of_wait(const operation& op, const txn::transaction_id& owner) const;
  parked_request park(const partition_request& request, const std::optional<txn::transaction_id>& owner, instant now);
  partition_request unpark(parked_request& parked);
  void refuse_parked(parked_request& parked, error why);
  // Makes the requests that wait for its outcome due, and frees what it held.
  void transaction_ended(const txn::transaction_id& id);
  bool is_reservation(const txn::transaction_id& id) const;
  void note_waiter(transaction_query& what, const txn::transaction_id& holder, const txn::transaction_id& waiter,
                   wait_order order) const;
  void tell(const txn::transaction_id& id, transaction_query what);
  void tell_if_stuck(parked_request& waiter);
  void tell_of_new_holder(const txn::transaction_id& holder, wait_order order, const std::string& resource);
  void ask_about(const txn::transaction_id& id, transaction_query what, instant now);

  participant_host& host_;
  const replicated_transactions& replicated_;

  txn::lock_table locks_;
  bucket_changes watched_buckets_;
  upgrade_memory upgraded_;
  std::uint64_t earliest_promise_expiry_ms_ = 0;                         // lower bound for open promises
  std::map<txn::transaction_id, known_transaction> known_transactions_;  // those that hold something here
  std::map<txn::transaction_id, std::vector<intended_write>> promised_ephemeral_writes_;
  std::vector<std::tuple<txn::transaction_id, std::string, txn::lock_mode>> ephemeral_locks_taken_over_;  // until begin()

  std::map<proposal_number, entry_under_way> entries_under_way_;  // those that change transactions
  std::map<txn::transaction_id, promise_under_way> promises_under_way_;
  std::map<txn::transaction_id, proposal_number> resolutions_under_way_;
  std::set<txn::transaction_id> commits_under_way_;
  std::vector<txn::transaction_id> finished_records_;

  std::map<txn::transaction_id, parked_request> waiting_for_lock_;                  // by name in the lock table
  std::map<txn::transaction_id, std::vector<parked_request>> waiting_for_outcome_;  // by transaction
  std::map<proposal_number, std::vector<parked_request>> waiting_for_proposal_;
  std::vector<parked_request> due_;  // their wait has ended
  std::size_t waiting_requests_ = 0;
  std::size_t waiting_bytes_ = 0;
};

}  // namespace kahuna::kv
