#include "node/etcd_sources.hpp"

#include <algorithm>
#include <string>

#include "actors/gateway/client_rights.hpp"
#include "core/access/rights.hpp"
#include "core/replica/logs/epoch.hpp"

namespace kahuna::node {

etcd::status_response etcd_status_of(const actors::node_status& known) {
  etcd::status_response own;
  const auto partition = routing::partition_of_bucket(known.map, routing::etcd_prefix);
  const auto heard = std::ranges::find(known.leaders, partition, &routing::partition_leader::partition);
  if (heard != known.leaders.end()) own.raft_term = heard->term.value;
  const auto peer_of = [&](partition_id log) {
    return std::ranges::find(known.replicas, log, &actors::replica_status::partition);
  };
  const auto peer = peer_of(partition);
  if (peer == known.replicas.end()) return own;
  own.raft_index = peer->commit_index.value;
  own.raft_applied_index = peer->applied_index.value;
  auto term = peer->term;
  // A guest has the term of its host, in the last odd epoch that this node has heard of.
  const auto here = std::ranges::find(known.partitions, partition, &actors::partition_status::partition);
  if (here != known.partitions.end() && here->log != partition)
    if (const auto shared = peer_of(here->log); shared != known.replicas.end())
      term =
          replica::term_in_epoch((std::max<std::uint64_t>(replica::epoch_of(term_id{own.raft_term}), 1) - 1) | 1, shared->term);
  own.raft_term = std::max(own.raft_term, term.value);
  return own;
}

std::optional<error> judge_etcd_caller(const access::access_record& users, const messages::act_for& who,
                                       const access::needs& wanted, std::string_view deed, audit& audited) {
  const auto caller = actors::identity_of(who);
  auto why = actors::why_out(users, caller);
  const auto kind = why ? audit_kind::refusal : audit_kind::denial;
  if (!why && !wanted.empty()) why = access::rights::of(users, who.user).refusal(wanted);
  if (why)
    audited.note({kind, security::text_of(caller.identity), who.address, who.certificate, std::string(deed), why->message});
  return why;
}

}  // namespace kahuna::node
