// The door for clients of the original Kahuna: their calls by gRPC, one at a time or in streams, and by POST below /v1/kv/,
// /v1/locks/ and /v1/sequences/.
#pragma once

#include <cstddef>
#include <memory>
#include <string_view>
#include <utility>

#include "ports/common/front.hpp"
#include "ports/door.hpp"
#include "ports/original/calls.hpp"
#include "ports/original/cluster_backend.hpp"

namespace kahuna::ports::original {

class original_door final : public door {
 public:
  explicit original_door(std::shared_ptr<common::front> front);
  // For a further thread of the same port.
  original_door(std::shared_ptr<common::front> front, const original_door& first)
      : front_(std::move(front)), transactions_(first.transactions_) {}

  std::string_view name() const override { return "original"; }
  bool takes(const request& head) const override;
  std::size_t body_bytes_max(const request& head) const override;
  void serve(std::shared_ptr<exchange> call) override;
  bool takes_rpc(const request& head) const override;
  void serve_rpc(std::shared_ptr<rpc_exchange> call) override;

 private:
  void identify(const request& asked, call_record& record, common::logins::found then);

  const std::shared_ptr<common::front> front_;
  const shared_transactions transactions_;
  std::shared_ptr<common::lasting_requests::ender> end_transactions_;
};

}  // namespace kahuna::ports::original
