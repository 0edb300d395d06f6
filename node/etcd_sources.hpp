// What a node tells etcd's clients by itself, without a request to the cluster (ports::etcd::serving_node).
#pragma once

#include <optional>
#include <string_view>

#include "actors/interfaces.hpp"
#include "core/access/needs.hpp"
#include "core/base/audit.hpp"
#include "core/etcd/messages.hpp"
#include "messages/access_messages.hpp"

namespace kahuna::node {

// Returns the term and the indexes of the partition that has etcd's keys.
etcd::status_response etcd_status_of(const actors::node_status& known);

// Judges a caller as a gateway does, and records a refusal in the audit log under `deed`. Errors: unauthenticated,
// permission_denied.
std::optional<error> judge_etcd_caller(const access::access_record& users, const messages::act_for& who,
                                       const access::needs& wanted, std::string_view deed, audit& audited);

}  // namespace kahuna::node
