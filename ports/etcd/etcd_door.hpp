// The door for etcd's clients: their API by gRPC, and as JSON below /v3/.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "ports/common/front.hpp"
#include "ports/door.hpp"
#include "ports/etcd/call.hpp"
#include "ports/etcd/methods.hpp"

namespace kahuna::ports::etcd {

class etcd_door final : public door {
 public:
  etcd_door(std::shared_ptr<common::front> front, serving_node node)
      : front_(std::move(front)), node_(std::make_shared<const serving_node>(std::move(node))) {}

  std::string_view name() const override { return "etcd"; }
  bool takes(const request& head) const override;
  std::size_t body_bytes_max(const request& head) const override;
  void serve(std::shared_ptr<exchange> call) override;
  bool takes_rpc(const request& head) const override;
  void serve_rpc(std::shared_ptr<rpc_exchange> call) override;
  void drain() override { front_->drain(); }

 private:
  void end_at_logout(const call_pointer& stream, call_record& record);
  void identify(const request& asked, const method& what, call_record& record, common::logins::found then);
  void identify_anonymous(const caller& from, call_record& record, common::logins::found then);
  void authenticate(const request& asked, const std::string& message, std::function<void(result<std::string>)> then);
  void serve_json(const std::shared_ptr<exchange>& call, const method& what);

  const std::shared_ptr<common::front> front_;
  const node_pointer node_;
};

}  // namespace kahuna::ports::etcd
