// Coordinates the transactions that are anchored at a partition, and finds out for the partition what became of others.
//
// Owned by the transaction manager that the partition hosts (or by a test, or a simulation). It works while its partition leads, in
// one term; what it has in hand is in memory and ends with the leadership: then the transactions that are not decided are aborted,
// and those that are go on by the records in the log (docs/internals/transactions.md has the protocol and why it is correct).
//
// Invariants:
//   1. a transaction does one step at a time; a step is answered once to each who asked it, and again when it is repeated; another
//      step under its number is refused. What it writes it writes as a whole, once all its keys are there, or not at all.
//   2. what is written is asked of the participants only in a commit; until then it is here alone.
//   3. a commit is proposed only after all other participants of this incarnation have promised, and after that it is not aborted.
//   4. that a transaction was aborted is told only once it is certain that this partition leads, and of a commit only once it is
//      certain that no other leader has committed it before (participant_lookup).
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <utility>
#include <variant>
#include <vector>

#include <absl/container/node_hash_map.h>
#include <absl/hash/hash.h>

#include "core/api/receipt_codec.hpp"
#include "core/base/memory_claim.hpp"
#include "core/base/prng.hpp"
#include "core/kv/txn/partition_request.hpp"
#include "core/kv/txn/transaction_counts.hpp"
#include "core/kv/txn/whole_transaction.hpp"
#include "core/routing/partition_map.hpp"

namespace kahuna::kv {

struct manager_options {
  partition_id self;
  routing::hash_slices slices;                         // of the cluster
  std::size_t transactions_max = 16'384;               // open at a time; beyond it: overloaded
  std::size_t keys_max = 10'000;                       // that one transaction reads or writes, and buckets
  std::size_t written_bytes_max = 2 << 20;             // of one transaction
  std::size_t answered_bytes_max = 2 << 20;            // to one step of several operations
  std::size_t read_bytes_max = 64 << 20;               // of one transaction: the keys that it reads are kept, with their values
  std::size_t kept_bytes_max = 128 << 20;              // that all have read and written, and lists that they were answered; beyond it none begins (overloaded), beyond twice as much none goes on
  std::size_t named_bytes_max = 1 << 20;               // the names of the keys that it touches: they travel with its commit
  std::shared_ptr<memory_budget> budget{};             // for what is kept, shared with the node's other managers; nullptr: none
  bool may_commit_jointly = false;                     // whoever drives it takes joint_commits
  limits bounds{};                                     // for the values that scripts compute
  // A transaction that others wait for has so long to end. If its client does nothing, it has a fifth of that.
  duration grace = std::chrono::milliseconds(500);
  receipt_codec receipts{};                            // needed for transactions in one request
};

// --- inputs: manager_news of the partition (partition_request.hpp), and

// Answers to what was asked of other partitions; by the tokens of manager_ready.
struct remote_answers {
  std::vector<partition_reply> replies;
};

// Time has passed. Comes about every 50 ms.
struct manager_tick {};

// Scripts may continue for a moment. Comes soon after has_running_scripts(), but after others have had their turn.
struct manager_turn {};

using manager_input = std::variant<manager_news, remote_answers, manager_tick, manager_turn>;

// --- outputs

struct manager_ready {
  std::vector<partition_request> own;    // of the partition that hosts this; origins have manager_origin set
  std::vector<joint_commit> joint;       // likewise, with other partitions of its log
  std::vector<remote_request> remote;    // of other partitions
  std::vector<partition_reply> replies;  // to whoever asked, as the requests' origins say

  bool is_empty() const { return own.empty() && joint.empty() && remote.empty() && replies.empty(); }
};

class transaction_manager_core {
 public:
  transaction_manager_core(manager_options options, prng dice);

  // `stamp` is fresh from the node's clock.
  void step(manager_input input, timestamp stamp, instant now);
  manager_ready take_ready();

  bool has_running_scripts() const { return !running_.empty(); }
  std::size_t open_transactions() const { return transactions_.size(); }
  transaction_counts take_counts() { return std::exchange(counts_, {}); }
  void check_invariants() const;
  std::string describe() const;

 private:
  // A decision is told until it is confirmed: the participant's group may be without a quorum for long.
  static constexpr duration telling_patience = std::chrono::hours(24 * 365);
  // What became of a transaction is known here for so long at least.
  static constexpr duration finished_kept = std::chrono::seconds(10);

  struct working_bucket {
    partition_id partition;
    timestamp seen;
    std::uint64_t valid_until_ms = 0;
    read_view view;  // of the first page: read again, it is read as of then
  };

  enum class phase : std::uint8_t { active, validating, preparing, committing };

  struct transaction : working_set {
    transaction_header header;
    std::uint64_t begun_ms = 0;     // Unix time by the cluster's clock, when its first step came
    std::uint64_t deadline_ms = 0;  // likewise
    instant deadline;
    phase in = phase::active;

    std::uint32_t step_number = 0;
    std::uint64_t told = 0;  // digest of the answers to all steps that are done
    transaction_step step;
    std::vector<std::uint64_t> origins;  // that asked it
    std::optional<operation_response> answer;
    request_identity commit_identity;  // of the client's request for a commit: under it the partition remembers the answer

    // Keys that the step needs and that are not there yet. All lines are asked for at the same time. A line has one request under
    // way, for its next key, or for a batch of its next keys that are in one partition.
    std::vector<std::deque<participant_read>> lines;
    std::size_t missing = 0;  // in all lines, with those that are being asked for
    key_name last_wanted;     // the last of them all, in their order
    wanted_keys wanted;       // by the step, unless it is a whole transaction
    std::size_t returned_bytes = 0;         // that the values so far add to its answer
    std::map<key_name, read_answer> tried;  // the locks that it has got without waiting, until all partitions have answered
    std::optional<commit_refusal> refusal;  // what the step's commit is to be answered, if what was read proves to be so
    std::set<std::uint64_t> calls;          // under way for it, by token; of those that end with it

    // Of a transaction in one request: while it runs, and then its answer, to be given if it commits.
    std::unique_ptr<whole_transaction> whole;
    bool is_runnable = false;  // it is in running_
    std::optional<operation_response> outcome;
    std::size_t whole_bytes = 0;  // of either
    std::int64_t clock_lag_ms = 0;
    std::size_t commands_max = 0;

    std::map<key_name, working_bucket> buckets;
    std::set<partition_id> touched;  // that may hold something of it
    std::optional<key_name> last_locked;  // the last of the keys that it holds, in their order
    wait_order order = wait_order::first;  // of what it asks for now; of more than one, the lowest
    bool is_wanted = false;                // somebody who holds something waits for what it holds
    std::optional<instant> stuck_at;       // when it was last said to wait out of order for an older one
    bool must_not_wait = false;            // an older one does, for it
    std::optional<instant> wounded_at;     // when an older one wanted what it holds, for the first time
    instant answered_at;                   // its last step was
    std::size_t read_bytes = 0;
    std::size_t named_bytes = 0;
    std::size_t listed_bytes = 0;  // of the page that its last step was answered with, kept for those who ask again
    std::size_t kept_bytes() const { return written_bytes + read_bytes + listed_bytes + whole_bytes; }
    std::set<partition_id> awaited;  // whose vote is not there yet
    timestamp voted;                 // the highest stamp of the votes
    std::uint64_t valid_until_ms = 0;
    bool is_joint = false;  // its commit was asked of all partitions at once

    bool may_try = false;       // the step locks ahead
    bool is_reserving = false;  // the step asks all partitions at once, and may release its keys and ask again
    bool is_promising = false;  // they promise as they answer
    // Each attempt to reserve has an id of its own at the partitions, so that no late message affects the next one.
    std::optional<txn::transaction_id> reservation;
    const txn::transaction_id& holder() const { return reservation ? *reservation : header.id; }
  };

  // Something asked of a partition and not answered yet; repeated until it is.
  enum class purpose : std::uint8_t { read, list, history, vote, commit, resolve, lookup, question, hurry };
  struct call {
    call(purpose of_kind, const txn::transaction_id& of, partition_id to, instant until) : what(of_kind), id(of), partition(to), ends(until) {}

    purpose what;
    txn::transaction_id id;
    partition_id partition;
    operation op;
    std::vector<participant_request> others;  // the parts of other partitions in a joint commit
    std::optional<request_identity> identity;  // of a commit, and of a lookup for one
    std::uint64_t asked_by = 0;        // a lookup: the origin to be answered
    std::size_t line = 0;              // a read: that it is of
    std::string why;                   // of a lookup: what is said of a commit that is found to be aborted
    std::optional<operation_response> told;  // of a lookup: what is said instead
    std::optional<instant> repeat_at;  // it failed, and is to be asked again then
    instant ends;                      // given up then
    std::uint32_t failures = 0;
    // It passes the gateway even if it is for this partition: only the gateway can refuse a moment that a script has put in the future.
    bool is_of_script = false;
  };

  // What has become of a transaction that is no longer open.
  struct finished {
    transaction_state state = transaction_state::aborted;
    timestamp committed;
    std::string why;
    instant until;
    std::optional<operation_response> told = {};  // to its commit, where that was refused
    request_digest last_step = 0;
  };

  struct id_hash {
    std::size_t operator()(const txn::transaction_id& id) const { return absl::HashOf(id.began_at.value, id.client, id.number); }
  };

  void take_news(manager_news news);
  void begin_leadership(const manager_news::leadership& change);
  void end_leadership();
  void take_step(partition_request request);
  void take_step_of(transaction& t, partition_request& request);
  void take_query(const partition_request& request);
  void take_question(const manager_news::question& question);
  void hear_of(transaction& t, const transaction_query& news);
  void hurry(transaction& t, partition_id partition, bool is_wanted = false);
  void take_answer(std::uint64_t token, operation_response response);
  void on_failure(transaction& t, std::uint64_t token, const call& asked, const error& why);
  void on_tick();

  void begin_step(transaction& t, partition_request& request);
  void run(transaction& t);
  template <class Step>
  void run_step(transaction& t, const Step& step);
  void run_several(transaction& t, const several_step& step);
  void run_last_writes(transaction& t, const write_and_commit_step& step);
  void run_list(transaction& t, const get_by_bucket_request& request);
  template <class Request>
  void run_read(transaction& t, const Request& request);
  void read_history(transaction& t, const get_request& request);
  void ask_history(transaction& t, const std::string& key, operation read);
  // Answers the step, or the script that has asked.
  void answer_read(transaction& t, operation_response response);
  // The step is invalid. A transaction in one request is over then.
  void reject(transaction& t, error why);
  void run_require(transaction& t, const require_request& request);
  // The step can't be done. If it required a lock that is lost, the transaction is over.
  void answer_failure(transaction& t, const error& why);
  // Of one operation, whose key is there.
  template <class Request>
  result<step_answer> evaluate_in(transaction& t, const Request& request);
  // What a step has written is taken back where the step can't be done.
  struct written_before {
    std::size_t written_bytes = 0;
    std::vector<std::pair<working_key*, working_key>> keys;
  };
  template <class Operations>
  written_before remember(transaction& t, const Operations& operations);
  void take_back(transaction& t, written_before before);
  void took_list(transaction& t, const call& asked, list_answer answer);
  bool may_keep(transaction& t, std::size_t bytes);
  bool keep_read(transaction& t, std::size_t bytes);
  const std::string* find_contradiction(const transaction& t, const get_by_bucket_request& request, const list_response& page) const;
  void lay_over(const transaction& t, const get_by_bucket_request& request, list_response& page) const;

  // --- transaction_whole.cpp. False: the transaction is over.
  bool begin_whole(transaction& t);
  bool count_whole(transaction& t);
  void run_whole(transaction& t, std::uint64_t& steps);
  void take_read_of_whole(transaction& t, operation_response response);
  void continue_scripts();
  void commit_whole(transaction& t);

  // --- transaction_reads.cpp
  void read_keys(transaction& t);
  bool line_up(transaction& t);
  // Whether so many more keys and buckets may be touched; where not, the step was answered.
  bool has_room(transaction& t, std::size_t more, std::size_t more_named_bytes);
  void ask_next(transaction& t, std::size_t line, std::size_t reads_max = SIZE_MAX);
  wait_order order_of(const transaction& t, const key_name& name) const;
  void drop_reads(transaction& t);
  static void note_locked(transaction& t, const key_name& name);
  bool keep_key(transaction& t, partition_id partition, const participant_read& read, read_answer found);
  bool count_returned(transaction& t, const key_name& name, const shared_bytes& value);
  void took_reads(transaction& t, const call& asked, std::vector<read_answer> found);
  // Asks each partition for its part of these reads, all at once.
  void ask_each(transaction& t, const std::deque<participant_read>& reads, reserve_mode mode);
  void took_tried(transaction& t, const participant_reserve& asked, std::vector<read_answer> found);
  // Releases all keys of a reservation, and asks for them again.
  void restart(transaction& t, bool is_promising);
  // Returns the open transaction that partitions know by this id, or nullptr.
  transaction* find_holder(const txn::transaction_id& id, term_id term);

  std::vector<intended_write> writes_at(partition_id partition, const std::vector<intended_write>& all) const;
  void start_commit(transaction& t);
  void ask_for_votes(transaction& t);
  void commit_jointly(transaction& t);
  void took_vote(transaction& t, const call& asked, const vote& verdict);
  void send_commit(transaction& t);
  void took_decision(transaction& t, const transaction_status& status);
  void finish_committed(transaction& t, commit_kind kind, timestamp committed, const std::vector<partition_id>& to_tell);
  void refuse(transaction& t);
  // `told`: what a commit is answered instead of `aborted`.
  void abort(transaction& t, const std::string& why, bool is_asked_for = false, std::optional<operation_response> told = {});
  void abort_for(transaction& t, const std::string& why, bool is_lock_lost);
  void forget_transaction(const transaction& t, finished outcome);
  observation observed_at(const transaction& t, partition_id partition) const;
  std::set<partition_id> participants_of(const transaction& t) const;

  // The answer to a commit that an earlier request has made.
  operation_response repeated_commit(const request_identity& asked, const transaction_status& status) const;
  void answer(transaction& t, operation_response response);
  void reply(std::uint64_t origin, operation_response response);
  participant_request about(const transaction& t, partition_id partition, participant_body body) const;
  void send(call c);
  void keep(std::uint64_t token, call c);
  void hand_out(std::uint64_t token, const call& c);
  void resolve(const txn::transaction_id& id, term_id term, partition_id partition, timestamp committed, duration patience,
               std::vector<intended_write> reserved_writes = {});
  void release(const transaction& t);
  bool repeat_later(std::uint64_t token, const call& c, const error& why);
  void look_up(const txn::transaction_id& id, term_id term, std::uint64_t origin,
               std::optional<request_identity> commit, std::string why = {}, std::optional<operation_response> told = {});

  manager_options options_;
  prng dice_;
  std::optional<term_id> term_;  // of the leadership; nothing: there is none
  timestamp stamp_;
  instant now_;

  std::map<txn::transaction_id, transaction> transactions_;
  std::map<txn::transaction_id, txn::transaction_id> reservations_;  // the transaction of each
  std::deque<txn::transaction_id> running_;  // scripts that wait for a turn; some may be over
  absl::node_hash_map<txn::transaction_id, finished, id_hash> finished_;  // in an order that differs between processes
  std::deque<std::pair<instant, txn::transaction_id>> finished_until_;
  std::unordered_map<std::uint64_t, call> calls_;  // by token
  // Decided, and not every participant has confirmed it: how many are missing, and the term of its coordinator.
  struct to_be_told {
    term_id term;
    std::size_t missing = 0;
  };
  std::map<txn::transaction_id, to_be_told> telling_;
  std::set<txn::transaction_id> questions_under_way_;
  instant apart_until_{};       // no joint commit is tried before: partitions have logs of their own
  std::size_t kept_bytes_ = 0;  // of all transactions
  memory_claim claim_{options_.budget};  // kept_bytes_ at the last take_ready()
  // Starts at a random number: a late answer to a manager that this node had before, and dropped, matches no request of this one.
  std::uint64_t next_token_;
  transaction_counts counts_;
  manager_ready ready_;
};

}  // namespace kahuna::kv
