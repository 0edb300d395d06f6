// The answer of a transaction in one request, as the request window keeps it for repetitions: a receipt (write_result).
//
// A receipt is made before the commit timestamp is known, so the timestamp is put in whenever the answer is given.
#pragma once

#include <cstddef>

#include "core/api/receipt_codec.hpp"

namespace kahuna::kv {

// A longer answer is kept without its results.
inline constexpr std::size_t kept_answer_bytes_max = 16 << 10;

// Requires an answer of whole_transaction.
shared_bytes receipt_of(const receipt_codec& codec, const operation_response& answer);

operation_response with_commit_stamp(operation_response answer, timestamp committed);

// Returns the answer to a repetition.
operation_response answer_in_receipt(const receipt_codec& codec, const shared_bytes& receipt, timestamp committed);

}  // namespace kahuna::kv
