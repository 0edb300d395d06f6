// Keeps the partition core from waiting for the disk (docs/internals/storage.md, "Reads from disk").
//
// The keys that a request names are loaded into the cache before it is evaluated, with those values that it needs and its
// answer can hold. A request that finds its keys only while it reads is evaluated in a read_attempt, and abandoned if that ends
// with an error. Either way it is admitted anew after the fetches, so that all its checks are made in the moment of its
// evaluation.
#include <algorithm>
#include <iterator>
#include <type_traits>
#include <utility>

#include "core/base/overloaded.hpp"
#include "core/base/test_hooks/planted_bug.hpp"
#include "core/base/test_hooks/sometimes.hpp"
#include "core/kv/mvcc/operations/operations.hpp"
#include "core/kv/partition/partition_core.hpp"

namespace kahuna::kv {

namespace {

// A request that has missed so often waits for the disk, since its data may not fit in memory at once.
constexpr std::uint8_t misses_max = 32;

// The version is dropped if the budget has no room for its value. Its request then finds it in the kernel's page cache.
struct claimed_version : fetched_version {
  explicit claimed_version(std::shared_ptr<memory_budget> budget) : claim(std::move(budget)) {}

  memory_claim claim;
};

// Calls `visit` for each persistent key whose newest version the request reads, with the bound on its value.
template <class Visit>
void for_each_read_key(const participant_request& asked, const Visit& visit) {
  const auto of_read = [&](const participant_read& read) {
    if (read.space == durability::persistent && !read.is_bucket) visit(read.key, read.value_bytes_max);
  };
  std::visit(overloaded{of_read,
                        [&](const participant_reserve& several) {
                          for (const auto& one : several.keys) of_read({one.space, one.key});
                          if (several.mode != reserve_mode::given_back) std::ranges::for_each(several.reads, of_read);
                        },
                        [&](const auto& body) {
                          if constexpr (requires { body.seen; })
                            for (const auto& was : body.seen.keys)
                              if (was.space == durability::persistent) visit(was.key, value_bytes_validated(was));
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
          for (const auto& one : request.keys) visit(one.key, 0);
        } else if constexpr (requires { request.key; }) {
          if (space_of(op) == durability::persistent) visit(request.key, value_bytes_wanted(request));
        }
      },
      op);
}

value_room room_of(const operation& op) {
  const auto* asked = std::get_if<participant_request>(&op);
  const auto* several = asked != nullptr ? std::get_if<participant_reserve>(&asked->body) : nullptr;
  return several != nullptr ? value_room(voted_bytes_max, several->keys.size() + several->reads.size()) : value_room();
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

// After a miss, the room that is left is unknown. A further value is then read only if it is within its share, or once its size
// is known and fits.
void partition_core::load(const std::string& key, std::uint32_t value_bytes_max, lacked_reads& lacked, bool waits_here) {
  if (lacked.room.is_full()) return;
  if (const auto order = waits_here ? cold_.requests.order_for(key) : 0; order != 0) {
    lacked.awaited = order;
    return;
  }
  auto found = persistent_.cached(key);
  if (!found)
    found = read_or_fetch(key, lacked.is_empty() ? value_bytes_max : std::min(value_bytes_max, lacked.room.share()), lacked,
                          waits_here);
  if (!found) return;
  const auto bytes = found->value_bytes();
  if (bytes <= value_bytes_max && lacked.room.take(bytes) && found->omitted_bytes != 0)
    read_or_fetch(key, any_value_bytes, lacked, waits_here);
}

// The index has no rows for expired keys, so their values are read in vain. The reading threads do that beyond the size of a
// vote.
std::optional<bounded_version> partition_core::read_or_fetch(const std::string& key, std::uint32_t value_bytes_max,
                                                             lacked_reads& lacked, bool waits_here) {
  if (waits_here && lacked.skipped_bytes > voted_bytes_max && add_fetch(key, value_bytes_max, lacked, waits_here))
    return std::nullopt;
  auto [found, skipped_bytes, missed] = persistent_.load(key, value_bytes_max);
  lacked.skipped_bytes += skipped_bytes;
  if (missed.empty() || add_fetch(key, value_bytes_max, lacked, waits_here)) return std::move(found);
  std::ranges::move(missed, std::back_inserter(lacked.missed));
  if (waits_here) lacked.keys.push_back({key, nullptr});
  return std::nullopt;
}

bool partition_core::add_fetch(const std::string& key, std::uint32_t value_bytes_max, lacked_reads& lacked, bool waits_here) {
  auto fetched = std::make_shared<claimed_version>(options_.request_budget);
  auto read = store_.fetch_latest(key, value_bytes_max, fetched);
  if (read == nullptr) return false;
  lacked.missed.emplace_back([read = std::move(read), fetched, value_bytes_max, waits_here] {
    read();
    fetched->found.omit_above(value_bytes_max);
    if (waits_here && fetched->claim.resize(fetched->found.held_bytes())) return;
    fetched->is_known = false;
    fetched->found = {};
  });
  if (waits_here) lacked.keys.push_back({key, std::move(fetched)});
  return true;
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
  lacked_reads lacked{.room = room_of(request.op)};
  if (window().has_shed() && is_leader()) {
    read_attempt attempt(store_);
    // The evaluation reports damage.
    static_cast<void>(why_not_recalled(request));
    lacked.missed = std::move(attempt.missed);
  }
  if (!has_attempt)
    for_each_read_key(request.op, [&](const std::string& key, std::uint32_t bytes_max) { load(key, bytes_max, lacked); });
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
  for (const auto& [key, fetched] : std::exchange(keys, {}))
    if (fetched != nullptr && fetched->is_known) persistent_.take_loaded(key, fetched->found);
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
