// A call of etcd's API received by gRPC.
#pragma once

#include <chrono>
#include <memory>
#include <optional>

#include "ports/etcd/call.hpp"
#include "ports/etcd/methods.hpp"
#include "ports/rpc_exchange.hpp"

namespace kahuna::ports::etcd {

class grpc_call final : public call {
 public:
  grpc_call(std::shared_ptr<rpc_exchange> with, std::shared_ptr<common::principal> by,
            std::shared_ptr<common::call_context> context, node_pointer node);

  // Serves a method once its first message has arrived, and a stream at once.
  void begin(const method& what);

  const request& asked() const override { return with_->asked(); }
  void send(std::string message, std::function<void()> taken) override;
  void end(const status& how) override;
  void answer(std::string message) override;
  void answer_in_parts(std::vector<shared_bytes> parts) override;
  void begin_long_answer(std::string header, std::size_t bytes) override;
  void send_items(std::string items, std::function<void()> taken) override;
  void end_long_answer(std::string rest) override;
  void listen(std::function<void(std::optional<std::string>)> take) override { with_->listen(std::move(take)); }
  bool requires_leader() const override { return requires_leader_; }
  std::chrono::milliseconds timeout() const override;

 private:
  std::size_t result_copies() const override { return 2; }
  std::size_t unread_bytes() const override { return with_->unread_bytes(); }

  const std::shared_ptr<rpc_exchange> with_;
  std::optional<executor::clock::time_point> deadline_;
  executor::timer timer_;
  bool requires_leader_ = false;
  bool is_served_ = false;  // its message was taken; further ones are ignored
};

}  // namespace kahuna::ports::etcd
