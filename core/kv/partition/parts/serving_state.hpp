// Decides whether a replica evaluates requests now, and keeps those that have to wait until it does.
//
// Owned by the partition core. The role belongs to the log (log_leadership.hpp). A partition has only its own numbers for that
// leadership, which the driver derives from the log's role and the partition's epoch.
//
// Invariants:
//   1. A leader serves once the entry at no_op_index() is applied, but not during a handover or long work, nor after damage.
//   2. Requests wait in the order of their arrival, except that the request of unfinished long work is the first.
#pragma once

#include <deque>
#include <optional>
#include <utility>

#include "core/kv/partition/parts/partition_contents.hpp"

namespace kahuna::kv {

class serving_state {
 public:
  // Both must outlive it.
  serving_state(partition_context& context, const partition_contents& contents) : context_(context), contents_(contents) {}

  // --- the leadership
  bool is_leader() const { return is_leader_; }
  term_id term() const { return term_; }
  log_index no_op_index() const { return no_op_index_; }
  bool leads_in(term_id term) const { return is_leader_ && term == term_; }
  void on_role(const raft::role_change& role);
  // During a handover, this leadership ends or goes on in a moment.
  bool is_handing_over() const { return is_handing_over_; }
  void on_handover(bool is_under_way) { is_handing_over_ = is_under_way; }
  const std::optional<error>& fault() const { return fault_; }
  void on_damage(error damage) { fault_ = std::move(damage); }

  // Whether operations are evaluated here, except during long work.
  bool is_in_charge() const { return is_leader_ && contents_.applied_index() >= no_op_index_ && !is_handing_over_ && !fault_; }
  // Whether the next slice of long work may be evaluated.
  bool may_evaluate() const { return is_in_charge() && !contents_.is_storing_ahead(); }
  bool is_serving() const { return may_evaluate() && !is_busy(); }

  // --- long work
  bool is_busy() const { return is_unfinished_ || paused_for_ > context_.proposals.applied(); }
  // Whether etcd's state machine wants another slice.
  bool is_unfinished() const { return is_unfinished_; }
  // See etcd::host for these two.
  void continue_later(const partition_request* request);
  void pause_until_applied(proposal_number proposal) { paused_for_ = proposal; }
  void begin_slice() { is_unfinished_ = false; }
  void drop_long_work();

  // --- requests that wait
  void wait(partition_request request);
  std::size_t waiting() const { return waiting_.size(); }
  partition_request take_first();
  // The caller lets go of the memory of the dropped requests.
  template <class Predicate>
  void drop_if(const Predicate& is_dropped) {
    std::erase_if(waiting_, is_dropped);
  }

 private:
  partition_context& context_;
  const partition_contents& contents_;
  bool is_leader_ = false;
  term_id term_;
  log_index no_op_index_;
  bool is_handing_over_ = false;
  std::optional<error> fault_;
  bool is_unfinished_ = false;
  proposal_number paused_for_ = 0;
  std::deque<partition_request> waiting_;
};

}  // namespace kahuna::kv
