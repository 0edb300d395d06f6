// Lists of locks and sessions, joined from all partitions.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "client/client_channel.hpp"
#include "core/api/operation.hpp"
#include "core/base/errc.hpp"
#include "core/base/memory_claim.hpp"

namespace kahuna::client {

// Longer lists are refused: ask for them in parts.
inline constexpr std::size_t coordination_list_bytes_max = 64 << 20;

struct lock_query {
  std::string prefix{};                   // of the locks' names; empty: all locks
  std::string after{};                    // only locks greater than this name
  std::uint32_t limit = 0;                // 0: all
  std::shared_ptr<result_meter> meter{};  // as in list_options
};

struct lock_list {
  std::vector<kv::listed_lock> locks;  // by name
  bool has_more = false;               // the query's limit left out further locks
};

// A session that is open.
struct listed_session {
  std::uint64_t id = 0;        // a hash of the session's secret number; lock_list names sessions by it too
  std::uint64_t since_ms = 0;  // Unix time at which the first of its keys and locks was attached
  std::chrono::milliseconds ttl{0};
  std::chrono::milliseconds silent{0};  // since it was last renewed
  std::vector<std::string> keys{};      // attached to it, by name
  std::vector<std::string> locks{};     // that it holds, by name

  friend bool operator==(const listed_session&, const listed_session&) = default;
};

// Joins the parts that a session has in several partitions. The oldest session comes first.
std::vector<listed_session> join_parts(std::vector<kv::listed_session> parts);

// `done` runs once, on the thread of the last answer. Errors: those of the requests; invalid_argument, if the list is too long.
void list_locks(const client_channel& channel, const lock_query& query, std::function<void(result<lock_list>)> done);
// `prefix`: only sessions with keys or locks under it, and only those keys and locks; empty: all.
void list_sessions(const client_channel& channel, const std::string& prefix,
                   std::function<void(result<std::vector<listed_session>>)> done,
                   std::shared_ptr<result_meter> meter = nullptr);

}  // namespace kahuna::client
