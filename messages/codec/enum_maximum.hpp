// Which numbers of an enumeration are valid when they are read: minimum to maximum, without gaps.
//
// An enumeration without its pair does not compile where it is decoded. Those of core/raft have theirs next to the type, so that a client
// includes nothing of Raft.
#pragma once

#include <cstdint>

#include "core/base/errc.hpp"
#include "core/api/operation.hpp"
#include "core/routing/partition_map.hpp"

namespace kahuna {

constexpr std::uint64_t enum_minimum(errc) { return static_cast<std::uint64_t>(errc::invalid_argument); }
constexpr std::uint64_t enum_maximum(errc) { return static_cast<std::uint64_t>(errc::history_collected); }

namespace kv {
constexpr std::uint64_t enum_minimum(durability) { return 0; }
constexpr std::uint64_t enum_maximum(durability) { return static_cast<std::uint64_t>(durability::etcd); }

constexpr std::uint64_t enum_minimum(locking_mode) { return 0; }
constexpr std::uint64_t enum_maximum(locking_mode) { return static_cast<std::uint64_t>(locking_mode::optimistic); }

constexpr std::uint64_t enum_minimum(reserve_mode) { return 0; }
constexpr std::uint64_t enum_maximum(reserve_mode) { return static_cast<std::uint64_t>(reserve_mode::given_back); }
constexpr std::uint64_t enum_minimum(wait_order) { return 0; }
constexpr std::uint64_t enum_maximum(wait_order) { return static_cast<std::uint64_t>(wait_order::first); }
constexpr std::uint64_t enum_minimum(lock_demand) { return 0; }
constexpr std::uint64_t enum_maximum(lock_demand) { return static_cast<std::uint64_t>(lock_demand::exclusive); }

constexpr std::uint64_t enum_minimum(transaction_state) { return 0; }
constexpr std::uint64_t enum_maximum(transaction_state) { return static_cast<std::uint64_t>(transaction_state::aborted); }
}  // namespace kv

namespace routing {
constexpr std::uint64_t enum_minimum(member_state) { return 0; }
constexpr std::uint64_t enum_maximum(member_state) { return static_cast<std::uint64_t>(member_state::leaving); }

constexpr std::uint64_t enum_minimum(leader_choice) { return 0; }
constexpr std::uint64_t enum_maximum(leader_choice) { return static_cast<std::uint64_t>(leader_choice::gather); }
}  // namespace routing

}  // namespace kahuna
