// The writes and transactions of etcd's KV service.
#include <algorithm>
#include <utility>

#include "core/api/etcd_ranges.hpp"
#include "core/etcd/checks.hpp"
#include "ports/etcd/services.hpp"

namespace kahuna::web::etcd {

namespace {

using kv::etcd_method;

void serve_write(const call_pointer& call, etcd_method method, std::string message) {
  call->ask(kv::etcd_write_request{method, std::move(message)},
            [call](const kv::etcd_response& told) { call->answer(call->with_header(told)); });
}

}  // namespace

void serve_put(const call_pointer& call, std::string message) { serve_write(call, etcd_method::put, std::move(message)); }
void serve_delete_range(const call_pointer& call, std::string message) {
  serve_write(call, etcd_method::delete_range, std::move(message));
}
void serve_compact(const call_pointer& call, std::string message) {
  serve_write(call, etcd_method::compact, std::move(message));
}

// A transaction without writes in any branch needs no log entry.
void serve_txn(const call_pointer& call, std::string message) {
  if (kahuna::etcd::has_too_many_parts(message)) return call->end(refused(kahuna::etcd::failure::too_many_operations));
  const auto named = kv::ranges_of(etcd_method::txn, message);
  const bool is_read = named && std::none_of(named->begin(), named->end(), [](const auto& range) { return range.is_written; });
  if (!is_read) return serve_write(call, etcd_method::txn, std::move(message));
  call->ask(kv::etcd_read_request{etcd_method::txn, std::move(message), 0, {}},
            [call](const kv::etcd_response& told) { call->answer(call->with_header(told)); });
}

}  // namespace kahuna::web::etcd
