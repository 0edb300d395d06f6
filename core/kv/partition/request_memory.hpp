// Counts the memory of the requests and answers at one partition, and decides whether more of them fit.
//
// Invariants:
//   1. requests() and bytes() count what was held and not yet let go.
//   2. A small request is refused only because of other small ones, or when the partition is overfull.
//   3. One large request or answer may exceed the partition's bound if it is alone, but it must fit the node's budget.
//   4. After claim(), the node's budget counts all that is large. Answers that have left count until the turn ends.
#pragma once

#include <cstddef>
#include <memory>

#include "core/base/memory_claim.hpp"
#include "core/kv/partition/partition_options.hpp"
#include "core/kv/txn/partition_request.hpp"

namespace kahuna::kv {

// A request or an answer that waits takes this much beside what it carries.
inline constexpr std::size_t request_overhead_bytes = 256;

inline std::size_t bytes_while_waiting(const partition_request& request) {
  return payload_bytes(request.op) + request_overhead_bytes;
}

class request_memory {
 public:
  // What the other parts of the partition hold at the moment.
  struct elsewhere {
    std::size_t proposed_bytes = 0;
    std::size_t waiting_requests = 0;  // at the participant
    std::size_t waiting_bytes = 0;
  };
  // Gets have a higher bound, or bursts of large ones would be refused. They share their bytes with the cache, and wait only
  // until a majority confirms them.
  enum class kind : std::uint8_t { get, other };

  explicit request_memory(const partition_options& options);

  // A request or an answer of this size begins or ends to wait.
  void hold(std::size_t bytes);
  void let_go(std::size_t bytes);
  // An answer leaves without waiting.
  void count_delivered(std::size_t bytes, kind what = kind::other);
  // Returns false if a large answer does not fit, and counts it as built in vain.
  bool keeps_answer(std::size_t bytes, kind what, const elsewhere& others);

  void claim(const elsewhere& others) { claim_.force(large_bytes(others)); }
  void end_turn(const elsewhere& others);
  // False: end_turn() would change nothing.
  bool has_turn_to_end(const elsewhere& others) const {
    return delivered_ + dropped_ != 0 || claim_.bytes() != large_bytes(others);
  }

  bool fits_request(std::size_t bytes, kind what, const elsewhere& others) const;
  // A small request may have a large effect or answer, which shows only when it is evaluated. An extension writes the value
  // again.
  bool is_overfull(const elsewhere& others) const;
  // So many answers were built in vain in this turn that further reads are refused unseen, which lets the turn end.
  bool refuses_reads() const;
  // Whether the answers to watches must wait for the next turn.
  bool has_answered_enough(const elsewhere& others) const;

  std::size_t requests() const { return requests_; }
  std::size_t bytes() const { return bytes_; }
  // Of all that is large and waits, or has left or was dropped in this turn.
  std::size_t large_bytes_of_turn() const { return large_ + delivered_ + dropped_; }

 private:
  std::size_t large_bytes(const elsewhere& others) const;
  std::size_t bound_of(kind what) const { return what == kind::get ? 4 * bytes_max_ : bytes_max_; }
  bool has_room(std::size_t bytes, kind what, const elsewhere& others) const;

  const std::size_t requests_max_;
  const std::size_t bytes_max_;
  const std::shared_ptr<memory_budget> budget_;
  memory_claim claim_;
  std::size_t requests_ = 0;
  std::size_t bytes_ = 0;
  std::size_t large_ = 0;      // of `bytes_`
  std::size_t delivered_ = 0;  // of large answers in this turn
  std::size_t dropped_ = 0;    // likewise
};

}  // namespace kahuna::kv
