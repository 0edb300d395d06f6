// The backend of a call received over the network: uses a client of the cluster with the caller's rights.
#pragma once

#include <chrono>
#include <cstddef>
#include <memory>

#include "web/common/cluster_call.hpp"
#include "web/original/backend.hpp"
#include "web/rpc_exchange.hpp"

namespace kahuna::web::original {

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
                  std::chrono::milliseconds timeout, std::shared_ptr<const caller_state> caller);

  void submit(kv::operation op, std::function<void(kv::operation_response)> done) override;
  // Error: invalid_argument for a list that is too long for one answer.
  void list(client::list_query what, std::function<void(result<std::vector<kv::listed_key>>)> done) override;
  void work(std::function<void()> job, std::function<void()> then) override;
  std::int64_t elapsed_ms() const override;
  std::optional<error> count_answer(std::size_t bytes) override { return meter()->add(bytes); }
  std::optional<error> reserve(std::size_t bytes) override { return meter()->reserve(bytes); }
  bool has_caller_left() const override { return caller_->has_left; }
  bool is_time_up() const override { return thread().now() >= deadline_; }

 private:
  std::size_t unread_bytes() const override;
  void take(const std::shared_ptr<const kv::operation>& asked, kv::operation_response response,
            const std::function<void(kv::operation_response)>& done);

  const executor::clock::time_point begun_;
  const executor::clock::time_point deadline_;
  const std::shared_ptr<const caller_state> caller_;
};

}  // namespace kahuna::web::original
