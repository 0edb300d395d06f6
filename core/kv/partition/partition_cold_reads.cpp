// Keeps the partition core from waiting for the disk (docs/internals/storage.md, "Reads from disk").
//
// The keys that a request names are loaded into the cache before it is evaluated. A request that finds its keys only while it
// reads is evaluated in a read_attempt, and abandoned if that ends with an error. Either way it is admitted anew after the
// fetches, so that all its checks are made in the moment of its evaluation.
#include <algorithm>
#include <iterator>
#include <type_traits>
#include <utility>

#include "core/base/overloaded.hpp"
#include "core/base/test_hooks/planted_bug.hpp"
#include "core/base/test_hooks/sometimes.hpp"
#include "core/kv/partition/partition_core.hpp"

namespace kahuna::kv {

namespace {

// A request that has missed so often waits for the disk, since its data may not fit in memory at once.
constexpr std::uint8_t misses_max = 32;

// Calls `visit` for each persistent key whose newest version the request reads.
template <class Visit>
void for_each_read_key(const participant_request& asked, const Visit& visit) {
  const auto each = [&](const auto& all) {
    for (const auto& one : all)
      if (one.space == durability::persistent) visit(one.key);
  };
  const auto of_read = [&](const participant_read& read) {
    if (read.space == durability::persistent && !read.is_bucket) visit(read.key);
  };
  std::visit(overloaded{of_read,
                        [&](const participant_reserve& several) {
                          each(several.keys);
                          std::ranges::for_each(several.reads, of_read);
                        },
                        [&](const auto& body) {
                          if constexpr (requires { body.seen; }) each(body.seen.keys);
                        }},
             asked.body);
}

template <class Visit>
void for_each_read_key(const operation& op, const Visit& visit) {
  std::visit(
      [&]<class Request>(const Request& request) {
        if constexpr (std::is_same_v<Request, participant_request>) {
          for_each_read_key(request, visit);
        } else if constexpr (std::is_same_v<Request, restore_request>) {
          for (const auto& one : request.keys) visit(one.key);
        } else if constexpr (requires { request.key; }) {
          if (space_of(op) == durability::persistent) visit(request.key);
        }
      },
      op);
}

// Whether the evaluation finds its keys while it reads, and has no effect before its reads have succeeded.
bool is_attempted(const operation& op) {
  using enum etcd_method;
  return std::visit(
      overloaded{[](const get_request& get) {
                   return get.at_revision.has_value() || get.as_of != timestamp{} || get.space == durability::etcd;
                 },
                 [](const exists_request& exists) { return exists.as_of != timestamp{} || exists.space == durability::etcd; },
                 [](const set_request& set) { return set.space == durability::etcd; },
                 [](const delete_request& erase) { return erase.space == durability::etcd; },
                 [](const participant_request& asked) { return std::holds_alternative<participant_list>(asked.body); },
                 [](const etcd_read_request& read) { return read.method == range || read.method == txn; },
                 [](const etcd_write_request& write) {
                   return write.method == put || write.method == delete_range || write.method == txn;
                 },
                 []<class Request>(const Request&) {
                   return std::is_same_v<Request, get_by_bucket_request> || std::is_same_v<Request, scan_by_prefix_request> ||
                          std::is_same_v<Request, changes_request> || std::is_same_v<Request, etcd_watch_request> ||
                          std::is_same_v<Request, locks_request>;
                 }},
      op);
}

}  // namespace

bool partition_core::may_miss(const partition_request& request) { return !request.is_internal && request.misses < misses_max; }

void partition_core::load(const std::string& key, lacked_reads& lacked) {
  if (const auto order = cold_.requests.order_for(key); order != 0) {
    lacked.awaited = order;
    return;
  }
  auto missed = persistent_.load(key);
  if (missed.empty()) return;
  auto found = std::make_shared<fetched_version>();
  if (auto whole = store_.fetch_latest(key, found))
    lacked.missed.push_back(std::move(whole));
  else
    std::ranges::move(missed, std::back_inserter(lacked.missed));
  lacked.keys.push_back({key, std::move(found)});
}

void partition_core::await_fetches(partition_request request, lacked_reads lacked) {
  memory_.hold(bytes_while_waiting(request));
  cold_.requests.add(std::move(request), std::move(lacked), ready_.fetches);
}

void partition_core::evaluate_without_waiting(partition_request request, instant now) {
  const auto evaluate_here = [&] { is_leader() ? evaluate(request, now) : answer_as_follower(request); };
  if (const auto* step = std::get_if<participant_request>(&request.op))
    if (const auto order = cold_.requests.order_for(step->id); order != 0)
      return await_fetches(std::move(request), {.awaited = order});
  if (!may_miss(request)) return evaluate_here();
  const bool has_attempt = is_attempted(request.op);
  lacked_reads lacked;
  if (window().has_shed() && is_leader()) {
    read_attempt attempt(store_);
    // The evaluation reports damage.
    static_cast<void>(why_not_recalled(request));
    lacked.missed = std::move(attempt.missed);
  }
  if (!has_attempt) for_each_read_key(request.op, [&](const std::string& key) { load(key, lacked); });
  if (!lacked.is_empty()) return await_fetches(std::move(request), std::move(lacked));
  if (!has_attempt) return evaluate_here();

  read_attempt attempt(store_);
  cold_.attempted = {&attempt, request.origin};
  evaluate_here();
  if (!std::exchange(cold_.attempted, {}).is_abandoned) return;
  KAHUNA_SOMETIMES("cold.evaluation_abandoned");
  await_fetches(std::move(request), {std::move(attempt.missed)});
}

bool partition_core::abandons(std::uint64_t origin, const operation_response& response) {
  auto& [attempt, attempted_origin, is_abandoned] = cold_.attempted;
  if (attempt == nullptr || origin != attempted_origin || !attempt->has_missed()) return false;
  is_abandoned = std::holds_alternative<error>(response) && !KAHUNA_PLANTED("cold.miss_taken_for_damage");
  return is_abandoned;
}

partition_core::due_requests partition_core::take_fetched(std::uint64_t number, instant now) {
  if (auto damage = modes_.on_fetched(number)) fail(std::move(*damage));
  auto [keys, requests, work] = cold_.requests.take(number);
  for (const auto& [key, found] : keys)
    if (found != nullptr && found->is_known) persistent_.take_loaded(key, found->newest);
  for (auto& request : requests) {
    memory_.let_go(bytes_while_waiting(request));
    // A follower has applied more entries meanwhile, and asks its leader again.
    request.read_index = {};
    // A bulk request has paid for a lagging store already.
    if (request.cost) request.cost->stored_bytes = 0;
  }
  if (work == background_work::etcd_history || (work == background_work::history && history_.is_in_a_hurry())) {
    long_.is_sweep_missed = true;
    step(committed_entries{}, now);
  }
  auto held = claim_large(requests, bytes_while_waiting, options_.request_budget);
  return {std::move(requests), std::move(held)};
}

// After a miss, the work goes on at the first sweep after its fetches.
void partition_core::read_in_background(background_work kind,
                                        const std::function<std::optional<error>(const read_attempt&)>& work) {
  if (fault_ || is_storing_ahead() || cold_.requests.is_waiting(kind)) return;
  // The compaction of etcd's key space looks up single versions, which are followed by those that it has just erased.
  read_attempt attempt(store_, kind == background_work::etcd_history ? read_attempt::ahead::few : read_attempt::ahead::many);
  auto damage = work(attempt);
  attempt.end();
  if (attempt.has_missed())
    cold_.requests.add(kind, std::move(attempt.missed), ready_.fetches);
  else if (damage)
    fail(std::move(*damage));
}

}  // namespace kahuna::kv
