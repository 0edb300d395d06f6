// A list as one answer: all batches of a prefix_reading, joined.
#pragma once

#include <functional>

#include "client/client_channel.hpp"
#include "client/internal/machine.hpp"
#include "client/key_list.hpp"
#include "core/base/errc.hpp"

namespace kahuna::client {

// Reads the list within the channel's timeout, and begins again if its view is lost. For all keys, or as of a moment over all
// partitions, each page has the timeout. `done` runs once, as client_channel::ask says. Answers `unavailable` for `view_lost`.
void read_whole_list(client_channel channel, list_query query, std::function<void(result<key_list>)> done,
                     const std::function<instant()>& now = steady_now);

}  // namespace kahuna::client
