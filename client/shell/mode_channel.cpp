// The mode_channel of a real client. The simulation does not link this file.
#include <future>
#include <thread>
#include <utility>

#include "client/internal/answers.hpp"
#include "client/shell/cluster_mode.hpp"

namespace kahuna::cli {

std::uint32_t count_partitions(client::client& connection) {
  // The client knows the partitions. Creating a watch without reading it sends nothing.
  return static_cast<std::uint32_t>(connection.watch({.prefix = ""}).partitions().size());
}

mode_channel::mode_channel(client::client& connection) : partitions(count_partitions(connection)) {
  send = [&connection](const kv::mode_request& asked) {
    return client::answer_of<kv::operation_response>([&](auto done) { connection.submit(asked, std::move(done)); });
  };
  sleep = [](duration length) {
    std::this_thread::sleep_for(length);
    return instant(std::chrono::duration_cast<duration>(std::chrono::steady_clock::now().time_since_epoch()));
  };
}

}  // namespace kahuna::cli
