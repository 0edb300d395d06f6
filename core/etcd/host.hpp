// The partition's services for etcd's state machine: those of a participant, the request window, and the end of a batch.
#pragma once

#include <functional>
#include <optional>

#include "core/api/mode_operation.hpp"
#include "core/base/read_attempt.hpp"
#include "core/kv/mvcc/request_window.hpp"
#include "core/kv/txn/participant_host.hpp"
#include "core/routing/disk_room.hpp"

namespace kahuna::etcd {

class host : public kv::participant_host {
 public:
  // --- the replica
  struct replica_view {
    node_id self;
    term_id term;
    log_index applied_index;
    kv::proposal_number applied_proposals = 0;  // of this term
    kv::partition_mode mode{};
    routing::disk_room majority_disk{};
    std::size_t value_bytes_max = 0;
    std::size_t slice_keys = 0;  // see partition_options
    bool is_busy = false;        // nothing else may be evaluated now
    bool holds_history = false;  // see kv::history_hold::holds_all()
  };
  virtual replica_view view() const = 0;
  // Takes the replica out of service.
  virtual void fail(error damage) = 0;
  // Runs `work` in a read_attempt, unless the misses of the last call are still being fetched. A sweep follows those fetches.
  // If `work` returns an error without a miss, the replica fails.
  virtual void read_in_background(const std::function<std::optional<error>(const read_attempt&)>& work) = 0;

  // --- repeated writes
  virtual const kv::request_window& window() const = 0;
  // Returns the proposal under way that has an earlier attempt of this request; 0: there is none.
  virtual kv::proposal_number proposal_with(const kv::partition_request& request) const = 0;
  // If `result` belongs to another request with the same number, refuses this one and returns true.
  virtual bool refuse_reused_number(const kv::partition_request& request, const kv::write_result& result) = 0;
  // Returns true if the write is new and admitted; otherwise answers it.
  virtual bool pass_persistent_write(const kv::partition_request& request) = 0;

  // --- the log
  // Adds `result` to the open entry for repetitions, and sends `answer` when that entry is applied.
  virtual void propose_answer(const kv::partition_request& request, const kv::write_result& result,
                              kv::operation_response answer) = 0;
  // What is written next goes into a new entry.
  virtual void close_batch() = 0;

  // --- long work. The partition evaluates nothing else meanwhile.
  // The next slice evaluates the request again. nullptr: it calls state_machine::go_on_ending_lease().
  virtual void continue_later(const kv::partition_request* request) = 0;
  virtual void pause_until_applied(kv::proposal_number proposal) = 0;

  // --- waiting. The request is evaluated again afterwards.
  virtual void await_proposal(kv::proposal_number proposal, const kv::partition_request& request, instant now) = 0;
  // Makes a read wait until all entries up to the moment are applied, and later ones have greater stamps. False: that is so
  // already.
  virtual bool awaits_moment(const kv::partition_request& request, timestamp moment, instant now) = 0;
  // The error for a moment that lies in the future.
  virtual std::optional<error> why_not_yet(timestamp moment) const = 0;
};

}  // namespace kahuna::etcd
