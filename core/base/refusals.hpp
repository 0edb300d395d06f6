// The refusals that share their code with others, and that a caller still has to tell apart. Each has a function that makes it
// and one that recognizes it. Released clients and nodes recognize them by these texts, so the texts must not change.
#pragma once

#include <chrono>
#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "core/base/errc.hpp"
#include "core/base/ids.hpp"

namespace kahuna {

// overloaded, with the pause after which a retry may succeed.
error overloaded_for(std::chrono::milliseconds pause, std::string_view reason);
std::optional<std::chrono::milliseconds> pause_in(const error& refusal);

// overloaded: the memory budget has no room for the request or its answer.
error no_memory_left();
bool is_no_memory_left(const error& refusal);

// read_only: the partition takes no more data. An operator's read-only mode has the same code.
// `advice`: a further remedy, or "".
error disks_full(partition_id partition, std::string_view advice = {});
error disks_full_and_nodes_down(partition_id partition);
bool are_disks_full(const error& refusal);

// unavailable: the request's time is more than request_lead_ms_max ahead of the partition's.
error request_ahead();
bool is_request_ahead(const error& refusal);

// invalid_argument: the moment of a read, or the position of a watch, is too far ahead of the node's time.
error moment_in_future();
error position_in_future();
bool is_in_future(const error& refusal);

// unavailable: a node's time is too far behind a moment that another node has reached.
error clocks_differ();

// unavailable: the partition is closed, because the cluster moves to its standby.
error closed_for_move();
bool is_closed_for_move(const error& refusal);

// unavailable: the partition belongs to a standby.
error closed_as_standby();
bool is_closed_as_standby(const error& refusal);

// invalid_argument: the client's cluster has moved or was replaced, and the client cannot follow.
error cluster_left(std::string_view reason);
bool is_cluster_left(const error& refusal);

// invalid_argument: the answers of one step would be too large. Its operations can be done in several steps.
error step_reads_too_much(std::size_t bytes_max);
bool is_step_reading_too_much(const error& refusal);

// A key's `mod_revision` is not the one that an etcd_replace_request expects. It is among etcd's errors, which core/etcd makes.
inline constexpr std::string_view etcd_key_changed = "a key has changed since it was read; read it again";
bool has_etcd_key_changed(const error& refusal);

// history_collected, for a watch. `oldest`: the position from which all changes are kept; 0: it is not known.
error changes_collected(timestamp oldest);
timestamp oldest_position_in(const error& refusal);

// aborted: the transaction has ended. The message gets the advice to begin it again, unless it has some already.
error transaction_over(std::string_view reason, bool has_advice);
bool has_advice(const error& refusal);

}  // namespace kahuna
