// Commands about many keys, made of single operations: names, buckets, counts, and the deletion of a prefix.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "client/client.hpp"
#include "client/shell/language/command_language.hpp"
#include "client/shell/language/shell_language.hpp"
#include "client/shell/output/output.hpp"

namespace kahuna::shell {

// Below, `meter` counts the answer while it is built; nullptr: nothing does.

// Lists names or buckets, or counts keys; holds only the shown rows in memory. `done` runs once, on a thread of the client's or
// before this returns, and must not block.
void start_names(client::client& connection, const kv::list_command& wanted, std::function<void(outcome)> done,
                 std::shared_ptr<result_meter> meter = nullptr);

// Finds and deletes keys, many at a time; keys set meanwhile may stay. The client must outlive it.
void start_delete_many(client::client& connection, const kv::delete_many_command& wanted, std::function<void(outcome)> done);

// Returns the command if it is a deletion without `yes`; else nullptr.
const kv::delete_many_command* unconfirmed_deletion(const request& asked);

// Describes the keys, after "all keys" or their number: " of the bucket a", " that start with a"; "": every key.
std::string range_of(const kv::delete_many_command& wanted, bool is_one);

// The error of an unconfirmed deletion if there is no terminal.
error not_confirmed(const kv::delete_many_command& wanted);

// Reads or deletes each key, `at_once` at a time. `ask` sends one operation.
using key_requester = std::function<void(kv::operation, std::function<void(kv::operation_response)>)>;
void start_several(key_requester ask, const kv::several_keys_command& wanted, std::size_t at_once,
                   std::function<void(outcome)> done, std::shared_ptr<result_meter> meter = nullptr);

}  // namespace kahuna::shell
