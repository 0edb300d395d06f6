// etcd's Cluster, Maintenance and Auth services, as far as Kahuna supports them.
#include <algorithm>
#include <chrono>
#include <utility>

#include "web/etcd/service_messages.hpp"
#include "web/etcd/services.hpp"

namespace kahuna::web::etcd {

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
std::string url_of(const client::member_overview& member, const call& asking) {
  if (!member.http_address.empty()) return member.http_address;
  auto last = asking.node()->last_url(member.number);
  return last.empty() && member.number == asking.node()->member ? own_url(asking.asked()) : last;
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
  call->cluster().submit_inspection(
      std::nullopt, call->here<result<client::cluster_overview>>([call](const result<client::cluster_overview>& seen) {
        if (!seen) return call->fail(seen.error());
        member_list_response answer{call->own_header(), {}};
        for (const auto& one : seen->members) {
          auto& told = answer.members.emplace_back();
          told.id = one.number;
          told.name.value = one.name;
          told.peer_urls.push_back({"tcp://" + one.address});
          const auto url = url_of(one, *call);
          if (!url.empty()) told.client_urls.push_back({url});
        }
        call->answer(protobuf::encode(answer));
      }));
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

// For alarms, which do not exist here, and defragmentation, which nodes do automatically.
void serve_nothing_to_do(const call_pointer& call, std::string) {
  call->answer(protobuf::encode(kahuna::etcd::empty_response{call->own_header()}));
}

void serve_auth_status(const call_pointer& call, std::string) {
  call->answer(protobuf::encode(auth_status_response{call->own_header(), !call->user().empty()}));
}

}  // namespace kahuna::web::etcd
