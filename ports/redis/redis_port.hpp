// The Redis port (docs/internals/redis.md). The http port's server accepts its connections.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "ports/common/front.hpp"
#include "ports/conversation.hpp"

namespace kahuna::ports::redis {

// What INFO tells about the node.
struct node_figures {
  std::uint64_t uptime_seconds = 0;
  std::uint64_t resident_bytes = 0;
  std::uint64_t memory_bytes_max = 0;  // 0: the node has no budget
  std::uint64_t evictions = 0;
  double user_seconds = 0;  // of CPU time
  double system_seconds = 0;
};

struct port_settings {
  bool is_lua_allowed = true;
  std::string version{};  // Kahuna's
  std::function<node_figures()> read_node = [] { return node_figures{}; };
};

// Returns a maker for the thread of each front.
std::vector<conversation_maker> make_port(const std::vector<std::shared_ptr<common::front>>& fronts, port_settings settings);

}  // namespace kahuna::ports::redis
