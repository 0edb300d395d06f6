// One replica of one partition: evaluates operations where it leads, and applies what is committed everywhere.
//
// Owned by a partition actor (or a test, or a simulation). The log carries effects (docs/internals/partitions.md): the leader
// evaluates an operation once, against applied state overlaid with the writes that are in the log ahead of it.
//
// It joins parts that own their state and have invariants of their own: proposal_queue, waiting_answers, request_memory,
// kept_answers, cold_requests and mode_keeper.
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
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/clocks/hlc.hpp"
#include "core/etcd/host.hpp"
#include "core/kv/mvcc/ephemeral_space.hpp"
#include "core/kv/mvcc/history_census.hpp"
#include "core/kv/mvcc/history_sweep.hpp"
#include "core/api/validation.hpp"
#include "core/kv/coordination/change_feed.hpp"
#include "core/kv/partition/cold_requests.hpp"
#include "core/kv/partition/ephemeral_state.hpp"
#include "core/kv/partition/kept_answers.hpp"
#include "core/kv/partition/mode_keeper.hpp"
#include "core/kv/partition/partition_figures.hpp"
#include "core/kv/partition/partition_input.hpp"
#include "core/kv/partition/partition_options.hpp"
#include "core/kv/mvcc/partition_store.hpp"
#include "core/kv/mvcc/request_window.hpp"
#include "core/kv/coordination/session_manager.hpp"
#include "core/kv/mvcc/replicated_transactions.hpp"
#include "core/kv/mvcc/persistent_space.hpp"
#include "core/kv/partition/proposal_queue.hpp"
#include "core/kv/partition/request_memory.hpp"
#include "core/kv/partition/waiting_answers.hpp"
#include "core/kv/txn/participant.hpp"

namespace kahuna::etcd {
class state_machine;
}

namespace kahuna::kv {

class partition_core final : private etcd::host {
 public:
  // Turns a log entry's payload back into the batch that it carries.
  using batch_decoder = std::function<result<write_batch>(std::string_view payload)>;

  // The store must outlive the core. What it holds is taken as applied.
  partition_core(partition_id id, partition_options options, partition_store& store, batch_decoder decode);
  ~partition_core() override;

  void step(partition_input input, instant now);
  struct progress {
    std::size_t taken = 0;
    bool is_last_large = false;
  };
  // As a step with `operations`, but it ends after the first request with a large answer or effect.
  // `host`: the own partition of the log. It holds the answers to small reads, so that one confirmation serves the whole log.
  progress take(std::span<partition_request> requests, timestamp stamp, instant now, partition_core* host = nullptr);
  // Returns the requests that have waited for this fetch_order. They have to be admitted again.
  struct due_requests {
    std::vector<partition_request> requests;
    std::shared_ptr<const memory_claim> held;  // counts the large ones meanwhile
  };
  due_requests take_fetched(std::uint64_t number, instant now);
  // The core leaves its driver, to which the end of a verification's step would be reported.
  void stop_verifying() { modes_.stop_verifying(); }
  // Whether a step with `next_slice` is due.
  bool has_slice() const { return long_.is_unfinished ? may_evaluate() : is_serving() && (session_manager_.has_slice() || feed_.has_slice()); }
  // Stores a slice of the versions of the next entry, which is committed. Returns true once applying that entry is no long step.
  bool store_ahead(const raft::log_entry& entry);
  // Whether the store has a part of the next entry.
  bool is_storing_ahead() const { return ahead_.batch != nullptr; }

  // Moves out everything owed so far.
  partition_ready take_ready();
  // False: take_ready() would return nothing and change nothing. Most partitions of a shared log are idle in most turns.
  bool has_ready() const;

  // Has the store write out how far was applied, so that a restart after its flush need apply nothing again.
  void checkpoint();
  // Whether the request window needs one to free memory. The driver decides, since partitions that share a log make theirs together.
  bool wants_checkpoint() const { return kept_.wants_checkpoint(); }
  // While its log carries other partitions too, only checkpoint() writes one, because theirs must be written first.
  void defer_checkpoints(bool are_deferred) { kept_.defer_checkpoints(are_deferred); }

  // A part of a joint commit: whether it can be done at this stamp, and then doing it, in the same moment. The anchor's part has the
  // client's identity.
  bool can_commit(const partition_request& part, timestamp stamp, instant now);
  void commit(const partition_request& part, instant now);

  // Answers a follower's read_point_request. `applied`: the last applied entry of the log. `is_confirmed`: a majority has confirmed
  // this leadership since the follower's reads arrived.
  void name_read_index(std::uint64_t origin, raft::log_position applied, bool is_confirmed, timestamp stamp, instant now);

  // Takes the ephemeral keys away: this leadership ends, and everything that it has proposed is applied. nullptr: there are none.
  std::unique_ptr<ephemeral_state> hand_on_ephemeral_keys();
  // Goes on with them. To be called as soon as this replica is told that it leads.
  void take_over(std::unique_ptr<ephemeral_state> handed);
  // Copies them for the next leadership of another node. Requires that everything that was proposed is applied. nullopt: they take
  // more bytes, or transactions hold some.
  std::optional<std::vector<write_batch>> copy_ephemeral_keys(std::size_t bytes_max) const;
  // Returns what the leadership `from` has copied, as its log carries it; nullptr: a payload is damaged.
  std::unique_ptr<ephemeral_state> read_copied_keys(term_id from, const std::vector<std::string_view>& payloads) const;
  void propose_empty_entry() { open_batch(); }
  bool has_proposals() const { return !proposals_.is_empty(); }
  // The leadership that has left its ephemeral keys to this one; 0: none has.
  term_id ephemeral_keys_from() const { return ephemeral_from_; }

  // Damage that was met outside of operations: as if one of them had met it.
  void take_out_of_service(error damage) { fail(std::move(damage)); }

  // The highest stamp given out or applied: the node's clock must not fall behind it.
  timestamp last_stamp() const override { return clock_.last(); }

  // Whether operations are evaluated here now.
  bool is_serving() const { return may_evaluate() && !is_busy(); }
  // Whether they are evaluated here, except during long work.
  bool is_in_charge() const { return is_leader() && applied_index_ >= role_.no_op_index && !is_handing_over_ && !fault_; }
  // 0: this replica does not lead.
  term_id leading_term() const { return is_leader() && !fault_ ? role_.term : term_id{}; }
  // Of the entries that this leader has proposed and not applied.
  std::size_t proposed_bytes() const { return proposals_.bytes(); }
  log_index applied_index() const { return applied_index_; }
  // Every modification up to this stamp is applied here, and no other will come: not by what is on its way, nor by a promise, nor by a
  // later leader. Rises; the same on every replica that has applied as much.
  timestamp settled_stamp() const;
  // Whether a transaction holds something here, has promised something, or is recorded.
  bool holds_transactions() const {
    return !participant_.is_idle() || !transactions_.prepared().empty() || transactions_.records().size() > participant_.finished_records();
  }
  // What took this replica out of service: a damaged record. It answers nothing but this any more.
  const std::optional<error>& fault() const { return fault_; }

  using figures = partition_figures;
  figures look() const;
  // Returns whether census() or sweep_progress() has changed since the last call.
  bool take_history_news();
  const history_census& census() const { return census_; }
  const std::vector<routing::horizon_report>& sweep_progress() const { return history_.progress(); }
  // Returns whether the index of present keys is being built, if that has changed since the last call.
  std::optional<bool> take_index_news() {
    const bool is_building = store_.is_building_index();
    return std::exchange(was_building_index_, is_building) != is_building ? std::optional(is_building) : std::nullopt;
  }

  void check_invariants() const;
  std::string describe() const;

 private:
  friend class whole_transaction_runner;

  struct entry_ahead {
    std::shared_ptr<const write_batch> batch{};
    std::size_t versions_stored = 0;  // its removals, and then its mutations
  };

  struct long_work {
    bool is_unfinished = false;  // etcd's state machine wants another slice; a request for it is the first that waits
    proposal_number paused_for = 0;
    bool is_sweep_missed = false;
  };

  struct cold_work {
    struct evaluation {
      const read_attempt* attempt = nullptr;  // nullptr: the request at hand waits for its reads
      std::uint64_t origin = 0;
      bool is_abandoned = false;
    };

    cold_requests requests;
    evaluation attempted{};
  };

  static constexpr std::size_t request_overhead_bytes = 256;  // of one that waits, beside what it carries

  static std::size_t bytes_while_waiting(const partition_request& request) { return payload_bytes(request.op) + request_overhead_bytes; }
  bool is_leader() const { return role_.role == raft::role_kind::leader; }
  bool may_evaluate() const { return is_in_charge() && !is_storing_ahead(); }
  bool is_busy() const { return long_.is_unfinished || long_.paused_for > proposals_.applied(); }
  bool is_disk_tight() const { return room_.majority != routing::disk_room::enough; }
  bool is_own(const raft::log_entry& entry) const { return is_leader() && entry.term == role_.term; }
  request_memory::elsewhere held_elsewhere() const { return {proposals_.bytes(), participant_.waiting_requests(), participant_.waiting_bytes()}; }
  std::size_t pending_requests() const { return memory_.requests() + participant_.waiting_requests(); }
  std::size_t pending_bytes() const { return memory_.bytes() + participant_.waiting_bytes(); }

  void take_committed(const committed_entries& input, instant now);
  void take_role(const raft::role_change& change, instant now);
  void take_handover(const raft::handover& change);
  void take_room(const routing::partition_room& room);
  void begin_step(instant now);
  void end_step(instant now);
  // Goes on with what has waited while this replica did not serve.
  void resume(instant now);
  partition_request take_first_waiting();
  void take_slice(timestamp stamp, instant now);
  void sweep(timestamp stamp, instant now);
  void take_sweep(const kv::sweep& due, instant now);
  std::optional<error> sweep_history(const read_attempt& attempt);
  void forget(const gone_requesters& gone);

  void apply(const raft::log_entry& entry, instant now);
  void apply_batch(log_index index, const write_batch& batch);
  void drop_overlay();
  void refuse_waiting_requests();
  void fail(error damage) override;

  // --- partition_evaluation.cpp; of ephemeral keys partition_ephemeral.cpp
  void take_request(partition_request request, instant now);
  void wait_until_serving(partition_request request, bool is_first = false);
  // `holder`: the name under which it has waited for a transaction (participant::pass).
  // Moves from a request that it passes on.
  void evaluate(partition_request& request, instant now, std::optional<txn::transaction_id> holder = std::nullopt);
  void hand_to_manager(partition_request request);
  void evaluate_single(const partition_request& request, instant now);
  operation_response evaluate_read(const operation& op);
  template <class Request>
  operation_response read(const Request& request);
  void evaluate_write(const partition_request& request, instant now);
  template <class Request>
  void evaluate_write(const partition_request& request, const Request& op, instant now);
  bool pass_persistent_write(const partition_request& request) override;
  bool pass_ephemeral_write(const partition_request& request, instant now);
  void write_ephemeral(const partition_request& request, const std::string& key, std::optional<version> effect,
                       write_result result, operation_response response, instant now);
  // Brings into memory what the window remembers of the request's client, if the request needs that. Error: data_corrupted.
  std::optional<error> why_not_recalled(const partition_request& request);
  // Answers a repeated write from the window, or makes it wait for the proposal that carries it; false: it is fresh.
  bool answer_repeated(const partition_request& request);
  bool refuse_reused_number(const partition_request& request, const write_result& result) override;
  operation_response answer_again(const partition_request& request, const write_result& result) const;
  bool answer_gone(const partition_request& request, const write_result& result);

  std::optional<error> why_not_admitted(const partition_request& request) const;
  std::optional<error> why_window_is_full(const request_window& window, const partition_request& request) const;
  // What adds data where no majority has room for it, and what the mode refuses. To be asked only of what was not done before.
  std::optional<error> why_not_written(const partition_request& request) const override;
  std::optional<error> why_window_is_full(const partition_request& request) const override { return why_window_is_full(window(), request); }
  // Puts the result into the open batch, and `put_effect` adds what else belongs to the request.
  template <class PutEffect>
  void propose(const partition_request& request, const write_result& result, waiting_answer reply, const PutEffect& put_effect);
  void remember(const partition_request& request, const write_result& result) override;
  void write(const std::string& key, version effect, bool keeps_session) override { write(key, std::move(effect), keeps_session, nullptr); }
  void write(const std::string& key, version effect, bool keeps_session, const session_reference* attaching);
  version* replaced_without_history(const std::string& key);
  write_batch& open_batch() { return *proposals_.open(clock_.last()); }
  // What is put in next has so many bytes: it must not make an entry out of a full batch that no frame takes.
  void make_room(std::size_t bytes) override;
  void close_batch() override;

  // --- partition_cold_reads.cpp
  static bool may_miss(const partition_request& request);
  // `waits_here`: the request will wait at this partition, which can therefore cache what is fetched for it.
  void load(const std::string& key, std::uint32_t value_bytes_max, lacked_reads& lacked, bool waits_here = true);
  // Returns nullopt if the key has to be fetched, or is damaged.
  std::optional<bounded_version> read_or_fetch(const std::string& key, std::uint32_t value_bytes_max, lacked_reads& lacked, bool waits_here);
  // Returns false if the store has no fetch for this key.
  bool add_fetch(const std::string& key, std::uint32_t value_bytes_max, lacked_reads& lacked, bool waits_here);
  void await_fetches(partition_request request, lacked_reads lacked);
  void evaluate_without_waiting(partition_request request, instant now);
  // Returns true if the response is the error of a miss. It is not sent, and its request is evaluated again later.
  bool abandons(std::uint64_t origin, const operation_response& response);
  // `work` returns its damage, and has to be repeatable after a miss.
  void read_in_background(background_work kind, const std::function<std::optional<error>(const read_attempt&)>& work);
  void read_in_background(const std::function<std::optional<error>(const read_attempt&)>& work) override {
    read_in_background(background_work::etcd_history, work);
  }

  // --- partition_follower_reads.cpp. The others require the first. nullopt: only the leader can answer.
  bool may_read_as_follower(const partition_request& request) const;
  void answer_as_follower(const partition_request& request);
  std::optional<operation_response> read_as_follower(const partition_request& request);
  template <class Request>
  std::optional<operation_response> read_keys_as_follower(const Request& request, std::uint64_t now_ms);

  // --- partition_modes.cpp
  mode_response answer_of_mode() const;
  void evaluate_mode(const partition_request& request, instant now);
  void evaluate_restore(const partition_request& request, instant now);

  // --- partition_replies.cpp
  error overloaded_here() const;
  std::optional<error> why_no_more_answers() const override;
  void take_read_answers(const std::vector<raft::read_answer>& answers);
  waiting_answer waiting_reply(std::uint64_t origin, operation_response response, bool is_write, std::size_t request_bytes = 0) const;
  void reply_now(std::uint64_t origin, operation_response response) override;
  // The reply rests on the proposal (0: on applied state) and on what was found to have expired.
  void reply_when_certain(proposal_number rests_on, waiting_answer reply, instant now);
  // The reply was computed from applied state: it leaves under the lease, or once a read confirms the leadership.
  void reply_when_read_is_safe(waiting_answer reply, instant now);
  bool has_room_for_guest() const;
  void reply_when_applied(proposal_number proposal, waiting_answer reply);
  void deliver(partition_reply reply);
  void release(waiting_answer& reply, bool is_certain = true);

  // --- partition_transactions.cpp
  void begin_serving(instant now);
  void end_serving();
  void evaluate_participant(const partition_request& request, instant now);
  // Evaluates what waited for what has ended now.
  void wake(instant now);
  void evaluate_as_of(const partition_request& request, timestamp moment, instant now);
  std::optional<error> why_not_yet(timestamp moment) const override;
  bool awaits_moment(const partition_request& request, timestamp moment, instant now) override;
  result<operation_response> answer_as_of(const operation& op, timestamp moment) const;

  key_space& keys_of(durability space) override;
  timestamp stamp() const override { return stamp_; }
  timestamp next_stamp(timestamp above) override;
  void note_expiry(std::uint64_t expired_ms) override;
  open_proposal open_entry(std::size_t bytes) override;
  void answer_when_certain(proposal_number rests_on, std::uint64_t origin, operation_response response, instant now) override;
  void answer_when_applied(proposal_number proposal, std::uint64_t origin, operation_response response,
                           bool is_write = false) override;
  void ask(manager_news::question question) override;
  replica_view view() const override;
  const request_window& window() const override { return kept_.window(); }
  proposal_number proposal_with(const partition_request& request) const override;
  void propose_answer(const partition_request& request, const write_result& result, operation_response answer) override;
  void await_proposal(proposal_number proposal, const partition_request& request, instant now) override;
  void continue_later(const partition_request* request) override;
  void pause_until_applied(proposal_number proposal) override { long_.paused_for = proposal; }

  partition_id id_;
  partition_options options_;
  partition_store& store_;
  batch_decoder decode_;

  raft::role_change role_;
  bool is_handing_over_ = false;  // what comes waits: this leadership ends, or goes on, in a moment
  long_work long_;
  cold_work cold_;
  partition_core* host_ = nullptr;  // only during take()
  entry_ahead ahead_;
  log_index applied_index_;
  hlc clock_;
  timestamp stamp_;               // of the operations being evaluated
  instant now_{};                 // of the last step
  std::uint64_t expired_ms_ = 0;  // the latest expiry that evaluating the operation at hand found to have passed; 0: none
  std::optional<error> fault_;

  history_hold held_;
  persistent_space persistent_;
  kept_answers kept_;

  ephemeral_space ephemeral_;
  term_id ephemeral_from_;           // see ephemeral_keys_from()
  request_window ephemeral_window_;  // of this leadership, as the keys that it is about

  replicated_transactions transactions_;
  participant participant_;
  session_table sessions_;
  session_manager session_manager_;
  change_feed feed_;
  bool has_begun_serving_ = false;
  std::unique_ptr<etcd::state_machine> etcd_;

  mode_keeper modes_;
  routing::partition_room room_;
  history_sweep history_;
  history_census census_;
  bool was_building_index_ = false;
  proposal_number sweep_under_way_ = 0;  // what the last sweep found, until it is applied
  struct {
    std::uint64_t versions_collected = 0;
    std::uint64_t follower_reads = 0;
  } counted_;

  std::deque<partition_request> waiting_for_no_op_;  // or for the end of a handover, or of long work
  proposal_queue proposals_;
  waiting_answers answers_;
  request_memory memory_;
  partition_ready ready_;
};

}  // namespace kahuna::kv
