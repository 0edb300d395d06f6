#include "core/api/request_route.hpp"

#include <string>
#include <type_traits>
#include <variant>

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

timestamp moment_read(const operation& op) { return moment_in(op); }

error no_way_to(partition_id partition, node_id leader) {
  const auto name = "partition " + std::to_string(partition.value);
  return {errc::not_leader, leader == no_node ? name + " has no leader now" : "this node does not lead " + name};
}

}  // namespace kahuna::kv
