// Keeps a partition core from waiting for the disk (docs/internals/storage.md, "Reads from disk").
//
// Owned by the partition core. The keys that a request names are loaded into the cache before it is evaluated, with those
// values that it needs and its answer can hold. A request that finds its keys only while it reads is evaluated in a
// read_attempt, and abandoned if that ends with an error. Either way it is admitted anew after the fetches, so that all its
// checks are made in the moment of its evaluation.
//
// Invariants:
//   1. An abandoned evaluation has written nothing, and its error is not sent.
//   2. A fetched version is cached only by the partition at which its request waits, since no other one notes its changes.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "core/base/read_attempt.hpp"
#include "core/base/test_hooks/sometimes.hpp"
#include "core/kv/partition/cold_requests.hpp"
#include "core/kv/partition/parts/partition_contents.hpp"

namespace kahuna::kv {

class cold_reader {
 public:
  // Both must outlive it.
  cold_reader(partition_context& context, partition_contents& contents)
      : context_(context), contents_(contents), requests_(contents.persistent.life()) {}

  // --- loading
  // False: the request waits for the disk while it is evaluated.
  static bool may_miss(const partition_request& request);
  // Brings the key into the cache, or adds to `lacked` what that needs. The request will wait at this partition.
  void load(const std::string& key, std::uint32_t value_bytes_max, lacked_reads& lacked);
  // Likewise for a request that will wait at another partition. Its fetches only fill the caches of the store.
  void load_for_other(const std::string& key, std::uint32_t value_bytes_max, lacked_reads& lacked);
  void await_fetches(partition_request request, lacked_reads lacked);

  // --- evaluating
  // Calls `evaluate`, unless the request has to wait for fetches; it is then moved from. `recall` brings into memory what the
  // request window has of the request's client.
  template <class Recall, class Evaluate>
  void evaluate_or_wait(partition_request& request, const Recall& recall, const Evaluate& evaluate);
  // Returns true if the response is the error of a miss. It is not sent, and its request is evaluated again later.
  bool abandons(std::uint64_t origin, const operation_response& response);
  // An evaluation that writes can no longer be abandoned, so its further reads wait.
  void end_attempt();

  // Runs `work`, unless the fetches for the last miss of this kind are still under way. `work` returns its damage, and has to
  // be repeatable after a miss. Error: data_corrupted.
  using background_reading = std::function<std::optional<error>(const read_attempt&)>;
  std::optional<error> read_in_background(background_work kind, const background_reading& work);
  // For an order that is not kept here.
  std::uint64_t draw_number() { return requests_.draw_number(); }

  // --- the requests that wait
  void on_applied(const write_batch& batch) { requests_.on_applied(batch); }
  // Caches what the order has fetched, and returns what has waited for it.
  cold_requests::order take_fetched(std::uint64_t number);
  // The caller lets go of the memory of the dropped requests. See cold_requests for both.
  void drop_if(const std::function<bool(const partition_request&)>& is_dropped) { requests_.drop_if(is_dropped); }
  void forget_orders() { requests_.forget_orders(); }
  std::size_t waiting() const { return requests_.size(); }

 private:
  struct evaluation {
    const read_attempt* attempt = nullptr;  // nullptr: the request at hand waits for its reads
    std::uint64_t origin = 0;
    bool is_abandoned = false;
  };

  // Whether the evaluation finds its keys while it reads, and has no effect before its reads have succeeded.
  static bool is_attempted(const operation& op);
  // Returns the order for which an earlier request of the same transaction waits; 0: there is none.
  std::uint64_t order_ahead_of(const partition_request& request) const;
  void load_named_keys(const operation& op, lacked_reads& lacked);

  partition_context& context_;
  partition_contents& contents_;
  cold_requests requests_;
  evaluation attempted_;
};

template <class Recall, class Evaluate>
void cold_reader::evaluate_or_wait(partition_request& request, const Recall& recall, const Evaluate& evaluate) {
  if (const auto order = order_ahead_of(request); order != 0) return await_fetches(std::move(request), {.awaited = order});
  if (!may_miss(request)) return evaluate();
  const bool has_attempt = is_attempted(request.op);
  lacked_reads lacked;
  if (contents_.kept.window().has_shed()) {
    read_attempt attempt(context_.store);
    recall();
    lacked.missed = std::move(attempt.missed);
  }
  if (!has_attempt) load_named_keys(request.op, lacked);
  if (!lacked.is_empty()) return await_fetches(std::move(request), std::move(lacked));
  if (!has_attempt) return evaluate();

  read_attempt attempt(context_.store);
  attempted_ = {&attempt, request.origin};
  evaluate();
  if (!std::exchange(attempted_, {}).is_abandoned) return;
  KAHUNA_SOMETIMES("cold.evaluation_abandoned");
  await_fetches(std::move(request), {std::move(attempt.missed)});
}

}  // namespace kahuna::kv
