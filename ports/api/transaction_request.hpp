// Parses the body of POST /v1/transaction. Pure.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string_view>
#include <variant>
#include <vector>

#include "core/api/operation.hpp"
#include "core/base/errc.hpp"
#include "messages/json/bytes.hpp"
#include "ports/api/tickets.hpp"

namespace kahuna::ports::api {

struct bucket_reading {
  kv::get_by_bucket_request first_page;
  bool is_one_page = false;
};

struct transaction_order {
  // In written order. Each required lock and each page of a bucket is a step of its own; the operations between two of them
  // form one step.
  using operation = std::variant<kv::step_operation, kv::require_request, bucket_reading>;
  std::vector<operation> operations{};
  std::optional<open_transaction> goes_on{};  // continues this one of an earlier request
  kv::locking_mode locking = kv::locking_mode::pessimistic;
  std::chrono::milliseconds timeout{kv::transaction_timeout_ms_default};
  bool is_commit = true;
  bool is_rollback = false;
};

// Error: invalid_argument.
result<transaction_order> read_transaction_order(std::string_view body);

// Of a bucket only the first page is among them.
std::vector<kv::transaction_step> steps_of(const std::vector<transaction_order::operation>& operations);

// Returns the operations if the request is a whole transaction that one run_and_commit_step can do. This depends only on the
// request, so all its tries take the same way.
std::optional<std::vector<kv::step_operation>> whole_step_of(const transaction_order& order);

// Tells a retry of the request from a different request.
std::uint64_t digest_of(const transaction_order& order);

// The result of a list, with the name of its bucket.
json::value result_of(const bucket_reading& asked, const kv::list_response& list);

// Whether a write was not done, so that the transaction must not commit. Deleting an absent key counts as done, unless a
// condition requires the key.
bool is_refused(const kv::step_operation& asked, const kv::step_answer& answer);

}  // namespace kahuna::ports::api
