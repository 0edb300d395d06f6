// The transactions of etcd's KV service.
#include <algorithm>
#include <utility>

#include "core/api/etcd_ranges.hpp"
#include "core/etcd/checks.hpp"
#include "ports/etcd/services.hpp"

namespace kahuna::ports::etcd {

using kv::etcd_method;

// A transaction without writes in any branch needs no log entry.
void serve_txn(const call_pointer& call, std::string message) {
  if (kahuna::etcd::has_too_many_parts(message)) return call->end(refused(kahuna::etcd::failure::too_many_operations));
  const auto named = kv::ranges_of(etcd_method::txn, message);
  const bool is_read = named && std::none_of(named->begin(), named->end(), [](const auto& range) { return range.is_written; });
  if (!is_read) return call->relay(kv::etcd_write_request{etcd_method::txn, std::move(message)});
  call->relay(kv::etcd_read_request{etcd_method::txn, std::move(message), 0, {}});
}

}  // namespace kahuna::ports::etcd
