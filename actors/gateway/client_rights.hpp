// The rights of a connection's client, by its identity and the record of users and rights. Pure. For nodes with certificates.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "actors/gateway/peer_identity.hpp"
#include "core/access/access_record.hpp"
#include "core/access/rights.hpp"
#include "core/api/operation.hpp"
#include "messages/access_messages.hpp"

namespace kahuna::actors {

// Returns unauthenticated, with what to do, if the user is unknown or disabled, its certificate was revoked, or its password
// was changed.
std::optional<error> why_out(const access::access_record& record, const peer_identity& owner);
// The user for whom a node acts.
peer_identity identity_of(const messages::act_for& who);
// Answers a user that is refused before this node has compared its record with other nodes. The record may be old: the node may
// have been down when the user was added, and have started again before the others.
error not_known_yet();

// Returns the right that a user needs on each key that the answer names, if the request asks for the keys of an etcd lease.
// Only the answer says which keys those are.
std::optional<access::right> right_on_answered_keys(const kv::operation& op);

class client_rights {
 public:
  // `said_number`: the client's own number for itself.
  client_rights(peer_identity owner, std::uint64_t said_number, const access::access_record& record);

  void judge_by(const access::access_record& record);

  const peer_identity& owner() const { return owner_; }
  const access::rights& rights() const { return rights_; }
  const access::rate_limits& limits() const { return limits_; }
  // The client's unique number in the cluster.
  std::uint64_t number() const { return number_; }
  // The same for any number that the client gives for itself, or for a client whose request it passes on.
  std::uint64_t number_of(std::uint64_t said) const;

  // permission_denied, or nothing.
  std::optional<error> refusal(const access::needs& wanted) const;
  // The same for the keys of a lease that a response names. The error names none of them.
  std::optional<error> refusal(access::right needed, const kv::operation_response& response) const;
  // Replaces the client's own number in transactions by that in the cluster. Clients that may not write get no locks.
  void make_own(kv::operation& op) const;

 private:
  peer_identity owner_;
  std::uint64_t said_number_;
  std::uint64_t number_;
  access::rights rights_;
  access::rate_limits limits_;
};

// When users last lost rights: their transactions that began earlier must end. While some nodes still judge by the older
// record, all transactions of these users end.
//
// A gateway forgets when all nodes applied a loss, but transactions may outlive it and go on through the next one. So that one
// treats all recorded losses as new.
class user_losses {
 public:
  // `found`: the record at the gateway's start.
  explicit user_losses(const access::access_record& found);

  void take(const access::access_record& before, const access::access_record& after);
  void on_followed(std::uint64_t now_ms);

  // Unix time; 0: never.
  std::uint64_t of(const client_rights& client, std::uint64_t now_ms) const;

 private:
  std::set<std::string, std::less<>> losing_;
  std::map<std::string, std::uint64_t, std::less<>> lost_at_ms_;
};

}  // namespace kahuna::actors
