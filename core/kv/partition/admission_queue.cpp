#include "core/kv/partition/admission_queue.hpp"

#include <algorithm>
#include <utility>

#include "core/base/refusals.hpp"
#include "core/base/test_hooks/sometimes.hpp"

namespace kahuna::kv {

void admission_queue::admit(host& log, partition_id partition, std::span<partition_request> requests,
                            const std::shared_ptr<const memory_claim>& held, instant now) {
  // A replica that does not lead refuses everything at once, except reads that have their leader's read index.
  const auto term = log.leading_term(partition);
  for (auto& request : requests) {
    if (term == term_id{} && request.read_index == log_index{}) request.cost = request_cost{};
    if (!request.cost) request.cost = cost_of(request.op);
  }
  for (std::size_t at = 0; at < requests.size();) {
    auto end = at;
    const bool is_serving = log.is_serving(partition);
    while (end < requests.size() && passes(partition, requests[end], is_serving)) ++end;
    const auto began = log.clock();
    if (end != at) {
      const auto done = log.evaluate(partition, requests.subspan(at, end - at));
      at += done.taken;
      if (!done.is_last_large) continue;
      const auto ended = log.clock();
      budget_->spend(began, ended);
      are_reads_paused_ = budget_->pause_at(ended) != duration{};
      continue;
    }
    auto& request = requests[at++];
    if (lane_of(request.cost->kind).requests.empty() && budget_->pause_at(began) == duration{} &&
        may_go(log, partition, request, now))
      evaluate(log, partition, request, now);
    else
      enqueue(log, {std::move(request), partition, term, held});
  }
}

bool admission_queue::passes(partition_id partition, partition_request& request, bool is_serving) {
  auto& kind = request.cost->kind;
  if (const auto* step = std::get_if<participant_request>(&request.op))
    if (const auto earlier = transactions_.find({partition, step->id}); earlier != transactions_.end())
      kind = earlier->second.first;
  return kind == cost_class::small ||
         (kind == cost_class::read && is_serving && !are_reads_paused_ && lane_of(kind).requests.empty());
}

bool admission_queue::may_go(host& log, partition_id partition, const partition_request& request, instant now) const {
  if (!log.is_serving(partition)) return false;
  return request.cost->kind != cost_class::bulk ||
         (log.proposed_bytes() < std::max(proposed_bytes_max, 2 * payload_bytes(request.op)) &&
          (now >= paid_until_ || !log.is_store_lagging()));
}

void admission_queue::evaluate(host& log, partition_id partition, partition_request& request, instant now) {
  // go_on() is called about so often while nothing else happens.
  constexpr std::chrono::milliseconds look_period{250};
  const auto cost = *request.cost;
  if (cost.kind == cost_class::bulk && log.is_store_lagging())
    paid_until_ = std::max(paid_until_, now - look_period) + duration(cost.stored_bytes * 1'000'000 / lagging_bytes_a_second);
  const auto began = log.clock();
  log.evaluate(partition, {&request, 1});
  charge(lane_of(cost.kind), began, log.clock());
}

void admission_queue::charge(lane& to, instant began, instant ended) {
  budget_->spend(began, ended);
  // A lane does not save up time while it is empty.
  last_served_ = std::max(to.served, last_served_);
  to.served = last_served_ + (ended - began);
}

void admission_queue::enqueue(host& log, waiting one) {
  constexpr std::size_t request_bytes = 128;
  if (waiting_bytes_ > waiting_bytes_max && !is_from_manager(one.request.origin))
    return log.refuse(one.request.origin, overloaded_for(std::chrono::milliseconds(100), "too many expensive requests wait"));
  KAHUNA_SOMETIMES("admission.request_waits");
  const auto bytes = payload_bytes(one.request.op);
  one.bytes = request_bytes + (bytes > small_bytes_max ? 0 : bytes);
  if (bytes <= small_bytes_max) one.held.reset();
  waiting_bytes_ += one.bytes;
  const auto kind = one.request.cost->kind;
  if (const auto* step = std::get_if<participant_request>(&one.request.op))
    ++transactions_.try_emplace({one.partition, step->id}, kind, 0).first->second.second;
  lane_of(kind).requests.push_back(std::move(one));
}

void admission_queue::note_left(const waiting& one) {
  waiting_bytes_ -= one.bytes;
  const auto* step = std::get_if<participant_request>(&one.request.op);
  if (step != nullptr && --transactions_.at({one.partition, step->id}).second == 0)
    transactions_.erase({one.partition, step->id});
}

// What a manager has asked ends with its leadership, and has no deadline here.
bool admission_queue::refuse_if_stale(host& log, const waiting& one, instant now) {
  const auto& request = one.request;
  const bool is_over = log.leading_term(one.partition) != one.term || (one.term == term_id{} && !log.is_serving(one.partition));
  if (is_from_manager(request.origin)) return is_over;
  if (is_over)
    log.refuse(request.origin,
               {errc::not_leader, "the leader of partition " + std::to_string(one.partition.value) + " has changed"});
  else if (request.deadline != instant{} && now + answer_time > request.deadline)
    log.refuse(request.origin, {errc::unavailable, "the node is busy with other expensive requests; retry"});
  else
    return false;
  return true;
}

bool admission_queue::take_next(host& log, instant now) {
  if (log.has_slice()) {
    const auto began = log.clock();
    log.run_slice();
    charge(lane_of(cost_class::scan), began, log.clock());
    return true;
  }
  std::array order{&lanes_[0], &lanes_[1], &lanes_[2]};
  std::ranges::stable_sort(order, {}, &lane::served);
  for (auto* next : order) {
    auto& all = next->requests;
    // A partition that is paused does not hold up the requests of others.
    const auto found = std::ranges::find_if(
        all, [&](const waiting& one) { return log.is_serving(one.partition) || log.leading_term(one.partition) != one.term; });
    if (found == all.end()) continue;
    const bool is_stale = refuse_if_stale(log, *found, now);
    if (!is_stale && !may_go(log, found->partition, found->request, now)) continue;
    auto one = std::move(*found);
    all.erase(found);
    note_left(one);
    if (!is_stale) evaluate(log, one.partition, one.request, now);
    return true;
  }
  return false;
}

std::optional<duration> admission_queue::go_on(host& log, instant now) {
  for (auto& [all, served] : lanes_)
    for (; !all.empty() && refuse_if_stale(log, all.front(), now); all.pop_front()) note_left(all.front());
  for (bool has_worked = false; are_reads_paused_ || size() != 0 || log.has_slice(); has_worked = true) {
    // The logs that have waited for the same budget meanwhile come first.
    if (const auto pause = budget_->pause_at(log.clock()); pause != duration{})
      return pause + std::chrono::microseconds(has_worked ? 500 : 0);
    are_reads_paused_ = false;
    if (!take_next(log, now)) break;
  }
  return std::nullopt;
}

void admission_queue::forget(std::vector<std::uint64_t> origins) {
  std::ranges::sort(origins);
  for (auto& [all, served] : lanes_)
    std::erase_if(all, [&](const waiting& one) {
      const bool is_gone = std::ranges::binary_search(origins, one.request.origin);
      if (is_gone) note_left(one);
      return is_gone;
    });
}

std::size_t admission_queue::size() const {
  std::size_t count = 0;
  for (const auto& one : lanes_) count += one.requests.size();
  return count;
}

}  // namespace kahuna::kv
