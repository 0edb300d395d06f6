// The Redis port (docs/internals/redis.md). The http port's server accepts its connections.
#pragma once

#include <memory>
#include <string>

#include "web/common/front.hpp"
#include "web/conversation.hpp"

namespace kahuna::web::redis {

struct port_settings {
  bool is_lua_allowed = true;
  std::string version{};  // Kahuna's
};

conversation_maker make_port(std::shared_ptr<common::front> front, port_settings settings);

}  // namespace kahuna::web::redis
