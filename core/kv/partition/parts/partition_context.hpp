// What all parts of a partition core use: its settings, its clock, and the queues of what it has begun and what it owes.
//
// Owned by the partition core, which makes it before its parts.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <string_view>
#include <utility>

#include "core/base/clocks/hlc.hpp"
#include "core/kv/mvcc/partition_store.hpp"
#include "core/kv/partition/log_leadership.hpp"
#include "core/kv/partition/partition_input.hpp"
#include "core/kv/partition/partition_options.hpp"
#include "core/kv/partition/proposal_queue.hpp"
#include "core/kv/partition/request_memory.hpp"

namespace kahuna::kv {

// The partition's clock, and the times of the request that is being evaluated.
struct evaluation_time {
  hlc clock;
  timestamp stamp;               // the request is evaluated at this stamp
  instant now{};                 // of the last step
  std::uint64_t expired_ms = 0;  // the latest expiry that the request has found to have passed; 0: there is none

  // The highest stamp that was given out or applied.
  timestamp last() const { return clock.last(); }
  std::uint64_t last_ms() const { return unix_ms(clock.last()); }

  // Begins an evaluation at the last stamp.
  void begin(instant at) {
    now = at;
    stamp = clock.last();
    expired_ms = 0;
  }
  timestamp next_stamp(timestamp above = {}) {
    clock.observe(above);
    return stamp = clock.next();
  }
  void note_expiry(std::uint64_t passed_ms) { expired_ms = std::max(expired_ms, passed_ms); }
};

// Turns a log entry's payload back into the batch that it carries.
using batch_decoder = std::function<result<write_batch>(std::string_view payload)>;

struct partition_context {
  partition_context(partition_id partition, partition_options settings, partition_store& stored, batch_decoder decoder)
      : id(partition), options(std::move(settings)), store(stored), decode(std::move(decoder)), memory(options) {}

  bool is_disk_tight() const { return room.majority != routing::disk_room::enough; }

  const partition_id id;
  const partition_options options;
  partition_store& store;
  const batch_decoder decode;
  log_leadership* log = nullptr;  // nullptr: no log carries the partition, so it does not lead
  routing::partition_room room;
  evaluation_time time;
  proposal_queue proposals;
  request_memory memory;
  partition_ready ready;
};

}  // namespace kahuna::kv
