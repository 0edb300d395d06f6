// The cluster as a call uses it: operations with the caller's rights, until the caller's time is up. Each call has its own
// backend.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/key_list.hpp"
#include "client/transaction.hpp"
#include "core/api/operation.hpp"
#include "core/base/errc.hpp"
#include "ports/original/shared_transactions.hpp"

namespace kahuna::ports::original {

// A list of keys that is being read.
struct key_batches {
  using came = std::function<void(result<std::vector<kv::listed_key>>)>;

  std::function<void(came)> next{};     // gives no keys after the last ones
  std::function<timestamp()> moment{};  // of a list as of a moment, after its first batch; may be empty
};

class backend {
 public:
  virtual ~backend() = default;

  // These call `done` once, on the server's thread. Requests that were not applied are repeated first, since the original's
  // clients repeat at once, and give up after five times.
  virtual void submit(kv::operation op, std::function<void(kv::operation_response)> done) = 0;
  virtual void run_script(kv::script_step script, std::function<void(result<kv::script_response>)> done) = 0;
  virtual void read_clock_of(const std::vector<std::string>& keys, std::function<void(result<timestamp>)> done) = 0;
  virtual key_batches list(client::list_query what) = 0;
  // The transaction outlives this call.
  virtual void begin(client::transaction_options options, std::function<void(result<step_sender>)> done) = 0;

  // Those of the node, of which the caller may use its user's.
  virtual void with_transactions(shared_transactions::use use, step_done done) = 0;
  virtual const std::string& user_name() const = 0;
  // Counts the calls of the port that are serving several keys.
  virtual std::atomic<std::size_t>& calls_with_items() = 0;

  // Runs `job` on a worker, and `then` on the server's thread.
  virtual void work(std::function<void()> job, std::function<void()> then) = 0;

  // These count memory until the call is over: bytes of its answer, and others. Errors: as of result_meter.
  virtual std::optional<error> count_answer(std::size_t) { return std::nullopt; }
  virtual std::optional<error> reserve(std::size_t) { return std::nullopt; }

  // Since the call arrived.
  virtual std::int64_t elapsed_ms() const = 0;
  virtual bool has_caller_left() const = 0;
  virtual bool is_time_up() const = 0;

  // Counts an error that an answer carries in its message.
  virtual void note_failure(std::string_view /*reason*/) {}
  std::string_view call_name;  // for that count; empty: unknown
};

using backend_pointer = std::shared_ptr<backend>;
using backend_maker = std::function<backend_pointer()>;

}  // namespace kahuna::ports::original
