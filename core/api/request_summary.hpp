// What can be told of a request before it is evaluated. Pure.
//
// The gateway computes one summary of each client's request, so that rights, limits, `top`, the audit log and the admission
// queue parse a script or an etcd message only once. A summary is never serialized.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "core/api/etcd_ranges.hpp"
#include "core/api/operation.hpp"
#include "core/api/script_names.hpp"

namespace kahuna::kv {

enum class cost_class : std::uint8_t {
  read,   // of a few single keys, whose values may prove large
  scan,   // may look at many keys
  bulk,   // stores many bytes
  small,  // everything else
};

struct request_cost {
  cost_class kind = cost_class::small;
  std::size_t stored_bytes = 0;  // of a bulk request, about
};

// The beginning of the key, bucket or prefix that a request names first. It has a fixed size, so that it costs no allocation.
struct copied_subject {
  static constexpr std::size_t bytes_max = 96;

  std::string_view name() const { return {bytes.data(), size}; }
  std::string_view bucket() const { return {bytes.data(), bucket_size}; }

  std::array<char, bytes_max> bytes{};
  std::uint8_t size = 0;  // 0: the request names nothing
  std::uint8_t bucket_size = 0;
};

struct request_summary {
  explicit request_summary(const operation& op);

  // Only scripts and etcd's messages need lists, because other requests have their names in fields.
  std::vector<script_name> names;
  std::vector<named_range> ranges;  // views into the message, whose bytes all copies of the request share
  std::size_t operations;           // at least 1; a script or an etcd txn counts each key or range that it names once
  request_cost cost;
  copied_subject subject;
  bool may_answer_much;  // it is a step of a transaction, a scan, or a write that returns values
};

// Returns the cost of a request that has no summary, such as one from another node.
request_cost cost_of(const operation& op);

}  // namespace kahuna::kv
