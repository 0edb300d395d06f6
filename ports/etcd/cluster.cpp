// etcd's Cluster and Maintenance services, as far as Kahuna supports them.
#include <algorithm>
#include <chrono>
#include <utility>

#include "ports/etcd/service_messages.hpp"
#include "ports/etcd/services.hpp"

namespace kahuna::ports::etcd {

namespace {

// Tools give up after five seconds, and want to see the state of a node that has no leader too.
constexpr std::chrono::milliseconds leader_wait_max{2'000};

// The URL by which the caller reached this node.
std::string own_url(const request& asked) {
  const auto host = asked.head.find("Host");
  if (!host) return {};
  return (asked.from.is_over_tls ? "https://" : "http://") + std::string(*host);
}

// Clients use only these URLs from now on, and tools check each member by its own. Empty: it is not known.
std::string url_of(const known_member& member, const call& asking) {
  auto url = member.url.empty() && member.id == asking.node()->member ? own_url(asking.asked()) : member.url;
  // A secured node on loopback speaks both, but a certificate logs in only over TLS.
  if (asking.asked().from.is_over_tls && url.starts_with("http://")) url.insert(url.find(':'), 1, 's');
  return url;
}

void answer_status(const call_pointer& call, kahuna::etcd::status_response own, const result<kv::etcd_response>& told) {
  if (!told && told.error().code != errc::unavailable && told.error().code != errc::timeout) return call->fail(told.error());
  own.version.value = call->node()->version;
  // The header has the requested node: clients see by it whether that node leads.
  own.header = call->own_header();
  if (const auto leader = told ? protobuf::decode<kahuna::etcd::status_response>(told->message.view()) : std::nullopt) {
    own.header->revision = told->revision;
    own.leader = leader->leader;
    own.raft_term = leader->raft_term;
    own.raft_index = leader->raft_index;
    own.raft_applied_index = leader->raft_applied_index;
  } else {
    own.errors.push_back({"etcdserver: no leader"});
  }
  own.header->raft_term = own.raft_term;
  call->answer(protobuf::encode(own));
}

}  // namespace

void serve_member_list(const call_pointer& call, std::string) {
  if (!call->allows("member list")) return;
  member_list_response answer{call->own_header(), {}};
  for (const auto& one : call->node()->members()) {
    auto& told = answer.members.emplace_back();
    told.id = one.id;
    told.name.value = one.name;
    told.peer_urls.push_back({"tcp://" + one.address});
    const auto url = url_of(one, *call);
    if (!url.empty()) told.client_urls.push_back({url});
  }
  call->answer(protobuf::encode(answer));
}

void serve_status(const call_pointer& call, std::string message) {
  call->submit(kv::etcd_read_request{kv::etcd_method::status, std::move(message), 0, {}},
               std::min(call->timeout(), leader_wait_max), [call](result<kv::etcd_response> told) {
                 call->thread().work([node = call->node()] { return node->own_status(); },
                                     [call, told = std::move(told)](kahuna::etcd::status_response own) {
                                       answer_status(call, std::move(own), told);
                                     });
               });
}

// There are no alarms, so none is listed or needs to be disarmed.
void serve_alarm(const call_pointer& call, alarm_request asked) {
  if (asked.action == alarm_action::activate)
    return call->end({grpc_code::unimplemented,
                      "alarms cannot be activated here; to refuse writes, use kahuna-cli cluster set mode read-only"});
  call->answer_empty();
}

// Nodes merge their files automatically.
void serve_defragment(const call_pointer& call, std::string) {
  if (call->allows("operate", {{access::right::operate}})) call->answer_empty();
}

void serve_move_leader(const call_pointer& call, move_leader_request asked) {
  if (!call->allows("operate", {{access::right::operate}})) return;
  const auto members = call->node()->members();
  const auto target = std::ranges::find(members, asked.target, &known_member::id);
  if (target == members.end()) return call->end({grpc_code::failed_precondition, "etcdserver: bad leader transferee"});
  using overview = result<client::cluster_overview>;
  call->cluster().submit_transfer(call->node()->partition, target->name, call->here<overview>([call](const overview& seen) {
    seen ? call->answer_empty() : call->end(status_of_command(seen.error()));
  }));
}

}  // namespace kahuna::ports::etcd
