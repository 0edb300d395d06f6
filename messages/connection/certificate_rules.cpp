#include "messages/connection/certificate_rules.hpp"

#include <algorithm>
#include <string>
#include <utility>

namespace kahuna::messages {

namespace {

refusal denied(std::string message) { return {{errc::permission_denied, std::move(message)}, true}; }

// It may have just been added again, which this node will learn soon.
refusal refusal_of_removed(const security::identity& owner) {
  return {{errc::permission_denied, owner.name + " was removed from this cluster; add it again with kahuna-cli: cluster add " +
                                        owner.name + "=HOST:PORT; if its key may have been stolen, use another name"},
          false};
}

}  // namespace

bool may_be(const security::identity& owner, node_id node, const routing::partition_map& map) {
  if (owner.kind != security::owner_kind::node) return false;
  const auto* member = routing::find_member(map, node);
  return member != nullptr ? member->name == owner.name : !is_removed(owner, map);
}

std::optional<refusal> check_owner(const security::identity& owner, const hello& said, const routing::partition_map& map) {
  if (said.role == connection_role::client)
    return is_removed(owner, map) ? std::optional(refusal_of_removed(owner)) : std::nullopt;
  if (may_be(owner, said.node, map)) return std::nullopt;
  const auto* member = routing::find_member(map, said.node);
  if (member == nullptr && is_removed(owner, map)) return refusal_of_removed(owner);
  return denied("the certificate of " + security::text_of(owner) + " is not valid for node " +
                (member != nullptr ? member->name : std::to_string(said.node.value)) + "; give each node its own with --certs");
}

std::optional<std::string> check_answering(const security::identity& owner, const welcome& said, node_id dialed,
                                           const std::string& dialed_name) {
  const auto& name = routing::find_member(said.map, said.node)->name;
  const auto has_certificate = "has the certificate of " + security::text_of(owner);
  if (name != owner.name) return "says that it is " + name + ", and " + has_certificate;
  if (said.node == dialed && !dialed_name.empty() && owner.name != dialed_name)
    return has_certificate + ", but " + dialed_name + " should answer";
  return std::nullopt;
}

std::optional<error> check_membership_command(const security::identity& owner, const routing::membership_command& wanted) {
  if (owner.kind == security::owner_kind::user) return std::nullopt;
  const auto* joining = std::get_if<routing::join_cluster>(&wanted);
  if (joining != nullptr && joining->name == owner.name) return std::nullopt;
  return error{errc::permission_denied, "the certificate of " + security::text_of(owner) +
                                            (joining != nullptr ? " can't join as " + joining->name
                                                                : std::string(" may not change the cluster's members")) +
                                            "; use that of user admin, or the node's own"};
}

}  // namespace kahuna::messages
