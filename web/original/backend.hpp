// The cluster as a call uses it: operations with the caller's rights, until the caller's time is up. Each call has its own
// backend.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "client/key_list.hpp"
#include "core/api/operation.hpp"
#include "core/base/errc.hpp"

namespace kahuna::web::original {

class backend {
 public:
  virtual ~backend() = default;

  // These call `done` once, on the server's thread. Requests that were not applied are repeated first, since the original's
  // clients repeat at once, and give up after five times.
  virtual void submit(kv::operation op, std::function<void(kv::operation_response)> done) = 0;
  virtual void list(client::list_query what, std::function<void(result<std::vector<kv::listed_key>>)> done) = 0;

  // Runs `job` on a worker, and `then` on the server's thread.
  virtual void work(std::function<void()> job, std::function<void()> then) = 0;

  // These count memory until the call is over: bytes of its answer, and others. Errors: as of result_meter.
  virtual std::optional<error> count_answer(std::size_t) { return std::nullopt; }
  virtual std::optional<error> reserve(std::size_t) { return std::nullopt; }

  // Since the call arrived.
  virtual std::int64_t elapsed_ms() const = 0;
  virtual bool has_caller_left() const = 0;
  virtual bool is_time_up() const = 0;
};

using backend_pointer = std::shared_ptr<backend>;

}  // namespace kahuna::web::original
