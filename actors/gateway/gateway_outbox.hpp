// Collects the gateway's messages, and sends them at the next drain, in one batch for each receiver.
//
// Part of the gateway's broker, on its thread.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <vector>

#include <caf/all.hpp>
#include <caf/io/all.hpp>

#include "actors/interfaces.hpp"
#include "actors/shared_memory_budget.hpp"
#include "core/base/ids.hpp"
#include "core/kv/txn/partition_request.hpp"
#include "core/raft/raft_types.hpp"
#include "messages/client_protocol.hpp"
#include "messages/connection/network_turns.hpp"
#include "messages/peer_protocol.hpp"

namespace kahuna::actors {

struct gateway_connection;
struct gateway_state;
using gateway_pointer = caf::stateful_actor<gateway_state, messages::turn_taking_broker>*;

class gateway_outbox {
 public:
  explicit gateway_outbox(gateway_pointer self) : self_(self) {}

  void to_partition(partition_id partition, kv::partition_request&& request);
  // The partition may drop the waiting request with this token.
  void drop_waiting(partition_id partition, std::uint64_t token);
  void to_manager(const partition_asker& manager, kv::partition_reply reply);
  // Drops messages to replicas that are not here.
  void to_raft_peers(const gateway_connection& from, std::vector<messages::peer_envelope>& envelopes);
  void forward(node_id to, messages::forwarded_request request);
  void return_to(node_id asking, messages::forwarded_reply reply);
  void to_client(gateway_connection& connection, std::uint64_t sequence, std::uint32_t attempt,
                 kv::operation_response&& response);
  // Counts the bytes of a large reply until the next drain, from which on the connection counts them as unread.
  void count_reply(gateway_connection& connection, std::size_t bytes);
  std::size_t reply_bytes() const { return reply_bytes_; }

  // Of the large requests in the partitions' mailboxes. They take memory even if their deadlines have passed.
  std::size_t mailed_bytes() const { return mailed_->used(); }

  void drain();

 private:
  void want_drain();

  const gateway_pointer self_;
  bool is_drain_sent_ = false;
  std::size_t reply_bytes_ = 0;
  const std::shared_ptr<memory_budget> mailed_ = std::make_shared<shared_memory_budget>(0, 1);
  std::map<partition_id, std::vector<kv::partition_request>> to_partitions_;
  std::map<partition_id, std::vector<std::uint64_t>> dropped_;  // tokens
  std::map<partition_id, std::vector<raft::receive>> to_raft_peers_;
  std::map<node_id, std::vector<messages::forwarded_request>> to_forward_;
  std::map<node_id, std::vector<messages::forwarded_reply>> to_return_;
  std::map<partition_asker, std::vector<kv::partition_reply>> to_managers_;
  std::vector<std::uint64_t> connections_with_replies_;  // their client_replies are not empty
};

}  // namespace kahuna::actors
