#include "core/etcd/errors.hpp"

#include <array>
#include <string>

#include "core/api/etcd_state.hpp"
#include "core/base/refusals.hpp"

namespace kahuna::etcd {

namespace {

constexpr std::string_view origin = "etcdserver: ";

struct row {
  failure what;
  grpc_code code;
  std::string_view text;
};

constexpr std::array rows{
    row{failure::key_not_provided, grpc_code::invalid_argument, "key is not provided"},
    row{failure::key_not_found, grpc_code::invalid_argument, "key not found"},
    row{failure::value_provided, grpc_code::invalid_argument, "value is provided"},
    row{failure::lease_provided, grpc_code::invalid_argument, "lease is provided"},
    row{failure::too_many_operations, grpc_code::invalid_argument, "too many operations in txn request"},
    row{failure::duplicate_key, grpc_code::invalid_argument, "duplicate key given in txn request"},
    row{failure::invalid_sort_option, grpc_code::invalid_argument, "invalid sort option"},
    row{failure::request_too_large, grpc_code::invalid_argument, "request is too large"},
    row{failure::lease_not_found, grpc_code::not_found, "requested lease not found"},
    row{failure::lease_exists, grpc_code::failed_precondition, "lease already exists"},
    row{failure::compacted, grpc_code::out_of_range, "mvcc: required revision has been compacted"},
    row{failure::future_revision, grpc_code::out_of_range, "mvcc: required revision is a future revision"},
    row{failure::lease_ttl_too_large, grpc_code::out_of_range, "too large lease TTL"},
    row{failure::malformed, grpc_code::invalid_argument,
        "the request is no message of this method, or more than 300 messages are nested"},
    row{failure::answer_too_large, grpc_code::resource_exhausted, "the answer is too large; ask with a limit"},
    row{failure::not_all_keys_named, grpc_code::unavailable, "keys of the lease have changed; retry"},
    row{failure::authentication_not_enabled, grpc_code::failed_precondition, "authentication is not enabled"},
    row{failure::user_name_empty, grpc_code::invalid_argument, "user name is empty"},
    row{failure::authentication_failed, grpc_code::invalid_argument, "authentication failed, invalid user ID or password"},
    row{failure::key_changed, grpc_code::failed_precondition, etcd_key_changed},
};

const row& row_of(failure what) {
  for (const auto& one : rows)
    if (one.what == what) return one;
  return rows[static_cast<std::size_t>(failure::malformed) - 1];
}

}  // namespace

std::string_view text_of(failure what) { return row_of(what).text; }
grpc_code code_of(failure what) { return row_of(what).code; }

error error_of(failure what) { return {errc::invalid_argument, std::string(origin) + std::string(text_of(what))}; }

std::optional<failure> failure_of(const error& why) {
  std::string_view text = why.message;
  if (why.code != errc::invalid_argument || !text.starts_with(origin)) return std::nullopt;
  text.remove_prefix(origin.size());
  for (const auto& one : rows)
    if (one.text == text) return one.what;
  return std::nullopt;
}

}  // namespace kahuna::etcd
