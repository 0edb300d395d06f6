// Sends the writes of a bulk change, several at a time, and retries errors that may pass (write_window.hpp). The writes must be
// independent of each other, and harmless to repeat.
#pragma once

#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>

#include "cli/transfer/write_window.hpp"
#include "client/client.hpp"

namespace kahuna::cli {

class bulk_writer {
 public:
  // Takes an answer that is no error. It is called on the client's thread, and never after the writer is destroyed.
  using answer_taker = std::function<void(const kv::operation_response& answer)>;

  // The client must outlive this. Once `is_stopped` returns true, nothing more is sent.
  bulk_writer(client::client& connection, std::size_t writes_max, std::size_t bytes_max, std::function<bool()> is_stopped);
  ~bulk_writer();
  bulk_writer(const bulk_writer&) = delete;
  bulk_writer& operator=(const bulk_writer&) = delete;

  // Waits for room. Returns false once the writer is stopped or a write has failed permanently.
  bool submit(kv::operation what, std::size_t bytes, answer_taker take);
  // Waits for all answers. Returns why a write failed.
  std::optional<error> finish();

 private:
  using clock = std::chrono::steady_clock;

  struct open_write {
    kv::operation what;
    std::size_t bytes = 0;
    answer_taker take;
    clock::time_point began{};  // when first sent
  };

  // Shared with answers, which may arrive after the writer is destroyed.
  struct shared_state {
    shared_state(std::size_t writes_max, std::size_t bytes_max) : window(writes_max, bytes_max) {}

    std::mutex mutex;
    std::condition_variable changed;
    write_window<open_write> window;
    std::optional<error> failure;
    bool is_abandoned = false;
  };

  void send(open_write next);
  // Sends the retries that are due, unless the writer is stopped. Requires the lock.
  void send_due(std::unique_lock<std::mutex>& lock);

  client::client& connection_;
  std::function<bool()> is_stopped_;
  std::shared_ptr<shared_state> state_;
};

}  // namespace kahuna::cli
