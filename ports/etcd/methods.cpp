#include "ports/etcd/methods.hpp"

#include <algorithm>

#include "ports/common/json_messages.hpp"
#include "ports/etcd/service_messages.hpp"
#include "ports/etcd/services.hpp"
#include "ports/etcd/user_messages.hpp"

namespace kahuna::ports::etcd {

namespace {

using kv::etcd_method;
namespace messages = kahuna::etcd;

template <class Request, class Response>
constexpr method row(std::string_view grpc_path, std::string_view json_path, void (*serve)(const call_pointer&, std::string),
                     std::string_view other_json_path = {}) {
  return {grpc_path, {json_path, other_json_path}, false, common::message_of_json<Request>, common::json_of_message<Response>,
          serve};
}

// Makes the row of a method whose function takes the decoded request.
template <class Request, class Response, void (*Serve)(const call_pointer&, Request)>
constexpr method row(std::string_view grpc_path, std::string_view json_path, std::string_view other_json_path = {}) {
  const auto decode = [](const call_pointer& call, std::string message) {
    auto asked = protobuf::decode<Request>(message);
    asked ? Serve(call, std::move(*asked)) : call->end(refused(messages::failure::malformed));
  };
  return row<Request, Response>(grpc_path, json_path, decode, other_json_path);
}

// These serve the methods that the leader answers by itself.
template <etcd_method Method>
void relay_write(const call_pointer& call, std::string message) {
  call->relay(kv::etcd_write_request{Method, std::move(message)});
}

template <etcd_method Method>
void relay_read(const call_pointer& call, std::string message) {
  call->relay(kv::etcd_read_request{Method, std::move(message), 0, {}});
}

constexpr method stream(method of) {
  of.is_stream = true;
  return of;
}

constexpr method waiting(method of) {
  of.may_wait = true;
  return of;
}

constexpr method after_login(method of) {
  of.needs_login = true;
  return of;
}

constexpr method watching = {"/etcdserverpb.Watch/Watch",
                             {"/watch", ""},
                             true,
                             watch_message_of,
                             common::json_of_message<messages::watch_response>,
                             serve_watch};

constexpr std::array rows{
    row<messages::range_request, messages::range_response>("/etcdserverpb.KV/Range", "/kv/range", serve_range),
    stream(row<messages::range_request, range_stream_response>("/etcdserverpb.KV/RangeStream", "/kv/rangestream",
                                                               serve_range_stream)),
    row<messages::put_request, messages::put_response>("/etcdserverpb.KV/Put", "/kv/put", relay_write<etcd_method::put>),
    row<messages::delete_range_request, messages::delete_range_response>("/etcdserverpb.KV/DeleteRange", "/kv/deleterange",
                                                                         relay_write<etcd_method::delete_range>),
    row<messages::txn_request, messages::txn_response>("/etcdserverpb.KV/Txn", "/kv/txn", serve_txn),
    row<messages::compaction_request, messages::empty_response>("/etcdserverpb.KV/Compact", "/kv/compaction",
                                                                relay_write<etcd_method::compact>),
    watching,
    row<messages::lease_grant_request, messages::lease_grant_response, serve_lease_grant>("/etcdserverpb.Lease/LeaseGrant",
                                                                                          "/lease/grant"),
    row<messages::lease_request, messages::empty_response, serve_lease_revoke>("/etcdserverpb.Lease/LeaseRevoke",
                                                                               "/lease/revoke", "/kv/lease/revoke"),
    stream(row<messages::lease_request, messages::lease_keep_alive_response>("/etcdserverpb.Lease/LeaseKeepAlive",
                                                                             "/lease/keepalive", serve_lease_keep_alive)),
    row<messages::lease_request, messages::lease_time_to_live_response, serve_lease_time_to_live>(
        "/etcdserverpb.Lease/LeaseTimeToLive", "/lease/timetolive", "/kv/lease/timetolive"),
    row<empty_request, messages::lease_leases_response>("/etcdserverpb.Lease/LeaseLeases", "/lease/leases",
                                                        relay_read<etcd_method::lease_leases>, "/kv/lease/leases"),
    row<empty_request, member_list_response>("/etcdserverpb.Cluster/MemberList", "/cluster/member/list", serve_member_list),
    row<empty_request, messages::status_response>("/etcdserverpb.Maintenance/Status", "/maintenance/status", serve_status),
    row<empty_request, hash_response>("/etcdserverpb.Maintenance/Hash", "/maintenance/hash", serve_hash),
    row<hash_request, hash_response, serve_hash_kv>("/etcdserverpb.Maintenance/HashKV", "/maintenance/hashkv"),
    stream(
        row<empty_request, snapshot_response>("/etcdserverpb.Maintenance/Snapshot", "/maintenance/snapshot", serve_snapshot)),
    row<alarm_request, messages::empty_response, serve_alarm>("/etcdserverpb.Maintenance/Alarm", "/maintenance/alarm"),
    row<empty_request, messages::empty_response>("/etcdserverpb.Maintenance/Defragment", "/maintenance/defragment",
                                                 serve_defragment),
    row<move_leader_request, messages::empty_response, serve_move_leader>("/etcdserverpb.Maintenance/MoveLeader",
                                                                          "/maintenance/transfer-leadership"),
    row<empty_request, auth_status_response>("/etcdserverpb.Auth/AuthStatus", "/auth/status", serve_auth_status),
    // Served by the door itself, since the caller is unknown before this call.
    row<authenticate_request, authenticate_response>("/etcdserverpb.Auth/Authenticate", "/auth/authenticate", nullptr),
    waiting(row<lock_request, lock_response, serve_lock>("/v3lockpb.Lock/Lock", "/lock/lock")),
    row<unlock_request, messages::empty_response, serve_unlock>("/v3lockpb.Lock/Unlock", "/lock/unlock"),
    waiting(row<campaign_request, campaign_response, serve_campaign>("/v3electionpb.Election/Campaign", "/election/campaign")),
    row<proclaim_request, messages::empty_response, serve_proclaim>("/v3electionpb.Election/Proclaim", "/election/proclaim"),
    row<leader_request, leader_response, serve_leader>("/v3electionpb.Election/Leader", "/election/leader"),
    stream(row<leader_request, leader_response>("/v3electionpb.Election/Observe", "/election/observe", serve_observe)),
    row<resign_request, messages::empty_response, serve_resign>("/v3electionpb.Election/Resign", "/election/resign"),
    after_login(
        row<user_add_request, messages::empty_response>("/etcdserverpb.Auth/UserAdd", "/auth/user/add", serve_user_add)),
    after_login(row<name_request, roles_response>("/etcdserverpb.Auth/UserGet", "/auth/user/get", serve_user_get)),
    after_login(row<empty_request, users_response>("/etcdserverpb.Auth/UserList", "/auth/user/list", serve_user_list)),
    after_login(
        row<name_request, messages::empty_response>("/etcdserverpb.Auth/UserDelete", "/auth/user/delete", serve_user_delete)),
    after_login(row<password_request, messages::empty_response>("/etcdserverpb.Auth/UserChangePassword", "/auth/user/changepw",
                                                                serve_user_change_password)),
    after_login(row<grant_role_request, messages::empty_response>("/etcdserverpb.Auth/UserGrantRole", "/auth/user/grant",
                                                                  serve_user_grant_role)),
    after_login(row<revoke_role_request, messages::empty_response>("/etcdserverpb.Auth/UserRevokeRole", "/auth/user/revoke",
                                                                   serve_user_revoke_role)),
    after_login(row<name_request, messages::empty_response>("/etcdserverpb.Auth/RoleAdd", "/auth/role/add", serve_role_add)),
    after_login(row<role_request, permissions_response>("/etcdserverpb.Auth/RoleGet", "/auth/role/get", serve_role_get)),
    after_login(row<empty_request, roles_response>("/etcdserverpb.Auth/RoleList", "/auth/role/list", serve_role_list)),
    after_login(
        row<role_request, messages::empty_response>("/etcdserverpb.Auth/RoleDelete", "/auth/role/delete", serve_role_delete)),
    after_login(row<grant_permission_request, messages::empty_response>("/etcdserverpb.Auth/RoleGrantPermission",
                                                                        "/auth/role/grant", serve_role_grant_permission)),
    after_login(row<revoke_permission_request, messages::empty_response>("/etcdserverpb.Auth/RoleRevokePermission",
                                                                         "/auth/role/revoke", serve_role_revoke_permission)),
};

struct other_way {
  std::string_view service;  // or method
  std::string_view instead;
};
constexpr std::array others{
    other_way{"/etcdserverpb.Auth/", "kahuna-node with or without --certs to turn logins on or off"},
    other_way{"/auth/", "kahuna-node with or without --certs to turn logins on or off"},
    other_way{"/etcdserverpb.Cluster/", "kahuna-cli cluster add, address, remove or replace"},
    other_way{"/cluster/", "kahuna-cli cluster add, address, remove or replace"},
    other_way{"/etcdserverpb.Maintenance/", "kahuna-cli cluster"},
    other_way{"/maintenance/", "kahuna-cli cluster"},
    other_way{"/etcdserverpb.", "a method of etcd 3.5"},
};

template <class IsMeant>
const method* find(IsMeant is_meant) {
  const auto found = std::find_if(rows.begin(), rows.end(), is_meant);
  return found != rows.end() ? &*found : nullptr;
}

}  // namespace

const method* find_grpc(std::string_view path) {
  return find([&](const method& one) { return one.grpc_path == path; });
}

const method* find_json(std::string_view path) {
  return find([&](const method& one) { return !path.empty() && (one.json_paths[0] == path || one.json_paths[1] == path); });
}

std::optional<status> why_not_served(std::string_view path) {
  for (const auto& [service, instead] : others)
    if (path.starts_with(service))
      return status{grpc_code::unimplemented, std::string(path.substr(1)) + " is not served here; use " + std::string(instead)};
  return std::nullopt;
}

}  // namespace kahuna::ports::etcd
