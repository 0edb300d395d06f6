// The functions that serve the rows of the table in methods.hpp: on the server's thread, without blocking.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "ports/etcd/call.hpp"
#include "ports/etcd/service_messages.hpp"

namespace kahuna::ports::etcd {

// ranges.cpp
void serve_range(const call_pointer& call, std::string message);
void serve_range_stream(const call_pointer& call, std::string message);
// keys.cpp
void serve_txn(const call_pointer& call, std::string message);
// leases.cpp
void serve_lease_grant(const call_pointer& call, kahuna::etcd::lease_grant_request asked);
void serve_lease_revoke(const call_pointer& call, kahuna::etcd::lease_request asked);
void serve_lease_time_to_live(const call_pointer& call, kahuna::etcd::lease_request asked);
void serve_lease_keep_alive(const call_pointer& call, std::string message);
// watches.cpp
std::optional<std::string> watch_message_of(std::string_view json, std::size_t& items_left);
void serve_watch(const call_pointer& call, std::string message);
// cluster.cpp
void serve_member_list(const call_pointer& call, std::string message);
void serve_status(const call_pointer& call, std::string message);
void serve_alarm(const call_pointer& call, alarm_request asked);
void serve_defragment(const call_pointer& call, std::string message);
void serve_move_leader(const call_pointer& call, move_leader_request asked);
// users.cpp
void serve_auth_status(const call_pointer& call, std::string message);
void serve_user_add(const call_pointer& call, std::string message);
void serve_user_get(const call_pointer& call, std::string message);
void serve_user_list(const call_pointer& call, std::string message);
void serve_user_delete(const call_pointer& call, std::string message);
void serve_user_change_password(const call_pointer& call, std::string message);
void serve_user_grant_role(const call_pointer& call, std::string message);
void serve_user_revoke_role(const call_pointer& call, std::string message);
void serve_role_add(const call_pointer& call, std::string message);
void serve_role_get(const call_pointer& call, std::string message);
void serve_role_list(const call_pointer& call, std::string message);
void serve_role_delete(const call_pointer& call, std::string message);
void serve_role_grant_permission(const call_pointer& call, std::string message);
void serve_role_revoke_permission(const call_pointer& call, std::string message);
// hashes.cpp
void serve_hash(const call_pointer& call, std::string message);
void serve_hash_kv(const call_pointer& call, hash_request asked);
// snapshots.cpp
void serve_snapshot(const call_pointer& call, std::string message);
// locks.cpp
void serve_lock(const call_pointer& call, lock_request wanted);
void serve_unlock(const call_pointer& call, unlock_request wanted);
// elections.cpp
void serve_campaign(const call_pointer& call, campaign_request wanted);
void serve_proclaim(const call_pointer& call, proclaim_request wanted);
void serve_leader(const call_pointer& call, leader_request wanted);
void serve_observe(const call_pointer& call, std::string message);
void serve_resign(const call_pointer& call, resign_request wanted);

}  // namespace kahuna::ports::etcd
