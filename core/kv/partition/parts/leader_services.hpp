// The state machines that run only while a replica serves: transactions, sessions, watches, and etcd's key space.
//
// Owned by the partition core, which hands each of them its requests. They write and answer through one host.
//
// Invariants:
//   1. They begin and end together, and the partition's transaction manager is told of both.
//   2. They hold no request and no lock outside of that time.
#pragma once

#include <cstdint>
#include <memory>

#include "core/etcd/host.hpp"
#include "core/kv/coordination/change_feed.hpp"
#include "core/kv/coordination/session_manager.hpp"
#include "core/kv/mvcc/ephemeral_space.hpp"
#include "core/kv/partition/parts/partition_contents.hpp"
#include "core/kv/txn/participant.hpp"

namespace kahuna::etcd {
class state_machine;
}

namespace kahuna::kv {

class leader_services {
 public:
  // All must outlive it.
  leader_services(partition_context& context, partition_contents& contents, ephemeral_space& ephemeral, etcd::host& host);
  ~leader_services();

  bool has_begun() const { return has_begun_; }
  // Requires that all entries of older terms are applied.
  void begin(term_id term, instant now);
  // Refuses the requests that wait in them, or are on their way to the manager.
  void end();

  // Adds what they have collected to the open batch, which is about to be proposed.
  void finish_batch(write_batch& batch);
  void on_proposal_applied(proposal_number proposal);
  // Ends what is overdue. It must be called a few times a second while the replica serves.
  void sweep(instant now);
  // Refuses the claims and watches that wait, although the replica goes on serving.
  void refuse_waiting(const error& why);
  // Drops the claims and watches of a requester that has gone.
  void forget(std::uint64_t origin);

  void check_invariants() const;

  participant transactions;
  session_manager sessions;
  change_feed feed;
  const std::unique_ptr<etcd::state_machine> etcd_keys;

 private:
  partition_context& context_;
  const partition_contents& contents_;
  etcd::host& host_;
  bool has_begun_ = false;
};

}  // namespace kahuna::kv
