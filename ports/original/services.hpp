// The functions that serve the calls of the table (calls.cpp). Each calls `done` once.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "ports/original/backend.hpp"
#include "ports/original/messages.hpp"
#include "ports/original/sequence_messages.hpp"
#include "ports/original/transaction_messages.hpp"
#include "ports/rpc_exchange.hpp"

namespace kahuna::ports::original {

template <class Answer>
using answered = std::function<void(Answer)>;

// keys.cpp
void serve_set(const backend_pointer& cluster, set_request asked, answered<write_answer> done);
void serve_extend(const backend_pointer& cluster, extend_request asked, answered<write_answer> done);
void serve_delete(const backend_pointer& cluster, delete_request asked, answered<write_answer> done);
void serve_get(const backend_pointer& cluster, get_request asked, answered<get_answer> done);
void serve_exists(const backend_pointer& cluster, get_request asked, answered<exists_answer> done);
// lists.cpp
void serve_bucket(const backend_pointer& cluster, bucket_request asked, answered<bucket_answer> done);
void serve_scan(const backend_pointer& cluster, scan_request asked, answered<scan_answer> done);
void serve_range(const backend_pointer& cluster, range_request asked, answered<range_answer> done);
// Answers `call` itself, with a backend for each page.
void serve_range_stream(const std::shared_ptr<rpc_exchange>& call, const std::string& message,
                        const backend_maker& make_backend);
// scripts.cpp
void serve_script(const backend_pointer& cluster, script_request asked, answered<script_answer> done);
// transactions.cpp
void serve_start(const backend_pointer& cluster, start_request asked, answered<start_answer> done);
void serve_commit(const backend_pointer& cluster, end_request asked, answered<plain_answer> done);
void serve_rollback(const backend_pointer& cluster, end_request asked, answered<plain_answer> done);
void serve_lock_key(const backend_pointer& cluster, key_lock_request asked, answered<plain_answer> done);
void serve_lock_keys(const backend_pointer& cluster, within_transaction asked, answered<plain_answer> done);
void serve_release(const backend_pointer& cluster, within_transaction asked, answered<plain_answer> done);
// For other calls that name a transaction of their caller.
void submit_step(const backend_pointer& cluster, const stamp& id, kv::transaction_step step, operation_id operation,
                 step_done done);
// sequences.cpp
void serve_create_sequence(const backend_pointer& cluster, create_sequence_request asked, answered<sequence_answer> done);
void serve_get_sequence(const backend_pointer& cluster, sequence_request asked, answered<sequence_answer> done);
void serve_delete_sequence(const backend_pointer& cluster, sequence_request asked, answered<sequence_answer> done);
void serve_next_value(const backend_pointer& cluster, next_value_request asked, answered<allocation_answer> done);
void serve_reserve(const backend_pointer& cluster, reserve_request asked, answered<allocation_answer> done);
// many_keys.cpp
void serve_set_many(const backend_pointer& cluster, set_many_request asked, answered<write_many_answer> done);
void serve_delete_many(const backend_pointer& cluster, delete_many_request asked, answered<write_many_answer> done);
void serve_get_many(const backend_pointer& cluster, get_many_request asked, answered<read_many_answer<got_item>> done);
void serve_exists_many(const backend_pointer& cluster, get_many_request asked, answered<read_many_answer<present_item>> done);
// locks.cpp
void serve_lock(const backend_pointer& cluster, lock_request asked, answered<lock_answer> done);
void serve_relock(const backend_pointer& cluster, lock_request asked, answered<lock_answer> done);
void serve_unlock(const backend_pointer& cluster, unlock_request asked, answered<lock_answer> done);
void serve_holder(const backend_pointer& cluster, holder_request asked, answered<holder_answer> done);

}  // namespace kahuna::ports::original
