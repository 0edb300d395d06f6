// One replica of one partition: evaluates operations where it leads, and applies what is committed everywhere.
//
// Owned by a partition actor (or a test, or a simulation). The log carries effects (docs/internals/partitions.md): the leader
// evaluates an operation once, against applied state overlaid with the writes that are in the log ahead of it.
//
// It admits and evaluates requests, and drives its parts (core/kv/partition/parts), which have invariants of their own:
//   partition_context    the settings, the clock, the proposals and the output, which all parts use
//   partition_contents   what the log has built: keys, kept answers, transactions, sessions and the mode
//   serving_state        whether requests are evaluated now, and those that wait for that
//   cold_reader          the loading of values from the disk
//   batch_writer         the effects of writes, and their answers for retries
//   answer_sender        the answers that wait for an entry or a confirmation
//   leader_services      the participant of transactions, sessions, watches, and etcd's key space
//   ephemeral_keeper     ephemeral writes, and their handover
//   follower_reader      reads at followers
//   housekeeper          the background work
// The role, the lease and the unconfirmed answers belong to the log that carries the partition (log_leadership.hpp).
//
// Invariants:
//   1. A reply leaves only when everything that it was computed from is committed and applied, and only while it was
//      certain that no other leader had acknowledged anything unknown here: by the commit of an entry of this term that was
//      proposed after it was evaluated, by the lease, or by a confirmed read. A follower relies on its leader for that.
//   2. What is written is judged by what proposals under way have written before it (core/kv/mvcc/persistent_space.hpp).
//   3. Nothing is evaluated in a term before the leader's no-op of that term is applied: until then entries of older
//      terms, which are in no overlay, may be unapplied.
//   4. The k-th command entry of the current term that is committed is the k-th proposal of this term: only this core
//      proposes, in order, and Raft takes all proposals of a term or none that follow.
//   5. Commit timestamps rise from modification to modification.
//   6. Once a client was told that a key has expired, no later leader says otherwise: the answer leaves only when an entry with
//      a stamp at or after the expiry is applied, and a leader's clock starts from there.
//   7. Ephemeral keys are there only while this replica leads, from the no-op of its term on: they are evaluated and
//      answered as reads are, and dropped with the leadership, unless its driver hands them on (core/replica/logs/handover_keys.hpp).
//   8. Where no majority of those who hold the partition has room for more, nothing is proposed that adds data but what was promised before.
//   9. What a transaction has promised to write (prepared) nobody reads, and what it read or is to write nobody changes, until it
//      is resolved; a commit's entry leaves only if nothing that the transaction read has changed (docs/internals/transactions.md).
//  10. Nothing else is evaluated while a request is evaluated in slices, or an entry is stored in slices: so both take effect at once.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "core/kv/partition/log_leadership.hpp"
#include "core/kv/partition/partition_figures.hpp"
#include "core/kv/partition/partition_input.hpp"
#include "core/kv/partition/partition_options.hpp"
#include "core/kv/partition/parts/batch_writer.hpp"
#include "core/kv/partition/parts/ephemeral_keeper.hpp"
#include "core/kv/partition/parts/follower_reader.hpp"
#include "core/kv/partition/parts/housekeeper.hpp"

namespace kahuna::kv {

class partition_core {
 public:
  // The store must outlive the core. What it holds is taken as applied.
  partition_core(partition_id id, partition_options options, partition_store& store, batch_decoder decode);
  ~partition_core();

  // The core refers to `log` until leave_log(). It must be in a log before it is told a role.
  void enter_log(log_leadership& log);
  // Ends its part in the log's leadership, and refuses all that waits. It also gives up a verification, whose step would be
  // reported to that log's driver.
  void leave_log();

  void step(partition_input input, instant now);
  struct progress {
    std::size_t taken = 0;
    bool is_last_large = false;
  };
  // As a step with `operations`, but it ends after the first request with a large answer or effect.
  progress take(std::span<partition_request> requests, timestamp stamp, instant now);
  // Ends the wait of an answer that the log's leadership has returned for a read of Raft. An answer to a client is appended to
  // `replies`, so that those of all partitions need only one list. One to the manager goes to take_ready().
  void on_confirmation(waiting_answer& answer, bool is_safe, std::vector<partition_reply>& replies) {
    answers_.on_confirmation(answer, is_safe, replies);
  }
  // Returns the requests that have waited for this fetch_order. They have to be admitted again.
  struct due_requests {
    std::vector<partition_request> requests;
    std::shared_ptr<const memory_claim> held;  // counts the large ones meanwhile
  };
  due_requests take_fetched(std::uint64_t number, instant now);
  // Whether a step with `next_slice` is due.
  bool has_slice() const;
  // Stores a slice of the versions of the next entry, which is committed. Returns true once applying that entry is no long step.
  bool store_ahead(const raft::log_entry& entry);
  // Whether the store has a part of the next entry.
  bool is_storing_ahead() const { return contents_.is_storing_ahead(); }
  // Opens a batch unless one is open, so that the next take_ready() has a proposal. Requires is_serving().
  void propose_empty_entry();
  // Takes the replica out of service. The driver calls it for damage that it has met outside of operations.
  void fail(error damage);

  // Moves out everything owed so far.
  partition_ready take_ready();
  // False: take_ready() would return nothing and change nothing. Most partitions of a shared log are idle in most turns.
  bool has_ready() const;

  // Has the store write out how far was applied, so that a restart after its flush need apply nothing again.
  void checkpoint();
  // Whether the request window needs one to free memory. The driver decides, since partitions that share a log make theirs together.
  bool wants_checkpoint() const { return contents_.kept.wants_checkpoint(); }
  // While its log carries other partitions too, only checkpoint() writes one, because theirs must be written first.
  void defer_checkpoints(bool are_deferred) { contents_.kept.defer_checkpoints(are_deferred); }

  // The highest stamp given out or applied: the node's clock must not fall behind it.
  timestamp last_stamp() const { return context_.time.last(); }

  // Whether operations are evaluated here now.
  bool is_serving() const { return serving_.is_serving(); }
  // Whether they are evaluated here, except during long work.
  bool is_in_charge() const { return serving_.is_in_charge(); }
  // 0: this replica does not lead.
  term_id leading_term() const { return serving_.is_leader() && !fault() ? serving_.term() : term_id{}; }
  // The entries that this leader has proposed and not applied.
  const proposal_queue& proposals() const { return context_.proposals; }
  log_index applied_index() const { return contents_.applied_index(); }
  // Whether a transaction holds something here, has promised something, or is recorded.
  bool holds_transactions() const;
  // What took this replica out of service: a damaged record. It answers nothing but this any more.
  const std::optional<error>& fault() const { return serving_.fault(); }

  // --- the parts that the driver uses
  ephemeral_keeper& ephemeral_keys() { return ephemeral_; }
  const ephemeral_keeper& ephemeral_keys() const { return ephemeral_; }
  follower_reader& follower_reads() { return followers_; }
  housekeeper& background() { return background_; }

  // --- for transactions over several partitions (whole_transaction_runner.hpp)
  const partition_context& context() const { return context_; }
  evaluation_time& time() { return context_.time; }
  partition_contents& contents() { return contents_; }
  cold_reader& cold_reads() { return cold_; }
  batch_writer& writer() { return writer_; }
  const answer_sender& answers() const { return answers_; }
  participant& transactions() { return services_.transactions; }
  void wait_until_serving(partition_request request) { serving_.wait(std::move(request)); }
  void hand_to_manager(partition_request request);
  // A part of a joint commit: whether it can be done at this stamp, and then doing it, in the same moment. The anchor's part has the
  // client's identity.
  bool can_commit(const partition_request& part, timestamp stamp, instant now);
  void commit(const partition_request& part, instant now);

  using figures = partition_figures;
  figures look() const;
  void check_invariants() const;
  std::string describe() const;

 private:
  bool is_own(const raft::log_entry& entry) const { return serving_.leads_in(entry.term); }
  std::size_t pending_requests() const { return context_.memory.requests() + services_.transactions.waiting_requests(); }
  std::size_t pending_bytes() const { return context_.memory.bytes() + services_.transactions.waiting_bytes(); }

  void begin_step(instant now);
  void end_step(instant now);
  // Goes on with what has waited while this replica did not serve.
  void resume(instant now);
  void on_slice(timestamp stamp, instant now);
  void sweep(timestamp stamp, instant now);

  void on_role(const raft::role_change& change);
  void on_handover(const raft::handover& change);
  void begin_serving(instant now);
  void drop_overlay();
  // Drops requests that wait for the disk, or until this replica serves.
  void drop_waiting_if(const std::function<bool(const partition_request&)>& is_dropped);
  void refuse_waiting_requests();
  void forget(std::vector<std::uint64_t> origins);

  void apply(const raft::log_entry& entry, instant now);
  void apply_batch(log_index index, const write_batch& batch);

  // --- partition_evaluation.cpp
  void on_request(partition_request request, instant now);
  std::optional<error> why_not_admitted(const partition_request& request) const;
  void evaluate_without_waiting(partition_request request, instant now);
  // `holder`: the name under which it has waited for a transaction (participant::pass).
  // Moves from a request that it passes on.
  void evaluate(partition_request& request, instant now, std::optional<txn::transaction_id> holder = std::nullopt);
  void evaluate_single(const partition_request& request, instant now);
  operation_response evaluate_read(const operation& op);
  template <class Request>
  operation_response read(const Request& request);
  void evaluate_write(const partition_request& request, instant now);
  template <class Request>
  void evaluate_write(const partition_request& request, const Request& op, instant now);
  // Brings into memory what the window remembers of the request's client, if the request needs that. Error: data_corrupted.
  std::optional<error> why_not_recalled(const partition_request& request);

  // --- partition_modes.cpp
  void evaluate_mode(const partition_request& request, instant now);
  void evaluate_restore(const partition_request& request, instant now);

  // --- partition_transactions.cpp
  void evaluate_participant(const partition_request& request, instant now);
  // Evaluates what waited for what has ended now.
  void wake(instant now);
  void evaluate_as_of(const partition_request& request, timestamp moment, instant now);
  result<operation_response> answer_as_of(const operation& op, timestamp moment) const;

  partition_context context_;
  partition_contents contents_;
  serving_state serving_;
  cold_reader cold_;
  ephemeral_space ephemeral_space_;
  batch_writer writer_;
  leader_services services_;
  answer_sender answers_;
  ephemeral_keeper ephemeral_;
  follower_reader followers_;
  housekeeper background_;
};

}  // namespace kahuna::kv
