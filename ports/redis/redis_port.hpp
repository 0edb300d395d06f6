// The Redis port (docs/internals/redis.md). The http port's server accepts its connections.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "ports/common/front.hpp"
#include "ports/conversation.hpp"

namespace kahuna::web::redis {

struct port_settings {
  bool is_lua_allowed = true;
  std::string version{};  // Kahuna's
};

// Returns a maker for the thread of each front.
std::vector<conversation_maker> make_port(const std::vector<std::shared_ptr<common::front>>& fronts, port_settings settings);

}  // namespace kahuna::web::redis
