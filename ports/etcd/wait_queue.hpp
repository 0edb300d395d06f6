// The common part of etcd's locks and elections: the caller with the oldest key below a name has its turn.
//
// Follows the recipe of etcd's own client library, so programs that use either exclude each other. Errors end the call.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "ports/etcd/call.hpp"
#include "ports/etcd/service_messages.hpp"

namespace kahuna::ports::etcd {

struct turn {
  std::string key{};  // NAME/LEASE in hexadecimal
  std::int64_t lease = 0;
  std::int64_t revision = 0;  // that created it
  std::string value{};        // its earlier value, if it existed
  bool is_new = false;
  response_header header{};
};

// Puts a key below `name`, or finds the existing key of this lease. Lease 0: creates a lease that is not renewed.
void enter(const call_pointer& call, const std::string& name, std::int64_t lease, const std::string& value,
           std::function<void(turn)> then);

// Waits until all older keys below `name` are gone. If the caller leaves first, its key is deleted.
// The call ends with `if_expired` if its own key is gone by then.
void await_turn(const call_pointer& call, const std::string& name, const turn& own, status if_expired,
                std::function<void(response_header)> then);

// Puts the key, or deletes it without a `value`, if it still is the one created by that revision.
void change_own(const call_pointer& call, const leader_key& own, const std::string* value,
                std::function<void(bool is_done, response_header)> then);

// Finds the oldest key below `name`; nullopt: there is none.
void find_first(const call_pointer& call, const std::string& name,
                std::function<void(std::optional<key_value>, response_header)> then);

// The next event of a key or prefix from this revision on; optionally only deletions.
struct seen_event {
  kahuna::etcd::event what{};
  response_header header{};
};
void await_event(const call_pointer& call, kv::etcd_watch_request question, std::function<void(seen_event)> then);

}  // namespace kahuna::ports::etcd
