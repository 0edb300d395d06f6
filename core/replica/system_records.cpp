#include "core/replica/system_records.hpp"

namespace kahuna::replica {

kv::partition_request system_request(std::uint64_t token, kv::operation op, timestamp issued_at) {
  kv::partition_request request;
  request.origin = token | system_origin;
  request.is_internal = true;
  request.issued_at = issued_at;
  request.op = std::move(op);
  return request;
}

map_access access_to_map(map_access::decoder decode) {
  return {partition_map_key, [decode = std::move(decode)](std::string_view stored) -> result<routing::partition_map> {
            auto map = decode(stored);
            if (!map) return map.error();
            if (!routing::is_well_formed(*map)) return error{errc::data_corrupted, "its fields contradict each other"};
            return map;
          }};
}

}  // namespace kahuna::replica
