// The backend of a call received over the network: uses a client of the cluster with the caller's rights.
#pragma once

#include <chrono>
#include <cstddef>
#include <memory>

#include "ports/common/cluster_call.hpp"
#include "ports/original/backend.hpp"
#include "ports/rpc_exchange.hpp"

namespace kahuna::ports::original {

class cluster_backend final : public backend,
                              public common::cluster_call,
                              public std::enable_shared_from_this<cluster_backend> {
 public:
  // What the calls of one exchange share.
  struct caller_state {
    bool has_left = false;
    std::weak_ptr<rpc_exchange> rpc{};  // none by REST
  };

  cluster_backend(std::shared_ptr<common::principal> by, std::shared_ptr<common::call_context> context,
                  shared_transactions transactions, std::chrono::milliseconds timeout,
                  std::shared_ptr<const caller_state> caller);

  void submit(kv::operation op, std::function<void(kv::operation_response)> done) override;
  void run_script(kv::script_step script, std::function<void(result<kv::script_response>)> done) override;
  void read_clock_of(const std::vector<std::string>& keys, std::function<void(result<timestamp>)> done) override;
  key_batches list(client::list_query what) override;
  void begin(client::transaction_options options, std::function<void(result<step_sender>)> done) override;
  void with_transactions(shared_transactions::use use, step_done done) override {
    transactions_.run(thread(), std::move(use), std::move(done));
  }
  const std::string& user_name() const override { return user(); }
  std::atomic<std::size_t>& calls_with_items() override { return *context().calls_with_items; }
  void work(std::function<void()> job, std::function<void()> then) override;
  std::int64_t elapsed_ms() const override;
  std::optional<error> count_answer(std::size_t bytes) override { return meter()->add(bytes); }
  std::optional<error> reserve(std::size_t bytes) override { return meter()->reserve(bytes); }
  bool has_caller_left() const override { return caller_->has_left; }
  bool is_time_up() const override { return thread().now() >= deadline_; }
  void note_failure(std::string_view reason) override { context().failed({"original", {}, call_name, reason}); }

 private:
  std::size_t unread_bytes() const override;
  client::submit_options time_left() const;
  // Schedules `again` if the failure will pass, and the call has time for that.
  bool repeat_later(const error& failure, std::function<void()> again);

  const shared_transactions transactions_;
  const executor::clock::time_point begun_;
  const executor::clock::time_point deadline_;
  const std::shared_ptr<const caller_state> caller_;
};

}  // namespace kahuna::ports::original
