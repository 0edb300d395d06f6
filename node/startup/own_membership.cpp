#include "node/startup/own_membership.hpp"

#include <algorithm>
#include <vector>

#include "core/base/check.hpp"
#include "core/replica/beginning.hpp"
#include "node/node_settings.hpp"

namespace kahuna::node {

std::string said_address(const config::node_options& options, const routing::partition_map& formed,
                         const routing::partition_map& map, const routing::member& self) {
  if (options.advertise) return options.advertise->text();
  const auto own = std::find_if(options.initial_members.begin(), options.initial_members.end(),
                                [&](const auto& m) { return m.first == self.name; });
  if (own == options.initial_members.end() || routing::is_same_endpoint(own->second, self.address)) return "";
  const bool is_alone = std::all_of(map.members.begin(), map.members.end(), [&](const routing::member& m) {
    return m.id == self.id || m.state == routing::member_state::joining;
  });
  if (options.is_initial_cluster_given) {
    // The address is unchanged since the cluster was formed, so an operator may have given a newer one.
    const auto* founder = routing::find_member(formed, self.name);
    const bool is_as_formed = founder != nullptr && routing::is_same_endpoint(founder->address, own->second);
    return !is_as_formed && (is_alone || own->second == options.listen.text()) ? own->second : "";
  }
  // An address with a host name was chosen on purpose.
  const auto known = config::parse_endpoint(self.address);
  const bool is_name =
      known && known->port == options.listen.port && known->host != "localhost" && !routing::is_numeric(known->host);
  const bool is_everywhere = options.listen.host == "0.0.0.0" || options.listen.host == "::";
  return is_alone && !is_everywhere && !is_name ? options.listen.text() : "";
}

result<membership, start_failure> membership_of(const config::node_options& options, const persistence::identity& found) {
  const auto& map = found.newest;
  const auto* self = routing::find_member(map, found.node);
  if (self == nullptr)
    return start_failure{
        2, options.data_dir + ": belongs to a node that was removed from its cluster; delete it, or choose another --data-dir"};
  if (self->name != options.node_id)
    return start_failure{2, options.data_dir + ": belongs to node " + self->name + ", not to " + options.node_id +
                                "; give its --node-id, or choose another --data-dir"};
  const auto stored = config::parse_endpoint(self->address);
  if (stored && stored->port != options.listen.port && said_address(options, found.map, map, *self).empty())
    return start_failure{
        2, options.data_dir + ": its cluster knows " + self->name + " at " + self->address + ", not at " +
               options.listen.text() +
               "; give that port to --listen, the reachable address to --advertise, or choose another --data-dir"};
  // Compares only the names of the first members, since members and addresses may have changed. Without --initial-cluster there
  // is nothing to compare.
  if (options.is_initial_cluster_given && found.is_founder) {
    const auto given = routing::form_cluster(options.initial_members, found.map.partitions, found.map.replication_factor);
    if (!std::equal(given.members.begin(), given.members.end(), found.map.members.begin(), found.map.members.end(),
                    [](const routing::member& a, const routing::member& b) { return a.name == b.name; }))
      return start_failure{2, options.data_dir +
                                  ": belongs to another cluster than the one in --initial-cluster; give the members "
                                  "that it was formed with, or choose another --data-dir"};
  }
  return membership{found.map, found.newest, found.node, found.incarnation, found.is_founder, false};
}

membership found_cluster(const config::node_options& options) {
  membership forming;
  forming.formed = routing::form_cluster(options.initial_members, options.partitions,
                                         options.replication_factor != 0 ? options.replication_factor : 3);
  forming.newest = options.shares_log ? replica::formed_as_planned(forming.formed) : forming.formed;
  const auto* member = routing::find_member(forming.formed, options.node_id);
  KAHUNA_CHECK(member != nullptr, options.node_id);
  forming.self = member->id;
  forming.incarnation = random_number();
  forming.is_new = true;
  return forming;
}

membership membership_of(const admission& answer) {
  membership joining;
  joining.formed = joining.newest = answer.reply.map;
  joining.self = answer.reply.node;
  joining.known = answer.known;
  joining.incarnation = random_number();
  joining.is_founder = false;
  joining.is_new = true;
  return joining;
}

result<membership, start_failure> join_cluster(const config::node_options& options, const credentials_choice& choice) {
  std::vector<std::string> members;
  if (options.join) members.push_back(options.join->text());
  if (!options.join)
    for (const auto& [name, address] : options.initial_members)
      if (name != options.node_id) members.push_back(address);
  const auto answer = ask_to_join(
      members, {options.node_id, options.advertise.value_or(options.listen).port, options.election_timeout_ms, options.rejoin},
      choice);
  if (!answer) return start_failure{2, answer.error().message};
  return membership_of(*answer);
}

}  // namespace kahuna::node
