#include "core/api/request_route.hpp"

#include <string>
#include <type_traits>
#include <variant>

#include "core/api/etcd_state.hpp"
#include "core/base/protobuf.hpp"

namespace kahuna::kv {

namespace {

template <class Operation>
timestamp moment_in(const Operation& op) {
  return std::visit(
      [](const auto& request) -> timestamp {
        if constexpr (requires { request.as_of; })
          return request.as_of;
        else if constexpr (std::is_same_v<std::decay_t<decltype(request)>, changes_request>)
          return request.until;
        else if constexpr (requires { request.step; })
          return moment_in(request.step);
        else
          return {};
      },
      op);
}

}  // namespace

timestamp moment_read(const operation& op) {
  const auto* etcd = std::get_if<etcd_read_request>(&op);
  if (etcd == nullptr || etcd->method != etcd_method::state) return moment_in(op);
  const auto wanted = protobuf::decode<etcd_state_request>(etcd->message.view());
  return timestamp{wanted ? wanted->as_of : 0};
}

error no_way_to(partition_id partition, node_id leader) {
  const auto name = "partition " + std::to_string(partition.value);
  if (leader != no_node) return {errc::not_leader, "this node does not lead " + name};
  return {errc::not_leader, name + " has no leader now; check that a majority of the nodes is running"};
}

}  // namespace kahuna::kv
