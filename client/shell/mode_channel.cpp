// The mode_channel of a real client. The simulation does not link this file.
#include <future>
#include <thread>
#include <utility>

#include "client/internal/answers.hpp"
#include "client/shell/cluster_mode.hpp"

namespace kahuna::shell {

mode_channel::mode_channel(client::client& connection) : partitions(connection.slices().partitions) {
  send = [&connection](const kv::mode_request& asked) {
    return client::answer_of<kv::operation_response>([&](auto done) { connection.submit(asked, std::move(done)); });
  };
  sleep = [](duration length) {
    std::this_thread::sleep_for(length);
    return instant(std::chrono::duration_cast<duration>(std::chrono::steady_clock::now().time_since_epoch()));
  };
}

}  // namespace kahuna::shell
