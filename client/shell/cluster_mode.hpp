// Reads and changes the mode of the whole cluster (core/api/mode_operation.hpp): that of each partition in turn.
#pragma once

#include <cstdint>
#include <functional>
#include <future>
#include <vector>

#include "client/client.hpp"
#include "core/base/time.hpp"

namespace kahuna::shell {

// How a command reaches the partitions, and passes the time. A client converts to it; the simulation supplies its own
// functions.
struct mode_channel {
  mode_channel() = default;
  mode_channel(client::client& connection);

  instant now() const { return sleep({}); }

  std::uint32_t partitions = 0;
  std::function<std::future<kv::operation_response>(const kv::mode_request&)> send;
  std::function<instant(duration)> sleep;  // returns the time at its end
};

// Sends the request to its partition alone, and waits for the answer.
result<kv::mode_response> change_mode(const mode_channel& connection, const kv::mode_request& asked);

// Changes all partitions, or only reads their modes if the request changes nothing. Ignores `asked.partition`. Returns each
// partition's mode once all have applied the change; repetitions are harmless. Waits for the answers. Partitions before
// `first` are left out.
result<std::vector<kv::mode_response>> set_mode(const mode_channel& connection, const kv::mode_request& asked,
                                                std::uint32_t first = 0);

}  // namespace kahuna::shell
