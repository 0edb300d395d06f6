#include "core/kv/partition/cold_requests.hpp"

#include <algorithm>
#include <utility>

#include "core/base/test_hooks/planted_bug.hpp"
#include "core/base/test_hooks/sometimes.hpp"

namespace kahuna::kv {

std::uint64_t cold_requests::order_for(const std::string& key) const {
  if (keys_.empty()) return 0;
  const auto found = keys_.find(key);
  return found == keys_.end() ? 0 : found->second.order;
}

std::uint64_t cold_requests::order_for(const txn::transaction_id& id) const {
  const auto found = transactions_.find(id);
  return found == transactions_.end() ? 0 : found->second;
}

void cold_requests::add(partition_request request, lacked_reads lacked, std::vector<fetch_order>& orders) {
  KAHUNA_SOMETIMES("cold.request_waits");
  if (!lacked.missed.empty()) {
    ++request.misses;
    orders.push_back({++last_number_, std::move(lacked.missed)});
    for (const auto& one : lacked.keys) keys_.emplace(one.key, awaited_key{last_number_});
    orders_[last_number_].keys = std::move(lacked.keys);
  }
  const auto awaited = lacked.awaited != 0 ? lacked.awaited : last_number_;
  if (const auto* step = std::get_if<participant_request>(&request.op)) transactions_[step->id] = awaited;
  orders_.at(awaited).requests.push_back(std::move(request));
}

void cold_requests::add(background_work kind, std::vector<fetch> missed, std::vector<fetch_order>& orders) {
  KAHUNA_SOMETIMES("cold.background_waits");
  background_.insert(kind);
  orders_[++last_number_].work = kind;
  orders.push_back({last_number_, std::move(missed), fetch_order::purpose::background});
}

void cold_requests::on_applied(const write_batch& batch) {
  if (keys_.empty() || KAHUNA_PLANTED("cold.outdated_fetch_cached")) return;
  const auto note = [&](const auto& change) {
    if (const auto found = keys_.find(change.key); found != keys_.end()) found->second.is_changed = true;
  };
  std::ranges::for_each(batch.removals, note);
  std::ranges::for_each(batch.mutations, note);
}

cold_requests::order cold_requests::take(std::uint64_t number) {
  auto ended = orders_.extract(number);
  if (ended.empty()) return {};
  if (const auto work = ended.mapped().work) background_.erase(*work);
  for (auto& [key, found] : ended.mapped().keys) {
    // A request may name a key twice.
    const auto awaited = keys_.extract(key);
    if (awaited.empty() || awaited.mapped().is_changed) found = nullptr;
  }
  for (const auto& request : ended.mapped().requests)
    if (const auto* step = std::get_if<participant_request>(&request.op)) transactions_.erase(step->id);
  return std::move(ended.mapped());
}

void cold_requests::forget_orders() {
  orders_.clear();
  keys_.clear();
  background_.clear();
  transactions_.clear();
}

void cold_requests::drop_if(const std::function<bool(const partition_request&)>& is_dropped) {
  for (auto& [number, one] : orders_) std::erase_if(one.requests, is_dropped);
}

std::size_t cold_requests::size() const {
  std::size_t count = 0;
  for (const auto& [number, one] : orders_) count += one.requests.size();
  return count;
}

}  // namespace kahuna::kv
