// The payloads of log entries: one write batch, parts of several partitions, or a partition's last entry in a log.
//
//   payload := write batch                                     of the log's own partition; begins with its class version
//            | '&' (partition:be32 index:be64 size:be32 part)…  index: of the partition's entry (epoch.hpp)
//            | part of the log's own partition
//            | '$' place:u8 write batch                        a copy of ephemeral keys. place: 1 first, 2 last, 3 both
//            | '$' place:u8 '&' partition index size part      likewise in the shared log. index: the partition's applied one
//            | '$'                                             what was copied before does not count
//   part    := write batch | '>' members                       members: where the partition returns to its own log, its voters
//            | '}' members                                     likewise, with ephemeral keys
//            | '<' host:be32                                   the partition goes to the log of a host other than partition 0
//
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "core/base/errc.hpp"
#include "core/base/ids.hpp"
#include "core/base/shared_bytes.hpp"
#include "core/raft/raft_types.hpp"

namespace kahuna::replica {

struct entry_part {
  partition_id partition;
  log_index index;
  std::string_view payload;
};

// Appends a part; an empty `entry` becomes a joint one.
void append_part(std::string& entry, const entry_part& part);
bool is_joint(std::string_view payload);
// Requires a joint payload. Error: data_corrupted.
result<std::vector<entry_part>> parts_of(std::string_view payload);

// `members`: the voters of the partition's own log, if it returns there; empty if it goes to the shared log.
std::string leave_payload(const raft::configuration& members = {}, bool has_ephemeral_keys = false);
// The last entry of a partition that goes to the log of `host`.
std::string join_payload(partition_id host);
bool is_leave(std::string_view payload);
bool is_leave_with_keys(std::string_view payload);
// Requires is_leave(). Returns no voters if the partition goes to the shared log.
raft::configuration members_of_leave(std::string_view payload);
// Requires is_leave().
partition_id host_of_leave(std::string_view payload);

// A copy of ephemeral keys on its way to the node that is to lead next (handover_keys.hpp).
std::vector<std::string> copy_payloads(const std::vector<std::string>& batches);
std::string withdrawal_payload();
bool is_copy(std::string_view payload);  // or a withdrawal
struct copied_part {
  bool is_first = false;  // a withdrawal: the first and not the last
  bool is_last = false;
  std::string_view batch;
};
// Requires is_copy().
copied_part part_of_copy(std::string_view payload);

}  // namespace kahuna::replica
