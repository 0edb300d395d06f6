// The orders of clients that the gateway has relayed to other nodes, until their replies come (messages/relayed_order.hpp).
#pragma once

#include <cstdint>
#include <map>

#include "core/base/audit.hpp"
#include "core/base/ids.hpp"
#include "core/base/time.hpp"
#include "messages/client_protocol.hpp"

namespace kahuna::actors {

struct awaited_reply {
  messages::frame_kind kind{};
  std::uint64_t connection = 0;
  std::uint64_t token = 0;  // the client's
  audit_event asked{};      // of a change
  node_id from{};
  instant deadline{};
};

struct relayed_orders {
  std::uint64_t count = 0;
  std::map<std::uint64_t, awaited_reply> awaited;  // by the token that the other node has got
};

}  // namespace kahuna::actors
