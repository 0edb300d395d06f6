// Answers to scripts and to transactions in one request as JSON, with the fields of docs/reference/json.md. Pure.
#pragma once

#include <optional>
#include <vector>

#include "core/api/operation.hpp"
#include "messages/json/bytes.hpp"

namespace kahuna::json {

// Returns the error that callers see if the script is invalid or has failed: invalid_argument, beginning with the place.
std::optional<error> error_of(const kv::script_response& r);

// Appends the answer's fields to the object. If the answer counts as an error, these are the fields of errors and the place.
void put_answer(value& object, const kv::script_response& r);

// Returns the result of one operation of a transaction, with its key.
value result_of(const kv::step_operation& asked, const kv::step_answer& answer);

// Appends the answer's fields to the object. `asked` has the operations of the request.
void put_answer(value& object, const std::vector<kv::step_operation>& asked, const kv::run_and_commit_response& r);

}  // namespace kahuna::json
