// Reads and changes the mode of the whole cluster (core/api/mode_operation.hpp): that of each partition in turn.
#pragma once

#include <cstdint>
#include <vector>

#include "client/client.hpp"

namespace kahuna::cli {

std::uint32_t count_partitions(client::client& connection);

// Sends the request to its partition alone, and waits for the answer.
result<kv::mode_response> change_mode(client::client& connection, const kv::mode_request& asked);

// Changes all partitions, or only reads their modes if the request changes nothing. Ignores `asked.partition`. Returns each
// partition's mode once all have applied the change; repetitions are harmless. Waits for the answers. Partitions before
// `first` are left out.
result<std::vector<kv::mode_response>> set_mode(client::client& connection, const kv::mode_request& asked,
                                                std::uint32_t first = 0);

}  // namespace kahuna::cli
