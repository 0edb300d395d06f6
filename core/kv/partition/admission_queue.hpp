// Decides when the requests of a log's partitions are evaluated, so that expensive ones delay neither small ones nor the other
// work of their thread. Pure: its host has the partitions and the clock.
//
//   - Small requests never wait. Reads wait only after a large answer has used up the time, or while their partition is paused.
//   - Scans and bulk requests spend a budget of time. Among the classes that wait, the one that has had the least is next.
//   - Long work counts as a scan. Its slices are taken before anything else that waits, because its partition is paused.
//   - Bulk requests also spend a budget of bytes: each one in the log delays all later writes, and the store may lag.
//   - The requests of one transaction stay in their order, so a release never passes the read that takes its locks.
//   - A request that waits is refused shortly before its deadline, and when the leadership that it came to ends.
#pragma once

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "core/kv/partition/partition_core.hpp"
#include "core/kv/partition/time_budget.hpp"

namespace kahuna::kv {

class admission_queue {
 public:
  // A bulk request goes on while less is on its way through the log, or less than twice its size.
  static constexpr std::size_t proposed_bytes_max = 6 << 20;
  // The rate of bulk requests while the store lags. Compactions write about ten times as much.
  static constexpr std::size_t lagging_bytes_a_second = 1 << 20;
  // A refusal this long before the deadline still reaches the client, which then knows that nothing was applied.
  static constexpr std::chrono::milliseconds answer_time{100};
  // Of the small requests that wait. The large ones are counted by their sender's claim.
  static constexpr std::size_t waiting_bytes_max = 8 << 20;

  class host {
   public:
    virtual ~host() = default;
    // Read anew at each call, to measure the work.
    virtual instant clock() = 0;
    // 0: the partition is not led here.
    virtual term_id leading_term(partition_id partition) = 0;
    virtual bool is_serving(partition_id partition) = 0;
    virtual partition_core::progress evaluate(partition_id partition, std::span<partition_request> requests) = 0;
    virtual bool has_slice() = 0;
    virtual void run_slice() = 0;
    virtual std::size_t proposed_bytes() = 0;
    virtual bool is_store_lagging() = 0;
    virtual void refuse(std::uint64_t origin, error why) = 0;
  };

  explicit admission_queue(std::shared_ptr<time_budget> budget) : budget_(std::move(budget)) {}

  // Evaluates the requests in order, except those that have to wait. They keep `held` meanwhile.
  void admit(host& log, partition_id partition, std::span<partition_request> requests,
             const std::shared_ptr<const memory_claim>& held, instant now);
  // Evaluates what may go on. Returns when to call again. nullopt: after the next input, and a few times a second.
  std::optional<duration> go_on(host& log, instant now);
  void forget(std::vector<std::uint64_t> origins);

  std::size_t size() const;

 private:
  struct waiting {
    partition_request request;
    partition_id partition;
    term_id term;
    std::shared_ptr<const memory_claim> held;
    std::size_t bytes = 0;  // toward waiting_bytes_max
  };
  struct lane {
    std::deque<waiting> requests;
    duration served{};
  };

  lane& lane_of(cost_class kind) { return lanes_[static_cast<std::size_t>(kind)]; }
  // Gives a request the class in which its transaction waits.
  bool passes(partition_id partition, partition_request& request, bool is_serving);
  bool may_go(host& log, partition_id partition, const partition_request& request, instant now) const;
  void evaluate(host& log, partition_id partition, partition_request& request, instant now);
  void charge(lane& to, instant began, instant ended);
  void enqueue(host& log, waiting one);
  void note_left(const waiting& one);
  // Returns true if the request has been refused.
  static bool refuse_if_stale(host& log, const waiting& one, instant now);
  // Takes one slice, or evaluates or refuses one request. Returns false if nothing may go on.
  bool take_next(host& log, instant now);

  std::shared_ptr<time_budget> budget_;
  std::array<lane, static_cast<std::size_t>(cost_class::small)> lanes_;
  std::map<std::pair<partition_id, txn::transaction_id>, std::pair<cost_class, std::size_t>> transactions_;  // that wait
  duration last_served_{};  // of the lane that was served last, before that
  std::size_t waiting_bytes_ = 0;
  bool are_reads_paused_ = false;
  instant paid_until_{};  // by the bulk requests that went on while the store lagged
};

}  // namespace kahuna::kv
